"""Keeps hidden znodes out of the bridge. It is between the session and everybody who uses it. Pure.

A request about a hidden znode is sent with a path where there is no znode. So it ends like any request about a missing
znode, and takes as long. Replies about other znodes have neither the names nor the number of hidden children, and no
redacted data.

Some traces remain: changes of hidden znodes raise the ``cversion`` and ``pzxid`` of their parent, and the ensemble's
zxid.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Any, TypeVar

import msgspec

from zkbridge.model.connect_string import ConnectString
from zkbridge.model.hidden import PathFilter
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.model.znode import STAT, PackedZnode, join, parent_of, with_fewer_children
from zkbridge.protocol.base import Path
from zkbridge.zookeeper.connection import Done
from zkbridge.zookeeper.requests import (
    NO_AUTH,
    NO_NODE,
    NOT_HERE,
    AddWatch,
    Make,
    Multi,
    MultiRead,
    ReadAcl,
    ReadData,
    ReadStat,
    Sent,
    Sync,
    WriteData,
)
from zkbridge.zookeeper.transactions import unread

Value = TypeVar("Value")

NOWHERE = "/zookeeper/config/none"
"""A path where there is no znode, and where nobody can create one."""


class Filter:
    """All paths here are full paths in the ensemble."""

    def __init__(self, hidden: PathFilter, hosts: ConnectString) -> None:
        self._hidden = _Prefixes(map(hosts.to_absolute, hidden.hidden))
        self._redacted = _Prefixes(map(hosts.to_absolute, hidden.redacted))
        self._hosts, self._veils = hosts, bool(hidden or hosts.chroot)
        self._below: dict[Path, list[Path]] = {}
        """Hidden children, by their parent; and which of them are there, as far as was asked last."""
        for path in self._hidden.paths:
            self._below.setdefault(parent_of(path), []).append(path)
        self._there: set[Path] = set()

    def hides(self, path: Path) -> bool:
        return path in self._hidden

    def heard(self, one: Transaction | TransactionGap) -> Transaction | TransactionGap:
        """The same without znodes outside the chroot or hidden ones, and without redacted data."""
        if not self._veils:
            return one
        if isinstance(one, TransactionGap):
            return msgspec.structs.replace(
                one, custom_acls=self._among(one.custom_acls), owners=self._among(one.owners)
            )
        writes = tuple(
            unread(write) if write.path in self._redacted and write.kind != "deleted" else write
            for write in one.writes
            if self._shows(write.path)
        )
        return msgspec.structs.replace(one, writes=writes)

    def _among(self, found: dict[Path, Value] | None) -> dict[Path, Value] | None:
        return None if found is None else {path: one for path, one in found.items() if self._shows(path)}

    def _shows(self, path: Path) -> bool:
        return path not in self._hidden and self._hosts.to_relative(path) is not None

    def asked(self, asked: Iterable[tuple[Sent, Done]]) -> Iterator[tuple[Sent, Done]]:
        """The requests to send instead of these, in the same order."""
        for request, done in asked:
            if isinstance(request, AddWatch | Sync):
                yield request, done
                continue
            # How many children are hidden has to be known before the parent's Stat comes.
            for parent in self._below.keys() & set(_paths(request)):
                for path in self._below[parent]:
                    yield ReadStat(path), partial(self._found, path)
            yield self._elsewhere(request), partial(self._answered, request, done)

    def _found(self, path: Path, value: Any, error: int) -> None:
        (self._there.add if error in (0, NO_AUTH) else self._there.discard)(path)

    def _elsewhere(self, request: Sent) -> Sent:
        """The same, with other paths in place of hidden ones. It gets no longer: a server may take no more."""
        if isinstance(request, MultiRead):
            data, children = map(self._moved, request.data), map(self._moved, request.children)
            return msgspec.structs.replace(request, data=list(data), children=list(children))
        if isinstance(request, Multi):
            return Multi([self._elsewhere(op) for op in request.ops])
        path = getattr(request, "path", "")
        if path not in self._hidden:
            return request
        less = {"data": request.data[len(NOWHERE) :]} if isinstance(request, Make | WriteData) and request.data else {}
        return msgspec.structs.replace(request, path=self._moved(path), **less)  # type: ignore[type-var]

    def _moved(self, path: Path) -> Path:
        return NOWHERE + path if path in self._hidden else path

    def _answered(self, request: Sent, done: Done, value: Any, error: int) -> None:
        if isinstance(request, Make) and error == NO_NODE and request.path in self._hidden.paths:
            error = NOT_HERE
        elif error:
            pass
        elif isinstance(request, ReadData) and request.path in self._redacted:
            value, error = None, NO_AUTH
        elif isinstance(request, MultiRead):
            asked = (*request.data, *request.children)
            value = [self._shown(path, found) for path, found in zip(asked, value, strict=True)]
        elif isinstance(request, Multi):
            value = [self._code(op, code) for op, code in zip(request.ops, value, strict=True)]
        elif isinstance(request, ReadAcl):
            value = value[0], self._shown(request.path, value[1])
        elif isinstance(value, bytes):
            value = self._shown(getattr(request, "path", ""), value)
        done(value, error)

    def _shown(self, path: Path, found: PackedZnode | list[str] | int) -> PackedZnode | list[str] | int:
        """A znode or the names of its children, without what is hidden; an error's code as it is."""
        hidden = self._below.get(path)
        if isinstance(found, list):
            return [name for name in found if join(path, name) not in hidden] if hidden else found
        if isinstance(found, int):
            return found
        if hidden:
            found = with_fewer_children(found, len(self._there.intersection(hidden)))
        return found[-STAT.size :] if path in self._redacted else found

    def _code(self, op: Sent, code: int) -> int:
        return NOT_HERE if code == NO_NODE and isinstance(op, Make) and op.path in self._hidden.paths else code


class _Prefixes:
    """Has paths, and all that lies below them. A million znodes are looked up in it."""

    def __init__(self, paths: Iterable[Path]) -> None:
        self.paths = frozenset(paths)
        self._beginnings = tuple(join(path, "") for path in self.paths)

    def __contains__(self, path: Path) -> bool:
        return path in self.paths or path.startswith(self._beginnings)


def _paths(request: Sent) -> Sequence[Path]:
    """Those whose Stat the reply has."""
    return request.data if isinstance(request, MultiRead) else (getattr(request, "path", ""),)
