"""Counts subtrees and reads them page by page.

Each count, and each first page, waits until the mirror has everything that was acknowledged before the request. The
paths come from the mirror. Data and ACLs are always read from the ensemble, because no event says that a znode can no
longer be read. If a znode has other children than the mirror knows, its page is made again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from itertools import islice

import msgspec

from zkbridge.mirror.tree import Tree
from zkbridge.mirror.walk import MOST_CHARACTERS
from zkbridge.model.hidden import NOTHING, Hidden
from zkbridge.model.observations import hexadecimal
from zkbridge.model.znode import Znode, join, kind_of, next_number, unpack
from zkbridge.protocol.base import Refused
from zkbridge.protocol.editing import Ace, Count, Entry, Named, Names, Page, Paged, SubtreeCount
from zkbridge.znodes.commands import Handler, Params, check, read_params
from zkbridge.znodes.subtree_order import SubtreeOrder
from zkbridge.zookeeper import errors
from zkbridge.zookeeper.command_client import Answer, CommandClient
from zkbridge.zookeeper.requests import NO_AUTH, NO_NODE, MultiRead, ReadAcl, ReadStat
from zkbridge.zookeeper.session import ZooKeeperError

SLICE = 5_000
"""Znodes to look at before other work has its turn."""

WINDOW = 500
"""ACLs that are requested at a time."""

MOST_BYTES, MOST_ZNODES = 1_000_000, 5_000
"""The largest page that a caller can ask for."""

MOST_NAMES = 10_000
"""The most names that a caller can ask for."""

WEIGHT = 200
"""Bytes that a znode counts on a page, besides its path and data."""

WHOLE = 1 << 30
TTL_BITS = (1 << 40) - 1


CATCH_UP = 3.0
"""Seconds that the mirror may need to catch up."""

CHECKED = 1_000
"""Znodes that a count reads again."""

ROUNDS = 5
"""How often a znode is read again if its ACL changes while it is read."""

CatchUp = Callable[..., Awaitable[None]]
"""`zkbridge.mirror.mirror.Mirror.catch_up`."""


class Found(msgspec.Struct):
    """A znode for a page. ``acl`` is None until it is known."""

    path: str
    znode: Znode
    acl: list[Ace] | None = None
    gone: bool = False


class Subtrees:
    """``calls`` has its methods. Each returns a value, or raises `Refused`."""

    def __init__(self, asker: CommandClient, tree: Tree, catch_up: CatchUp, hidden: Hidden = NOTHING) -> None:
        self._hidden = hidden
        self._asker, self._tree, self._order, self._mirrored = asker, tree, SubtreeOrder(tree), catch_up
        self._absolute = asker.session.hosts.absolute
        self.calls: dict[str, Handler] = {
            "subtree.count": self.count,
            "subtree.names": self.names,
            "subtree.page": self.page,
        }

    async def count(self, params: Params) -> SubtreeCount:
        """Count what the mirror has, in slices. It first checks whether the first znodes can be read."""
        top = read_params(params, Count).path
        check(top)
        await self.catch_up(top)
        await self.catch_up(*islice(filter(None, self._order.down(top)), CHECKED))
        tree, zxid = self._tree, hexadecimal(self._tree.zxid)
        znode = tree.get(top)
        if znode is None:
            return SubtreeCount(top, False, zxid=zxid)
        totals = SubtreeTotals()
        totals.add(znode, 0)
        pending, seen = [(top, 1)], 0
        while pending:
            parent, depth = pending.pop()
            for name, packed in list(tree.children(parent).items()):
                totals.add(unpack(packed), depth)
                path = join(parent, name)
                if tree.children(path):
                    pending.append((path, depth + 1))
                seen += 1
                if seen % SLICE == 0:
                    await asyncio.sleep(0)
        locked = [path for path in tree.locked if path == top or path.startswith(join(top, ""))]
        return SubtreeCount(
            top,
            True,
            totals.znodes,
            totals.bytes,
            sum(totals.sessions.values()),
            len(locked),
            totals.largest,
            sum(map(self._unlisted, locked)),
            totals.deepest,
            {hexadecimal(session): count for session, count in totals.sessions.items()},
            zxid,
        )

    async def names(self, params: Params) -> Named:
        """The next children in the mirror."""
        asked = read_params(params, Names)
        check(asked.path)
        if not 0 < asked.limit <= MOST_NAMES:
            raise Refused("bad-request", f"The limit must be from 1 to {MOST_NAMES:,}.")
        self._asker.need_live(reading=True)
        if not asked.after:
            await self.catch_up(asked.path)
        zxid = hexadecimal(self._tree.zxid)
        if asked.path not in self._tree:
            return Named(asked.path, False, zxid=zxid)
        unlisted = self._unlisted(asked.path)
        found: list[str] = []
        for name in self._order.names(asked.path, asked.after):
            if name is None:
                await asyncio.sleep(0)
            elif len(found) == asked.limit:
                return Named(asked.path, True, found, found[-1], zxid, unlisted)
            else:
                found.append(name)
        return Named(asked.path, True, found, "", zxid, unlisted)

    async def page(self, params: Params) -> Paged:
        """Read the next znodes. Znodes that are deleted meanwhile are left out."""
        asked = read_params(params, Page)
        _check_page(asked)
        self._asker.need_live(reading=True)
        if not asked.after:
            await self.catch_up(asked.path)
        zxid = hexadecimal(self._tree.zxid)
        found, more = await self._choose(asked)
        await self._read_now(found, asked)
        if (asked.data or asked.acl) and (others := [each.path for each in found if self._has_others(each)]):
            await self.catch_up(*others)
            found, more = await self._choose(asked)
            await self._read_now(found, asked)
        entries = [self._entry(each, asked) for each in found if not each.gone]
        return Paged(entries, found[-1].path if more else "", zxid)

    async def catch_up(self, *paths: str) -> None:
        """Have the mirror catch up, with ``paths`` too; raise `Refused` where nothing can be told now."""
        self._asker.need_live(reading=True)
        server = self._asker.session.server
        try:
            async with asyncio.timeout(CATCH_UP):
                await self._mirrored(*paths)
        except TimeoutError:
            raise Refused(
                "not-live",
                f"Zooscope did not catch up with {server} within {CATCH_UP:g} s.",
                "Try again in a few seconds.",
            ) from None
        except ZooKeeperError as refusal:
            raise Refused(
                "not-live",
                f"The read from {server} failed: {errors.name_of(refusal.code)}.",
                "Try again when Zooscope has reconnected.",
            ) from None

    async def _choose(self, asked: Page) -> tuple[list[Found], bool]:
        """Which znodes are on the page, and whether there are more after them."""
        walk = (self._order.up if asked.up else self._order.down)(asked.path, asked.after)
        found: list[Found] = []
        weight = 0
        for path in walk:
            if path is None:
                await asyncio.sleep(0)
                continue
            znode = self._tree.get(path)
            if znode is None:
                continue
            weight += WEIGHT + len(path) + (znode.data_length if asked.data else 0)
            if found and (weight > asked.bytes or len(found) >= asked.znodes):
                return found, True
            found.append(Found(path, znode))
        return found, False

    async def _read_now(self, found: list[Found], asked: Page) -> None:
        """Read what is asked for. Where an ACL is not the one under which its znode was read, both are read again."""
        if asked.data:
            await self._read(found, WHOLE)
        left = found if asked.acl else []
        for _ in range(ROUNDS):
            if not left:
                return
            behind: list[Found] = []
            for at in range(0, len(left), WINDOW):
                behind += await self._read_acls([each for each in left[at : at + WINDOW] if not each.gone], asked.data)
            await self._read(behind, WHOLE if asked.data else 0)
            left = behind
        if left:
            text = f"The ACL of {left[0].path} changes faster than Zooscope can read it."
            raise Refused("invalid-state", text, "Try again when the ACL is stable.")

    async def _read(self, found: Sequence[Found], preview: int) -> None:
        """Ask for so many bytes of the data of some znodes, and so whether they may be read."""
        locked: list[Found] = []
        for part in _parts(found):
            (reply,) = await self._asker.read(MultiRead([self._absolute(each.path) for each in part], preview=preview))
            if isinstance(reply, ZooKeeperError):
                raise _untold(reply)
            for each, result in zip(part, reply.value, strict=True):
                if isinstance(result, bytes):
                    each.znode = unpack(result)
                elif result == NO_AUTH:
                    locked.append(each)
                else:
                    each.gone = True
        await self._lock(locked)

    async def _lock(self, found: Sequence[Found]) -> None:
        """Znodes that may not be read have a Stat all the same. Servers since 3.8.4 do not tell it."""
        replies = await self._asker.read(*(ReadStat(self._absolute(each.path)) for each in found))
        for each, reply in zip(found, replies, strict=True):
            if isinstance(reply, Answer):
                each.znode, each.acl = unpack(reply.value, locked=True), None
            elif reply.code == NO_AUTH:
                each.znode, each.acl = msgspec.structs.replace(each.znode, locked=True, data=b"", null=False), None
            else:
                each.gone = True

    async def _read_acls(self, found: Sequence[Found], data: bool) -> list[Found]:
        """Ask for ACLs; gives those that are others than when the right to read was known."""
        behind: list[Found] = []
        locked: list[Found] = []
        replies = await self._asker.read(*(ReadAcl(self._absolute(each.path)) for each in found))
        for each, reply in zip(found, replies, strict=True):
            if isinstance(reply, Answer):
                each.acl, packed = reply.value
                known, now = each.znode, unpack(packed, locked=each.znode.locked)
                if (now.czxid, now.aversion) != (known.czxid, known.aversion):
                    behind.append(each)
                    each.znode = now
                elif not data:  # what was read has the Stat of its own moment
                    each.znode = now
            elif reply.code == NO_NODE:
                each.gone = True
            elif reply.code != NO_AUTH:
                raise _untold(reply)
            elif not (data and each.znode.locked):  # whoever may read a znode may read its ACL
                locked.append(each)
        await self._lock(locked)
        return behind

    def _has_others(self, found: Found) -> bool:
        """Whether a znode that may be listed has other children than the mirror knows."""
        znode, known = found.znode, self._tree.get(found.path)
        if found.gone or znode.locked or known is None:
            return False
        return znode.pzxid != known.pzxid or znode.num_children != self._tree.count_children(found.path)

    def _unlisted(self, path: str, znode: Znode | None = None) -> int:
        """Children that are not known, as they may not be listed."""
        znode = znode or self._tree.get(path)
        if znode is None or not znode.locked:
            return 0
        return max(0, znode.num_children - self._tree.count_children(path))

    def _entry(self, found: Found, asked: Page) -> Entry:
        known, znode = self._tree.get(found.path), found.znode
        owner = known.owner if known is not None and known.czxid == znode.czxid else znode.owner
        unreadable = znode.locked or self._hidden.redacts(found.path)
        assert found.acl is not None or znode.locked or not asked.acl, "an ACL that is not known is not 'open'"
        return Entry(
            found.path,
            kind_of(owner),
            znode.version,
            znode.aversion,
            hexadecimal(znode.czxid),
            hexadecimal(znode.mzxid),
            znode.data_length,
            znode.num_children,
            hexadecimal(owner) if kind_of(owner) == "ephemeral" else "",
            owner & TTL_BITS if kind_of(owner) == "ttl" else 0,
            znode.data if asked.data and not (unreadable or znode.null) else None,
            found.acl,
            unreadable,
            self._unlisted(found.path, znode),
            next_number(znode.cversion, znode.num_children),
        )


class SubtreeTotals(msgspec.Struct):
    znodes: int = 0
    bytes: int = 0
    largest: int = 0
    deepest: int = 0
    sessions: dict[int, int] = {}

    def add(self, znode: Znode, depth: int) -> None:
        self.znodes += 1
        self.bytes += znode.data_length
        self.largest = max(self.largest, znode.data_length)
        self.deepest = max(self.deepest, depth)
        if znode.kind == "ephemeral":
            self.sessions[znode.owner] = self.sessions.get(znode.owner, 0) + 1


def _check_page(asked: Page) -> None:
    check(asked.path)
    if asked.after:
        check(asked.after)
        if asked.after != asked.path and not asked.after.startswith(join(asked.path, "")):
            raise Refused("bad-request", "The 'after' cursor is outside this subtree.")
    if not (0 < asked.bytes <= MOST_BYTES and 0 < asked.znodes <= MOST_ZNODES):
        raise Refused("bad-request", f"A page must have 1 to {MOST_ZNODES:,} znodes and {MOST_BYTES:,} bytes.")


def _parts(found: Sequence[Found]) -> Iterator[Sequence[Found]]:
    """Pieces whose paths fit into one request."""
    part: list[Found] = []
    room = MOST_CHARACTERS
    for each in found:
        room -= len(each.path)
        if part and room < 0:
            yield part
            part, room = [], MOST_CHARACTERS - len(each.path)
        part.append(each)
    if part:
        yield part


def _untold(refusal: ZooKeeperError) -> Refused:
    return Refused(
        "failed",
        f"The verification read failed: {errors.name_of(refusal.code)}.",
        "Check the server logs.",
    )
