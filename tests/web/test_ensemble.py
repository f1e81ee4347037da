"""Who may reconfigure an ensemble, what the bridge is asked, and what is written down of it."""

from __future__ import annotations

import asyncio
import io
import json
from pathlib import Path
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth.models import Group, User
from django.core.management import CommandError, call_command

from dashboard.api import actions
from dashboard.models import AuditEntry
from tests.live.support import FakeBridge
from tests.web.support import FakeHub, SignedInUser, configure_cluster, problem
from zkbridge.launcher.site import plan_bridges, write_config
from zkbridge.protocol.base import Problem
from zkbridge.protocol.calls import ACCEPT
from zkbridge.protocol.frames import Result

PREVIEW, RECONFIG = "/api/ensemble/preview", "/api/ensemble/reconfig"
SEAT = {"id": "4", "host": "zk4", "quorum": 2888, "election": 3888, "client": 2181}
WANTED = {"version": "0x100000000", "remove": ["3"]}
WHOLE = {"version": "0x100000000", "add": [], "remove": ["3"], "roles": {}, "force": False}


@pytest.fixture
async def admin(operator: SignedInUser) -> SignedInUser:
    await sync_to_async(_promote)()
    return operator


def _promote() -> None:
    User.objects.get(username="operator").groups.add(Group.objects.get(name="admins"))


async def rows() -> list[AuditEntry]:
    return [row async for row in AuditEntry.objects.order_by("id")]


@pytest.mark.parametrize("address", [PREVIEW, RECONFIG])
async def test_operators_may_not(operator: SignedInUser, hub: FakeHub, address: str) -> None:
    response = await operator.post(address, WANTED)
    assert (response.status_code, problem(response)) == (403, "not-permitted")
    assert hub.calls == [] and await rows() == []


@pytest.mark.parametrize("address", [PREVIEW, RECONFIG])
async def test_nobody_may_where_nothing_is_changed(
    admin: SignedInUser, hub: FakeHub, address: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure_cluster(monkeypatch, allow_changes=False)
    response = await admin.post(address, WANTED)
    assert (response.status_code, problem(response)) == (403, "not-permitted")
    assert "--allow-changes" in response.json()["problem"]["message"] and hub.calls == []


async def test_a_preview_is_told_and_not_written_down(admin: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {"message": "2 servers", "notes": []}
    response = await admin.post(PREVIEW, {"add": [SEAT], "roles": {"2": "observer"}})
    assert (response.status_code, response.json()) == (200, hub.outcome)
    [(method, parameters, _)] = hub.calls
    assert method == "ensemble.preview" and parameters["add"] == [SEAT | {"role": "participant", "client_host": ""}]
    assert parameters["roles"] == {"2": "observer"} and await rows() == []


async def test_a_change_is_written_down_and_called_once(admin: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {"version": "0x6", "members": [], "message": "2 servers"}
    key = {"X-Request-Id": "7c0b4f0a-8e8b-4b52-9c33-0b1d6f4f2a11"}
    for _ in range(2):
        response = await admin.post(RECONFIG, WANTED, headers=key)
        assert response.json() == {"result": "ok", **hub.outcome}
    assert hub.get_calls("ensemble.reconfig") == [WHOLE]
    [row] = await rows()
    assert (row.action, row.target, row.result, json.loads(row.parameters)) == ("ensemble.reconfig", "3", "ok", WHOLE)


@pytest.mark.parametrize(
    ("body", "code"),
    [
        ({"remove": ["3"]}, "bad-request"),
        (WANTED | {"version": "7"}, "bad-request"),
        (WANTED | {"remove": ["x"]}, "bad-request"),
        (WANTED | {"add": [SEAT | {"client": 0}]}, "bad-request"),
        (WANTED | {"add": [SEAT | {"more": 1}]}, "bad-request"),
        (WANTED | {"roles": {"2": "king"}}, "bad-request"),
        (WANTED | {"remove": ["1"] * 51}, "bad-request"),
    ],
)
async def test_what_cannot_be_is_refused_before(admin: SignedInUser, hub: FakeHub, body: Any, code: str) -> None:
    response = await admin.post(RECONFIG, body)
    assert (response.status_code, problem(response)) == (400, code)
    assert hub.calls == [] and await rows() == []


async def test_what_is_unknown_is_found_out(admin: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch) -> None:
    hub.fail_with("unknown", "ensemble.reconfig")
    hub.outcomes["ensemble.verdict"] = {"verdict": "applied", "words": "The configuration is as wanted."}
    response = await admin.post(RECONFIG, WANTED)
    assert response.status_code == 504 and response.json()["problem"]["code"] == "unknown"
    for task in list(actions._verdict_tasks):
        await task
    [asked] = hub.get_calls("ensemble.verdict")
    assert asked["wanted"] == WHOLE and asked["at"] > 1e12
    [row] = await rows()
    assert (row.pk, row.result, row.verdict) == (response.json()["audit_id"], "unknown", "applied")
    assert len(hub.get_calls("ensemble.reconfig")) == 1


async def test_operators_accept_an_ensemble_as_it_is_though_nothing_may_be_changed_there(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure_cluster(monkeypatch, allow_changes=False)
    assert (await operator.post("/api/ensemble/accept")).json() == {"result": "ok"}
    assert hub.get_calls(ACCEPT) == [{}]
    assert problem(await viewer.post("/api/ensemble/accept")) == "not-permitted"
    assert [(row.action, row.user, row.result) for row in await rows()] == [(ACCEPT, "operator", "ok")]


async def test_the_command_accepts_too_and_says_why_not(
    database: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, settings: Any
) -> None:
    monkeypatch.setenv("ZOOSCOPE_STATE_DIR", "/nowhere")
    monkeypatch.chdir(tmp_path)
    settings.RUN, bridge = tmp_path, FakeBridge(Path("bridge.sock"))
    configure_cluster(monkeypatch, zookeeper="host")
    write_config(tmp_path, plan_bridges(settings.CLUSTERS, Path()))
    await bridge.start()
    try:
        out = io.StringIO()
        await asyncio.to_thread(call_command, "accept", stdout=out)
        assert [call.method for call in bridge.calls] == [ACCEPT] and "Accepted the current state" in out.getvalue()
        bridge.answer = lambda call: Result(call.id, problem=Problem("invalid-state", "Nothing is lost."))
        with pytest.raises(CommandError, match="Nothing is lost"):
            await asyncio.to_thread(call_command, "accept")
        with pytest.raises(CommandError, match="Specify a cluster"):
            await asyncio.to_thread(call_command, "accept", "other")
    finally:
        await bridge.stop()
    assert [(row.action, row.result, row.code) for row in await rows()] == [
        (ACCEPT, "ok", ""),
        (ACCEPT, "failed", "invalid-state"),
    ]
