"""Over HTTP, too, what is hidden is not there, whoever asks: what is refused, and in which words."""

from __future__ import annotations

import json
import re
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Group

from dashboard.accounts import permissions
from dashboard.core.errors import RequestError
from dashboard.models import AuditEntry, Job
from tests.web.support import DEFAULT_CLUSTER, FakeHub, SignedInUser, configure_cluster, problem
from zkbridge.protocol.calls import CHANGES, LONG


@pytest.fixture(autouse=True)
def hidden(monkeypatch: pytest.MonkeyPatch) -> None:
    configure_cluster(monkeypatch, hidden=("/a/hush",), redacted=("/a/keys",))


async def refusal(name: str, path: str, *, below: bool = False) -> str:
    user = await get_user_model().objects.aget(username="operator")
    await user.groups.aset([await Group.objects.aget(name="admins")])
    try:
        await permissions.check(user, name, path, recursive=below)
    except RequestError as refused:
        assert "hush" not in refused.problem.message
        return refused.problem.code
    return ""


@pytest.mark.parametrize("name", [*CHANGES, *LONG])
async def test_nothing_is_done_to_what_one_may_not_see(operator: SignedInUser, name: str) -> None:
    for path in ("/a/hush", "/a/hush/b"):  # of which the bridge says that they are not there
        assert await refusal(name, path) == await refusal(name, path, below=True) == ""
    assert await refusal(name, "/a", below=True) == "not-permitted"
    assert await refusal(name, "/a/hushed") == await refusal(name, "/b", below=True) == ""


async def test_what_is_redacted_is_not_moved(operator: SignedInUser) -> None:
    """A copy or an export leaves its data out; a move would delete what it could not take along."""
    for path in ("/a/keys", "/a/keys/b"):
        assert await refusal("subtree.move", path, below=True) == "not-permitted"
    assert await refusal("znode.set", "/a/keys") == await refusal("subtree.export", "/a") == ""


async def test_jobs_of_others_may_name_it(operator: SignedInUser) -> None:
    await Job.objects.acreate(kind="subtree.delete", user="ann", path="/a", parameters="{}", cluster=DEFAULT_CLUSTER)
    assert (await operator.browser.get("/api/jobs")).json()["jobs"] == []


async def partial(person: SignedInUser, hub: FakeHub) -> Any:
    """What the first line of an export says of it."""
    hub.outcome = {
        "path": "/b",
        "exists": True,
        "znodes": 1,
        "bytes": 0,
        "ephemerals": 0,
        "sessions": {},
        "locked": 0,
        "deepest": 0,
        "zxid": "0x1",
        "items": [],
    }
    response = await person.browser.get("/api/export", {"path": "/b"})
    assert response.status_code == 200, response.content
    return json.loads(await anext(aiter(response.streaming_content)))["partial"]  # type: ignore[attr-defined]


async def test_a_file_says_that_it_may_lack_something(operator: SignedInUser, hub: FakeHub) -> None:
    assert await partial(operator, hub) is True


async def test_redacted_data_are_refused_in_words(operator: SignedInUser, hub: FakeHub) -> None:
    stat = {
        "czxid": "0x1",
        "mzxid": "0x1",
        "pzxid": "0x1",
        "ctime": 0,
        "mtime": 0,
        "version": 0,
        "cversion": 0,
        "aversion": 0,
        "owner": "0x0",
        "data_length": 5,
        "children": 0,
    }
    hub.outcome = {"path": "/a/keys", "exists": True, "stat": stat, "redacted": True, "zxid": "0x1"}
    shown = (await operator.browser.get("/api/znodes", {"path": "/a/keys"})).json()
    assert shown["redacted"] is True and "data" not in shown and shown["length"] == 5
    for address in ("/api/data", "/api/decoded"):
        response = await operator.browser.get(address, {"path": "/a/keys"})
        assert (response.status_code, problem(response)) == (403, "not-permitted")
        assert "redacted" in response.json()["problem"]["message"]


async def test_the_audit_log_does_not_name_it_either(operator: SignedInUser) -> None:
    def make() -> None:
        given: dict[str, Any] = {
            "user": "ann",
            "client_ip": "",
            "action": "znode.set",
            "result": "ok",
            "response": "{}",
        }
        for target, parameters in (
            ("/a/hush", "{}"),
            ("/a/hush/b", "{}"),
            ("/b", '{"path": "/b", "to": "/a/hush/c"}'),
            ("/b", '{"to": "/a/hush"}'),
            ("/a/hushed", '{"path": "/a/hushed"}'),
            ("/a", "{}"),
        ):
            AuditEntry.objects.create(**given, target=target, parameters=parameters)
        # What came of a deed may name what its target does not: jobs on all below /a, done by somebody who sees it.
        for words in ("ACL of /a/hush/k denies", "There is no /a/hush.", "/a/hush: gone", "before /a/hush"):
            answer = json.dumps({"problem": {"code": "failed", "message": words, "hint": ""}})
            AuditEntry.objects.create(**{**given, "target": "/a", "parameters": "{}", "response": answer})
        AuditEntry.objects.create(**given, target="/a", parameters="{}", verdict_message="/a/hush still exists.")
        for words in ("/a/hushed is gone", "x/a/hush", "/b/a/hush"):
            AuditEntry.objects.create(
                **{**given, "target": "/c", "parameters": "{}", "response": json.dumps({"w": words})}
            )

    await sync_to_async(make)()
    rows = (await operator.browser.get("/api/audit")).json()["entries"]
    assert [row["target"] for row in rows] == ["/c", "/c", "/c", "/a", "/a/hushed"]
    for address in ("/audit", "/api/audit.csv", "/api/audit.json"):
        response = await operator.browser.get(address)
        content = b"".join([part async for part in response]) if response.streaming else response.content
        assert b"/a/hushed" in content and not re.search(rb"(?<![bx])/a/hush\\b", content), address


PROTECTED = {"hidden": ("/a/hush",), "protected": ("/a/hush/app", "/b/c")}


async def test_a_protected_prefix_that_is_hidden_is_not_told(
    operator: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure_cluster(monkeypatch, **PROTECTED)
    assert (await operator.browser.get("/api/me")).json()["protected"] == ["/zookeeper", "/b/c"]
    assert await refusal("znode.set", "/a/hush/app") == await refusal("subtree.delete", "/a/hush", below=True) == ""
    assert await refusal("subtree.delete", "/b", below=True) == "protected"
