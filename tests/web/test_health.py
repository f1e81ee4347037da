"""/api/health and the health metrics: permissions, auditing, and access to security findings."""

from __future__ import annotations

import msgspec
import pytest
from django.contrib.auth.models import Group

from dashboard.accounts.models import Grant
from dashboard.accounts.viewers import VIEWERS
from dashboard.audit.models import AuditEntry
from tests.health.fake_monitor import OPEN_ACL, make_finding
from tests.web.support import DEFAULT_CLUSTER, FakeHub, SignedInUser, problem
from zkbridge.protocol.health import Health, PassedCheck, Silence, SkippedCheck

CRITICAL = make_finding("/z")
SILENCED = msgspec.structs.replace(make_finding("/a", "info"), silence=Silence("Planned", "ada", 1))
SECURITY = OPEN_ACL.build_finding("warning", "/app", "It is open.")
STATUS = {"state": "live", "since": 1.0, "cluster": "demo", "epoch": 1}


@pytest.fixture
def hub() -> FakeHub:
    hub = FakeHub()
    findings = {finding.id: finding for finding in (SILENCED, CRITICAL)}
    skipped = [SkippedCheck("fsync", "Fsync", "Allow `mntr`.")]
    health = Health(findings, [PassedCheck("depth", "Depth")], skipped, current=True)
    hub.topics = msgspec.to_builtins({"status": STATUS, "health": health, "security": Health({SECURITY.id: SECURITY})})
    return hub


def make_silence(finding_id: str) -> dict[str, object]:
    return {"finding": finding_id, "reason": "Planned", "duration_seconds": 60}


async def test_report_includes_security_findings_only_with_the_permission(
    operator: SignedInUser, viewer: SignedInUser
) -> None:
    for user, expected in ((operator, [CRITICAL, SECURITY, SILENCED]), (viewer, [CRITICAL, SILENCED])):
        report = (await user.browser.get("/api/health")).json()
        assert report["current"] and report["findings"] == msgspec.to_builtins(expected)


async def test_report_is_not_current_until_the_tree_is_checked(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.topics["health"]["current"] = False
    assert (await viewer.browser.get("/api/health")).json()["current"] is False


async def test_report_is_not_current_during_an_outage(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.topics["status"]["state"] = "no-quorum"
    assert (await viewer.browser.get("/api/health")).json()["current"] is False
    hub.state = "down"
    assert problem(await viewer.browser.get("/api/health")) == "bridge-unavailable"


async def test_actions_need_a_permission_and_are_audited(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeHub
) -> None:
    actions = [
        ("health.silence", CRITICAL.id, make_silence(CRITICAL.id)),
        ("health.unsilence", CRITICAL.id, {"finding": CRITICAL.id}),
        ("health.scan", "acls", {"scan": "acls"}),
        ("health.scan.cancel", "acls", {"scan": "acls"}),
    ]
    for method, _, body in actions:
        url = "/api/" + method.replace(".", "/")
        assert problem(await viewer.post(url, body)) == "not-permitted"
        assert (await operator.post(url, body)).status_code == 200
        assert hub.get_calls(method) == [body]
    entries = AuditEntry.objects.filter(action__startswith="health").order_by("id")
    assert [(entry.action, entry.target, entry.parameters) async for entry in entries] == actions


async def test_silencing_requires_an_existing_finding_a_reason_and_a_valid_duration(
    operator: SignedInUser, hub: FakeHub
) -> None:
    assert problem(await operator.post("/api/health/silence", make_silence("size:/gone"))) == "no-such-finding"
    for invalid, explanation in (
        ({"reason": " "}, "invalid: reason."),
        ({"reason": "x" * 501}, "reason must be at most 500 characters long."),
        ({"duration_seconds": 0}, "duration_seconds must be at least 1."),
        ({"duration_seconds": 10**9}, "duration_seconds must be at most 31536000."),
    ):
        response = await operator.post("/api/health/silence", make_silence(CRITICAL.id) | invalid)
        assert problem(response) == "bad-request"
        assert explanation in response.content.decode()
    assert not hub.calls


async def test_other_permissions_do_not_reveal_security_findings(operator: SignedInUser, viewer: SignedInUser) -> None:
    viewers = await Group.objects.aget(name=VIEWERS)
    for permission in ("health.silence", "audit.read", "metrics.read"):
        await Grant.objects.acreate(group=viewers, permission=permission)
    assert problem(await viewer.post("/api/health/silence", make_silence(SECURITY.id))) == "no-such-finding"
    for finding in (SECURITY, CRITICAL):
        assert (await operator.post("/api/health/silence", make_silence(finding.id))).status_code == 200
    assert SECURITY.id in (await operator.browser.get("/api/audit")).content.decode()
    for url in ("/api/audit", "/metrics"):
        text = (await viewer.browser.get(url)).content.decode()
        assert CRITICAL.check in text and SECURITY.check not in text


async def test_metrics_include_the_number_of_findings_per_check(operator: SignedInUser) -> None:
    lines = (await operator.browser.get("/metrics")).content.decode().splitlines()
    assert {line.replace(f',cluster="{DEFAULT_CLUSTER}"', "") for line in lines} >= {
        'zooscope_health_findings{check="size",severity="critical"} 1.0',
        'zooscope_health_findings{check="size",severity="info"} 0.0',
        'zooscope_health_findings{check="depth",severity="critical"} 0.0',
        'zooscope_health_silenced_findings{check="size"} 1.0',
        'zooscope_health_check_skipped{check="fsync"} 1.0',
    }
