"""Rights are those of the moment: what goes on for long ends when its person's rights do, and says why."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Group
from django.contrib.sessions.models import Session
from django.db import connection

from dashboard.accounts import access_links, api_tokens, permissions, revision
from dashboard.accounts.viewers import VIEWERS
from dashboard.core.sharing import Claimant as Somebody
from dashboard.core.sharing import FairQueue
from dashboard.jobs import runner
from dashboard.models import AccessLink, ApiToken, AuditEntry, Grant
from tests.jobs.forest import FakeTree
from tests.web.support import Browser, SignedInUser, problem
from tests.web.test_jobs import COPY, DELETE, ended, exported, finished, upload
from zkbridge.protocol.editing import OPEN_ACL, AclEntry, Operation

HERS = "bob:fyVmFCwVbTJYrznoSu1koqYEYF0="


@pytest.fixture
def hub() -> FakeTree:
    return FakeTree("/a/b/c", "/a/b/d", "/a/e", "/a/f/g/h", "/bob", "/other/dig", page_size=2)


def operator_of() -> Any:
    return get_user_model().objects.get(username="operator")


def deactivate() -> None:
    """Without any function of ours: somebody else's program may do it."""
    get_user_model().objects.filter(username="operator").update(is_active=False)


def take_away() -> None:
    operator_of().groups.clear()


def sign_out() -> None:
    Session.objects.all().delete()


def change_password() -> None:
    user = operator_of()
    user.set_password("something else")
    user.save()


ENDS: dict[Callable[[], None], str] = {
    deactivate: "not-authenticated",
    sign_out: "not-authenticated",
    change_password: "not-authenticated",
    take_away: "not-permitted",
}


def once(hub: FakeTree, step: int, do: Callable[[], None]) -> None:
    """Do something while this step, counted from 1, is carried out."""
    call = hub.call

    async def interfering(method: str, params: dict[str, Any], by: str, **more: Any) -> dict[str, Any]:
        found = await call(method, params, by, **more)
        if method == "subtree.apply" and len(hub.batches) == step:
            await sync_to_async(do)()
        return found

    hub.call = interfering  # type: ignore[method-assign]


async def last_job() -> dict[str, Any]:
    """As its row says: whoever began it may not even ask any more."""
    async with asyncio.timeout(30):
        while True:
            job = await runner.Job.objects.afirst()
            if job is not None and job.state != "running":
                return {"state": job.state, "message": job.message, "problem": job.problem}
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("end", ENDS, ids=lambda end: end.__name__)
async def test_a_job_goes_no_further_than_its_persons_rights(
    operator: SignedInUser, hub: FakeTree, end: Callable[[], None]
) -> None:
    once(hub, 2, end)
    assert (await operator.post("/api/jobs/delete", DELETE)).status_code == 202
    job = await last_job()
    assert job["state"] == "failed" and job["message"] == "Deleted 4 of 8 znodes.", job
    assert f'"{ENDS[end]}"' in job["problem"] and len(hub.batches) == 2
    row = await AuditEntry.objects.filter(action="subtree.delete").aget()
    assert (row.result, row.code) == ("failed", ENDS[end])


async def test_a_job_that_waited_for_its_turn_does_not_begin(
    operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runner, "job_slots", turns := FairQueue(1, 20))
    async with turns.enqueue(Somebody("somebody else", can_write=True)):
        assert (await operator.post("/api/jobs/copy", COPY)).status_code == 202
        await sync_to_async(take_away)()
    assert (await last_job())["state"] == "failed" and hub.batches == []


async def test_the_end_of_a_token_ends_what_it_began(stranger: Browser, operator: SignedInUser, hub: FakeTree) -> None:
    @sync_to_async
    def token() -> str:
        return api_tokens.create(operator_of(), "one", ["subtree.delete"], None, "ann")[1]

    shown = {"Authorization": f"Bearer {await token()}"}
    once(hub, 1, lambda: api_tokens.revoke_all(operator_of(), "ann") and None)
    response = await stranger.post("/api/jobs/delete", DELETE, content_type="application/json", headers=shown)
    assert response.status_code == 202, response.content
    job = await last_job()
    assert job["state"] == "failed" and "not-authenticated" in job["problem"] and len(hub.batches) == 1


