"""Tests for the ``usage.read`` call, which reports the size of each subtree and the number of writes to it."""

import pytest

from zkbridge.features.history.messages import ReadWriteStats, SessionWrites, SubtreeWrites, WriteStats
from zkbridge.features.history.usage import MAX_CACHE_ENTRIES, ZNODE_OVERHEAD_BYTES, UsageCommands
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import Znode, join, pack
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.sessions import Session
from zkbridge.protocol.usage import ReadUsage, SubtreeUsage


class FakeRecorder:
    def __init__(self, *subtrees: SubtreeWrites, is_enabled: bool = True) -> None:
        self.subtrees = list(subtrees)
        self.is_enabled = is_enabled
        self.requests: list[ReadWriteStats] = []

    async def read_write_stats(self, request: ReadWriteStats) -> WriteStats:
        self.requests.append(request)
        if not self.is_enabled:
            raise CommandError("unsupported", "History is disabled.")
        return WriteStats(request.first_ms, SubtreeWrites("/", 900, 2, 1, []), self.subtrees)


def make_tree() -> Tree:
    """Return a tree with one large znode and many small ones."""
    tree = Tree()
    leaf = pack(Znode(1, data_length=10))
    top = {"big": pack(Znode(1, data_length=1_000_000)), "jobs": pack(Znode(1, cversion=3_000, num_children=3_000))}
    jobs = {f"{number:04}": leaf for number in range(3_000)}
    tree.adopt(FreshTree(pack(Znode()), {"/": top, "/jobs": jobs}), 1, 1)
    return tree


def make_commands(recorder: FakeRecorder, hidden: PathFilter | None = None, tree: Tree | None = None) -> UsageCommands:
    async def catch_up(path: str, allow_stale: bool) -> None:
        tree.apply({join(path, str(len(tree))): Znode(1), path: Znode(1)})

    live_sessions = {7: Session("0x7", "gaia", client="10.0.0.7:1")}
    tree = make_tree() if tree is None else tree
    hidden = PathFilter() if hidden is None else hidden
    return UsageCommands(
        recorder, tree, hidden, lambda: 5_000_000.0, lambda sessions: live_sessions, "/chroot", catch_up
    )  # type: ignore[arg-type]


async def test_request_that_syncs_sees_the_latest_writes() -> None:
    commands = make_commands(FakeRecorder())
    request = ReadUsage(path="/new", only_sizes=True, sync=True)
    assert [(await commands.read(request)).root.znodes for _ in range(2)] == [2, 3]


async def test_usage_is_unknown_without_a_tree() -> None:
    with pytest.raises(CommandError) as raised:
        await make_commands(FakeRecorder(), tree=Tree()).read(ReadUsage())
    assert raised.value.info.code == "not-live"


async def test_usage_reports_size_and_writes_per_subtree(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("zkbridge.features.history.usage.PATHS_PER_STEP", 700)
    recorder = FakeRecorder(
        SubtreeWrites("/gone", 9, 0, 1, [SessionWrites(7, "", 8), SessionWrites(0, "", 1)]),
        SubtreeWrites("/jobs", 5, 5, 0, [], 700),
    )
    usage = await make_commands(recorder).read(ReadUsage(hours=1))
    subtrees = {subtree.path: subtree for subtree in usage.subtrees}
    assert set(recorder.requests[0].paths) == {"/big", "/jobs"}
    assert recorder.requests[0].first_ms == 1_400_000
    znode_bytes = ZNODE_OVERHEAD_BYTES + len("/chroot/jobs/0000") + 10
    assert subtrees["/jobs"] == SubtreeUsage(
        "/jobs",
        exists=True,
        bytes=3_000 * znode_bytes + ZNODE_OVERHEAD_BYTES + len("/chroot/jobs"),
        znodes=3_001,
        children=3_000,
        children_created=3_000,
        writes=5,
        created=5,
        deleted=0,
        growth_bytes=700,
    )
    assert (subtrees["/big"].bytes, subtrees["/big"].znodes) == (
        1_000_000 + ZNODE_OVERHEAD_BYTES + len("/chroot/big"),
        1,
    )
    deleted = subtrees["/gone"]
    assert (deleted.exists, deleted.writes, deleted.writers[0].name, deleted.writers[1].session) == (
        False,
        9,
        "gaia",
        "",
    )
    assert usage.root.znodes == 3_003
    assert usage.root.writes == 900


async def test_sizes_are_reported_if_the_history_is_disabled() -> None:
    usage = await make_commands(FakeRecorder(is_enabled=False)).read(ReadUsage())
    assert usage.problem is not None
    assert usage.since is None
    assert usage.root.writes is None
    assert usage.root.bytes > 1_000_000


async def test_results_are_cached_per_time_range() -> None:
    recorder = FakeRecorder()
    commands = make_commands(recorder)
    first, *others = [await commands.read(ReadUsage(hours=24)) for _ in range(3)]
    assert all(other is first for other in others)
    assert len(recorder.requests) == 1
    for hours in range(MAX_CACHE_ENTRIES + 1):
        await commands.read(ReadUsage(hours=hours))
    assert (await commands.read(ReadUsage(hours=24))) is not first


async def test_cache_is_cleared_if_one_znode_becomes_unreadable_as_another_becomes_readable() -> None:
    tree = make_tree()
    tree.apply({"/a": Znode(is_unreadable=True), "/b": Znode()})
    commands = make_commands(FakeRecorder(), tree=tree)
    cached_usage = await commands.read(ReadUsage())
    tree.apply({"/a": Znode(), "/b": Znode(is_unreadable=True)})
    assert await commands.read(ReadUsage()) is not cached_usage


async def test_usage_omits_hidden_znodes() -> None:
    usage = await make_commands(
        FakeRecorder(SubtreeWrites("/hidden/a", 9, 9, 0, [])), PathFilter(["/hidden", "/jobs/x"])
    ).read(ReadUsage())
    subtrees = {subtree.path: subtree for subtree in usage.subtrees}
    assert "/hidden/a" not in subtrees
    assert subtrees["/jobs"].children_created is None, (
        "the count must be omitted, because it would reveal hidden children"
    )
