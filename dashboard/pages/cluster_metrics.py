"""Build each cluster's Prometheus metrics from the current values of its topics, called "snapshots" here."""

from collections import Counter
from collections.abc import Iterable, Iterator
from math import inf
from typing import Any, get_args

import msgspec
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from zkbridge.common.abbreviation import abbreviate_key, escape_invisible
from zkbridge.protocol.alerts import Alerts
from zkbridge.protocol.ensemble import SERVING_ROLES, Ensemble, Role, Server
from zkbridge.protocol.groups import ApplicationState, Groups
from zkbridge.protocol.problems import BRIDGE_NOT_RESPONDING, Health, HealthStatus
from zkbridge.protocol.sessions import Sessions
from zkbridge.protocol.status import CURRENT_STATES, MirrorStatus, Overhead, Status

# Request only one session, because the metrics use only the totals.
SESSIONS_TOPIC = "sessions?limit=1"

TOPICS = ("status", "ensemble", "alerts", "groups", "health", SESSIONS_TOPIC)

# Cardinality limits per cluster. Applications are ranked by kind, and then by the start of their first recorded leader
# term. This keeps a new application from displacing the series of an older one of the same kind.
MAX_LABELED_SERVERS = 64
MAX_LABELED_APPLICATIONS = 64

MAX_LABEL_CHARS = 200

_KIND_PRIORITY = ("election", "membership", "registry", "lock")

# A (cluster name, snapshots) pair. The snapshots map each available topic in `TOPICS` to its value.
ClusterSnapshot = tuple[str, dict[str, dict[str, Any]]]


def collect_families(clusters: Iterable[ClusterSnapshot]) -> Iterator[Metric]:
    """Yield the metric families of all clusters, omitting unknown values."""
    metrics = _MetricBuilder()
    for name, snapshots in clusters:
        is_current = is_on_demand = False
        if "status" in snapshots:
            status = msgspec.convert(snapshots["status"], Status)
            is_current = status.state in CURRENT_STATES and status.on_demand is None
            is_on_demand = status.state == "on-demand"
            _add_status(metrics, name, status)
        if "ensemble" in snapshots:
            _add_ensemble(metrics, name, msgspec.convert(snapshots["ensemble"], Ensemble))
        if SESSIONS_TOPIC in snapshots and (is_current or is_on_demand):
            _add_sessions(metrics, name, msgspec.convert(snapshots[SESSIONS_TOPIC], Sessions), has_tree=is_current)
        if "groups" in snapshots and is_current:
            _add_applications(metrics, name, msgspec.convert(snapshots["groups"], Groups))
        _add_health(metrics, name, msgspec.convert(snapshots.get("health", BRIDGE_NOT_RESPONDING), Health))
        if "alerts" in snapshots:
            _add_alerts(metrics, name, msgspec.convert(snapshots["alerts"], Alerts))
    yield from metrics.families.values()


class _MetricBuilder:
    def __init__(self) -> None:
        self.families: dict[str, CounterMetricFamily | GaugeMetricFamily] = {}

    def gauge(self, name: str, help_text: str, value: float | None, /, **labels: str) -> None:
        self._add(GaugeMetricFamily, name, help_text, value, labels)

    def counter(self, name: str, help_text: str, value: float | None, /, **labels: str) -> None:
        self._add(CounterMetricFamily, name, help_text, value, labels)

    def _add(self, family_type: Any, name: str, help_text: str, value: float | None, labels: dict[str, str]) -> None:
        if value is None:
            return
        if name not in self.families:
            self.families[name] = family_type(f"zooscope_{name}", help_text, labels=list(labels))
        self.families[name].add_metric(list(map(_format_label, labels.values())), value)


