"""/api/alerts: list, replace and test alert rules, and test receivers."""

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge, run_action
from dashboard.api.routing import Done, Router
from zkbridge.protocol import calls
from zkbridge.protocol.alerts import (
    AlertRules,
    ChangeRules,
    EvaluateRule,
    NotifyReceiver,
    ReceiverTestResult,
    RuleTestResult,
)
from zkbridge.protocol.base import Request

router = Router("alerts", "/alerts")


@router.get("", summary="List alert rules")
async def list_rules(request: ApiRequest) -> AlertRules:
    return await query_bridge(request, calls.ALERTS_READ, Request())


@router.put("", summary="Replace alert rules")
async def replace_rules(request: ApiRequest, body: ChangeRules) -> Done[AlertRules]:
    """Replace all rules. The new rules persist across restarts, and override the configured rules until a reset."""
    target = "as configured" if body.rules is None else ", ".join(body.rules)[:200]
    return await run_action(request, calls.ALERTS_CHANGE, body, target)


@router.delete("", summary="Reset alert rules to the configuration")
async def reset_rules(request: ApiRequest) -> Done[AlertRules]:
    return await replace_rules(request, ChangeRules(None))


@router.post("/test", summary="Test an alert rule")
async def test_rule(request: ApiRequest, body: EvaluateRule) -> RuleTestResult:
    """Evaluate a rule against the current state of the cluster. The rule is not saved."""
    if body.send:
        return (await run_action(request, calls.ALERTS_TEST, body, body.name)).result
    return await query_bridge(request, calls.ALERTS_TEST, body)


@router.post("/notify", summary="Send a test notification")
async def test_receiver(request: ApiRequest, body: NotifyReceiver) -> Done[ReceiverTestResult]:
    return await run_action(request, calls.ALERTS_NOTIFY, body, body.receiver)
