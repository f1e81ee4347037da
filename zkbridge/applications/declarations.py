"""How a system is declared: the znodes by which it is recognised, and a function that reads its part of the tree. Pure.

Members are sessions, not paths. The leader is the session that owns the leader's znode. So if this znode is deleted and
created again, another session may lead.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any, Generic, NamedTuple, TypeVar

import msgspec

from zkbridge.applications.decoding import JsonDecoder
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.znode import Znode, join, name_of, parent_of
from zkbridge.protocol.groups import GroupKind
from zkbridge.protocol.znodes import get_sequence_number

N = r"(?:(?<!\d)\d{10}|-[12]?\d{9})"
"""In a mark: the number that ZooKeeper appends to the name of a sequential znode."""

UUID = r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"
HEX = r"[0-9a-f]{32}"

_PLAIN = re.compile(r"[\w-]+")
"""A name in a mark that is no pattern."""

_ABSENT = Znode()
# A declaration cannot be interrupted, and takes about 50 µs per znode.
MAX_LISTED_ZNODES = 20_000
# Protobuf is parsed in Python, byte by byte. The messages that name a server are about 100 bytes long.
_MAX_PROTOBUF_BYTES = 1_024


class Look:
    """Keeps what a declaration has looked at. The declaration is called again when any of this changes."""

    def __init__(
        self,
        tree: TreeReader,
        held: Mapping[str, Collection[str]],
        whole: Mapping[str, tuple[int, bytes]],
        decoder: JsonDecoder,
        decode_budget_bytes: int,
    ) -> None:
        self.tree, self.held, self.whole = tree, held, whole
        self.counted: Callable[[], Mapping[Any, int]] = dict
        self.decoder = decoder
        self.decode_budget_bytes = decode_budget_bytes
        self.has_rejected_data = False
        """Whether data was malformed or exceeded the budget."""
        self.is_truncated = False
        """Whether a list of znodes was cut off, so that nothing can be concluded from a znode's absence."""
        self.seen: set[str] = set()
        """Paths of znodes. If a path ends with '/', the children of the znode were listed."""
        self.lacks: set[str] = set()
        """Znodes whose data were needed, but only the first bytes are known."""
        self.used: set[str] = set()
        """Znodes whose data were used. What they tell is shown only while Zooscope may read them."""

    def truncate(self, paths: list[str]) -> list[str]:
        if len(paths) > MAX_LISTED_ZNODES:
            self.is_truncated = self.has_rejected_data = True
        return paths[:MAX_LISTED_ZNODES]


