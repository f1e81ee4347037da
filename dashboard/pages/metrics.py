"""GET /metrics in Prometheus' text format, for people with the permission ``metrics.read``.

The topics are requested for each scrape, as for a page, and end some seconds later. So the values are current, and
nothing is computed between scrapes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from typing import Any

from django.contrib.auth.models import AbstractBaseUser
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe
from prometheus_client import CONTENT_TYPE_PLAIN_0_0_4, CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from dashboard.accounts import audit_log, permissions, token_auth
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.live.open_page import OTHER, HubCounters
from dashboard.pages import cluster_metrics
from zkbridge.protocol.calls import PERMISSIONS, PROBLEM_STATUS, READS
from zkbridge.protocol.clusters import Cluster

METHODS = frozenset({*PERMISSIONS, *READS})
OUTCOMES = frozenset({"ok", *PROBLEM_STATUS})


def families(hubs: Hubs) -> Iterator[Metric]:
    """What this web process tells of itself, and of its connection to the bridge of each cluster."""
    pages = GaugeMetricFamily("zooscope_websocket_connections", "Open WebSocket connections.", labels=["cluster"])
    up = GaugeMetricFamily("zooscope_bridge_up", "Whether the bridge is reachable.", labels=["cluster"])
    words = "Whether the bridge at this address is reachable."
    addresses = GaugeMetricFamily("zooscope_bridge_address_up", words, labels=["cluster", "address"])
    frames = CounterMetricFamily("zooscope_websocket_sent_frames", "WebSocket frames sent.", labels=["cluster"])
    sent = CounterMetricFamily("zooscope_websocket_sent_bytes", "WebSocket payload bytes sent.", labels=["cluster"])
    words = "Times that deltas were skipped because a client was too slow."
    behind = CounterMetricFamily("zooscope_websocket_backpressure_events", words, labels=["cluster"])
    words = "Connections closed because the client stopped acknowledging frames."
    closed = CounterMetricFamily("zooscope_websocket_slow_disconnects", words, labels=["cluster"])
    words = "Calls to the bridge, by method and outcome."
    calls = CounterMetricFamily("zooscope_bridge_calls", words, labels=["cluster", "method", "outcome"])
    for cluster, hub in hubs:
        counters: HubCounters = getattr(hub, "counters", None) or HubCounters()
        label = [cluster.name]
        pages.add_metric(label, getattr(hub, "pages", 0))
        up.add_metric(label, float(hub is not None and hub.get_bridge_state() == "up"))
        for address, state in (hub.get_bridge_addresses() if hub is not None else {}).items():
            if state != "unknown":
                addresses.add_metric([*label, address], float(state == "up"))
        frames.add_metric(label, counters.frames)
        sent.add_metric(label, counters.bytes)
        behind.add_metric(label, counters.fell_behind)
        closed.add_metric(label, counters.closed_as_slow)
        for (method, outcome), count in _known(counters).items():
            calls.add_metric([*label, method, outcome], count)
    yield from (pages, up, addresses, frames, sent, behind, closed, calls)
    words = "Audit log entries written by this process."
    rows = CounterMetricFamily("zooscope_audit_entries", words, labels=["action"])
    for method, count in sorted(audit_log.entries_written.items()):
        rows.add_metric([method], count)
    yield rows


def _known(counters: HubCounters) -> dict[tuple[str, str], int]:
    """Calls with methods and outcomes that there are: no other label is ever made."""
    found: dict[tuple[str, str], int] = {}
    for (method, outcome), count in sorted(counters.calls.items()):
        key = (method if method in METHODS else OTHER, outcome if outcome in OUTCOMES else OTHER)
        found[key] = found.get(key, 0) + count
    return found


PATIENCE = 1.0
"""Seconds that a bridge can take for a scrape."""

NEEDS = "metrics.read"

Hubs = Sequence[tuple[Cluster, Any]]


@require_safe
async def metrics(request: HttpRequest) -> HttpResponse:
    """All clusters that the person or token may read; below /c/NAME only this one."""
    try:
        hubs = await _permitted(await _who(request), clusters.get_hubs(request))
    except RequestError as refused:
        return _refusal(refused)
    values = await asyncio.gather(*(_glance(hub) for _, hub in hubs))
    told = [(cluster.name, found) for (cluster, _), found in zip(hubs, values, strict=True)]
    registry = CollectorRegistry()
    ProcessCollector(registry=registry)
    registry.register(_Families([*families(hubs), *cluster_metrics.families(told)]))
    return HttpResponse(generate_latest(registry), content_type=CONTENT_TYPE_PLAIN_0_0_4)


class _Families(Collector):
    def __init__(self, made: list[Metric]) -> None:
        self._made = made

    def collect(self) -> Iterator[Metric]:
        return iter(self._made)


async def _glance(hub: Any) -> dict[str, Any]:
    found: dict[str, Any] = await hub.fetch_topics(cluster_metrics.TOPICS, PATIENCE) if hub is not None else {}
    return found


async def _who(request: HttpRequest) -> AbstractBaseUser:
    token = token_auth.get_bearer_token(request)
    if token is not None:
        return await token_auth.authenticate(request, token)
    user, _, _ = await permissions.load_session_access(request.session, clusters.get_cluster(request))
    if not user.is_authenticated:
        raise RequestError(errors.make_problem("not-authenticated"))
    return user


async def _permitted(user: AbstractBaseUser, hubs: Hubs) -> Hubs:
    """Those of ``hubs`` whose clusters ``user`` may read; raise `RequestError` where there is none."""
    found = []
    for cluster, hub in hubs:
        if NEEDS in (await permissions.get_permissions(permissions.copy_for_cluster(user, cluster))).cluster_wide:
            found.append((cluster, hub))
    if not found:
        raise RequestError(permissions.missing_permission_problem(user, NEEDS))
    return found


def _refusal(refused: RequestError) -> HttpResponse:
    """In plain words: whoever scrapes shows them in a list of targets."""
    problem = refused.problem
    text = f"{problem.message} {problem.hint}\n"
    response = HttpResponse(text, content_type="text/plain; charset=utf-8", status=errors.HTTP_STATUS[problem.code])
    if problem.code == "not-authenticated":
        response["WWW-Authenticate"] = "Bearer"
    if refused.retry_after_seconds:
        response["Retry-After"] = str(refused.retry_after_seconds)
    return response
