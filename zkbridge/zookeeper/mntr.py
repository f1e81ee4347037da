"""Reads the answers to ``mntr`` and to AdminServer's ``monitor``. They use the same names. Pure."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from typing import Any

import msgspec

from zkbridge.model.observations import MetricSummary, ServerMetricsReport, SessionCounters
from zkbridge.protocol.base import Ms

_LINE = re.compile(r"^zk_([a-z_]{1,60})\t([^\n\r]{1,400})\r?$", re.MULTILINE)
_GAUGES = (
    "server_state",
    "watch_count",
    "ephemerals_count",
    "approximate_data_size",
    "uptime",
    "open_file_descriptor_count",
    "max_file_descriptor_count",
    "synced_followers",
    "synced_observers",
    "leader_uptime",
    "global_sessions",
    "local_sessions",
)
_COUNTERS = ("connection_request_count", "connection_revalidate_count")
_SUMMARIES = ("election_time", "leader_unavailable_time", "readlatency", "updatelatency", "close_session_prep_time")

# Maps every reported name to that of DefaultMetricsProvider. PrometheusMetricsProvider uses suffixes for summaries, and
# its client library appends "_total" to counters in some versions.
_CANONICAL_NAMES = {
    **{name: name for name in _GAUGES},
    **{alias: name for name in _COUNTERS for alias in (name, f"{name}_total")},
    **{alias: f"cnt_{name}" for name in _SUMMARIES for alias in (f"cnt_{name}", f"{name}_count")},
    **{alias: f"sum_{name}" for name in _SUMMARIES for alias in (f"sum_{name}", f"{name}_sum")},
}
_MOST = 2**63


class BadAnswer(ValueError):
    """Raised for an answer that cannot be from a server. The text describes it."""


def of_mntr(answer: bytes) -> dict[str, Any]:
    """Read the answer to ``mntr``. Raise `BadAnswer`."""
    found = dict(_LINE.findall(answer.decode(errors="replace")))
    if "server_state" not in found:
        raise BadAnswer("zk_server_state is missing")
    return {canonical: found[name] for name, canonical in _CANONICAL_NAMES.items() if name in found}


def of_json(answer: Mapping[str, msgspec.Raw]) -> dict[str, Any]:
    """Read a decoded object whose values are still JSON. Raise `BadAnswer`."""
    found = {}
    for name, canonical in _CANONICAL_NAMES.items():
        if name in answer:
            try:
                found[canonical] = msgspec.json.decode(answer[name], type=int | float | str | None)
            except (msgspec.MsgspecError, UnicodeDecodeError):
                raise BadAnswer(f"{name} is not a number") from None
    if not isinstance(found.get("server_state"), str):
        raise BadAnswer("server_state is missing")
    return found


def details(server: str, at: Ms, source: Any, told: Mapping[str, Any]) -> ServerMetricsReport:
    """The details from the answer ``told`` at ``at``. Values that are not possible are left out."""

    def number(name: str) -> float | None:
        try:
            value = float(told[name])
        except (KeyError, TypeError, ValueError):
            return None
        return value if math.isfinite(value) and 0 <= value < _MOST else None

    def whole(name: str) -> int | None:
        value = number(name)
        return None if value is None else int(value)

    def since(name: str) -> Ms | None:
        value = number(name)
        return None if value is None or value > at else at - value

    def tally(name: str) -> MetricSummary | None:
        count, total = whole(f"cnt_{name}"), number(f"sum_{name}")
        return MetricSummary(count, total) if count is not None and total is not None else None

    def session_counters() -> SessionCounters | None:
        requests = whole("connection_request_count")
        reconnects = whole("connection_revalidate_count")
        # PrepRequestProcessor times every closeSession transaction, whether the session was closed or expired.
        closed = whole("cnt_close_session_prep_time")
        if requests is None or reconnects is None or closed is None:
            return None
        is_leader = told.get("server_state") in ("leader", "standalone")
        global_count = whole("global_sessions") or 0
        return SessionCounters(is_leader, requests - reconnects, closed, global_count, whole("local_sessions") or 0)

    # Pings count as reads, what a server does for its own sake as neither.
    return ServerMetricsReport(
        server,
        at,
        source,
        whole("watch_count"),
        whole("ephemerals_count"),
        whole("approximate_data_size"),
        since("uptime"),
        whole("open_file_descriptor_count"),
        whole("max_file_descriptor_count"),
        whole("synced_followers"),
        whole("synced_observers"),
        since("leader_uptime"),
        tally("election_time"),
        tally("leader_unavailable_time"),
        _both(tally("readlatency"), tally("updatelatency")),
        session_counters=session_counters(),
    )


def _both(one: MetricSummary | None, other: MetricSummary | None) -> MetricSummary | None:
    return (
        MetricSummary(one.count + other.count, one.total_ms + other.total_ms)
        if one is not None and other is not None
        else None
    )
