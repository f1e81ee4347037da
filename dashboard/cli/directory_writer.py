"""Make a directory match a downloaded zip. See docs/guide/directories.md.

Any ZooKeeper client can choose the names, so this never follows a symbolic link, and never touches a dot file other
than `OMITTED_FILE`.
"""

from __future__ import annotations

import errno
import os
import stat
import tempfile
from collections.abc import Collection
from pathlib import Path
from typing import Literal, NamedTuple

import click

from dashboard.cli.local_files import resolve_link
from dashboard.jobs.subtree import is_below, parent_of, sort_key
from dashboard.jobs.zip_format import DATA_FILE, OMITTED_FILE, ZipReader, is_ignored

# The content of a file, or None for a directory.
Content = bytes | None


class Entry(NamedTuple):
    """What exists at a path. The fields after ``mode`` show a concurrent write, and are 0 for a directory."""

    mode: int
    size_bytes: int = 0
    inode: int = 0
    changed_at_ns: int = 0

    @property
    def is_directory(self) -> bool:
        return stat.S_ISDIR(self.mode)


class Change(NamedTuple):
    """One row of a plan. "extra" is a file without a znode that stays."""

    status: Literal["create", "overwrite", "delete", "extra"]
    name: str
    detail: str = ""


class DirectoryWriter:
    """Plan the changes to ``root``, and apply them. All methods can raise `click.ClickException` and `OSError`.

    Attributes:
        contents: What the zip has at each relative path.
        extra_names: What exists only in the directory.
    """

    def __init__(self, root: Path, download: ZipReader) -> None:
        self._root = root
        self._omitted = set(download.omitted_paths)
        self._existing, self._dot_file_parents = _scan(root)
        self.contents = _list_contents(download)
        self._keep_data_files(download)
        self.extra_names = {name for name in self._existing if name not in self.contents and name != OMITTED_FILE}
        self._keep_links()

    @property
    def has_existing_files(self) -> bool:
        return bool(self._existing or self._dot_file_parents)

    def plan(self, *, delete: bool, ephemerals: Collection[str] = ()) -> list[Change]:
        """Return the changes, parents first.

        Args:
            ephemerals: The relative paths of ephemeral znodes, which a download omits without listing them.
        """
        self._omitted.update(ephemerals)
        omitted = {name for name in self.extra_names if self._is_omitted(name)}
        retained = (omitted if delete else self.extra_names) | self._dot_file_parents
        retained |= {parent for name in retained for parent in _list_parents(name)}
        self._keep_directories(retained)
        changes = [
            Change("extra", name, "omitted" if name in omitted else "") if name in retained else Change("delete", name)
            for name in self.extra_names
            if name not in retained or not self._existing[name].is_directory
        ]
        if OMITTED_FILE in self._existing and OMITTED_FILE not in self.contents:
            changes.append(Change("delete", OMITTED_FILE))
        changes += filter(None, map(self._compare, self.contents))
        return sorted(changes, key=lambda change: sort_key(change.name))

    def read(self, name: str) -> bytes:
        """Return the current content of a regular file, and nothing for anything else."""
        entry = self._existing.get(name)
        if entry is None or not stat.S_ISREG(entry.mode):
            return b""
        with open(f"{self._root}/{name}", "rb") as file:
            return file.read()

    def apply(self, changes: list[Change]) -> None:
        """Write all new files beside the directory's own, and only then rename them. No file is ever half written."""
        writes = [change.name for change in changes if change.status in ("create", "overwrite")]
        # The values can be secrets, so a new directory is as private as an export.
        self._root.mkdir(mode=0o700, parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=".zooscope-", dir=self._root) as staging:
            self._stage(staging, writes)
            if _scan(self._root)[0] != self._existing:
                raise click.ClickException(f"{self._root} has changed in the meantime. Nothing was changed. Try again.")
            for change in reversed(changes):
                if change.status == "delete" or (change.status == "overwrite" and change.detail):
                    remove = os.rmdir if self._existing[change.name].is_directory else os.unlink
                    remove(self._root / change.name)
            for name in writes:
                if self.contents[name] is None:
                    os.mkdir(f"{self._root}/{name}")
                else:
                    os.replace(f"{staging}/{name}", f"{self._root}/{name}")

    def _stage(self, staging: str, names: list[str]) -> None:
        directories = {""}
        for name in names:
            content = self.contents[name]
            try:
                for directory in (*_list_parents(name), *([name] if content is None else [])):
                    if directory not in directories:
                        os.mkdir(f"{staging}/{directory}")
                        directories.add(directory)
                if content is not None:
                    with open(f"{staging}/{name}", "xb") as file:
                        if (entry := self._existing.get(name)) and stat.S_ISREG(entry.mode):
                            os.fchmod(file.fileno(), stat.S_IMODE(entry.mode))
                        file.write(content)
            except OSError as error:
                if error.errno == errno.EEXIST:
                    raise self._build_alias_error(name) from None
                message = f"Cannot write {self._root / name}: {error.strerror}. Nothing was changed."
                raise click.ClickException(message) from None

    def _compare(self, name: str) -> Change | None:
        content, entry = self.contents[name], self._existing.get(name)
        if entry is None:
            parent = self._existing.get(parent_of(name))
            is_parent_listed = "/" not in name or (parent is not None and parent.is_directory)
            # The listing lacks this name, so whatever answers to it has another one, as "A" does for "a" on macOS.
            if is_parent_listed and os.path.lexists(f"{self._root}/{name}"):
                raise self._build_alias_error(name)
            return Change("create", name)
        if entry.is_directory:
            return None if content is None else Change("overwrite", name, "was a directory")
        if not stat.S_ISREG(entry.mode):
            return Change("overwrite", name, "was a link" if stat.S_ISLNK(entry.mode) else "was a special file")
        if content is None:
            return Change("overwrite", name, "becomes a directory")
        return None if entry.size_bytes == len(content) and self.read(name) == content else Change("overwrite", name)

    def _keep_data_files(self, download: ZipReader) -> None:
        """Empty the `DATA_FILE` of a znode that no longer has data. Without it, a diff would ignore the data."""
        for path in download.paths:
            name = f"{path}/{DATA_FILE}".removeprefix("/")
            if name in self._existing and download.is_directory(path) and not self._is_omitted(name):
                self.contents.setdefault(name, b"")

    def _keep_directories(self, retained: Collection[str]) -> None:
        """Put the data of a znode without children into `DATA_FILE`, if a directory with its name must stay."""
        for name in retained:
            if name != OMITTED_FILE and (content := self.contents.get(name)) is not None:
                self.contents[name] = None
                data_name = f"{name}/{DATA_FILE}"
                if content or data_name in self._existing:
                    self.contents[data_name] = content
                    self.extra_names.discard(data_name)

    def _keep_links(self) -> None:
        """Leave out each link that will lead to the right content. Any other link is replaced."""
        links = [name for name, entry in self._existing.items() if stat.S_ISLNK(entry.mode) and name in self.contents]
        correct = [link for link in links if self._will_be_correct(link)]
        for link in correct:
            for suffix in self._list_subtree(link):
                del self.contents[link + suffix]

    def _will_be_correct(self, link: str) -> bool:
        target = resolve_link(self._root, link)
        # If the link leads through another one, that one may be replaced.
        if target is None or target != os.path.normpath(os.path.join(parent_of(link), os.readlink(self._root / link))):
            return False
        return self._list_subtree(link) == self._list_subtree(target)

    def _list_subtree(self, root: str) -> dict[str, Content]:
        if root not in self.contents:
            return {}
        if self.contents[root] is not None:
            return {"": self.contents[root]}
        names = (name for name in self.contents if name == root or is_below(name, root))
        return {name.removeprefix(root): self.contents[name] for name in names}

    def _is_omitted(self, name: str) -> bool:
        return not self._omitted.isdisjoint(("", name, *_list_parents(name)))

    def _build_alias_error(self, name: str) -> click.ClickException:
        return click.ClickException(
            f"The file system cannot tell {self._root / name} from another name, such as one in a different case. "
            "Nothing was changed. Rename one of them, or download a zip."
        )


