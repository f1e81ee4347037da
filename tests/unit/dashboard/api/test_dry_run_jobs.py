"""Test permissions, mandatory dry runs and auditing for the filtered delete, upload and download endpoints."""

import asyncio
import json
from datetime import timedelta
from typing import Any
from urllib.parse import urlencode
from uuid import uuid4

import pytest
from django.contrib.auth.models import Group
from django.utils import timezone
from msgspec.structs import replace

from dashboard.accounts.models import Grant
from dashboard.accounts.viewers import VIEWERS
from dashboard.audit.models import AuditEntry
from dashboard.jobs.models import Job, PlanPage
from dashboard.jobs.running import runner
from tests.support.results import nonzero_counts
from tests.support.zip_files import make_zip, read_zip
from tests.unit.dashboard.api.job_requests import run_job, wait_for_job
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.support import SignedInUser, problem
from zkbridge.protocol.editing import ReadSubtreePage, SubtreePage

DELETE_URL = "/api/jobs/delete-filtered"
FILTER = {"path": "/a", "pattern": "old-*"}
ZIP = make_zip({"file": b"new"})


@pytest.fixture
def hub(monkeypatch: pytest.MonkeyPatch) -> FakeTree:
    monkeypatch.setattr(runner, "PROGRESS_INTERVAL_SECONDS", 0.01)
    return FakeTree("/a/file", "/a/old-1")


async def upload(client: SignedInUser, query: str, content: bytes = ZIP) -> Any:
    headers = {"X-CSRFToken": client.csrf}
    return await client.browser.post(f"/api/jobs/upload?{query}", content, "application/zip", headers=headers)


@pytest.mark.parametrize(
    ("endpoint", "body"),
    [
        ("delete", {}),
        ("delete-filtered", {"pattern": "old-*"}),
        ("copy", {"to": "/b/c", "parents": True}),
        ("move", {"to": "/b"}),
        ("acl", {"mode": "add", "acl": [{"scheme": "digest", "user": "ann", "password": "secret", "perms": "r"}]}),
        ("upload", None),
    ],
)
async def test_finished_dry_run_tells_its_author_how_to_apply_it(
    operator: SignedInUser, hub: FakeTree, endpoint: str, body: dict[str, Any] | None
) -> None:
    if body is None:
        job = await wait_for_job(operator, (await upload(operator, "path=/a&dry_run=true")).json()["job"]["id"])
    else:
        job = await run_job(operator, f"/api/jobs/{endpoint}", {"path": "/a", "dry_run": True, **body})
    plan = job["plan"]
    assert "secret" not in str((await Job.objects.aget()).report)
    assert plan["needs_file"] == (body is None)
    for change in ({"user": "someone-else"}, {"ended_at": timezone.now() - timedelta(hours=2)}):
        await Job.objects.aupdate(**change)
        assert "plan" not in (await operator.browser.get(f"/api/jobs/{job['id']}")).json().get("job", {})
        await Job.objects.aupdate(user="operator", ended_at=timezone.now())

    filled = json.dumps(plan["parameters"]).replace('"confirm": ""', '"confirm": "/a"')
    request = json.loads(filled.replace('"password": ""', '"password": "secret"'))
    response = await (
        operator.post(plan["endpoint"], request) if body is not None else upload(operator, urlencode(request))
    )
    assert (await wait_for_job(operator, response.json()["job"]["id"]))["state"] == "done"
    assert hub.batches
    assert "plan" not in await wait_for_job(operator, job["id"])


async def test_filtered_delete_requires_a_matching_dry_run_by_the_same_user(
    operator: SignedInUser, hub: FakeTree
) -> None:
    dry_run = await run_job(operator, DELETE_URL, {**FILTER, "dry_run": True})
    request = {**FILTER, "confirm": "/a", "dry_run_id": dry_run["id"]}
    for change in ({"dry_run_id": ""}, {"confirm": ""}, {"pattern": "*"}, {"recursive": True}):
        assert problem(await operator.post(DELETE_URL, request | change)) == "bad-request"
    await Job.objects.aupdate(user="someone-else")
    assert problem(await operator.post(DELETE_URL, request)) == "bad-request"
    await Job.objects.aupdate(user="operator")
    assert hub.batches == []
    job = await run_job(operator, DELETE_URL, request)
    assert hub.list_subtree("/a") == ["/a", "/a/file"]
    entry = await AuditEntry.objects.alatest("id")
    assert (entry.action, entry.target, entry.result) == ("subtree.delete-filtered", "/a", "ok")
    assert (entry.parameters["pattern"], entry.parameters["dry_run_id"]) == ("old-*", dry_run["id"])
    assert problem(await operator.post(DELETE_URL, request | {"dry_run_id": job["id"]})) == "bad-request"


