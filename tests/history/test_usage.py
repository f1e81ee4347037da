"""`zkbridge.history.usage`: what fills the tree, with and without a history."""

from __future__ import annotations

import pytest

from zkbridge.history import usage as module
from zkbridge.history.messages import ReadWriteStats, SessionWrites, SubtreeWrites, WriteStats
from zkbridge.history.usage import ZNODE_OVERHEAD_BYTES, UsageCommands
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import Znode, pack
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.sessions import Session
from zkbridge.protocol.usage import ReadUsage, SubtreeUsage


class Recorder:
    """``added``: what is recorded, or None without a history."""

    def __init__(self, *places: SubtreeWrites, history: bool = True) -> None:
        self.places, self.history = list(places), history
        self.asked: list[ReadWriteStats] = []

    async def read_write_stats(self, wanted: ReadWriteStats) -> WriteStats:
        self.asked.append(wanted)
        if not self.history:
            raise CommandError("unsupported", "History is disabled.")
        return WriteStats(wanted.first_ms, SubtreeWrites("/", 900, 2, 1, []), self.places)


def tree() -> Tree:
    """A large znode, and many small ones of which none was deleted."""
    found, leaf = Tree(), pack(Znode(1, data_length=10))
    top = {"big": pack(Znode(1, data_length=1_000_000)), "jobs": pack(Znode(1, cversion=3_000, num_children=3_000))}
    jobs = {f"{number:04}": leaf for number in range(3_000)}
    found.adopt(FreshTree(pack(Znode()), {"/": top, "/jobs": jobs}), 1, 1)
    return found


def command(recorder: Recorder, hidden: PathFilter = PathFilter()) -> UsageCommands:  # noqa: B008
    known = {7: Session("0x7", "node-7", client="10.0.0.7:1")}
    return UsageCommands(recorder, tree(), hidden, lambda: 5_000_000.0, lambda sessions: known, "/chroot")  # type: ignore[arg-type]


async def test_each_place_has_its_size_and_what_was_written(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("zkbridge.history.usage.PATHS_PER_STEP", 700)
    recorder = Recorder(
        SubtreeWrites("/gone", 9, 0, 1, [SessionWrites(7, "", 8), SessionWrites(0, "", 1)]),
        SubtreeWrites("/jobs", 5, 5, 0, [], 700),
    )
    usage = await command(recorder).read(ReadUsage(hours=1))
    places = {place.path: place for place in usage.subtrees}
    assert set(recorder.asked[0].paths) == {"/big", "/jobs"} and recorder.asked[0].first_ms == 1_400_000
    each = ZNODE_OVERHEAD_BYTES + len("/chroot/jobs/0000") + 10
    assert places["/jobs"] == SubtreeUsage(
        "/jobs", True, 3_000 * each + ZNODE_OVERHEAD_BYTES + len("/chroot/jobs"), 3_001, 3_000, 3_000, 5, 5, 0, 700
    )
    assert (places["/big"].bytes, places["/big"].znodes) == (1_000_000 + ZNODE_OVERHEAD_BYTES + len("/chroot/big"), 1)
    gone = places["/gone"]
    assert (gone.exists, gone.writes, gone.writers[0].name, gone.writers[1].session) == (False, 9, "node-7", "")
    assert usage.root.znodes == 3_003 and usage.root.writes == 900


async def test_without_a_history_sizes_are_told_all_the_same() -> None:
    usage = await command(Recorder(history=False)).read(ReadUsage())
    assert usage.problem is not None and usage.since is None
    assert usage.root.writes is None and usage.root.bytes > 1_000_000


async def test_many_who_ask_at_once_cost_one_reading() -> None:
    recorder = Recorder()
    asked = command(recorder)
    first, *others = [await asked.read(ReadUsage(hours=24)) for _ in range(3)]
    assert all(other is first for other in others) and len(recorder.asked) == 1
    for hours in range(module.MAX_CACHE_ENTRIES + 1):
        await asked.read(ReadUsage(hours=hours))
    assert (await asked.read(ReadUsage(hours=24))) is not first
    with pytest.raises(CommandError):
        await asked.read(ReadUsage(hours=-1))


async def test_hidden_znodes_leave_no_trace() -> None:
    usage = await command(Recorder(SubtreeWrites("/hidden/a", 9, 9, 0, [])), PathFilter(["/hidden", "/jobs/x"])).read(
        ReadUsage()
    )
    places = {place.path: place for place in usage.subtrees}
    assert "/hidden/a" not in places
    assert places["/jobs"].children_created is None, "the number of changes of its children includes hidden ones"
