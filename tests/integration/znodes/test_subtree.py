"""What the bridge tells of subtrees, and the steps that it carries out, on a real ensemble."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any

import msgspec
import pytest
from kazoo.client import KazooClient
from kazoo.security import ACL, OPEN_ACL_UNSAFE, Id, Permissions, make_digest_acl

from tests.support.dispatching import make_dispatcher
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble
from tests.support.mirroring import Mirroring, clock, mirroring
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import AclEntry, BatchResult, Operation, SubtreeCount, SubtreeEntry, SubtreePage
from zkbridge.protocol.status import Status
from zkbridge.znodes.batch_writes import BatchWriteCommands
from zkbridge.znodes.subtree_reader import SubtreeReadCommands
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.connection import ReplyCallback
from zkbridge.zookeeper.requests import CreateRequest, Multi, Sync, ZooKeeperRequest

pytestmark = pytest.mark.ensemble

READ_ONLY = [ACL(Permissions.READ, Id("world", "anyone")), make_digest_acl("bob", "secret", all=True)]


class Editing:
    """The calls, as a hub makes them."""

    def __init__(self, mirroring: Mirroring) -> None:
        self.state = "live"
        asker = CommandClient(mirroring.session, lambda: Status(self.state, 0, "tested", 1), clock)  # type: ignore[arg-type]
        self._dispatcher = make_dispatcher(
            SubtreeReadCommands(asker, mirroring.tree, mirroring.mirror.catch_up), BatchWriteCommands(asker)
        )
        self._mirroring = mirroring

    async def call(self, method: str, **params: Any) -> Any:
        return await self._dispatcher.execute(method, msgspec.to_builtins(params))

    async def count(self, path: str) -> SubtreeCount:
        found: SubtreeCount = await self.call("subtree.count", path=path)
        return found

    async def pages(self, path: str, **more: Any) -> list[SubtreePage]:
        pages: list[SubtreePage] = []
        after = ""
        while True:
            page: SubtreePage = await self.call("subtree.page", path=path, after=after, **more)
            pages.append(page)
            after = page.next
            if not after:
                return pages

    async def apply(self, *ops: Operation, atomic: bool = True) -> BatchResult:
        found: BatchResult = await self.call("subtree.apply", ops=list(ops), atomic=atomic)
        return found


def entries(pages: list[SubtreePage]) -> list[SubtreeEntry]:
    return [entry for page in pages for entry in page.entries]


async def shown(found: Mirroring, path: str) -> None:
    await found.until(f"{path} is in the tree", lambda: path in found.tree and found.mirror.settled)


async def test_a_subtree_is_counted_with_whose_ephemerals_it_has(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app", b"1234")
        client.create("/application", b"not below it")
        client.create("/app/a/b/c", b"x" * 5_000, makepath=True)
        client.create("/app/e1", b"", ephemeral=True)
        client.create("/app/a/e2", b"", ephemeral=True)
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)
            counted = await editing.count("/app")
            session = f"0x{client.client_id[0]:x}"
            assert (counted.znodes, counted.bytes, counted.ephemerals, counted.deepest) == (6, 5_004, 2, 3)
            assert counted.sessions == {session: 2} and counted.exists
            assert not (await editing.count("/nowhere")).exists
            assert (await editing.count("/")).znodes == len(found.tree)


async def test_pages_have_every_znode_once_in_order_with_all_that_it_is(ensemble: RunningEnsemble) -> None:
    with planted(ensemble) as client:
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)
            whole = entries(await editing.pages("/app"))
            small = await editing.pages("/app", bytes=1_000)
            assert len(small) > 5 and entries(small) == whole
            assert entries(await editing.pages("/app", znodes=1)) == whole
            assert entries(await editing.pages("/app", up=True, znodes=3)) == whole[::-1]
            by_path = {entry.path: entry for entry in whole}
            assert list(by_path) == sorted(by_path, key=lambda path: path.split("/"))
            assert by_path["/app/large"].data == b"\x00\xff" * 50_000
            assert by_path["/app/e"].kind == "ephemeral" and by_path["/app/e"].owner == f"0x{client.client_id[0]:x}"
            # Servers hide digests from whoever may not change the ACL (CVE-2019-0201).
            assert by_path["/app/read-only"].acl == [
                AclEntry("world", "anyone", "r"),
                AclEntry("digest", "bob:x", "cdrwa"),
            ]
            locked = by_path["/app/locked"]
            assert locked.locked and locked.data is None and locked.acl is None
            plain = entries(await editing.pages("/app", data=False, acl=False))
            assert all(entry.data is None and entry.acl is None for entry in plain) and len(plain) == len(whole)


async def test_children_are_named_page_by_page(ensemble: RunningEnsemble) -> None:
    with planted(ensemble):
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            await shown(found, "/app/many/19/x")
            editing = Editing(found)
            first = await editing.call("subtree.names", path="/app/many", limit=15)
            rest = await editing.call("subtree.names", path="/app/many", after=first.next)
            assert first.names + rest.names == sorted(map(str, range(20)))
            assert first.next == first.names[-1] and not rest.next and first.exists
            assert not (await editing.call("subtree.names", path="/app/none")).exists
            assert (await editing.call("subtree.names", path="/app/e")).names == []
            for limit in (0, 10_001):
                with pytest.raises(CommandError) as refused:
                    await editing.call("subtree.names", path="/app", limit=limit)
                assert refused.value.problem.code == "bad-request"


async def test_containers_and_ttl_znodes_look_persistent_to_every_client(ensemble: RunningEnsemble) -> None:
    """ZooKeeper itself hides what they are (DataNode.getClientEphemeralOwner): nobody can export it."""
    async with mirroring(ensemble.hosts) as found:
        await found.live()
        editing = Editing(found)
        ops = [Operation("create", "/app", kind="container"), Operation("create", "/app/ttl", kind="ttl", ttl=1)]
        assert (await editing.apply(*ops)).done == 2
        await shown(found, "/app/ttl")
        assert {entry.kind for entry in entries(await editing.pages("/app"))} == {"persistent"}
        assert await editing.apply(Operation("create", "/app/t2", kind="ttl", ttl=1 << 40)) != BatchResult(1)


@contextlib.contextmanager
def planted(ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    with ensemble.client() as client:
        client.create("/app", b"top")
        client.create("/app/large", b"\x00\xff" * 50_000)
        client.create("/app/read-only", b"r", acl=READ_ONLY)
        client.create("/app/locked", b"secret", acl=[make_digest_acl("bob", "secret", all=True)])
        client.create("/app/e", b"", ephemeral=True)
        for number in range(20):
            client.create(f"/app/many/{number}/x", b"x" * number, makepath=True)
        yield client
        client.delete("/app/locked")  # which may not be listed, and so stands in conflict of the next test


async def test_data_that_changed_under_the_mirror_comes_as_it_is_now(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app", b"old")
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)
            found.mirror.event = lambda event: None  # type: ignore[method-assign]
            client.set("/app", b"new")
            await found.session.request(Sync("/"))
            (entry,) = entries(await editing.pages("/app"))
            assert (entry.data, entry.version) == (b"new", 1)
            client.delete("/app")
            await found.session.request(Sync("/"))
            assert entries(await editing.pages("/app")) == []


async def test_a_transaction_happens_as_a_whole_or_not_at_all(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app", b"")
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)
            ops = [
                Operation("create", "/app/a", b"1"),
                Operation("set", "/app/a", b"2", version=0),
                Operation("delete", "/app/b"),
            ]
            applied = await editing.apply(*ops)
            assert applied.done == 0 and [(failed.at, failed.problem.code) for failed in applied.failed] == [
                (2, "no-znode")
            ]
            client.sync("/")
            assert client.exists("/app/a") is None
            applied = await editing.apply(*ops[:2], Operation("check", "/app", version=0))
            client.sync("/")
            assert applied.done == 3 and int(applied.zxid, 16) == client.exists("/app/a").mzxid
            assert client.get("/app/a")[0] == b"2"
            applied = await editing.apply(Operation("check", "/app", version=7), Operation("delete", "/app/a"))
            assert [failed.problem.code for failed in applied.failed] == ["wrong-version"]


async def test_singly_each_ends_by_itself_and_says_why(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app/full/x", b"", makepath=True)
        client.create("/app/locked", b"", acl=READ_ONLY)
        client.create("/app/e", b"", ephemeral=True)
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            applied = await Editing(found).apply(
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
            assert applied.done == 3 and applied.lost == 0
            assert {failed.at: failed.problem.code for failed in applied.failed} == {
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


async def test_what_cannot_be_asked_is_refused_and_nothing_is_done(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app")
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)

            async def code(*ops: Operation, atomic: bool = True) -> str:
                with pytest.raises(CommandError) as refused:
                    await editing.apply(*ops, atomic=atomic)
                return refused.value.problem.code

            assert await code() == "bad-request"
            assert await code(*[Operation("check", "/app")] * 1_001) == "bad-request"
            assert await code(Operation("acl", "/app", acl=[AclEntry("world", "anyone", "r")])) == "bad-request"
            assert await code(Operation("check", "/app"), atomic=False) == "bad-request"
            assert await code(Operation("create", "/app/e", kind="ephemeral")) == "bad-request"
            assert await code(Operation("delete", "/app/../x")) == "bad-path"
            assert await code(*[Operation("create", f"/app/{n}", b"x" * 500_000) for n in range(2)]) == "too-large"
            applied = await editing.apply(Operation("create", "/app/x", b"x" * 1_048_576))
            assert [failed.problem.code for failed in applied.failed] == ["too-large"]
            assert (await editing.apply(Operation("create", "/app/x", b"x" * 1_048_000))).done == 1
            await shown(found, "/app/x")
            (page,) = await editing.pages("/app/x")
            assert page.entries[0].data == b"x" * 1_048_000
            with pytest.raises(CommandError):
                await editing.call("subtree.page", path="/app", after="/application")
            editing.state = "stale"
            with pytest.raises(CommandError) as refused:
                await editing.count("/app")
            assert refused.value.problem.code == "not-live"


@pytest.mark.parametrize("atomic", [True, False])
async def test_a_step_whose_connection_breaks_is_lost(ensemble: RunningEnsemble, atomic: bool) -> None:
    with ensemble.client() as client:
        client.create("/app")
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            send, sent = found.session.send, []

            def send_and_break(request: ZooKeeperRequest, done: ReplyCallback) -> None:
                send(request, done)
                if isinstance(request, Multi | CreateRequest):
                    sent.append(request)
                if len(sent) == (1 if atomic else 100):
                    found.session.drop_connection("a test says so")

            found.session.send = send_and_break  # type: ignore[method-assign]
            ops = [Operation("create", f"/app/{number}") for number in range(100)]
            assert await Editing(found).apply(*ops, atomic=atomic) == BatchResult(0, lost=100)


async def test_what_was_locked_a_moment_ago_is_on_no_page(ensemble: RunningEnsemble) -> None:
    """No event tells of an ACL: the mirror still has the data."""
    with ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        for name in ("pw", "long", "admin"):
            client.create(f"/app/{name}", b"s3cret" * (1 if name == "pw" else 1_000), makepath=True)
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)
            for name in ("pw", "long"):
                client.set_acls(f"/app/{name}", BOB_ONLY_ACL)
            client.set_acls("/app/admin", [*BOB_ONLY_ACL, ACL(Permissions.ADMIN, Id("world", "anyone"))])
            assert found.tree.get("/app/pw").data == b"s3cret"
            for asked in ({}, {"acl": False}, {"data": False}):
                top, *rest = entries(await editing.pages("/app", **asked))
                assert not top.locked and len(rest) == 3, asked
                assert all(entry.locked and entry.data is None for entry in rest), asked
                assert [entry.path for entry in rest if entry.acl is not None] in ([], ["/app/admin"])
            client.set_acls("/app/pw", OPEN_ACL_UNSAFE)
            (pw,) = entries(await editing.pages("/app/pw"))
            assert pw.data == b"s3cret" and pw.acl == [AclEntry("world", "anyone", "cdrwa")]


async def test_what_may_not_be_listed_is_counted_as_such(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        client.create("/app/mid/open/below", b"for all", makepath=True)
        client.create("/app/mid/other")
        client.set_acls("/app/mid", BOB_ONLY_ACL)
        async with mirroring(ensemble.hosts) as found:
            await found.live()
            editing = Editing(found)
            counted = await editing.count("/app")
            assert (counted.znodes, counted.locked, counted.unlisted) == (2, 1, 2)
            assert [entry.unlisted for entry in entries(await editing.pages("/app"))] == [0, 2]
            assert [entry.path for entry in entries(await editing.pages("/app/mid/open"))] == [
                "/app/mid/open",
                "/app/mid/open/below",
            ]
            named = await editing.call("subtree.names", path="/app/mid")
            assert (named.names, named.unlisted) == (["open"], 1)
            client.create("/app/hers", b"x", acl=BOB_ONLY_ACL)
            assert "/app/hers" in [entry.path for entry in entries(await editing.pages("/app"))]
