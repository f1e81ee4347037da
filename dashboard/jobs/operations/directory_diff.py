"""Compare a subtree with a zip of plain files. See docs/guide/directories.md."""

from collections import Counter
from typing import override

from msgspec.structs import replace

from dashboard.jobs.formats.zip_file import is_bare_directory
from dashboard.jobs.operations.broken_files import BrokenFiles
from dashboard.jobs.operations.diff import SubtreeDiff
from dashboard.jobs.operations.drift import ChangedSides
from dashboard.jobs.operations.upload import format_unrelated_warning
from dashboard.jobs.operations.zip_source import ZipSource, reject_lfs_pointer
from dashboard.jobs.running.baseline import Baseline, BaselineStorage
from dashboard.jobs.running.context import JobContext, NamedZnodes, Outcome, format_znodes, is_system_path
from dashboard.jobs.running.report import ChangedSide
from dashboard.jobs.sources import LiveSource
from dashboard.jobs.subtree import ZnodeItem, is_below, join_path
from dashboard.jobs.transfers.decisions import find_differences

# The default of jute.maxbuffer, less some room for the path and the ACL.
USUAL_MAX_VALUE_BYTES = 1_047_000

SIDE_LABELS: dict[ChangedSide, str] = {"file": "in the files", "znode": "in ZooKeeper", "both": "on both sides"}


class DirectoryDiff(SubtreeDiff):
    """Report how the files differ from the tree and which side has changed, but nothing that files cannot express."""

    # A pull request can add a whole subtree.
    allows_missing_left = True

    _baseline: Baseline

    def __init__(self, context: JobContext, path: str, files: ZipSource, storage: BaselineStorage) -> None:
        super().__init__(
            context, LiveSource(context.client, path, acl=False), files, (f"in {path}", "in the files"), acl=False
        )
        self._root = path
        self._files = files
        self._storage = storage
        self._sides = ChangedSides(context.client, path)
        self._side_counts: Counter[ChangedSide] = Counter()
        self._never_uploaded_count = 0
        # The bare directories above the current znode that the files lack. They differ only if a descendant does.
        self._bare_directories: list[ZnodeItem] = []
        self._spared_root: str | None = None
        self._unnamed = NamedZnodes()
        self._uncompared = NamedZnodes()
        self._large = NamedZnodes()
        self._broken = BrokenFiles(path)
        self._has_common_path = False

    @override
    async def run(self) -> Outcome:
        self._baseline = await self._storage.load(self._root)
        return await super().run()

    @override
    def _compare_pair(self, left: ZnodeItem | None, right: ZnodeItem | None) -> None:
        item = left or right
        assert item is not None
        if self._spared_root is not None and is_below(item.path, self._spared_root):
            return
        if left and left.unreadable and left.path in self._files.reader.omitted_paths:
            self._spared_root = left.path
            if right is not None:
                self._uncompared.add(join_path(self._root, left.path))
            return
        if right and len(right.data or b"") > USUAL_MAX_VALUE_BYTES and (left is None or left.data != right.data):
            self._large.add(join_path(self._root, right.path))
        if left is not None and right is not None:
            self._compare_with_file(left, right)
        elif left is not None:
            self._add_extra(left)
        elif not (self._root == "/" and is_system_path(f"/{item.path}")):
            self._add_pair(None, right)

    def _add_pair(self, znode: ZnodeItem | None, file: ZnodeItem | None) -> None:
        """Compare a pair that files can express. If it differs, note which side has changed."""
        unreadable_count = self._report.counts["unreadable"]
        specified = file and self._files.specify_data(file)
        super()._compare_pair(znode, specified)
        is_identical = znode and specified and not find_differences(znode, specified, acl=False)
        if is_identical or self._report.counts["unreadable"] > unreadable_count:
            return
        item = znode or file
        assert item is not None
        side = self._baseline.find_changed_side(item.path, file, znode)
        if file is not None:
            reject_lfs_pointer(file)
            is_written = side != "znode" or znode is None
            if is_written and file.unspecified != "all":
                self._broken.add(file, znode)
        # Without a file in either upload, the baseline cannot tell whether the znode has changed since.
        lacks_file = file is None or file.unspecified == "all"
        if side == "znode" and znode and lacks_file and item.path not in self._baseline:
            self._never_uploaded_count += 1
        else:
            self._side_counts[side] += 1
        self._sides.add(item.path, side, znode.revision if znode else None)

    def _compare_with_file(self, znode: ZnodeItem, file: ZnodeItem) -> None:
        self._has_common_path |= znode.path != ""
        if znode.kind == "ephemeral" and znode.path:
            return
        self._add_pair(replace(znode, kind="persistent"), file)

    def _add_extra(self, znode: ZnodeItem) -> None:
        path = znode.path
        if reason := self._files.find_spare_reason(znode):
            self._spared_root = path
            if reason == "unreadable":
                super()._compare_pair(znode, ZnodeItem(path))
            elif reason == "unsafe-name":
                self._unnamed.add(join_path(self._root, path))
                self._report.fields.incomplete = True
            elif reason == "omitted":  # It has become readable since the download, so it belongs into the files.
                self._report.add("only-left", path, ["omitted"])
            return
        self._bare_directories = [parent for parent in self._bare_directories if is_below(path, parent.path)]
        self._bare_directories.append(znode)
        if path in self._baseline or not is_bare_directory(znode):
            for extra in self._bare_directories:
                self._add_pair(extra, None)
            self._bare_directories = []

    @override
    async def _complete_report(self) -> list[str]:
        await self._sides.complete(self._report)
        self._report.fields.invalid_files = self._broken.describe_breakage()
        counts = self._side_counts
        parts = [f"{counts[side]:,} {label}" for side, label in SIDE_LABELS.items() if counts[side]]
        sentences = [f"Changed since your last upload: {', '.join(parts)}."] if parts else []
        if count := self._never_uploaded_count:
            sentences.append(f"{format_znodes(count, 'was', 'were')} not in your last upload.")
        return sentences

    @override
    def _list_warnings(self) -> list[str]:
        warnings = [*filter(None, [self._broken.describe_breakage()]), *self._broken.list_warnings()]
        if self._unnamed:
            warnings.append(f"No file can have the name of {self._unnamed}, so the comparison is incomplete.")
        if self._large:
            warnings.append(f"The file for {self._large} exceeds the default of jute.maxbuffer, so an upload may fail.")
        if self._uncompared:
            warnings.append(f"The file for {self._uncompared} was not compared, because the znode is unreadable.")
        counts = self._report.counts
        if counts["only-left"] and counts["only-right"] and not self._has_common_path:
            warnings.append(format_unrelated_warning(self._root))
        return warnings