class Place:
    """A znode, as declarations read it. ``place["a/b"]`` is the znode with this relative path. It is false if there is
    no such znode. A loop over a place gives its ephemeral children, sorted by name."""

    __slots__ = ("_look", "_znode", "path")

    def __init__(self, look: Look, path: str) -> None:
        self._look, self.path = look, path
        self._znode: Znode | None = None

    def __getitem__(self, below: str) -> Place:
        return Place(self._look, join(self.path, below))

    def __iter__(self) -> Iterator[Place]:
        self._look.seen.add(self.path + "/")
        paths = self._look.truncate(sorted(self._look.held.get(self.path, ())))
        places = (Place(self._look, path) for path in paths)
        return (place for place in places if place.owner)

    def __bool__(self) -> bool:
        return self.znode is not _ABSENT

    @property
    def znode(self) -> Znode:
        if self._znode is None:
            self._look.seen.add(self.path)
            self._znode = self._look.tree.get(self.path) or _ABSENT
        return self._znode

    @property
    def parent(self) -> Place:
        return Place(self._look, parent_of(self.path))

    @property
    def name(self) -> str:
        return name_of(self.path)

    @property
    def names(self) -> list[str]:
        """The names of all its children, sorted."""
        self._look.seen.add(self.path + "/")
        return self._look.truncate(sorted(self._look.tree.names(self.path)))

    @property
    def owner(self) -> int:
        """The session that owns it, or 0 if it is not ephemeral."""
        return self.znode.owner if self.znode.kind == "ephemeral" else 0

    @property
    def counted(self) -> Mapping[Any, int]:
        """The sums of what the functions in the system's ``counts`` have counted."""
        return self._look.counted()

    @property
    def first(self) -> bytes:
        """The first bytes of its data: as many as the tree keeps."""
        self._look.used.add(self.path)
        return self.znode.data

    @property
    def text(self) -> str:
        """Its data, if they are one line of text and not JSON; otherwise ''. At most 200 characters."""
        try:
            text = self.first[:800].decode().strip()
        except UnicodeDecodeError:
            return ""
        return text[:200] if text.isprintable() and text[:1] not in ("{", "[") else ""

    @property
    def data(self) -> bytes:
        """All its data. The tree keeps only the first bytes of each znode. If there are more, the system is 'unknown'
        until Zooscope has read them."""
        znode, data = self.znode, self.first
        if znode.is_unreadable or znode.data_length > len(data):
            mzxid, whole = self._look.whole.get(self.path, (0, b""))
            if mzxid == znode.mzxid and len(whole) == znode.data_length and not znode.is_unreadable:
                data = whole
            else:
                self._look.lacks.add(self.path)
        return data

    @property
    def json(self) -> Mapping[str, Any]:
        """Its data as a JSON object, which may be compressed with gzip or zlib.

        Empty if the znode has no data. Also empty if the data is not read yet, is malformed or exceeds the budget; the
        application's status is then incomplete.
        """
        look = self._look
        data = self.data
        if self.path in look.lacks:
            return {}
        document, cost_bytes = look.decoder.decode(data, look.decode_budget_bytes)
        look.decode_budget_bytes -= cost_bytes
        if document is None:
            self.reject()
        return document or {}

    def reject(self) -> None:
        """Mark the application's status as incomplete, because this znode's data does not have the expected form."""
        if self.path not in self._look.lacks:
            self._look.has_rejected_data = True

    @property
    def strings(self) -> list[str]:
        """All texts in its data, which must be a protobuf message, with those in nested messages. This is enough to
        find names."""
        return list(_strings(self.first[:_MAX_PROTOBUF_BYTES].rpartition(b"PBUF")[2]))  # HBase prepends a header


def _strings(message: bytes, depth: int = 4) -> Iterator[str]:
    """Fields are a varint with number and type, then a varint, 8 bytes, a length with so many bytes, or 4 bytes."""
    at = 0

    def varint() -> int:
        nonlocal at
        value = shift = 0
        while at < len(message):
            byte, at = message[at], at + 1
            value, shift = value | (byte & 127) << shift, shift + 7
            if byte < 128 or shift > 63:
                break
        return value

    while at < len(message):
        wire = varint() & 7
        if wire == 2:
            length = varint()
            part, at = message[at : at + length], at + length
            text = part.decode(errors="replace")
            if text.isprintable() and "\ufffd" not in text:
                yield text
            elif depth:
                yield from _strings(part, depth - 1)
        elif wire == 0:
            varint()
        elif wire in (1, 5):
            at += 8 if wire == 1 else 4
        else:
            return


class State(NamedTuple):
    """What a declaration tells about one system."""

    members: Iterable[tuple[Place, str]]
    """For each member: its ephemeral znode, and its name. If the name is '', the name of the znode is shown, unless
    ZooKeeper numbered the znode. A session with several znodes is listed once, with the first."""
    leader: Place | None = None
    """The session that owns this znode leads. If the znode does not exist, nobody leads. None: there is no such znode,
    and the first member in line leads."""
    name: str = ""
    """The name of the system, if it is not the name of its znode."""
    notes: Mapping[str, str] = {}
    """A few words about members, by the path of the member's znode."""
    waiting: Sequence[Place] = ()
    """Members that can take over from the leader."""
    message: str = ""
    """Other information, in whole sentences: 'All 36 replicas are active.'"""
    problems: Sequence[str] = ()
    """A sentence for each problem that needs attention."""
    expected_members: Iterable[str] = ()
    """Names of members that the system's znodes name even while they are away. They are then shown as missing."""
    no_failover: str = ""
    """A sentence that says why nobody could take over if the leader were lost; '' if somebody could."""
    critical: Sequence[str] = ()
    """A sentence for each problem that makes data unavailable. The application is broken, and an alert fires."""


def by_text(at: Place, found: list[Place]) -> State:
    return State([(one, one.text) for one in found])


def in_line(places: Iterable[Place]) -> list[Place]:
    """``places``, sorted by the numbers that ZooKeeper gave them."""
    return sorted(places, key=lambda place: get_sequence_number(place.name) or 0)


