"""The call ``recording.tree``: what pages showed of znodes over a span of time, for a file that is given away.

The recorded changes are made again, one after the other, on a tree of its own. So the values of the topics come from
the same code as those of live pages. Only znodes are in it that everybody may read.
"""

from __future__ import annotations

import asyncio
import gzip
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Literal

import msgspec

from zkbridge.applications.detector import Lines
from zkbridge.history.change_recorder import Recorder
from zkbridge.history.messages import Counters, Logged, PastSpan, ReadSpan, Row
from zkbridge.history.point_in_time import entry_of, grown, transaction_of
from zkbridge.history.queries import past_change
from zkbridge.history.tree_at import kinds_of, last_write, znode_of
from zkbridge.mirror.change_log import ChangeLog, Entry
from zkbridge.mirror.tree import Tree, TreeReader
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.visibility import ancestors, is_world_readable
from zkbridge.model.znode import Znode, join, name_of, parent_of, unpack
from zkbridge.protocol.base import CommandError, Hex, Path, Sources
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.groups import Group
from zkbridge.protocol.patch import Json, create_patch
from zkbridge.protocol.topics import format_topic, parse_topic
from zkbridge.protocol.tree_playback import ExportScope, ReadTree, RecordedTree
from zkbridge.protocol.znodes import Change, Changes
from zkbridge.znodes import changes_topic as changes
from zkbridge.znodes import znode_topic
from zkbridge.znodes.children_topic import TOMBSTONE_TTL_MS, ChildrenTopic, Window
from zkbridge.znodes.commands import Handler, Params, read_params
from zkbridge.zookeeper.command_client import Answer, CommandClient
from zkbridge.zookeeper.requests import NO_NODE, ReadAcl
from zkbridge.zookeeper.session import ZooKeeperError

MOST_ZNODES = 20_000

MOST_CHANGES = 20_000

MOST_DATA = 20_000_000
"""Bytes."""

Verdict = Literal["open", "closed", "unknown"]
OPEN: Verdict = "open"
CLOSED: Verdict = "closed"
UNKNOWN: Verdict = "unknown"

END_OF_TIME_MS = 10**15

PART = 500
"""ACLs that are read at once."""

LISTED = 1_000
"""Entries of the list of changes, as pages ask for it."""

CHANGES = format_topic("changes", limit=LISTED)


