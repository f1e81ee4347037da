"""/api/incidents: the periods during which a problem was active, with their events and charts."""

import asyncio
import time
from typing import Annotated, get_args

import msgspec
from django.http import HttpResponse, JsonResponse
from django.utils.http import content_disposition_header
from ninja import Field, Query, Router, Schema

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.incident_markdown import format_incident
from dashboard.api.schemas import UnixMs, file_response, protocol_response
from dashboard.core import clusters
from dashboard.core.errors import RequestError, make_problem
from zkbridge.protocol.charts import Charts
from zkbridge.protocol.events import BURST_KINDS, ENSEMBLE_KINDS, MAX_EVENTS_PER_PAGE, Event, EventKind, Events
from zkbridge.protocol.overview import IncidentReport
from zkbridge.protocol.problems import Incidents
from zkbridge.protocol.sessions import EndedSessions

router = Router(tags=["health"])

MARKDOWN = "text/markdown; charset=utf-8"

MAX_INCIDENTS_PER_PAGE = 1_000
MAX_EXPORTED_SESSIONS = 200

# A fault precedes its detection, and servers rejoin after the quorum is back, so a report covers this much more time
# on both sides of the incident.
MARGIN_MS = 60_000

KINDS_WITHOUT_BURSTS = [kind for kind in get_args(EventKind) if kind not in BURST_KINDS]


class IncidentQuery(Schema):
    # Only incidents that overlap this time range, as Unix time in ms.
    since: Annotated[UnixMs, Field(alias="from")] = 0
    until: Annotated[UnixMs, Field(alias="to")] = 1e15
    limit: Annotated[int, Field(ge=1, le=MAX_INCIDENTS_PER_PAGE)] = 100


@router.get("", summary="List incidents, newest first", openapi_extra=protocol_response(Incidents))
async def list_incidents(request: ApiRequest, query: Query[IncidentQuery]) -> HttpResponse:
    return JsonResponse(await query_bridge(request, "incidents.read", query.model_dump()))


@router.get(
    "/{id}", summary="Get an incident with its events and charts", openapi_extra=protocol_response(IncidentReport)
)
async def get_incident(request: ApiRequest, id: str) -> HttpResponse:
    return HttpResponse(msgspec.json.encode(await _read_report(request, id)), content_type="application/json")


@router.get("/{id}/export", summary="Download an incident as Markdown", openapi_extra=file_response(MARKDOWN))
async def export_incident(request: ApiRequest, id: str) -> HttpResponse:
    """The document is a starting point for a post-mortem. It also lists the sessions that ended."""
    report = await _read_report(request, id)
    query = {"since": report.since, "until": report.until, "limit": MAX_EXPORTED_SESSIONS}
    ended = msgspec.convert(await query_bridge(request, "sessions.ended", query), EndedSessions)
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
    matches = msgspec.convert(await query_bridge(request, "incidents.read", {"id": incident_id}), Incidents).incidents
    if not matches:
        hint = "It may be older than the retention period."
        raise RequestError(make_problem("not-found", "The incident does not exist.", hint))
    incident = matches[0]
    now_ms = time.time() * 1000
    since = incident.since - MARGIN_MS
    until = now_ms if incident.until is None else min(now_ms, incident.until + MARGIN_MS)
    period = {"since": since, "until": until}
    # If there are too many events, ask again for fewer kinds, so that a flood cannot displace the start of an outage.
    events: dict[str, Event] = {}
    has_more_events = False
    for kinds in ([], KINDS_WITHOUT_BURSTS, ENSEMBLE_KINDS):
        query = {**period, "kind": kinds, "limit": MAX_EVENTS_PER_PAGE}
        page = msgspec.convert(await query_bridge(request, "events.read", query), Events)
        events |= {event.id: event for event in page.events}
        if not page.has_more:
            break
        has_more_events = True
    charts = msgspec.convert(await query_bridge(request, "charts.read", period), Charts)
    series = await asyncio.to_thread(charts.to_series)
    ordered = sorted(events.values(), key=lambda event: (event.at, event.id))
    return IncidentReport(incident, since, until, ordered, series, has_more_events)