def _list_contents(download: ZipReader) -> dict[str, Content]:
    contents: dict[str, Content] = {}
    for path in download.paths:
        data = download.read(path).data
        if not download.is_directory(path):
            contents[path] = data
            continue
        if path:
            contents[path] = None
        if data is not None:
            contents[f"{path}/{DATA_FILE}".removeprefix("/")] = data
    if download.omitted_file is not None:
        contents[OMITTED_FILE] = download.omitted_file
    return contents


def _scan(root: Path) -> tuple[dict[str, Entry], set[str]]:
    """Return what is in a directory apart from dot files, and the subdirectories that have dot files."""
    entries: dict[str, Entry] = {}
    dot_file_parents: set[str] = set()
    pending = [""] if root.exists() else []
    while pending:
        directory = pending.pop()
        with os.scandir(root / directory) as listing:
            for entry in listing:
                name = f"{directory}/{entry.name}".removeprefix("/")
                is_directory = entry.is_dir(follow_symlinks=False)
                if name == OMITTED_FILE and is_directory:
                    raise click.ClickException(f"{entry.path} must not be a directory. Nothing was changed.")
                if is_ignored(name) and name != OMITTED_FILE:
                    dot_file_parents.add(directory)
                elif is_directory:
                    entries[name] = Entry(stat.S_IFDIR)
                    pending.append(name)
                else:
                    info = entry.stat(follow_symlinks=False)
                    entries[name] = Entry(info.st_mode, info.st_size, info.st_ino, info.st_ctime_ns)
    return entries, dot_file_parents


def _list_parents(name: str) -> list[str]:
    """Return "a" and "a/b" for "a/b/c"."""
    segments = name.split("/")
    return ["/".join(segments[:count]) for count in range(1, len(segments))]
