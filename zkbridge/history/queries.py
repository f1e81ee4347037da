"""The calls ``history.read`` and ``history.subtree``: what was recorded, as far as it may be seen now."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Collection, Mapping

import msgspec

from zkbridge.history.messages import END, PastZnode, Place, Read, ReadDifferences, ReadSubtree, Row
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.visibility import Access, Visibility
from zkbridge.model.znode import join
from zkbridge.protocol import history as protocol
from zkbridge.protocol.base import CommandError, Path
from zkbridge.protocol.editing import MAX_DATA_BYTES, UNKNOWN_ACL, AclEntry, SubtreeEntry
from zkbridge.protocol.history import (
    MAX_CHANGES_PER_PAGE,
    DiffPage,
    History,
    PastChange,
    PastSubtreePage,
    ReadHistory,
    ReadPastSubtree,
    ZnodeDiff,
)
from zkbridge.protocol.znodes import MissingDataReason, MissingValue
from zkbridge.sessions.commands import parse_session_id
from zkbridge.znodes.commands import Handler, Params, read_params, validate_path

CHECK = 1.5
"""Seconds to check the ACLs."""

CHECK_ALL = 20.0
"""Seconds to check those of a page of a subtree."""

_ID = re.compile(r"0x([0-9a-f]{1,16})|([0-9a-f]{1,16})-([0-9a-f]{1,8})")
"""A zxid, or the id of a change."""


class Rights:
    """Decides which recorded data may be shown today. ``look`` reads znodes again, with the right to read them; False
    if there was no connection."""

    def __init__(self, tree: Tree, hidden: PathFilter, look: Callable[[Collection[Path]], Awaitable[bool]]) -> None:
        self.hidden, self._look = hidden, look
        self._visibility = Visibility(hidden, tree)

    async def checked(self, paths: Collection[Path], seconds: float) -> bool:
        """Whether it is known now which of these znodes Zooscope may read."""
        try:
            async with asyncio.timeout(seconds):
                return not paths or await self._look(paths)
        except TimeoutError:
            return False

    def locked(self, path: Path, zxid: int, closed: Mapping[Path, int]) -> bool:
        """Whether Zooscope may not read a znode today, or could not in the end. ``zxid``: of its data. There can be
        another znode at this path today."""
        return self._visibility.access(path, zxid, closed) in (Access.PROTECTED, Access.UNLISTED)

    def unseen(
        self, path: Path, zxid: int, closed: Mapping[Path, int], *, missing: MissingValue, live: bool
    ) -> MissingDataReason:
        """Why its data are not shown; '' if they are. ``live``: from `checked`."""
        if self.hidden.redacts(path):
            return "redacted"
        if self.locked(path, zxid, closed):
            return "acl-denied"
        return missing or ("" if live else "not-live")


class HistoryCommand:
    def __init__(self, recorder: VisibleHistory, rights: Rights) -> None:
        self._recorder, self._rights, self._hidden = recorder, rights, rights.hidden
        self.calls: dict[str, Handler] = {
            "history.read": self.read,
            "history.subtree": self.subtree,
            "history.differences": self.differences,
        }

    async def read(self, params: Params) -> History:
        wanted = read_params(params, ReadHistory)
        validate_path(wanted.path)
        if not 1 <= wanted.limit <= MAX_CHANGES_PER_PAGE:
            raise CommandError("bad-request", f"The limit must be from 1 to {MAX_CHANGES_PER_PAGE:,}.")
        after, before = _place(wanted.after, END), _place(wanted.before, 0)
        first, last = (int(min(max(ms, 0.0), 1e15)) for ms in (wanted.since, wanted.until))
        question = Read(
            wanted.path,
            wanted.recursive,
            wanted.kind,
            wanted.text,
            first,
            last,
            after,
            before,
            wanted.limit,
            wanted.latest,
            wanted.gaps,
            parse_session_id(wanted.session) if wanted.session else 0,
            wanted.data,
        )
        found = await self._recorder.read(question)
        if not wanted.data:
            rows = [msgspec.structs.replace(row, data=None, missing="") for row in found.rows]
            found = msgspec.structs.replace(found, rows=rows)
        read = {join(row.parent, row.name) for row in found.rows if row.data is not None}
        live = await self._rights.checked(read, CHECK)
        changes: list[PastChange] = []
        # Nothing hidden is recorded. It is asked for all the same, so that the answer is as for a path without a znode.
        rows = [row for row in found.rows if row.kind == "gap" or not self._hidden.hides(join(row.parent, row.name))]
        for row in rows:
            told = self._told(row, found.closed, live=live)
            changes.append(msgspec.structs.replace(told, client=found.clients.get(row.session, "")))
        return History(changes)

    async def subtree(self, params: Params) -> PastSubtreePage:
        wanted = read_params(params, ReadPastSubtree)
        validate_path(wanted.path)
        before = _place(wanted.before, 0)
        if before is None:
            raise CommandError("bad-request", "'before' must be the id or zxid of a change.")
        found = await self._recorder.read_subtree(ReadSubtree(wanted.path, before, wanted.after))
        znodes = [znode for znode in found.znodes if not self._hidden.hides(znode.path)]
        await self._check({znode.path for znode in znodes})
        entries = [self._entry(znode, found.closed) for znode in znodes]
        return PastSubtreePage(entries, _ident(*found.before), found.znodes[-1].path if found.more else "")

    async def differences(self, params: Params) -> DiffPage:
        wanted = read_params(params, protocol.ReadDiff)
        validate_path(wanted.path)
        if not 0 <= wanted.since <= wanted.until <= 1e15:
            raise CommandError("bad-request", "The start time must be before the end time.")
        question = ReadDifferences(wanted.path, int(wanted.since), int(wanted.until), wanted.after)
        found = await self._recorder.read_differences(question)
        if wanted.since < found.since:
            words = "The start time is before the beginning of the history."
            raise CommandError("bad-request", words, "Choose a later start time.")
        pairs = [
            (path, then, now)
            for then, now in found.pairs
            if (some := then or now) is not None and not self._hidden.hides(path := some.path)
        ]
        await self._check({path for path, *_ in pairs})
        told = [
            ZnodeDiff(path, *(None if znode is None else self._entry(znode, found.closed) for znode in (then, now)))
            for path, then, now in pairs
        ]
        gaps = [(float(first), float(last)) for first, last in found.gaps]
        last = next((znode.path for znode in found.pairs[-1] if znode is not None), "") if found.more else ""
        return DiffPage(told, gaps, last)

    async def _check(self, paths: Collection[Path]) -> None:
        """Raise `CommandError` if it is not known now which of these znodes Zooscope may read."""
        if not await self._rights.checked(paths, CHECK_ALL):
            words = "Zooscope cannot verify its read access to these znodes right now."
            raise CommandError("not-live", words, "Try again when Zooscope has reconnected.")

    def _entry(self, znode: PastZnode, closed: Mapping[Path, int]) -> SubtreeEntry:
        path, data, ephemeral = znode.path, znode.data, znode.kind == "ephemeral"
        without_ttl = znode.kind == "ttl" and not znode.ttl
        unseen = self._rights.unseen(path, znode.zxid, closed, missing=znode.missing, live=True)
        locked = bool(unseen) or len(data or b"") > MAX_DATA_BYTES
        acl = msgspec.json.decode(znode.acl, type=list[AclEntry]) if znode.acl else list(UNKNOWN_ACL)
        return SubtreeEntry(
            path,
            "persistent" if znode.kind == "" or without_ttl else znode.kind,
            znode.version,
            -1,
            "",
            format_hex(znode.zxid),
            owner=format_hex(znode.owner) if ephemeral else "",
            ttl=znode.ttl,
            data=None if locked else data,
            acl=None if locked else acl,
            locked=locked,
            sequence_counter=0 if locked else znode.sequence_counter,
            unseen=unseen,
        )

    def _told(self, row: Row, closed: Mapping[Path, int], *, live: bool) -> PastChange:
        gap = row.kind == "gap"
        path = "" if gap else join(row.parent, row.name)
        unseen: MissingDataReason = ""
        if row.kind in ("created", "data"):
            unseen = self._rights.unseen(path, row.zxid, closed, missing=row.missing, live=live or row.data is None)
        return past_change(row, unseen)


def past_change(row: Row, unseen: MissingDataReason) -> PastChange:
    """``unseen``: why its data are not shown; '' if they are."""
    gap = row.kind == "gap"
    return PastChange(
        _ident(row.zxid, row.number),
        format_hex(row.zxid),
        row.ms,
        row.kind,
        "" if gap else join(row.parent, row.name) if row.name else "/",
        format_hex(row.session) if row.session else "",
        row.who,
        None if row.version == -1 else row.version,
        row.writes,
        row.sure,
        None if unseen else row.data,
        unseen,
        msgspec.json.decode(row.acl, type=list[AclEntry]) if row.acl else None,
        row.since if gap or 0 < row.since < row.ms else None,
    )


def _ident(zxid: int, number: int) -> str:
    return f"{zxid:x}-{number:x}"


def _place(ident: str, whole: int) -> Place | None:
    """Of the change with this id or zxid; None for ''. ``whole``: the number that stands for a whole transaction."""
    if not ident:
        return None
    found = _ID.fullmatch(ident)
    zxid = int(found[1] or found[2], 16) if found is not None else 0
    if found is None or zxid >= 1 << 63:
        raise CommandError("bad-request", "Invalid change id.", "Use an 'id' or 'zxid' from an earlier response.")
    return zxid, int(found[3], 16) if found[3] else whole
