"""Keeps the tree equal to the ensemble.

Two sources can tell what changes: watches, and the ensemble's leader if Zooscope listens to it. One of them drives the
tree. `Mirror._hand_over` changes from watches to the leader, and `Mirror._read_again` back.

**Watches.** For each connection, it first sets a persistent recursive watch. Then it sends a sync, and reads the whole
tree (a walk). Events that come during the walk only mark what must be read again. When this has been read too, the new
tree replaces the old one in one step.

From then on, each event leads to a new read of the znodes that it concerns. The first read is sent at once. While there
are many events, they are collected, and there is at most one batch of reads in each `PERIOD`. If so many events wait
that a new walk is faster, there is a new walk.

ZooKeeper sends events and replies in one order, so a reply shows everything that was reported before it. Replies to an
older connection cannot arrive, because a connection ends all its requests before the next one begins.

**The leader** tells every transaction, so nothing is read again (`zkbridge.mirror.transactions`). It continues where
watches end: servers apply no transaction while they answer a read. So all events before a reply belong to transactions
up to its zxid, and all events after it to later ones.
"""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import Any

from zkbridge.mirror.batch import Batch, affected
from zkbridge.mirror.change_log import KEPT, ChangeLog, Entry
from zkbridge.mirror.reader import Reader
from zkbridge.mirror.reconcile import MOST, Backlog, Reconciler, found, rewound
from zkbridge.mirror.self_check import SelfCheck
from zkbridge.mirror.transactions import NEVER, Heard, Update
from zkbridge.mirror.tree import Difference, Tree
from zkbridge.mirror.unlisted import Revocation, UnlistedNames
from zkbridge.mirror.walk import Walk
from zkbridge.model.members import resolve_members
from zkbridge.model.observations import Member, MirrorOverhead, SessionStatus, WatchEvent, format_hex
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.model.znode import PackedZnode, Znode, name_of, pack, parent_of, unpack
from zkbridge.protocol.base import Ms, Problem
from zkbridge.protocol.clusters import DEFAULT_PREVIEW_BYTES
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.status import DATA_LOSS_CODES
from zkbridge.protocol.znodes import Change
from zkbridge.zookeeper.connection import CONNECTION_LOST
from zkbridge.zookeeper.diagnosis import moved_backwards_problem
from zkbridge.zookeeper.requests import (
    CONFIG_PATH,
    NO_AUTH,
    NO_NODE,
    UNIMPLEMENTED,
    AddWatch,
    ExistsRequest,
    GetConfigRequest,
    Sync,
)
from zkbridge.zookeeper.session import Session, build_session_status

log = logging.getLogger(__name__)

PERIOD = 0.02
"""Seconds between two batches, at least."""

WORTH = 8
"""Znodes that a walk reads in the time needed to follow one event."""

LATE: Ms = 500.0
"""ms that the tree may be behind and still be called live."""

LOOKS = 5
"""How often a second to check whether the tree is late."""

CHECKED = 1_000
"""Znodes that are checked before other work has its turn."""

PATIENCE = 1.0
"""Seconds that the leader may be away, or tell less than a server shows, until watches drive the tree again."""

# Few enough that watch events do not queue behind many large replies.
MAX_CONCURRENT_FETCHES = 8