class System(msgspec.Struct, frozen=True, eq=False):
    """One system or recipe."""

    title: str
    marks: str
    """Paths of ephemeral znodes, relative to the top znode of the system and separated by spaces. Each name in them is
    a regular expression. When such a znode exists, ``read`` is called."""
    kind: GroupKind
    read: Callable[[Place, list[Place]], State | None] = by_text
    """Called with the top znode of the system, and with the znodes that match ``marks``, sorted by number or name.
    Returns None if this is another system."""
    stays: str = ""
    """Like ``marks``, for a znode that exists even while the system has no members. The system is then still
    recognised."""
    counts: Mapping[str, Callable[[Place], Mapping[Any, int]]] = {}
    """For systems with very many znodes: a path as in ``marks``, and a function that counts something in one such
    znode. ``place.counted`` has the sums. After a change, only the znodes that changed are counted again."""
    line: bool = False
    """Whether members stand in line by number. The first one leads, and each other one waits for one before it."""
    shared: str = ""
    """For locks: members with this text in their names are readers. They can hold the lock together, and wait only for
    writers with lower numbers."""
    role: str = ""
    """What the system calls its leader, such as 'master'; '' if it has no word for it."""
    leader_name: Callable[[Place], str] = lambda leader: ""
    """Returns the leader's member name from the leader znode's data, or ''. Used while the leader's session has no
    member znode, as happens during startup and shutdown."""
    certain: bool = True
    """False if another recipe has the same znodes, so that Zooscope cannot tell them apart."""
    stable_names: bool = False
    """Whether a member has the same name when it comes back. Then a member that is away is shown as missing."""
    owns: frozenset[str] = frozenset()
    """More children of the top znode that belong to the system, besides those in ``marks``. All other children can
    belong to other systems."""
    root_child: str = ""
    """The child that stands for the system if its top znode is the root, where other systems may be too. For example,
    SolrCloud without a chroot is shown as /live_nodes, not as /."""
    data_contains: tuple[bytes, ...] = ()
    """What the data of each member contain, for systems that cannot be recognised by names. For example, Curator's
    ServiceDiscovery writes JSON with "name", "id" and "address"."""

    @property
    def numbered(self) -> bool:
        """Whether ZooKeeper gave its members numbers."""
        return self.marks.endswith(N)

    @property
    def deep(self) -> bool:
        """Whether it has znodes further down than its children."""
        return "/" in self.marks

    def has_fixed_name(self, znode: Place) -> bool:
        """Return whether ``znode`` is named after a role, such as 'leader', rather than after its owner."""
        return znode.name in _fixed_names(self)

    def group(self, place: str) -> str:
        """The path of its group, where ``place`` is its own."""
        return "/" + self.root_child if self.root_child and place == "/" else place

    def place(self, group: str) -> str:
        """Its own path, where ``group`` is that of its group."""
        return "/" if self.root_child and group == "/" + self.root_child else group

    def has(self, below: str) -> bool:
        """Whether a path below its own znode is the system's, and no place for another one."""
        return any(own.match(below) for own in _own(self))


@lru_cache(256)
def _fixed_names(system: System) -> frozenset[str]:
    return frozenset(filter(_PLAIN.fullmatch, map(name_of, system.marks.split())))


@lru_cache(256)
def _own(system: System) -> list[re.Pattern[str]]:
    """What begins as a mark does, up to the first name that is no pattern: 'brokers', '.+/providers'."""
    own = {re.escape(child) for child in system.owns}
    for mark in f"{system.marks} {system.stays}".split():
        names = mark.split("/")
        plain = next((i for i, name in enumerate(names, 1) if _PLAIN.fullmatch(name)), 0)
        own.add("/".join(names[:plain]).replace(".+", "[^/]+"))
    return [re.compile(f"{one}(?:/|\\Z)", re.DOTALL) for one in sorted(own - {""})]


Named = TypeVar("Named", bound=Hashable)


