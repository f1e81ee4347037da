"""Upload a zip of plain files to a subtree."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Collection, Iterator
from typing import BinaryIO

from msgspec.structs import replace

from dashboard.jobs.candidates import SkipReason
from dashboard.jobs.context import JobContext, JobFailedError, format_with_verb
from dashboard.jobs.sources import BATCH_BYTES, BATCH_SIZE
from dashboard.jobs.subtree import ZnodeItem
from dashboard.jobs.transfer import FallbackAcl, Transfer, TransferRules
from dashboard.jobs.zip_format import InvalidZipError, ZipReader, has_file_name, is_ignored
from zkbridge.protocol.base import ErrorInfo


class ZipSource:
    """Read the files in a zip as znodes. `items` raises `JobFailedError` if the zip is invalid."""

    acl = False
    is_partial = False
    warnings = ()
    hidden_acl_reason = "a zip has no ACLs"

    def __init__(self, file: BinaryIO, directory: str = "") -> None:
        self._file = file
        self._directory = directory
        self._reader: ZipReader | None = None

    @property
    def ignored_count(self) -> int:
        return self._reader.ignored_count if self._reader else 0

    @property
    def has_files(self) -> bool:
        return self._reader is not None and self._reader.has_files

    def was_omitted(self, path: str) -> bool:
        """Return whether the download that produced the zip had to omit this znode."""
        return self._reader is not None and path in self._reader.omitted_paths

    async def items(self) -> AsyncIterator[ZnodeItem]:
        try:
            if self._reader is None:
                self._reader = await asyncio.to_thread(ZipReader, self._file, self._directory)
            items = map(self._reader.read, self._reader.paths)
            while batch := await asyncio.to_thread(_read_batch, items):
                for item in batch:
                    yield item
        except InvalidZipError as error:
            error_info = ErrorInfo("bad-request", f"The zip was rejected. {error}", "See 'zooscope docs directories'.")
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


class DirectoryUpload(Transfer):
    """Write the files in a zip to a subtree. Existing data is overwritten, but existing ACLs never change."""

    def __init__(
        self,
        context: JobContext,
        source: ZipSource,
        destination: str,
        *,
        fallback_acl: FallbackAcl = "inherit",
        excluded: Collection[str] = (),
        delete_extra: bool = False,
        topmost_parent: str | None = None,
    ) -> None:
        super().__init__(
            context,
            source,
            destination,
            TransferRules("overwrite", acl=False, fallback_acl=fallback_acl),
            "Wrote",
            excluded=excluded,
            delete_extra=delete_extra,
            topmost_parent=topmost_parent,
        )
        self._zip = source

    async def _finish_deletes(self) -> None:
        if self._delete_extra and not self._zip.has_files:
            message = f"The zip has no files, so everything under {self._root} would be deleted."
            raise JobFailedError(ErrorInfo("bad-request", message, "Check the zip, or delete the znodes separately."))
        await super()._finish_deletes()

    async def _iterate_pairs(self) -> AsyncIterator[tuple[ZnodeItem | None, ZnodeItem | None]]:
        async for source, target in super()._iterate_pairs():
            if source and target and target.kind == "ephemeral":
                # A directory in the zip matches any kind of znode. Treat the source as a file, so that the conflict
                # with the ephemeral znode is reported.
                source = replace(source, unspecified="null")
            yield source, target

    def _find_keep_reason(self, extra: ZnodeItem, subtree_path: str) -> SkipReason | None:
        if is_ignored(subtree_path):
            return "dot-file"
        if not has_file_name(extra.path):
            return "unsafe-name"
        return "omitted" if self._zip.was_omitted(extra.path) and not extra.unreadable else None

    def _get_unrelated_source_warning(self) -> str:
        return super()._get_unrelated_source_warning() or (
            f"The upload has nothing in common with {self._root}. "
            "Check that you chose the right directory, and not its parent."
        )

    def _get_conflict_error(self) -> ErrorInfo | None:
        error = super()._get_conflict_error()
        return error and replace(error, hint="Leave out or remove the files in conflict. A dry run lists them.")

    def _format_remarks(self) -> str:
        message = super()._format_remarks()
        if ignored_count := self._zip.ignored_count:
            message += f" {format_with_verb(ignored_count, 'dot file was', 'dot files were')} ignored."
        return message
