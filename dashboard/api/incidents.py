"""/api/incidents: the periods during which a problem was active, with their events and charts."""

import asyncio
import time
from typing import Annotated, get_args

import msgspec
from django.http import HttpResponse
from django.utils.http import content_disposition_header
from msgspec import Meta

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.incident_events import MEMBER_KINDS, get_service_path, select_own_events
from dashboard.api.incident_markdown import format_incident
from dashboard.api.routing import File, Router
from dashboard.core import clusters
from dashboard.core.errors import RequestError, make_error
from zkbridge.protocol import calls
from zkbridge.protocol.base import Ms
from zkbridge.protocol.charts import ReadCharts
from zkbridge.protocol.events import (
    CHANGE_SUMMARY_KINDS,
    ENSEMBLE_KINDS,
    MAX_EVENTS_PER_PAGE,
    ZOOSCOPE_KINDS,
    Event,
    EventKind,
    Events,
    ReadEvents,
)
from zkbridge.protocol.overview import IncidentReport
from zkbridge.protocol.problems import Incident, Incidents, ReadIncidents
from zkbridge.protocol.sessions import ReadEndedSessions

router = Router("health", "/incidents")

IncidentId = Annotated[str, Meta(description="The ID of the incident.")]

MARKDOWN = "text/markdown; charset=utf-8"

MAX_EXPORTED_SESSIONS = 200

# A fault precedes its detection, and servers rejoin after the quorum is back, so a report covers this much more time
# on both sides of the incident.
MARGIN_MS = 60_000
# Coarse charts extend this many of their steps further.
MARGIN_STEPS = 6

KINDS_WITHOUT_BURSTS = [kind for kind in get_args(EventKind) if kind not in CHANGE_SUMMARY_KINDS]


@router.get("", summary="List incidents, newest first")
async def list_incidents(request: ApiRequest, query: ReadIncidents) -> Incidents:
    return await query_bridge(request, calls.INCIDENTS_READ, query)


@router.get("/{id}", summary="Get an incident with its events and charts", response=IncidentReport)
async def get_incident(request: ApiRequest, id: IncidentId) -> HttpResponse:
    return HttpResponse(msgspec.json.encode(await _read_report(request, id)), content_type="application/json")


@router.get("/{id}/export", summary="Download an incident as Markdown", response=File(MARKDOWN))
async def export_incident(request: ApiRequest, id: IncidentId) -> HttpResponse:
    """The document is a starting point for a post-mortem. It also lists the sessions that ended."""
    report = await _read_report(request, id)
    query = ReadEndedSessions(report.since, report.until, MAX_EXPORTED_SESSIONS)
    ended = await query_bridge(request, calls.SESSIONS_ENDED, query)
    if report.incident.problem.registry:
        own = {event.session for event in report.events}
        ended = msgspec.structs.replace(ended, sessions=[session for session in ended.sessions if session.id in own])
    cluster = clusters.get_cluster(request)
    return HttpResponse(
        await asyncio.to_thread(format_incident, cluster.title or cluster.name, report, ended),
        content_type=MARKDOWN,
        headers={
            "Content-Disposition": content_disposition_header(True, f"{cluster.name}-incident-{report.incident.id}.md"),
            "Content-Security-Policy": "sandbox; default-src 'none'",
        },
    )


async def _read_report(request: ApiRequest, incident_id: str) -> IncidentReport:
    matches = (await query_bridge(request, calls.INCIDENTS_READ, ReadIncidents(incident_id))).incidents
    if not matches:
        hint = "It may be older than the retention period, or another bridge may have recorded it."
        raise RequestError(make_error("not-found", "The incident does not exist.", hint))
    incident = matches[0]
    now_ms = time.time() * 1000
    since = incident.since - MARGIN_MS
    until = now_ms if incident.until is None else min(now_ms, incident.until + MARGIN_MS)
    read_events = _read_application_events if incident.problem.registry else _read_events
    events, has_more_events = await read_events(request, incident, since, until)
    charts = await query_bridge(request, calls.CHARTS_READ, ReadCharts(since, until))
    if charts.step_ms > MARGIN_MS:  # An older incident would have only one or two points.
        margin_ms = MARGIN_STEPS * charts.step_ms
        charts = await query_bridge(request, calls.CHARTS_READ, ReadCharts(since - margin_ms, until + margin_ms))
    series = await asyncio.to_thread(charts.to_series)
    return IncidentReport(incident, since, until, events, series, has_more_events)


async def _read_events(request: ApiRequest, incident: Incident, since: Ms, until: Ms) -> tuple[list[Event], bool]:
    """If there are too many events, ask again for fewer kinds, so that a flood cannot displace an outage."""
    pages: list[Events] = []
    for kinds in ([], KINDS_WITHOUT_BURSTS, ENSEMBLE_KINDS + ZOOSCOPE_KINDS):
        query = ReadEvents(since, until, list(kinds), limit=MAX_EVENTS_PER_PAGE)
        pages.append(await query_bridge(request, calls.EVENTS_READ, query))
        if not pages[-1].has_more:
            break
    return _merge(pages), pages[0].has_more


async def _read_application_events(
    request: ApiRequest, incident: Incident, since: Ms, until: Ms
) -> tuple[list[Event], bool]:
    """Ask separately for each place that has events of a Dubbo application, so that others cannot displace them."""
    filters: list[tuple[list[EventKind], str | None]] = [
        (ENSEMBLE_KINDS + ZOOSCOPE_KINDS, None),
        (["problem-started", "problem-resolved", "problem-closed"], incident.problem.registry),
        *((MEMBER_KINDS, path) for path in (incident.problem.registry, get_service_path(incident.problem))),
    ]
    pages = [
        await query_bridge(
            request, calls.EVENTS_READ, ReadEvents(since, until, kinds, path=path, limit=MAX_EVENTS_PER_PAGE)
        )
        for kinds, path in filters
    ]
    return list(select_own_events(incident, _merge(pages))), any(page.has_more for page in pages)


def _merge(pages: list[Events]) -> list[Event]:
    events = {event.id: event for page in pages for event in page.events}
    return sorted(events.values(), key=lambda event: (event.at, event.id))
