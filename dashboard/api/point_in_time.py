"""/api/recording/topic: what pages showed of znodes at a moment."""

import asyncio
import json
import time
from collections import OrderedDict
from typing import Annotated

from django.http import HttpRequest, HttpResponse
from ninja import Field, Query, Router, Schema

from dashboard.api.actions import ask
from dashboard.core import clusters
from zkbridge.protocol.topics import MAX_TOPIC_KEY_LENGTH

router = Router(tags=["recording"])

FRESH = 3.0
"""Seconds in which everybody gets the same answer, as Zooscope checks every 3 s whether it may show a znode."""

KEPT = 100
"""Answers that are kept that long."""

_answers: OrderedDict[tuple[str, str, int], tuple[float, asyncio.Task[bytes]]] = OrderedDict()
"""Of each cluster, topic and moment: when it was asked for, and the answer."""


class RecordedTopicQuery(Schema):
    topic: Annotated[str, Field(max_length=MAX_TOPIC_KEY_LENGTH)]
    """``children``, ``znode`` or ``changes`` with its parameters, as docs/reference/protocol.md describes them."""
    at: Annotated[float, Field(ge=0, le=1e15)]
    """In ms since 1970."""


class RecordedTopic(Schema):
    value: dict[str, object]
    """As the topic has it."""


@router.get("", response=RecordedTopic, summary="Get a znode topic at a point in time")
async def topic(request: HttpRequest, wanted: Query[RecordedTopicQuery]) -> HttpResponse:
    """The value is reconstructed from the history. Requires read access to the cluster."""
    key = clusters.get_cluster(request).name, wanted.topic, int(wanted.at)
    asked, answer = _answers.get(key, (0.0, None))
    if answer is None or time.monotonic() - asked > FRESH:
        answer = asyncio.create_task(_read(request, wanted))
        _answers[key] = time.monotonic(), answer
        _answers.move_to_end(key)
        if len(_answers) > KEPT:
            _answers.popitem(last=False)
    # Its first reader may go before it is there.
    return HttpResponse(await asyncio.shield(answer), content_type="application/json")


async def _read(request: HttpRequest, wanted: RecordedTopicQuery) -> bytes:
    return json.dumps(await ask(request, "history.topic", {"topic": wanted.topic, "at": int(wanted.at)})).encode()
