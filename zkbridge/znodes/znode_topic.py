"""Topic ``znode``: one znode with everything about it, its stat in words, and its purpose. Pure."""

from __future__ import annotations

from base64 import b64encode
from collections import OrderedDict
from collections.abc import Callable

import msgspec

from zkbridge.applications.detector import Finder
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.hidden import PathFilter
from zkbridge.model.text import format_count, format_ordinal, sanitize_name
from zkbridge.model.znode import Znode as Kept
from zkbridge.model.znode import displayed_kind, join, name_of, parent_of, to_stat
from zkbridge.protocol.base import Message, Ms, Path
from zkbridge.protocol.groups import Group
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Children, Row, Znode, get_sequence_number
from zkbridge.runtime.topics import TopicSource
from zkbridge.znodes.stat_descriptions import explain, kind_words, session_words

PREVIEW = 65_536
"""Bytes of the data that are shown."""


def value(path: str, data: bytes | None, tree: TreeReader, finder: Finder, holder: Callable[[int], str]) -> Znode:
    """``data`` was read on request. None means the first bytes, which the tree keeps."""
    znode = tree.get(path)
    if znode is None:
        return Znode(path, False)
    if znode.is_unreadable:
        return Znode(
            path,
            True,
            locked=True,
            sequential=get_sequence_number(name_of(path)) is not None,
            summary="This znode exists, but Zooscope has no read access to it.",
        )
    shown = (znode.data if data is None else data)[:PREVIEW]
    name = holder(znode.owner) if znode.kind == "ephemeral" else ""
    inside = finder.of(parent_of(path)) if path != "/" else None
    member = inside is not None and bool(inside.kind) and any(one.path == path for one in inside.members)
    itself = finder.get(path)
    return Znode(
        path=path,
        exists=True,
        kind=displayed_kind(znode, tree.kinds),
        sequential=get_sequence_number(name_of(path)) is not None,
        data=b64encode(shown).decode(),
        preview=len(shown),
        stat=to_stat(znode),
        stat_fields=explain(path, znode, name, displayed_kind(znode, tree.kinds)),
        owner_name=name,
        group=inside.path if inside is not None and member else path if itself is not None else "",
        is_leader=inside is not None and inside.leader == path,
        summary=_summary(path, znode, name, inside if member else None, itself),
    )


def _summary(path: str, znode: Kept, holder: str, inside: Group | None, itself: Group | None) -> str:
    if inside is not None:
        return _member(path, znode, holder, inside)
    if itself is not None:
        return _meeting(itself)
    if path == "/":
        return f"The root of the tree, with {format_count(znode.num_children, 'child', 'children')}."
    if path == "/zookeeper" or path.startswith("/zookeeper/"):
        return "Managed by ZooKeeper, which stores its configuration and quotas under /zookeeper."
    words = kind_words(name_of(path), znode)
    if znode.kind == "ephemeral":
        words += f" owned by {sanitize_name(holder) or session_words(znode.owner)}"
    if znode.num_children:
        words += f" with {format_count(znode.num_children, 'child', 'children')}"
    if znode.data_length:
        words += f"{' and' if znode.num_children else ' with'} {format_count(znode.data_length, 'byte')} of data"
    return words + "."


def _member(path: str, znode: Kept, holder: str, group: Group) -> str:
    who = sanitize_name(holder) or session_words(znode.owner)
    where = sanitize_name(group.path)
    order = [member.path for member in group.members]
    place = order.index(path) + 1
    if group.kind == "registry":
        label = sanitize_name(group.members[place - 1].label)
        return f"{who}'s entry in the registry at {where}" + (f", with the address {label}." if label else ".")
    if group.kind == "membership":
        return f"{who}'s membership in the group at {where} ({format_count(len(order), 'member')})."
    if not group.line:
        leads = f" It is the {group.role}." if group.role and group.leader == path else ""
        return (
            f"{who}'s entry in {sanitize_name(group.layout)} at {where} ({format_count(len(order), 'member')}).{leads}"
        )
    if not znode.owner:
        line = "the election" if group.kind == "election" else "the lock queue"
        return (
            f"{format_ordinal(place)} in line in {line} at {where}. "
            "It is not ephemeral, so it remains after its client exits."
        )
    word = "candidacy in the election" if group.kind == "election" else "entry in the lock queue"
    doubt = "" if group.certain else " It could be an election or a lock; the tree does not show which."
    if group.leader == path:
        stands = "it is the leader" if group.kind == "election" else "it holds the lock"
    elif place == 1:
        stands = "1st in line"
    else:
        stands = f"{format_ordinal(place)} in line"
    return f"{who}'s {word} at {where}; {stands}.{doubt}"


