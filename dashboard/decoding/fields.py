"""Protocol Buffers and Thrift: structures whose fields have numbers. Only the code of whoever wrote them has names."""

from __future__ import annotations

import struct
from collections.abc import Callable

from dashboard.decoding.binary import Pairs, Word, written
from dashboard.decoding.interface import Result, Text, Undecodable, readable

_DEEPEST = 20
"""Levels of structures in structures."""


class _Reader:
    """Bytes, read from the first on. Raises `Undecodable` where there are too few."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    @property
    def left(self) -> int:
        return len(self._data) - self._at

    def take(self, length: int) -> bytes:
        if not 0 <= length <= self.left:
            raise Undecodable("Unexpected end of data.")
        self._at += length
        return self._data[self._at - length : self._at]

    def number(self, form: str) -> int | float:
        (value,) = struct.unpack(form, self.take(struct.calcsize(form)))
        return value  # type: ignore[no-any-return]

    def varint(self) -> int:
        value = shift = 0
        while shift < 70:
            (byte,) = self.take(1)
            value, shift = value | (byte & 127) << shift, shift + 7
            if byte < 128:
                return value
        raise Undecodable("A varint is too long.")


class _Numbered:
    """What both have in common: a structure is read as a whole, and shown by the numbers of its fields."""

    name = label = ""
    quick = False

    def decode(self, data: bytes, limit: int) -> Result:
        words, cut = written(self._read(data), limit)
        return Text(words, "json", cut=cut)

    def _read(self, data: bytes) -> Pairs:
        raise NotImplementedError


class Protobuf(_Numbered):
    """Nothing in it says that it is this, so it goes by HBase's header, and by the names of Hadoop's znodes."""

    name = "protobuf"
    label = "Protocol Buffers"

    def detect(self, data: bytes, path: str) -> float:
        if data[:1] == b"\xff" and b"PBUF" in data[:300]:
            return 1.0
        if path.endswith(("/ActiveStandbyElectorLock", "/ActiveBreadCrumb")):
            return 0.9
        return 0.2 if data and data[0] >> 3 and data[0] & 7 in (0, 1, 2, 5) and readable(data[:64]) is None else 0

    def _read(self, data: bytes) -> Pairs:
        if data[:1] == b"\xff":
            data = data.partition(b"PBUF")[2]
        return _message(data, 0)


def _message(data: bytes, depth: int) -> Pairs:
    found, reader = Pairs(), _Reader(data)
    while reader.left:
        number, wire = divmod(reader.varint(), 8)
        if not number or depth == _DEEPEST:
            raise Undecodable("Not a valid message, or nested too deeply.")
        if wire == 0:
            value: object = reader.varint()
        elif wire == 2:
            value = _part(reader.take(reader.varint()), depth)
        elif wire in (1, 5):
            value = reader.number("<q" if wire == 1 else "<i")
        else:
            raise Undecodable("Unknown field type.")
        found.append((Word(str(number)), value))
    return found


def _part(data: bytes, depth: int) -> object:
    """A text, a message and bytes are written alike."""
    if (text := readable(data)) is not None and "\n" not in text[:1]:
        return text
    try:
        return _message(data, depth + 1)
    except Undecodable:
        return data


class Thrift(_Numbered):
    """Its binary protocol: one struct, the whole of the bytes."""

    name = "thrift"
    label = "Thrift"

    def detect(self, data: bytes, path: str) -> float:
        """It begins with a type and a small number, and ends with a zero."""
        return 0.65 if len(data) > 4 and 2 <= data[0] <= 15 and data[1] == data[-1] == 0 < data[2] else 0

    def _read(self, data: bytes) -> Pairs:
        reader = _Reader(data)
        found = _struct(reader, 0)
        if reader.left:
            raise Undecodable("Trailing bytes after the Thrift struct.")
        return found


_SCALARS: dict[int, Callable[[_Reader], object]] = {
    2: lambda reader: reader.take(1) != b"\0",
    3: lambda reader: reader.number(">b"),
    4: lambda reader: reader.number(">d"),
    6: lambda reader: reader.number(">h"),
    8: lambda reader: reader.number(">i"),
    10: lambda reader: reader.number(">q"),
}


def _struct(reader: _Reader, depth: int) -> Pairs:
    found = Pairs()
    while kind := reader.take(1)[0]:
        number = reader.number(">h")
        found.append((Word(str(number)), _value(reader, kind, depth + 1)))
    return found


def _value(reader: _Reader, kind: int, depth: int) -> object:
    if depth > _DEEPEST:
        raise Undecodable("The data is nested too deeply.")
    if kind in _SCALARS:
        return _SCALARS[kind](reader)
    if kind == 11:
        data = reader.take(int(reader.number(">i")))
        text = readable(data)
        return data if text is None else text
    if kind == 12:
        return _struct(reader, depth)
    if kind not in (13, 14, 15):
        raise Undecodable("Unknown field type.")
    key, value = reader.take(1)[0] if kind == 13 else 0, reader.take(1)[0]
    count = int(reader.number(">i"))
    if count > reader.left:
        raise Undecodable("Unexpected end of data.")
    if kind == 13:
        return Pairs((_value(reader, key, depth + 1), _value(reader, value, depth + 1)) for _ in range(count))
    return [_value(reader, value, depth + 1) for _ in range(count)]