async def test_only_one_of_several_concurrent_requests_applies_a_dry_run(operator: SignedInUser) -> None:
    dry_run = await run_job(operator, DELETE_URL, {**FILTER, "dry_run": True})
    spellings = (dry_run["id"], dry_run["id"].upper(), dry_run["id"].replace("-", ""), f"urn:uuid:{dry_run['id']}")
    requests = [{**FILTER, "confirm": "/a", "dry_run_id": spelling} for spelling in spellings]
    responses = await asyncio.gather(*(operator.post(DELETE_URL, request) for request in requests))
    (accepted,) = (response for response in responses if response.status_code == 202)
    assert {problem(response) for response in responses if response is not accepted} == {"invalid-state"}
    job = await wait_for_job(operator, accepted.json()["job"]["id"])
    assert job["report"]["counts"]["delete"] == 1
    await Job.objects.filter(pk=job["id"]).adelete()
    assert problem(await operator.post(DELETE_URL, requests[0])) == "invalid-state"


async def test_retried_request_returns_the_job_that_used_the_dry_run(operator: SignedInUser) -> None:
    dry_run = await run_job(operator, DELETE_URL, {**FILTER, "dry_run": True})
    request = {**FILTER, "confirm": "/a", "dry_run_id": dry_run["id"]}
    headers = {"X-Request-Id": str(uuid4())}
    first, second = [await run_job(operator, DELETE_URL, request, headers=headers) for _ in range(2)]
    assert first["id"] == second["id"]


async def test_dry_run_expires_after_an_hour(operator: SignedInUser, hub: FakeTree) -> None:
    dry_run = await run_job(operator, DELETE_URL, {**FILTER, "dry_run": True})
    request = {**FILTER, "confirm": "/a", "dry_run_id": dry_run["id"]}
    await Job.objects.aupdate(ended_at=timezone.now() - timedelta(minutes=61))
    response = await operator.post(DELETE_URL, request)
    assert problem(response) == "invalid-state"
    assert "The dry run has expired" in response.content.decode()
    assert hub.batches == []
    await Job.objects.aupdate(ended_at=timezone.now() - timedelta(minutes=50))
    await run_job(operator, DELETE_URL, request)
    assert hub.list_subtree("/a") == ["/a", "/a/file"]


async def test_expired_plan_is_deleted_when_another_job_starts(operator: SignedInUser) -> None:
    await run_job(operator, DELETE_URL, {**FILTER, "dry_run": True})
    await Job.objects.aupdate(ended_at=timezone.now() - timedelta(minutes=61))
    dry_run = await run_job(operator, DELETE_URL, {**FILTER, "dry_run": True})
    assert [str(page.job_id) async for page in PlanPage.objects.all()] == [dry_run["id"]]


async def test_filtered_delete_rejects_invalid_requests(operator: SignedInUser) -> None:
    for change, code in (
        ({"pattern": ""}, "bad-request"),
        ({"pattern": "a/*"}, "bad-request"),
        ({"pattern": "(", "syntax": "regex"}, "bad-request"),
        ({"path": "/"}, "bad-path"),
        ({"path": "/zookeeper/quota"}, "protected"),
    ):
        assert problem(await operator.post(DELETE_URL, {**FILTER, "dry_run": True, **change})) == code


async def test_viewer_is_denied(viewer: SignedInUser) -> None:
    assert problem(await viewer.post(DELETE_URL, {**FILTER, "dry_run": True})) == "not-permitted"
    assert problem(await upload(viewer, "path=/a&dry_run=true")) == "not-permitted"
    assert problem(await viewer.browser.get("/api/download?path=/a")) == "not-permitted"


async def test_upload_that_deletes_extra_znodes_requires_delete_permission(member: SignedInUser) -> None:
    await Grant.objects.acreate(group=await Group.objects.aget(name=VIEWERS), permission="subtree.import", prefix="/a")
    assert problem(await upload(member, "path=/a&dry_run=true&delete_extra=true")) == "not-permitted"
    response = await upload(member, "path=/a&dry_run=true")
    assert (await wait_for_job(member, response.json()["job"]["id"]))["state"] == "done"


async def test_restore_that_deletes_newer_znodes_requires_delete_permission(member: SignedInUser) -> None:
    for permission in ("subtree.import", "subtree.export"):
        await Grant.objects.acreate(group=await Group.objects.aget(name=VIEWERS), permission=permission, prefix="/a")
    assert problem(await member.post("/api/jobs/restore", {"path": "/a"})) == "bad-request"  # It lacks a dry run.
    assert problem(await member.post("/api/jobs/restore", {"path": "/a", "delete_extra": True})) == "not-permitted"