async def test_an_acl_that_was_open_for_a_moment_is_set_all_the_same(operator: SignedInUser, hub: FakeTree) -> None:
    hub.nodes["/a/b"].acl = shut = [AclEntry("ip", "10.0.0.1", "cdrwa")]
    before: list[Operation] = []

    def take_away_then(ops: list[Operation]) -> None:
        before.extend(ops)

    hub.before_batch = take_away_then
    once(hub, 1, take_away)
    assert (await operator.post("/api/jobs/copy", {"path": "/a", "to": "/copy"})).status_code == 202
    assert (await last_job())["state"] == "failed"
    assert any(op.keep for op in before) and hub.nodes["/copy/b"].acl == shut


async def test_a_slow_request_is_answered_as_of_its_end(
    operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whoever was let in when it began may be nobody when all of it is there."""
    written = permissions.check

    async def slow(*arguments: Any, **options: Any) -> None:
        await written(*arguments, **options)
        await sync_to_async(deactivate)()

    monkeypatch.setattr(permissions, "check", slow)
    response = await operator.post("/api/znodes", {"path": "/late"})
    assert (response.status_code, problem(response)) == (401, "not-authenticated") and hub.calls == []


async def test_nothing_but_a_number_is_read_while_no_rights_change(operator: SignedInUser, hub: FakeTree) -> None:
    asked: list[str] = []

    def note(execute: Any, sql: str, *rest: Any) -> Any:
        asked.append(sql)
        return execute(sql, *rest)

    @sync_to_async
    def listen() -> None:
        connection.execute_wrappers.append(note)

    @sync_to_async
    def leave() -> None:
        connection.execute_wrappers.remove(note)

    await listen()
    try:
        assert (await finished(operator, "/api/jobs/delete", DELETE))["state"] == "done"
    finally:
        await leave()
    looks = [sql for sql in asked if revision.TABLE in sql]
    assert len(looks) > len(hub.batches) > 2
    assert sum("dashboard_grant" in sql for sql in asked) <= 3, "once for the request, however many steps"


@pytest.mark.parametrize(
    "change",
    [
        lambda user: user.groups.clear(),
        lambda user: user.user_permissions.set([]) or Group.objects.get(name="operators").permissions.clear(),
        lambda user: Grant.objects.bulk_create([Grant(user=user, permission="znode.set", prefix="/a")]),
        lambda user: get_user_model().objects.filter(pk=user.pk).update(is_active=False),
        lambda user: get_user_model().objects.filter(pk=user.pk).update(password=""),
        lambda user: ApiToken.objects.update(revoked_at="2026-01-01T00:00Z"),
        lambda user: Session.objects.all().delete(),
        lambda user: user.groups.add(Group.objects.get(name="admins")),
        lambda user: AccessLink.objects.update(revoked_at="2026-01-01T00:00Z"),
        lambda user: user.delete(),
    ],
)
async def test_every_change_of_rights_raises_the_revision(operator: SignedInUser, change: Callable[[Any], Any]) -> None:
    user = await sync_to_async(operator_of)()
    await sync_to_async(api_tokens.create)(user, "one", [], None, "ann")
    before = await revision.aget_current()
    await get_user_model().objects.aupdate(last_login=None)
    await ApiToken.objects.aupdate(last_used_at=None)
    assert await revision.aget_current() == before, "to be there changes nobody's rights"
    await sync_to_async(change)(user)
    assert await revision.aget_current() > before


# Who is limited to a path gets no digests from elsewhere.


@pytest.fixture
async def limited(database: None, hub: FakeTree) -> SignedInUser:
    """May do everything with subtrees at /bob, and nothing elsewhere."""
    person = await SignedInUser.from_link(hub, access_links.Role.VIEWER)
    viewers = await Group.objects.aget(name=VIEWERS)
    for name in ("copy", "move", "import", "acl", "delete", "export"):
        await Grant.objects.acreate(group=viewers, permission=f"subtree.{name}", prefix="/bob")
    return person


async def test_digests_are_not_copied_out_of_where_one_may_not_export(
    limited: SignedInUser, operator: SignedInUser, hub: FakeTree
) -> None:
    hub.nodes["/other/dig"].acl = acl = [AclEntry("digest", HERS, "cdrwa")]
    wanted = {"path": "/other/dig", "to": "/bob/dig"}
    for existing in ("fail", "skip", "overwrite"):
        job = await finished(limited, "/api/jobs/copy", {**wanted, "existing": existing})
        assert (job["state"], job["problem"]["code"]) == ("failed", "not-permitted"), job
        assert "subtree.export" in job["problem"]["message"] and hub.batches == []
    assert (await finished(limited, "/api/jobs/copy", {**wanted, "acl": False}))["state"] == "done"
    assert hub.nodes["/bob/dig"].acl == list(OPEN_ACL), "they asked for that"
    assert HERS.encode() not in await exported(limited, "/bob")
    job = await finished(limited, "/api/jobs/copy", {**wanted, "existing": "overwrite"})
    assert job["state"] == "failed" and hub.nodes["/bob/dig"].acl == list(OPEN_ACL)
    assert (await finished(operator, "/api/jobs/copy", {**wanted, "existing": "overwrite"}))["state"] == "done"
    assert hub.nodes["/bob/dig"].acl == acl, "an operator may export everywhere"


async def test_digests_are_not_moved_either(limited: SignedInUser, hub: FakeTree) -> None:
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, permission="subtree.move", prefix="/other")
    hub.nodes["/other/dig"].acl = [AclEntry("digest", HERS, "cdrwa")]
    job = await finished(limited, "/api/jobs/move", {"path": "/other/dig", "to": "/bob/dig", "confirm": "/other/dig"})
    assert (job["state"], job["problem"]["code"], hub.batches) == ("failed", "not-permitted", [])


async def test_digests_do_not_go_down_to_where_one_may_export(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeTree
) -> None:
    """A mask stands for the digest of the top, which all below it would get."""
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, permission="subtree.acl", prefix="/a")
    await Grant.objects.acreate(group=viewers, permission="subtree.export", prefix="/a/b")
    entry = {"scheme": "digest", "id": "bob:•••", "perms": "r"}
    response = await viewer.post("/api/jobs/acl", {"path": "/a", "confirm": "/a", "acl": [entry], "mode": "add"})
    assert (response.status_code, problem(response)) == (403, "not-permitted")


async def test_acls_that_are_changed_in_place_keep_their_digests(viewer: SignedInUser, hub: FakeTree) -> None:
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, permission="subtree.acl", prefix="/a")
    hub.nodes["/a/e"].acl = [AclEntry("digest", HERS, "cdrwa")]
    entry = {"scheme": "world", "id": "anyone", "perms": "r"}
    job = await finished(viewer, "/api/jobs/acl", {"path": "/a", "confirm": "/a", "acl": [entry], "mode": "add"})
    assert job["state"] == "done" and AclEntry("digest", HERS, "cdrwa") in hub.nodes["/a/e"].acl


async def test_who_is_limited_to_a_path_stops_no_jobs_elsewhere(
    limited: SignedInUser, operator: SignedInUser, hub: FakeTree
) -> None:
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, permission="audit.read", prefix="/")
    job = await finished(operator, "/api/jobs/delete", DELETE)
    assert problem(await limited.post(f"/api/jobs/{job['id']}/cancel")) == "not-permitted"


async def test_an_import_keeps_the_acls_of_its_file(
    limited: SignedInUser, operator: SignedInUser, hub: FakeTree
) -> None:
    hub.nodes["/other/dig"].acl = [AclEntry("digest", HERS, "cdrwa")]
    text = await exported(operator, "/other/dig")
    job = (await upload(limited, "/api/jobs/import?path=/bob/dig", text)).json()["job"]["id"]
    assert (await ended(limited, job))["state"] == "done", "whoever has the file has its digests"
    assert hub.nodes["/bob/dig"].acl == [AclEntry("digest", HERS, "cdrwa")]