class PastTreeCommand:
    """``lines`` finds elections and locks in a tree, and ``called`` what a session is called now, or ''."""

    def __init__(
        self,
        recorder: Recorder,
        asker: CommandClient,
        hidden: PathFilter,
        lines: Callable[[TreeReader], Lines],
        called: Callable[[Hex], str],
        name_sources: Callable[[Hex], Sources],
    ) -> None:
        self._recorder, self._asker, self._hidden = recorder, asker, hidden
        self._lines, self._called = lines, called
        self._name_sources = name_sources
        self.calls: dict[str, Handler] = {"recording.tree": self.read}

    async def read(self, params: Params) -> RecordedTree:
        wanted = read_params(params, ReadTree)
        first, last = (int(min(max(ms, 0.0), END_OF_TIME_MS)) for ms in (wanted.since, wanted.until))
        span = await self._recorder.read_span(
            ReadSpan(first, last, MOST_ZNODES, MOST_CHANGES, znode_topic.MAX_PREVIEW_BYTES, MOST_DATA)
        )
        for what, count, most in (
            ("znodes", span.znodes, MOST_ZNODES),
            ("changes", span.changes, MOST_CHANGES),
        ):
            if count > most:
                # Without the tree, nobody could tell what of the rest is public.
                words = f"This time range has {count:,} {what}. The limit for a recording file is {most:,}."
                raise CommandError("too-large", words, "Choose a shorter time range." if what != "znodes" else "")
        verdicts = await self._judge(span, last)
        sessions = {row.session: format_hex(row.session) for row in (*span.tree, *span.rows) if row.session}
        names = {session: (self._called(key), self._name_sources(key)) for session, key in sessions.items()}
        # So it delays nothing else that the bridge does.
        return await asyncio.to_thread(self._played, span, verdicts, names, first)

    async def _judge(self, span: PastSpan, until: int) -> dict[Path, Verdict]:
        """Decide for each znode whether it has been world-readable from the start of the span until now."""
        # A znode may have been protected after the span and then deleted. If there are too many later changes to read,
        # the result is empty, and the ACL of every znode that was deleted since then counts as unknown.
        later = await self._recorder.read_span(ReadSpan(until, END_OF_TIME_MS, MOST_ZNODES, MOST_CHANGES, 0, 0))
        histories = _collect_acl_histories(span.tree, (*span.rows, *later.rows))
        paths = list({_path(row) for row in (*span.tree, *span.rows) if row.kind != "gap"})
        verdicts: dict[Path, Verdict] = {}
        for at in range(0, len(paths), PART):
            part = paths[at : at + PART]
            answers = await self._asker.read(*(ReadAcl(self._asker.session.hosts.to_absolute(path)) for path in part))
            for path, answer in zip(part, answers, strict=True):
                verdicts[path] = CLOSED if self._hidden.redacts(path) else _judge_path(histories[path], answer)
        return verdicts

    def _played(
        self, span: PastSpan, verdicts: Mapping[Path, Verdict], names: Mapping[int, tuple[str, Sources]], at: int
    ) -> RecordedTree:
        closed = _closed(span, verdicts, self._lines)

        def is_included(row: Row) -> bool:
            return row.kind == "gap" or closed.isdisjoint((_path(row), *ancestors(_path(row))))

        tree = list(filter(is_included, span.tree))
        rows = list(filter(is_included, span.rows))
        before = [
            entry for entry in span.before if is_included(entry.row) and verdicts.get(entry.row.parent or "/") == OPEN
        ]
        readable = [row for row in (*tree, *rows) if row.kind != "gap" and verdicts[_path(row)] == OPEN]
        scope = ExportScope(
            paths=frozenset(
                _path(row) for row in (*tree, *rows, *(entry.row for entry in before)) if row.kind != "gap"
            ),
            readable_paths=frozenset(map(_path, readable)),
            sessions=frozenset(format_hex(row.session) for row in readable if row.znode_kind == "ephemeral"),
            excluded_roots=frozenset(path for path in closed if closed.isdisjoint(ancestors(path))),
        )
        public_names = {session: name for session, (name, sources) in names.items() if scope.allows(sources)}

        def export(row: Row) -> Row:
            # A recorded name does not say where it came from. Only for Zooscope's own sessions is it a user's name.
            name = row.who if self._recorder.is_own_session(row.session) else public_names.get(row.session, "")
            if row.kind == "gap" or _path(row) in scope.readable_paths:
                return msgspec.structs.replace(row, who=name)
            return msgspec.structs.replace(row, who=name, data=None, missing="not-in-file", acl="")

        tree = list(map(export, tree))
        rows = list(map(export, rows))
        player = _Player(self._lines, public_names, span.counters)
        player.begin(tree, before, at)
        for ms, together in groupby(rows, lambda row: row.ms):
            player.make(list(together), ms)
        player.fade(at + 1_000_000_000_000)
        body = gzip.compress(b'{"frames":[' + b",".join(player.frames) + b"]}", mtime=0)
        log = [past_change(row, row.missing) for row in (*tree, *rows)]
        return RecordedTree(body, log, scope)


@dataclass
class _AclHistory:
    """The recorded ACLs of one znode. Successive znodes at the same path each have their own."""

    creation: Row | None
    acls: dict[int, str]
    """JSON by ACL version; '' if the version was seen but its content was not recorded."""
    deletion: Row | None = None


