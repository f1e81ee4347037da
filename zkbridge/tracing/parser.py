"""Cuts the bytes of a connection into ZooKeeper's frames, and reads from them what a client does. Pure.

Passwords are in frames that begin a session or log somebody in. Nothing of these is kept but numbers.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from typing import NamedTuple, TypeVar

from zkbridge.protocol.znodes import ZnodeKind
from zkbridge.zookeeper.requests import Malformed, read_text

KEPT = 1 << 17
"""Bytes that are kept of a frame. Clients send the lists of their watches in parts of this length."""

_TAIL = 12
"""Bytes at the end of a frame that are always kept. The flags of a new znode are there, after its data."""

_LONGEST = 1 << 27
"""Bytes. What claims to be longer is no frame."""

_INT = struct.Struct("!i")
_PART = struct.Struct("!i?i")
_REPLY = struct.Struct("!iqi")
_GRANTED = struct.Struct("!iiq")
_GREETING = struct.Struct("!iqiq")


T = TypeVar("T")


class Unreadable(Exception):
    """Raised where these are no frames that this module knows. The text says why, after 'it …'."""


class Encrypted(Unreadable):
    """Raised for a client that speaks TLS."""


class Frame(NamedTuple):
    """A frame without its length. Of a long one, ``body`` has only the first bytes, and ``tail`` always the last."""

    body: bytes
    tail: bytes
    size: int

    @property
    def whole(self) -> bool:
        return len(self.body) == self.size


class Cutter:
    """Cuts one direction of a connection. It keeps at most `KEPT` bytes of each frame, however long this is."""

    def __init__(self) -> None:
        self._held = bytearray()
        self._tail = b""
        self._size = -1
        """Of the frame that has begun; -1 before one."""
        self._missing = 0

    def feed(self, data: bytes) -> Iterator[Frame]:
        """The frames that end with these bytes. Raise `Unreadable`."""
        at, end = 0, len(data)
        while True:
            if not self._held and self._size < 0 and end - at >= 4:  # most frames come whole
                (size,) = _INT.unpack_from(data, at)
                if 0 <= size <= min(KEPT, end - at - 4):
                    at += 4 + size
                    body = data[at - size : at]
                    yield Frame(body, body[-_TAIL:], size)
                    continue
            if self._size < 0:
                taken = min(4 - len(self._held), end - at)
                self._held += data[at : at + taken]
                at += taken
                if self._held[:2] == b"\x16\x03":
                    raise Encrypted("uses TLS, so it cannot be traced")
                if len(self._held) < 4:
                    return
                (self._size,) = _INT.unpack(self._held)
                if not 0 <= self._size <= _LONGEST:
                    raise Unreadable("does not use the ZooKeeper protocol")
                self._held, self._tail, self._missing = bytearray(), b"", self._size
            taken = min(self._missing, end - at)
            piece = data[at : at + taken]
            at += taken
            self._missing -= taken
            self._held += piece[: KEPT - len(self._held)]
            self._tail = (self._tail + piece[-_TAIL:])[-_TAIL:]
            if self._missing:
                return
            frame = Frame(bytes(self._held), self._tail, self._size)
            self._held, self._size = bytearray(), -1
            yield frame


# What a request is about

CREATED = {1: 4, 15: 4, 19: 4, 21: 12}
"""create, create2, createContainer, createTTL: how many bytes from the end of the request its flags stand."""
DELETED = frozenset((2, 20))
EXISTS, GET, LISTED = 3, 4, frozenset((8, 12))
MULTI, MULTI_READ = 14, 22
REMOVE_WATCHES, ADD_WATCH = 18, 106
SET_WATCHES = {101: 3, 105: 5}
"""setWatches, setWatches2: how many lists of paths they have."""
PING, CLOSE = 11, -11
_OTHERS = frozenset((5, 6, 7, 9, 13, 16, 17, 100, 102, 103, 104, 107))
"""Requests that change nothing that is known here: data, ACLs, sync, checks, logins, counts."""

_KINDS: dict[int, ZnodeKind] = {1: "ephemeral", 3: "ephemeral", 4: "container", 5: "ttl", 6: "ttl"}
"""What the flags of a new znode make of it, if it is not persistent."""
_SEQUENTIAL = frozenset((2, 3, 6))


class Asked(NamedTuple):
    """A request. ``watch``: whether it leaves a watch if it succeeds. ``number`` is a mode of addWatch or a type of
    removeWatches."""

    kind: int
    path: str = ""
    watch: bool = False
    made: ZnodeKind = "persistent"
    """What it creates."""
    sequential: bool = False
    number: int = 0
    parts: tuple[Asked, ...] = ()
    lists: tuple[tuple[str, ...], ...] = ()


class Greeting(NamedTuple):
    """What a client asks for first. ``session`` is 0 for a new one."""

    session: int
    timeout: int


class Reply(NamedTuple):
    """``body`` begins after the header."""

    xid: int
    error: int
    body: bytes


def greeting(frame: Frame) -> Greeting:
    """Raise `Unreadable`."""
    if len(frame.body) < _GREETING.size or frame.size > 4_096:
        raise Unreadable("does not use the ZooKeeper protocol")
    _, _, timeout, session = _GREETING.unpack_from(frame.body)
    return Greeting(session, timeout)


def granted(frame: Frame) -> Greeting:
    """The server's answer to that. ``session`` is 0 if the old one has expired."""
    if len(frame.body) < _GRANTED.size:
        raise Unreadable("received an invalid response")
    _, timeout, session = _GRANTED.unpack_from(frame.body)
    return Greeting(session, timeout)


