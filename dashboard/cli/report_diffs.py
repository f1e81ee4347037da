"""Print how the values in the report of a diff or a dry run differ."""

import base64
import contextlib
import gzip
import hashlib
import zlib
from collections.abc import Collection, Iterable, Iterator
from itertools import groupby
from typing import BinaryIO, TextIO

import msgspec

from dashboard.cli.api import Api, ApiError, Json
from dashboard.cli.options import get_flags
from dashboard.cli.output import NO_NEWLINE_MARKER, count_common_prefix, diff_values, format_acl, is_json, write
from dashboard.cli.terminal import HEADING, Styled, style_diff
from dashboard.core.job_kinds import DIFF_KINDS, TRANSFER_KINDS
from zkbridge.model.text import format_count
lazy from dashboard.core.acl import mask_digest
lazy from dashboard.jobs.formats.export_file import MAX_LINE_BYTES, ExportReader, InvalidExportError
lazy from dashboard.jobs.formats.zip_file import ZipReader, starts_like_zip
lazy from dashboard.jobs.subtree import is_unknown_acl

# The number of znodes of each status that are listed before a confirmation, or after a failure.
PREVIEW_ROWS = 20

# What a terminal gets without --diff.
MAX_VALUES = 10
MAX_LINES = 40
MAX_LINE_CHARS = 200
# How much of a long line precedes its first change.
LEADING_CONTEXT_CHARS = 40

# A job does not touch these znodes, and has compared them with nothing.
_UNCOMPARED_STATUSES = ("skip", "extra", "keep", "refused", "unknown-acl")

_NOT_IN_FILE = {"missing_reason": "it can be shown only from the same file, in Zooscope's export format"}


def shows_preview(output: TextIO) -> bool:
    return output.isatty() and not (get_flags().yes or is_json())


def format_headers(old_label: object, new_label: object) -> list[str]:
    return [Styled(f"--- {old_label}", HEADING), Styled(f"+++ {new_label}", HEADING)]


def write_preview(diffs: Iterable[list[str]], total: int, output: TextIO) -> None:
    """Print the start of each of the first `MAX_VALUES` diffs, out of ``total``."""
    for lines in filter(None, diffs):
        write(*style_diff(_shorten(lines)), file=output)
    if (count := total - MAX_VALUES) > 0:
        write(f"(For the diffs of {format_count(count, 'more znode')}, add --diff.)", file=output)


