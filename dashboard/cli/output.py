"""Print results and messages. Text can come from znodes, so all output of the client is escaped here."""

import base64
import codecs
import contextlib
import difflib
import json
import re
import sys
import unicodedata
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from itertools import accumulate
from typing import TextIO

import click

from dashboard.cli import terminal
from dashboard.cli.api import CLUSTER_URL_SUFFIX, Api, ApiError, Json
from dashboard.cli.options import Znode, get_flags
from dashboard.cli.reporting import escape, format_line
from dashboard.decoding.declarations import decode_stored
from zkbridge.common.abbreviation import escape_invisible
from zkbridge.common.cluster_names import format_choices
from zkbridge.model.text import format_count
from zkbridge.protocol.prefixes import covers
from zkbridge.protocol.timed_text import TimedText, format_text
lazy from dashboard.cli.terminal_table import TerminalTable

# A longer cell is printed in full, but does not widen its column.
MAX_COLUMN_CHARS = 100

# The size of one request to /api/decode-batch.
MAX_DECODE_VALUES = 200
MAX_DECODE_BYTES = 500_000

NO_NEWLINE_MARKER = "\\ No newline at end of file"

BYTES_PER_LINE = 16
_TEXT_LABELS = ("JSON", "XML", "YAML", "properties", "text", "URL", "number")
_CONTROL_BYTES = re.compile(rb"[\x00-\x08\x0e-\x1f]")

Row = Sequence[object]


def write(*lines: str, file: TextIO | None = None) -> None:
    """Print each argument as one line. A newline in it is escaped, so that quoted text cannot forge a line."""
    file = file or sys.stdout
    has_colors = terminal.has_colors(file)
    print("\n".join(format_line(line, has_colors=has_colors) for line in lines), file=file, flush=True)


def note(*lines: str) -> None:
    styled = (terminal.Styled(line, terminal.WARNING, "Warning:") if line[:8] == "Warning:" else line for line in lines)
    write(*styled, file=sys.stderr)


def write_json(value: object, *, indent: int | None = 2) -> None:
    print(json.dumps(value, indent=indent), flush=True)  # This escapes everything but printable ASCII.


def is_json() -> bool:
    return get_flags().format == "json"


def write_result(result: Json, *lines: str) -> None:
    if is_json():
        write_json(result | {"message": "\n".join(lines)})
    else:
        write(*lines)


class Table:
    """A table that can be printed in parts. None stands for a value that is unknown or does not apply.

    On a terminal, it is fitted to the width. Elsewhere, its rows are tab-separated and have no header, unless it is
    ``aligned``.
    """

    def __init__(self, *header: str, aligned: bool = False, file: TextIO | None = None) -> None:
        self._file = file or sys.stdout
        self._is_aligned = aligned
        self._pending_header = [list(header)] if self._is_aligned else []
        self._widths = [0] * len(header)
        self._fitted = None
        if self._file.isatty():
            size = terminal.get_size(self._file)
            self._fitted = TerminalTable(
                list(map(escape_invisible, header)),
                size.columns if size else None,
                MAX_COLUMN_CHARS,
                has_colors=terminal.has_colors(self._file),
            )

    def write(self, rows: Iterable[Row]) -> None:
        if lines := self.format(rows):
            print("\n".join(lines), file=self._file, flush=True)

    def format(self, rows: Iterable[Row]) -> list[str]:
        """Return the text of each row. The text of the table's first row begins with the header."""
        lines = [[escape_invisible("-" if cell in (None, "") else str(cell)) for cell in row] for row in rows]
        if not lines:
            return []
        if self._fitted:
            return self._fitted.format(lines)
        header, self._pending_header = self._pending_header, []
        if self._is_aligned:
            for index, column in enumerate(zip(*header, *lines, strict=True)):
                self._widths[index] = min(max(self._widths[index], *map(_measure, column)), MAX_COLUMN_CHARS)
        return ["\n".join(map(self._format_line, [*header, lines[0]])), *map(self._format_line, lines[1:])]

    def _format_line(self, cells: list[str]) -> str:
        if not self._is_aligned:
            return "\t".join(cells)
        padded = (cell + " " * (width - _measure(cell)) for cell, width in zip(cells, self._widths, strict=True))
        return "  ".join([*padded][:-1] + cells[-1:])


def _measure(text: str) -> int:
    """Return the number of terminal columns that the text occupies."""
    return len(text) + (0 if text.isascii() else sum(unicodedata.east_asian_width(char) in "WF" for char in text))


def format_time(time_ms: float | None) -> str | None:
    """Format a local time. It includes milliseconds, so that it selects the same moment when passed to ``--at``."""
    if time_ms is None:
        return None
    return datetime.fromtimestamp(time_ms / 1000).isoformat(timespec="milliseconds")  # noqa: DTZ006


def format_zoned_time(time_ms: float, timespec: str = "milliseconds") -> str:
    """Format a local time with its offset from UTC."""
    local = datetime.fromtimestamp(time_ms / 1000, UTC).astimezone()
    return local.isoformat(timespec=timespec).replace("+00:00", "Z")


