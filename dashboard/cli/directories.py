"""Save a subtree as a zip or as a directory, for ``zooscope cp``."""

import posixpath
import sys
import tempfile
import zipfile
from collections import Counter
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import IO, BinaryIO, TextIO, cast

import click

from dashboard.cli import downloads, job_questions, options, report_diffs, staging
from dashboard.cli.api import Api, ApiError
from dashboard.cli.directory_writer import Change, DirectoryWriter
from dashboard.cli.options import Znode
from dashboard.cli.output import Table, confirm, diff_values, is_json, note, warn_if_stale, write, write_result
from dashboard.cli.reporting import Progress
from dashboard.cli.terminal import style_diff
from dashboard.jobs.formats.ignore_file import IGNORE_FILE
from dashboard.jobs.formats.zip_file import DATA_FILE, OMITTED_FILE, InvalidZipError, ZipReader, list_private_files
from dashboard.jobs.subtree import join_path, parent_of, relative_path
from zkbridge import files
from zkbridge.model.text import format_bytes, format_count

CHUNK_BYTES = 1 << 16

MAX_NAMED_ZNODES = 5


def save_zip(source: Znode, target: Path, at: int | None) -> None:
    """Download a private zip. An interrupted download leaves no file, and only a complete one replaces any."""
    downloads.confirm_target(target)
    with staging.open_staging(target.parent) as directory:
        with tempfile.NamedTemporaryFile(dir=directory, delete=False) as file:
            _download(source, target, at, file)
            try:
                with zipfile.ZipFile(file) as archive:
                    names = archive.namelist()
                    private_names = list_private_files(archive)
            except zipfile.BadZipFile:
                raise click.ClickException("The download was interrupted. Nothing was saved.") from None
        is_incomplete = OMITTED_FILE in names
        if is_incomplete and target.exists():
            raise click.ClickException(f"The zip is incomplete, so {target} was not replaced. Name a new file instead.")
        _confirm_exposure(source, private_names)
        files.move(Path(file.name), target)
    count = sum(not name.endswith("/") and name != OMITTED_FILE for name in names)
    write_result({"files": count}, f"Saved {format_count(count, 'file')} in {target}.")
    if is_incomplete:
        raise click.ClickException(f"Some znodes were omitted. {OMITTED_FILE} in the zip lists them.")


def save_directory(source: Znode, target: Path, at: int | None, *, delete: bool) -> None:
    """Show how a download would change a directory, and change it if the user agrees."""
    if target.exists() and not target.is_dir():
        raise click.ClickException(f"{target} is not a directory.")
    if not options.get_flags().dry_run:
        staging.remove_abandoned(target)
    with tempfile.TemporaryFile() as file:
        hides_paths = _download(source, target, at, file)
        try:
            download = ZipReader(cast(BinaryIO, file))
            writer = DirectoryWriter(target, download)
        except InvalidZipError as error:
            raise click.ClickException(f"The download cannot be extracted. {error} Nothing was changed.") from None
    unlisted: set[str] = set()
    if delete and writer.extra_names:
        unlisted.update(_list_ephemerals(source, at))
        if hides_paths:
            unlisted.update(_list_possibly_hidden(source, writer.extra_names - unlisted))
    changes = writer.plan(delete=delete, unlisted=unlisted)
    _review(source, target, writer, changes, set(download.list_private_files()))
    if download.ignored_count:
        note(f"{format_count(download.ignored_count, 'dot file')} not written. To get those too, download a zip.")
    if OMITTED_FILE in writer.contents:
        raise click.ClickException(f"Some znodes were omitted. {target / OMITTED_FILE} lists them.")


def _get_znode_path(source: Znode, name: str) -> str:
    return posixpath.join(source.path, name).removesuffix(f"/{DATA_FILE}") or "/"


def _confirm_exposure(source: Znode, names: list[str]) -> None:
    """Files have no ACLs, so an upload elsewhere would give these znodes the ACL of their parent."""
    if not names or options.get_flags().answers.get("expose_data"):
        return
    paths = ", ".join(_get_znode_path(source, name) for name in names[:MAX_NAMED_ZNODES])
    others = f" and {len(names) - MAX_NAMED_ZNODES:,} more" if len(names) > MAX_NAMED_ZNODES else ""
    text = (
        f"Fewer clients can read {paths}{others} than {source.path}, and a file has no ACL. To leave a znode out of a "
        f"directory, list it in {IGNORE_FILE}."
    )
    job_questions.require_answer("expose_data", text)


def _download(source: Znode, target: Path, at: int | None, file: IO[bytes]) -> bool:
    """Write the zip of a subtree to ``file``, and return whether the cluster has hidden paths."""
    query = {"path": source.path, "at": at, "allow_stale": downloads.may_save_stale(target)}
    with Api(source.cluster).open("GET", "/download", **query) as response, Progress() as progress:
        warn_if_stale(response.headers.get("Zooscope-Stale-Since"))
        for chunk in response.stream(CHUNK_BYTES):
            file.write(chunk)
            progress.show_line(f"Downloaded {format_bytes(file.tell())}")
        return "Zooscope-Partial" in response.headers