def _add_status(metrics: _MetricBuilder, cluster: str, status: Status) -> None:
    for state in get_args(MirrorStatus):
        help_text = "1 for the current state of the connection to the cluster."
        metrics.gauge("cluster_state", help_text, float(status.state == state), cluster=cluster, state=state)
    metrics.gauge(
        "session_epoch", "Connections made to the ensemble since the bridge started.", status.epoch, cluster=cluster
    )
    if status.history is not None:
        help_text = "When the complete change history, its large values, or the archive of rare changes begin."
        for part, since_ms in (
            ("complete", status.history.complete_since),
            ("values", status.history.values_since or status.history.complete_since),
            ("archive", status.history.archived_since),
        ):
            seconds = None if since_ms is None else since_ms / 1000
            metrics.gauge("history_start_timestamp_seconds", help_text, seconds, cluster=cluster, part=part)
    if status.overhead is not None and status.state in (*CURRENT_STATES, "on-demand"):
        _add_overhead(metrics, cluster, status.overhead)
    if status.state not in CURRENT_STATES or status.on_demand is not None:
        return
    metrics.gauge("znodes", "Znodes in the tree, excluding hidden ones.", status.znodes, cluster=cluster)
    help_text = "Znode changes in the last second."
    metrics.gauge("changes_per_second", help_text, status.change_rate, cluster=cluster)
    epoch, counter = _split_zxid(status.zxid)
    metrics.gauge("zxid_epoch", "Epoch of the highest known zxid.", epoch, cluster=cluster)
    metrics.gauge("zxid_counter", "Counter of the highest known zxid.", counter, cluster=cluster)


def _add_overhead(metrics: _MetricBuilder, cluster: str, overhead: Overhead) -> None:
    metrics.gauge("bridge_watches", "Watches that Zooscope has set.", overhead.watches, cluster=cluster)
    help_text = "Requests from Zooscope to the ensemble in the last second, including pings."
    metrics.gauge("bridge_requests_per_second", help_text, overhead.requests_per_second, cluster=cluster)
    help_text = "Bytes that Zooscope received from the ensemble in the last second."
    metrics.gauge("bridge_received_bytes_per_second", help_text, overhead.received_bytes_per_second, cluster=cluster)
    help_text = "Znodes that the self-check has compared with ZooKeeper."
    metrics.counter("selfcheck_samples", help_text, overhead.checked, cluster=cluster)
    help_text = "Mismatches found by the self-check. Any mismatch is a bug."
    metrics.counter("selfcheck_mismatches", help_text, overhead.mismatches, cluster=cluster)


def _add_ensemble(metrics: _MetricBuilder, cluster: str, ensemble: Ensemble) -> None:
    if not ensemble.has_responded:
        return
    quorum = ensemble.quorum
    has_quorum = None if quorum.uncertain else float(quorum.has_quorum)
    metrics.gauge("has_quorum", "Whether the ensemble has a quorum and a leader.", has_quorum, cluster=cluster)
    if quorum.membership_known:
        metrics.gauge("quorum_voters", "Voting servers, groups or weighted votes.", quorum.size, cluster=cluster)
        metrics.gauge("quorum_required", "Voters required for a quorum.", quorum.required, cluster=cluster)
    fault_tolerance = None if quorum.is_lower_bound or quorum.uncertain else quorum.fault_tolerance
    metrics.gauge(
        "quorum_fault_tolerance", "Further server failures that the quorum tolerates.", fault_tolerance, cluster=cluster
    )
    servers = ensemble.servers
    roles = Counter(server.role for server in servers.values())
    for role in get_args(Role):
        metrics.gauge("servers", "Servers by role.", roles[role], cluster=cluster, role=role)
    for server_id in sorted(servers)[:MAX_LABELED_SERVERS]:
        _add_server(metrics, {"cluster": cluster, "server": server_id}, servers[server_id])


def _add_server(metrics: _MetricBuilder, labels: dict[str, str], server: Server) -> None:
    role = server.role
    has_statistics = role not in ("down", "unknown", "looking")
    up = None if role == "unknown" else float(role != "down")
    metrics.gauge("server_up", "Whether Zooscope or the leader can reach the server.", up, **labels)
    in_quorum = None if role == "unknown" else float(role in SERVING_ROLES)
    metrics.gauge(
        "server_serving", "Whether the server is known to lead or to be in sync with the leader.", in_quorum, **labels
    )
    if not has_statistics:
        return
    latency = server.latency_ms
    help_text = "Average request latency since the server's last role change."
    metrics.gauge("server_latency_seconds", help_text, None if latency is None else latency / 1000, **labels)
    recent = server.recent_latency_ms
    help_text = "Average request latency over the last 5 seconds."
    metrics.gauge("server_recent_latency_seconds", help_text, None if recent is None else recent / 1000, **labels)
    lag = 0 if role in ("leading", "standalone") else server.lag
    metrics.gauge("server_lag_transactions", "Transactions behind the leader.", lag, **labels)
    metrics.gauge("server_connections", "Client connections.", server.connections, **labels)
    metrics.gauge("server_outstanding_requests", "Outstanding requests.", server.outstanding, **labels)
    epoch, counter = _split_zxid(server.zxid)
    metrics.gauge("server_zxid_epoch", "Epoch of the server's zxid.", epoch, **labels)
    metrics.gauge("server_zxid_counter", "Counter of the server's zxid.", counter, **labels)


