"""Exports of other tools: zkui's text and ZooNavigator's JSON, docs/reference/export-format.md. Pure.

Both have znodes from several places, and come below the znode into which they are imported. Neither tells ephemeral
znodes from others, or null data from empty data.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Literal, NamedTuple

import msgspec

from dashboard.jobs.export_format import BadExport, check_length, check_relative
from dashboard.jobs.subtree import Item, at, parent_of, place
from zkbridge.protocol.editing import AclEntry

MOST_BYTES, MOST_ZNODES = 32_000_000, 200_000
"""Limits for a file, unpacked. All of it is kept in memory to be sorted."""

MOST_CHARACTERS = MOST_BYTES
"""Characters in the paths of all znodes."""

BLANKED = "SOPA/PIPA BLACKLISTED VALUE"
"""What zkui writes instead of passwords, for people who are not administrators there."""

LOST = "\ufffd"
"""What zkui writes instead of bytes that are not text."""


class Foreign(NamedTuple):
    """``items`` are in the order of an export. ``acl``: whether they have ACLs."""

    items: list[Item]
    acl: bool


class Found(dict[str, Item]):
    """Znodes by relative path. A short line can have a long path, and so many long parents."""

    def __init__(self) -> None:
        super().__init__()
        self._characters = 0

    def put(self, item: Item, line: int) -> None:
        check_relative(item.path, line)
        check_length(item.data, line)
        if item.path in self:
            raise BadExport(line, f"/{item.path} appears twice.")
        self._add(item, line)

    def whole(self) -> list[Item]:
        """All znodes and their parents, in order."""
        for path in list(self):
            while path and (path := parent_of(path)) not in self:
                self._add(Item(path, untold="all"), 1)
        return sorted(self.values(), key=lambda item: place(item.path))

    def _add(self, item: Item, line: int) -> None:
        if len(self) == MOST_ZNODES:
            raise BadExport(line, f"exports from other tools can have at most {MOST_ZNODES:,} znodes.")
        self._characters += len(item.path)
        if self._characters > MOST_CHARACTERS:
            words = f"the paths of all znodes and their parents have more than {MOST_CHARACTERS:,} characters."
            raise BadExport(line, f"{words} Import or compare it in parts.")
        self[item.path] = item


def read(first: bytes, lines: Iterable[bytes]) -> Foreign | None:
    """The content of a file from another tool; None if its ``first`` line is from neither. Raise `BadExport`."""
    start = first.lstrip()[:1]
    if start == b"[":
        return Foreign(_zoonavigator(lines), True)
    if start in (b"#", b"/", b"-"):
        return Foreign(_zkui(lines), False)
    return None


def _zkui(lines: Iterable[bytes]) -> list[Item]:
    """A line for each znode without children: /path=name=value. Of those above them it tells no data."""
    found = Found()
    for number, line in enumerate(_bounded(lines), 1):
        if not line.strip() or line.lstrip().startswith(b"#"):
            continue
        if line.startswith(b"-"):
            raise BadExport(number, "this line deletes a znode, which imports do not support. Remove it.")
        try:
            parent, name, value = line.decode().rstrip("\r\n").split("=", 2)
        except ValueError:  # of which UnicodeDecodeError is one
            parent = name = value = ""
        if not (parent.startswith("/") and name):
            raise BadExport(number, "expected zkui's format, /path=name=value in UTF-8.")
        locked = value == BLANKED or LOST in value
        data = None if locked else value.replace("\\n", "\n").encode()
        found.put(Item(at(parent, name)[1:], data=data, locked=locked, untold="null"), number)
    return found.whole()


class _Ace(msgspec.Struct):
    scheme: str
    id: str
    permissions: list[Literal["create", "delete", "read", "write", "admin"]]


class _Znode(msgspec.Struct):
    path: str
    data: bytes
    acl: list[_Ace]


class _Tree(msgspec.Struct):
    """ZooNavigator's names: 'h' is a znode, 't' what is below it."""

    h: _Znode
    t: list[_Tree]


def _zoonavigator(lines: Iterable[bytes]) -> list[Item]:
    """A list of subtrees, in one JSON text."""
    content = b"".join(_bounded(lines))
    try:
        trees = msgspec.json.decode(content, type=list[_Tree])
    except (ValueError, RecursionError) as error:
        raise BadExport(1, f"invalid ZooNavigator export: {error}.") from None
    found = Found()
    pending = [("", tree) for tree in trees]
    while pending:
        above, tree = pending.pop()
        name = tree.h.path.rpartition("/")[2]
        path = f"{above}/{name}".strip("/")
        acl = [AclEntry(ace.scheme, ace.id, "".join(word[0] for word in ace.permissions)) for ace in tree.h.acl]
        found.put(Item(path, data=tree.h.data, acl=acl, untold="null"), 1)
        pending += [(path, below) for below in tree.t]
    return found.whole()


def _bounded(lines: Iterable[bytes]) -> Iterator[bytes]:
    weight = 0
    for number, line in enumerate(lines, 1):
        weight += len(line)
        if weight > MOST_BYTES:
            raise BadExport(number, f"exports from other tools can have at most {MOST_BYTES:,} bytes.")
        yield line
