"""The interface of a decoder, and its results."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Protocol

MAX_OUTPUT = 1_000_000
"""Bytes that one layer can have."""

ALLOWANCE, RATIO = 65_536, 200
"""Bytes that are always allowed, and how many times the znode's length are allowed, up to `MAX_OUTPUT`."""

MAX_LAYERS = 4
DEEPEST = 200
"""Levels of nesting. Deeper values are not decoded, because their indentation alone would fill the memory."""

SURE = 0.5
"""From this confidence on, a decoder is used automatically."""

UNCHANGED = "Showing it unformatted."


def allowed(length: int) -> int:
    """Bytes that the decoded data of a znode with ``length`` bytes can have."""
    return min(MAX_OUTPUT, max(ALLOWANCE, RATIO * length))


class Undecodable(Exception):
    """Raised if the decoder cannot read the bytes. The message tells people why, and has no data."""


@dataclass(frozen=True)
class Text:
    """The last layer: readable text."""

    text: str
    language: str = "text"
    """For colours: 'json', 'xml', 'yaml', 'properties' or 'text'."""
    cut: bool = False
    warning: str = ""


@dataclass(frozen=True)
class Bytes:
    """Bytes for the next layer."""

    data: bytes
    cut: bool = False
    """Whether there is more that was not unpacked."""
    warning: str = ""


Result = Text | Bytes


class Decoder(Protocol):
    """Pure, and safe for all bytes: its time is linear in its input and its possible output."""

    @property
    def name(self) -> str:
        """For programs; it never changes."""

    @property
    def label(self) -> str:
        """For people, within a sentence: 'gzip', 'JSON'."""

    @property
    def quick(self) -> bool:
        """Whether it is so fast for a few kilobytes that it needs no worker process."""

    def detect(self, data: bytes, path: str) -> float:
        """How likely it is that this decoder fits, from 0 to 1. It is fast and never raises."""

    def decode(self, data: bytes, limit: int) -> Result:
        """Decode everything, with at most ``limit`` bytes as result. Raise `Undecodable`."""


_CONTROL = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")

MAGIC = (
    b"\x1f\x8b\x08",
    b"\x78\x5e",
    b"\x78\x9c",
    b"\x78\xda",
    b"\xff\x06\x00\x00sNaPpY",
    b"\x82SNAPPY\x00",
    b"\xac\xed\x00\x05",
    b"\xd9\xd9\xf7",
)
"""The first bytes of gzip, zlib, two framings of snappy, Java's serialisation and self-described CBOR."""


def text(data: bytes) -> str | None:
    """The text; None if it is not UTF-8. A byte order mark at the beginning is removed."""
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        return None


def readable(data: bytes) -> str | None:
    """The text; None if it is not UTF-8, or has control characters that text does not have."""
    found = text(data)
    return None if found is None or _CONTROL.search(found) else found


def telling(data: bytes) -> bool:
    """Whether this result of unpacking cannot be an accident."""
    return data.startswith(MAGIC) or (len(data) >= 4 and readable(data) is not None)


def whole_characters(data: bytes) -> bytes:
    """Remove an incomplete UTF-8 character at the end, where the data were cut."""
    for back in range(1, min(3, len(data)) + 1):
        byte = data[-back]
        if byte & 0xC0 == 0x80:
            continue
        needs = 4 if byte >= 0xF0 else 3 if byte >= 0xE0 else 2 if byte >= 0xC0 else 1
        return data[:-back] if needs > back else data
    return data
