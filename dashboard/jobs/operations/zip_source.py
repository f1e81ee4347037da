"""The files of an upload or a diff, as a source of znodes."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from typing import BinaryIO

from msgspec.structs import replace

from dashboard.jobs.formats.git_files import is_lfs_pointer
from dashboard.jobs.formats.zip_file import InvalidZipError, ZipReader, get_data_file, has_file_name, is_ignored
from dashboard.jobs.plans.candidates import SkipReason
from dashboard.jobs.running.context import JobFailedError, shorten
from dashboard.jobs.sources import BATCH_BYTES, BATCH_SIZE
from dashboard.jobs.subtree import ZnodeItem
from zkbridge.protocol.base import ErrorInfo


class ZipSource:
    """Read the files in a zip as znodes. `items` raises `JobFailedError` if the zip is invalid."""

    path = ""
    acl = False
    is_partial = False
    warnings = ()
    repairs_queues = False
    hidden_acl_reason = "a zip has no ACLs"

    def __init__(self, file: BinaryIO, directory: str = "") -> None:
        self._file = file
        self._directory = directory
        self._reader: ZipReader | None = None

    @property
    def reader(self) -> ZipReader:
        """Valid once the first znode has been read."""
        assert self._reader is not None
        return self._reader

    def is_unowned(self, znode: ZnodeItem) -> bool:
        """Return whether an ignore file names this znode. One that may have had children counts as a directory."""
        rules = self.reader.ignore_rules
        is_directory = znode.sequence_counter != 0 or znode.unlisted > 0 or znode.is_child_count_unknown
        return rules.matches(znode.path) or (is_directory and rules.matches(znode.path, is_directory=True))

    def specify_data(self, file: ZnodeItem) -> ZnodeItem:
        """Give a directory without a data file empty data, unless that file is ignored, or a download omitted it."""
        if file.unspecified != "all":
            return file
        name = get_data_file(file.path)
        is_owned = not (self.reader.ignore_rules.matches(name) or name in self.reader.omitted_paths)
        return replace(file, data=b"", unspecified="null") if is_owned else file

    def find_spare_reason(self, znode: ZnodeItem) -> SkipReason | None:
        """Return why a znode and its descendants are not extra although the files lack them, or None."""
        if is_ignored(znode.path):
            return "dot-file"
        if self.is_unowned(znode):
            return "ignored"
        if znode.kind == "ephemeral":
            return "ephemeral"
        if znode.unreadable:
            return "unreadable"
        if not has_file_name(znode.path):
            return "unsafe-name"
        return "omitted" if znode.path in self.reader.omitted_paths else None

    async def items(self, *, data: bool = True) -> AsyncIterator[ZnodeItem]:
        try:
            if self._reader is None:
                self._reader = await asyncio.to_thread(ZipReader, self._file, self._directory)
            items = map(self._reader.read, self._reader.paths)
            while batch := await asyncio.to_thread(_read_batch, items):
                for item in batch:
                    yield item
        except InvalidZipError as error:
            error_info = ErrorInfo(
                "bad-request", f"The zip or directory was rejected. {error}", "See 'zooscope docs directories'."
            )
            raise JobFailedError(error_info) from None

    def close(self) -> None:
        self._file.close()


def _read_batch(items: Iterator[ZnodeItem]) -> list[ZnodeItem]:
    batch: list[ZnodeItem] = []
    size_bytes = 0
    for item in items:
        batch.append(item)
        size_bytes += len(item.data or b"")
        if len(batch) == BATCH_SIZE or size_bytes > BATCH_BYTES:
            break
    return batch


def reject_lfs_pointer(file: ZnodeItem) -> None:
    if is_lfs_pointer(file.data):
        message = f"{shorten(file.path)} is a Git LFS pointer, and not the file's content. Nothing was changed."
        raise JobFailedError(ErrorInfo("bad-request", message, "Run 'git lfs pull', and try again."))
