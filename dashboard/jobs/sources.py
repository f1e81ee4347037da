"""Sources of znodes for jobs: a live subtree, a subtree from the history, or an export file."""

import asyncio
import gzip
import zlib
from codecs import BOM_UTF8, BOM_UTF16_LE
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Sequence
from contextlib import aclosing, suppress
from datetime import UTC, datetime
from itertools import chain
from typing import BinaryIO, Protocol

from django.conf import settings
from msgspec.structs import replace

from dashboard.jobs.formats import foreign_exports
from dashboard.jobs.formats.export_file import MAX_LINE_BYTES, ExportReader, InvalidExportError, UnusableExportError
from dashboard.jobs.running.context import BridgeClient, JobFailedError
from dashboard.jobs.subtree import ZnodeItem, is_below, join_path, relative_path, withhold_digests
from zkbridge.protocol.base import ErrorInfo

# A file is parsed in a thread, in batches of this many znodes or about this many bytes.
BATCH_SIZE = 200
BATCH_BYTES = 4_000_000


SINGLE_VALUE_HINT = "To write a file as the value of one znode, use 'zooscope set /PATH --file FILE'."
KNOWN_FORMATS_HINT = (
    "The known formats are Zooscope's JSON lines, zkui's text and ZooNavigator's JSON, each optionally gzipped. "
    f"See 'zooscope docs export-format'. {SINGLE_VALUE_HINT}"
)

MAX_LEADING_BLANK_LINES = 1_000
GZIP_MAGIC = b"\x1f\x8b"
TAR_MAGIC = b"ustar"
TAR_MAGIC_OFFSET = 257


class Source(Protocol):
    """A sequence of znodes in which each parent precedes its children.

    A source can be iterated repeatedly, but not concurrently.
    """

    @property
    def path(self) -> str:
        """Where the subtree is or was, or "" if that is unknown. Valid once the first znode has been read."""

    @property
    def acl(self) -> bool:
        """Whether the znodes include their ACLs."""

    @property
    def is_partial(self) -> bool:
        """Whether znodes may be missing, other than those counted in `ZnodeItem.unlisted`. Valid after iterating."""

    @property
    def repairs_queues(self) -> bool:
        """Whether a transfer also advances the sequence counter of a parent in which it creates no item."""

    @property
    def hidden_acl_reason(self) -> str:
        """Why an ACL from this source may be incomplete.

        The text completes the sentence "The ACL cannot be copied, because …".
        """

    @property
    def warnings(self) -> Sequence[str]:
        """Where the source is ambiguous. Valid after iterating."""

    def items(self, *, data: bool = True) -> AsyncIterator[ZnodeItem]:
        """Without ``data``, a source may give only `ZnodeItem.unread_bytes`."""

    def close(self) -> None: ...


class LiveSource:
    """The current state of a subtree. ``is_partial`` says whether its cluster hides any znodes."""

    warnings = ()
    repairs_queues = True
    hidden_acl_reason = "password digests are hidden from Zooscope"

    def __init__(self, client: BridgeClient, path: str, *, is_partial: bool = False, acl: bool = True) -> None:
        self.acl = acl
        self.client = client
        self.path = path
        self.is_partial = is_partial

    def items(self, *, data: bool = True) -> AsyncIterator[ZnodeItem]:
        return self.client.iterate_items(self.path, acl=self.acl, data=data)

    def close(self) -> None:
        pass


class ExportableSource(LiveSource):
    """A subtree with only the digests that the user may export, for a diff or a copy to another cluster."""

    async def items(self, *, data: bool = True) -> AsyncIterator[ZnodeItem]:
        async for items, _ in self.client.iterate_pages(self.path, data=data, acl=self.acl, stat=True):
            withheld = await self.client.list_withheld_digests()
            for item in items:
                yield withhold_digests(item, withheld)


class HistorySource:
    """A subtree as it was just before a change.

    Iteration raises `JobFailedError` if the history does not contain the subtree.

    Attributes:
        has_restricted_data: Whether it has yielded data that is for admins only.
        is_archived: Whether the subtree is older than the complete history, so that znodes may be missing.
        before_missed_write: The earliest `zkbridge.protocol.history.PastSubtreePage.before_missed_write`.
    """

    is_partial = True
    warnings = ()
    repairs_queues = True
    hidden_acl_reason = "the history lacks it or its password digests, or you chose to ignore it"

    def __init__(self, client: BridgeClient, path: str, before: str, *, acl: bool) -> None:
        self._client = client
        self.path = path
        self._before = before
        self.has_restricted_data = False
        self.is_archived = False
        self.before_missed_write = ""
        self.acl = acl

    async def items(self, *, data: bool = True) -> AsyncIterator[ZnodeItem]:
        found_any = False
        pages = self._client.iterate_past_pages(self.path, self._before, include_archive=True, data=data)
        async for items, page in pages:
            self.is_archived |= page.is_incomplete
            positions = filter(None, (self.before_missed_write, page.before_missed_write))
            self.before_missed_write = min(
                positions, key=lambda text: [int(part, 16) for part in text.split("-")], default=""
            )
            shown = {entry.path for entry in page.entries if not entry.unreadable}
            self.has_restricted_data |= not shown.isdisjoint(page.restricted)
            for item in items:
                found_any = True
                acl = page.uncertain_acls and page.uncertain_acls.get(join_path(self.path, item.path))
                yield replace(item, uncertain_acl=acl) if acl else item
        if not found_any:
            message = "The history has no znode at this path at that time."
            hint = "If it was created later, delete it, or restore its parent. It may also be older than the history."
            raise JobFailedError(ErrorInfo("no-znode", message, hint))

    def close(self) -> None:
        pass


