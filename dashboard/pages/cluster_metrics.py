"""Metrics of the clusters, made from topics."""

from collections import Counter
from collections.abc import Iterable, Iterator
from math import inf
from typing import Any, get_args

import msgspec
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from zkbridge.protocol.ensemble import SERVING_ROLES, Role
from zkbridge.protocol.groups import GroupHealth, Groups
from zkbridge.protocol.status import CURRENT_STATES, MirrorStatus

SESSIONS = "sessions?limit=1"
"""All that is told of them here is how many there are."""

TOPICS = ("status", "ensemble", "alerts", "groups", SESSIONS)
MOST_SERVERS = MOST_SYSTEMS = 64
"""Servers of one cluster that have labels of their own; and systems. Elections come first, locks last. In each kind,
those come first whose leaders have been known for longest, so that new ones push none out."""

_KINDS = ("election", "membership", "registry", "lock")

Seen = tuple[str, dict[str, dict[str, Any]]]
"""A cluster's name, and the values of `TOPICS` that are known."""


def families(clusters: Iterable[Seen]) -> Iterator[Metric]:
    """What is not known of a cluster is left out."""
    found = _Families()
    for name, values in clusters:
        if "status" in values:
            _status(found, name, values["status"])
        if values.get("ensemble", {}).get("answered", True) and "ensemble" in values:
            _ensemble(found, name, values["ensemble"])
        if SESSIONS in values and values.get("status", {}).get("state") in CURRENT_STATES:
            _sessions(found, name, values[SESSIONS])
        if "groups" in values and values.get("status", {}).get("state") in CURRENT_STATES:
            _systems(found, name, msgspec.convert(values["groups"], Groups))
        if "alerts" in values:
            _alerts(found, name, values["alerts"])
    yield from found.made.values()


class _Families:
    def __init__(self) -> None:
        self.made: dict[str, Metric] = {}

    def gauge(self, name: str, words: str, value: float | None, /, **labels: str) -> None:
        self._add(GaugeMetricFamily, name, words, value, labels)

    def counter(self, name: str, words: str, value: float | None, /, **labels: str) -> None:
        self._add(CounterMetricFamily, name, words, value, labels)

    def _add(self, kind: Any, name: str, words: str, value: float | None, labels: dict[str, str]) -> None:
        if value is None:
            return
        if name not in self.made:
            self.made[name] = kind(f"zooscope_{name}", words, labels=list(labels))
        self.made[name].add_metric(list(labels.values()), value)


def _status(found: _Families, cluster: str, status: dict[str, Any]) -> None:
    for state in get_args(MirrorStatus):
        words = "1 for the current state of the connection to the cluster."
        found.gauge("cluster_state", words, float(status["state"] == state), cluster=cluster, state=state)
    found.gauge(
        "session_epoch", "Connections made to the ensemble since the bridge started.", status["epoch"], cluster=cluster
    )
    if status["state"] not in CURRENT_STATES:
        return
    found.gauge("znodes", "Znodes in the tree, excluding hidden ones.", status.get("znodes", 0), cluster=cluster)
    words = "Znode changes in the last second."
    found.gauge("changes_per_second", words, status.get("rate", 0), cluster=cluster)
    epoch, counter = _zxid(status.get("zxid", ""))
    found.gauge("zxid_epoch", "Epoch of the highest known zxid.", epoch, cluster=cluster)
    found.gauge("zxid_counter", "Counter of the highest known zxid.", counter, cluster=cluster)
    cost = status.get("overhead", {})
    words = "Watches that Zooscope has set."
    found.gauge("bridge_watches", words, cost.get("watches", 0) if cost else None, cluster=cluster)
    words = "Requests from Zooscope to the ensemble in the last second, including pings."
    found.gauge("bridge_requests_per_second", words, cost.get("requests", 0) if cost else None, cluster=cluster)
    words = "Bytes that Zooscope received from the ensemble in the last second."
    found.gauge(
        "bridge_received_bytes_per_second", words, cost.get("received_bytes", 0) if cost else None, cluster=cluster
    )
    words = "Znodes that the self-check has compared with ZooKeeper."
    found.counter("selfcheck_samples", words, cost.get("checked", 0) if cost else None, cluster=cluster)
    words = "Mismatches found by the self-check. Any mismatch is a bug."
    found.counter("selfcheck_mismatches", words, cost.get("mismatches", 0) if cost else None, cluster=cluster)


def _ensemble(found: _Families, cluster: str, ensemble: dict[str, Any]) -> None:
    quorum = ensemble["quorum"]
    held = None if quorum.get("uncertain") else float(quorum["has_quorum"])
    found.gauge("has_quorum", "Whether the ensemble has a quorum and a leader.", held, cluster=cluster)
    found.gauge("quorum_voters", "Voting servers, groups or weighted votes.", quorum["size"], cluster=cluster)
    found.gauge("quorum_required", "Voters required for a quorum.", quorum["required"], cluster=cluster)
    can_lose = None if quorum.get("lower_bound") or quorum.get("uncertain") else quorum["fault_tolerance"]
    found.gauge(
        "quorum_fault_tolerance", "Further server failures that the quorum tolerates.", can_lose, cluster=cluster
    )
    servers = ensemble["servers"]
    roles = Counter(server["role"] for server in servers.values())
    for role in get_args(Role):
        found.gauge("servers", "Servers by role.", roles[role], cluster=cluster, role=role)
    for ident in sorted(servers)[:MOST_SERVERS]:
        _server(found, {"cluster": cluster, "server": ident}, servers[ident])


