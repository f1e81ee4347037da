"""Binary formats: MessagePack, CBOR, numbers, and bytes that are written as text."""

from __future__ import annotations

import base64
import binascii
import io
import json
import math
import re
import struct
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime, timedelta

import cbor2
import msgpack

from dashboard.decoding.interface import DEEPEST, Bytes, Result, Text, Undecodable, readable, telling

# How people read the values of MessagePack and CBOR: JSON, and where that has no word, CBOR's notation (RFC 8949).


class Pairs(list[tuple[object, object]]):
    """A map as it was written, with any keys, in its order, and with duplicates."""


class Tagged:
    """A value with a number that gives its meaning."""

    def __init__(self, tag: int, value: object) -> None:
        self.tag = tag
        self.value = value


class Word:
    """Something that is written without changes."""

    def __init__(self, word: str) -> None:
        self.word = word


def written(value: object, limit: int) -> tuple[str, bool]:
    """The value over several lines, and whether it was cut off at ``limit`` characters."""
    writer = _Writer(limit)
    cut = False
    try:
        writer.write(value, 0)
    except _Full:
        cut = True
    # Half a surrogate pair has no place in UTF-8; a string that was not UTF-8 has such in place of its bytes.
    return "".join(writer.parts).encode("utf-8", "backslashreplace").decode(), cut


class _Full(Exception):
    pass


class _Writer:
    def __init__(self, left: int) -> None:
        self.parts: list[str] = []
        self._left = left

    def write(self, value: object, depth: int) -> None:
        if depth > DEEPEST:
            raise Undecodable("The data is nested too deeply to display.")
        if isinstance(value, Tagged):
            self._put(f"{value.tag}(")
            self.write(value.value, depth + 1)
            self._put(")")
        elif isinstance(value, Pairs):
            self._put("{" if value else "{}")
            for place, (key, inner) in enumerate(value):
                self._line(depth + 1, place)
                self.write(key, depth + 1)
                self._put(": ")
                self.write(inner, depth + 1)
            if value:
                self._line(depth)
                self._put("}")
        elif isinstance(value, list | tuple):
            self._put("[" if value else "[]")
            for place, inner in enumerate(value):
                self._line(depth + 1, place)
                self.write(inner, depth + 1)
            if value:
                self._line(depth)
                self._put("]")
        else:
            self._put(_scalar(value))

    def _line(self, depth: int, place: int = 0) -> None:
        self._put(("," if place else "") + "\n" + "  " * depth)

    def _put(self, part: str) -> None:
        self._left -= len(part)
        if self._left < 0:
            raise _Full
        self.parts.append(part)


def _scalar(value: object) -> str:
    if isinstance(value, Word):
        return value.word
    if isinstance(value, str):
        return json.dumps(value, ensure_ascii=False)
    if isinstance(value, bytes | bytearray):
        return f"h'{value.hex()}'"
    if isinstance(value, float) and not math.isfinite(value):
        return "NaN" if value != value else "Infinity" if value > 0 else "-Infinity"
    if isinstance(value, int | float) and not isinstance(value, bool):
        return repr(value)
    if value is None or isinstance(value, bool):
        return "null" if value is None else "true" if value else "false"
    raise Undecodable(f"Cannot display a value of type {type(value).__name__}.")


_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class MessagePack:
    name = "msgpack"
    label = "MessagePack"
    quick = False

    def detect(self, data: bytes, path: str) -> float:
        first = data[0] if data else 0
        if not (0x80 <= first <= 0x9F or 0xDC <= first <= 0xDF) or len(data) < 2:
            return 0
        return 0.1 if readable(data) is not None else 0.7

    def decode(self, data: bytes, limit: int) -> Result:
        try:
            value = msgpack.unpackb(
                data,
                raw=False,
                strict_map_key=False,
                unicode_errors="surrogateescape",
                ext_hook=Tagged,
                timestamp=0,
                object_pairs_hook=lambda pairs: Pairs((_timed(key), _timed(value)) for key, value in pairs),
                list_hook=lambda members: [_timed(member) for member in members],
            )
        except (ValueError, TypeError, OverflowError, RecursionError, msgpack.UnpackException):
            raise Undecodable("Not a single MessagePack value.") from None
        words, cut = written(_timed(value), limit)
        return Text(words, "json", cut=cut)


