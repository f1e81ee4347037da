"""Records what the bridge hears, by means of the history process, and reads it back."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import socket
import subprocess
import sys
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Sequence

import msgspec

from zkbridge.history import messages
from zkbridge.history.backfill import ValueSource, fetch_values, with_value
from zkbridge.history.messages import (
    FOUND,
    Add,
    AddedUp,
    AddUp,
    Compare,
    Differences,
    Failed,
    Fill,
    Found,
    FoundSessions,
    Listed,
    Opened,
    PastDirectory,
    PastLog,
    PastSpan,
    PastSubtree,
    QueryFailed,
    Read,
    ReadDifferences,
    ReadDirectory,
    ReadLog,
    ReadPending,
    ReadSessions,
    ReadSpan,
    ReadSubtree,
    Row,
    Rule,
    Ruled,
    Setup,
    Turn,
)
from zkbridge.history.values import MAX_INLINE_BYTES
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex, parse_hex
from zkbridge.model.transactions import AclState, Transaction, TransactionGap
from zkbridge.model.znode import TTL_OWNER, PackedZnode, join, kind_of, name_of, pack, parent_of, unpack
from zkbridge.protocol.base import CommandError, Ms, Path, Problem
from zkbridge.protocol.editing import HIDDEN_DIGEST_SUFFIX, OPEN_ACL, AclEntry
from zkbridge.protocol.znodes import Change, MissingValue
from zkbridge.sessions.registry import OWN_SESSION_NAME
from zkbridge.zookeeper.session import ZooKeeperError

PERIOD = 0.5
"""Seconds between two writes."""

STILL = 30.0
"""Seconds after which the history is told that nothing has changed."""

AGAIN = 10.0
"""Seconds until the next attempt, if the history could not be used."""

END = 0.5
"""Seconds that ending may take."""

PATIENCE = 8.0
"""Seconds that a person waits for an answer."""

RESUMING = 20.0
"""Seconds after a start in which the history may open, and then the leader may tell what happened before."""

LONG = 60.0
"""Seconds that the first part of a large subtree may take."""

MOST = 64_000_000
"""Bytes that may wait. Beyond that the disk is too slow, and rows are dropped: the history then has a gap."""

# Beyond this backlog, large values are dropped but their rows are still recorded.
MAX_PENDING_VALUE_BYTES = 48_000_000

EACH = 300
"""Bytes of a row besides its data, about."""

PART, PART_SIZE = 2_000, 1_000_000
"""Znodes, and bytes, that are sent at once while the whole tree is compared."""

MOST_TURNS = 20_000
"""Beginnings and ends of sessions that may wait. More are not recorded."""

PEOPLE = 10_000
"""Changes by people whose names are remembered."""

SHARE = 0.7
"""The part of the allowed size that changes may have. `zkbridge.history.frame_recorder` has the rest."""

CODE = "not-recorded"
ENDED = "the history process exited (see the Zooscope log)"
HINT = "Check the history directory and its free disk space. Zooscope retries automatically."

logger = logging.getLogger(__name__)


class Kept(msgspec.Struct, frozen=True):
    """Where the history of a cluster is. It is not kept if ``size`` (bytes) is 0 or if there is no ``folder``."""

    folder: str = ""
    size: int = 0
    days: int = 30

    def __bool__(self) -> bool:
        return bool(self.folder and self.size)


class _Ended(Exception):
    """The history process has ended; the text says why."""


class Recorder:
    """Give it all changes, and `run` it. ``known``: until when all changes were heard (ms). ``name``: what a session is
    called, or ''. ``tell`` is told why nothing can be recorded, and None when that is over. ``handled`` waits until all
    changes whose events have come were given here.

    ``leader_tells``: whether the leader tells its transactions now. They say more than watches, so only these are
    recorded then. What the leader tells later of a time without it replaces what watches told.
    ``client``: the address of a session's client, and the person who asked for its end; each can be ''.
    ``place``: how far the leader has told, for `earlier` after a restart.
    """

    def __init__(
        self,
        kept: Kept,
        tree: Tree,
        values: ValueSource,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        known: Callable[[], Ms],
        name: Callable[[str], str],
        tell: Callable[[Problem | None], None],
        handled: Callable[[], Awaitable[None]],
        leader_tells: Callable[[], bool] = lambda: False,
        client: Callable[[int], tuple[str, str]] = lambda session: ("", ""),
        place: Callable[[], bytes] = lambda: b"",
    ) -> None:
        self._kept, self._tree, self._hidden = kept, tree, hidden
        self._clock, self._known, self._name, self._tell = clock, known, name, tell
        self._handled, self._leader_tells, self._client, self._place = handled, leader_tells, client, place
        self._values = values
        self._backfill_due = asyncio.Event()
        self._opened = asyncio.Event()
        self._earlier = Opened()
        """How far the leader had told in an earlier run."""
        self._awaited = 0.0
        """Until when the tree is not compared, because the leader may tell all differences (event loop's clock)."""
        self._dropped = False
        """Whether rows are missing until the tree has been compared."""
        self._leads, self._missed, self._last, self._anew = False, 0, 0, 0
        """Whether the last rows are the leader's; up to which zxid it will not tell what happened; the last one that it
        has told; and from which on its rows replace others."""
        self._since = self._until = 0
        """After which moment (ms) the leader has told everything, or will when it is heard again; and until when the
        history has everything."""
        self._ruled: Ruled | None = None
        """What the leader told of ACLs, and is still to be sent."""
        self._rows: list[Row] = []
        self._turns: list[Turn] = []
        self._number = 0
        self._people: dict[int, tuple[str, int]] = {}
        """Of changes by people: the name, and Zooscope's session then; by zxid."""
        self._ours = set[int]()
        """Zooscope's own sessions, by which people changed something."""
        self._due = True
        """The tree must be compared with the history."""
        self._complete = False
        """The history has everything until now."""
        self.compared = asyncio.Event()
        """Whether it has all that was there when Zooscope came."""
        self._writer: asyncio.StreamWriter | None = None
        self._asked: deque[tuple[asyncio.Future[messages.Answer | None], int]] = deque()
        self._asked_long: deque[tuple[asyncio.Future[messages.Answer | None], int]] = deque()
        """Questions without an answer yet, and the bytes of their rows; those of `messages.LONG` apart."""
        self._waiting = self._owed = 0
        """Bytes of rows that are still to be sent, and of those that are sent and not answered."""
        self._problem: Problem | None = None

    # What is heard

    def by(self, who: str, zxid: int, session: int) -> None:
        """A person changed something through Zooscope, whose session it was."""
        if self._kept and session not in self._ours:
            self._ours.add(session)
            # Its changes have the names of people. It is known by its own name, too, once it is gone.
            self._turns.append(Turn(session, zxid, 0, False, name=OWN_SESSION_NAME))
        self._people[zxid] = who, session
        if len(self._people) > PEOPLE:
            del self._people[next(iter(self._people))]

    def is_own_session(self, session: int) -> bool:
        """Return whether users made changes through this session since the bridge started."""
        return session in self._ours

    def on_transactions(
        self,
        heard: Iterable[Transaction | TransactionGap],
        chroot: Path,
        may_read: Callable[[tuple[AclEntry, ...]], bool],
    ) -> None:
        """The leader told these, whose paths have the ``chroot``. ``may_read``: whether an ACL lets Zooscope read."""
        for one in heard:
            if isinstance(one, TransactionGap):
                self._missed = self._last = one.until_zxid
                self._awaited = 0.0
                if one.after_zxid == one.until_zxid:  # the leader continues where the history of an earlier run ends
                    self._due, self._complete, self._since = False, True, self._earlier.since
                else:
                    self._since = int(self._clock())
                if one.is_restore:
                    self._rewind(one.until_zxid)
                if one.custom_acls is not None:
                    owners = one.owners or {}
                    rules = {
                        path[len(chroot) :] or "/": _rule(one.custom_acls.get(path, _USUAL), owners.get(path, 0))
                        for path in one.custom_acls.keys() | owners.keys()
                    }
                    self._ruled = Ruled(one.until_zxid, int(self._clock()), rules)
                continue
            self._lead()
            self._last = one.zxid
            if one.closes_session or one.opened_timeout_ms is not None:
                self._turn(one)
            for number, write in enumerate(one.writes):
                path = write.path[len(chroot) :] or "/"
                row = Row(
                    one.zxid,
                    number,
                    int(one.at),
                    write.kind,
                    parent_of(path),
                    name_of(path),
                    version=write.version,
                    session=one.session,
                    readable=None if write.acl is None else may_read(write.acl),
                    data=write.data,
                    acl="" if write.acl is None else _acl(write.acl),
                    znode_kind=write.znode_kind,
                    ttl=write.ttl_ms,
                )
                if write.is_data_unknown:
                    row = msgspec.structs.replace(row, missing=self._explain_unread(path), size=max(write.length, 0))
                self._take(row)
        self._lead()

    def _explain_unread(self, path: Path) -> MissingValue:
        """Return why the learner withheld a value."""
        if self._hidden.redacts(path):
            return "was-redacted"
        # The learner also withholds values whose ACL it cannot evaluate, such as ip: entries. The server decides those.
        return "was-unreadable" if path in self._tree.unreadable else "pending"

    def _lead(self) -> None:
        """The leader is heard again. It tells everything after its last transaction, which replaces what watches told
        meanwhile."""
        if self._leads:
            return
        first = self._last + 1
        self._leads, self._anew = True, min(self._anew or first, first)
        self._rows = [row for row in self._rows if row.zxid < first]
        self._turns = [turn for turn in self._turns if turn.zxid < first]
        if self._until > self._since:  # watches missed something, but nothing of what the leader tells was lost
            self._due, self._complete = False, True

    def on_changes(self, changes: Sequence[Change]) -> None:
        """The mirror has these changes, and the tree includes them."""
        leader_tells = self._leader_tells()
        self._leads = self._leads and leader_tells
        for gap in changes:
            if gap.kind == "gap" and 0 < parse_hex(gap.until) < parse_hex(gap.zxid):
                self._rewind(parse_hex(gap.until))
            elif gap.kind == "gap" and not leader_tells:
                self._due, self._complete = True, False  # the log has no room for all differences
        if self._due:  # the comparison finds them
            return
        for change in changes:
            zxid = parse_hex(change.zxid)
            told = self._missed < zxid and (leader_tells or zxid <= self._last)
            if not told and change.kind not in ("children", "gap"):
                self._number = (self._number + 1) % FOUND
                self._take(self._row(change))

    def _turn(self, one: Transaction) -> None:
        """A session begins or ends."""
        if not self._kept or len(self._turns) == MOST_TURNS:
            return
        client, by = self._client(one.session) if one.closes_session else ("", "")
        name = self._name(format_hex(one.session)) if one.closes_session else ""
        turn = Turn(
            one.session,
            one.zxid,
            int(one.at),
            one.closes_session,
            one.is_expiry,
            one.opened_timeout_ms or 0,
            name,
            client,
            by,
        )
        self._turns.append(turn)

    def _rewind(self, zxid: int) -> None:
        """The ensemble was restored from a backup, and has lost what came after ``zxid``."""
        self._rows, self._turns, self._anew = [], [], zxid + 1
        self._due, self._complete, self._since = True, False, int(self._clock())

    def _take(self, row: Row) -> None:
        if not self._kept:
            return
        size = len(row.data or b"")
        if size > MAX_INLINE_BYTES and self._waiting + self._owed + size > MAX_PENDING_VALUE_BYTES:
            row = msgspec.structs.replace(row, data=None, missing="dropped", size=size)
        if row.missing in ("pending", "dropped"):
            self._backfill_due.set()
        self._waiting += EACH + len(row.data or b"")
        if self._waiting + self._owed < MOST:
            self._rows.append(row)
        else:
            self._due, self._complete, self._dropped, self._since = True, False, True, int(self._clock())

    def _row(self, change: Change) -> Row:
        """Build the row for a change that a watch reported."""
        zxid = parse_hex(change.zxid)
        kind = change.kind
        assert kind != "children" and kind != "gap"
        is_write = kind in ("created", "data")
        znode = self._values.get_complete(change.path)
        readable = None
        stamp = 0
        size = -1
        if znode is not None:
            if kind == "acl" or znode.mzxid == zxid:
                readable = not znode.is_unreadable
            if is_write and znode.mzxid == zxid:
                stamp = znode.mtime
                size = znode.data_length
            elif kind == "created" and znode.czxid == zxid:
                stamp = znode.ctime
        row = Row(
            zxid,
            self._number,
            int(change.at),
            kind,
            parent_of(change.path),
            name_of(change.path),
            version=-1 if change.version is None else change.version,
            writes=change.writes,
            session=parse_hex(change.owner) if kind == "created" else 0,
            sure=change.certain,
            readable=readable,
            # Servers tell clients that containers and TTL znodes are persistent.
            znode_kind="ephemeral" if kind == "created" and parse_hex(change.owner) else "",
            size=size,
            stamp=stamp,
        )
        if not is_write:
            return row
        is_same_write = znode is not None and (znode.mzxid == zxid or znode.is_unreadable)
        return with_value(row, znode if is_same_write else None, self._hidden)

    async def earlier(self) -> Opened:
        """How far the leader had told in earlier runs. The history has everything until then. The place is empty if
        this is not known."""
        if self._kept:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(RESUMING):
                    await self._opened.wait()
        if self._earlier.place:
            self._awaited = asyncio.get_running_loop().time() + RESUMING
        return self._earlier

    # What is asked

    async def read(self, wanted: Read) -> Found:
        """Rows of the history, with everything that was heard until now. Raise `CommandError`."""
        found = await self._answer(wanted, PATIENCE)
        assert isinstance(found, Found)
        # The name of who made a change comes after the change itself.
        rows = [self._named(row) for row in found.rows]
        # The history has the address of a client once its session has ended.
        there = {session: self._client(session)[0] for session in {row.session for row in rows} - found.clients.keys()}
        clients = found.clients | {session: client for session, client in there.items() if client}
        return msgspec.structs.replace(found, rows=rows, clients=clients)

    async def read_subtree(self, wanted: ReadSubtree) -> PastSubtree:
        """Znodes as they were. Raise `CommandError`."""
        found = await self._answer(wanted, LONG)
        assert isinstance(found, PastSubtree)
        return found

    async def read_directory(self, wanted: ReadDirectory) -> PastDirectory:
        """A znode and some of its children as they were. Raise `CommandError`."""
        found = await self._answer(wanted, PATIENCE)
        assert isinstance(found, PastDirectory)
        return found

    async def read_log(self, wanted: ReadLog) -> PastLog:
        """The last changes at a moment. Raise `CommandError`."""
        found = await self._answer(wanted, PATIENCE)
        assert isinstance(found, PastLog)
        log = [msgspec.structs.replace(one, row=self._named(one.row)) for one in found.log]
        return msgspec.structs.replace(found, log=log)

    async def read_differences(self, wanted: ReadDifferences) -> Differences:
        """Znodes that were others at a second moment. Raise `CommandError`."""
        found = await self._answer(wanted, LONG)
        assert isinstance(found, Differences)
        return found

    async def add_up(self, wanted: AddUp) -> AddedUp:
        """Where was written, and how much. Raise `CommandError`."""
        found = await self._answer(wanted, LONG)
        assert isinstance(found, AddedUp)
        return found

    async def read_sessions(self, wanted: ReadSessions) -> FoundSessions:
        """Who wrote, and how much. Raise `CommandError`."""
        found = await self._answer(wanted, LONG)
        assert isinstance(found, FoundSessions)
        return found

    async def read_protection(self, query: messages.ReadProtection) -> messages.Protection:
        """Return which recorded znodes were unreadable. Raise `CommandError`."""
        protection = await self._answer(query, PATIENCE)
        assert isinstance(protection, messages.Protection)
        return protection

    async def read_span(self, wanted: ReadSpan) -> PastSpan:
        """The whole tree as it was, and the changes after that. Raise `CommandError`."""
        found = await self._answer(wanted, LONG)
        assert isinstance(found, PastSpan)
        tree, rows = ([self._named(row) for row in part] for part in (found.tree, found.rows))
        return msgspec.structs.replace(found, tree=tree, rows=rows)

    async def _answer(self, question: messages.Question, patience: float) -> messages.Answer:
        if not self._kept:
            words = "History is disabled."
            raise CommandError("no-recording", words, "An administrator can enable it with 'history_size_mb'.")
        try:
            async with asyncio.timeout(patience):
                self._flush()
                answer = await self._ask(question)
        except (TimeoutError, _Ended):
            problem = self._problem or Problem(CODE, "The history is not responding.", "Try again in a few seconds.")
            raise CommandError(problem.code, problem.message, problem.hint) from None
        if isinstance(answer, QueryFailed):
            message = f"The history query failed: {answer.reason}."
            raise CommandError("failed", message, "Try a smaller subtree or a shorter time range.")
        return answer

    def _named(self, row: Row) -> Row:
        """With the name of who made the change, as far as it is known now."""
        who, session = self._people.get(row.zxid, ("", row.session))
        who = who or row.who or (self._name(format_hex(session)) if session else "")
        return (
            row if (who, session) == (row.who, row.session) else msgspec.structs.replace(row, who=who, session=session)
        )

    # The process

    async def run(self) -> None:
        """Record until cancelled. What cannot be recorded is told, and tried again."""
        while self._kept:
            try:
                await self._record()
            except (_Ended, OSError) as ended:
                self._fail(str(ended))
            except Exception:
                logger.exception("history recording failed")
                self._fail(ENDED)
            await asyncio.sleep(AGAIN)
        await asyncio.Event().wait()

    async def _record(self) -> None:
        """Start the process, and send it what is heard until it ends. Raise `_Ended` then."""
        reader, writer = await asyncio.open_connection(sock=_started())
        self._writer, hidden = writer, self._hidden
        size = int(self._kept.size * SHARE)
        opened = self._send(Setup(self._kept.folder, size, self._kept.days, hidden.hidden, hidden.redacted))
        tasks = [asyncio.create_task(work) for work in (self._hear(reader), self._telling(opened), self._backfill())]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await self._end(reader, writer)

    async def _telling(self, opened: asyncio.Future[messages.Answer | None]) -> None:
        answer = await opened
        if isinstance(answer, Opened) and not self._opened.is_set():
            self._earlier = answer
            self._opened.set()
        comparing = asyncio.create_task(self._comparing())
        try:
            told = self._clock()
            while not comparing.done():
                await asyncio.sleep(PERIOD)
                if self._rows or self._turns or self._anew or not 0 <= self._clock() - told < STILL * 1000:
                    told = self._clock()
                    self._flush()
            comparing.result()
        finally:
            comparing.cancel()

    def _flush(self) -> None:
        """Send what was heard. Nobody waits for the answer."""
        until, place = (int(self._known()), self._place()) if self._complete else (0, None)
        if self._dropped or self._ruled is not None:  # the leader must send a snapshot to a bridge that begins here
            place = b""
        self._until = until or self._until
        add = Add([self._named(row) for row in self._rows], until, self._anew, self._turns, place, self._since)
        weight, self._rows, self._turns, self._waiting, self._anew = self._waiting, [], [], 0, 0
        self._send(add, weight)

    async def _backfill(self) -> None:
        """Complete rows that lack their values; see `zkbridge.history.backfill`."""
        self._backfill_due.set()  # An earlier process may have left pending rows.
        while True:
            await self._backfill_due.wait()
            self._backfill_due.clear()
            try:
                while await self._backfill_page():
                    pass
            except (ZooKeeperError, TimeoutError):
                self._backfill_due.set()
            await asyncio.sleep(PERIOD)

    async def _backfill_page(self) -> bool:
        """Return False if there was nothing to do."""
        if self._due:  # The tree may be empty, or from an ensemble that was restored from a backup.
            self._backfill_due.set()
            return False
        self._flush()
        pending = await self._ask(ReadPending())
        if not isinstance(pending, Found):
            self._backfill_due.set()
            return False
        if pending.rows:
            await self._ask(Fill(await fetch_values(pending.rows, self._tree, self._values, self._hidden)))
        return bool(pending.rows)

    async def _comparing(self) -> None:
        while True:
            if self._due and self._tree.readings and asyncio.get_running_loop().time() > self._awaited:
                await self._compare()
                self.compared.set()
            elif not self._due and self._tree.readings and self._last >= self._tree.zxid:
                self.compared.set()  # by the leader's transactions since the earlier run
            if self._ruled is not None and not self._due:  # its znodes are in the history now
                ruled, self._ruled = self._ruled, None
                await self._ask(ruled)
            if self._problem is not None:  # only now: a disk may have no room for what a comparison finds
                logger.info("history recording resumed")
                self._problem = None
                self._tell(None)
            await asyncio.sleep(PERIOD)

    async def _compare(self) -> None:
        """Send the whole tree. It may change meanwhile: the process knows these changes too, by their zxids."""
        self._due = False
        self._flush()
        tree, now = self._tree, Compare(self._tree.zxid, int(self._known()))
        root = tree.get("/")
        part: dict[str, PackedZnode] = {"/": pack(root)} if root is not None else {}
        size, first = 0, True
        for parent in tree.parents():
            prefix = join(parent, "")
            for name, packed in list(tree.children(parent).items()):
                part[prefix + name] = packed
                size += len(packed)
                if len(part) >= PART or size > PART_SIZE:
                    await self._ask(self._listed(part, first=first))
                    part, size, first = {}, 0, False
        await self._ask(self._listed(part, first=first))
        # The tree can have a write already whose event still waits. The process must know both to count it once.
        await self._handled()
        self._flush()
        if self._complete:  # the leader is heard again, and tells everything that was missing
            return
        compared = self._send(now)
        # What is sent from here on comes after the comparison, so nothing is missing before it. A bridge that is killed
        # before the answer must not leave changes that seem to belong to the next gap.
        self._complete = not self._due
        self._dropped = self._dropped and self._due
        if await compared is None:
            raise _Ended(ENDED)
        self._backfill_due.set()

    def _listed(self, part: dict[str, PackedZnode], *, first: bool) -> Listed:
        redacted = frozenset(filter(self._hidden.redacts, part)) if self._hidden.redacted else frozenset[str]()
        part |= {path: _without_data(part[path]) for path in redacted}
        locked = self._tree.unreadable
        return Listed(part, frozenset(path for path in part if path in locked), self._tree.kinds, first, redacted)

    async def _ask(self, question: messages.Question) -> messages.Answer:
        answer = await self._send(question)
        if answer is None:
            raise _Ended(ENDED)
        return answer

    def _send(self, question: messages.Question, weight: int = 0) -> asyncio.Future[messages.Answer | None]:
        """The future is None if there is no answer."""
        answered: asyncio.Future[messages.Answer | None] = asyncio.get_running_loop().create_future()
        if self._writer is None or self._writer.is_closing():
            answered.set_result(None)
            return answered
        self._writer.write(messages.packed(question))
        (self._asked_long if isinstance(question, messages.LONG) else self._asked).append((answered, weight))
        self._owed += weight
        return answered

    async def _hear(self, reader: asyncio.StreamReader) -> None:
        while True:
            try:
                length = int.from_bytes(await reader.readexactly(messages.LENGTH), "big")
                answer = messages.answers.decode(await reader.readexactly(length))
            except (asyncio.IncompleteReadError, ConnectionError):
                raise _Ended(ENDED) from None
            if isinstance(answer, Failed):
                raise _Ended(answer.why)
            is_long = (
                answer.is_long if isinstance(answer, QueryFailed) else isinstance(answer, messages.ANSWERS_TO_LONG)
            )
            asked = self._asked_long if is_long else self._asked
            answered, weight = asked.popleft()
            self._owed -= weight
            if not answered.done():
                answered.set_result(answer)

    async def _end(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """The process writes what it has, and ends by itself. Wait for that, but not for long."""
        self._flush()
        self._writer, self._rows, self._turns, self._waiting, self._owed = None, [], [], 0, 0
        self._due, self._complete, self._since = True, False, int(self._clock())
        for answered, _ in (*self._asked, *self._asked_long):
            if not answered.done():
                answered.set_result(None)
        self._asked.clear()
        self._asked_long.clear()
        with contextlib.suppress(OSError, TimeoutError):
            writer.write_eof()
            async with asyncio.timeout(END):
                await reader.read()
        writer.close()

    def _fail(self, why: str) -> None:
        words = f"Changes are not being recorded: {why}."
        if self._problem is None or self._problem.message != words:
            logger.warning("cannot record history in %s: %s", self._kept.folder, why)
            self._problem = Problem(CODE, words, HINT)
            self._tell(self._problem)


def _started() -> socket.socket:
    """Start the history process; the socket leads to it. It is not asyncio's child, which would be killed at our end
    while it still writes."""
    ours, theirs = socket.socketpair()
    with theirs:
        environment, end = {"PYTHONPATH": os.pathsep.join(path for path in sys.path if path)}, theirs.fileno()
        command = [sys.executable, "-m", "zkbridge.history.process"]
        subprocess.Popen(command, stdin=end, stdout=end, env=environment, start_new_session=True)
    return ours


def _acl(acl: Iterable[AclEntry]) -> str:
    return msgspec.json.encode(list(map(_masked, acl))).decode()


_USUAL = AclState(OPEN_ACL, 0)


def _rule(found: AclState, owner: int) -> Rule:
    if kind_of(owner) == "ttl":
        return Rule(_acl(found.acl), found.aversion, "ttl", owner & ~TTL_OWNER)
    return Rule(_acl(found.acl), found.aversion, "container" if owner else "", 0)


def _masked(ace: AclEntry) -> AclEntry:
    """Without the digest of a password, as servers show it."""
    if ace.scheme != "digest":
        return ace
    return msgspec.structs.replace(ace, id=ace.id.partition(":")[0] + HIDDEN_DIGEST_SUFFIX)


def _without_data(packed: PackedZnode) -> PackedZnode:
    return pack(msgspec.structs.replace(unpack(packed), data=b""))