def _list_ephemerals(source: Znode, at: int | None) -> Iterator[str]:
    api = Api(source.cluster)
    after = None
    while after != "":
        page = api.get("/find", path=source.path, at=at, after=after, allow_stale=options.get_flags().allow_stale)
        yield from (relative_path(znode["path"], source.path) for znode in page["znodes"] if znode["owner"])
        after = page["next"]


def _list_possibly_hidden(source: Znode, extra_names: set[str]) -> Iterator[str]:
    """Yield the topmost extra names that the history does not know. A hidden znode looks like one that never was."""
    api = Api(source.cluster)
    for name in sorted(name for name in extra_names if parent_of(name) not in extra_names):
        try:
            is_known = api.get("/history", path=join_path(source.path, name), data=False, limit=1)
        except ApiError:
            is_known = False
        if not is_known:
            note(f"{name} is not deleted, because it may belong to a hidden znode.")
            yield name


def _review(
    source: Znode, target: Path, writer: DirectoryWriter, changes: list[Change], private_names: Collection[str]
) -> None:
    flags = options.get_flags()
    counts = Counter[str](change.status for change in changes)
    result = {"counts": counts, "differences": [change._asdict() for change in changes]}
    remark = f" This keeps {format_count(counts['extra'], 'file')} that the download lacks." if counts["extra"] else ""
    if counts.total() == counts["extra"]:
        if not flags.dry_run:
            target.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_result(result, f"{target} is up to date.{remark}")
        return
    change_count = counts.total() - counts["extra"]
    subject = f"{change_count:,} {'file or directory' if change_count == 1 else 'files and directories'} in {target}"
    planned = _format_counts(counts, "create", "overwrite", "delete")
    summary = f"Would change {subject}: {planned}.{remark}"
    # A file becomes a data file if its directory must stay.
    written = (change.name for change in changes if change.status in ("create", "overwrite"))
    private = [name for name in written if name in private_names or name.removesuffix(f"/{DATA_FILE}") in private_names]
    _confirm_exposure(source, private)  # Before the plan, whose diffs could put the values into a log.
    if flags.dry_run:
        _write_plan(source, target, writer, changes, sys.stderr if is_json() else sys.stdout)
        write_result(result, f"{summary} Nothing was changed.")
        return
    must_ask = writer.has_existing_files and not flags.yes
    if must_ask or flags.diff:
        _write_plan(source, target, writer, changes, sys.stdout if flags.diff and not is_json() else sys.stderr)
    if must_ask:
        note(summary)
        confirm(f"Change {target}?")
    writer.apply(changes)
    applied = _format_counts(counts, "created", "overwrote", "deleted")
    write_result(result, f"Changed {subject}: {applied}.{remark}")


def _format_counts(counts: Counter[str], *verbs: str) -> str:
    """Return a text such as "create 2, delete 1"."""
    numbers = (counts["create"], counts["overwrite"], counts["delete"])
    return ", ".join(f"{verb} {number:,}" for verb, number in zip(verbs, numbers, strict=True) if number)


def _write_plan(source: Znode, target: Path, writer: DirectoryWriter, changes: list[Change], output: TextIO) -> None:
    flags = options.get_flags()
    limit = sys.maxsize if flags.diff or flags.dry_run else report_diffs.PREVIEW_ROWS
    listed: Counter[str] = Counter()
    rows = []
    for change in changes:
        listed[change.status] += 1
        if listed[change.status] <= limit:
            rows.append((change.status, target / change.name, change.detail))
    Table("STATUS", "PATH", "DETAILS", file=output).write(rows)
    if len(rows) < len(changes):
        note(f"Only {len(rows):,} are listed. For all of them, use --dry-run.")
    api = Api(source.cluster)

    def format_diff(change: Change) -> list[str]:
        old, new = writer.read(change.name), writer.contents.get(change.name) or b""
        path = _get_znode_path(source, change.name)
        if old == new or change.name == OMITTED_FILE:
            return []
        old_label = "/dev/null" if change.status == "create" else target / change.name
        new_label = "/dev/null" if change.status == "delete" else path
        return [*report_diffs.format_headers(old_label, new_label), *diff_values(api, path, old, new).split("\n")]

    if flags.diff:
        for lines in filter(None, (format_diff(change) for change in changes if change.status != "extra")):
            write(*style_diff(lines), file=output)
    elif report_diffs.shows_preview(output):
        overwrites = [change for change in changes if change.status == "overwrite"]
        report_diffs.write_preview(map(format_diff, overwrites[: report_diffs.MAX_VALUES]), len(overwrites), output)