class Marks(Generic[Named]):
    """An index of marks by name, so that a znode is looked up and no tree searched."""

    def __init__(self, marks: Iterable[tuple[str, Named]]) -> None:
        self._named: dict[tuple[int, str], list[tuple[int, re.Pattern[str], Named]]] = {}
        """By the last name in a mark that is no pattern, and how far it is from the end."""
        patterns: dict[str, list[Named]] = {}
        for mark, named in marks:
            names = mark.split("/")
            plain = next((i for i, name in enumerate(reversed(names)) if _PLAIN.fullmatch(name)), None)
            if plain is not None:
                pattern = re.compile(mark.replace(".+", "[^/]+"), re.DOTALL)
                self._named.setdefault((plain, names[-1 - plain]), []).append((len(names), pattern, named))
            else:
                assert len(names) == 1, f"{mark!r} has several names, so one must be a literal"
                patterns.setdefault(mark, []).append(named)
        self._depth = max((depth for depth, _ in self._named), default=0) + 1
        # Each by itself: a package's pattern may have groups and flags of its own.
        self._patterns = [(re.compile(mark, re.DOTALL), named) for mark, named in patterns.items()]
        self.names = frozenset(name for depth, name in self._named if depth == 0)
        """Last names of marks."""

    def of(self, path: str) -> list[tuple[str, Named]]:
        """Where a znode may belong: the path of a system, and what was given with the mark."""
        names = path.rsplit("/", self._depth)
        found = []
        for depth in range(min(self._depth, len(names))):
            for length, pattern, named in self._named.get((depth, names[-1 - depth]), ()):
                # Matching only the last segments keeps backtracking linear in the length of the path.
                top, *segments = path.rsplit("/", length)
                if len(segments) == length and pattern.fullmatch("/".join(segments)):
                    found.append((top or "/", named))
        for pattern, several in self._patterns:
            if pattern.fullmatch(names[-1]):
                found += [(parent_of(path), named) for named in several]
        return found


class Index:
    """The marks of all systems. Each is answered with the path of the group that a znode belongs to."""

    def __init__(self, systems: Sequence[System]) -> None:
        self.order = {system: place for place, system in enumerate(systems)}
        self.root_children = ["/" + system.root_child for system in systems if system.root_child]
        self._marks = Marks((mark, one) for one in systems for mark in one.marks.split())
        self._stays = Marks((mark, one) for one in systems for mark in one.stays.split())
        self._counts = Marks((mark, (one, mark)) for one in systems for mark in one.counts)
        self._lineage = Marks(
            (prefix, (system, has_members))
            for system in systems
            if system.deep
            for has_members, marks in ((True, system.marks.split()), (False, system.counts))
            for prefix in _list_prefixes(marks)
        )
        self._saying = [system for system in systems if system.data_contains]
        self.staying = self._stays.names
        """Names of the znodes that stay."""

    def held(self, path: str, data: bytes) -> list[tuple[str, System]]:
        """Where a znode that a session holds may belong."""
        found = self._marks.of(path)
        if data[:1] == b"{":
            found += [(parent_of(path), one) for one in self._saying if all(word in data for word in one.data_contains)]
        return [(system.group(place), system) for place, system in found]

    def stays(self, path: str) -> list[tuple[str, System]]:
        """Which systems a znode tells even while nobody takes part."""
        return [(system.group(place), system) for place, system in self._stays.of(path)]

    def counts(self, path: str) -> list[tuple[str, System, str]]:
        """Which systems count it, and by which mark."""
        return [(system.group(place), system, mark) for place, (system, mark) in self._counts.of(path)]

    def conceals(self, path: str) -> list[tuple[str, System, bool]]:
        """Return the applications that may depend on the subtree at ``path``, and whether it may hold members."""
        return [(system.group(place), system, has_members) for place, (system, has_members) in self._lineage.of(path)]


def _list_prefixes(marks: Iterable[str]) -> set[str]:
    """Return ``marks`` and their ancestors, as far as `Marks` can index them."""
    prefixes = (names[:end] for names in (mark.split("/") for mark in marks) for end in range(1, len(names) + 1))
    return {"/".join(names) for names in prefixes if len(names) == 1 or any(map(_PLAIN.fullmatch, names))}


def expand(tree: TreeReader, path: str, mark: str) -> list[str]:
    """Paths of all znodes below ``path`` that fit a mark."""
    found = [path]
    for name in mark.split("/"):
        if _PLAIN.fullmatch(name):
            found = [join(above, name) for above in found if name in tree.names(above)]
        else:
            fits = re.compile(name, re.DOTALL).fullmatch
            found = [join(above, child) for above in found for child in tree.names(above) if fits(child)]
    return found
