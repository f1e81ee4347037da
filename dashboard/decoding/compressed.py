"""gzip and zlib, up to the limit."""

from __future__ import annotations

import zlib

import cramjam

from dashboard.decoding.interface import Bytes, Result, Undecodable, telling, whole_characters

_GZIP, _ZLIB = 31, 15

_MOST_MEMBERS = 100


class Gzip:
    name = "gzip"
    label = "gzip"
    quick = False

    def detect(self, data: bytes, path: str) -> float:
        return 1.0 if data.startswith(b"\x1f\x8b\x08") else 0

    def decode(self, data: bytes, limit: int) -> Result:
        """Decode all members, as gzip itself does."""
        found = b""
        rest = data
        for _ in range(_MOST_MEMBERS):
            member = _unpacked(rest, limit - len(found), _GZIP, self.label)
            found += member.data
            if member.cut:
                return _cut(found)
            rest = member.rest.lstrip(b"\0")
            if not rest:
                return Bytes(found)
            if not rest.startswith(b"\x1f\x8b"):
                return Bytes(found, warning="Trailing bytes after the gzip data.")
        return _cut(found)


class Zlib:
    name = "zlib"
    label = "zlib"
    quick = False

    def detect(self, data: bytes, path: str) -> float:
        if len(data) < 6 or data[0] & 0x8F != 0x08 or (data[0] << 8 | data[1]) % 31 or data[1] & 0x20:
            return 0
        return 0.8 if data[0] == 0x78 else 0.55

    def decode(self, data: bytes, limit: int) -> Result:
        member = _unpacked(data, limit, _ZLIB, self.label)
        if member.cut:
            return _cut(member.data)
        if member.rest:
            return Bytes(member.data, warning="Trailing bytes after the zlib data.")
        return Bytes(member.data)


class _Member:
    def __init__(self, data: bytes, rest: bytes, cut: bool) -> None:
        self.data = data
        self.rest = rest
        self.cut = cut


def _unpacked(data: bytes, limit: int, form: int, label: str) -> _Member:
    unpacker = zlib.decompressobj(form)
    try:
        found = unpacker.decompress(data, limit + 1)
    except zlib.error:
        raise Undecodable(f"Invalid or corrupt {label} data.") from None
    if len(found) > limit:
        return _Member(found[:limit], b"", True)
    if not unpacker.eof:
        raise Undecodable(f"The {label} data is truncated.")
    return _Member(found, unpacker.unused_data, False)


def _cut(found: bytes) -> Bytes:
    return Bytes(whole_characters(found), cut=True)


_FRAMED = b"\xff\x06\x00\x00sNaPpY"
_JAVA = b"\x82SNAPPY\x00"
_JAVA_HEADER = 16
_MOST = 64
"""Bytes that three of snappy can become at the most, so a length that claims more than these times is no snappy's."""


class Snappy:
    """snappy in its three forms: bare, in Google's frames, and in those of Java's snappy streams."""

    name = "snappy"
    label = "snappy"
    quick = False

    def detect(self, data: bytes, path: str) -> float:
        if data.startswith((_FRAMED, _JAVA)):
            return 1.0
        length = _length(data)
        if not 4 <= length <= _MOST * len(data) or len(data) < 6:
            return 0
        # Nothing marks its beginning: what was packed must speak for it.
        try:
            found = _block(data, 65_536)
        except Undecodable:
            return 0
        return 0.7 if telling(found) else 0.2

    def decode(self, data: bytes, limit: int) -> Result:
        if data.startswith(_FRAMED):
            return self._framed(data, limit)
        if data.startswith(_JAVA):
            return self._java(data, limit)
        return Bytes(_block(data, limit))

    def _framed(self, data: bytes, limit: int) -> Result:
        """The library checks each chunk's sum; how long the chunks become is counted before."""
        at, total = 0, 0
        while at < len(data):
            kind, size = data[at], int.from_bytes(data[at + 1 : at + 4], "little")
            body = data[at + 4 : at + 4 + size]
            if len(body) < size or 0x02 <= kind <= 0x7F:
                raise Undecodable("The snappy data is truncated or corrupt.")
            more = _length(body[4:]) if kind == 0x00 else size - 4 if kind == 0x01 else 0
            if more < 0:
                raise Undecodable("The framed snappy data is corrupt.")
            if total + more > limit:
                break
            total += more
            at += 4 + size
        try:
            found = bytes(cramjam.snappy.decompress(data[:at], output_len=total)) if total else b""
        except (cramjam.DecompressionError, ValueError, OverflowError):
            raise Undecodable("The framed snappy data is corrupt.") from None
        return Bytes(whole_characters(found), cut=True) if at < len(data) else Bytes(found)

    def _java(self, data: bytes, limit: int) -> Result:
        found: list[bytes] = []
        left, at = limit, _JAVA_HEADER
        while at < len(data):
            size = int.from_bytes(data[at : at + 4], "big")
            body = data[at + 4 : at + 4 + size]
            if len(body) < size or not size:
                raise Undecodable("The snappy data is truncated or corrupt.")
            if _length(body) > left:
                return Bytes(whole_characters(b"".join(found)), cut=True)
            found.append(_block(body, left))
            left -= len(found[-1])
            at += 4 + size
        return Bytes(b"".join(found))


def _block(data: bytes, limit: int) -> bytes:
    length = _length(data)
    if not 0 <= length <= _MOST * len(data):
        raise Undecodable("Not snappy data.")
    if length > limit:
        raise Undecodable(f"The decompressed size would be {length:,} bytes. The limit is {limit:,}.")
    try:
        return bytes(cramjam.snappy.decompress_raw(data))
    except (cramjam.DecompressionError, ValueError, OverflowError):
        raise Undecodable("Invalid or corrupt snappy data.") from None


def _length(data: bytes) -> int:
    """How long the bytes say that they become; -1 where they do not."""
    value = 0
    for place, byte in enumerate(data[:5]):
        value |= (byte & 0x7F) << (7 * place)
        if byte < 0x80:
            return value
    return -1