class Mirror:
    """The listener of the session. ``on_changes`` and ``on_session`` are called in the event loop and must not block.
    After a gap there is a change of kind 'gap', and then the differences, with ``found``. ``preview``: bytes of each
    znode's data that are kept, one of `zkbridge.protocol.clusters.PREVIEWS`. ``parents``: znodes that may have hidden
    children (`zkbridge.model.hidden`).

    ``leader_tells`` says whether the leader tells its transactions now, which `hear` gets. ``may_read`` says whether an
    ACL certainly lets Zooscope read. ``on_protected`` is called when znodes have become unreadable."""

    def __init__(
        self,
        session: Session,
        tree: Tree,
        changes: ChangeLog,
        clock: Callable[[], Ms],
        *,
        preview: int = DEFAULT_PREVIEW_BYTES,
        parents: Container[str] = (),
        leader_tells: Callable[[], bool] = lambda: False,
        may_read: Callable[[tuple[AclEntry, ...]], bool] = lambda acl: True,
        on_changes: Callable[[list[Change]], None] = lambda changes: None,
        on_session: Callable[[SessionStatus], None] = lambda facts: None,
        on_protected: Callable[[Revocation], None] = lambda revocation: None,
    ) -> None:
        self.on_changes = on_changes
        self.on_session = on_session
        self.config: str | None = None
        """Text of /zookeeper/config, once it was read."""
        self.self_check = SelfCheck(tree)
        self._session, self._tree, self._log, self._clock = session, tree, changes, clock
        self._facts = SessionStatus("connecting", clock())
        self._parents = parents
        self._reconciler = Reconciler(parents)
        self._published = 0
        self._gap_since: Ms | None = None
        self._restored: Problem | None = None
        self._accepted = False
        """Whether the next whole tree may be older than the one that is shown."""
        self._walk: Walk | None = None
        self._reader = Reader(session, self._fine, preview, tree.get)
        self._batch: Batch | None = None
        self._complete: Mapping[str, PackedZnode] = {}
        self._backlog = Backlog()
        self._flushing: asyncio.Handle | None = None
        self._flushed = 0.0
        self._left = 0
        """Events that came while the last part of a walk was read."""
        self._told = 0.0
        self._due = False
        self._leader_tells, self._preview = leader_tells, preview
        self._unlisted = UnlistedNames(tree, may_read, partial(_call, on_protected))
        self._heard = Heard()
        self._following = False
        """Whether the leader drives the tree."""
        self._named = NEVER
        """What the server had shown when the leader was last found to keep up."""
        self._current = clock()
        """When that was."""
        self._misses = 0
        """How often it was looked in vain since then."""
        self._sought: list[tuple[int, Callable[[], None]]] = []
        """Functions to call when the tree that follows the leader has a zxid."""
        session.listener = self

    @property
    def facts(self) -> SessionStatus:
        """The current state of the session."""
        return self._facts

    @property
    def costs(self) -> MirrorOverhead:
        """What the mirror has cost the ensemble so far."""
        traffic, self_check = self._session.traffic, self.self_check
        found = self_check.checked, self_check.mismatches, self_check.last_mismatch
        return MirrorOverhead(traffic.watches, traffic.requests, traffic.received_bytes, *found)

    @property
    def members(self) -> tuple[Member, ...]:
        """The servers of the ensemble that are known."""
        return resolve_members(self.config, self._session.hosts.servers, secure=self._session.uses_tls)

    @property
    def live(self) -> bool:
        return self._session.connected and self._published == self._session.epoch

    @property
    def settled(self) -> bool:
        """Whether it is live, and the tree and the log have everything that was received."""
        if not self.live or self._walk is not None or self._batch is not None:
            return False
        return self._tree.zxid >= self._session.zxid if self._following else not self._backlog.waiting.events

    @property
    def known(self) -> Ms:
        """The tree includes everything that the server knew at this time."""
        if self._following:
            return self._current if self._misses else self._clock()
        moments = [self._clock() - self._session.latency_seconds * 1000]
        if self._gap_since is not None:
            moments.append(self._gap_since)
        for events in (self._batch.events if self._batch is not None else (), self._backlog.waiting.events):
            if events:
                moments.append(events[0].at)
        return min(moments)

    def may_read(self, acl: tuple[AclEntry, ...]) -> bool:
        """Return whether Zooscope is known to be allowed to read a znode with this ACL."""
        return self._unlisted.may_read(acl)

    async def read(self, path: str) -> tuple[Znode, bytes] | None:
        """`Reader.read`: one znode with all of its data, as it is now."""
        return await self._reader.read(path)

    def get_complete(self, path: str) -> Znode | None:
        """Return a znode from the tree. During ``on_changes``, it has its complete value if that was just read."""
        packed = self._complete.get(path)
        return self._tree.get(path) if packed is None else unpack(packed)

    async def fetch_complete(self, paths: Sequence[str]) -> dict[str, Znode | None]:
        """Read znodes with their complete values, after a sync. Raises like `Session.ask`."""
        await self.catch_up()
        znodes: dict[str, Znode | None] = {}
        for start in range(0, len(paths), MAX_CONCURRENT_FETCHES):
            group = paths[start : start + MAX_CONCURRENT_FETCHES]
            for path, result in zip(group, await asyncio.gather(*map(self.read, group)), strict=True):
                znodes[path] = None if result is None else result[0]
        return znodes

    async def catch_up(self, *paths: str) -> None:
        """Wait until the tree has everything that was acknowledged to any client before this call. Raises like
        `Session.ask`. For ``paths``, it also reads what no event reports; see `check`."""
        # A server sends the events of what it has applied before it answers a sync.
        if not self._session.read_only:
            await self._session.request(Sync(self._session.hosts.to_absolute("/")))
        if paths:
            await self.check(paths)
        await self.handled()

    async def handled(self) -> None:
        """Wait until the tree and the log have all changes whose events have come until now."""
        caught = asyncio.Event()
        self._once_known(caught.set)
        await caught.wait()

    async def check(self, paths: Collection[str]) -> bool:
        """`recheck` znodes that a user asked for by path. They are added even if their parent cannot be listed."""
        with self._unlisted.requesting(paths):
            return await self.recheck(paths)

    async def recheck(self, paths: Collection[str]) -> bool:
        """Reread znodes and their ancestors, because no event reports a changed ACL. Also reread changed child lists.

        Returns:
            False if the connection was not live all the time.
        """
        epoch, rest = self._session.epoch, iter(paths)
        while part := list(islice(rest, CHECKED)):
            # first these znodes, then the names of their new children, then these children
            for asked in (part, (), ()):
                answered = asyncio.Event()
                self.self_check.ask(asked, answered.set)
                if not self.live:
                    self.self_check.give_up()
                self._look()
                await answered.wait()
        return self.live and epoch == self._session.epoch

    def accept(self) -> bool:
        """Accept the current state of an ensemble that has lost changes. False if it has not lost any, as far as is
        known."""
        problem = self._session.problem
        if problem is None or problem.code not in DATA_LOSS_CODES:
            return False
        self._restored = None
        if not self.live:
            self._accepted, self._session.min_zxid = True, 0
        self._session.set_problem(None)
        return True

    async def run(self) -> None:
        """Compare the tree with the ensemble step by step, and report whether the tree is late. This never ends.
        `Session.run` does everything else."""
        while True:
            for _ in range(LOOKS):
                await asyncio.sleep(1.0 / LOOKS)
                self._oversee()
                self._tell()
            self.step()

    def step(self) -> None:
        """Read the next znodes again, and list children again if their number is in doubt."""
        self._due = True
        self._look()

    def _look(self) -> None:
        """Start the comparison that is due or was requested. If a batch is running, this is called again after it."""
        if not self.live or self._batch is not None or self._walk is not None:
            return
        if self._following:
            self._backlog.forget(self._session.zxid)
        batch = self.self_check.batch(due=self._due)
        self._due = False
        if batch is not None:
            self._read(batch)

    # ── the session's listener ──────────────────────────────────────────────

    def on_connected(self) -> None:
        session, root = self._session, self._session.hosts.to_absolute("/")
        self._named, self._misses = NEVER, 0
        if session.read_only:  # it has no leader
            self._leave()
        if not self._following:
            self._begin()
        session.send(AddWatch(root), self._expect(UNIMPLEMENTED))
        if session.hosts.chroot:
            session.send(AddWatch(CONFIG_PATH, recursive=False), self._expect(NO_NODE, NO_AUTH))
        self._read_config()
        if not session.read_only:  # a read-only server would refuse it, and answer out of order
            session.send(Sync(root), self._synced)
        self._tell()
        self._go_on(self._settle)

    def event(self, event: WatchEvent) -> None:
        if event.path in ("", CONFIG_PATH):
            self._read_config()
        if event.path and not self._following:
            event = self._unlisted.mask(event)
            self._backlog.add(event, self._session.zxid)
            if self._walk is not None:
                self._walk.changed(affected([event]))
            self._schedule()

    def on_disconnected(self, reason: str) -> None:
        if self._gap_since is None and not self._following:
            self._gap_since = self._session.last_received_at
        if self._batch is not None:
            _tell_all(self._batch.then)
        self._walk = self._batch = None
        self._reader.give_up()
        self.self_check.give_up()
        self._backlog.clear()
        if self._flushing is not None:
            self._flushing.cancel()
            self._flushing = None
        self._schedule()
        self._tell()

    def on_problem_changed(self) -> None:
        self._tell()

    # ── the leader ──────────────────────────────────────────────────────────

    def hear(self, heard: Sequence[Transaction | TransactionGap], until: int) -> None:
        """The leader told these, and has told everything up to ``until``."""
        if not self._heard.take(heard, until) and self._following:
            self._read_again()
        self._schedule()

    def _synced(self, value: Any, error: int) -> None:
        if self._fine(error):
            self._named = self._session.zxid
            self._oversee()

    def _oversee(self) -> None:
        """Look whether the leader has told what the server had shown at the last look."""
        if self._leader_tells() and self._heard.until >= self._named:
            self._named, self._current, self._misses = self._session.zxid, self._clock(), 0
            if self._following and self._session.connected and not self.live:
                self._go_live()
            elif self.settled and not self._following:
                self._hand_over()
            return
        self._misses += 1
        if self._following and self._session.connected and self._misses > PATIENCE * LOOKS:
            self._read_again()

    def _hand_over(self) -> None:
        """Watches drive the tree, and nothing has come since the last reply. If the leader keeps up, watches only tell
        what is still missing up to the reply's zxid. Then the tree follows the leader."""
        backlog = self._backlog
        backlog.stop(self._session.zxid)
        if self._misses or not self._leader_tells() or self._heard.since > backlog.last:
            backlog.go_on()
        elif backlog.stopped:
            self._following = True
            self._heard.skip(backlog.last)
            self._tree.apply(self._correct({path: self._tree.get(path) for path in self._special()}), backlog.last)
            self._tree.kinds = self._heard.kinds
            self._reconciler.forget()
            for then in backlog.leave():
                self._once_known(then)
            self._schedule()

    def _follow(self) -> None:
        """Update the tree with what the leader told, and add the changes to the log."""
        heard, tree, now = self._heard, self._tree, self._clock()
        if len(heard.waiting) > max(KEPT, len(tree) // WORTH):
            self._read_again(held=True)
            return
        update = Update(tree.get, self._session.hosts.chroot, self._preview, self._unlisted.may_read, now)
        for _ in range(min(MOST, len(heard.waiting))):
            update.add(heard.next())
        tree.apply(update.states, heard.since if heard.waiting else heard.until)
        tree.kinds = heard.kinds
        self._unlisted.after_transactions(update.acl_writes, update.states)
        for event in update.events if self._session.connected else ():
            self._backlog.add(event, 0)
        self._raise_floor()
        self._trouble_chroot()
        changes = self._logged(update.entries)
        self._tell()
        if changes:
            _call(self.on_changes, changes)
        self._call_sought()
        if update.doubtful:
            self.self_check.ask(update.doubtful, lambda: None)
            self._look()
        self._schedule()

    def _go_live(self) -> None:
        """There is a new connection, and the tree has everything that its server shows."""
        self._published = self._tree.epoch = self._session.epoch
        self._trouble_chroot(always=True)
        self._tell()
        self._look()

    def _read_again(self, *, held: bool = False) -> None:
        """The tree cannot follow the leader any more. ``held``: only because there are too many transactions."""
        self._leave()
        if not held:
            self._published = -1
        if self._session.connected:
            self._begin()
            self._tell()
            self._go_on(self._settle)

    def _leave(self) -> None:
        if self._following:
            self._gap_since, self._following = self.known, False

    def _once_known(self, then: Callable[[], None]) -> None:
        """Call ``then`` when the tree has everything that the server has reported until now."""
        if self._following:
            self._sought.append((self._session.zxid, then))
            self._call_sought()
        else:
            self._backlog.once_answered(then)

    def _call_sought(self) -> None:
        known = self._tree.zxid
        due = [then for zxid, then in self._sought if zxid <= known]
        self._sought = [(zxid, then) for zxid, then in self._sought if zxid > known]
        _tell_all(due)

    # ── the walk ────────────────────────────────────────────────────────────

    def _begin(self) -> None:
        if self._batch is not None:
            for then in self._batch.then:
                self.self_check.ask(self._batch.paths, then)
        self._walk, self._batch, self._left = Walk(self._tree.children), None, sys.maxsize
        self._reader.give_up()
        self._backlog.clear()
        self._reconciler.forget()
        sought, self._sought = self._sought, []
        for _, then in sought:
            self._backlog.once_answered(then)

    def _go_on(self, done: Callable[[], None]) -> None:
        if self._walk is not None:
            self._reader.walk(self._walk, self._tell_progress, done)

    def _settle(self) -> None:
        """The walk has read everything. Read again what changed after it was read, and what this leads to."""
        assert self._walk is not None
        doubtful, self._walk.doubtful = self._walk.doubtful, {}
        self._backlog.clear()
        self._read(Batch([], list(doubtful), []))

    def _settled(self, walk: Walk, batch: Batch) -> None:
        walk.took({path: packed for path, packed in batch.states.items() if path not in batch.locks})
        for path in batch.locks:
            walk.locked(path, batch.states[path])
        self._go_on(self._end)

    def _end(self) -> None:
        """Publish the new tree. But if many changes are still missing, and fewer than half as many as last time, read
        these first."""
        before, self._left = self._left, len(self._backlog.waiting.events)
        if MOST < self._left < before / 2:
            self._settle()
        else:
            self._publish()

    def _publish(self) -> None:
        """Replace the tree by the one that the walk has read. After a gap, add the differences to the change log."""
        walk = self._walk
        assert walk is not None
        session, tree, now = self._session, self._tree, self._clock()
        if session.zxid < session.min_zxid:
            session.drop_connection(
                "its zxid is behind the state that Zooscope has already seen",
                moved_backwards_problem(session.server, session.zxid, session.min_zxid),
                retry_delay_seconds=1.0,
            )
            return
        self._walk = None
        for path in self._special():
            siblings = walk.fresh_tree.directories.get(parent_of(path), {})
            if packed := siblings.get(name_of(path)):
                siblings[name_of(path)] = pack(self._heard.correct(session.hosts.to_absolute(path), unpack(packed)))
        tree.kinds = self._heard.kinds
        before, first = tree.zxid, self._published == 0
        zxid = max(0 if self._accepted else before, self._backlog.reflected(session.zxid))
        entries: list[Entry] = []
        if first:
            tree.adopt(walk.fresh_tree, session.epoch, zxid)
            self._unlisted.prune(tree.unreadable)  # Events during the walk may have named their children.
            self._reconciler.begin(tree, self._backlog.waiting.events)
        else:
            differences = self._unlisted.after_walk(tree.replace(walk.fresh_tree, session.epoch, zxid))
            held = self._published == session.epoch
            if not held and not self._accepted:
                self._restored = rewound(differences, tree.get) or self._restored
            lost = max(0.0, now - (self._gap_since or now))  # the clock may have been set back during the gap
            gap = Entry("gap", "/", now, before, lost=lost, until=zxid, held=held)
            gap, *rest = found(gap, self._reconciler.resume(differences, self._backlog.waiting.events))
            entries = [gap, *rest[-(KEPT - 1) :]]
        self._published, self._accepted = session.epoch, False
        self._backlog.answered()
        self.self_check.restart()
        self._gap_since = None
        self._raise_floor()
        self._trouble_chroot(always=True)
        changes = self._logged(entries)
        self._tell()
        if changes:
            _call(self.on_changes, changes)
        self._look()
        self._schedule()

    # ── events and re-reads ─────────────────────────────────────────────────

    def _schedule(self) -> None:
        if self._flushing is not None or self._walk is not None:
            return
        if self._following:
            if self._tree.zxid >= self._heard.until:
                return
        elif self._batch is not None or not self._backlog.waiting.events:
            return
        loop = asyncio.get_running_loop()
        due = self._flushed + PERIOD
        self._flushing = loop.call_soon(self._flush) if loop.time() >= due else loop.call_at(due, self._flush)

    def _flush(self) -> None:
        self._flushing = None
        if not self._following and (not self.live or self._batch is not None):
            return
        self._flushed = asyncio.get_running_loop().time()
        if self._following:
            self._follow()
            return
        waiting = self._backlog.waiting.events
        if len(waiting) > max(KEPT, len(self._tree) // WORTH):
            self._gap_since = waiting[0].at
            self._begin()
            self._tell()
            self._go_on(self._settle)
            return
        events = self._backlog.take()
        self._read(Batch(events, [*affected(events), *self.self_check.unread()], []))

    def _read(self, batch: Batch) -> None:
        self._batch = batch
        self._reader.batch(batch, self._took)

    def _took(self, batch: Batch) -> None:
        if self._following:
            # The server may show more than the leader has told. It notes the zxid of a reply before it reads, so only
            # that of the next reply is sure to cover what it has shown.
            root = self._session.hosts.to_absolute("/")
            self._session.send(ExistsRequest(root), lambda stat, error: self._once_known(partial(self._take, batch)))
        else:
            self._take(batch)

    def _take(self, batch: Batch) -> None:
        if batch is not self._batch:
            return
        self._batch = None
        if self._walk is not None:
            self._settled(self._walk, batch)
        else:
            self._apply(batch)
            _tell_all(batch.then)
            if not self._following and (batch.paths or batch.lists):
                self._hand_over()
            # otherwise these events could wait as long as somebody requests comparisons
            if self._following or not (batch.self_check and self._backlog.waiting.events):
                self._look()
            self._schedule()

    def _apply(self, batch: Batch) -> None:
        """Update the tree with what was read, and add the changes to the log."""
        tree, now, later = self._tree, self._clock(), self._backlog.waiting
        states = batch.znodes()
        if batch.self_check:
            states = {path: znode for path, znode in states.items() if path not in later}
        states.update(self.self_check.missing(batch, later))
        zxid = self._session.zxid
        differences = tree.apply(self._correct(states), 0 if self._following else self._backlog.reflected(zxid))
        differences = self._unlisted.after_read(states, differences)
        self._backlog.answered()
        if batch.self_check:
            self.self_check.count(batch, differences, now)
        self.self_check.doubt(states, later, differences if batch.self_check else ())
        self._raise_floor()
        self._trouble_chroot()
        entries = self._reconciler.entries(batch.events, later, differences, tree, zxid, now)
        entries = self._unlisted.reportable(entries, differences, later)
        # A znode whose ACL does not name Zooscope counts as locked until a read succeeds, as it does with skipACL, an
        # ip entry or a super user. That is not an ACL change, so observers refresh the znode but nothing is logged.
        readable = {difference.path for difference in differences if _is_readable_with_same_acl(difference)}
        changes = self._logged([entry for entry in entries if entry.kind != "acl" or entry.path not in readable])
        changes += [Change(self._log.last, now, "acl", path, format_hex(zxid), inferred=True) for path in readable]
        self._tell()
        if changes:
            self._complete = {path: packed for path, packed in batch.complete.items() if states.get(path) is not None}
            _call(self.on_changes, changes)
            self._complete = {}

    def _special(self) -> list[str]:
        """Paths of containers and TTL znodes, as the leader has told."""
        chroot = self._session.hosts.chroot
        return [path[len(chroot) :] or "/" for path in self._heard.special]

    def _correct(self, states: Mapping[str, Znode | None]) -> dict[str, Znode | None]:
        """What was read, with the true kinds: servers tell clients that containers and TTL znodes are persistent."""
        absolute = self._session.hosts.to_absolute
        return {
            path: None if znode is None else self._heard.correct(absolute(path), znode)
            for path, znode in states.items()
        }

    def _logged(self, entries: Sequence[Entry]) -> list[Change]:
        """Add the entries to the log, except those that would reveal that a hidden child was created or deleted."""
        told = (entry for entry in entries if entry.kind != "children" or entry.path not in self._parents)
        return [self._log.append(entry) for entry in told]

    # ── reporting the state ─────────────────────────────────────────────────

    def _fine(self, error: int, *but: int) -> bool:
        """Whether the connection can be used after a reply with ``error``. If not, it is closed. Errors in ``but`` are
        harmless."""
        if error == 0 or error in but:
            return True
        if error != CONNECTION_LOST:
            self._session.drop_connection(f"it returned ZooKeeper error {error}", retry_delay_seconds=1.0)
        return False

    def _expect(self, *but: int) -> Callable[[Any, int], None]:
        def done(value: Any, error: int) -> None:
            if error == UNIMPLEMENTED and UNIMPLEMENTED in but:
                text = f"{self._session.server} is older than ZooKeeper 3.6 and does not support persistent watches."
                self._session.drop_connection(
                    "it is too old", Problem("too-old", text, "Upgrade it to 3.6 or newer."), retry_delay_seconds=5.0
                )
            else:
                self._fine(error, *but)

        return done

    def _read_config(self) -> None:
        def done(value: Any, error: int) -> None:
            if self._fine(error, NO_NODE, NO_AUTH) and not error:
                self.config = unpack(value).data.decode(errors="replace")

        self._session.send(GetConfigRequest(), done)

    def _raise_floor(self) -> None:
        """Remember the tree's zxid, so that no server with an older state is accepted. A zxid with the counter 0 is not
        a transaction, and a follower may not know it yet."""
        if self._tree.zxid & 0xFFFFFFFF:
            self._session.min_zxid = self._tree.zxid

    def _trouble_chroot(self, *, always: bool = False) -> None:
        problem, chroot = self._session.problem, self._session.hosts.chroot
        if "/" in self._tree:
            if always or (problem is not None and problem.code == "no-chroot"):
                self._session.set_problem(self._restored)
        elif chroot:
            text = f"The chroot {chroot} does not exist."
            self._session.set_problem(
                Problem(
                    "no-chroot", text, "Check the spelling, or create the znode. Zooscope detects it automatically."
                )
            )

    def _tell_progress(self) -> None:
        now = self._clock()
        if now - self._told >= 100:
            self._told = now
            self._tell()

    def _tell(self) -> None:
        """Report the state of the session if it has changed."""
        before, walk, now, known = self._facts, self._walk, self._clock(), self.known
        facts = build_session_status(
            self._session,
            before,
            is_live=self.live,
            behind_since=known if walk is not None or now - known > LATE else None,
            has_published=self._published != 0,
            zxid=self._tree.zxid,
            znodes_read=walk.read if walk is not None else 0,
            uses_transaction_stream=self._following,
            now=now,
        )
        if facts != before:
            self._facts = facts
            _call(self.on_session, facts)


def _is_readable_with_same_acl(difference: Difference) -> bool:
    old, new = difference.old, difference.new
    return (
        old is not None
        and new is not None
        and old.is_unreadable
        and not new.is_unreadable
        and old.aversion == new.aversion
    )


def _tell_all(waiting: Iterable[Callable[[], None]]) -> None:
    for then in waiting:
        then()


def _call(observer: Callable[[Any], None], value: object) -> None:
    """Call an observer. If it raises an exception, the connection continues."""
    try:
        observer(value)
    except Exception:
        log.exception("an observer of the mirror failed")
