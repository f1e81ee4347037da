"""Format the results of `zkbridge.datadir.check` and `zkbridge.datadir.recover`."""

import json
import textwrap
from collections.abc import Sequence

from zkbridge.datadir.check import Problem, ServerReport
from zkbridge.datadir.compare import Comparison, Copy
from zkbridge.datadir.files import LEFT_OUT_FILE
from zkbridge.datadir.recover import Recovery, format_time
from zkbridge.datadir.server import ServerSettings
from zkbridge.model.observations import format_hex
from zkbridge.model.text import format_count

_WRITE_LABELS = {"created": "creation", "data": "data change", "acl": "ACL change", "deleted": "deletion"}


def format_check_json(reports: Sequence[ServerReport], comparison: Comparison | None) -> str:
    """Format the reports. ``comparison`` is None if there is only one."""
    servers = [_describe_server(report) for report in reports]
    if comparison is None:
        best = reports[0] if _has_state(reports[0]) else None
    else:
        best = None if comparison.best is None else comparison.best.report
        for server, copy in zip(servers, comparison.copies, strict=True):
            server |= _describe_copy(copy, comparison.best)
    return json.dumps({"servers": servers, "best": None if best is None else str(best.path)}, indent=2)


def _has_state(report: ServerReport) -> bool:
    return report.snapshot is not None or bool(report.last_zxid)


def _is_behind(copy: Copy, best: Copy) -> bool:
    return copy.point is not None and copy.zxid < best.zxid


def _describe_copy(copy: Copy, best: Copy | None) -> dict[str, object]:
    fields: dict[str, object] = {}
    if best is not None and _is_behind(copy, best):
        fields["lacks"] = {"after_zxid": format_hex(copy.zxid), "until_zxid": format_hex(best.zxid)}
    if copy.point is not None:
        fields["recoverable"] = {
            "zxid": format_hex(copy.zxid),
            "time": _format_optional_time(copy.point.time_ms),
            "znode_count": copy.znode_count,
            "stop_reason": copy.point.stop_reason or None,
        }
    return fields


def _describe_server(report: ServerReport) -> dict[str, object]:
    return {
        "path": str(report.path),
        "will_start": report.will_start,
        "is_intact": report.is_intact,
        "last_zxid": _format_optional_hex(report.last_zxid),
        "last_time": _format_optional_time(report.last_time_ms),
        "znode_count": report.znode_count,
        "current_epoch": report.current_epoch,
        "server_version": _format_version(report),
        "snapshot": None if report.snapshot is None else str(report.snapshot.path),
        "problems": [
            {
                "severity": problem.severity,
                "code": problem.code,
                "file": str(problem.file),
                "offset": problem.offset,
                "zxid": _format_optional_hex(problem.zxid),
                "prevents_start": problem.prevents_start,
                "message": problem.message,
                "remedy": problem.remedy,
            }
            for problem in report.problems
        ],
        "omitted_problem_count": report.omitted_problem_count,
        "recoverable": None,
        "lacks": None,
    }


def format_check_text(
    reports: Sequence[ServerReport], comparison: Comparison | None, settings: ServerSettings, width: int
) -> str:
    output = _TextReport(width)
    for report in reports:
        output.add_line(f"{report.path}: {_format_verdict(report)}")
        if _has_state(report):
            output.add(_summarize_state(report, report.snapshot.path.name if report.snapshot else "the logs"), indent=2)
        for problem in report.problems:
            output.add("")
            output.add_line(f"  {problem.severity.upper()} {_format_location(problem)}")
            output.add(problem.message, indent=4)
            output.add(f"Remedy: {problem.remedy}", indent=4)
        if report.omitted_problem_count:
            output.add(f"{format_count(report.omitted_problem_count, 'more problem')} not shown.", indent=2)
        output.add("")
    if comparison is not None:
        _add_comparison(output, comparison)
        output.add("")
    assumptions = []
    if settings.version is None:
        assumptions.append(f"ZooKeeper {' or '.join(sorted(set(map(_format_version, reports))))} (--server-version)")
    if not settings.limits.jute_maxbuffer:
        assumptions.append("the default jute.maxbuffer (--jute-maxbuffer)")
    if assumptions:
        output.add(f"Assumed: {' and '.join(assumptions)}.")
    return output.render()


