"""Compare a subtree with a zip of plain files. See docs/guide/directories.md."""

from __future__ import annotations

from msgspec.structs import replace
from typing_extensions import override

from dashboard.jobs.compare import SubtreeDiff
from dashboard.jobs.context import JobContext, NamedZnodes, is_system_path
from dashboard.jobs.sources import LiveSource
from dashboard.jobs.subtree import ZnodeItem, is_below, join_path
from dashboard.jobs.upload import ZipSource
from dashboard.jobs.zip_format import has_file_name, is_bare_directory, is_ignored


class DirectoryDiff(SubtreeDiff):
    """Report what an upload with ``delete_extra`` is meant to change, and nothing that files cannot express."""

    def __init__(self, context: JobContext, path: str, files: ZipSource) -> None:
        super().__init__(
            context, LiveSource(context.client, path, acl=False), files, (f"in {path}", "in the files"), acl=False
        )
        self._root = path
        self._files = files
        # The bare directories above the current znode that the files lack. They differ only if a descendant does.
        self._bare_directories: list[ZnodeItem] = []
        self._unspecified = NamedZnodes()
        self._unnamed = NamedZnodes()
        self._unnamed_root: str | None = None
        self._has_common_path = False

    @override
    def _compare_pair(self, left: ZnodeItem | None, right: ZnodeItem | None) -> None:
        if left is not None and right is not None:
            self._has_common_path |= left.path != ""
            if right.unspecified == "all" and left.data:
                self._unspecified.add(join_path(self._root, left.path))
            super()._compare_pair(replace(left, kind="persistent"), right)
        elif left is not None:
            self._add_extra(left)
        elif right is not None and not (self._root == "/" and is_system_path(f"/{right.path}")):
            super()._compare_pair(None, right)

    def _add_extra(self, znode: ZnodeItem) -> None:
        path = znode.path
        is_under_unnamed = self._unnamed_root is not None and is_below(path, self._unnamed_root)
        if znode.kind == "ephemeral" or is_ignored(path) or is_under_unnamed:
            return
        if self._files.was_omitted(path) and not has_file_name(path):
            self._unnamed_root = path
            self._unnamed.add(join_path(self._root, path))
            return
        if znode.unreadable:  # A download omits it, so its absence from the files is no difference.
            super()._compare_pair(znode, ZnodeItem(path))
            return
        self._bare_directories = [parent for parent in self._bare_directories if is_below(path, parent.path)]
        self._bare_directories.append(znode)
        if not is_bare_directory(znode):
            for extra in self._bare_directories:
                super()._compare_pair(extra, None)
            self._bare_directories = []

    @override
    def _list_warnings(self) -> list[str]:
        warnings = []
        if self._unspecified:
            warnings.append(f"The data of {self._unspecified} was not compared, because it has no zknode.data.")
        if self._unnamed:
            warnings.append(f"No file can have the name of {self._unnamed}, so that was not compared.")
        counts = self._report.counts
        if counts["only-left"] and counts["only-right"] and not self._has_common_path:
            warnings.append(
                f"The files have nothing in common with {self._root}. "
                "Check that you chose the right directory, and not its parent."
            )
        return warnings
