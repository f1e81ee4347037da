"""Upload a zip of plain files to a subtree."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from functools import partial
from typing import BinaryIO

from msgspec.structs import replace
from typing_extensions import override

from dashboard.jobs.candidates import Candidate, SkipReason
from dashboard.jobs.context import (
    JobContext,
    JobFailedError,
    format_with_verb,
)
from dashboard.jobs.job_plan import JobPlan
from dashboard.jobs.planner import FallbackAcl, TransferRules
from dashboard.jobs.sources import BATCH_BYTES, BATCH_SIZE
from dashboard.jobs.subtree import (
    ZnodeItem,
)
from dashboard.jobs.transfer import Transfer
from dashboard.jobs.transfer_policy import Findings, Pair, TransferOptions, TransferPolicy
from dashboard.jobs.zip_format import InvalidZipError, ZipReader, has_file_name, is_bare_directory, is_ignored
from zkbridge.protocol.base import ErrorInfo


class ZipSource:
    """Read the files in a zip as znodes. `items` raises `JobFailedError` if the zip is invalid."""

    path = ""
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


def create_upload(context: JobContext, options: TransferOptions) -> Transfer:
    """Return a job that writes the files of a `ZipSource` to a subtree."""
    assert isinstance(options.source, ZipSource)
    return Transfer(context, options, "Wrote", partial(UploadPolicy, options.source))


def build_upload_rules(fallback_acl: FallbackAcl = "inherit") -> TransferRules:
    """An upload overwrites existing data, but changes no existing ACL."""
    return TransferRules("overwrite", acl=False, fallback_acl=fallback_acl)


class UploadPolicy(TransferPolicy):
    def __init__(self, source: ZipSource, options: TransferOptions, plan: JobPlan) -> None:
        super().__init__(options, plan)
        self._zip = source
        # The latest extra subtree for which a download would have a file.
        self._extra_with_file: str | None = None

    @override
    def adjust_pair(self, source: ZnodeItem | None, target: ZnodeItem | None) -> Pair:
        source, target = super().adjust_pair(source, target)
        if source and target and target.kind == "ephemeral":
            # A directory in the zip matches any kind of znode. Treat the source as a file, so that the conflict with
            # the ephemeral znode is reported.
            source = replace(source, unspecified="null")
        return source, target

    @override
    def find_keep_reason(self, extra: ZnodeItem, subtree_path: str) -> SkipReason | None:
        if not (is_bare_directory(extra) or is_ignored(extra.path)):
            self._extra_with_file = subtree_path
        if is_ignored(subtree_path):
            return "dot-file"
        if not has_file_name(extra.path):
            return "unsafe-name"
        return "omitted" if self._zip.was_omitted(extra.path) and not extra.unreadable else None

    @override
    async def plan_extra(self, extra: Candidate, keep_reason: SkipReason | None) -> None:
        if extra.path != self._extra_with_file:
            # Git and browsers drop empty directories, so the absence of this one does not ask for a deletion.
            keep_reason = keep_reason or extra.find_skip_reason() or "had-children"
        await super().plan_extra(extra, keep_reason)

    @override
    async def conclude(self, findings: Findings) -> None:
        root, counts = self.options.destination, self.plan.report.counts
        if self.options.delete_extra and not self._zip.has_files:
            message = f"The upload has no files, so everything under {root} would be deleted."
            raise JobFailedError(ErrorInfo("bad-request", message, "Check it, or delete the znodes separately."))
        if findings.source_count == 1 and not self._zip.has_files:
            raise JobFailedError(ErrorInfo("bad-request", "The upload has no files.", "Dot files are ignored."))
        await super().conclude(findings)
        if findings.is_unrelated and not counts["delete"]:
            self.plan.warnings.messages.append(
                f"The upload has nothing in common with {root}. "
                "Check that you chose the right directory, and not its parent."
            )
        if findings.obstacle and counts["conflict"]:
            hint = "Leave out or remove the files in conflict. A dry run lists them."
            findings.obstacle = replace(findings.obstacle, hint=hint)
        if ignored_count := self._zip.ignored_count:
            findings.remarks += f" {format_with_verb(ignored_count, 'dot file was', 'dot files were')} ignored."
