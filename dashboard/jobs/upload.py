"""Upload a zip of plain files to a subtree, and optionally delete the "extras": znodes that are not in the zip."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from typing import BinaryIO

from msgspec.structs import replace

from dashboard.core.acl import mask_digest
from dashboard.jobs.checked_delete import Candidate, CheckedDeleter, DryRun, SkipReason
from dashboard.jobs.context import JobContext, JobFailedError, Outcome, format_with_verb, format_znodes
from dashboard.jobs.sources import BATCH_BYTES, BATCH_SIZE
from dashboard.jobs.subtree import ZnodeItem, is_below, join_path, parent_of
from dashboard.jobs.transfer import PLAN_STATUSES, Transfer, TransferRules, find_differences
from dashboard.jobs.zip_format import InvalidZipError, ZipReader, has_file_name, is_ignored
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import UNKNOWN_ACL, AclEntry

# The maximum number of znodes to delete. The list of these znodes is kept in memory until the files have been written.
MAX_EXTRA_ZNODES = 200_000


class ZipSource:
    """Read the files in a zip as znodes. `items` raises `JobFailedError` if the zip is invalid."""

    acl = False
    hidden_acl_reason = "Zooscope cannot fully read the ACL of the parent"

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
            problem = ErrorInfo("bad-request", f"The zip was rejected. {error}", "See docs/guide/directories.md.")
            raise JobFailedError(problem) from None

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
    """Write the files in a zip to a subtree.

    Existing data is overwritten, but existing ACLs never change. Extras are deleted only after all writes succeed.

    Args:
        inherit_acls: Give each new znode the ACL of its parent, instead of the open ACL.
        approved: The dry run that the user reviewed. Znodes that changed after that run are not overwritten or deleted.
    """

    def __init__(
        self,
        context: JobContext,
        source: ZipSource,
        destination: str,
        *,
        inherit_acls: bool = True,
        delete_extra: bool = False,
        dry_run: bool = False,
        approved: DryRun | None = None,
        topmost_parent: str | None = None,
    ) -> None:
        rules = TransferRules("overwrite", acl=inherit_acls)
        super().__init__(context, source, destination, rules, "Wrote", dry_run=dry_run, topmost_parent=topmost_parent)
        self._zip = source
        self._delete_extra = delete_extra
        self._approved = approved
        self._deleter = CheckedDeleter(context, destination, self._report, approved.delete_count if approved else 0)
        # The "extras" are the subtrees at the destination that are not in the zip.
        self._extras: list[Candidate] = []
        # The reasons for keeping certain extras, by path. An extra is kept if one of its znodes could not have been in
        # the zip, either because its name is not a safe file name or because the download omitted it.
        self._keep_reasons: dict[str, SkipReason] = {}
        self._has_common_znodes = False
        self._extra_count = 0
        self._is_prepared = False

    async def run(self) -> Outcome:
        start_zxid = (await self._context.client.count(self._destination)).zxid
        if self._approved is not None:
            self._approved.check_zxid(start_zxid)
        await self.prepare()
        if self._delete_extra and not self._zip.has_files:
            message = f"The zip has no files, so everything under {self._destination} would be deleted."
            raise JobFailedError(ErrorInfo("bad-request", message, "Check the zip, or delete the znodes separately."))
        self._is_prepared = True
        dry_run_zxid = self._approved.zxid if self._approved else int(start_zxid, 16)
        deletable = self._select_extras(self._extras, dry_run_zxid)
        if self._dry_run:
            for candidate in deletable:
                self._deleter.record(candidate)
            summary = (
                f"{self._format_dry_run()}{self._format_extras()}{self._format_root_warning()} Nothing was changed."
            )
        else:
            delete_count = sum(len(extra.versions) for extra in deletable)
            self._deleter.check_limit(delete_count)
            self._context.total = (self._context.total or 0) + delete_count
            await self.write()
            await self._refresh_zxids(deletable)
            for candidate in self._select_extras(deletable, dry_run_zxid):
                await self._deleter.delete(candidate)
            await self._deleter.flush()
            summary = f"{self.format_progress()}.{self._format_extras()}"
        statuses = (*PLAN_STATUSES, "delete") if self._delete_extra else PLAN_STATUSES
        report = self._report.serialize(*statuses) | self.counters.report() | {"zxid": start_zxid}
        return Outcome("done", summary + self.counters.format_warning(), report=report)

    def format_progress(self) -> str:
        if not self._is_prepared:
            return "Nothing was written"
        deleted_count = self._deleter.deleted_count
        return super().format_progress() + (f" and deleted {deleted_count:,}" if deleted_count else "")

    async def _iterate_pairs(self) -> AsyncIterator[tuple[ZnodeItem | None, ZnodeItem | None]]:
        # The ACLs of the current znode's ancestors, starting with the parent of the destination.
        acls = [await self._read_parent_acl()]
        async for source, target in super()._iterate_pairs():
            if source is None:
                if target is not None and self._delete_extra and not self._is_prepared:
                    self._add_extra(target)
                continue
            depth = source.path.count("/") + 1 if source.path else 0
            del acls[depth + 1 :]
            if target is None:
                acls.append(acls[-1])
                yield replace(source, acl=acls[-1]), None
                continue
            self._has_common_znodes |= source.path != ""
            acls.append(target.acl or list(UNKNOWN_ACL))
            if target.kind == "ephemeral":
                # A directory in the zip matches any kind of znode. Treat the source as a file, so that the conflict
                # with the ephemeral znode is reported.
                source = replace(source, unspecified="null")
            self._check_unchanged(source, target)
            yield source, target

    async def _read_parent_acl(self) -> list[AclEntry]:
        """Return the ACL of the destination's nearest existing ancestor."""
        client = self._context.client
        path = parent_of(self._destination) or "/"
        while (parent := await client.get_znode(path, acl=True)) is None and path != "/":
            path = parent_of(path) or "/"
        acl = parent.acl if parent and parent.acl else list(UNKNOWN_ACL)
        # Mask the digests unless the user can export the ancestor. Otherwise they would be copied to the destination,
        # where the user may be able to read them.
        return acl if await client.can_export(path) else [mask_digest(ace) for ace in acl]

    def _check_unchanged(self, source: ZnodeItem, target: ZnodeItem) -> None:
        if self._approved is None or target.mzxid <= self._approved.zxid:
            return
        if "data" in find_differences(source, target, acl=False):
            message = f"{join_path(self._destination, target.path)} has changed since the dry run."
            raise JobFailedError(ErrorInfo("wrong-version", message, "Start another dry run to review the change."))

    def _add_extra(self, item: ZnodeItem) -> None:
        self._context.raise_if_canceled()
        self._extra_count += 1
        if self._extra_count > MAX_EXTRA_ZNODES:
            message = f"More than {format_znodes(MAX_EXTRA_ZNODES)} under {self._destination} are not in the zip."
            raise JobFailedError(ErrorInfo("too-many", message, "Check the path, or delete them separately."))
        if self._extras and is_below(item.path, self._extras[-1].path):
            self._extras[-1].add(item)
        else:
            self._extras.append(Candidate(item))
        if not has_file_name(item.path):
            self._keep_reasons[self._extras[-1].path] = "unsafe-name"
        elif self._zip.was_omitted(item.path) and not item.unreadable:
            self._keep_reasons[self._extras[-1].path] = "omitted"

    async def _refresh_zxids(self, extras: list[Candidate]) -> None:
        """Reread the zxids of the extras after the files have been written.

        The version check on a delete is not enough, because it cannot detect a znode that was deleted and re-created.
        """
        if not extras:
            return
        extras_by_path = {path: extra for extra in extras for path, _ in extra.versions}
        async for items, _ in self._context.client.iterate_pages(self._destination, data=False):
            self._context.raise_if_canceled()
            for item in items:
                if extra := extras_by_path.get(item.path):
                    extra.last_zxid = max(extra.last_zxid, item.mzxid, item.pzxid)

    def _select_extras(self, extras: list[Candidate], zxid: int) -> list[Candidate]:
        """Return the extras to delete. Report the others, such as changed znodes and dot files, as skipped."""
        deletable = []
        for candidate in extras:
            reason = self._keep_reasons.get(candidate.path) or candidate.find_skip_reason(zxid)
            if is_ignored(candidate.path):
                reason = "dot-file"
            if reason is None:
                deletable.append(candidate)
            else:
                self._deleter.skip(candidate, reason)
        return deletable

    def _get_conflict_problem(self) -> ErrorInfo | None:
        problem = super()._get_conflict_problem()
        return problem and replace(problem, hint="Remove the files in conflict. A dry run lists them.")

    def _format_planned_counts(self) -> str:
        counts = self._report.counts
        return (
            f"{format_znodes(counts['create'])} would be created, {counts['overwrite']:,} overwritten and "
            f"{counts['delete']:,} deleted; {format_with_verb(counts['same'], 'is', 'are')} identical, "
            f"{format_with_verb(counts['conflict'], 'is', 'are')} in conflict."
        )

    def _format_root_warning(self) -> str:
        if self._has_common_znodes or not self._deleter.deleted_count:
            return ""
        return (
            f" The upload has nothing in common with {self._destination}, so it would replace the contents. "
            "Check the path and the directory in the zip."
        )

    def _format_extras(self) -> str:
        message = self._deleter.format_skipped("Would not delete" if self._dry_run else "Did not delete")
        if ignored_count := self._zip.ignored_count:
            message += f" {format_with_verb(ignored_count, 'dot file was', 'dot files were')} ignored."
        return message
