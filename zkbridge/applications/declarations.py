"""The API for declaring an application: patterns that recognize its znodes, and a function that reads its status.

Members are sessions, not paths. The leader is the session that owns the leader znode, so the leader can change when
that znode is deleted and recreated.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any, Generic, NamedTuple, TypeVar

import msgspec

from zkbridge.applications.decoding import JsonDecoder
from zkbridge.applications.tables import Row, Table
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.znode import Znode, join, name_of, parent_of
from zkbridge.protocol.groups import GroupKind
from zkbridge.protocol.znodes import get_sequence_number

# Matches the counter that ZooKeeper appends to a sequential znode. It is negative after an overflow.
SEQUENCE = r"(?:(?<!\d)\d{10}|-[12]?\d{9})"

UUID = r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"
HEX = r"[0-9a-f]{32}"

# Matches a pattern segment that contains no regular expression syntax.
_LITERAL = re.compile(r"[\w-]+")

_ABSENT = Znode()
# Lists of znodes are cut off at this length, because a declaration cannot be interrupted and takes 50 µs per znode.
MAX_LISTED_ZNODES = 20_000
# Protobuf data is cut off at this size, because parsing it in Python is slow. Real messages are about 100 bytes long.
_MAX_PROTOBUF_BYTES = 1_024


class ReadContext:
    """Record what one call of a declaration accesses, so that it can be called again when any of that changes."""

    def __init__(
        self,
        tree: TreeReader,
        ephemerals_by_parent: Mapping[str, Collection[str]],
        full_data: Mapping[str, tuple[int, bytes]],
        decoder: JsonDecoder,
        decode_budget_bytes: int,
    ) -> None:
        self.tree = tree
        self.ephemerals_by_parent = ephemerals_by_parent
        self.full_data = full_data
        self.totals: Callable[[], Mapping[Any, int]] = dict
        self.decoder = decoder
        self.decode_budget_bytes = decode_budget_bytes
        self.max_listed_znodes = MAX_LISTED_ZNODES
        # Whether any data was malformed or exceeded the budget.
        self.has_rejected_data = False
        # Whether a list of znodes was cut off, so that nothing can be concluded from a znode's absence.
        self.is_truncated = False
        # The paths that the declaration accessed. A trailing '/' means that it listed the znode's children.
        self.accessed_paths: set[str] = set()
        # Znodes whose full data is needed but has not been fetched.
        self.incomplete_paths: set[str] = set()
        # Znodes whose data was read. The result may be shown only while they remain readable.
        self.data_sources: set[str] = set()

    def truncate(self, paths: list[str]) -> list[str]:
        if len(paths) > self.max_listed_znodes:
            self.is_truncated = self.has_rejected_data = True
        return paths[: self.max_listed_znodes]


class ZnodeView:
    """A znode, as a declaration accesses it.

    ``view["a/b"]`` is the znode at that relative path, and is falsy if it does not exist. Iterating over a view yields
    its ephemeral children, sorted by name.
    """

    __slots__ = ("_context", "_znode", "path")

    def __init__(self, context: ReadContext, path: str) -> None:
        self._context = context
        self.path = path
        self._znode: Znode | None = None

    def __getitem__(self, relative_path: str) -> ZnodeView:
        return ZnodeView(self._context, join(self.path, relative_path))

    def __iter__(self) -> Iterator[ZnodeView]:
        self._context.accessed_paths.add(self.path + "/")
        paths = self._context.truncate(sorted(self._context.ephemerals_by_parent.get(self.path, ())))
        views = (ZnodeView(self._context, path) for path in paths)
        return (view for view in views if view.owner)

    def __bool__(self) -> bool:
        return self.znode is not _ABSENT

    @property
    def znode(self) -> Znode:
        if self._znode is None:
            self._context.accessed_paths.add(self.path)
            self._znode = self._context.tree.get(self.path) or _ABSENT
        return self._znode

    @property
    def parent(self) -> ZnodeView:
        return ZnodeView(self._context, parent_of(self.path))

    @property
    def name(self) -> str:
        return name_of(self.path)

    @property
    def names(self) -> list[str]:
        """The sorted names of all children."""
        self._context.accessed_paths.add(self.path + "/")
        return self._context.truncate(sorted(self._context.tree.names(self.path)))

    @property
    def child_count(self) -> int | None:
        """The number of children, or None if the znode does not exist or is unreadable."""
        self._context.accessed_paths.add(self.path + "/")
        return len(self._context.tree.names(self.path)) if self and not self.is_unreadable else None

    @property
    def is_unreadable(self) -> bool:
        """Whether an ACL conceals the data and the children."""
        return self.znode.is_unreadable

    @property
    def is_live(self) -> bool:
        """Whether the znode exists and may be ephemeral. The owner of an unreadable znode can be unknown."""
        return bool(self.owner) or self.is_unreadable

    @property
    def owner(self) -> int:
        """The session that owns the znode, or 0 if it is not ephemeral."""
        return self.znode.owner if self.znode.kind == "ephemeral" else 0

    @property
    def totals(self) -> Mapping[Any, int]:
        """The summed results of the declaration's ``counters``."""
        return self._context.totals()

    @property
    def data_prefix(self) -> bytes:
        """The start of the data, which is all that the mirror stores."""
        self._context.data_sources.add(self.path)
        return self.znode.data

    @property
    def text(self) -> str:
        """Up to 200 characters of the data if it is one line of text other than JSON, otherwise ''."""
        try:
            text = self.data_prefix[:800].decode().strip()
        except UnicodeDecodeError:
            return ""
        return text[:200] if text.isprintable() and text[:1] not in ("{", "[") else ""

    @property
    def data(self) -> bytes:
        """The full data.

        If the mirror holds only a prefix, that is returned, and the application's status is 'unknown' until the rest
        has been fetched.
        """
        znode = self.znode
        data = self.data_prefix
        if znode.is_unreadable or znode.data_length > len(data):
            mzxid, full_data = self._context.full_data.get(self.path, (0, b""))
            if mzxid == znode.mzxid and len(full_data) == znode.data_length and not znode.is_unreadable:
                data = full_data
            else:
                self._context.incomplete_paths.add(self.path)
        return data

    @property
    def json(self) -> Mapping[str, Any]:
        """The data as a JSON object, which may be compressed with gzip or zlib.

        Empty if the znode has no data. Also empty if the data has not been fetched, is malformed or exceeds the budget;
        the application's status is then incomplete.
        """
        context = self._context
        data = self.data
        if self.path in context.incomplete_paths:
            return {}
        document, cost_bytes = context.decoder.decode(data, context.decode_budget_bytes)
        context.decode_budget_bytes -= cost_bytes
        if document is None:
            self.reject()
        return document or {}

    def reject(self) -> None:
        """Mark the application's status as incomplete, because this znode's data does not have the expected form."""
        if self.path not in self._context.incomplete_paths:
            self._context.has_rejected_data = True

    @property
    def strings(self) -> list[str]:
        """All strings in the data, which must be a protobuf message. Nested messages are included."""
        # HBase prepends a header that ends with "PBUF".
        _, _, message = self.data_prefix[:_MAX_PROTOBUF_BYTES].rpartition(b"PBUF")
        return list(_extract_strings(message))