class FileSource:
    """A file that was exported by Zooscope or by another tool. The file may be gzipped.

    Iteration raises `JobFailedError` if the file is invalid.

    Args:
        destination: The znode that the file is compared with or written to, if that is known.
        directory: Read only the subtree at this path, which is relative to the root of the file.

    Attributes:
        stale_since: If the file holds a last known state, when that was current, in Unix ms. Valid after iterating.
    """

    repairs_queues = True
    hidden_acl_reason = "the file lacks it or its password digests"

    def __init__(self, file: BinaryIO, *, acl: bool, destination: str = "", directory: str = "") -> None:
        self._file = file
        self._destination = destination
        self._directory = directory.strip("/")
        self.acl = acl
        # Only Zooscope's own format says that a file is complete.
        self.is_partial = True
        self._bytes_read = 0  # Counted after decompression.
        self.path = ""
        self.warnings: Sequence[str] = ()
        self.stale_since: float | None = None

    async def get_original_path(self) -> str:
        """Return the path that the subtree was exported from, or "" if the file does not record it.

        Raises:
            JobFailedError: The file is invalid, or cannot be read.
        """
        async with aclosing(self.items()) as items:
            await anext(items, None)
        return self.path

    async def items(self, *, data: bool = True) -> AsyncGenerator[ZnodeItem]:
        try:
            items = await asyncio.to_thread(self._open_items)
            while batch := await asyncio.to_thread(self._read_batch, items):
                for item in batch:
                    if not self._directory:
                        yield item
                    elif item.path == self._directory or is_below(item.path, self._directory):
                        yield replace(item, path=relative_path(item.path, self._directory))
        except UnusableExportError as error:
            raise JobFailedError(ErrorInfo("bad-request", error.reason)) from None
        except InvalidExportError as error:
            error_info = ErrorInfo("bad-request", f"Invalid export file. {error}", KNOWN_FORMATS_HINT)
            raise JobFailedError(error_info) from None
        except OSError as error:
            raise JobFailedError(ErrorInfo("failed", f"Cannot reread the uploaded file: {error.strerror}.")) from None

    def close(self) -> None:
        self._file.close()

    def _open_items(self) -> Iterator[ZnodeItem]:
        self._bytes_read = 0
        self._file.seek(0)
        is_compressed = self._file.read(len(GZIP_MAGIC)) == GZIP_MAGIC
        self._file.seek(0)
        lines = self._read_lines(gzip.GzipFile(fileobj=self._file, mode="rb") if is_compressed else self._file)
        first_line = next(lines, b"").removeprefix(BOM_UTF8)
        blank_count = 0
        while first_line.isspace() and blank_count < MAX_LEADING_BLANK_LINES:
            first_line = next(lines, b"").removeprefix(BOM_UTF8)
            blank_count += 1
        if not first_line:
            raise UnusableExportError
        if first_line[TAR_MAGIC_OFFSET:].startswith(TAR_MAGIC):
            raise InvalidExportError(1, "the file is a tar archive. Extract it, and use the directory.")
        if first_line.startswith(BOM_UTF16_LE):  # Windows PowerShell's > writes this.
            raise InvalidExportError(1, "the file is in UTF-16. Save it as UTF-8.")
        if not first_line.endswith(b"\n") and b"\r" in first_line and not first_line.startswith(b"["):
            raise InvalidExportError(1, "the lines end with carriage returns only. Convert them to line feeds.")
        all_lines = chain([b"\n"] * blank_count, [first_line], lines)  # Errors give the line numbers of the file.
        if (foreign_export := foreign_exports.parse(first_line, all_lines)) is not None:
            self.acl = self.acl and foreign_export.acl
            self.warnings = foreign_export.warnings
            if not self._directory:
                self.warnings = [*self.warnings, *foreign_exports.check_destination(foreign_export, self._destination)]
            return iter(foreign_export.items)
        reader = ExportReader(chain([first_line], lines), first_line_number=blank_count + 1)
        self.acl = self.acl and reader.header.acl
        self.is_partial = reader.header.partial
        self.path = reader.header.path
        with suppress(ValueError, OverflowError):
            self.stale_since = (
                datetime.fromisoformat(reader.header.stale_since or "").astimezone(UTC).timestamp() * 1000
            )
        return iter(reader)

    def _read_batch(self, items: Iterator[ZnodeItem]) -> list[ZnodeItem]:
        batch: list[ZnodeItem] = []
        byte_limit = self._bytes_read + BATCH_BYTES
        for item in items:
            batch.append(item)
            if len(batch) == BATCH_SIZE or self._bytes_read > byte_limit:
                break
        return batch

    def _read_lines(self, file: BinaryIO | gzip.GzipFile) -> Iterator[bytes]:
        """Yield lines.

        Raises:
            InvalidExportError: A gzip file is corrupt, or expands beyond the upload limit as a zip bomb would.
        """
        line_number = 1
        try:
            while line := file.readline(MAX_LINE_BYTES + 1):
                self._bytes_read += len(line)
                if self._bytes_read > settings.MAX_UPLOAD:
                    limit = f"{settings.MAX_UPLOAD:,} bytes (ZOOSCOPE_MAX_UPLOAD_BYTES)"
                    raise UnusableExportError(f"The decompressed file exceeds {limit}.")
                yield line
                line_number += 1
        except EOFError, gzip.BadGzipFile, zlib.error:
            raise InvalidExportError(line_number, "the gzip file is truncated or corrupt at this line.") from None
