"""The REST API, with one module per resource.

The OpenAPI document is served at /api/openapi.json and rendered at /api/docs.

`routing` declares the endpoints, and `actions` checks, audits and forwards a write to the bridge.
"""

import functools
import json

import msgspec
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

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
    invite,
    lab,
    me,
    overview,
    point_in_time,
    recording,
    search,
    sessions,
    silences,
    subtrees,
    tokens,
    tracing,
    usage,
    users,
    watches,
    znodes,
)
from dashboard.api.jobs import reading as reading_jobs
from dashboard.api.jobs import starting as starting_jobs
from dashboard.api.routing import REF_TEMPLATE, JsonSchema, build_urlpatterns, describe_structs
from dashboard.api.schemas import ErrorResponse
from dashboard.core import clusters, csrf, errors

ENDPOINTS = [
    endpoint
    for module in (
        me,
        invite,
        lab,
        sessions,
        applications,
        events,
        history,
        recording,
        point_in_time,
        usage,
        search,
        watches,
        identity,
        tracing,
        ensemble,
        classroom,
        health,
        incidents,
        silences,
        alerts,
        tokens,
        users,
        starting_jobs,  # These come first, because "/api/jobs/{id}" also matches their URLs.
        reading_jobs,
        overview,
        znodes,
        subtrees,
        downloads,
        decoders,
        audit,
    )
    if settings.HAS_LAB or module not in (lab, classroom)
    for endpoint in module.router.endpoints
]

urlpatterns = build_urlpatterns(ENDPOINTS)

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
    "ensemble": "Servers, their metrics and settings, reconfiguration and rolling restarts. "
    "Changes require `ensemble.reconfig`, `ensemble.restart` or `ensemble.accept`.",
    "health": "Problems, advice, incidents, silences and scans. "
    "Silencing and dismissing require `health.silence`, and scans `health.scan`.",
    "alerts": "Alert rules and test notifications. They require `alerts.change`.",
    "users": "The current user, and user management, which requires `users.manage` on all clusters.",
    "tokens": "Your API tokens. These operations require a session, and reject tokens.",
    "audit": "The audit log, which requires `audit.read`.",
}

if settings.HAS_LAB:
    TAG_DESCRIPTIONS |= {
        "lab": "Nodes, servers, network faults, scenarios and the workload of the demo.",
        "classroom": "Participants and questions in the demo's classroom.",
    }

_INFO = {
    "title": "Zooscope REST API",
    "version": "1",
    "description": "Inspect and manage an Apache ZooKeeper cluster. Authenticate with an API token from `/tokens`, "
    "sent as `Authorization: Bearer zs_…`. Errors have the form `{problem: {code, message, hint}}`.",
}

# OpenAPI Generator's Go client has a type of this name. The struct keeps it, because it is part of a stored format.
_SCHEMA_NAMES = {"ServerConfiguration": "ServerSettings"}

# A 500 is a bug, so no endpoint documents it.
_ERROR_STATUSES = sorted({str(status) for status in errors.HTTP_STATUS.values() if status != 500})

_ERROR_RESPONSE = {
    "description": "The request failed and nothing was changed, unless the error code is 'unknown'.",
    "content": {"application/json": {"schema": {"$ref": REF_TEMPLATE.format(name=ErrorResponse.__name__)}}},
}


def build_openapi_document(root: str = "") -> JsonSchema:
    """Return the OpenAPI document for the cluster served under ``root``."""
    _, definitions = msgspec.json.schema_components([ErrorResponse], ref_template=REF_TEMPLATE)
    paths: dict[str, JsonSchema] = {}
    for endpoint in ENDPOINTS:
        operation = endpoint.describe(definitions)
        operation["responses"] |= dict.fromkeys(_ERROR_STATUSES, _ERROR_RESPONSE)
        operation["security"] = [{"token": []}, {"session": [], "sessionToken": []}]
        paths.setdefault(endpoint.path, {})[endpoint.method.lower()] = operation
    json_types = [json_type for endpoint in ENDPOINTS for json_type in endpoint.json_types]
    describe_structs(definitions, [ErrorResponse, *json_types])
    document = {
        "openapi": "3.1.0",
        "info": _INFO,
        "servers": _describe_servers(root),
        "tags": [{"name": name, "description": text} for name, text in TAG_DESCRIPTIONS.items()],
        "paths": paths,
        "components": {
            "schemas": {_SCHEMA_NAMES.get(name, name): schema for name, schema in definitions.items()},
            "securitySchemes": {
                "token": {"type": "http", "scheme": "bearer", "description": "An API token, created at /tokens."},
                "session": {"type": "apiKey", "in": "cookie", "name": settings.SESSION_COOKIE_NAME},
                "sessionToken": {"type": "apiKey", "in": "header", "name": "X-CSRFToken"},
            },
        },
    }
    _adapt_to_generators(document)
    return document


def _describe_servers(root: str) -> list[JsonSchema]:
    """Return both base URLs, with that of ``root`` first. The document is public, so it names no other cluster."""
    is_named = root != settings.PREFIX
    first_cluster = {"url": settings.PREFIX or "/", "description": "The first cluster"}
    named_cluster = {
        "url": clusters.get_url_prefix("{cluster}"),
        "description": "A cluster by name",
        "variables": {"cluster": {"default": root.rpartition("/")[2] if is_named else "NAME"}},
    }
    return [named_cluster, first_cluster] if is_named else [first_cluster, named_cluster]


def _adapt_to_generators(node: object) -> None:
    """Rewrite, at any depth, what is valid OpenAPI but stops a client generator."""
    if isinstance(node, dict):
        # msgspec ends a tuple this way, which openapi-python-client rejects. "maxItems" has the same effect.
        if node.get("items") is False:
            del node["items"]
        # OpenAPI Generator writes invalid Go for the default of a union, such as "" for a string or a list.
        if node.keys() & {"anyOf", "oneOf"} and node.get("default") is not None:
            del node["default"]
        if name := _SCHEMA_NAMES.get(node.get("$ref", "").rpartition("/")[2]):
            node["$ref"] = REF_TEMPLATE.format(name=name)
        node = list(node.values())
    if isinstance(node, list):
        for child in node:
            _adapt_to_generators(child)


@functools.cache
def get_openapi_json(root: str) -> str:
    """Build each document only once, because that blocks the event loop and anyone can request it."""
    return json.dumps(build_openapi_document(root))


@csrf.token_exempt
@require_safe
async def openapi_view(request: HttpRequest) -> HttpResponse:
    """Serve the OpenAPI document, without authentication."""
    return HttpResponse(get_openapi_json(request.META["SCRIPT_NAME"]), content_type="application/json")