def _format_verdict(report: ServerReport) -> str:
    if not report.will_start:
        return "WILL NOT START"
    if [problem.code for problem in report.problems if problem.severity == "error"] == ["no-logs"]:
        return "will start, but HAS NO LOGS"
    if not report.is_intact:
        return "will start, but DATA IS MISSING"
    if any(problem.code == "disk-full" for problem in report.problems):
        return "intact, but THE DISK IS FULL"
    return (
        f"will start, with {format_count(len(report.problems), 'warning')}" if report.problems else "will start, intact"
    )


def _summarize_state(report: ServerReport, snapshot_name: str) -> str:
    point = _format_point(report.last_zxid or 0, report.last_time_ms)
    epoch = "" if report.current_epoch is None else f" The current epoch is {report.current_epoch}."
    znodes = format_count(report.znode_count or 0, "znode")
    failure = "" if report.will_start else ", before it fails"
    return f"Loads {snapshot_name} and reaches {point}, with {znodes}{failure}.{epoch}"


def _format_location(problem: Problem) -> str:
    return str(problem.file) if problem.offset is None else f"{problem.file}, offset {problem.offset}"


def _add_comparison(output: _TextReport, comparison: Comparison) -> None:
    best = comparison.best
    if best is not None:
        output.add(f"Best copy: {_format_arguments(best)}")
        output.add("Recovering it loses no write of another copy. 'recover' would write:")
    elif any(copy.point for copy in comparison.copies):
        output.add(
            "Best copy: none. The copies differ, and the files do not show that recovering one of them keeps all "
            "writes of the others. To choose, see 'zooscope docs data-directory choose-a-copy'. 'recover' would write:"
        )
    else:
        output.add("Best copy: none, because no directory can be recovered.")
    for copy in comparison.copies:
        if copy.point is None:
            summary = "nothing. Run it to see why."
        else:
            summary = f"{format_count(copy.znode_count, 'znode')} at {_format_point(copy.zxid, copy.point.time_ms)}."
            if best is not None and _is_behind(copy, best):
                summary += f" It lacks the later transactions, up to {format_hex(best.zxid)}."
            if copy.point.stop_reason:
                summary += f" It stops early: {copy.point.stop_reason}"
            summary = " ".join([summary, *copy.point.warnings])
        output.add(f"{_format_arguments(copy)}: {summary}", indent=2, hanging_indent=2)


def _format_arguments(copy: Copy) -> str:
    path, log_path = copy.directory.path, copy.directory.log_path
    return str(path) if log_path == path else f"{path} --log-dir {log_path}"


def format_recovery(recovery: Recovery, width: int) -> str:
    output = _TextReport(width)
    point = recovery.point
    source = "the logs alone"
    if point.snapshot is not None:
        source = point.snapshot.path.name + (
            " alone" if point.zxid == point.snapshot.zxid else " and the logs after it"
        )
    state = f"{format_count(recovery.znode_count, 'znode')} at {_format_point(point.zxid, point.time_ms)}"
    output.add(f"Recovered {state} from {source}, and wrote them to {recovery.output}.")
    if point.stop_reason:
        output.add_heading("Stopped early")
        output.add(point.stop_reason, indent=2)
    _add_left_out(output, recovery)
    if recovery.warnings:
        output.add_heading("Warnings")
        for warning in recovery.warnings:
            output.add(warning, indent=2)
    output.add_heading("Sessions and clients")
    ephemerals = format_count(recovery.ephemeral_count, "ephemeral znode")
    sessions = f"{format_count(recovery.session_count, 'session')} with {ephemerals}"
    if recovery.closes_sessions:
        output.add(f"Closed {sessions}. Every client finds that its session has expired.", indent=2)
    else:
        output.add(
            f"Kept {sessions}. Each expires after its timeout, unless its client reconnects. A client whose session "
            "was opened later finds that it has expired. A lock that was released later is held again, and its owner "
            "does not know.",
            indent=2,
        )
    output.add(
        f"The data starts in epoch {recovery.epoch}, so the servers accept clients that have seen any zxid of an "
        "earlier epoch. Restart the clients anyway: their caches, watches and locks may reflect changes that no longer "
        "exist, and sequence numbers will be used again.",
        indent=2,
    )
    _add_next_steps(output, recovery)
    return output.render()


