"""Test the client through which jobs call the bridge."""

from collections.abc import Callable
from typing import Any

import pytest
from django.contrib.auth.models import User

from dashboard.accounts import permissions
from dashboard.jobs.operations.delete import Deletion
from dashboard.jobs.running.context import BridgeClient, JobCanceledError
from dashboard.live.access import AuthorizedHub
from dashboard.live.bridge_connection import CallError
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.jobs.support import SMALL_TREE, PlannedJob, make_context
from zkbridge.protocol.base import ErrorInfo


async def test_reads_are_retried_after_transient_errors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dashboard.jobs.running.context.READ_RETRY_DELAY_SECONDS", 0.0)
    tree = FakeTree(*SMALL_TREE)
    error_codes = iter(["not-live", "unknown", "bridge-unavailable"])
    call: Callable[..., Any] = tree.respond

    async def flaky_call(method: str, params: dict[str, Any], username: str) -> dict[str, Any]:
        code = next(error_codes, "") if method != "subtree.apply" else ""
        if code:
            raise CallError(ErrorInfo(code, "The bridge is unavailable."))
        result: dict[str, Any] = await call(method, params, username)
        return result

    tree.respond = flaky_call  # type: ignore[method-assign]
    assert (await PlannedJob(tree, Deletion, "/a").run()).state == "done"


async def test_canceled_job_that_has_written_still_waits_for_its_reads(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dashboard.jobs.running.context.READ_RETRY_DELAY_SECONDS", 0.0)
    context = make_context(FakeTree(*SMALL_TREE))
    context.canceling = True
    with pytest.raises(JobCanceledError):
        await context.wait_before_retry()
    context.client.has_written = True
    await context.wait_before_retry()
    assert context.waiting_read_count == 0


async def test_next_page_is_requested_before_the_caller_gets_the_current_one() -> None:
    tree = FakeTree("/a/1", "/a/2", "/a/3", page_size=1)
    request_counts = [len(tree.calls) async for _ in BridgeClient(tree).iterate_pages("/a")]
    assert request_counts == [2, 3, 4, 4]


async def test_page_is_refused_if_the_grant_is_revoked_while_it_is_read(monkeypatch: pytest.MonkeyPatch) -> None:
    tree = FakeTree()
    tree.add("/a", b"value")

    async def get_readable_paths(user: object) -> tuple[str, ...]:
        return ("/copy",) if tree.calls else ("/a", "/copy")

    monkeypatch.setattr(permissions, "get_readable_paths", get_readable_paths)
    client = BridgeClient(AuthorizedHub(tree, User(username="ann"), recheck=False))
    with pytest.raises(CallError) as error:
        await anext(client.iterate_items("/a"))
    assert (error.value.info.code, len(tree.calls)) == ("not-permitted", 1)
