"""The commands ``history.read``, ``history.subtree`` and ``history.diff``."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass

import msgspec

from zkbridge.common.abbreviation import abbreviate_path
from zkbridge.features.history.change_ids import (
    find_before,
    format_change_id,
    format_position,
    names_change,
    resume_after,
)
from zkbridge.features.history.change_queries import ChangeQueries
from zkbridge.features.history.messages import (
    GAP_NUMBER,
    Location,
    PastZnode,
    Position,
    ReadAccess,
    ReadChanges,
    ReadDifferences,
    ReadSubtree,
    Row,
)
from zkbridge.features.history.past_znodes import locate_row
from zkbridge.features.history.rows import HIDDEN_DIGEST_JSON, MAX_RECORDED_PATH_BYTES, decode_acl_json, is_recordable
from zkbridge.features.sessions.commands import parse_session_id
from zkbridge.mirror.data_loss import SYSTEM_PATH
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.visibility import with_ancestors
from zkbridge.model.znode import join
from zkbridge.protocol import calls
from zkbridge.protocol import history as protocol
from zkbridge.protocol.base import CommandError, Path
from zkbridge.protocol.editing import MAX_DATA_BYTES, UNKNOWN_ACL, SubtreeEntry
from zkbridge.protocol.history import (
    DiffPage,
    History,
    PastChange,
    PastSubtreePage,
    PreviousValue,
    ReadHistory,
    ReadPastSubtree,
    ReadValues,
    ZnodeDiff,
)
from zkbridge.protocol.prefixes import covers
from zkbridge.protocol.znodes import MissingDataReason, MissingValue
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.dispatcher import Dispatcher

ACL_CHECK_TIMEOUT_SECONDS = 1.5

SUBTREE_ACL_CHECK_TIMEOUT_SECONDS = 20.0

# A request of 1 MB cannot have more writes.
MAX_TRANSACTION_ROWS = 50_000


@dataclass(frozen=True)
class CheckedValues:
    """Which recorded values one response may contain.

    Attributes:
        restricted: The values of znodes that have become unreadable, and of their descendants.
        is_live: Whether read access has just been rechecked.
    """

    hidden: PathFilter
    restricted: Collection[Location]
    include_restricted: bool
    is_live: bool

    @property
    def restricted_paths(self) -> list[Path]:
        return sorted({path for path, _ in self.restricted})

    def get_missing_reason(self, write: Location, missing: MissingValue) -> MissingDataReason:
        """Return why a value is withheld, or '' if it may be shown."""
        if self.hidden.redacts(write[0]):
            return "redacted"
        if write in self.restricted and not self.include_restricted:
            return "acl-denied"
        return missing or ("" if self.is_live else "not-live")


class ValueAccess:
    """Decide which recorded values a response may contain. Every command that returns past values must use this.

    Args:
        recheck: Rereads znodes to find out whether Zooscope can still read them. Returns False if the znodes cannot be
            reread and there is no last known state to fall back on.
    """

    def __init__(
        self,
        history: ChangeQueries,
        tree: Tree,
        hidden: PathFilter,
        recheck: Callable[[Collection[Path]], Awaitable[bool]],
        deadline: Callable[[float], AbstractAsyncContextManager[object]] = asyncio.timeout,
    ) -> None:
        self.hidden = hidden
        self._history = history
        self._tree = tree
        self._recheck = recheck
        self._deadline = deadline

    async def recheck(self, paths: Collection[Path], timeout_seconds: float) -> bool:
        try:
            async with self._deadline(timeout_seconds):
                return await self._recheck(paths)
        except TimeoutError:
            return False

    async def check(self, request: ReadValues, writes: Sequence[Location], timeout_seconds: float) -> CheckedValues:
        """Check the values of ``writes``. The servers are asked first, because no watch reports an ACL change."""
        is_live = not writes or await self.recheck({path for path, _ in writes}, timeout_seconds)
        return CheckedValues(self.hidden, await self.find_restricted(writes), request.include_restricted, is_live)

    async def find_restricted(self, writes: Sequence[Location]) -> set[Location]:
        """Return the writes whose values are for admins only. See `zkbridge.features.history.past_access`."""
        if not writes:
            return set()
        tree = self._tree
        czxids = {path: znode.czxid for path in with_ancestors(path for path, _ in writes) if (znode := tree.get(path))}
        unreadable = frozenset(path for path in czxids if path in tree.unreadable)
        access = await self._history.read_access(ReadAccess([*writes], unreadable, czxids))
        return {write for write, is_restricted in zip(writes, access.is_restricted, strict=True) if is_restricted}


class HistoryCommands:
    def __init__(self, history: ChangeQueries, access: ValueAccess) -> None:
        self._history = history
        self._access = access
        self._hidden = access.hidden

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.HISTORY_READ, self.read)
        dispatcher.register(calls.HISTORY_SUBTREE, self.subtree)
        dispatcher.register(calls.HISTORY_DIFF, self.differences)

    async def read(self, request: ReadHistory) -> History:
        validate_recorded_path(request.path)
        first_ms, last_ms = (int(min(max(ms, 0.0), 1e15)) for ms in (request.since, request.until))
        session_id = re.fullmatch("(?:session )?(0x[0-9a-f]{1,16})", request.author.lower())
        session = session_id[1] if session_id else request.session
        query = ReadChanges(
            path=request.path,
            recursive=request.recursive,
            kind=request.kind,
            text=request.text,
            readable=request.readable,
            first_ms=first_ms,
            last_ms=last_ms,
            before=await find_before(self._history, request.before),
            limit=request.limit,
            latest=request.latest,
            include_gaps=request.gaps,
            include_ephemerals=request.ephemerals,
            include_routine=request.routine,
            author="" if session_id else request.author,
            session=parse_session_id(session) if session else 0,
            include_owners=request.owners,
            include_data=request.data,
            include_previous=request.data and request.previous,
            include_archive=request.include_archive,
            sync=request.sync,
        )
        changes: list[PastChange] = []
        if request.after:
            after, changes = await resume_after(self._history, query, request.after)
            query = msgspec.structs.replace(query, after=after)
        result = await self._history.read(query)
        if not request.data:
            rows = [msgspec.structs.replace(row, data=None, missing="") for row in result.rows]
            result = msgspec.structs.replace(result, rows=rows)
        # Hidden paths are filtered out after the query, so that they behave exactly like paths that do not exist.
        rows = [row for row in result.rows if row.kind == "gap" or not self._hidden.hides(join(row.parent, row.name))]
        previous = {location: row for location, row in result.previous.items() if not self._hidden.hides(location[0])}
        writes = [locate_row(row) for row in (*rows, *previous.values()) if row.data is not None]
        values = await self._access.check(request, writes, ACL_CHECK_TIMEOUT_SECONDS)
        for row in rows:
            is_write = row.kind in ("created", "data")
            change = to_past_change(row, values.get_missing_reason(locate_row(row), row.missing) if is_write else "")
            if is_write and (earlier := previous.get(locate_row(row))):
                reason = values.get_missing_reason(locate_row(earlier), earlier.missing)
                version = None if earlier.version == -1 else earlier.version
                change = msgspec.structs.replace(
                    change, previous=PreviousValue(version, None if reason else earlier.data, reason)
                )
            client = result.clients.get(row.session, "")
            is_archived = 0 < row.zxid <= result.horizon_zxid
            is_own = row.session in result.own_sessions
            if (row.zxid, row.number) in result.owners:
                owner, cause = result.owners[row.zxid, row.number]
                change = msgspec.structs.replace(change, owner=format_hex(owner), removal_cause=cause)
            changes.append(msgspec.structs.replace(change, client=client, is_archived=is_archived, via_zooscope=is_own))
        return History(
            changes[-request.limit :] if request.latest else changes[: request.limit],
            hex(result.horizon_zxid),
            result.until_ms,
            result.routine_count,
            restricted=values.restricted_paths,
        )

    async def subtree(self, request: ReadPastSubtree) -> PastSubtreePage:
        validate_recorded_path(request.path)
        before = await find_before(self._history, request.before)
        if before is None:
            raise CommandError("bad-request", "'before' must be the id or zxid of a change.")
        result = await self._history.read_subtree(
            ReadSubtree(
                request.path,
                before,
                request.after,
                depth=request.depth,
                include_archive=request.include_archive,
                only=request.only,
                points=[point for point in request.points if covers(request.path, point.path)],
                include_data=request.data and not request.acls_only,
            )
        )
        if result.is_incomplete and not request.include_archive:
            message = "This state is older than the complete history."
            hint = (
                "Choose a later time. For an earlier time, only rare changes are kept. You can revert or restore "
                "those changes, but not read the whole subtree."
            )
            raise CommandError("no-recording", message, hint)
        if ancestor := result.unreadable_ancestor:
            message = (
                f"This state is unknown, because Zooscope could not read {abbreviate_path(ancestor)} at that time."
            )
            hint = (
                "The znode's history shows when it was unreadable. Choose a time before or after that period. If the "
                "history does not show when the period began, an upgrade may have erased the earlier changes: see "
                "'zooscope docs upgrades'."
            )
            raise CommandError("no-recording", message, hint)
        znodes = [znode for znode in result.znodes if not self._hidden.hides(znode.path)]
        if result.before == before and names_change(request.before) and not request.points:
            znodes = await self._mark_missed_writes(request.path, before, znodes)
        if request.acls_only:
            znodes = [msgspec.structs.replace(znode, length=0, missing="") for znode in znodes]
            values = CheckedValues(self._hidden, (), include_restricted=False, is_live=True)
        else:
            values = await self._check_values(request, znodes)
        entries = [self._build_entry(znode, values) for znode in znodes]
        uncertain_acls = {
            znode.path: list(decode_acl_json(znode.uncertain_acl))
            for znode, entry in zip(znodes, entries, strict=True)
            if znode.uncertain_acl
            and not (result.is_incomplete or entry.unreadable or znode.location in values.restricted)
        }
        missed_writes = [
            (znode.zxid, znode.number)
            for znode, entry in zip(znodes, entries, strict=True)
            if entry.missing_reason in ("overwritten", "dropped") and znode.version and znode.kind != "ephemeral"
        ]
        return PastSubtreePage(
            entries,
            format_position(*result.before),
            result.znodes[-1].path if result.has_more else "",
            is_incomplete=result.is_incomplete,
            uncertain_acls=uncertain_acls,
            before_missed_write=format_position(*min(result.before, *missed_writes)) if missed_writes else "",
            recreated=sorted({znode.path for znode in znodes}.intersection(result.recreated)),
            restricted=values.restricted_paths,
        )

    async def _mark_missed_writes(self, path: Path, before: Position, znodes: list[PastZnode]) -> list[PastZnode]:
        """Remove the values that were replaced unseen, just before the transaction at ``before``.

        For example, a watch has shown versions 0 and 2 of a znode. Just before version 2, it had version 1.
        """
        zxid, number = before
        query = ReadChanges(path, recursive=True, kind="data", after=(zxid, number - 1), before=(zxid, GAP_NUMBER))
        page = await self._history.read(msgspec.structs.replace(query, limit=MAX_TRANSACTION_ROWS, include_data=False))
        # After a gap, the restore goes back to the start of that gap, and says so.
        writes = {join(row.parent, row.name): row for row in reversed(page.rows) if not row.since_ms}

        def mark(znode: PastZnode) -> PastZnode:
            row = writes.get(znode.path)
            if row is None or znode.missing or not 0 <= znode.version < row.version - 1:
                return znode
            return msgspec.structs.replace(
                znode, zxid=row.zxid, number=row.number, version=row.version - 1, data=None, missing="overwritten"
            )

        return list(map(mark, znodes))

    async def differences(self, request: protocol.ReadDiff) -> DiffPage:
        validate_recorded_path(request.path)
        if not 0 <= request.since <= request.until <= 1e15:
            raise CommandError("bad-request", "The start time must be before the end time.")
        query = ReadDifferences(request.path, int(request.since), int(request.until), request.after)
        result = await self._history.read_differences(query)
        if request.since < result.since_ms:
            message = "The start time is before the beginning of the history."
            raise CommandError("bad-request", message, "Choose a later start time.")
        pairs: list[tuple[Path, PastZnode | None, PastZnode | None]] = []
        for old, new in result.pairs:
            znode = old or new
            if znode is not None and not self._hidden.hides(znode.path) and not _is_recorded_again(old, new):
                pairs.append((znode.path, old, new))
        values = await self._check_values(request, (side for _, old, new in pairs for side in (old, new) if side))

        diffs = []
        for path, old, new in pairs:
            old_entry = None if old is None else self._build_entry(old, values)
            new_entry = None if new is None else self._build_entry(new, values)
            diffs.append(ZnodeDiff(path, old_entry, new_entry))
        gaps = [(float(first_ms), float(last_ms)) for first_ms, last_ms in result.gaps]
        cursor = next((znode.path for znode in result.pairs[-1] if znode is not None), "") if result.has_more else ""
        return DiffPage(diffs, gaps, cursor, unknown=result.unknown, restricted=values.restricted_paths)

    async def _check_values(self, request: ReadValues, znodes: Iterable[PastZnode]) -> CheckedValues:
        """Recheck read access to the znodes, and raise `CommandError` if that is not possible."""
        writes = [znode.location for znode in znodes if not znode.missing]
        values = await self._access.check(request, writes, SUBTREE_ACL_CHECK_TIMEOUT_SECONDS)
        if not values.is_live:
            message = "Zooscope cannot verify its read access to these znodes right now."
            raise CommandError("not-live", message, "Try again when Zooscope has reconnected.")
        return values

    def _build_entry(self, znode: PastZnode, values: CheckedValues) -> SubtreeEntry:
        path = znode.path
        data = znode.data
        is_ephemeral = znode.kind == "ephemeral"
        is_ttl_unknown = znode.kind == "ttl" and not znode.ttl_ms
        missing_reason = values.get_missing_reason(znode.location, znode.missing)
        is_withheld = bool(missing_reason) or znode.length > MAX_DATA_BYTES
        # For restricted data, report the ACL as unknown. The recorded ACL is older than the ACL that made the znode
        # unreadable, so restoring it could publish the data.
        is_acl_known = znode.acl and znode.location not in values.restricted
        acl = list(decode_acl_json(znode.acl) if is_acl_known else UNKNOWN_ACL)
        return SubtreeEntry(
            path,
            "persistent" if znode.kind == "" or is_ttl_unknown else znode.kind,
            znode.version,
            -1,  # The ACL version is not known.
            "",  # The czxid is not known.
            format_hex(znode.zxid),
            length=0 if is_withheld or data is not None else znode.length,
            owner=format_hex(znode.owner) if is_ephemeral else "",
            ttl=znode.ttl_ms,
            data=None if is_withheld else data,
            acl=None if is_withheld else acl,
            unreadable=is_withheld,
            sequence_counter=0 if is_withheld else znode.sequence_counter,
            missing_reason=missing_reason,
            pzxid=format_hex(znode.last_numbered_zxid) if znode.last_numbered_zxid and not is_withheld else "",
            mtime=znode.mtime_ms,
        )


def _is_recorded_again(old: PastZnode | None, new: PastZnode | None) -> bool:
    """Return whether two rows describe the same write, because the znode was recorded again when access returned."""
    if old is None or new is None or old.location == new.location:
        return False
    has_other_acl = old.acl != new.acl and all(acl and HIDDEN_DIGEST_JSON not in acl for acl in (old.acl, new.acl))
    # A server's own znodes have no mtime, so their rows have the time at which they were recorded.
    has_same_mtime = old.mtime_ms == new.mtime_ms or old.path == "/" or covers(SYSTEM_PATH, old.path)
    return not has_other_acl and has_same_mtime and (old.version, old.data) == (new.version, new.data)


def to_past_change(row: Row, missing_reason: MissingDataReason) -> PastChange:
    """Convert a database row to a protocol message. The value is omitted if there is a ``missing_reason``."""
    is_gap = row.kind == "gap"
    path = join(row.parent, row.name) if row.name else "/"
    has_own_acl = row.acl and (row.kind == "acl" or row.aversion <= 0)
    return PastChange(
        id=format_change_id(row),
        zxid=format_hex(row.zxid),
        at=row.time_ms,
        kind=row.kind,
        path="" if is_gap else path,
        session=format_hex(row.session) if row.session else "",
        author=row.author,
        version=None if row.version == -1 else row.version,
        writes=row.writes,
        is_zxid_exact=row.is_exact,
        data=None if missing_reason else row.data,
        missing_reason=missing_reason,
        acl=list(decode_acl_json(row.acl)) if has_own_acl else None,
        since=row.since_ms if is_gap or 0 < row.since_ms < row.time_ms else None,
        access=row.access,
    )


def validate_recorded_path(path: Path) -> None:
    validate_path(path)
    if not is_recordable(path):
        raise CommandError("too-large", f"The history omits paths of more than {MAX_RECORDED_PATH_BYTES:,} bytes.")