class ReportDiffs:
    """The diffs of a finished job's rows.

    Args:
        file: The file that was uploaded for the job.
        cluster: For a diff, the cluster of its right side.
        printed: The paths whose diffs were printed for earlier plans. `write` omits these, and adds its own.
    """

    def __init__(
        self, api: Api, job: Json, file: BinaryIO | None = None, cluster: str = "", printed: set[str] | None = None
    ) -> None:
        self._printed = set() if printed is None else printed
        self._api = api
        self._job = job
        self._file = file
        self._cluster = cluster

    def write(self, output: TextIO) -> None:
        """Print all diffs with ``--diff``. Otherwise values can be secrets, so print a few, and only to a user."""
        flags = get_flags()
        if flags.diff:
            for lines in self._format_new(self._list_rows()):
                write(*style_diff(lines), file=output)
        elif shows_preview(output):
            changed = {index: row for index, row in self._list_rows().items() if {"data", "acl"} & set(_details(row))}
            write_preview(self._format_new(dict(list(changed.items())[:MAX_VALUES])), len(changed), output)

    def add_to_rows(self) -> None:
        """With ``--diff``, give each row the field "diff", as ``zooscope history`` does."""
        if get_flags().diff:
            for index, lines in self._format(self._list_rows()):
                self._job["report"]["differences"][index]["diff"] = "\n".join(lines)

    def _list_rows(self) -> dict[int, Json]:
        report = self._job["report"]
        is_transfer = self._job["kind"] in TRANSFER_KINDS
        has_values = is_transfer or self._job["kind"] in DIFF_KINDS
        rows = enumerate(report["differences"] if has_values else ())
        # In a dry run, a znode is "different" if it is kept. Its diff would read like a change.
        omitted = (*_UNCOMPARED_STATUSES, "different") if is_transfer else _UNCOMPARED_STATUSES
        return {index: row for index, row in rows if row["status"] not in omitted}

    def _format_new(self, rows: dict[int, Json]) -> Iterator[list[str]]:
        """Format the diffs of the znodes that have not been printed yet.

        Znodes are compared by path, because a heartbeat would have a different diff each time.
        """
        new_rows = {index: row for index, row in rows.items() if row["path"] not in self._printed}
        self._printed.update(row["path"] for row in rows.values())
        return (lines for _, lines in self._format(new_rows))

    def _format(self, rows: dict[int, Json]) -> Iterator[tuple[int, list[str]]]:
        in_file = self._read_file({row["path"] for row in rows.values()}) if rows else {}
        for index, row in rows.items():
            try:
                values = self._api.get(f"/jobs/{self._job['id']}/values", row=index, cluster=self._cluster)
                old, new = values["old"], values["new"]
                if new["source"] == "file" and new["exists"]:
                    new |= in_file.get(row["path"], _NOT_IN_FILE)
                lines = self._format_row(row, old, new)
            except ApiError as error:
                lines = [f"(The values of {row['path'] or 'the root'} cannot be shown. {error.message})"]
            if lines:
                yield index, lines

    def _format_row(self, row: Json, old: Json, new: Json) -> list[str]:
        lines = []
        for name, side in (("old", old), ("new", new)):
            if side["has_changed"]:
                lines.append(f"(The {name} side has changed since the dry run. This is its current state.)")
            if side["missing_reason"]:
                lines.append(f"(The {name} value is not available: {side['missing_reason']}.)")
        old_data, new_data = (base64.b64decode(side["data"] or "") for side in (old, new))
        is_comparable = not (old["missing_reason"] or new["missing_reason"])
        if is_comparable and "data" in _details(row) and not (old_data or new_data):
            lines.append("(One value is null, and the other is empty.)")
        elif is_comparable and (old_data != new_data or "data" in _details(row)):
            lines += diff_values(self._api, old["path"], old_data, new_data).split("\n")
        if new["acl"] is not None and ("acl" in _details(row) or not old["exists"]):
            lines.append("@@ ACL @@")
            sides = [(sign, side) for sign, side in (("-", old), ("+", new)) if side["exists"]]
            lines += [sign + (format_acl(side["acl"]) or "(not available)") for sign, side in sides]
        is_blank = not lines and old["exists"] == new["exists"]
        return [] if is_blank else [*format_headers(_label(old), _label(new)), *lines]

    def _read_file(self, paths: Collection[str]) -> dict[str, Json]:
        """Return the fields of each znode's side, or nothing if the file is another one or has another format."""
        if (file := self._file) is None:
            return {}
        file.seek(0)
        if hashlib.file_digest(file, "sha256").hexdigest() != self._job["parameters"]["sha256"]:  # type: ignore[call-overload]
            return {}
        if starts_like_zip(file):
            reader = ZipReader(file, self._job["parameters"].get("directory", ""))
            return {path: {"data": base64.b64encode(reader.read(path).data or b"")} for path in paths if path in reader}
        is_compressed = file.read(2) == b"\x1f\x8b"
        file.seek(0)
        content = gzip.GzipFile(fileobj=file, mode="rb") if is_compressed else file
        sides: dict[str, Json] = {}
        with contextlib.suppress(InvalidExportError, EOFError, gzip.BadGzipFile, zlib.error):
            for item in ExportReader(iter(lambda: content.readline(MAX_LINE_BYTES + 1), b"")):
                if item.path not in paths:
                    continue
                side: Json = {"data": base64.b64encode(item.data or b"")}
                sides[item.path] = side
                side["missing_reason"] = "unreadable" if item.unreadable else ""
                if self._job["kind"] == "subtree.diff-file":  # A dry run has decided on the ACL.
                    acl = () if is_unknown_acl(item.acl) else item.acl or ()
                    side["acl"] = msgspec.to_builtins(list(map(mask_digest, acl)))
        return sides


def _details(row: Json) -> list[str]:
    return list(row.get("differs", ()))


def _label(side: Json) -> str:
    if not side["exists"]:
        return "/dev/null"
    return str(side["path"]) if side["source"] == "live" else f"{side['path']} ({side['source']})".lstrip()


def _shorten(lines: list[str]) -> list[str]:
    shown: list[str] = []
    for _, group in groupby(lines, lambda line: line.startswith(("-", "+", NO_NEWLINE_MARKER))):
        block = list(group)
        # A block has the removed lines, and then the added ones that replace them.
        removed, added = ([index for index, line in enumerate(block) if line.startswith(sign)] for sign in "-+")
        starts = [0] * len(block)
        for old, new in zip(removed, added, strict=False):
            starts[old] = starts[new] = count_common_prefix(block[old][1:], block[new][1:])
        shown += map(_shorten_line, block, starts, strict=True)
    del shown[MAX_LINES:]
    return shown if shown == lines else [*shown, "(This diff is cut short. For all of it, add --diff.)"]


def _shorten_line(line: str, change_start: int) -> str:
    """Cut a long line of a diff around its first change. ``change_start`` does not count the sign."""
    if change_start > MAX_LINE_CHARS - LEADING_CONTEXT_CHARS:
        line = f"{line[0]}…{line[1 + change_start - LEADING_CONTEXT_CHARS :]}"
    return line if len(line) <= MAX_LINE_CHARS else f"{line[:MAX_LINE_CHARS]}…"