def _extract_strings(message: bytes, depth: int = 4) -> Iterator[str]:
    """Yield the strings in a protobuf message without knowing its schema.

    Each field is a varint tag followed by a varint (wire type 0), 8 bytes (1), length-prefixed bytes (2) or 4 bytes
    (5).
    """
    offset = 0

    def read_varint() -> int:
        """Read an integer of up to 64 bits. Each byte has 7 value bits, and its top bit is set if more bytes follow."""
        nonlocal offset
        value = 0
        shift = 0
        while offset < len(message):
            byte = message[offset]
            offset += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80 or shift > 63:
                break
        return value

    while offset < len(message):
        wire_type = read_varint() & 0b111
        if wire_type == 2:
            length = read_varint()
            part = message[offset : offset + length]
            offset += length
            text = part.decode(errors="replace")
            if text.isprintable() and "\ufffd" not in text:
                yield text
            elif depth:
                yield from _extract_strings(part, depth - 1)
        elif wire_type == 0:
            read_varint()
        elif wire_type in (1, 5):
            offset += 8 if wire_type == 1 else 4
        else:
            return


class ApplicationStatus(NamedTuple):
    """The result of a declaration's ``read`` function."""

    # The ephemeral znode and the name of each member. An empty name falls back to the znode's name, unless the znode is
    # sequential. A session that owns several of these znodes is listed once, under its first znode.
    members: Iterable[tuple[ZnodeView, str]]
    # The session that owns this znode is the leader. While the znode does not exist, there is no leader. None means
    # that the application does not use a leader znode; in an ordered application, the first member then leads.
    leader: ZnodeView | None = None
    # Defaults to the name of the application's root znode.
    name: str = ""
    # A short note for each member, by the path of its znode.
    notes: Mapping[str, str] = {}
    # Members that can take over from the leader.
    standby: Sequence[ZnodeView] = ()
    # Additional status text in full sentences, such as 'All 36 replicas are active.'
    message: str = ""
    # A sentence for each problem that needs attention.
    problems: Sequence[str] = ()
    # Names of members that the application's own znodes list. They are reported as missing while absent.
    expected_members: Iterable[str] = ()
    # A sentence that explains why no member could take over from the leader, or ''.
    no_failover: str = ""
    # A sentence for each problem that makes data unavailable. The application is broken, and an alert fires.
    critical: Sequence[str] = ()


