"""Long jobs over HTTP: permitted, confirmed, written down, shown as they go on, cancelled, and never lost."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from datetime import timedelta
from typing import Any
from uuid import uuid4

import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth.models import Group
from django.db import IntegrityError
from django.utils import timezone

from dashboard.accounts.viewers import VIEWERS
from dashboard.core import sharing
from dashboard.core.sharing import FairQueue
from dashboard.jobs import delete, runner, store
from dashboard.models import AuditEntry, Grant, Job
from tests.jobs.forest import FakeTree
from tests.web.support import DEFAULT_CLUSTER, TIMEOUT_SCALE, Browser, SignedInUser, problem
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.editing import AclEntry, Operation

SMALL = ("/a/b/c", "/a/b/d", "/a/e", "/a/f/g/h", "/other")
DELETE = {"path": "/a", "confirm": "/a", "znodes": 8}
COPY = {"path": "/a", "to": "/copy"}
MOVE = {**COPY, "confirm": "/a"}
ACL = {"path": "/a", "confirm": "/a", "acl": [{"scheme": "world", "id": "anyone", "perms": "r"}], "mode": "add"}
JOBS = {
    "subtree.delete": ("/api/jobs/delete", DELETE),
    "subtree.copy": ("/api/jobs/copy", COPY),
    "subtree.move": ("/api/jobs/move", MOVE),
    "subtree.acl": ("/api/jobs/acl", ACL),
}


@pytest.fixture
def hub() -> FakeTree:  # in the place of a hub that only does as it is told
    return FakeTree(*SMALL, page_size=100)


@pytest.fixture(autouse=True)
def _often(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(runner, "PROGRESS_INTERVAL_SECONDS", 0.01)
    monkeypatch.setattr(delete, "BATCH_SIZE", 2)
    yield


async def ended(person: SignedInUser, ident: str) -> dict[str, Any]:
    async with asyncio.timeout(10 * TIMEOUT_SCALE):
        while True:
            job = (await person.browser.get(f"/api/jobs/{ident}")).json()["job"]
            if job["state"] != "running":
                return dict(job)
            await asyncio.sleep(0.01)


async def finished(person: SignedInUser, address: str, body: Any, **options: Any) -> dict[str, Any]:
    response = await person.post(address, body, **options)
    assert response.status_code == 202, response.content
    return await ended(person, response.json()["job"]["id"])


async def audit_rows() -> list[AuditEntry]:
    return [row async for row in AuditEntry.objects.order_by("id")]


async def exported(person: SignedInUser, path: str) -> bytes:
    response = await person.browser.get("/api/export", {"path": path})
    assert response.status_code == 200, response.content
    return b"".join([piece async for piece in response.streaming_content])  # type: ignore[attr-defined]


async def upload(person: SignedInUser, address: str, text: bytes, **headers: str) -> Any:
    return await person.browser.post(
        address, data=text, content_type="application/x-ndjson", headers={"X-CSRFToken": person.csrf, **headers}
    )


async def test_an_operator_deletes_a_subtree(operator: SignedInUser, hub: FakeTree) -> None:
    job = await finished(operator, "/api/jobs/delete", DELETE)
    assert (job["state"], job["message"]) == ("done", "Deleted all 8 znodes.")
    assert (job["done"], job["total"], job["kind"], job["user"]) == (8, 8, "subtree.delete", "operator")
    assert job["ended_at"] >= job["started_at"] and hub.list_subtree("/a") == []
    [row] = await audit_rows()
    assert (row.action, row.target, row.result, row.code) == ("subtree.delete", "/a", "ok", "")
    assert json.loads(row.response) == {"job": job["id"], "message": job["message"]}
    assert json.loads(row.parameters) == {"path": "/a", "znodes": 8, "max_znodes": 8}


@pytest.mark.parametrize("kind", JOBS)
async def test_each_job_is_done_and_written_down(operator: SignedInUser, hub: FakeTree, kind: str) -> None:
    job = await finished(operator, *JOBS[kind])
    assert job["state"] == "done" and job["kind"] == kind, job
    [row] = await audit_rows()
    assert (row.action, row.result) == (kind, "ok")


@pytest.mark.parametrize("kind", JOBS)
async def test_a_viewer_and_a_stranger_may_not(
    viewer: SignedInUser, stranger: Browser, hub: FakeTree, kind: str
) -> None:
    address, body = JOBS[kind]
    response = await viewer.post(address, body)
    assert (response.status_code, problem(response)) == (403, "not-permitted")
    response = await stranger.post(address, body, content_type="application/json")
    assert (response.status_code, problem(response)) == (401, "not-authenticated")
    response = await viewer.browser.get("/api/export", {"path": "/a"})
    assert (response.status_code, problem(response)) == (403, "not-permitted")
    response = await upload(viewer, "/api/jobs/import?path=/a", b"")
    assert (response.status_code, problem(response)) == (403, "not-permitted")
    assert hub.batches == [] and await audit_rows() == [] and not await Job.objects.aexists()


@pytest.mark.parametrize(
    ("address", "body", "code"),
    [
        ("delete", {**DELETE, "confirm": "/A"}, "bad-request"),
        ("delete", {**DELETE, "path": "/", "confirm": "/"}, "bad-path"),
        ("delete", {**DELETE, "path": "/a/", "confirm": "/a/"}, "bad-path"),
        ("delete", {**DELETE, "znodes": 0}, "bad-request"),
        ("delete", {**DELETE, "force": True}, "bad-request"),
        ("delete", {**DELETE, "path": "/zookeeper/config", "confirm": "/zookeeper/config"}, "protected"),
        ("copy", {**COPY, "to": "/a/b"}, "bad-path"),
        ("copy", {**COPY, "to": "/a"}, "bad-path"),
        ("copy", {**COPY, "path": "/a/b", "to": "/a"}, "bad-path"),
        ("copy", {**COPY, "to": "/"}, "bad-path"),
        ("copy", {**COPY, "to": "/zookeeper/x"}, "protected"),
        ("copy", {**COPY, "existing": "maybe"}, "bad-request"),
        ("move", {**MOVE, "path": "/", "confirm": "/"}, "bad-path"),
        ("move", {**MOVE, "confirm": ""}, "bad-request"),
        ("move", {**MOVE, "path": "/zookeeper", "confirm": "/zookeeper"}, "protected"),
        ("acl", {**ACL, "confirm": "a"}, "bad-request"),
        ("acl", {**ACL, "acl": []}, "bad-request"),
        ("acl", {**ACL, "path": "/", "confirm": "/"}, "protected"),
        ("diff", {"left": "/a", "right": "b"}, "bad-path"),
    ],
)
async def test_what_cannot_be_is_refused_at_once(
    operator: SignedInUser, hub: FakeTree, address: str, body: dict[str, Any], code: str
) -> None:
    response = await operator.post(f"/api/jobs/{address}", body)
    assert problem(response) == code, response.content
    assert hub.batches == [] and await audit_rows() == [] and not await Job.objects.aexists()


async def test_a_second_request_with_the_same_key_is_the_same_job(operator: SignedInUser, hub: FakeTree) -> None:
    headers = {"X-Request-Id": str(uuid4())}
    one = await operator.post("/api/jobs/copy", COPY, headers=headers)
    other = await operator.post("/api/jobs/copy", COPY, headers=headers)
    assert one.json()["job"]["id"] == other.json()["job"]["id"]
    response = await operator.post("/api/jobs/copy", {**COPY, "to": "/other"}, headers=headers)
    assert problem(response) == "bad-request"
    operator.browser.cluster = Cluster("elsewhere", allow_changes=True)
    assert problem(await operator.post("/api/jobs/copy", COPY, headers=headers)) == "bad-request"
    operator.browser.cluster = None
    assert await Job.objects.acount() == 1
    await ended(operator, one.json()["job"]["id"])


async def test_a_job_is_cancelled_between_steps(operator: SignedInUser, hub: FakeTree) -> None:
    gate, reached = asyncio.Event(), asyncio.Event()
    call = hub.call

    async def slow(method: str, params: dict[str, Any], by: str, **more: Any) -> dict[str, Any]:
        if method == "subtree.apply" and hub.batches:
            reached.set()
            await gate.wait()
        return await call(method, params, by, **more)

    hub.call = slow  # type: ignore[method-assign]
    ident = (await operator.post("/api/jobs/delete", DELETE)).json()["job"]["id"]
    await reached.wait()
    response = await operator.post(f"/api/jobs/{ident}/cancel")
    assert response.json()["job"]["cancelling"] is True
    await asyncio.sleep(0.1 * TIMEOUT_SCALE)  # its worker looks every 0.01 s
    gate.set()
    job = await ended(operator, ident)
    assert (job["state"], job["message"]) == ("cancelled", "Deleted 4 of 8 znodes before the job was canceled.")
    assert (job["done"], len(hub.list_subtree("/a"))) == (4, 4)
    [row] = await audit_rows()
    assert (row.result, row.code) == ("failed", "cancelled")


async def test_a_lost_step_is_unknown_and_looked_after(operator: SignedInUser, hub: FakeTree) -> None:
    hub.loses_result = lambda ops: len(hub.batches) == 2
    job = await finished(operator, "/api/jobs/delete", DELETE)
    assert job["state"] == "unknown" and job["problem"]["code"] == "unknown"
    assert job["message"] == (
        "Deleted 2 of 8 znodes. The outcome for 2 more is unknown. /a now has 4 znodes, including itself."
    )
    [row] = await audit_rows()
    assert (row.result, row.code) == ("unknown", "unknown")


async def test_a_refusal_ends_it_with_what_was_done(operator: SignedInUser, hub: FakeTree) -> None:
    hub.is_denied = lambda op: op.path == "/a/b/d"
    job = await finished(operator, "/api/jobs/delete", DELETE)
    assert (job["state"], job["problem"]["code"], job["message"]) == ("failed", "acl-denied", "Deleted 5 of 8 znodes.")


async def test_what_nobody_foresaw_is_unknown(operator: SignedInUser, hub: FakeTree) -> None:
    def explode(ops: list[Operation]) -> None:
        raise RuntimeError("the wires were cut")

    hub.before_batch = explode
    job = await finished(operator, "/api/jobs/delete", DELETE)
    assert job["state"] == "unknown" and "wires" not in json.dumps(job)


async def test_the_job_of_a_process_that_ended_is_found_out(operator: SignedInUser, hub: FakeTree) -> None:
    row = await AuditEntry.objects.acreate(user="operator", client_ip="", action="subtree.delete", parameters="{}")
    job = await Job.objects.acreate(
        kind="subtree.delete",
        user="operator",
        path="/a",
        parameters="{}",
        audit_entry=row,
        done=3,
        worker="gone",
        cluster=DEFAULT_CLUSTER,
        message="Deleted 3 of 8 znodes",
        last_seen_at=timezone.now() - store.HEARTBEAT_TIMEOUT - timedelta(seconds=1),
    )
    alive = await Job.objects.acreate(
        kind="subtree.copy", user="ann", path="/a", parameters="{}", worker="other", cluster=DEFAULT_CLUSTER
    )
    found = {each["id"]: each for each in (await operator.browser.get("/api/jobs")).json()["jobs"]}
    assert found[str(job.pk)]["state"] == "unknown" and found[str(job.pk)]["message"] == "Deleted 3 of 8 znodes"
    assert found[str(job.pk)]["problem"]["code"] == "unknown" and found[str(alive.pk)]["state"] == "running"
    [row] = await audit_rows()
    assert (row.result, row.code) == ("unknown", "unknown")
    await store.close_abandoned()


async def test_a_job_is_written_with_its_audit_rows_or_not_at_all(database: None) -> None:
    def fresh(**about: Any) -> Job:
        row, there = (AuditEntry(user="ann", action="subtree.copy", cluster=name, parameters="{}") for name in "ab")
        return Job(
            kind="subtree.copy",
            user="ann",
            path="/a",
            parameters="{}",
            audit_entry=row,
            target_audit_entry=there,
            **about,
        )

    await store.create(fresh())
    with pytest.raises(IntegrityError):
        await store.create(fresh(done=None))
    assert (await Job.objects.acount(), await AuditEntry.objects.acount()) == (1, 2)


async def test_as_many_as_may_wait(operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runner, "job_slots", FairQueue(1, 0))
    response = await operator.post("/api/jobs/delete", DELETE)
    assert (response.status_code, problem(response)) == (409, "too-many") and hub.batches == []
    [row] = await audit_rows()
    assert (row.result, row.code) == ("failed", "too-many")
    assert not await Job.objects.aexists()


async def test_a_job_waits_for_its_turn_and_can_be_cancelled_meanwhile(
    operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runner, "job_slots", turns := FairQueue(1, 20))
    async with turns.enqueue(sharing.Claimant("somebody else", can_write=True)):
        first, second = [(await operator.post("/api/jobs/delete", DELETE)).json()["job"]["id"] for _ in range(2)]
        await operator.post(f"/api/jobs/{second}/cancel")
        cancelled = await ended(operator, second)
        assert (cancelled["state"], hub.batches) == ("cancelled", [])
        waiting = (await operator.browser.get(f"/api/jobs/{first}")).json()["job"]
        assert (waiting["state"], waiting["message"]) == ("running", "Queued")
    assert (await ended(operator, first))["state"] == "done"


async def test_jobs_of_many_who_look_leave_room_for_who_may_act(
    operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runner, "job_slots", turns := FairQueue(4, 40))
    looking = [turns.enqueue(sharing.Claimant(f"viewer-{n}")) for n in range(20)]
    assert (await finished(operator, "/api/jobs/delete", DELETE))["state"] == "done"
    assert sum(turn.admitted.done() for turn in looking) == 3
    for turn in looking:
        turn.release()


async def test_only_ones_own_jobs_are_seen(operator: SignedInUser, viewer: SignedInUser, hub: FakeTree) -> None:
    job = await finished(operator, "/api/jobs/copy", COPY)
    assert (await viewer.browser.get("/api/jobs")).json() == {"jobs": []}
    response = await viewer.browser.get(f"/api/jobs/{job['id']}")
    assert (response.status_code, problem(response)) == (404, "no-such-job")
    assert problem(await viewer.post(f"/api/jobs/{job['id']}/cancel")) == "no-such-job"
    compared = await finished(viewer, "/api/jobs/diff", {"left": "/a", "right": "/copy"})
    assert compared["message"] == "No differences in 8 znodes."
    assert [row.action for row in await audit_rows()] == ["subtree.copy"]
    assert len((await operator.browser.get("/api/jobs")).json()["jobs"]) == 2, "who reads the audit log sees all"
    for unknown in (uuid4(), "x", "1", "%00", "a" * 36):
        response = await operator.browser.get(f"/api/jobs/{unknown}")
        assert (response.status_code, problem(response)) == (404, "no-such-job"), unknown
        assert problem(await operator.post(f"/api/jobs/{unknown}/cancel")) == "no-such-job"


async def test_jobs_are_of_the_cluster_that_is_asked_about(operator: SignedInUser, hub: FakeTree) -> None:
    here = await finished(operator, "/api/jobs/copy", COPY)
    there = await Job.objects.acreate(
        kind="subtree.copy", user="operator", path="/a", parameters="{}", cluster="elsewhere"
    )
    for cluster, mine, other in ((None, here["id"], there.pk), (Cluster("elsewhere"), there.pk, here["id"])):
        operator.browser.cluster = cluster
        assert [job["id"] for job in (await operator.browser.get("/api/jobs")).json()["jobs"]] == [str(mine)]
        assert (await operator.browser.get(f"/api/jobs/{mine}")).status_code == 200
        assert problem(await operator.browser.get(f"/api/jobs/{other}")) == "no-such-job"
        assert problem(await operator.post(f"/api/jobs/{other}/cancel")) == "no-such-job"
    assert not (await Job.objects.aget(pk=there.pk)).cancelling


async def test_an_export_is_imported_again(operator: SignedInUser, hub: FakeTree) -> None:
    hub.set("/a/e", b"\x00\xff")
    hub.nodes["/a/f"].acl = [AclEntry("world", "anyone", "cr")]
    text, before = await exported(operator, "/a"), hub.contents("/a")
    await finished(operator, "/api/jobs/delete", DELETE)
    dry = await upload(operator, "/api/jobs/import?path=/a&dry_run=true", text)
    job = await ended(operator, dry.json()["job"]["id"])
    assert job["message"].startswith("8 znodes would be created") and "/a" not in hub.nodes
    job = await ended(operator, (await upload(operator, "/api/jobs/import?path=/a", text)).json()["job"]["id"])
    assert job["state"] == "done" and hub.contents("/a") == before
    assert job["report"]["counts"] == {"create": 8, "overwrite": 0, "same": 0, "skip": 0, "conflict": 0}
    compared = await ended(operator, (await upload(operator, "/api/jobs/diff-file?path=/a", text)).json()["job"]["id"])
    assert compared["message"] == "No differences in 8 znodes."
    methods = [(row.action, row.result) for row in await audit_rows()]
    assert methods == [("subtree.export", "ok"), ("subtree.delete", "ok"), *[("subtree.import", "ok")] * 2]
    imported = json.loads((await audit_rows())[-1].parameters)
    assert imported["length"] == len(text) and len(imported["sha256"]) == 64


async def test_nobody_guesses_a_password_by_comparing(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeTree
) -> None:
    right, wrong = AclEntry("digest", "bob:right", "r"), AclEntry("digest", "bob:wrong", "r")
    hub.nodes["/a/e"].acl = hub.nodes["/other"].acl = [right]
    text = await exported(operator, "/a/e")
    hub.add("/guess", acl=[wrong])

    async def same(person: SignedInUser, guess: bytes, path: str) -> list[int]:
        of_file = (await upload(person, "/api/jobs/diff-file?path=/a/e", guess)).json()["job"]["id"]
        jobs = [
            await ended(person, of_file),
            await finished(person, "/api/jobs/diff", {"left": "/a/e", "right": path}),
            await finished(person, "/api/jobs/diff", {"left": path, "right": "/a/e"}),
        ]
        return [one["report"]["counts"]["same"] for one in jobs]

    wrong_text = await exported(operator, "/guess")
    assert await same(viewer, text, "/other") == await same(viewer, wrong_text, "/guess") == [1, 1, 1]
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, permission="subtree.export", prefix="/guess")
    assert await same(viewer, wrong_text, "/guess") == [1, 1, 1], "they may export one side only"
    assert await same(operator, text, "/other") == [1, 1, 1] and await same(operator, wrong_text, "/guess") == [0, 0, 0]


@pytest.mark.parametrize("existing", ["fail", "skip", "overwrite"])
async def test_nobody_guesses_a_password_by_importing(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeTree, existing: str
) -> None:
    """Who may import there but not export; what is imported has its own digests all the same."""
    right, wrong = AclEntry("digest", "bob:right", "r"), AclEntry("digest", "bob:wrong", "r")
    viewers = await Group.objects.aget(name=VIEWERS)
    for name in ("subtree.import", "subtree.copy"):
        await Grant.objects.acreate(group=viewers, permission=name, prefix="/a")
    said = []
    for guess in (right, wrong):
        hub.add("/guess", acl=[guess])
        hub.nodes["/a/e"].acl = [right]
        text = await exported(operator, "/guess")
        address = f"/api/jobs/import?path=/a/e&existing={existing}"
        for more in ("&dry_run=true", ""):
            told = await ended(viewer, (await upload(viewer, address + more, text)).json()["job"]["id"])
            said.append((told["state"], told["message"], told.get("problem"), told.get("report")))
        assert hub.nodes["/a/e"].acl == [guess if existing == "overwrite" else right]
        hub.nodes["/a/e"].acl = [right]
        told = await finished(viewer, "/api/jobs/copy", {"path": "/guess", "to": "/a/e", "existing": existing})
        said.append((told["state"], told["message"], told.get("problem"), told.get("report")))
    assert said[:3] == said[3:]


@pytest.mark.parametrize(("granted", "code"), [("/other/x", None), ("/other/x/y", "not-permitted")])
async def test_missing_parents_are_created_only_where_it_is_permitted(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeTree, granted: str, code: str | None
) -> None:
    viewers = await Group.objects.aget(name=VIEWERS)
    for name in ("subtree.import", "subtree.copy"):
        await Grant.objects.acreate(group=viewers, permission=name, prefix=granted)
    text = await exported(operator, "/a")
    answer = await upload(viewer, "/api/jobs/import?path=/other/x/y&parents=true&dry_run=true", text)
    dry = await ended(viewer, answer.json()["job"]["id"])
    job = await finished(viewer, "/api/jobs/copy", {**COPY, "to": "/other/x/y", "parents": True})
    assert [one.get("problem", {}).get("code") for one in (dry, job)] == [code, code]
    assert ("/other/x/y/b/c" in hub.nodes) == (code is None)


async def test_an_export_is_a_file_to_save(operator: SignedInUser, hub: FakeTree) -> None:
    response = await operator.browser.get("/api/export", {"path": "/a", "acl": "false"})
    assert response["Content-Disposition"].startswith(f'attachment; filename="{DEFAULT_CLUSTER}-a-20')
    assert response["Content-Type"] == "application/x-ndjson" and "sandbox" in response["Content-Security-Policy"]
    lines = [json.loads(line) for line in b"".join([p async for p in response.streaming_content]).splitlines()]  # type: ignore[attr-defined]
    assert lines[0]["zooscope"] == "export" and lines[0]["acl"] is False and lines[-1]["znodes"] == 8
    assert all("acl" not in line for line in lines[1:-1])
    response = await operator.browser.get("/api/export", {"path": "/nowhere"})
    assert (response.status_code, problem(response)) == (404, "no-znode")


async def test_an_export_that_is_broken_off_says_so_in_its_row(operator: SignedInUser, hub: FakeTree) -> None:
    hub.page_size = 2
    reached, call = asyncio.Event(), hub.call

    async def slow(method: str, params: dict[str, Any], by: str, **more: Any) -> dict[str, Any]:
        if params.get("after"):
            reached.set()
            await asyncio.Event().wait()
        return await call(method, params, by, **more)

    hub.call = slow  # type: ignore[method-assign]
    saving = asyncio.create_task(exported(operator, "/a"))
    await reached.wait()
    saving.cancel()
    async with asyncio.timeout(10 * TIMEOUT_SCALE):
        while True:
            [row] = await audit_rows()
            if row.result != "pending":
                break
            await asyncio.sleep(0.01)
    assert (row.result, row.code) == ("failed", "interrupted")
    assert json.loads(row.response) == {"message": "Exported 2 znodes."}


@pytest.mark.parametrize("kind", ["application/json", "text/plain", "application/x-www-form-urlencoded"])
async def test_only_an_export_is_taken_for_one(operator: SignedInUser, hub: FakeTree, kind: str) -> None:
    response = await operator.browser.post(
        "/api/jobs/import?path=/a", data=b"{}", content_type=kind, headers={"X-CSRFToken": operator.csrf}
    )
    assert problem(response) == "bad-request" and await audit_rows() == []


async def test_an_export_goes_where_it_was_unless_a_path_is_given(
    operator: SignedInUser, viewer: SignedInUser, hub: FakeTree
) -> None:
    text = await exported(operator, "/a/b")
    await finished(operator, "/api/jobs/delete", DELETE | {"path": "/a/b", "confirm": "/a/b"})
    assert problem(await upload(viewer, "/api/jobs/import", text)) == "not-permitted"
    await sync_to_async(Grant.objects.create)(
        group=await Group.objects.aget(name=VIEWERS), permission="subtree.import", prefix="/other"
    )
    assert problem(await upload(viewer, "/api/jobs/import", text)) == "not-permitted" and "/a/b" not in hub.nodes
    job = await ended(operator, (await upload(operator, "/api/jobs/import", text)).json()["job"]["id"])
    assert (job["state"], job["path"], job["parameters"]["path"]) == ("done", "/a/b", "/a/b") and "/a/b/c" in hub.nodes
    answer = await upload(operator, "/api/jobs/import", b"/a=b=c\n")
    assert answer.json()["problem"]["message"] == "This file does not record its original path."
    assert "Line 1: " in (await upload(operator, "/api/jobs/import", b"{}\n")).json()["problem"]["message"]


async def test_a_file_that_is_no_export_ends_the_job_by_its_line(operator: SignedInUser, hub: FakeTree) -> None:
    response = await upload(operator, "/api/jobs/import?path=/a", b'{"zooscope":"export"}\n')
    job = await ended(operator, response.json()["job"]["id"])
    assert job["state"] == "failed" and job["problem"]["code"] == "bad-request"
    assert "Line 1: " in job["problem"]["message"] and hub.batches == []


async def test_a_file_that_is_too_large_is_refused(operator: SignedInUser, hub: FakeTree, settings: Any) -> None:
    settings.MAX_UPLOAD = 1_000
    response = await upload(operator, "/api/jobs/import?path=/a", b"x" * 1_001)
    assert (response.status_code, problem(response)) == (413, "too-large")


async def test_a_disk_that_is_full_is_told(
    operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full() -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("tempfile.TemporaryFile", full)
    response = await upload(operator, "/api/jobs/import?path=/a", b"{}\n")
    assert (response.status_code, problem(response)) == (500, "failed")
    assert "No space left" in response.json()["problem"]["message"] and await audit_rows() == []


async def test_a_subtree_is_counted(viewer: SignedInUser, hub: FakeTree) -> None:
    hub.add("/a/live", b"123", kind="ephemeral", owner="0x1f")
    found = (await viewer.browser.get("/api/subtree", {"path": "/a"})).json()
    assert (found["znodes"], found["bytes"], found["ephemerals"], found["sessions"]) == (9, 3, 1, {"0x1f": 1})
    assert (await viewer.browser.get("/api/subtree", {"path": "/nowhere"})).json()["exists"] is False
    assert problem(await viewer.browser.get("/api/subtree", {"path": "a"})) == "bad-path"


async def test_a_masked_digest_is_the_one_of_the_top(operator: SignedInUser, hub: FakeTree) -> None:
    digest = "bob:fyVmFCwVbTJYrznoSu1koqYEYF0="
    hub.nodes["/a"].acl = [AclEntry("digest", digest, "r")]
    call = hub.call

    async def read(method: str, params: dict[str, Any], by: str, **more: Any) -> dict[str, Any]:
        if method == "znode.read":
            acl = [{"scheme": "digest", "id": digest, "perms": "r"}]
            return {"path": "/a", "exists": True, "acl": acl, "zxid": "0x1", "stat": STAT}
        return await call(method, params, by, **more)

    hub.call = read  # type: ignore[method-assign]
    entry = {"scheme": "digest", "id": "bob:•••", "perms": "rw"}
    job = await finished(operator, "/api/jobs/acl", {**ACL, "acl": [entry], "mode": "replace"})
    assert job["state"] == "done" and hub.nodes["/a/b/c"].acl == [AclEntry("digest", digest, "rw")]
    [row] = await audit_rows()
    assert digest not in row.parameters and "bob" in row.parameters
    await sync_to_async(row.refresh_from_db)()


STAT = dict.fromkeys(("czxid", "mzxid", "pzxid", "owner"), "0x1") | dict.fromkeys(
    ("ctime", "mtime", "version", "cversion", "aversion", "data_length", "children"), 0
)
