"""/api/alerts: list, replace and test alert rules."""

from typing import Annotated, Any

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.api.actions import act, ask
from dashboard.api.schemas import answers
from zkbridge.protocol.alerts import AlertRules, RuleTestResult

router = Router(tags=["alerts"])

PERMISSION = "alerts.change"

Name = Annotated[str, Field(min_length=1, max_length=60)]
Table = Annotated[dict[str, Any], Field(max_length=20)]
"""A rule as in the configuration."""


class RulesRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    rules: Annotated[dict[Name, Table], Field(max_length=50)]


class RuleTestRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    name: Name
    rule: Table
    send: bool = False
    """Whether to send a test notification to the rule's receivers."""


@router.get("", summary="List alert rules", openapi_extra=answers(AlertRules))
async def read(request: HttpRequest) -> HttpResponse:
    await permissions.require(request.auth, PERMISSION)
    return JsonResponse(await ask(request, "alerts.read", {}))


@router.put("", summary="Replace alert rules", openapi_extra=answers(AlertRules, acted=True))
async def change(request: HttpRequest, body: RulesRequest) -> HttpResponse:
    """Replace all rules. They persist across restarts and override the configuration until they are reset."""
    return await act(request, PERMISSION, about=", ".join(body.rules)[:200], rules=body.rules)


@router.delete("", summary="Reset alert rules to the configuration", openapi_extra=answers(AlertRules, acted=True))
async def configured(request: HttpRequest) -> HttpResponse:
    return await act(request, PERMISSION, about="as configured", rules=None)


@router.post("/test", summary="Test an alert rule", openapi_extra=answers(RuleTestResult))
async def test(request: HttpRequest, body: RuleTestRequest) -> HttpResponse:
    """Evaluate a rule against the current state without saving it."""
    if body.send:
        return await act(request, "alerts.test", permission=PERMISSION, about=body.name, **body.model_dump())
    await permissions.require(request.auth, PERMISSION)
    return JsonResponse(await ask(request, "alerts.test", body.model_dump()))