def _add_next_steps(output: _TextReport, recovery: Recovery) -> None:
    output.add_heading("Next steps")
    output.add("Never install the result beside a running quorum: it would erase that quorum's writes.", indent=2)
    output.add("If the ensemble was restored twice in the last hour, repeat this command with --min-epoch.", indent=2)
    output.add_line("  To install it, follow 'zooscope docs backups restore-a-backup'.")


def _add_left_out(output: _TextReport, recovery: Recovery) -> None:
    left_out = recovery.left_out
    output.add_heading("Left out")
    if left_out.first is not None and left_out.last is not None:
        first, last = (_format_point(item.zxid, item.at) for item in (left_out.first, left_out.last))
        counts = [format_count(count, _WRITE_LABELS[kind]) for kind, count in left_out.write_counts.items()]
        output.add(
            f"{format_count(left_out.count, 'intact transaction')} from {first} to {last}, with "
            f"{', '.join(counts) or 'no changes to znodes'}.",
            indent=2,
        )
    for damage in left_out.damages:
        output.add(f"{damage.file.path.name}, offset {damage.offset}: {damage.describe()}", indent=2)
    if unlisted_count := left_out.damage_count - len(left_out.damages):
        output.add(f"{format_count(unlisted_count, 'more damaged record')}.", indent=2)
    if left_out.count or left_out.damages:
        output.add(f"{recovery.output / LEFT_OUT_FILE} lists each of them.", indent=2)
    elif recovery.point.stop_reason:
        output.add("The missing transactions. The logs have nothing after them.", indent=2)
    else:
        output.add("Nothing: these logs end here. A later snapshot or another server's logs may have more.", indent=2)


def _format_point(zxid: int, time_ms: float | None) -> str:
    return f"zxid {format_hex(zxid)}" + ("" if time_ms is None else f" ({format_time(time_ms)})")


def _format_optional_time(time_ms: int | None) -> str | None:
    return None if time_ms is None else format_time(time_ms)


def _format_optional_hex(number: int | None) -> str | None:
    return None if number is None else format_hex(number)


def _format_version(report: ServerReport) -> str:
    return ".".join(map(str, report.version))


class _TextReport:
    """A text report made of wrapped paragraphs. Control characters are replaced, because file names are untrusted."""

    def __init__(self, width: int) -> None:
        self._width = width
        self._paragraphs: list[str] = []

    def add(self, text: str, indent: int = 0, hanging_indent: int = 0) -> None:
        self._paragraphs.append(
            textwrap.fill(
                replace_control_characters(text),
                self._width,
                initial_indent=" " * indent,
                subsequent_indent=" " * (indent + hanging_indent),
                break_long_words=False,
                break_on_hyphens=False,
            )
        )

    def add_line(self, text: str) -> None:
        self._paragraphs.append(replace_control_characters(text).replace("\n", "?"))

    def add_heading(self, text: str) -> None:
        self._paragraphs += ["", text]

    def render(self) -> str:
        return "\n".join(self._paragraphs).rstrip()


def replace_control_characters(text: str) -> str:
    return "".join(character if character.isprintable() or character == "\n" else "?" for character in text)
