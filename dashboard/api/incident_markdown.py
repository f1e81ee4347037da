"""Format an incident as Markdown, for a post-mortem."""

import math
import re
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime
from statistics import fmean

from msgspec.structs import replace

from zkbridge.common.durations import format_duration
from zkbridge.protocol.base import Ms
from zkbridge.protocol.charts import MetricSeriesList, SeriesKind
from zkbridge.protocol.overview import IncidentReport
from zkbridge.protocol.problems import Incident
from zkbridge.protocol.sessions import LEARNER_ADVICE, EndedSession, EndedSessions

KEY_FIGURES: dict[SeriesKind, str] = {
    "change_rate": "Changes per second",
    "session_count": "Sessions",
    "latency": "Latency (ms)",
    "request_rate": "Requests per second",
    "response_rate": "Response bytes per second",
    "fsync": "Fsync time (ms)",
    "outstanding": "Outstanding requests",
    "lag": "Lag (transactions)",
    "connections": "Connections",
}

# Matches inline code that is safe to keep, even in a table, or else one character that could start markup or a link.
_MARKUP = re.compile(r"(?P<code>`[^`|\\<]+`)|[\\`*_\[\]<>|~&#$@]|:(?=//)|(?<=www)\.")


def format_incident(cluster_title: str, report: IncidentReport, ended: EndedSessions) -> str:
    problem = report.incident.problem
    title = (problem.check == "application" and (problem.subject_name or problem.application)) or problem.title
    period = _format_interval(report.since, report.until)
    events = ((_format_interval(event.earliest, event.at), event.message, event.source) for event in report.events)
    lacks_cause = any(session.estimated or not session.cause for session in ended.sessions)
    blocks = [
        f"# {escape(cluster_title)}: {escape(title)}",
        *_describe_incident(report.incident, report.until),
        "## Events",
        f"These are the events of the period {period}. A single time is when Zooscope observed the event, which may "
        "have happened earlier. An interval contains the time at which it happened.",
        _format_table(("Time (UTC)", "Event", "Source"), events),
        "There were too many events to list them all." if report.has_more_events else "",
        "## Sessions that ended",
        _format_table(
            ("Ended (UTC)", "Session", "Name", "Client", "Cause", "Last contact (UTC)", "Evidence"),
            map(_describe_session, reversed(ended.sessions)),
        ),
        "Only the latest sessions are listed." if ended.has_more else "",
        f"Only the transaction stream tells for certain why a session ended. {LEARNER_ADVICE}" if lacks_cause else "",
        "## Key figures",
        f"These changed in the same period, measured in intervals of {format_duration(report.charts.step_ms)}. "
        "Intervals without a measurement, such as while a server was unreachable, are not included.",
        _format_table(
            ("Metric", "Server", "Minimum", "Mean", "Maximum", "Peak (UTC)"), _list_figures(_trim_charts(report))
        ),
    ]
    return "\n\n".join(filter(None, blocks)) + "\n"


def escape(text: str) -> str:
    """Return text as one line of Markdown in which only inline code is markup. The text may come from a znode."""
    return _MARKUP.sub(lambda match: match["code"] or f"\\{match[0]}", " ".join(text.split()))


def _describe_incident(incident: Incident, now_ms: Ms) -> Iterator[str]:
    problem = incident.problem
    if incident.until is None:
        end = f"still active at {_format_time(now_ms)} UTC"
        duration = f"{format_duration(now_ms - incident.since)} so far"
    else:
        end = f"{_format_time(incident.until)} UTC"
        duration = f"about {format_duration(incident.until - incident.since)}, as observed by Zooscope"
    fields = {
        "Problem": problem.message,
        "Highest severity": problem.severity,
        "Incident began": f"{_format_time(incident.since)} UTC",
        "Closed as no longer observed" if incident.is_unresolved else "Resolved": end,
        "Duration": duration,
        "Evidence": problem.evidence,
        "Impact": problem.impact,
        "Remedy": problem.remedy,
        "Check": f"`{problem.check}`",
        "Incident ID": f"`{incident.id}`",
    }
    yield "\n".join(f"- **{label}:** {escape(text)}" for label, text in fields.items() if text)
    if problem.snippet:
        fence = "`" * max(3, problem.snippet.count("`") + 1)
        yield f"{fence}\n{problem.snippet}\n{fence}"
    if problem.expected_effects:
        yield "## Expected effects on applications"
        yield "These follow from how each application uses ZooKeeper. Zooscope did not observe them."
        yield "\n".join(f"- {escape(effect)}" for effect in problem.expected_effects)
    if incident.related:
        yield "## Related problems"
        rows = (
            (_format_time(related.since) if related.since else "unknown", related.severity, related.message)
            for related in incident.related
        )
        yield _format_table(("First observed (UTC)", "Severity", "Problem"), rows)


def _describe_session(session: EndedSession) -> Sequence[str]:
    cause = f"ended by {session.user}" if session.user else session.cause or "unknown"
    return (
        _format_interval(session.earliest, session.at),
        session.id,
        session.name,
        session.client or "unknown",
        f"probably {cause}" if session.estimated else cause,
        _format_time(session.last_seen_at) if session.last_seen_at else "unknown",
        session.evidence,
    )


def _trim_charts(report: IncidentReport) -> MetricSeriesList:
    """Omit the points that coarse charts have around the report's period."""
    first_ms = report.since - report.charts.step_ms
    series = [
        replace(series, points=[point for point in series.points if first_ms < point[0] <= report.until])
        for series in report.charts.series
    ]
    return MetricSeriesList(report.charts.step_ms, series)


def _list_figures(charts: MetricSeriesList) -> Iterator[Sequence[str]]:
    for kind, title in KEY_FIGURES.items():
        for series in charts.series:
            if series.kind == kind and series.points:
                times, minimums, means, maximums = zip(*series.points, strict=True)
                low, mean, high = (f"{round(value, 2):,.10g}" for value in (min(minimums), fmean(means), max(maximums)))
                if low != high:
                    peak = _format_time(times[maximums.index(max(maximums))])
                    yield title, series.server or "all", low, mean, high, peak


def _format_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [f"| {' | '.join(map(escape, row))} |" for row in rows]
    return "\n".join([f"| {' | '.join(header)} |", "|---" * len(header) + "|", *lines]) if lines else "None recorded."


def _format_time(time_ms: Ms) -> str:
    return f"{datetime.fromtimestamp(time_ms / 1000, UTC):%Y-%m-%d %H:%M:%S}"


def _format_interval(earliest: Ms | None, latest: Ms) -> str:
    """Round outward to whole seconds, so that the result still contains the true time."""
    if earliest is None or earliest // 1000 == latest // 1000:
        return _format_time(latest)
    start = _format_time(earliest)
    end = _format_time(math.ceil(latest / 1000) * 1000)
    return f"{start} to {end.removeprefix(start.split()[0]).lstrip()}"