def read_text_names(root: ZnodeView, matches: list[ZnodeView]) -> ApplicationStatus:
    """Name each member after the text in its znode. This is the default ``read`` function."""
    return ApplicationStatus([(znode, znode.text) for znode in matches])


def sort_by_sequence(views: Iterable[ZnodeView]) -> list[ZnodeView]:
    return sorted(views, key=lambda view: get_sequence_number(view.name) or 0)


class Declaration(msgspec.Struct, frozen=True, eq=False):
    """Describes how to recognize and read one application or recipe."""

    title: str
    # Space-separated paths of ephemeral znodes, relative to the application's root znode. Each segment is a regular
    # expression. `read` is called when a matching znode exists.
    patterns: str
    kind: GroupKind
    # Called with the root znode and the znodes that match `patterns`, sorted by sequence number or name. Returns None
    # if they belong to a different application.
    read: Callable[[ZnodeView, list[ZnodeView]], ApplicationStatus | None] = read_text_names
    # Patterns for persistent znodes that identify the application even while it has no members.
    anchors: str = ""
    # For applications with very many znodes: maps a pattern to a function that returns counts for one matching znode.
    # `ZnodeView.totals` has the sums. Only the znodes that change are counted again.
    counters: Mapping[str, Callable[[ZnodeView], Mapping[Any, int]]] = {}
    # Whether the members are queued by sequence number: the first one leads, and the others watch a predecessor.
    is_ordered: bool = False
    # For read-write locks: members whose znode name contains this text are readers. They share the lock, and wait only
    # for writers with lower sequence numbers.
    reader_marker: str = ""
    # The application's term for its leader, such as 'master', or '' if it has none.
    role: str = ""
    # Returns the leader's member name from the leader znode's data, or ''. Used while the leader's session has no
    # member znode, as happens during startup and shutdown.
    leader_name: Callable[[ZnodeView], str] = lambda leader: ""
    # False if another recipe uses the same znode names.
    is_unambiguous: bool = True
    # Whether members keep their name across restarts, which allows absent ones to be reported as missing.
    stable_names: bool = False
    # Children of the root znode that belong to the application in addition to those in `patterns`. All other children
    # can belong to other applications.
    owned_children: frozenset[str] = frozenset()
    # The child that represents the application if its root znode is '/', which other applications share. For example,
    # SolrCloud without a chroot is shown as /live_nodes.
    root_child: str = ""
    # Byte strings that every member's data contains, for applications without recognizable znode names. For example,
    # Curator's ServiceDiscovery writes JSON with "name", "id" and "address".
    data_contains: tuple[bytes, ...] = ()
    # The tables on the application's page.
    tables: Sequence[Table] = ()
    # Maps a pattern to a generator of rows for any of the `tables`. It is called with the root znode and one matching
    # znode, and only while a user views the tables. Each row's path must be in the matching znode's subtree.
    rows: Mapping[str, Callable[[ZnodeView, ZnodeView], Iterable[Row]]] = {}

    @property
    def is_sequential(self) -> bool:
        """Whether the members are sequential znodes."""
        return self.patterns.endswith(SEQUENCE)

    @property
    def is_nested(self) -> bool:
        """Whether the application has members deeper than the children of its root znode."""
        return "/" in self.patterns

    def has_fixed_name(self, znode: ZnodeView) -> bool:
        """Return whether ``znode`` is named after a role, such as 'leader', rather than after its owner."""
        return znode.name in _fixed_names(self)

    def group_path(self, root_path: str) -> str:
        """Return the path under which the application is shown, given the path of its root znode."""
        return "/" + self.root_child if self.root_child and root_path == "/" else root_path

    def root_path(self, group_path: str) -> str:
        """Return the path of the root znode. This is the inverse of `group_path`."""
        return "/" if self.root_child and group_path == "/" + self.root_child else group_path

    def owns_path(self, relative_path: str) -> bool:
        """Return whether a path under the root znode belongs to this application, which excludes all others."""
        return any(pattern.match(relative_path) for pattern in _owned_path_patterns(self))


