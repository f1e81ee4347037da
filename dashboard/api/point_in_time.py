"""/api/recording/topic: reconstruct the value that a znode topic had at a point in the past."""

import asyncio
import time
from collections import OrderedDict

import msgspec
from django.http import HttpResponse

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.routing import Router
from dashboard.core import clusters
from zkbridge.protocol import calls
from zkbridge.protocol.history import PastTopic, ReadTopic

router = Router("recording", "/recording/topic")

# The bridge rechecks read access at the same interval, so the cache does not serve an unreadable znode for long.
CACHE_TTL_SECONDS = 3.0

MAX_CACHE_ENTRIES = 100

# Maps (cluster, topic, timestamp) to the time of the request and the task that fetches the response.
_cache: OrderedDict[tuple[str, str, int], tuple[float, asyncio.Task[bytes]]] = OrderedDict()


@router.get("", response=PastTopic, summary="Get a znode topic at a point in time")
async def get_topic(request: ApiRequest, query: ReadTopic) -> HttpResponse:
    """The value is reconstructed from the history. Requires read access to the cluster."""
    key = clusters.get_cluster(request).name, query.topic, int(query.at)
    requested_at, task = _cache.get(key, (0.0, None))
    if task is None or time.monotonic() - requested_at > CACHE_TTL_SECONDS:
        task = asyncio.create_task(_read_topic(request, query))
        _cache[key] = time.monotonic(), task
        _cache.move_to_end(key)
        if len(_cache) > MAX_CACHE_ENTRIES:
            _cache.popitem(last=False)
    # Other requests may be waiting for the same task, so it must not be canceled when this client disconnects.
    return HttpResponse(await asyncio.shield(task), content_type="application/json")


async def _read_topic(request: ApiRequest, query: ReadTopic) -> bytes:
    return msgspec.json.encode(await query_bridge(request, calls.HISTORY_TOPIC, query))
