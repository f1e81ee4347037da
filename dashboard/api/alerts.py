"""/api/alerts: list, replace and test alert rules, and test receivers."""

from typing import Annotated, Any

from django.http import HttpResponse, JsonResponse
from ninja import Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge, run_action
from dashboard.api.schemas import protocol_response
from zkbridge.protocol.alerts import AlertRules, ReceiverTestResult, RuleTestResult

router = Router(tags=["alerts"])

PERMISSION = "alerts.change"

RuleName = Annotated[str, Field(min_length=1, max_length=60)]
# A rule in the format of the configuration file.
RuleDefinition = Annotated[dict[str, Any], Field(max_length=20)]


class RulesRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    rules: Annotated[dict[RuleName, RuleDefinition], Field(max_length=50)]


class RuleTestRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    name: RuleName
    rule: RuleDefinition
    # Whether to send a test notification to the rule's receivers.
    send: bool = False


class ReceiverTestRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    receiver: Annotated[str, Field(min_length=1, max_length=60)]


@router.get("", summary="List alert rules", openapi_extra=protocol_response(AlertRules))
async def list_rules(request: ApiRequest) -> HttpResponse:
    await permissions.require(request.auth, PERMISSION)
    return JsonResponse(await query_bridge(request, "alerts.read", {}))


@router.put("", summary="Replace alert rules", openapi_extra=protocol_response(AlertRules, is_action=True))
async def replace_rules(request: ApiRequest, body: RulesRequest) -> HttpResponse:
    """Replace all rules. The new rules persist across restarts, and override the configured rules until a reset."""
    return await run_action(request, PERMISSION, audit_target=", ".join(body.rules)[:200], rules=body.rules)


@router.delete(
    "", summary="Reset alert rules to the configuration", openapi_extra=protocol_response(AlertRules, is_action=True)
)
async def reset_rules(request: ApiRequest) -> HttpResponse:
    return await run_action(request, PERMISSION, audit_target="as configured", rules=None)


@router.post("/test", summary="Test an alert rule", openapi_extra=protocol_response(RuleTestResult))
async def test_rule(request: ApiRequest, body: RuleTestRequest) -> HttpResponse:
    """Evaluate a rule against the current state of the cluster. The rule is not saved."""
    if body.send:
        return await run_action(request, "alerts.test", audit_target=body.name, **body.model_dump())
    await permissions.require(request.auth, PERMISSION)
    return JsonResponse(await query_bridge(request, "alerts.test", body.model_dump()))


@router.post(
    "/notify", summary="Send a test notification", openapi_extra=protocol_response(ReceiverTestResult, is_action=True)
)
async def test_receiver(request: ApiRequest, body: ReceiverTestRequest) -> HttpResponse:
    return await run_action(request, "alerts.notify", audit_target=body.receiver, receiver=body.receiver)