@lru_cache(256)
def _fixed_names(declaration: Declaration) -> frozenset[str]:
    return frozenset(filter(_LITERAL.fullmatch, map(name_of, declaration.patterns.split())))


@lru_cache(256)
def _owned_path_patterns(declaration: Declaration) -> list[re.Pattern[str]]:
    """Compile each pattern up to its first literal segment, for example 'brokers' or '.+/providers'."""
    prefixes = {re.escape(child) for child in declaration.owned_children}
    for pattern in f"{declaration.patterns} {declaration.anchors}".split():
        names = pattern.split("/")
        literal_index = next((i for i, name in enumerate(names, 1) if _LITERAL.fullmatch(name)), 0)
        prefixes.add("/".join(names[:literal_index]).replace(".+", "[^/]+"))
    return [re.compile(f"{prefix}(?:/|\\Z)", re.DOTALL) for prefix in sorted(prefixes - {""})]


Value = TypeVar("Value", bound=Hashable)


class PatternIndex(Generic[Value]):
    """Map path patterns to values. Patterns are indexed by a literal segment, so that a lookup tries only a few."""

    def __init__(self, entries: Iterable[tuple[str, Value]]) -> None:
        # The key is the pattern's last literal segment, as (distance from the end, text). Each entry in the list is
        # (number of segments, regular expression, value).
        self._by_literal: dict[tuple[int, str], list[tuple[int, re.Pattern[str], Value]]] = {}
        values_by_pattern: dict[str, list[Value]] = {}
        for pattern, value in entries:
            names = pattern.split("/")
            literal_index = next((i for i, name in enumerate(reversed(names)) if _LITERAL.fullmatch(name)), None)
            if literal_index is not None:
                regex = re.compile(pattern.replace(".+", "[^/]+"), re.DOTALL)
                key = (literal_index, names[-1 - literal_index])
                self._by_literal.setdefault(key, []).append((len(names), regex, value))
            else:
                assert len(names) == 1, f"{pattern!r} has several names, so one must be a literal"
                values_by_pattern.setdefault(pattern, []).append(value)
        self._depth = max((depth for depth, _ in self._by_literal), default=0) + 1
        # Patterns are compiled separately, because a plugin's pattern can have its own groups and flags.
        self._patterns = [(re.compile(pattern, re.DOTALL), values) for pattern, values in values_by_pattern.items()]
        # The literal names that patterns end with.
        self.last_names = frozenset(name for depth, name in self._by_literal if depth == 0)

    def match(self, path: str) -> list[tuple[str, Value]]:
        """Return the root path and the value for each pattern that matches the end of ``path``."""
        names = path.rsplit("/", self._depth)
        matches = []
        for depth in range(min(self._depth, len(names))):
            for length, regex, value in self._by_literal.get((depth, names[-1 - depth]), ()):
                # Matching only the last segments keeps backtracking linear in the length of the path.
                root_path, *segments = path.rsplit("/", length)
                if len(segments) == length and regex.fullmatch("/".join(segments)):
                    matches.append((root_path or "/", value))
        for regex, values in self._patterns:
            if regex.fullmatch(names[-1]):
                matches += [(parent_of(path), value) for value in values]
        return matches