def _meeting(group: Group) -> str:
    if not group.kind:
        return group.reason
    what, one, many = {
        "election": ("An election", "candidate", "candidates"),
        "lock": ("A lock", "contender", "contenders"),
        "membership": ("A group", "member", "members"),
        "registry": ("A registry", "entry", "entries"),
    }[group.kind]
    what = f"{what} ({sanitize_name(group.layout)})"
    if group.kind in ("election", "lock") and not group.line:
        what, one, many = sanitize_name(group.layout), "member", "members"
    members = format_count(len(group.members), one, many) if group.members else f"no {many} now"
    return f"{what} with {members}. {group.reason}"


class Redacted:
    """Marks znodes, and rows of lists, whose data the configuration hides."""

    def __init__(self, source: TopicSource, hidden: PathFilter) -> None:
        self._source, self._hidden = source, hidden

    def stamp(self, topic: Topic) -> int:
        return self._source.stamp(topic)

    def value(self, topic: Topic, now: Ms) -> Message:
        return marked(self._source.value(topic, now), self._hidden)


def marked(value: Message, hidden: PathFilter) -> Message:
    """The value of a topic, with marks where the configuration hides data."""

    def mark(path: Path, row: Row) -> Row:
        return msgspec.structs.replace(row, redacted=True) if hidden.redacts(path) else row

    if isinstance(value, Znode) and value.exists:
        return msgspec.structs.replace(value, redacted=hidden.redacts(value.path))
    if isinstance(value, Children):
        rows = {name: mark(join(value.path, name), row) for name, row in value.rows.items()}
        return msgspec.structs.replace(value, rows=rows)
    return value


LARGEST = 65_536
"""Bytes of one znode's data that can be shown."""

KEPT = 200
"""Znodes whose data are kept. The ones that were read longest ago are dropped."""


class Previews:
    """Gives topics, with the whole data of znodes that somebody looks at. The tree keeps only the first bytes.

    ``want(path)`` is called to read data. Give these to `arrived`. Until then the value has what the tree keeps, so a
    slow read delays no other topic.
    """

    def __init__(self, cluster_state: TopicSource, want: Callable[[Path], None]) -> None:
        self._cluster_state = cluster_state
        self._want = want
        self._kept: OrderedDict[Path, tuple[int, bytes]] = OrderedDict()
        self._arrivals = 0

    def stamp(self, topic: Topic) -> int:
        stamp = self._cluster_state.stamp(topic)
        return stamp + self._arrivals if topic.name == "znode" else stamp

    def value(self, topic: Topic, now: Ms) -> Message:
        value = self._cluster_state.value(topic, now)
        if not isinstance(value, Znode) or value.stat is None or value.redacted:
            return value
        if value.preview >= min(value.stat.data_length, LARGEST):
            return value
        mzxid, data = self._kept.get(value.path, (0, b""))
        now_at = int(value.stat.mzxid, 16)
        if mzxid == now_at:
            return msgspec.structs.replace(value, data=b64encode(data).decode(), preview=len(data))
        if mzxid < now_at:
            self._want(value.path)
        return value

    def arrived(self, path: Path, mzxid: int, data: bytes) -> None:
        """Data were read. ``mzxid`` is the transaction that wrote them."""
        self._kept[path] = (mzxid, data[:LARGEST])
        self._kept.move_to_end(path)
        while len(self._kept) > KEPT:
            self._kept.popitem(last=False)
        self._arrivals += 1
