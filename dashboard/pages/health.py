"""Answers for load balancers and service managers. They need no login, and accept any host name."""

import asyncio

from asgiref.sync import sync_to_async
from django.db import connection
from django.http import HttpRequest, JsonResponse
from django.views.decorators.http import require_safe

from dashboard.core import clusters, database

FIRST_WORD = 2.0
"""Seconds that a new web process waits for the first frame of a bridge."""

PATIENCE = 2.0
"""Seconds in which the database must answer."""


@require_safe
async def alive(request: HttpRequest) -> JsonResponse:
    """200 if the web process answers at all."""
    return JsonResponse({"web": "up"})


@require_safe
async def ready(request: HttpRequest) -> JsonResponse:
    """503 only if the database cannot be used. Without a bridge, pages still say what is wrong, so they must be
    reached."""
    known = [(cluster, hub) for cluster, hub in clusters.get_hubs(request) if not cluster.private]
    stored, *states = await asyncio.gather(_check.state(), *(hub.wait_for_bridge_state(FIRST_WORD) for _, hub in known))
    bridges = {cluster.name: state for (cluster, _), state in zip(known, states, strict=True)}
    # Without the addresses themselves, because anybody may ask.
    each = {
        cluster.name: list(hub.get_bridge_addresses().values()) for cluster, hub in known if hub.get_bridge_addresses()
    }
    told = {
        "web": "up",
        "database": stored,
        "bridges": bridges,
        **({"addresses": each} if each else {}),
    }
    return JsonResponse(told, status=200 if stored == "up" else 503)


@require_safe
async def heard(request: HttpRequest) -> JsonResponse:
    """200 if the bridge of at least one cluster is heard, and otherwise 503."""
    states = await asyncio.gather(*(hub.wait_for_bridge_state(FIRST_WORD) for _, hub in clusters.get_hubs(request)))
    best = next(state for state in ("up", "unresponsive", "down") if state in states)
    return JsonResponse({"web": "up", "bridge": best}, status=200 if best == "up" else 503)


ADDRESSES = {"/livez": alive, "/readyz": ready, "/healthz": heard}


class DatabaseCheck:
    """Runs once at a time, however many ask for it, because anybody may."""

    def __init__(self) -> None:
        self._asked: asyncio.Future[str] | None = None

    async def state(self) -> str:
        """'up', 'not migrated', or 'down' if it does not answer."""
        if self._asked is None or self._asked.done():
            # In a thread of its own: that of the request is used again, and this may wait for long.
            self._asked = asyncio.ensure_future(sync_to_async(_read, thread_sensitive=False)())
        try:
            return await asyncio.wait_for(asyncio.shield(self._asked), PATIENCE)
        except TimeoutError:
            return "down"


def _read() -> str:
    try:
        database.check()
    except database.NotMigrated:
        return "not migrated"
    except database.Unusable:
        return "down"
    finally:
        connection.close()  # the next one who asks shall see whether a new one can be made
    return "up"


_check = DatabaseCheck()