async def test_upload_that_deletes_extra_znodes_requires_a_dry_run_of_the_same_zip(
    operator: SignedInUser, hub: FakeTree
) -> None:
    query = "path=/a&delete_extra=true&drift=overwrite"
    assert problem(await upload(operator, query)) == "bad-request"
    dry_run = await wait_for_job(operator, (await upload(operator, f"{query}&dry_run=true")).json()["job"]["id"])
    query += f"&dry_run_id={dry_run['id']}"
    assert problem(await upload(operator, query, make_zip({"other": b""}))) == "bad-request"
    job = await wait_for_job(operator, (await upload(operator, query)).json()["job"]["id"])
    assert (job["state"], nonzero_counts(job["report"])) == ("done", {"overwrite": 1, "same": 1, "delete": 1})
    entry = await AuditEntry.objects.alatest("id")
    assert (entry.action, entry.result, entry.parameters["delete_extra"]) == ("subtree.upload", "ok", True)
    assert problem(await upload(operator, query)) == "invalid-state"


async def test_download_is_audited(operator: SignedInUser) -> None:
    response: Any = await operator.browser.get("/api/download?path=/a")
    assert read_zip(b"".join([chunk async for chunk in response.streaming_content])) == {"file": b"", "old-1": b""}
    entry = await AuditEntry.objects.aget()
    assert (entry.action, entry.response) == ("subtree.export", {"message": "Downloaded 3 znodes."})


async def test_download_during_outage_omits_files_whose_data_is_missing(
    operator: SignedInUser, hub: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    hub.add("/a/dir/child", b"small")
    count = hub._count
    read_page = hub._page

    def read_last_known_page(request: ReadSubtreePage) -> SubtreePage:
        assert request.allow_stale
        page = read_page(request)
        entries = [
            replace(entry, data=None, unreadable=True, missing_reason="not-cached")
            if entry.path in ("/a/dir", "/a/file")
            else entry
            for entry in page.entries
        ]
        return replace(page, entries=entries, stale_since=1_000)

    monkeypatch.setattr(hub, "_count", lambda root: replace(count(root), stale_since=1_000))
    monkeypatch.setattr(hub, "_page", read_last_known_page)
    response: Any = await operator.browser.get("/api/download?path=/a&allow_stale=true")
    assert response["Zooscope-Stale-Since"] == "1000"
    assert "-stale.zip" in response["Content-Disposition"]
    files = read_zip(b"".join([chunk async for chunk in response.streaming_content]))
    omitted = files.pop(".zooscope-omitted.txt").decode().splitlines()[1:]
    assert [line.partition(":")[0] for line in omitted] == ["/dir/zknode.data", "/file"]
    assert files == {"dir/": b"", "dir/child": b"small", "old-1": b""}


async def test_job_has_its_sentences_in_the_list_too(operator: SignedInUser, hub: FakeTree) -> None:
    job = await run_job(operator, "/api/jobs/copy", {"path": "/a", "to": "/St. Louis. X", "dry_run": True})
    assert job["sentences"] == ["Creates 3 znodes in /St. Louis. X.", "Nothing was changed."]
    assert job["message"] == " ".join(job["sentences"])
    (listed,) = (await operator.browser.get("/api/jobs")).json()["jobs"]
    assert (listed["sentences"], "report" in listed) == (job["sentences"], False)


async def test_plan_of_an_earlier_release_keeps_its_notes(operator: SignedInUser, hub: FakeTree) -> None:
    body = {"path": "/a", "to": "/b"}
    stored = await Job.objects.aget(pk=(await run_job(operator, "/api/jobs/copy", body | {"dry_run": True}))["id"])
    del stored.report["sentences"], stored.report["plan"]["sentences"]
    stored.report["plan"]["notes"] = " First. Second."
    stored.report["warnings"] = ["Careful."]
    await stored.asave()
    assert "sentences" not in await wait_for_job(operator, str(stored.pk))
    job = await run_job(operator, "/api/jobs/copy", body | {"dry_run_id": str(stored.pk)})
    assert (job["message"], job["report"]["warnings"]) == ("Copied 3 of 3 znodes to /b. First. Second.", ["Careful."])


async def test_failed_dry_run_has_only_its_problem(operator: SignedInUser, hub: FakeTree) -> None:
    started = await upload(operator, "path=/a&dry_run=true&delete_extra=true", make_zip({".gitignore": b""}))
    job = await wait_for_job(operator, started.json()["job"]["id"])
    assert job["done"] > 0
    assert (job["state"], job["message"], job["problem"]["code"]) == ("failed", "", "bad-request")
