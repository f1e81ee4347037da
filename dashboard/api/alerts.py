"""/api/alerts: list, edit and test alert rules, and test receivers."""

from django.conf import settings

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge, run_action
from dashboard.api.auth import require_named_cluster
from dashboard.api.routing import Done, Router
from dashboard.core import clusters
from dashboard.core.errors import RequestError, make_error
from zkbridge.protocol import calls
from zkbridge.protocol.alerts import (
    AlertRules,
    CreateRule,
    DeleteRule,
    EvaluateRule,
    NotifyReceiver,
    ReceiverTestResult,
    RuleTestResult,
    SavedRule,
    UpdateRule,
)
from zkbridge.protocol.base import Message, Request

router = Router("alerts", "/alerts")


@router.get("", summary="List alert rules")
async def list_rules(request: ApiRequest) -> AlertRules:
    return await query_bridge(request, calls.ALERTS_READ, Request())


@router.post("/rules", summary="Create an alert rule")
async def create_rule(request: ApiRequest, body: CreateRule) -> Done[SavedRule]:
    await _require_single_bridge(request)
    return await run_action(request, calls.ALERTS_CREATE, body, body.name)


@router.put("/rules/{name}", summary="Change an alert rule")
async def update_rule(request: ApiRequest, body: UpdateRule) -> Done[SavedRule]:
    """Replace the settings of a rule that is not in the configuration file, unless it has changed since it was read."""
    await _require_single_bridge(request)
    return await run_action(request, calls.ALERTS_UPDATE, body, body.name)


@router.delete("/rules/{name}", summary="Delete an alert rule")
async def delete_rule(request: ApiRequest, query: DeleteRule) -> Done[Message]:
    return await run_action(request, calls.ALERTS_DELETE, query, query.name)


@router.post("/test", summary="Test an alert rule", needs_cluster=False)
async def test_rule(request: ApiRequest, body: EvaluateRule) -> RuleTestResult:
    """Evaluate a rule against the current state of the cluster. The rule is not saved."""
    if body.send:
        await require_named_cluster(request)
        return (await run_action(request, calls.ALERTS_TEST, body, body.name)).result
    return await query_bridge(request, calls.ALERTS_TEST, body)


@router.post("/notify", summary="Send a test notification")
async def test_receiver(request: ApiRequest, body: NotifyReceiver) -> Done[ReceiverTestResult]:
    return await run_action(request, calls.ALERTS_NOTIFY, body, body.receiver)


async def _require_single_bridge(request: ApiRequest) -> None:
    """Refuse to save a rule that only one of several bridges would have, because another may send the notifications."""
    await permissions.require(request.auth, calls.ALERTS_CREATE.permission)
    cluster = clusters.get_cluster(request)
    if cluster.bridges is not None and len(cluster.bridges.addresses) > 1:
        message = "The rule was not saved, because this cluster has several bridges, and only one would get it."
        table = f"[clusters.{cluster.name}.alerts]"
        hint = f"Add it to {table} in {settings.CONFIG_FILE} on each bridge's host, and restart the bridges."
        raise RequestError(make_error("invalid-state", message, hint))
