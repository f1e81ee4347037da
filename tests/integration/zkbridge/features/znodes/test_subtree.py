"""Test the commands that read subtrees and apply batches of writes, using a real ensemble."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import ACL, OPEN_ACL_UNSAFE, Id, Permissions, make_digest_acl

from tests.integration.conftest import Factory
from tests.support.dispatching import make_dispatcher
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble
from tests.support.mirror_harness import MirrorHarness, clock, running_mirror
from zkbridge.features.znodes import subtree_reader
from zkbridge.features.znodes.batch_writes import MAX_BATCH_OPS, BatchWriteCommands
from zkbridge.features.znodes.subtree_reader import SubtreeReadCommands
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import AclEntry, BatchResult, Operation, SubtreeCount, SubtreeEntry, SubtreePage
from zkbridge.protocol.status import Status
from zkbridge.zookeeper import bulk_read
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.connection import ReplyCallback
from zkbridge.zookeeper.job_identity import JobIdentity
from zkbridge.zookeeper.requests import CreateRequest, GetAclRequest, Multi, Sync, ZooKeeperRequest

pytestmark = pytest.mark.ensemble

READ_ONLY = [ACL(Permissions.READ, Id("world", "anyone")), make_digest_acl("bob", "secret", all=True)]


class SubtreeClient:
    """Send subtree commands through the dispatcher, as the web process does."""

    def __init__(self, mirroring: MirrorHarness) -> None:
        self.state = "live"
        client = CommandClient(mirroring.session, lambda: Status(self.state, 0, "tested", 1), clock)  # type: ignore[arg-type]
        self._dispatcher = make_dispatcher(
            SubtreeReadCommands(client, mirroring.tree, mirroring.mirror.catch_up), BatchWriteCommands(client)
        )
        self._mirroring = mirroring

    async def call(self, method: str, **params: Any) -> Any:
        return await self._dispatcher.execute(method, msgspec.to_builtins(params))

    async def count(self, path: str) -> SubtreeCount:
        result: SubtreeCount = await self.call("subtree.count", path=path)
        return result

    async def pages(self, path: str, **params: Any) -> list[SubtreePage]:
        pages: list[SubtreePage] = []
        after = ""
        while True:
            page: SubtreePage = await self.call("subtree.page", path=path, after=after, **params)
            pages.append(page)
            after = page.next
            if not after:
                return pages

    async def apply(self, *ops: Operation, atomic: bool = True) -> BatchResult:
        result: BatchResult = await self.call("subtree.apply", ops=list(ops), atomic=atomic)
        return result


def entries(pages: list[SubtreePage]) -> list[SubtreeEntry]:
    return [entry for page in pages for entry in page.entries]


async def wait_for_path(mirrored: MirrorHarness, path: str) -> None:
    await mirrored.wait_until(f"{path} is in the tree", lambda: path in mirrored.tree and mirrored.mirror.is_settled)


async def test_large_acls_end_a_page_early(ensemble: RunningEnsemble) -> None:
    acl = [*OPEN_ACL_UNSAFE, ACL(Permissions.READ, Id("digest", "u" * 30_000 + ":hash"))]
    with ensemble.client() as client:
        paths = [client.create(path, acl=acl) for path in ("/app", *(f"/app/{number:03}" for number in range(120)))]
    async with running_mirror(ensemble.hosts) as mirrored:
        await wait_for_path(mirrored, paths[-1])
        pages = await SubtreeClient(mirrored).pages("/app")
    assert [entry.path for entry in entries(pages)] == paths
    assert max(len(msgspec.json.encode(page)) for page in pages) < 2_000_000


async def test_count_includes_sizes_and_ephemeral_owners(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app", b"1234")
        client.create("/application", b"not below it")
        client.create("/app/a/b/c", b"x" * 5_000, makepath=True)
        client.create("/app/e1", b"", ephemeral=True)
        client.create("/app/a/e2", b"", ephemeral=True)
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)
            count = await subtrees.count("/app")
            session = f"0x{client.client_id[0]:x}"
            assert (count.znodes, count.bytes, count.ephemerals, count.max_depth) == (6, 5_004, 2, 3)
            assert count.sessions == {session: 2}
            assert count.exists
            assert not (await subtrees.count("/nowhere")).exists
            assert (await subtrees.count("/")).znodes == len(mirrored.tree)


async def test_pages_contain_every_znode_once_and_in_order(ensemble: RunningEnsemble) -> None:
    with sample_tree(ensemble) as client:
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)
            all_entries = entries(await subtrees.pages("/app"))
            small = await subtrees.pages("/app", bytes=1_000)
            assert len(small) > 5
            assert entries(small) == all_entries
            assert entries(await subtrees.pages("/app", znodes=1)) == all_entries
            assert entries(await subtrees.pages("/app", children_first=True, znodes=3)) == all_entries[::-1]
            by_path = {entry.path: entry for entry in all_entries}
            assert list(by_path) == sorted(by_path, key=lambda path: path.split("/"))
            assert by_path["/app/large"].data == b"\x00\xff" * 50_000
            assert by_path["/app/e"].kind == "ephemeral"
            assert by_path["/app/e"].owner == f"0x{client.client_id[0]:x}"
            # Servers mask digests for sessions without the admin permission (CVE-2019-0201).
            assert by_path["/app/read-only"].acl == [
                AclEntry("world", "anyone", "r"),
                AclEntry("digest", "bob:x", "cdrwa"),
            ]
            entry = by_path["/app/locked"]
            assert entry.unreadable
            assert entry.data is None
            assert entry.acl is None
            plain = entries(await subtrees.pages("/app", data=False, acl=False))
            assert all(entry.data is None and entry.acl is None for entry in plain)
            assert len(plain) == len(all_entries)


async def test_container_and_ttl_znodes_are_reported_as_persistent(ensemble: RunningEnsemble) -> None:
    """ZooKeeper hides these two znode types from clients (DataNode.getClientEphemeralOwner), so exports lose them."""
    async with running_mirror(ensemble.hosts) as mirrored:
        await mirrored.wait_until_live()
        subtrees = SubtreeClient(mirrored)
        ops = [Operation("create", "/app", kind="container"), Operation("create", "/app/ttl", kind="ttl", ttl=1)]
        assert (await subtrees.apply(*ops)).done == 2
        await wait_for_path(mirrored, "/app/ttl")
        assert {entry.kind for entry in entries(await subtrees.pages("/app"))} == {"persistent"}
        assert await subtrees.apply(Operation("create", "/app/t2", kind="ttl", ttl=1 << 40)) != BatchResult(1)


@contextlib.contextmanager
def sample_tree(ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    with ensemble.client() as client:
        client.create("/app", b"top")
        client.create("/app/large", b"\x00\xff" * 50_000)
        client.create("/app/read-only", b"r", acl=READ_ONLY)
        client.create("/app/locked", b"secret", acl=[make_digest_acl("bob", "secret", all=True)])
        client.create("/app/e", b"", ephemeral=True)
        for number in range(20):
            client.create(f"/app/many/{number}/x", b"x" * number, makepath=True)
        yield client
        # Delete this znode here, because the cleanup between tests fails if it cannot list a znode's children.
        client.delete("/app/locked")


async def test_page_has_current_data_even_if_the_mirror_is_behind(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app", b"old")
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)
            mirrored.mirror.event = lambda event: None  # type: ignore[method-assign]
            client.set("/app", b"new")
            await mirrored.session.request(Sync("/"))
            (entry,) = entries(await subtrees.pages("/app"))
            assert (entry.data, entry.version) == (b"new", 1)
            client.delete("/app")
            await mirrored.session.request(Sync("/"))
            assert entries(await subtrees.pages("/app")) == []


async def test_atomic_batch_is_all_or_nothing(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app", b"")
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)
            ops = [
                Operation("create", "/app/a", b"1"),
                Operation("set", "/app/a", b"2", version=0),
                Operation("delete", "/app/b"),
            ]
            result = await subtrees.apply(*ops)
            assert result.done == 0
            assert [(failed.index, failed.problem.code) for failed in result.failed] == [(2, "no-znode")]
            client.sync("/")
            assert client.exists("/app/a") is None
            result = await subtrees.apply(*ops[:2], Operation("check", "/app", version=0))
            client.sync("/")
            assert result.done == 3
            assert int(result.zxid, 16) == client.exists("/app/a").mzxid
            assert client.get("/app/a")[0] == b"2"
            result = await subtrees.apply(Operation("check", "/app", version=7), Operation("delete", "/app/a"))
            assert [failed.problem.code for failed in result.failed] == ["wrong-version"]


async def test_non_atomic_batch_reports_each_failure(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app/full/x", b"", makepath=True)
        client.create("/app/locked", b"", acl=READ_ONLY)
        client.create("/app/e", b"", ephemeral=True)
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            result = await SubtreeClient(mirrored).apply(
                Operation("create", "/app/new", b"n", acl=[AclEntry("world", "anyone", "cdra")]),
                Operation("create", "/app/new"),
                Operation("delete", "/app/full"),
                Operation("set", "/app/locked", b"x"),
                Operation("delete", "/app/nothing"),
                Operation("create", "/app/e/below"),
                Operation("acl", "/app/new", acl=[AclEntry("world", "anyone", "r")], version=0),
                Operation("set", "/app/full", version=9),
                Operation("acl", "/app/full", acl=[AclEntry("nonsense", "x", "r")]),
                Operation("create", "/app/ttl", kind="ttl", ttl=5_000),
                atomic=False,
            )
            assert result.done == 3
            assert result.lost == 0
            assert {failed.index: failed.problem.code for failed in result.failed} == {
                1: "exists",
                2: "not-empty",
                3: "acl-denied",
                4: "no-znode",
                5: "ephemeral-parent",
                7: "wrong-version",
                8: "bad-acl",
            }
            client.sync("/")
            assert client.get_acls("/app/new")[0] == [ACL(Permissions.READ, Id("world", "anyone"))]


async def test_invalid_requests_are_rejected(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app")
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)

            async def error_code(*ops: Operation, atomic: bool = True) -> str:
                with pytest.raises(CommandError) as raised:
                    await subtrees.apply(*ops, atomic=atomic)
                return raised.value.info.code

            assert await error_code() == "bad-request"
            assert await error_code(*[Operation("check", "/app")] * (MAX_BATCH_OPS + 1)) == "bad-request"
            assert await error_code(Operation("acl", "/app", acl=[AclEntry("world", "anyone", "r")])) == "bad-request"
            assert await error_code(Operation("check", "/app"), atomic=False) == "bad-request"
            assert await error_code(Operation("create", "/app/e", kind="ephemeral")) == "bad-request"
            assert await error_code(Operation("delete", "/app/../x")) == "bad-path"
            assert (
                await error_code(*[Operation("create", f"/app/{n}", b"x" * 500_000) for n in range(2)]) == "too-large"
            )
            result = await subtrees.apply(Operation("create", "/app/x", b"x" * 1_048_576))
            assert [failed.problem.code for failed in result.failed] == ["too-large"]
            assert (await subtrees.apply(Operation("create", "/app/x", b"x" * 1_048_000))).done == 1
            await wait_for_path(mirrored, "/app/x")
            (page,) = await subtrees.pages("/app/x")
            assert page.entries[0].data == b"x" * 1_048_000
            with pytest.raises(CommandError):
                await subtrees.call("subtree.page", path="/app", after="/application")
            subtrees.state = "stale"
            with pytest.raises(CommandError) as raised:
                await subtrees.count("/app")
            assert raised.value.info.code == "not-live"


@pytest.mark.parametrize("atomic", [True, False])
async def test_batch_is_reported_as_lost_if_the_connection_drops(ensemble: RunningEnsemble, atomic: bool) -> None:
    with ensemble.client() as client:
        client.create("/app")
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            send_all = mirrored.session.send_all

            def send_and_drop_connection(requests: list[tuple[ZooKeeperRequest, ReplyCallback]]) -> None:
                send_all(requests)
                if isinstance(requests[0][0], Multi | CreateRequest):
                    mirrored.session.drop_connection("dropped by the test")

            mirrored.session.send_all = send_and_drop_connection  # type: ignore[method-assign]
            ops = [Operation("create", f"/app/{number}") for number in range(100)]
            assert await SubtreeClient(mirrored).apply(*ops, atomic=atomic) == BatchResult(0, lost=100)


async def test_page_omits_data_that_just_became_unreadable(ensemble: RunningEnsemble) -> None:
    """An ACL change does not trigger a watch, so the mirror still holds data that is no longer readable."""
    with ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        for name in ("pw", "long", "admin"):
            client.create(f"/app/{name}", b"s3cret" * (1 if name == "pw" else 1_000), makepath=True)
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)
            for name in ("pw", "long"):
                client.set_acls(f"/app/{name}", BOB_ONLY_ACL)
            client.set_acls("/app/admin", [*BOB_ONLY_ACL, ACL(Permissions.ADMIN, Id("world", "anyone"))])
            assert mirrored.tree.get("/app/pw").data == b"s3cret"
            for options in ({}, {"acl": False}, {"data": False}):
                root, *rest = entries(await subtrees.pages("/app", **options))
                assert not root.unreadable, options
                assert len(rest) == 3, options
                assert all(entry.unreadable and entry.data is None for entry in rest), options
                assert [entry.path for entry in rest if entry.acl is not None] in ([], ["/app/admin"])
            client.set_acls("/app/pw", OPEN_ACL_UNSAFE)
            (pw,) = entries(await subtrees.pages("/app/pw"))
            assert pw.data == b"s3cret"
            assert pw.acl == [AclEntry("world", "anyone", "cdrwa")]


async def test_unlistable_children_are_counted(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        client.create("/app/mid/open/below", b"for all", makepath=True)
        client.create("/app/mid/other")
        client.set_acls("/app/mid", BOB_ONLY_ACL)
        async with running_mirror(ensemble.hosts) as mirrored:
            await mirrored.wait_until_live()
            subtrees = SubtreeClient(mirrored)
            # The number of children is part of the Stat.
            unlisted = 0 if ensemble.withholds_stat("/app/mid") else 2
            count = await subtrees.count("/app")
            assert (count.znodes, count.unreadable, count.unlisted) == (2, 1, unlisted)
            assert [entry.unlisted for entry in entries(await subtrees.pages("/app"))] == [0, unlisted]
            assert entries(await subtrees.pages("/app"))[1].is_stat_withheld == (not unlisted)
            assert [entry.path for entry in entries(await subtrees.pages("/app/mid/open"))] == [
                "/app/mid/open",
                "/app/mid/open/below",
            ]
            listing = entries(await subtrees.pages("/app/mid", depth=1))
            assert [(entry.path, entry.unlisted) for entry in listing] == [
                ("/app/mid", max(unlisted - 1, 0)),
                ("/app/mid/open", 0),
            ]
            client.create("/app/private", b"x", acl=BOB_ONLY_ACL)
            assert "/app/private" in [entry.path for entry in entries(await subtrees.pages("/app"))]


@pytest.mark.parametrize("data", [True, False])
async def test_job_reuses_only_the_acls_that_have_not_changed(
    ensemble: RunningEnsemble, monkeypatch: pytest.MonkeyPatch, data: bool
) -> None:
    requested: list[str] = []
    monkeypatch.setattr(bulk_read, "GetAclRequest", lambda path: requested.append(path) or GetAclRequest(path))
    other = [*OPEN_ACL_UNSAFE, ACL(Permissions.READ, Id("ip", "127.0.0.1"))]
    with ensemble.client() as client:
        for name in ("changed", "locked", "recreated", "same"):
            client.create(f"/app/{name}", makepath=True)
        client.create("/app/with-hidden-digest", acl=READ_ONLY)
        async with running_mirror(ensemble.hosts) as mirrored:
            await wait_for_path(mirrored, "/app/with-hidden-digest")
            subtrees = SubtreeClient(mirrored)
            await subtrees.pages("/app", plan_id="one", data=data)
            client.set_acls("/app/changed", other)
            client.set_acls("/app/locked", READ_ONLY[1:])
            client.delete("/app/recreated")
            client.create("/app/recreated", acl=other)
            requested.clear()
            reused = entries(await subtrees.pages("/app", plan_id="one", data=data))
            assert set(requested) == {"/app/changed", "/app/locked", "/app/recreated", "/app/with-hidden-digest"}
            assert reused == entries(await subtrees.pages("/app", plan_id="two", data=data))
            assert "/app/same" in requested


async def test_acls_of_a_jobs_creations_are_read_only_where_they_are_in_doubt(
    ensemble: RunningEnsemble, monkeypatch: pytest.MonkeyPatch
) -> None:
    requested: list[str] = []
    monkeypatch.setattr(bulk_read, "GetAclRequest", lambda path: requested.append(path) or GetAclRequest(path))
    anyone, reader = AclEntry("world", "anyone", "awrdc"), AclEntry("world", "anyone", "r")
    digest = AclEntry("digest", READ_ONLY[1].id.id, "cdrwa")
    acls = {
        **dict.fromkeys(("", "/changed", "/recreated", "/same"), []),
        "/duplicates": [anyone, AclEntry("ip", "10.0.0.1", "r"), anyone],
        "/hidden-digest": [reader, digest],
    }
    ops = [Operation("create", f"/app{name}", acl=acl) for name, acl in acls.items()]
    ops.append(Operation("create", "/app/temporary", acl=[reader], temporary_perms="ca"))
    with ensemble.client() as client:
        async with running_mirror(ensemble.hosts) as mirrored:
            await wait_for_path(mirrored, "/")
            subtrees = SubtreeClient(mirrored)
            assert (await subtrees.apply(*ops)).done == len(ops)
            client.set_acls("/app/changed", READ_ONLY[:1])
            client.delete("/app/recreated")
            client.create("/app/recreated", acl=READ_ONLY[:1])
            reused = entries(await subtrees.pages("/app"))
            assert set(requested) == {"/app/changed", "/app/hidden-digest", "/app/recreated", "/app/temporary"}
            assert reused == entries(await SubtreeClient(mirrored).pages("/app"))
            assert "/app/duplicates" in requested


@pytest.mark.parametrize(
    ("pattern", "syntax", "count"), [("n1?", "glob", 10), (r"\An1\d\z", "regex", 10), ("(?m)n1.", "regex", 60)]
)
async def test_name_pattern_skips_other_znodes(
    ensemble: RunningEnsemble, monkeypatch: pytest.MonkeyPatch, pattern: str, syntax: str, count: int
) -> None:
    monkeypatch.setattr(subtree_reader, "NAME_STEP_ZNODES", 20)
    monkeypatch.setattr(subtree_reader, "NAME_SCAN_SECONDS", 0)
    with ensemble.client() as client:
        paths = [client.create(f"/app/n{number:02}", makepath=True) for number in range(60)]
    async with running_mirror(ensemble.hosts) as mirrored:
        await wait_for_path(mirrored, paths[-1])
        pages = await SubtreeClient(mirrored).pages("/app", name_pattern=pattern, name_syntax=syntax)
    found = [entry.path for entry in entries(pages)]
    assert set(paths[10:20]) <= set(found)
    assert count <= len(found) <= count + 2 * len(pages)


async def test_temporary_entry_admits_only_the_bridge_and_outlasts_its_restart(
    ensemble: RunningEnsemble, tmp_path: Path
) -> None:
    final = [AclEntry("digest", BOB_ONLY_ACL[0].id.id, "cdrwa")]
    with ensemble.client() as neighbor:
        async with running_mirror(ensemble.hosts) as mirrored:
            mirrored.session.job_identity = JobIdentity(tmp_path)
            client = SubtreeClient(mirrored)
            await wait_for_path(mirrored, "/")
            for _ in range(1_000):  # The reply to the login overtakes these.
                mirrored.session.send(Sync("/"), lambda value, error: None)
            generation = mirrored.session.generation
            assert (await client.apply(Operation("create", "/p", acl=final, temporary_perms="crwa"))).done == 1
            assert (await client.apply(Operation("create", "/p/child"))).done == 1
            assert mirrored.session.generation == generation
            assert [entry.path for entry in entries(await client.pages("/p"))] == ["/p", "/p/child"]
            neighbor.sync("/")
            with pytest.raises(NoAuthError):  # It has the same IP address.
                neighbor.get("/p")
            result = await client.apply(
                Operation("create", "/a"), Operation("create", "/b", acl=[AclEntry("auth", "", "r")])
            )
            assert [(failure.index, failure.problem.code) for failure in result.failed] == [(1, "bad-acl")]
        async with running_mirror(ensemble.hosts) as mirrored:
            mirrored.session.job_identity = JobIdentity(tmp_path)
            mirrored.session.drop_connection("the test has replaced the identity")
            await mirrored.wait_until("it has logged in", lambda: mirrored.session.has_job_identity)
            await wait_for_path(mirrored, "/p/child")
            assert (await SubtreeClient(mirrored).apply(Operation("acl", "/p", acl=final), atomic=False)).done == 1
        neighbor.add_auth("digest", BOB_CREDENTIALS)
        assert neighbor.get_acls("/p")[0] == BOB_ONLY_ACL


@pytest.mark.thorough
async def test_temporary_entry_is_for_the_address_if_the_servers_refuse_digests(
    make_ensemble: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JDK_JAVA_OPTIONS", "-Dzookeeper.DigestAuthenticationProvider.enabled=false")
    ensemble = make_ensemble(1)
    async with running_mirror(ensemble.hosts) as mirrored:
        await wait_for_path(mirrored, "/")
        generation = mirrored.session.generation
        operation = Operation("create", "/p", acl=[AclEntry("world", "anyone", "r")], temporary_perms="ca")
        assert (await SubtreeClient(mirrored).apply(operation)).done == 1
        assert mirrored.session.generation == generation
    with ensemble.client() as client:
        assert [entry.id.scheme for entry in client.get_acls("/p")[0]] == ["world", "ip"]
