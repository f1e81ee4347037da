"""The call ``history.topic``: what pages showed of znodes at a moment.

The history tells what existed then. A small tree and a small change log are made of that, and the value is made from
these as that of the live topic is made from the whole ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

import msgspec
from msgspec.structs import replace

from zkbridge.applications.detector import Lines
from zkbridge.history.messages import FOUND, Logged, PastDirectory, ReadDirectory, ReadLog, Row
from zkbridge.history.queries import CHECK, Rights
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.mirror.change_log import ChangeLog, Entry
from zkbridge.mirror.tree import Tree, TreeReader
from zkbridge.model.observations import format_hex
from zkbridge.model.transactions import Transaction, Write
from zkbridge.model.znode import Znode, join, name_of, parent_of, unpack
from zkbridge.protocol.base import CommandError, Hex, Message, Path
from zkbridge.protocol.history import PastTopic, ReadTopic
from zkbridge.protocol.topics import InvalidTopicError, Topic, parse_topic
from zkbridge.znodes import changes_topic, children_topic, znode_topic
from zkbridge.znodes.commands import Handler, Params, read_params

SIBLINGS = 500
"""Children of one znode that are looked at, to see whether they are a group, such as an election."""


class MomentCommand:
    """``lines`` finds elections and locks in a tree, and ``called`` what a session is called now, or ''."""

    def __init__(
        self,
        recorder: VisibleHistory,
        rights: Rights,
        lines: Callable[[TreeReader], Lines],
        called: Callable[[Hex], str],
    ) -> None:
        self._recorder, self._rights, self._lines, self._called = recorder, rights, lines, called
        self.calls: dict[str, Handler] = {"history.topic": self.topic}

    async def topic(self, params: Params) -> PastTopic:
        wanted = read_params(params, ReadTopic)
        at = int(min(max(wanted.at, 0.0), 1e15))
        made = {"children": self._children, "znode": self._znode, "changes": self._changes}
        try:
            topic = parse_topic(wanted.topic)
            if topic.name not in made:
                raise CommandError(
                    "bad-request", f"The history has no topic {topic.name!r}.", f"Topics: {', '.join(made)}."
                )
            value = await made[topic.name](topic, at)
        except InvalidTopicError as bad:
            raise CommandError("bad-request", bad.problem.message, bad.problem.hint) from None
        return PastTopic(znode_topic.mark_redacted(value, self._rights.hidden))

    async def _children(self, topic: Topic, at: int) -> Message:
        asked = children_topic.parse_window(topic)
        question = ReadDirectory(asked.path, at, asked.order, asked.name_filter, asked.offset, asked.limit)
        found = await self._read(question)
        names = [name_of(one.path) for one in found.znodes if one.path != asked.path]
        tree, log, holder = self._tree([found]), ChangeLog(), self._holder(found.log)
        then = children_topic.ChildrenTopic(tree, log, self._groups(tree, at, whole=len(names) == found.total), holder)
        for one in found.log:
            then.on_change(log.append(entry_of(one)))
        return then.build_value(asked, names, found.total)

    async def _znode(self, topic: Topic, at: int) -> Message:
        path = topic.parameters["path"]
        found = await self._read(ReadDirectory(path, at, limit=SIBLINGS, whole=True))
        around = [found]
        if path != "/" and found.znodes:
            around.append(await self._read(ReadDirectory(parent_of(path), at, limit=SIBLINGS)))
        tree, holder = self._tree(around[::-1]), self._holder([one for directory in around for one in directory.log])
        groups = self._groups(tree, at, whole=all(one.total <= SIBLINGS for one in around))
        value = znode_topic.build_znode(path, None, tree, groups, holder)
        if not value.exists or value.locked:
            return value
        live = await self._rights.checked([path], CHECK)
        (former, *_) = found.znodes
        zxid = unpack(former.packed).mzxid
        unseen = self._rights.unseen(path, zxid, found.closed, missing=former.missing, live=live)
        return msgspec.structs.replace(value, data="", preview=0, missing_reason=unseen) if unseen else value

    async def _changes(self, topic: Topic, at: int) -> Message:
        question = ReadLog(
            topic.parameters.get("prefix", "/"),
            at,
            changes_topic.parse_limit(topic) + changes_topic.BACKFILL_TARGET_ENTRIES,
        )
        found = await self._recorder.read_log(question)
        rows = [one for one in found.log if one.row.kind != "gap" or one.row.since]
        heard = next((at for at, one in enumerate(rows) if not _is_found(one.row)), len(rows))
        tree = grown({join(one.row.parent, one.row.name): _set(one.row) for one in rows[:heard]})
        entries = [entry_of(one) for one in rows[heard:]]
        writes = sum(entry.writes for entry in entries if entry.kind != "gap")
        log, authors = (
            ChangeLog(last=found.last - len(entries), writes=found.writes - writes),
            changes_topic.ChangeAuthors(),
        )
        for entry in entries:
            log.append(entry)
        authors.add_transactions([transaction_of(one.row) for one in rows[heard:] if one.row.session], "")
        return changes_topic.build_changes(topic, log, tree, authors, self._holder(found.log))

    async def _read(self, wanted: ReadDirectory) -> PastDirectory:
        found = await self._recorder.read_directory(wanted)
        if wanted.at < found.since:
            raise CommandError("no-recording", "This time is before the beginning of the history.")
        return found

    def _tree(self, directories: Iterable[PastDirectory]) -> Tree:
        directories = list(directories)
        tree = grown(
            {
                one.path: replace(then, locked=self._rights.locked(one.path, then.mzxid, directory.closed))
                for directory in directories
                for one in directory.znodes
                if not self._rights.hidden.hides(one.path)
                for then in [unpack(one.packed)]
            }
        )
        tree.kinds = min(directory.kinds for directory in directories)
        return tree

    def _groups(self, tree: Tree, at: int, *, whole: bool) -> Lines:
        """The groups in a small tree; none if it may have only a part of one."""
        finder = self._lines(tree if whole else Tree())
        finder.rescan()
        finder.refresh(at)
        return finder

    def _holder(self, log: Iterable[Logged]) -> Callable[[int], str]:
        """What a session is called now, or else what it was called then."""
        names = {one.owner: one.holder for one in log}
        return lambda session: self._called(format_hex(session)) or names.get(session, "")


def grown(znodes: dict[Path, Znode]) -> Tree:
    """A tree with these znodes. Nothing is known of others that are above them."""
    tree = Tree()
    for path in list(znodes):
        while (path := parent_of(path)) not in znodes:
            znodes[path] = Znode()
    tree.apply(znodes)
    return tree


def _is_found(row: Row) -> bool:
    """Whether the first reading of the tree found it, or the one after a gap."""
    return row.kind != "gap" and row.number >= FOUND


def _set(row: Row) -> Znode:
    """What is known of a znode whose last write is this."""
    return Znode(row.zxid if row.kind == "created" else 0, row.zxid, mtime=row.ms, version=max(row.version, 0))


def entry_of(one: Logged) -> Entry:
    row = one.row
    if row.kind == "gap":
        return Entry("gap", "/", row.ms, row.zxid, lost=float(row.ms - row.since))
    return Entry(
        row.kind,
        join(row.parent, row.name),
        row.ms,
        row.zxid,
        row.sure,
        None if row.version == -1 else row.version,
        row.writes,
        one.owner,
        found=_is_found(row),
        lost=float(row.ms - row.since) if 0 < row.since < row.ms else None,
    )


def transaction_of(row: Row) -> Transaction:
    """What the leader told of this change."""
    assert row.kind != "gap"
    return Transaction(row.zxid, row.ms, row.session, (Write(row.kind, join(row.parent, row.name)),))