def _server(found: _Families, labels: dict[str, str], server: dict[str, Any]) -> None:
    role = server["role"]
    known = role not in ("down", "unknown", "looking")
    up = None if role == "unknown" else float(role != "down")
    found.gauge("server_up", "Whether the server is running.", up, **labels)
    in_quorum = None if role == "unknown" else float(role in SERVING_ROLES)
    found.gauge("server_serving", "Whether the server is the leader or in sync with it.", in_quorum, **labels)
    if not known:
        return
    latency = server.get("latency")
    words = "Average request latency since the server's last role change."
    found.gauge("server_latency_seconds", words, None if latency is None else latency / 1000, **labels)
    recent = server.get("recent")
    words = "Average request latency over the last 5 seconds."
    found.gauge("server_recent_latency_seconds", words, None if recent is None else recent / 1000, **labels)
    behind = 0 if role in ("leading", "standalone") else server.get("behind")
    found.gauge("server_lag_transactions", "Transactions behind the leader.", behind, **labels)
    found.gauge("server_connections", "Client connections.", server.get("connections"), **labels)
    found.gauge("server_outstanding_requests", "Outstanding requests.", server.get("outstanding"), **labels)
    epoch, counter = _zxid(server.get("zxid", ""))
    found.gauge("server_zxid_epoch", "Epoch of the server's zxid.", epoch, **labels)
    found.gauge("server_zxid_counter", "Counter of the server's zxid.", counter, **labels)


def _sessions(found: _Families, cluster: str, sessions: dict[str, Any]) -> None:
    words = "Known sessions. A lower bound if zooscope_sessions_complete is 0."
    found.gauge("sessions", words, sessions["total"], cluster=cluster)
    words = "Whether all servers list their connections."
    found.gauge("sessions_complete", words, float(sessions.get("connections", True)), cluster=cluster)
    found.gauge(
        "ephemerals", "Ephemeral znodes, excluding hidden ones.", sessions.get("ephemerals", 0), cluster=cluster
    )


def _systems(found: _Families, cluster: str, groups: Groups) -> None:
    known = [group for group in groups.groups.values() if group.kind]
    since = {path: leaderships[0].since for path, leaderships in groups.leader_history.items()}
    known.sort(key=lambda group: (_KINDS.index(group.kind), since.get(group.path, inf), group.path))
    words = "Applications without metrics because of the cardinality limit."
    found.gauge(
        "applications_omitted", words, max(0, len(known) - MOST_SYSTEMS) + groups.omitted_count, cluster=cluster
    )
    for group in known[:MOST_SYSTEMS]:
        labels = {"cluster": cluster, "application": group.layout, "name": group.name, "path": group.path}
        for state in get_args(GroupHealth):
            words = "1 for the application's current state."
            found.gauge("application_state", words, float(group.state == state), **labels, state=state)
        if group.kind in ("election", "lock") or group.leader_name:
            words = "1 if the application has a leader, which the label identifies."
            found.gauge("application_leader", words, float(bool(group.leader_name)), **labels, leader=group.leader_name)


def _alerts(found: _Families, cluster: str, alerts: dict[str, Any]) -> None:
    firing = Counter(alert["rule"] for alert in alerts.get("firing", {}).values())
    for name, rule in alerts.get("rules", {}).items():
        words = "Firing alerts, by rule."
        found.gauge("alerts_firing", words, firing[name], cluster=cluster, alert=name, severity=rule["severity"])
    sender = alerts.get("sender")
    words = "Whether this instance is the elected alert sender."
    sends = float(sender == "this") if sender in ("this", "another", "nobody") else None
    found.gauge("alerts_sender", words, sends, cluster=cluster)
    for name, receiver in (("webhook", "the webhook"), ("notifications", "Apprise receivers")):
        delivery = alerts.get(name, {})
        accepts = {"ok": 1.0, "failing": 0.0}.get(delivery.get("state", ""))
        words = f"Whether the last delivery to {receiver} succeeded."
        found.gauge(f"{name}_up", words, accepts, cluster=cluster)
        words = f"Notifications queued for {receiver}."
        found.gauge(f"{name}_queued", words, delivery.get("queued", 0) if delivery else None, cluster=cluster)


def _zxid(text: str) -> tuple[int | None, int | None]:
    """Epoch and counter: together they are more than a float can hold."""
    if not text:
        return None, None
    number = int(text, 16)
    return number >> 32, number & 0xFFFFFFFF
