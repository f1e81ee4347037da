"""What the audit log must have, and what it must not give away."""

import hashlib
from typing import Any

import pytest
from asgiref.sync import sync_to_async

from dashboard.accounts import access_links, attempt_log, users
from dashboard.audit.export import serialize_entry
from dashboard.audit.models import AuditEntry
from dashboard.pages.connect import _choose_name, _describe_following_grants
from tests.unit.dashboard.accounts.test_user_administration import create_and_sign_in, grant, sign_in
from tests.unit.dashboard.support import FakeHub, SignedInUser

pytestmark = pytest.mark.usefixtures("fast_auth", "database")

WRITE = {"data": {"encoding": "text", "value": "1234"}, "version": -1}


async def list_entries(action: str) -> list[dict[str, Any]]:
    return [serialize_entry(entry) async for entry in AuditEntry.objects.filter(action=action).order_by("id")]


async def test_digest_does_not_confirm_a_guess(operator: SignedInUser) -> None:
    plain = hashlib.sha256(b"1234").hexdigest()
    for path in ("/pin", "/guess"):
        await operator.send("put", f"/api/znodes?path={path}", WRITE)
    assert plain not in str([entry.parameters async for entry in AuditEntry.objects.all()])
    old = {"data": {"length": 4, "sha256": plain}}
    await AuditEntry.objects.acreate(user="operator", action="znode.set", target="/pin", parameters=old)
    pin, guess, old_pin = (entry["parameters"]["data"] for entry in await list_entries("znode.set"))
    assert pin == old_pin != guess
    assert pin.keys() == {"length", "hmac"}


async def test_sign_ins_are_recorded_without_a_mistyped_password(hub: FakeHub) -> None:
    await create_and_sign_in(hub, "ann", "guest")
    for name in ("ann", "hunter2"):
        with pytest.raises(AssertionError):
            await sign_in(hub, name, "wrong")
    assert [(entry["target"], entry["result"], entry["client_ip"]) for entry in await list_entries("user.sign-in")] == [
        ("ann", "ok", "127.0.0.1"),
        ("ann", "failed", "127.0.0.1"),
        ("", "failed", "127.0.0.1"),
    ]


async def test_refused_writes_are_recorded_up_to_a_limit(hub: FakeHub, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(attempt_log, "MAX_ENTRIES_PER_HOUR", 2)
    for name in ("ann", "bob"):
        user = await create_and_sign_in(hub, name, "guest")
        for _ in range(3):
            assert (await user.send("put", "/api/znodes?path=/pin", WRITE)).status_code == 403
    member = await create_and_sign_in(hub, "pat", "guest")
    await grant(await sync_to_async(users.get_user)("pat"), "manage", "/own", "", "a test")
    await member.post("/api/jobs/copy", {"path": "/pin", "to": "/own/pin", "dry_run": True})
    assert [(entry["target"], entry["dry_run"]) for entry in await list_entries("znode.read")] == [("/pin", True)]
    entries = await list_entries("znode.set")
    assert [(entry["user"], "note" in entry["parameters"]) for entry in entries] == [
        *(("ann", False), ("ann", True), ("bob", False), ("bob", True))
    ]
    assert {(entry["target"], entry["code"]) for entry in entries} == {("/pin", "not-permitted")}


async def test_refused_dry_run_is_not_recorded_as_a_write(hub: FakeHub) -> None:
    user = await create_and_sign_in(hub, "ann", "guest")
    for dry_run in ("true", "false"):
        await user.send("put", f"/api/znodes?path=/pin&dry_run={dry_run}", WRITE)
    assert [entry["dry_run"] for entry in await list_entries("znode.set")] == [True, False]


async def test_tokens_grants_and_revocations_have_their_details(hub: FakeHub) -> None:
    ann = await create_and_sign_in(hub, "ann", "guest")
    await ann.post("/api/tokens", {"name": "script"})
    await grant(await sync_to_async(users.get_user)("ann"), "read", "/app", "prod", "a test")
    await sync_to_async(access_links.revoke_all)("a test")
    assert [entry["client_ip"] for entry in await list_entries("token.create")] == ["127.0.0.1"]
    assert [entry["cluster"] for entry in await list_entries("permission.grant")] == ["prod"]
    assert [entry["user"] for entry in await list_entries("access_link.revoke")] == ["a test"]
    (warning,) = await _describe_following_grants("prod")
    assert "ann (read at /app)" in warning.message


@pytest.mark.parametrize("is_restricted", [False, True])
async def test_removed_cluster_keeps_its_key_and_its_entries(hub: FakeHub, is_restricted: bool) -> None:
    parameters = {"cluster": "cluster", "title": "生产", "zookeeper": "zk1", "restricted": is_restricted}
    await AuditEntry.objects.acreate(action="znode.set", cluster="cluster", target="/old", result="ok")
    await AuditEntry.objects.acreate(action="cluster.remove", target="cluster", parameters=parameters, result="ok")
    for title, zookeeper, key in (
        ("测试", "zk1", "cluster-2"),
        ("生产", "zk2", "cluster-2"),
        ("生产", "zk1", "cluster"),
    ):
        assert await sync_to_async(_choose_name)(title, zookeeper) == key
    for role, is_shown in (("admin", True), ("operator", not is_restricted)):
        user = await create_and_sign_in(hub, f"an-{role}", role)
        entries = (await user.browser.get("/api/audit?action=znode.set")).json()["entries"]
        assert [entry["target"] for entry in entries] == (["/old"] if is_shown else [])
        assert ("生产 (removed)" in (await user.browser.get("/audit")).content.decode()) == is_shown