def _collect_acl_histories(initial_rows: Iterable[Row], changes: Iterable[Row]) -> dict[Path, list[_AclHistory]]:
    """Group the ACLs that applied at the start of a span, and all later ones, by znode."""
    histories: dict[Path, list[_AclHistory]] = defaultdict(list)
    for is_initial, rows in ((True, initial_rows), (False, changes)):
        for row in rows:
            if row.kind not in ("created", "acl", "deleted"):
                continue
            znodes = histories[_path(row)]
            if row.kind == "created":
                znodes.append(_AclHistory(row, {0: row.acl}))
                continue
            if not znodes:
                znodes.append(_AclHistory(None, {0: ""}))
            history = znodes[-1]
            # The learner's snapshot supplies ACLs that were already in effect when the baseline was recorded.
            is_from_snapshot = row.acl and not row.sure and not any(history.acls.values())
            if row.kind == "deleted":
                history.deletion = row
            elif is_initial or is_from_snapshot:
                history.acls = {row.version: row.acl}
            elif not history.acls.get(row.version):
                history.acls[row.version] = row.acl
    return histories


def _judge_path(histories: Sequence[_AclHistory], reply: Answer | ZooKeeperError) -> Verdict:
    """Decide whether every znode at one path was always world-readable. ``reply`` is the result of getACL now."""
    if isinstance(reply, Answer):
        if not is_world_readable(reply.value[0]):
            return CLOSED
    elif reply.code != NO_NODE:
        return CLOSED
    recorded = {acl for history in histories for acl in history.acls.values() if acl}
    if not all(is_world_readable(msgspec.json.decode(acl, type=list[AclEntry])) for acl in recorded):
        return CLOSED
    current = unpack(reply.value[1]) if isinstance(reply, Answer) else None
    return OPEN if histories and all(_is_complete(history, current) for history in histories) else UNKNOWN


def _is_complete(history: _AclHistory, current: Znode | None) -> bool:
    """Return whether every ACL that the znode has had is known. No watch reports an ACL change."""
    creation = history.creation
    known_versions = {version for version, acl in history.acls.items() if acl}
    if history.deletion is not None:
        # Only the learner knows who deleted a znode. Servers delete containers and TTL znodes without a session.
        if not history.deletion.session and (creation is None or creation.znode_kind not in ("container", "ttl")):
            return False
    elif current is not None and (creation is None or creation.zxid == current.czxid):
        known_versions.add(current.aversion)
    else:
        return False
    versions = known_versions | history.acls.keys()
    return known_versions == versions and len(versions) == max(versions) - min(versions) + 1


def _path(row: Row) -> Path:
    return join(row.parent, row.name) if row.name else "/"


def _closed(span: PastSpan, verdicts: Mapping[Path, Verdict], lines: Callable[[TreeReader], Lines]) -> frozenset[Path]:
    """What is left out, with everything below it: ZooKeeper lists children only to those who may read the parent.

    Of a znode that is gone, often nobody knows the ACL. Its name is public if its parent is. So it stays without its
    data, unless there were znodes below it, or a closed one beside it.

    What a system tells is made from the data of its znodes. So it is left out as a whole if one of these is closed."""
    closed = {path for path, verdict in verdicts.items() if verdict == CLOSED} | set(span.closed)
    beside, parents = set(map(parent_of, closed)), set(map(parent_of, verdicts))
    closed |= {
        path
        for path, verdict in verdicts.items()
        if verdict == UNKNOWN and (path in parents or parent_of(path) in beside)
    }
    groups = _groups((*span.tree, *span.rows), lines)
    return frozenset(closed | {group.path for group, sources in groups if not closed.isdisjoint(sources)})


def _groups(rows: Iterable[Row], lines: Callable[[TreeReader], Lines]) -> list[tuple[Group, set[Path]]]:
    """The systems in a tree with all znodes of these rows, each with the znodes that it is told from."""
    states: dict[Path, dict[str, Row]] = {}
    for row in rows:
        if row.kind not in ("gap", "deleted"):
            states.setdefault(_path(row), {})[row.kind] = row
    znodes = {
        path: msgspec.structs.replace(znode_of(state, 0), data=last_write(state).data or b"")
        for path, state in states.items()
        if state.keys() & {"created", "data"}
    }
    tree = grown(znodes)
    finder = lines(tree)
    finder.rescan()
    finder.refresh(0)
    return [(group, finder.sources(group)) for group in finder.all()]