def format_local(text: TimedText) -> str:
    return format_text(text, lambda time_ms: format_zoned_time(time_ms, "seconds"))


def format_decoded(decoded: Json) -> str:
    """Return the text of a response from the decoders, or the bytes in hexadecimal. Print any warning."""
    if decoded["warning"]:
        note(decoded["warning"])
    return str(decoded["hex"] if decoded["text"] is None else decoded["text"])


def format_acl(entries: Iterable[Json]) -> str:
    """Use zkCli's notation. The password of an entry is masked."""
    text = ",".join(
        f"{entry['scheme']}:{entry['user'] + ':•••' if 'user' in entry else entry['id']}:{entry['perms']}"
        for entry in entries
    )
    return escape_invisible(text)


def format_diff(old: str, new: str) -> str:
    """Return the hunks of a unified diff. Most values lack a final newline, so only a change of that is marked."""
    if not (old and new) or old.endswith("\n") == new.endswith("\n"):
        old, new = (text.removesuffix("\n") + "\n" if text else "" for text in (old, new))
    old_lines, new_lines = (re.findall(r".*\n|.+", text) for text in (old, new))
    lines = list(difflib.unified_diff(old_lines, new_lines))[2:]
    marked = (line if line.endswith("\n") else f"{line}\n{NO_NEWLINE_MARKER}\n" for line in lines)
    return "".join(marked).removesuffix("\n")


def diff_values(api: Api, path: str, old: bytes, new: bytes, decoder: str = "auto") -> str:
    """Return the diff of two decoded values. If it does not show how their bytes differ, add a line that says so."""
    return diff_many_values(api, [(path, old, new)], decoder)[0]


def diff_many_values(api: Api, pairs: Sequence[tuple[str, bytes, bytes]], decoder: str = "auto") -> list[str]:
    """Like `diff_values`, for each path with its old and its new value."""
    values = list(dict.fromkeys((path, data) for path, old, new in pairs if old != new for data in (old, new)))
    decoded = dict(zip(values, decode_values(api, values, decoder), strict=True))
    return [
        diff_decoded(old, new, [decoded.get((path, data), {}) for data in (old, new)], decoder)
        for path, old, new in pairs
    ]


def decode_values(api: Api, values: Sequence[tuple[str, bytes]], decoder: str) -> list[Json]:
    results: list[Json] = []
    while remaining := values[len(results) : len(results) + MAX_DECODE_VALUES]:
        sizes = accumulate(len(path) + len(data) for path, data in remaining)
        count = max(1, sum(size <= MAX_DECODE_BYTES for size in sizes))
        batch = [{"path": path, "data": encode_data(data), "as": decoder} for path, data in remaining[:count]]
        results += api.send("POST", "/decode-batch", {"values": batch})["values"]
    return results


def diff_decoded(old: bytes, new: bytes, sides: Sequence[Json], decoder: str) -> str:
    """Return the diff of two values. ``sides`` are their decoded forms, of which 'text' uses only the encodings."""
    if old == new:
        return "(The data is the same.)"
    if decoder == "text":  # The decoder would cut off the end of a large value.
        old_text, new_text = (decode_stored(data) or data.decode(errors="backslashreplace") for data in (old, new))
    else:
        # Below a number, its decoder lists other readings, which are not lines of the value.
        old_text, new_text = (
            side["text"].partition("\n")[0] if side["decoder"] == "number" else side["text"] or side["hex"] or ""
            for side in sides
        )
        if not (_list_encodings(old, sides[0]) or _list_encodings(new, sides[1])):
            old_text, new_text = _restore_layout((old, new), sides, (old_text, new_text))
    if decoder == "auto" and any(side["text"] is None for side in sides):
        # Show both values in one form. Text in an unknown encoding, such as Latin-1, still has lines.
        if _CONTROL_BYTES.search(old + new):
            old_text, new_text = (side["hex"] or data.hex() for side, data in zip(sides, (old, new), strict=True))
        else:
            old_text, new_text = (data.decode(errors="backslashreplace") for data in (old, new))
    # A warning belongs to this diff, and can be the same for both sides.
    warnings = [] if decoder == "text" else [f"({side['warning']})" for side in sides if side["warning"]]
    diff = "\n".join(filter(None, [*dict.fromkeys(warnings), format_diff(old_text, new_text)]))
    start = count_common_prefix(old, new) // BYTES_PER_LINE * BYTES_PER_LINE
    byte_lines = [f"-{_format_bytes_from(old, start)}", f"+{_format_bytes_from(new, start)}"]
    if _normalize_appearance(old_text) == _normalize_appearance(new_text):
        finding = "The values look the same, but their bytes differ"
        if not warnings:  # Otherwise the difference may be in the part that is not shown.
            byte_lines = []
    elif old and new and _list_encodings(old, sides[0]) != _list_encodings(new, sides[1]):
        finding = "The encoding changes too"
    else:
        return diff
    summary = f"({finding}: {_describe_value(old, sides[0])}, then {_describe_value(new, sides[1])}.)"
    return "\n".join([diff, summary, *byte_lines]).lstrip()


