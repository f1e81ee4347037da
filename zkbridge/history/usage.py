"""The call ``usage.read``: which places fill an ensemble. Sizes come from the tree, and changes from the history."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping
from heapq import nlargest
from itertools import repeat

import msgspec

from zkbridge.history.messages import AddUp, Writes, Written
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.subtree_sizes import PATHS_PER_STEP, SubtreeSizes
from zkbridge.model.znode import Znode, join, length_of, next_sequence_number
from zkbridge.protocol.base import CommandError, Ms, Path
from zkbridge.protocol.sessions import Session
from zkbridge.protocol.usage import MAX_USAGE_HOURS, ReadUsage, SubtreeUsage, Usage, Writer
from zkbridge.znodes.commands import Handler, Params, read_params

RECORD = 76
"""Bytes of a znode in a snapshot besides its path and data: two lengths, the number of its ACL, and the stored stat."""

LARGE = 100
"""Znodes that are looked at one by one. No more can have 1% of everything each."""

WIDE, MANY = 20, 100
"""Places that are listed because they have the most children, and how many these must be."""

FRESH = 10.0
"""Seconds for which an answer is given again, or `TIMES` as long as it took."""
TIMES = 10

KEPT = 4
"""Answers that are kept, each for another time."""

HOUR = 3_600_000


class UsageCommand:
    """``known`` tells who sessions are that are there now. ``chroot``: the path of the root on the servers, or ''."""

    def __init__(
        self,
        recorder: VisibleHistory,
        tree: Tree,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        known: Callable[[set[int]], dict[int, Session]],
        chroot: Path,
    ) -> None:
        self._recorder, self._tree, self._hidden, self._clock, self._known = recorder, tree, hidden, clock, known
        self._chroot = len(chroot.encode())
        self._turn = asyncio.Lock()
        self._access_version = (0, 0)
        self._kept: dict[int, tuple[float, Usage]] = {}
        """By hours: until when it counts, and the answer."""
        self.calls: dict[str, Handler] = {"usage.read": self.read}

    async def read(self, params: Params) -> Usage:
        hours = read_params(params, ReadUsage).hours
        if not 0 <= hours <= MAX_USAGE_HOURS:
            raise CommandError("bad-request", f"'hours' must be from 0 to {MAX_USAGE_HOURS:,}.")
        async with self._turn:  # many may ask at once
            access_version = (self._tree.readings, len(self._tree.unreadable))
            if access_version != self._access_version:  # Cached answers may name znodes that are protected now.
                self._access_version = access_version
                self._kept.clear()
            until, usage = self._kept.get(hours, (0.0, None))
            if usage is None or until < time.monotonic():
                began = time.monotonic()
                usage = await self._read(hours)
                now = time.monotonic()
                self._kept.pop(hours, None)
                self._kept[hours] = now + max(FRESH, TIMES * (now - began)), usage
                if len(self._kept) > KEPT:
                    del self._kept[next(iter(self._kept))]
            return usage

    async def _read(self, hours: int) -> Usage:
        now, problem, added = self._clock(), None, None
        sizes = Sizes(self._tree, self._chroot)
        await sizes.measure()
        try:
            first = int(now - hours * HOUR) if hours else 0
            added = await self._recorder.add_up(AddUp(first, paths=list(sizes.heavy), each=RECORD + self._chroot))
        except CommandError as refused:
            problem = refused.problem
        written = {place.path: place for place in added.places} if added else {}
        known = self._known({writes.session for place in written.values() for writes in place.by})
        places = [
            self._place(path, sizes, written.get(path), known)
            for path in sorted({*sizes.heavy, *written})
            if not self._hidden.hides(path)
        ]
        since = max(float(added.since), now - hours * HOUR if hours else 0.0) if added else None
        return Usage(now, self._place("/", sizes, added.whole if added else None, known), places, since, problem)

    def _place(self, path: Path, sizes: Sizes, written: Written | None, known: Mapping[int, Session]) -> SubtreeUsage:
        znode = self._tree.get(path)
        place = SubtreeUsage(path, exists=False)
        if znode is not None:
            children = self._tree.count_children(path)
            made = next_sequence_number(znode.cversion, znode.num_children)
            told = path not in self._hidden.parents and made >= children
            place = SubtreeUsage(path, True, *sizes.of(path, znode), children, made if told else None)
        if written is None:
            return place
        by = [_writer(writes, known.get(writes.session)) for writes in written.by]
        return msgspec.structs.replace(
            place,
            writes=written.writes,
            created=written.created,
            deleted=written.deleted,
            growth_bytes=written.grown,
            writers=by,
        )


def _writer(writes: Writes, session: Session | None) -> Writer:
    name, client = (session.name, session.client) if session is not None else ("", "")
    ident = format_hex(writes.session) if writes.session else ""
    return Writer(ident, writes.writes, name or writes.name, client)


class Sizes:
    """What the places of ``tree`` take in a snapshot. `measure` it once. ``heavy``: those that hold most, and those
    with the most children."""

    def __init__(self, tree: Tree, chroot: int) -> None:
        self._tree, self._chroot = tree, chroot
        self._bytes, self._znodes = SubtreeSizes(), SubtreeSizes()
        self._apart: set[Path] = set()
        """Large znodes. Of others, only what is below them is added up."""
        self.heavy: set[Path] = set()

    def of(self, path: Path, znode: Znode) -> tuple[int, int]:
        """Its bytes and its znodes."""
        size, znodes = self._bytes.totals.get(path, 0), self._znodes.totals.get(path, 0)
        return (size, znodes) if path in self._apart else (size + self._weight(path, znode.data_length), znodes + 1)

    def _weight(self, path: Path, length: int) -> int:
        return RECORD + self._chroot + len(path.encode()) + length

    async def measure(self) -> None:
        tree, large, wide = self._tree, list[tuple[int, Path, str]](), list[tuple[int, Path]]()
        seen = 0
        for parent in tree.parents():
            children = tree.children(parent)
            names, packed = list(children), list(children.values())
            before = RECORD + self._chroot + len(join(parent, "").encode())
            for first in range(0, len(names), PATHS_PER_STEP):
                part = names[first : first + PATHS_PER_STEP]
                lengths = list(map(length_of, packed[first : first + PATHS_PER_STEP]))
                self._bytes.add(parent, sum(lengths) + len("".join(part).encode()) + len(part) * before)
                if len(large) < LARGE or max(lengths) > large[-1][0]:
                    large = nlargest(LARGE, [*large, *zip(lengths, repeat(parent), part, strict=False)])
                seen += len(part)
                if seen >= PATHS_PER_STEP:
                    seen = 0
                    await asyncio.sleep(0)
            self._znodes.add(parent, len(names))
            if len(names) >= (MANY if len(wide) < WIDE else wide[-1][0]):
                wide = nlargest(WIDE, [*wide, (len(names), parent)])
        for length, parent, name in large:
            path = join(parent, name)
            self._apart.add(path)
            for weights, weight in ((self._bytes, self._weight(path, length)), (self._znodes, 1)):
                weights.add(path, weight)
                weights.add(parent, -weight)
        for weights in (self._bytes, self._znodes):
            for _ in weights.aggregate():
                await asyncio.sleep(0)
        self.heavy = {*self._bytes.heavy_paths, *self._znodes.heavy_paths, *(path for _, path in wide)}
