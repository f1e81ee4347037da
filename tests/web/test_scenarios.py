"""Scenarios over HTTP: permitted, written down, begun once; not while a job is running."""

from __future__ import annotations

import pytest
from asgiref.sync import sync_to_async

from dashboard.accounts.audit_search import ACTIONS
from dashboard.models import AuditEntry, Job
from tests.web.support import DEFAULT_CLUSTER, FakeHub, SignedInUser, problem


async def rows() -> list[AuditEntry]:
    return [row async for row in AuditEntry.objects.order_by("id")]


async def test_an_operator_runs_and_cancels(operator: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {"run": "abc"}
    for verb in ("run", "reset", "cancel"):
        answer = await operator.post(f"/api/scenarios/kill-leader/{verb}")
        assert (answer.status_code, answer.json()) == (202, {"result": "ok", "run": "abc"})
    called = [(method, params) for method, params, _ in hub.calls]
    methods = ("scenario.run", "scenario.reset", "scenario.cancel")
    assert called == [(method, {"name": "kill-leader"}) for method in methods]
    assert [(row.action, row.target, row.result) for row in await rows()] == [
        (method, "kill-leader", "ok") for method in methods
    ]
    assert set(methods) <= {*ACTIONS}, "the audit log can be asked for each"


async def test_how_it_is_to_be_run_is_passed_on(operator: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {"run": "abc"}
    for body in ({"hold": True, "slow": True}, {"hold": False}):
        assert (await operator.post("/api/scenarios/kinds/run", body)).status_code == 202
    assert [params for _, params, _ in hub.calls] == [{"name": "kinds", "hold": True, "slow": True}, {"name": "kinds"}]
    for wrong in ({"hold": "yes"}, {"wait": True}):
        assert (await operator.post("/api/scenarios/kinds/run", wrong)).status_code == 400
    assert len(hub.calls) == 2


@pytest.mark.parametrize("verb", ["run", "cancel", "reset"])
async def test_a_viewer_may_not(viewer: SignedInUser, hub: FakeHub, verb: str) -> None:
    answer = await viewer.post(f"/api/scenarios/kill-leader/{verb}")
    assert (answer.status_code, problem(answer)) == (403, "not-permitted")
    assert hub.calls == [] and await rows() == []


@pytest.mark.parametrize("name", ["Kill", "a--b", "x" * 41, "1"])
async def test_a_name_that_none_can_have(operator: SignedInUser, hub: FakeHub, name: str) -> None:
    answer = await operator.post(f"/api/scenarios/{name}/run")
    assert (answer.status_code, problem(answer)) == (400, "bad-request")
    assert hub.calls == []


async def test_what_the_bridge_refuses_is_passed_on(operator: SignedInUser, hub: FakeHub) -> None:
    hub.fail_with("invalid-state")
    answer = await operator.post("/api/scenarios/kinds/run")
    assert (answer.status_code, problem(answer)) == (409, "invalid-state")
    assert [(row.result, row.code) for row in await rows()] == [("failed", "invalid-state")]


async def test_not_while_a_work_is_running(operator: SignedInUser, hub: FakeHub) -> None:
    make = sync_to_async(Job.objects.create)
    job = await make(kind="subtree.delete", user="ann", cluster=DEFAULT_CLUSTER, path="/a", parameters="{}", worker="w")
    answer = await operator.post("/api/scenarios/kinds/run")
    assert (answer.status_code, problem(answer)) == (409, "invalid-state")
    assert "A subtree job is running" in answer.json()["problem"]["message"] and hub.calls == []
    await sync_to_async(Job.objects.filter(pk=job.pk).update)(state=Job.State.DONE)
    hub.outcome = {"run": "abc"}
    assert (await operator.post("/api/scenarios/kinds/run")).status_code == 202
