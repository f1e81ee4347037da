"""The export format (docs/reference/export-format.md): one JSON line per znode, between a header and a trailer."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from hashlib import sha256
from typing import Literal, TypeVar

import msgspec

from dashboard.jobs.subtree import Item, has_parent, place, secret
from zkbridge.protocol.editing import MAX_DATA_BYTES, AclEntry
from zkbridge.protocol.topics import InvalidTopicError, check_new_path
from zkbridge.protocol.znodes import ZnodeKind

FORMAT = 2
KNOWN = (1, 2)
"""Formats that can be read. The first had no null data, and no znodes of more than 1 MB."""

MAX_LINE = 3 * MAX_DATA_BYTES
"""Bytes of the longest line. Data need at most two bytes for one, besides path and ACL."""

MAX_ACL = 1_000_000
"""Bytes of the longest ACL, which is the limit of a request to a server. In memory it needs many times as much."""

NO_ACL = msgspec.Raw(b"null")

Kept = TypeVar("Kept")

_CONTROL = re.compile(rb"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")
_END = re.compile(rb'\s*\{\s*"end"')


class BadExport(ValueError):
    """Raised for an export that is not valid or not complete. The text says where and why. ``line`` counts from 1."""

    def __init__(self, line: int, text: str) -> None:
        super().__init__(f"Line {line}: {text}")
        self.line = line


class Header(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The first line."""

    zooscope: Literal["export"]
    format: int
    path: str
    """Where the export comes from."""
    cluster: str = ""
    at: str = ""
    """The time in UTC."""
    zxid: str = ""
    """The last known transaction before the first znode was read. The export can have later changes."""
    acl: bool = False
    """Whether znodes have their ACLs. Otherwise, those without one become open to everybody."""
    partial: bool = False
    """Whether something may be missing: the configuration hides or redacts znodes, or Zooscope may not read some."""