class DeclarationIndex:
    """Index the patterns of all declarations. Each match starts with the path of the group that it would form."""

    def __init__(self, declarations: Sequence[Declaration]) -> None:
        self.precedence = {declaration: position for position, declaration in enumerate(declarations)}
        self.root_children = ["/" + declaration.root_child for declaration in declarations if declaration.root_child]
        self._member_patterns = PatternIndex(
            (pattern, declaration) for declaration in declarations for pattern in declaration.patterns.split()
        )
        self._anchor_patterns = PatternIndex(
            (pattern, declaration) for declaration in declarations for pattern in declaration.anchors.split()
        )
        self._counter_patterns = PatternIndex(
            (pattern, (declaration, pattern)) for declaration in declarations for pattern in declaration.counters
        )
        self._ancestor_patterns = PatternIndex(
            (prefix, (declaration, has_members))
            for declaration in declarations
            if declaration.is_nested
            for has_members, patterns in ((True, declaration.patterns.split()), (False, declaration.counters))
            for prefix in _list_prefixes(patterns)
        )
        self._recognized_by_data = [declaration for declaration in declarations if declaration.data_contains]
        self.anchor_names = self._anchor_patterns.last_names

    def match_member(self, path: str, data: bytes) -> list[tuple[str, Declaration]]:
        """Return the applications of which an ephemeral or a service znode may be a member."""
        matches = self._member_patterns.match(path)
        if data[:1] == b"{":
            matches += [
                (parent_of(path), declaration)
                for declaration in self._recognized_by_data
                if all(token in data for token in declaration.data_contains)
            ]
        return [(declaration.group_path(root), declaration) for root, declaration in matches]

    def match_anchor(self, path: str) -> list[tuple[str, Declaration]]:
        """Return the applications that a persistent znode identifies."""
        return [(declaration.group_path(root), declaration) for root, declaration in self._anchor_patterns.match(path)]

    def match_counter(self, path: str) -> list[tuple[str, Declaration, str]]:
        """Return the applications that count a znode, each with the matching pattern."""
        return [
            (declaration.group_path(root), declaration, pattern)
            for root, (declaration, pattern) in self._counter_patterns.match(path)
        ]

    def match_ancestor(self, path: str) -> list[tuple[str, Declaration, bool]]:
        """Return the applications that may depend on the subtree at ``path``, and whether it may hold members."""
        return [
            (declaration.group_path(root), declaration, has_members)
            for root, (declaration, has_members) in self._ancestor_patterns.match(path)
        ]


def _list_prefixes(patterns: Iterable[str]) -> set[str]:
    """Return the patterns and their ancestors, except those that `PatternIndex` cannot index."""
    prefixes = set()
    for pattern in patterns:
        names = pattern.split("/")
        for length in range(1, len(names) + 1):
            prefix = names[:length]
            if length == 1 or any(map(_LITERAL.fullmatch, prefix)):
                prefixes.add("/".join(prefix))
    return prefixes


def expand_pattern(tree: TreeReader, path: str, pattern: str) -> list[str]:
    """Return the paths of all znodes under ``path`` that match a pattern."""
    matches = [path]
    for name in pattern.split("/"):
        if _LITERAL.fullmatch(name):
            matches = [join(parent, name) for parent in matches if name in tree.names(parent)]
        else:
            is_match = re.compile(name, re.DOTALL).fullmatch
            matches = [join(parent, child) for parent in matches for child in tree.names(parent) if is_match(child)]
    return matches