class _Player:
    """Makes changes on a tree of its own, and ``frames`` of the topics that they change, like those of a recording.

    The topic ``children`` has all children of a znode, and no order: a page makes the parts that it shows."""

    def __init__(
        self, lines: Callable[[TreeReader], Lines], names: Mapping[int, str], counters: Mapping[Path, Counters]
    ) -> None:
        self.frames: list[bytes] = []
        self._names, self._counters = names, dict(counters)
        self._tree, self._known, self._log = Tree(), ChangeLog(), ChangeLog()
        """``known`` has earlier changes too, for marks at znodes. The topic ``changes`` is made from ``log``."""
        self._authors = changes.ChangeAuthors()
        self._finder = lines(self._tree)
        self._children = ChildrenTopic(self._tree, self._known, self._finder, self._holder)
        self._states: dict[Path, dict[str, Row]] = {}
        """The last row of each kind, of all znodes that exist."""
        self._rows: dict[Path, Json] = {}
        """Of the children of each znode."""
        self._latest: dict[str, Json] = {}
        """The values of the topics."""
        self._fading: deque[int] = deque()
        """When children were deleted that are still shown."""
        self._at = 0

    def begin(self, tree: Iterable[Row], before: Sequence[Logged], at: int) -> None:
        """The tree was so ``at`` the first moment, after the changes ``before``."""
        self._at = at
        for row in tree:
            self._states.setdefault(_path(row), {})[row.kind] = row
        self._tree.kinds = kinds_of(row for state in self._states.values() for row in state.values())
        self._tree.apply({path: Znode() for path in self._states})
        self._tree.apply({path: self._znode(path) for path in self._states})
        self._finder.rescan()
        self._finder.refresh(at)
        writes = (Logged(row, *self._owner(row)) for row in map(last_write, self._states.values()))
        heard = {(one.row.zxid, one.row.number): one for one in (*writes, *before)}
        for _, one in sorted(heard.items()):
            self._note(entry_of(one))
        self._fading.extend(
            one.row.ms for one in before if one.row.kind == "deleted" and one.row.ms > at - TOMBSTONE_TTL_MS
        )
        for path in self._states:
            self._tell_znode(path)
            self._tell_children(path, self._tree.names(path))
        value = changes.build_changes(parse_topic(CHANGES), self._log, self._tree, self._authors, self._holder)
        self._tell(CHANGES, {"changes": {}} | msgspec.to_builtins(value))

    def make(self, rows: Sequence[Row], ms: int) -> None:
        """Make the changes of one moment."""
        self.fade(ms)
        self._at = max(self._at, ms)
        self._tree.kinds = min(self._tree.kinds, kinds_of(rows))
        touched = set[Path]()
        for row in rows:
            entry = entry_of(Logged(row, *self._owner(row)))
            if row.kind != "gap":
                self._apply(row)
                touched |= {_path(row), row.parent}
            self._finder.note([self._note(entry)])
            self._log.append(entry)
        for path, groups in self._finder.refresh(ms).items():
            touched |= {path, *(member.path for group in groups if group is not None for member in group.members)}
        below = dict[Path, set[str]]()
        for path in touched:
            self._tell_znode(path)
            below.setdefault(path, set())
            if path != "/":
                below.setdefault(parent_of(path), set()).add(name_of(path))
        for path, names in below.items():
            self._tell_children(path, names)
        self._authors.add_transactions([transaction_of(row) for row in rows if row.session], "")
        new = parse_topic(format_topic("changes", limit=min(len(rows), LISTED)))
        self._tell_changes(changes.build_changes(new, self._log, self._tree, self._authors, self._holder))

    def fade(self, until: int) -> None:
        """Children that were deleted some time ago are not shown any more."""
        while self._fading and self._fading[0] + TOMBSTONE_TTL_MS <= until:
            self._at = max(self._at, self._fading.popleft() + TOMBSTONE_TTL_MS)
            for parent in self._children.expire_deleted(self._at):
                self._tell_children(parent, ())

    def _holder(self, session: int) -> str:
        return self._names.get(session, "")

    def _owner(self, row: Row) -> tuple[int, str]:
        """The session of its znode, before this change, if that is ephemeral; and what it was called."""
        made = row if row.kind == "created" else self._states.get(_path(row), {}).get("created")
        return (made.session, made.who) if made is not None and made.znode_kind == "ephemeral" else (0, "")

    def _note(self, entry: Entry) -> Change:
        change = self._known.append(entry)
        if entry.kind != "gap":
            self._children.on_change(change)
        return change

    def _apply(self, row: Row) -> None:
        path = _path(row)
        if row.kind == "deleted":
            self._states.pop(path, None)
            self._tree.apply({path: None})
            self._fading.append(row.ms)
        elif row.kind == "created":
            self._states[path] = {row.kind: row}
            self._counters[path] = 0, 0, row.zxid
            self._tree.apply({path: self._znode(path)})
        elif path in self._states:
            self._states[path][row.kind] = row
            self._tree.apply({path: self._znode(path)})
        if row.kind in ("created", "deleted") and row.parent in self._states:
            cversion, aversion, _ = self._counters.get(row.parent, (0, 0, 0))
            self._counters[row.parent] = cversion + 1, aversion, row.zxid
            self._tree.apply({row.parent: self._znode(row.parent)})

    def _znode(self, path: Path) -> Znode:
        state = self._states[path]
        found, written = znode_of(state, self._tree.count_children(path)), last_write(state)
        cversion, aversion, pzxid = self._counters.get(path, (0, 0, found.czxid))
        return msgspec.structs.replace(
            found,
            data=written.data or b"",
            is_null=written.data is None and not written.missing,
            cversion=cversion,
            aversion=max(aversion, found.aversion),
            pzxid=pzxid,
        )

    # Frames

    def _tell_znode(self, path: Path) -> None:
        value = znode_topic.build_znode(path, None, self._tree, self._finder, self._holder)
        if value.exists and (missing := last_write(self._states[path]).missing):
            value = msgspec.structs.replace(value, data="", preview=0, missing_reason=missing)
        self._tell(format_topic("znode", path=path), msgspec.to_builtins(value))

    def _tell_children(self, path: Path, names: Collection[str]) -> None:
        """Only the children with these ``names`` have changed."""
        window = Window(path, 0, 0, "name", "")
        value = msgspec.to_builtins(self._children.build_value(window, list(names), self._tree.count_children(path)))
        del value["order"]
        known, rows = self._rows.setdefault(path, {}), value.pop("rows")
        changed = create_patch({name: known[name] for name in names if name in known}, rows)
        for name in names:
            known.pop(name, None)
        known |= rows
        self._tell(format_topic("children", path=path), value, {"rows": changed})

    def _tell_changes(self, new: Changes) -> None:
        """Only these are new."""
        before = self._latest[CHANGES]
        told = {**before["changes"], **msgspec.to_builtins(new.changes)}
        for old in list(told)[:-LISTED]:
            del told[old]
        self._tell(CHANGES, {**before, "changes": told, "last": new.last, "writes": new.writes})

    def _tell(self, key: str, value: Json, more: Json | None = None) -> None:
        """``more``: what is new of fields that ``value`` lacks, because they are long."""
        before = self._latest.get(key)
        patch = value if before is None else create_patch(before, value)
        for name, changed in (more or {}).items():
            if changed or before is None:
                patch = {**patch, name: changed}
        if patch:
            frame = {"at": self._at, "topic": key, "patch" if before is not None else "data": patch}
            self.frames.append(msgspec.json.encode(frame))
            self._latest[key] = value
