"""Health checks for load balancers and service managers. They require no authentication and accept any host name."""

import asyncio

from asgiref.sync import sync_to_async
from django.db import connection
from django.http import HttpRequest, JsonResponse
from django.views.decorators.http import require_safe

from dashboard.core import database
from dashboard.live.access import get_hubs

# How long a health check waits for the first message from a bridge if the web process has only just started.
BRIDGE_TIMEOUT_SECONDS = 2.0

DATABASE_TIMEOUT_SECONDS = 2.0


@require_safe
async def liveness_view(request: HttpRequest) -> JsonResponse:
    """Return 200 as long as the web process is responding."""
    return JsonResponse({"web": "up"})


@require_safe
async def readiness_view(request: HttpRequest) -> JsonResponse:
    """Return 503 only if the database is unusable.

    The check passes even if a bridge is down, because the dashboard must stay reachable to tell users about the outage.
    """
    public_hubs = [(cluster, hub) for cluster, hub in get_hubs(request) if not cluster.private]
    database_state, *states = await asyncio.gather(
        database_check.get_state(), *(hub.wait_for_bridge_state(BRIDGE_TIMEOUT_SECONDS) for _, hub in public_hubs)
    )
    bridges = {cluster.name: state for (cluster, _), state in zip(public_hubs, states, strict=True)}
    # This endpoint is public, so it reports the state of each bridge address but not the address itself.
    address_states = {
        cluster.name: list(hub.get_bridge_addresses().values())
        for cluster, hub in public_hubs
        if hub.get_bridge_addresses()
    }
    payload: dict[str, object] = {"web": "up", "database": database_state, "bridges": bridges}
    if address_states:
        payload["addresses"] = address_states
    return JsonResponse(payload, status=200 if database_state == "up" else 503)


@require_safe
async def bridge_health_view(request: HttpRequest) -> JsonResponse:
    """Return 200 if at least one cluster's bridge is up, and otherwise 503."""
    states = await asyncio.gather(*(hub.wait_for_bridge_state(BRIDGE_TIMEOUT_SECONDS) for _, hub in get_hubs(request)))
    best = next((state for state in ("up", "unresponsive") if state in states), "down")
    return JsonResponse({"web": "up", "bridge": best}, status=200 if best == "up" else 503)


HEALTH_VIEWS = {"/livez": liveness_view, "/readyz": readiness_view, "/healthz": bridge_health_view}


class DatabaseCheck:
    """Share one database check among concurrent requests, so that anonymous clients cannot overload the database."""

    def __init__(self) -> None:
        self._pending: asyncio.Future[str] | None = None

    async def get_state(self) -> str:
        """Return "up", "not migrated" or "down"."""
        if self._pending is None or self._pending.done():
            # The check can block for a long time, so it must not run in Django's shared thread for sync code.
            self._pending = asyncio.ensure_future(sync_to_async(_check_database, thread_sensitive=False)())
        try:
            return await asyncio.wait_for(asyncio.shield(self._pending), DATABASE_TIMEOUT_SECONDS)
        except TimeoutError:
            return "down"


def _check_database() -> str:
    try:
        database.check()
    except database.NotMigratedError:
        return "not migrated"
    except database.UnusableDatabaseError:
        return "down"
    finally:
        connection.close()  # The next check must verify that a new connection can be opened.
    return "up"


database_check = DatabaseCheck()