class Line(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """A znode. If it has neither ``text`` nor ``base64``, its data are null. ``locked``: it could not be read.
    ``unlisted``: how many of its children are missing, because they could not be listed."""

    path: str
    kind: ZnodeKind = "persistent"
    ttl: int = 0
    owner: str = ""
    acl: msgspec.Raw = NO_ACL
    """A list of `AclEntry`, or null."""
    text: str | None = None
    base64: bytes | None = None
    locked: bool = False
    unlisted: int = 0
    sequence_counter: int = 0


class End(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """The last line, with the number of znodes and the digest of everything before it. ``omitted_count``: how many
    could not be read and have no data, or could not be listed and are missing.
    ``hidden_acls``: how many have an ACL with hidden
    password digests, which cannot be restored."""

    end: Literal[True]
    znodes: int
    sha256: str = ""
    omitted_count: int = 0
    hidden_acls: int = 0


_header, _line, _end = (msgspec.json.Decoder(kind) for kind in (Header, Line, End))
_acl = msgspec.json.Decoder(list[AclEntry] | None)
_encoder = msgspec.json.Encoder()


class Writer:
    """Call `begin`, `lines` as often as needed, and `end`. They return the bytes of an export. Raises `BadExport` if a
    `Reader` would refuse the result, because a znode may have grown meanwhile."""

    def __init__(self) -> None:
        self.znodes = self.omitted_count = self.hidden_acls = 0
        self._digest = sha256()

    def begin(self, header: Header) -> bytes:
        return self._add(_encoder.encode_lines([header]))

    def lines(self, items: Sequence[Item]) -> bytes:
        for item in items:
            self.znodes += 1
            check_length(item.data, self.znodes + 1)
        self.omitted_count += sum(item.locked + item.unlisted for item in items)
        self.hidden_acls += sum(secret(item.acl or []) for item in items)
        return self._add(_encoder.encode_lines([line(item) for item in items]))

    def end(self) -> bytes:
        return _encoder.encode_lines(
            [End(True, self.znodes, self._digest.hexdigest(), self.omitted_count, self.hidden_acls)]
        )

    def _add(self, text: bytes) -> bytes:
        self._digest.update(text)
        return text


class Reader:
    """Reads an export line by line. When the iteration has ended by itself, everything has been checked. ``lines``
    gives lines with their ends, none longer than `MAX_LINE` + 1. Raises `BadExport`."""

    def __init__(self, lines: Iterable[bytes]) -> None:
        self._lines = iter(lines)
        self._digest = sha256()
        self._number = 1
        self.header = self._begin()

    def __iter__(self) -> Iterator[Item]:
        before: str | None = None
        count = 0
        for text in self._lines:
            self._number += 1
            self._whole(text)
            if _END.match(text):
                self._finish(_read(text, _end, self._number), count)
                return
            found = _read(text, _line, self._number)
            self._check_place(found.path, before)
            before, count = found.path, count + 1
            self._digest.update(text)
            yield self._item(found)
        raise BadExport(self._number + 1, 'the file is truncated: the trailer, {"end": …}, is missing.')

    def _begin(self) -> Header:
        text = next(self._lines, b"")
        self._whole(text)
        header = _read(text, _header, 1)
        if header.format not in KNOWN:
            raise BadExport(
                1, f"format {header.format} is not supported. Zooscope reads formats {' and '.join(map(str, KNOWN))}."
            )
        self._digest.update(text)
        return header

    def _whole(self, text: bytes) -> None:
        if len(text) > MAX_LINE:
            raise BadExport(self._number, f"the line exceeds {MAX_LINE:,} bytes.")

    def _check_place(self, path: str, before: str | None) -> None:
        """It must be after the last one, and below a znode that was there."""
        check_relative(path, self._number)
        if before is None:
            if path:
                raise BadExport(self._number, 'the first znode must be the root of the subtree, with path "".')
        elif place(path) <= place(before):
            raise BadExport(
                self._number,
                f"{path!r} is out of order: znodes must be sorted by path segment, parents first.",
            )
        elif not has_parent(path, before):
            raise BadExport(self._number, f"the parent of {path!r} is missing.")

    def _item(self, found: Line) -> Item:
        if found.text is not None and found.base64 is not None:
            raise BadExport(self._number, "text and base64 are mutually exclusive.")
        if (found.kind == "ttl") != (0 < found.ttl < 1 << 40):
            raise BadExport(
                self._number, "a znode of kind ttl needs a ttl of 1 to 2**40 - 1 ms, and no other kind can have one."
            )
        data = found.text.encode() if found.text is not None else found.base64
        vague = data is None and not found.locked and self.header.format == 1
        check_length(data, self._number)
        if len(found.acl) > MAX_ACL:
            raise BadExport(self._number, f"the ACL exceeds {MAX_ACL:,} bytes.")
        acl = _read(found.acl, _acl, self._number)
        if acl is not None and not (acl and all(ace.perms.strip("cdrwa") == "" for ace in acl)):
            raise BadExport(self._number, "the ACL is empty, or has permissions other than the letters 'cdrwa'.")
        if self.header.acl and acl is None and not found.locked:
            words = (
                'the ACL is missing, but the header declares ACLs. To import with open ACLs, set "acl": '
                "false in the header."
            )
            raise BadExport(self._number, words)
        return Item(
            found.path,
            found.kind,
            found.ttl,
            b"" if vague else None if found.locked else data,
            acl,
            found.locked,
            found.owner,
            unlisted=found.unlisted,
            sequence_counter=found.sequence_counter,
            untold="null" if vague else "",
        )

    def _finish(self, end: End, count: int) -> None:
        if end.znodes != count:
            raise BadExport(self._number, f"the trailer declares {end.znodes:,} znodes, but the file has {count:,}.")
        if end.sha256 and end.sha256 != self._digest.hexdigest():
            words = "checksum mismatch. If you edited the file, remove sha256 from this line."
            raise BadExport(self._number, words)
        for rest in self._lines:
            if rest.strip():
                raise BadExport(self._number + 1, "unexpected lines after the trailer.")


def check_relative(path: str, number: int) -> None:
    """Raise `BadExport` unless a znode can be created at this relative path; '' is the top itself."""
    try:
        check_new_path(f"/{path}")
    except InvalidTopicError as bad:
        raise BadExport(number, f"invalid znode path. {bad.problem.message}") from None


def check_length(data: bytes | None, number: int) -> None:
    if data and len(data) > MAX_DATA_BYTES:
        raise BadExport(number, f"the data is {len(data):,} bytes, and the limit is {MAX_DATA_BYTES:,}.")


def line(item: Item) -> Line:
    text, blob = None, None
    if item.data is not None:
        text = readable(item.data)
        blob = item.data if text is None else None
    acl = NO_ACL if item.acl is None else msgspec.Raw(_encoder.encode(item.acl))
    counter = item.sequence_counter if item.is_drained else 0  # Otherwise the names of the children are checked.
    return Line(item.path, item.kind, item.ttl, item.owner, acl, text, blob, item.locked, item.unlisted, counter)


def readable(data: bytes) -> str | None:
    """The text of these bytes; None if they are not text, or have control characters."""
    if _CONTROL.search(data):
        return None
    try:
        return data.decode()
    except UnicodeDecodeError:
        return None


def _read(text: bytes | msgspec.Raw, decoder: msgspec.json.Decoder[Kept], number: int) -> Kept:
    try:
        return decoder.decode(text)
    except msgspec.ValidationError as error:
        raise BadExport(number, f"{error}.") from None
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        raise BadExport(number, "invalid JSON.") from None
