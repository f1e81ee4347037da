"""The REST API, with one module per resource. /api/openapi.json describes it, and /api/docs renders that schema."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe
from ninja.errors import HttpError, ValidationError

from dashboard.api import (
    actions,
    alerts,
    applications,
    audit,
    classroom,
    decoders,
    ensemble,
    history,
    identity,
    jobs,
    links,
    me,
    nodes,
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
from dashboard.api.auth import joined
from dashboard.api.parameters import reject_unknown_parameters
from dashboard.api.schemas import BoundedParser, Described
from dashboard.core import errors
from dashboard.core.errors import RequestError

TAG_DESCRIPTIONS = {
    "znodes": "Read, search and modify znodes and their ACLs.",
    "subtrees": "Count and export a znode and its descendants.",
    "jobs": "Background jobs for recursive operations, diffs, imports and restores.",
    "decoders": "Decode and encode znode data.",
    "history": "Past changes to znodes and sessions.",
    "recording": "The state of the cluster at an earlier time.",
    "applications": "Leaders and members of the applications that use the ensemble.",
    "sessions": "Client sessions, watches and tracing.",
    "ensemble": "Reconfiguration and rolling restarts.",
    "alerts": "Alerts and their rules.",
    "users": "The current user, and user management.",
    "tokens": "Your API tokens.",
    "audit": "The audit log, and the outcome of earlier actions.",
    "lab": "Nodes, servers, network faults, scenarios and the workload of the demo.",
    "classroom": "Participants and questions in the demo's classroom.",
}

api = Described(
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
    auth=joined,
)
api.add_decorator(reject_unknown_parameters)
api.add_router("/me", me.router)
api.add_router("/nodes", nodes.router)
api.add_router("/servers", servers.router)
api.add_router("/sessions", sessions.router)
api.add_router("/applications", applications.router)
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
api.add_router("/lab", links.lab)
api.add_router("/scenarios", scenarios.router)
api.add_router("/workload", workload.router)
api.add_router("/phones", classroom.router)
api.add_router("/classroom", classroom.lecturer)
api.add_router("/alerts", alerts.router)
api.add_router("/actions", actions.router)
api.add_router("/tokens", tokens.router)
api.add_router("/users", users.router)
api.add_router("/jobs", jobs.router)
for several in (znodes, subtrees, decoders, audit):  # each has more than one address
    api.add_router("", several.router)


@require_safe
async def description(request: HttpRequest) -> HttpResponse:
    """For everybody. Ninja's own view would make it again for each request, in the thread that the database needs."""
    return HttpResponse(api.text(request.META["SCRIPT_NAME"]), content_type="application/json")


@api.exception_handler(RequestError)
def refused(request: HttpRequest, error: RequestError) -> HttpResponse:
    response = errors.json_response(error.problem)
    if error.problem.code == "not-authenticated":
        response["WWW-Authenticate"] = "Bearer"
    if error.retry_after_seconds:
        response["Retry-After"] = str(error.retry_after_seconds)
    return response


@api.exception_handler(ValidationError)
def invalid(request: HttpRequest, error: ValidationError) -> HttpResponse:
    """Says where the error is, without repeating the value."""
    first = error.errors[:20]
    missing = ", ".join(_place(found) for found in first if found["type"] == "missing")
    wrong = ", ".join(_place(found) for found in first if found["type"] != "missing")
    words = [f"Missing: {missing[:200]}."] if missing else []
    words += [f"Unknown or invalid: {wrong[:200]}."] if wrong else []
    return errors.json_response(
        errors.make_problem("bad-request", " ".join(words), "See /api/docs for the parameters.")
    )


def _place(found: dict[str, Any]) -> str:
    """'limit' of the query, 'data.value' of the body: without the names that only the code has."""
    source, *steps = found["loc"]
    if source == "body" or len(steps) > 1:
        steps = steps[1:]
    return ".".join(map(str, steps)) or "the body"


@api.exception_handler(HttpError)
def unreadable(request: HttpRequest, error: HttpError) -> HttpResponse:
    """Ninja has one for all that its parser raises."""
    if isinstance(error.__cause__, RequestError):
        return refused(request, error.__cause__)
    return errors.json_response(
        errors.make_problem("bad-request", "The body is not JSON.", "Send a JSON object, or no body.")
    )