def request(frame: Frame) -> tuple[int, Asked]:
    """Its number and what it asks. Raise `Unreadable`."""

    def read() -> tuple[int, Asked]:
        xid, kind = struct.unpack_from("!ii", frame.body)
        return xid, _asked(kind, frame)

    return _strictly(read)


def reply(frame: Frame) -> Reply:
    """Raise `Unreadable`."""

    def read() -> Reply:
        xid, _, error = _REPLY.unpack_from(frame.body)
        return Reply(xid, error, frame.body[_REPLY.size :])

    return _strictly(read)


def event(body: bytes) -> tuple[int, str]:
    """The type of a watch event and its path. Raise `Unreadable`."""

    def read() -> tuple[int, str]:
        (kind,) = _INT.unpack_from(body)
        return kind, read_text(body, 8)[0]

    return _strictly(read)


def made(asked: Asked, body: bytes) -> list[tuple[Asked, str]]:
    """What a request that succeeded has created or deleted, each with its path. Raise `Unreadable`."""
    if asked.kind in CREATED:
        return [(asked, _strictly(lambda: read_text(body, 0)[0]))]
    if asked.kind in DELETED:
        return [(asked, asked.path)]
    return _strictly(lambda: _made_together(asked.parts, body)) if asked.kind == MULTI else []


def count_before(number: int, body: bytes) -> int:
    """How many names in the answer to a list end with a lower number. -1 if the answer is too long to be read whole."""
    try:
        (count,) = _INT.unpack_from(body)
        at, found = 4, 0
        for _ in range(count):
            (length,) = _INT.unpack_from(body, at)
            at += 4 + max(length, 0)
            name = body[at - min(max(length, 0), 10) : at]
            found += len(name) == 10 and name.isdigit() and int(name) < number
        return found if at <= len(body) else -1
    except struct.error:
        return -1


def _strictly(read: Callable[[], T]) -> T:
    try:
        return read()
    except (struct.error, IndexError, Malformed):
        raise Unreadable("sent a frame that cannot be parsed") from None


def _asked(kind: int, frame: Frame) -> Asked:
    body = frame.body
    if kind in CREATED:
        return _create(kind, read_text(body, 8)[0], _INT.unpack_from(frame.tail, _TAIL - CREATED[kind])[0])
    if kind in DELETED:
        return Asked(kind, read_text(body, 8)[0])
    if kind in (EXISTS, GET) or kind in LISTED:
        path, at = read_text(body, 8)
        return Asked(kind, path, watch=bool(body[at]))
    if kind in (ADD_WATCH, REMOVE_WATCHES):
        path, at = read_text(body, 8)
        return Asked(kind, path, number=_INT.unpack_from(body, at)[0])
    if kind in (PING, CLOSE) or kind in _OTHERS:
        return Asked(kind)
    if not frame.whole:
        raise Unreadable("sent a request that is too large to trace")
    if kind in SET_WATCHES:
        return Asked(kind, lists=tuple(_lists(body, 16, SET_WATCHES[kind])))
    if kind in (MULTI, MULTI_READ):
        return Asked(kind, parts=tuple(_parts(body, 8)))
    raise Unreadable(f"sent a request with the unknown opcode {kind}")


def _create(kind: int, path: str, flags: int) -> Asked:
    return Asked(kind, path, made=_KINDS.get(flags, "persistent"), sequential=flags in _SEQUENTIAL)


def _lists(body: bytes, at: int, count: int) -> Iterator[tuple[str, ...]]:
    for _ in range(count):
        (length,) = _INT.unpack_from(body, at)
        at += 4
        paths = []
        for _ in range(length):
            path, at = read_text(body, at)
            paths.append(path)
        yield tuple(paths)


def _parts(body: bytes, at: int) -> Iterator[Asked]:
    """The requests in a multi."""
    while True:
        kind, done, _ = _PART.unpack_from(body, at)
        at += _PART.size
        if done:
            return
        path, at = read_text(body, at)
        if kind in CREATED:
            at = _after_acl(body, _after_data(body, at))
            yield _create(kind, path, _INT.unpack_from(body, at)[0])
            at += CREATED[kind]
        elif kind in DELETED or kind == 13:  # a check has a version, too
            yield Asked(kind, path)
            at += 4
        elif kind == 5:
            yield Asked(kind, path)
            at = _after_data(body, at) + 4
        elif kind == GET or kind in LISTED:
            yield Asked(kind, path)
            at += 1
        else:
            raise Unreadable(f"sent a multi request with the unknown opcode {kind}")


def _after_data(body: bytes, at: int) -> int:
    return at + 4 + int(max(_INT.unpack_from(body, at)[0], 0))


def _after_acl(body: bytes, at: int) -> int:
    (count,) = _INT.unpack_from(body, at)
    at += 4
    for _ in range(count):
        at = read_text(body, read_text(body, at + 4)[1])[1]
    return at


_STAT = 68


def _made_together(parts: tuple[Asked, ...], body: bytes) -> list[tuple[Asked, str]]:
    found: list[tuple[Asked, str]] = []
    at = 0
    for part in parts:
        kind, done, _ = _PART.unpack_from(body, at)
        at += _PART.size
        if done or kind == -1:  # one has failed, so nothing was done
            return []
        if part.kind in CREATED:
            path, at = read_text(body, at)
            at += _STAT if kind != 1 else 0
            found.append((part, path))
        elif part.kind in DELETED:
            found.append((part, part.path))
        elif part.kind == 5:
            at += _STAT
    return found