def _restore_layout(values: Sequence[bytes], sides: Sequence[Json], texts: Sequence[str]) -> list[str]:
    """Undo as much of the decoders' formatting as would hide or invent a change of two plain texts."""
    originals = list(filter(None, map(decode_stored, values)))
    # Valid JSON is indented and broken JSON is not, so that every line would seem to have changed.
    if len(originals) == len(values) and sides[0]["decoder"] != sides[1]["decoder"]:
        return originals
    has_crlf = [b"\r\n" in data for data in values]
    restored = []
    for data, text, is_crlf in zip(values, texts, has_crlf, strict=True):
        if data.endswith(b"\n") and not text.endswith("\n"):
            text += "\n"
        needs_crlf = is_crlf and not all(has_crlf) and "\r" not in text
        restored.append(text.replace("\n", "\r\n") if needs_crlf else text)
    return restored


def count_common_prefix[Text: (str, bytes)](old: Text, new: Text) -> int:
    differences = (index for index, (left, right) in enumerate(zip(old, new, strict=False)) if left != right)
    return next(differences, min(len(old), len(new)))


def _list_encodings(data: bytes, decoded: Json) -> list[str]:
    """Return the labels of a value's layers, without a format that is only text, such as JSON."""
    labels = [layer["label"] for layer in decoded["layers"] if layer["label"] not in _TEXT_LABELS]
    return [*labels, "byte order mark"] if data.startswith(codecs.BOM_UTF8) else labels


def _format_bytes_from(data: bytes, start: int) -> str:
    end = start + BYTES_PER_LINE
    return f"{'... ' if start else ''}{data[start:end].hex(' ').upper()}{' ...' if len(data) > end else ''}"


def _normalize_appearance(text: str) -> list[str]:
    return [line.expandtabs().rstrip() for line in unicodedata.normalize("NFKC", escape(text)).rstrip().split("\n")]


def _describe_value(data: bytes, decoded: Json) -> str:
    layers = " in ".join(layer["label"] for layer in decoded["layers"][::-1])
    suffix = " with a byte order mark" if data.startswith(codecs.BOM_UTF8) else ""
    return f"{format_count(len(data), 'byte')} of {'binary data' if layers == 'bytes' else layers}{suffix}"


def encode_data(data: bytes) -> Json:
    return {"encoding": "base64", "value": base64.b64encode(data).decode()}


def warn_if_stale(stale_since: float | str | None) -> None:
    if stale_since:
        warn_of_outage(f", from {format_time(float(stale_since))}")


def warn_of_outage(age: str = "") -> None:
    note(f"The ensemble is unavailable. This is its last known state{age}.")


def warn_if_behind(cluster: Json) -> None:
    """Warn if the tree lags behind the servers, as after a bulk write. ``cluster`` comes from ``/api/overview``."""
    if cluster["connection"] == "catching-up":
        note("Zooscope is still catching up with the servers, so the latest znode changes are missing.")


def announce_cluster(cluster: str) -> None:
    """Print the cluster that a command is about to change. Raise an error if there are several, and none was named."""
    api = Api(cluster)
    if named := CLUSTER_URL_SUFFIX.search(api.url):  # ZOOSCOPE_URL can name it too.
        note(f"Cluster: {api.titles.get(named[1], named[1])}")
    elif len(api.titles) > 1:
        choices = format_choices(api.titles)
        raise click.UsageError(f"Name the cluster to change, with --cluster or CLUSTER:/PATH: {choices}.")


def warn_if_user_cannot_restore(api: Api, path: str, *, is_job: bool = True) -> None:
    """Warn before a deletion at ``path`` if the token may not undo the job, or else restore the znode."""
    required = {"subtree.import"} if is_job else {"subtree.export", "subtree.import"}
    granted = {grant["permission"] for grant in api.get("/me")["grants"] if covers(grant["prefix"], path)}
    # Without the permission to delete, as on a read-only cluster, the refusal that follows says more.
    if granted & {"znode.delete", "subtree.delete"} and not granted >= required:
        with contextlib.suppress(ApiError):  # Without a history, no permission would help.
            api.get("/history", path=path, limit=1)
            note("Warning: You cannot undo this deletion yourself. To restore, you and your token need 'manage' there.")


def approve(target: Znode, plan: Json, *summary: str) -> bool:
    """Show a planned change, and return whether to apply it.

    With ``--dry-run``, print the plan to stdout as the command's result, and return False. Otherwise, print the summary
    to stderr and ask for confirmation, unless ``--yes`` was passed.
    """
    if get_flags().dry_run:
        write_result(plan, *summary)
    elif not get_flags().yes:
        note(*summary)
        confirm(f"Apply this at {Api(target.cluster).url}?")
    return not get_flags().dry_run


def confirm(question: str) -> None:
    """Raise an error unless the user agrees."""
    if not sys.stdin.isatty():
        raise click.ClickException(f"{question} Without a terminal, confirm with --yes. Nothing was changed.")
    if not click.confirm(escape(question), err=True):
        raise click.ClickException("Nothing was changed.")