def _add_sessions(metrics: _MetricBuilder, cluster: str, sessions: Sessions, *, has_tree: bool) -> None:
    help_text = "Known sessions. A lower bound if zooscope_sessions_complete is 0."
    metrics.gauge("sessions", help_text, sessions.total, cluster=cluster)
    help_text = "Whether all servers list their connections."
    metrics.gauge("sessions_complete", help_text, float(sessions.lists_connections), cluster=cluster)
    if has_tree:
        metrics.gauge("ephemerals", "Ephemeral znodes, excluding hidden ones.", sessions.ephemerals, cluster=cluster)


def _add_applications(metrics: _MetricBuilder, cluster: str, groups: Groups) -> None:
    applications = [group for group in groups.groups.values() if group.kind]
    first_leader_at = {path: terms[0].since for path, terms in groups.leader_history.items()}
    applications.sort(
        key=lambda group: (_KIND_PRIORITY.index(group.kind), first_leader_at.get(group.path, inf), group.path)
    )
    omitted_count = max(0, len(applications) - MAX_LABELED_APPLICATIONS) + groups.omitted_count
    help_text = "Applications without metrics because of the cardinality limit."
    metrics.gauge("applications_omitted", help_text, omitted_count, cluster=cluster)
    for group in applications[:MAX_LABELED_APPLICATIONS]:
        labels = {"cluster": cluster, "application": group.layout, "name": group.name, "path": group.path}
        for state in get_args(ApplicationState):
            help_text = "1 for the application's current state."
            metrics.gauge("application_state", help_text, float(group.state == state), **labels, state=state)
        if group.kind in ("election", "lock") or group.leader_name:
            help_text = "1 if the application has a leader, which the label identifies."
            metrics.gauge(
                "application_leader", help_text, float(bool(group.leader_name)), **labels, leader=group.leader_name
            )


def _add_health(metrics: _MetricBuilder, cluster: str, health: Health) -> None:
    """Count the problems per check. A problem's subject is not a label, because its cardinality is unbounded."""
    for status in get_args(HealthStatus):
        help_text = "1 for the current status of the cluster."
        metrics.gauge("health", help_text, float(health.status == status), cluster=cluster, status=status)
    for total in health.counts:
        labels = {"cluster": cluster, "check": total.check, "severity": total.severity}
        metrics.gauge("problems", "Active problems that are not silenced.", total.count, **labels)
        metrics.gauge("problems_silenced", "Active problems that are silenced.", total.silenced, **labels)
        metrics.gauge("problems_inhibited", "Problems that another problem explains.", total.inhibited, **labels)
    for check in sorted({name.check for skipped in health.skipped for name in skipped.checks}):
        metrics.gauge(
            "check_skipped", "1 if the check lacks all or part of its input.", 1, cluster=cluster, check=check
        )


def _add_alerts(metrics: _MetricBuilder, cluster: str, alerts: Alerts) -> None:
    help_text = "Whether this instance is the elected sender of notifications."
    metrics.gauge("alerts_sender", help_text, {"this": 1.0, "another": 0.0}.get(alerts.sender), cluster=cluster)
    for receiver, delivery in alerts.receivers.items():
        labels = {"cluster": cluster, "receiver": receiver}
        is_up = {"ok": 1.0, "failing": 0.0}.get(delivery.state)
        metrics.gauge("receiver_up", "Whether the last delivery to the receiver succeeded.", is_up, **labels)
        metrics.gauge("receiver_queued", "Notifications queued for the receiver.", delivery.queued, **labels)
        help_text = "Notifications that were dropped since the bridge started."
        metrics.gauge("receiver_dropped", help_text, delivery.dropped, **labels)


def _split_zxid(text: str) -> tuple[int | None, int | None]:
    """Split a zxid into its epoch and counter, because a float cannot represent all 64 bits."""
    if not text:
        return None, None
    number = int(text, 16)
    return number >> 32, number & 0xFFFFFFFF


def _format_label(value: str) -> str:
    """Make a label's value short and printable, because it may come from a znode."""
    return abbreviate_key(escape_invisible(value), MAX_LABEL_CHARS)
