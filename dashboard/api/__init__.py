"""The REST API, with one module per resource.

The OpenAPI document is served at /api/openapi.json and rendered at /api/docs.
"""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe
from ninja.errors import HttpError, ValidationError

from dashboard.api import (
    alerts,
    applications,
    audit,
    classroom,
    decoders,
    downloads,
    ensemble,
    events,
    health,
    history,
    identity,
    incidents,
    jobs,
    links,
    me,
    nodes,
    overview,
    point_in_time,
    recording,
    scenarios,
    search,
    servers,
    sessions,
    subtrees,
    tokens,
    tracing,
    usage,
    users,
    watches,
    workload,
    znodes,
)
from dashboard.api.auth import authenticate
from dashboard.api.parameters import reject_unknown_parameters
from dashboard.api.schemas import BoundedParser, ZooscopeApi
from dashboard.core import errors
from dashboard.core.errors import RequestError

TAG_DESCRIPTIONS = {
    "overview": "The status of the cluster, and of all clusters.",
    "znodes": "Read, search and modify znodes and their ACLs.",
    "subtrees": "Count and export a znode and its descendants.",
    "jobs": "Background jobs for recursive operations, diffs, imports and restores.",
    "decoders": "Decode and encode znode data.",
    "events": "What Zooscope has observed, one fact per event.",
    "history": "Past changes to znodes and sessions.",
    "recording": "The state of the cluster at an earlier time.",
    "applications": "Leaders and members of the applications that use the ensemble.",
    "sessions": "Client sessions, watches and tracing.",
    "ensemble": "Servers, their metrics and settings, reconfiguration and rolling restarts.",
    "health": "Problems, advice, incidents, silences and scans.",
    "alerts": "Alerts and their rules.",
    "users": "The current user, and user management.",
    "tokens": "Your API tokens.",
    "audit": "The audit log, and the outcome of earlier actions.",
    "lab": "Nodes, servers, network faults, scenarios and the workload of the demo.",
    "classroom": "Participants and questions in the demo's classroom.",
}

api = ZooscopeApi(
    title="Zooscope REST API",
    version="1",
    description=(
        "Inspect and manage an Apache ZooKeeper cluster. Authenticate with an API token from `/tokens`, sent as "
        "`Authorization: Bearer zs_…`. Errors have the form `{problem: {code, message, hint}}`."
    ),
    openapi_extra={"tags": [{"name": name, "description": text} for name, text in TAG_DESCRIPTIONS.items()]},
    docs_url=None,
    openapi_url=None,
    parser=BoundedParser(),
    auth=authenticate,
)
api.add_decorator(reject_unknown_parameters)
api.add_router("/me", me.router)
api.add_router("/nodes", nodes.router)
api.add_router("/servers", servers.router)
api.add_router("/sessions", sessions.router)
api.add_router("/applications", applications.router)
api.add_router("/events", events.router)
api.add_router("/history", history.router)
api.add_router("/recording", recording.router)
api.add_router("/recording/topic", point_in_time.router)
api.add_router("/usage", usage.router)
api.add_router("/search", search.router)
api.add_router("/watches", watches.router)
api.add_router("/identity", identity.router)
api.add_router("/tracing", tracing.router)
api.add_router("/ensemble", ensemble.router)
api.add_router("/links", links.router)
api.add_router("/lab", links.lab_router)
api.add_router("/scenarios", scenarios.router)
api.add_router("/workload", workload.router)
api.add_router("/phones", classroom.router)
api.add_router("/classroom", classroom.lecturer_router)
api.add_router("/health", health.router)
api.add_router("/incidents", incidents.router)
api.add_router("/alerts", alerts.router)
api.add_router("/tokens", tokens.router)
api.add_router("/users", users.router)
api.add_router("/jobs", jobs.router)
for module in (overview, znodes, subtrees, downloads, decoders, audit):  # These serve several top-level URLs.
    api.add_router("", module.router)

# Maps a pydantic error type to a description of the limit that was exceeded.
_BOUND_TEMPLATES = {
    "greater_than_equal": "at least {ge}",
    "less_than_equal": "at most {le}",
    "string_too_long": "at most {max_length} characters long",
}


@require_safe
async def openapi_view(request: HttpRequest) -> HttpResponse:
    """Serve the cached OpenAPI document, without authentication.

    Ninja's own view would rebuild the document for each request, blocking the thread that runs all database queries.
    """
    return HttpResponse(api.get_openapi_json(request.META["SCRIPT_NAME"]), content_type="application/json")


@api.exception_handler(RequestError)
def handle_request_error(request: HttpRequest, error: RequestError) -> HttpResponse:
    response = errors.json_response(error.problem)
    if error.problem.code == "not-authenticated":
        response["WWW-Authenticate"] = "Bearer"
    if error.retry_after_seconds:
        response["Retry-After"] = str(error.retry_after_seconds)
    return response


@api.exception_handler(ValidationError)
def handle_validation_error(request: HttpRequest, error: ValidationError) -> HttpResponse:
    """Report which parameters are missing or invalid, without echoing their values."""
    details = error.errors[:20]
    missing = ", ".join(_format_location(detail) for detail in details if detail["type"] == "missing")
    invalid = ", ".join(_format_location(detail) for detail in details if detail["type"] != "missing")
    sentences = []
    if missing:
        sentences.append(f"Missing: {missing[:200]}.")
    if invalid:
        sentences.append(f"Unknown or invalid: {invalid[:200]}.")
    bounds = [
        f"{_format_location(detail)} must be {template.format_map(detail['ctx'])}."
        for detail in details
        if (template := _BOUND_TEMPLATES.get(detail["type"]))
    ]
    hint = " ".join([*bounds, "See /api/docs for the parameters."])
    return errors.json_response(errors.make_problem("bad-request", " ".join(sentences), hint))


def _format_location(detail: dict[str, Any]) -> str:
    """Format an error location such as "limit" or "data.value", dropping the name of the view's argument."""
    source, *segments = detail["loc"]
    if source == "body" or len(segments) > 1:
        segments = segments[1:]
    return ".".join(map(str, segments)) or "the body"


@api.exception_handler(HttpError)
def handle_http_error(request: HttpRequest, error: HttpError) -> HttpResponse:
    """Handle an error from parsing the request body. Ninja wraps all such errors in `HttpError`."""
    if isinstance(error.__cause__, RequestError):
        return handle_request_error(request, error.__cause__)
    return errors.json_response(
        errors.make_problem("bad-request", "The body is not JSON.", "Send a JSON object, or no body.")
    )