def _timed(value: object) -> object:
    """A moment in words, where it is one that people have names for."""
    if not isinstance(value, msgpack.Timestamp):
        return value
    try:
        return (_EPOCH + timedelta(seconds=value.seconds, microseconds=value.nanoseconds // 1000)).isoformat()
    except OverflowError:
        return Word(f"{value.seconds}.{value.nanoseconds:09} s")


_KNOWN = (*range(64), *range(100, 110), *range(256, 264), 1004, 43_000, 55_799)
"""Tags that the library would make something of, and more."""


class Cbor:
    """CBOR: one map, list or tagged value, the whole of the bytes. Tags are shown, and nothing is made of them."""

    name = "cbor"
    label = "CBOR"
    quick = False

    def detect(self, data: bytes, path: str) -> float:
        if data.startswith(b"\xd9\xd9\xf7"):
            return 1.0
        first = data[0] if data else 0
        if not 0x80 <= first <= 0xDB or len(data) < 2:
            return 0
        return 0.1 if readable(data) is not None else 0.7

    def decode(self, data: bytes, limit: int) -> Result:
        stream = io.BytesIO(data)
        reader = cbor2.CBORDecoder(
            stream,
            semantic_decoders={number: _kept(number) for number in _KNOWN},
            max_depth=DEEPEST,
            allow_duplicate_keys=False,
        )
        try:
            value = reader.decode()
        except (cbor2.CBORDecodeError, ValueError, TypeError, OverflowError, RecursionError):
            raise Undecodable("Invalid CBOR, excessive nesting, or a duplicate key.") from None
        if stream.tell() < len(data):
            raise Undecodable("Trailing bytes after the CBOR value.")
        words, cut = written(_plain(value), limit)
        return Text(words, "json", cut=cut)


def _kept(number: int) -> Callable[[object, bool], object]:
    return lambda value, immutable: cbor2.CBORTag(number, value)


def _plain(value: object) -> object:
    """The library's own values as the classes of this module."""
    if isinstance(value, cbor2.CBORTag):
        return Tagged(value.tag, _plain(value.value))
    if isinstance(value, cbor2.CBORSimpleValue):
        return Word(f"simple({value.value})")
    if value is cbor2.undefined:
        return Word("undefined")
    if isinstance(value, Mapping):
        return Pairs((_plain(key), _plain(inner)) for key, inner in value.items())
    if isinstance(value, list | tuple):
        return [_plain(inner) for inner in value]
    return value


_UNITS = {"seconds": 1, "milliseconds": 10**3, "microseconds": 10**6, "nanoseconds": 10**9}
_EARLY, _LATE = 1_000_000_000, 4_102_444_800
"""September 2001 and the year 2100, in seconds: a number between them may well be a moment."""

_DIGITS = re.compile(r"\s*[+-]?[0-9]{1,20}\s*")
_FLOATS = {4: "f", 8: "d"}


class Number:
    """A number, in bytes or in digits, and the moment that it may be."""

    name = "number"
    label = "number"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        if len(data) <= 22 and (found := readable(data)) is not None:
            if _DIGITS.fullmatch(found):
                return 0.9 if any(_moments(int(found))) else 0.2
            return 0.1 if len(data) in (1, 2, 4, 8) else 0
        return 0.6 if len(data) in (1, 2, 4, 8) else 0

    def decode(self, data: bytes, limit: int) -> Result:
        found = readable(data)
        if found is not None and _DIGITS.fullmatch(found):
            return Text("\n".join([found.strip(), *_moments(int(found))]))
        if len(data) not in (1, 2, 4, 8):
            raise Undecodable("Not a number. Expected decimal digits, or 1, 2, 4 or 8 bytes.")
        return Text("\n".join(_readings(data)))


def _readings(data: bytes) -> Iterator[str]:
    signed, unsigned = int.from_bytes(data, "big", signed=True), int.from_bytes(data, "big")
    yield f"{signed}" + ("" if signed >= 0 else f", or {unsigned} unsigned")
    yield from _moments(signed)
    if len(data) > 1:
        little = int.from_bytes(data, "little", signed=True)
        yield f"{little} little-endian"
        yield from _moments(little)
    if form := _FLOATS.get(len(data)):
        (real,) = struct.unpack(">" + form, data)
        yield f"{real:g} as a {'single' if form == 'f' else 'double'}-precision float"


def _moments(number: int) -> Iterator[str]:
    for unit, parts in _UNITS.items():
        if _EARLY * parts <= number < _LATE * parts:
            moment = _EPOCH + timedelta(microseconds=number * 10**6 // parts)
            shown = moment.strftime("%Y-%m-%d %H:%M:%S") + f".{moment.microsecond:06}".rstrip("0").removesuffix(".")
            yield f"{shown} UTC, as Unix time in {unit}"


_SPACE = re.compile(rb"[ \t\r\n]+")
_BASE64 = re.compile(rb"(?:[A-Za-z0-9+/]*|[A-Za-z0-9_-]*)={0,2}")
_HEX = re.compile(rb"(?:0[xX])?[0-9A-Fa-f]+")
_SHORTEST = 12


class Base64:
    """Bytes written as text: base64, and digits of hex."""

    name = "base64"
    label = "base64"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        if len(data) < _SHORTEST or not data[:1].isalnum() and data[:1] not in b"+/_-":
            return 0
        try:
            return 0.75 if telling(_of_base64(data)) else 0.2
        except Undecodable:
            return 0

    def decode(self, data: bytes, limit: int) -> Result:
        return Bytes(_of_base64(data))


class HexDigits:
    name = "hex"
    label = "hex digits"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        if len(data) < _SHORTEST:
            return 0
        try:
            return 0.8 if telling(_of_hex(data)) else 0.2
        except Undecodable:
            return 0

    def decode(self, data: bytes, limit: int) -> Result:
        return Bytes(_of_hex(data))


def _of_base64(data: bytes) -> bytes:
    """With or without its padding, in either alphabet, over lines or not."""
    digits = _SPACE.sub(b"", data)
    if not digits or not _BASE64.fullmatch(digits):
        raise Undecodable("Invalid base64: unexpected character.")
    bare = digits.rstrip(b"=")
    try:
        return base64.b64decode(bare + b"=" * (-len(bare) % 4), altchars=b"-_" if set(bare) & set(b"-_") else None)
    except binascii.Error:
        raise Undecodable("Invalid base64: the input is truncated.") from None


def _of_hex(data: bytes) -> bytes:
    digits = _SPACE.sub(b"", data)
    if not _HEX.fullmatch(digits):
        raise Undecodable("Invalid hex: only 0-9 and a-f are allowed.")
    bare = digits[2:] if digits[:2] in (b"0x", b"0X") else digits
    if len(bare) % 2:
        raise Undecodable("Invalid hex: odd number of digits.")
    return binascii.unhexlify(bare)
