"""Sources of znodes for jobs: a subtree as it is or as it was, or an export in a file."""

from __future__ import annotations

import asyncio
import gzip
import zlib
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import aclosing
from itertools import chain
from typing import BinaryIO, Protocol

from django.conf import settings

from dashboard.jobs import other_formats
from dashboard.jobs.context import Asking, Stopped
from dashboard.jobs.export_format import MAX_LINE, BadExport, Reader
from dashboard.jobs.subtree import Item
from zkbridge.protocol.base import Problem

BATCH, BATCH_BYTES = 200, 4_000_000
"""How many znodes, and about how many bytes, are read from the file at a time, outside the event loop."""


GZIP = b"\x1f\x8b"
"""The first bytes of a gzip file."""


class Source(Protocol):
    """Can be read from the beginning several times, but only one at a time."""

    @property
    def acl(self) -> bool:
        """Whether it has ACLs."""

    @property
    def hides(self) -> str:
        """Why an ACL cannot be copied: 'because …'."""

    def items(self) -> AsyncIterator[Item]: ...

    def close(self) -> None: ...


class Subtree:
    hides = "password digests are hidden from Zooscope"

    def __init__(self, asking: Asking, path: str, *, acl: bool) -> None:
        self._asking, self._path, self.acl = asking, path, acl

    def items(self) -> AsyncIterator[Item]:
        return self._asking.items(self._path, acl=self.acl)

    def close(self) -> None:
        pass


class Past:
    """A subtree as it was just before a change. Raises `Stopped` if the history does not have it."""

    hides = "the history lacks it or its password digests"

    def __init__(self, asking: Asking, path: str, before: str, *, acl: bool) -> None:
        self._asking, self._path, self._before, self.acl = asking, path, before, acl

    async def items(self) -> AsyncIterator[Item]:
        found = False
        async for items, _ in self._asking.past(self._path, self._before):
            for item in items:
                found = True
                yield item
        if not found:
            words = "The history has no znode at this path at that time."
            raise Stopped(Problem("no-znode", words, "It may be older than the history."))

    def close(self) -> None:
        pass


class Export:
    """An export in ``file``, which is closed at the end. It can be packed, or from another tool. Raises `Stopped` if it
    is not complete."""

    hides = "the file lacks it or its password digests"

    def __init__(self, file: BinaryIO, *, acl: bool) -> None:
        self._file, self.acl = file, acl
        self._read = 0
        """Bytes, unpacked."""
        self._origin = ""

    async def origin(self) -> str:
        """The path that the znodes had; '' if the file does not say it."""
        async with aclosing(self.items()) as items:
            await anext(items, None)
        return self._origin

    async def items(self) -> AsyncGenerator[Item]:
        try:
            rest = await asyncio.to_thread(self._begin)
            while batch := await asyncio.to_thread(self._batch, rest):
                for item in batch:
                    yield item
        except BadExport as bad:
            words = f"Invalid export file. {bad}"
            raise Stopped(Problem("bad-request", words, "See docs/reference/export-format.md.")) from None
        except OSError as error:
            raise Stopped(Problem("failed", f"Cannot reread the uploaded file: {error.strerror}.")) from None

    def close(self) -> None:
        self._file.close()

    def _begin(self) -> Iterator[Item]:
        self._read = 0
        self._file.seek(0)
        packed = self._file.read(len(GZIP)) == GZIP
        self._file.seek(0)
        rest = self._lines(gzip.GzipFile(fileobj=self._file) if packed else self._file)
        first = next(rest, b"")
        whole = chain([first], rest)
        if (found := other_formats.read(first, whole)) is not None:
            self.acl = self.acl and found.acl
            return iter(found.items)
        reader = Reader(whole)
        self.acl = self.acl and reader.header.acl
        self._origin = reader.header.path
        return iter(reader)

    def _batch(self, items: Iterator[Item]) -> list[Item]:
        found: list[Item] = []
        most = self._read + BATCH_BYTES
        for item in items:
            found.append(item)
            if len(found) == BATCH or self._read > most:
                break
        return found

    def _lines(self, file: BinaryIO | gzip.GzipFile) -> Iterator[bytes]:
        """Raise `BadExport` where a packed file is damaged, or has more in it than may be sent as it is."""
        number = 1
        try:
            while line := file.readline(MAX_LINE + 1):
                self._read += len(line)
                if self._read > settings.MAX_UPLOAD:
                    raise BadExport(
                        number, f"the decompressed file exceeds {settings.MAX_UPLOAD:,} bytes at this line."
                    )
                yield line
                number += 1
        except (EOFError, gzip.BadGzipFile, zlib.error):
            raise BadExport(number, "the gzip file is truncated or corrupt at this line.") from None
