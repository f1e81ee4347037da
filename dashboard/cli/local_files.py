"""Read what ``file:NAME`` names. A directory is sent as a zip, so that the server maps its files to znodes."""

import contextlib
import os
import tempfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, cast

import click

from dashboard.cli.options import LocalFile
from dashboard.jobs import zip_format
from dashboard.jobs.zip_format import DATA_FILE, MAX_EXPANDED_BYTES, MAX_ZNODES, OMITTED_FILE


@contextlib.contextmanager
def open_source(source: LocalFile) -> Iterator[BinaryIO]:
    """Open a file, or a zip of a directory. The same files always give the same zip, as `jobs apply` requires."""
    if source.is_directory:
        with tempfile.TemporaryFile() as file:
            _write_zip(source.path, file)
            yield cast(BinaryIO, file)
        return
    with source.path.open("rb") as file:
        if not file.seekable():
            raise click.ClickException(f"{source.name} is a pipe, which cannot be read twice. Save it to a file first.")
        if source.name.lower().endswith(".zip") and file.peek(2)[:1] not in (b"P", b"{", b"\x1f"):
            raise click.ClickException(f"{source.name} is not a zip file.")
        yield file


def is_zip(file: LocalFile) -> bool:
    """Return whether a destination is a zip, by its name or by the file that it would replace."""
    if file.name.lower().endswith(".zip"):
        return True
    if not (file.path.is_file() and os.access(file.path, os.R_OK)):
        return False
    with file.path.open("rb") as content:
        return zip_format.starts_like_zip(content)


def resolve_link(root: Path, link: str) -> str | None:
    """Return the target of a link relative to ``root``, or None if it is outside, missing or a dot file."""
    try:
        target = Path(os.path.realpath(root / link, strict=True)).relative_to(root.resolve()).as_posix()
    except (OSError, ValueError):
        return None
    return None if zip_format.is_ignored(target) else target


def _write_zip(root: Path, file: BinaryIO) -> None:
    total_bytes = 0
    with zipfile.ZipFile(file, "w") as archive:
        for count, name in enumerate(_list_names(root), 1):
            data = b""
            if not name.endswith("/"):
                with open(f"{root}/{name}", "rb") as content:
                    total_bytes += os.fstat(content.fileno()).st_size
                    data = content.read() if total_bytes <= MAX_EXPANDED_BYTES else b""
            # Each directory can have a `DATA_FILE` too. The server counts exactly.
            if count > 2 * MAX_ZNODES or total_bytes > MAX_EXPANDED_BYTES:
                limits = f"{MAX_ZNODES:,} files and directories, and {MAX_EXPANDED_BYTES:,} bytes"
                raise click.ClickException(f"{root} is too large. The limits are {limits}. Use it in parts.")
            archive.writestr(zipfile.ZipInfo(name), data)


def _list_names(root: Path) -> Iterator[str]:
    """Yield the relative path of each file, and of each directory with a final slash, apart from dot files."""
    # Each directory comes with the targets of the links that lead to it.
    pending: list[tuple[str, tuple[str, ...]]] = [("", ())]
    while pending:
        prefix, followed = pending.pop()
        with os.scandir(root / prefix) as listing:
            entries = sorted(listing, key=lambda entry: entry.name)
        for entry in entries:
            name = prefix + entry.name
            if zip_format.is_ignored(name) and name != OMITTED_FILE:
                continue
            if entry.name not in (DATA_FILE, OMITTED_FILE) and not _is_valid_name(name):
                raise click.ClickException(f"{entry.path!r} has a name that cannot be used for a znode. Rename it.")
            targets = followed
            if entry.is_symlink():
                if (target := resolve_link(root, name)) is None:
                    raise click.ClickException(
                        f"{entry.path} is a symbolic link to a dot file, to a missing file, or to something that is "
                        f"not inside {root}. Remove it, or replace it with a copy."
                    )
                if target in followed:
                    raise click.ClickException(f"{entry.path} is a symbolic link that leads in a circle. Remove it.")
                targets = (*followed, target)
            if entry.is_dir():
                pending.append((f"{name}/", targets))
                yield f"{name}/"
            elif entry.is_file():
                yield name
            else:
                raise click.ClickException(f"{entry.path} is neither a regular file nor a directory.")


def _is_valid_name(name: str) -> bool:
    try:
        name.encode()
    except UnicodeEncodeError:
        return False
    return zip_format.has_file_name(name)
