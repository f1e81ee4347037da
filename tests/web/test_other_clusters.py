"""Copies from one cluster to another: who may, what is written down on each side, and what stays unseen."""

from __future__ import annotations

import json
from typing import Any

import pytest
from django.conf import settings
from django.contrib.auth.models import Group, User

from dashboard.accounts.viewers import VIEWERS
from dashboard.jobs import runner, store
from dashboard.models import AuditEntry, Grant, Job
from tests.jobs.forest import FakeTree
from tests.web.support import DEFAULT_CLUSTER, SignedInUser, problem
from tests.web.test_jobs import ended, finished
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.editing import AclEntry

THERE = Cluster("there", "zk", allow_changes=True)
LOCKED = Cluster("locked", "zk")
PRIVATE = Cluster("secret", "zk", allow_changes=True, private=True)
COPY = {"path": "/a", "to": "/a", "cluster": "there"}


@pytest.fixture
def hub(monkeypatch: pytest.MonkeyPatch) -> FakeTree:
    monkeypatch.setattr(runner, "PROGRESS_INTERVAL_SECONDS", 0.01)
    return FakeTree("/a/b/c", "/a/d", page_size=100)


@pytest.fixture
def other() -> FakeTree:
    return FakeTree("/x", page_size=100)


@pytest.fixture(autouse=True)
def _several(monkeypatch: pytest.MonkeyPatch, hub: FakeTree, other: FakeTree) -> None:
    """All requests come to the first cluster, which nobody can change. There are three others."""
    here = Cluster(DEFAULT_CLUSTER, "zk")
    monkeypatch.setattr(settings, "CLUSTERS", (here, THERE, LOCKED, PRIVATE))
    hubs = ((here, hub), (THERE, other), (LOCKED, FakeTree()), (PRIVATE, FakeTree()))
    plain = SignedInUser.from_link.__func__  # type: ignore[attr-defined]

    async def joined(kind: type[SignedInUser], *about: Any) -> SignedInUser:
        person: SignedInUser = await plain(kind, *about)
        scope = person.browser._base_scope
        person.browser._base_scope = lambda **request: {**scope(**request), "hubs": hubs}  # type: ignore[method-assign]
        return person

    monkeypatch.setattr(SignedInUser, "from_link", classmethod(joined))


async def test_a_subtree_is_copied_and_written_down_on_both_sides(
    operator: SignedInUser, hub: FakeTree, other: FakeTree
) -> None:
    assert (await operator.browser.get("/api/me")).json()["copy_targets"] == ["there"]
    job = await finished(operator, "/api/jobs/copy", {**COPY, "dry_run": True})
    assert job["message"].startswith("4 znodes would be created on there, ") and other.list_subtree("/a") == []
    job = await finished(operator, "/api/jobs/copy", COPY)
    assert job["message"] == "Copied 4 of 4 znodes to /a on there."
    assert other.contents("/a") == hub.contents("/a") and hub.batches == []
    rows = [row async for row in AuditEntry.objects.order_by("id")][2:]
    assert [(row.cluster, row.target, row.result) for row in rows] == [
        (DEFAULT_CLUSTER, "/a", "ok"),
        ("there", "/a", "ok"),
    ]
    assert json.loads(rows[1].parameters)["from"] == DEFAULT_CLUSTER


async def test_each_side_has_its_own_permissions(viewer: SignedInUser, hub: FakeTree, other: FakeTree) -> None:
    assert problem(await viewer.post("/api/jobs/copy", COPY)) == "not-permitted"
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, permission="subtree.copy", prefix="/a", cluster="there")
    assert (await viewer.browser.get("/api/me")).json()["copy_targets"] == ["there"]
    hub.nodes["/a/d"].acl = [AclEntry("digest", "bob:digest", "r")]
    job = await finished(viewer, "/api/jobs/copy", COPY)
    assert (job["state"], job["problem"]["code"]) == ("failed", "not-permitted")  # the digest may not go along
    assert other.batches == []
    await Grant.objects.acreate(group=viewers, permission="subtree.export", prefix="/a", cluster=DEFAULT_CLUSTER)
    assert (await finished(viewer, "/api/jobs/copy", COPY))["state"] == "done"
    assert other.nodes["/a/d"].acl == hub.nodes["/a/d"].acl


@pytest.mark.parametrize(
    ("cluster", "code"), [("locked", "not-permitted"), ("secret", "bad-request"), ("nowhere", "bad-request")]
)
async def test_what_cannot_be_changed_or_seen_is_refused(operator: SignedInUser, cluster: str, code: str) -> None:
    response = await operator.post("/api/jobs/copy", {**COPY, "cluster": cluster})
    assert problem(response) == code
    words = response.json()["problem"]["message"]
    assert code != "bad-request" or words == "The destination cluster does not exist, or you do not have access to it."
    assert not await AuditEntry.objects.aexists()


async def test_records_of_one_cluster_do_not_name_a_private_one(operator: SignedInUser) -> None:
    user = await User.objects.aget(username="operator")
    await Grant.objects.acreate(user=user, permission="cluster.view", prefix="/", cluster="secret")
    job = await finished(operator, "/api/jobs/copy", {**COPY, "cluster": "secret"})
    assert job["message"] == "Copied 4 of 4 znodes to /a on a private cluster."
    row = await AuditEntry.objects.aget(cluster=DEFAULT_CLUSTER)
    assert "secret" not in row.parameters + row.response + json.dumps(job)
    assert await AuditEntry.objects.filter(cluster="secret", result="ok").acount() == 1


async def test_a_copy_into_itself_through_another_entry_ends(
    operator: SignedInUser, hub: FakeTree, other: FakeTree, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Both clusters are one ensemble."""
    monkeypatch.setattr("dashboard.jobs.transfer.GROWTH_MARGIN_ZNODES", 10)
    other.nodes = hub.nodes
    hub.page_size = 1
    monkeypatch.setattr("dashboard.jobs.context.MAX_BATCH_OPERATIONS", 1)
    job = await finished(operator, "/api/jobs/copy", {**COPY, "to": "/a/b/c/x"})
    assert job["state"] == "failed" and "keeps growing during the copy" in job["problem"]["message"]
    assert len(hub.nodes) < 40


async def test_both_rows_are_closed_if_the_process_ends(
    operator: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runner, "start", lambda *about: None)
    response = await operator.post("/api/jobs/copy", COPY)
    ident = response.json()["job"]["id"]
    await Job.objects.aupdate(last_seen_at="2020-01-01T00:00:00Z")
    await store.close_abandoned()
    assert (await ended(operator, ident))["state"] == "unknown"
    assert [row.result async for row in AuditEntry.objects.all()] == ["unknown", "unknown"]
