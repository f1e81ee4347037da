"""A plain Django Channels application that serves as the baseline for the `viewers` benchmark.

The application runs under Daphne and broadcasts frames with `group_send` on the in-memory channel layer.
"""

from __future__ import annotations

import asyncio
import json
import time
from typing import Any

from channels.generic.websocket import AsyncWebsocketConsumer
from channels.layers import get_channel_layer
from django.conf import settings

from tests.support.websocket_clients import FRAMES_PER_SECOND, PADDING

settings.CHANNEL_LAYERS = {"default": {"BACKEND": "channels.layers.InMemoryChannelLayer"}}


class Consumer(AsyncWebsocketConsumer):  # type: ignore[misc]
    groups = ["pages"]
    broadcast_task: asyncio.Task[None] | None = None

    async def connect(self) -> None:
        await self.accept()
        if Consumer.broadcast_task is None:
            Consumer.broadcast_task = asyncio.create_task(broadcast())

    async def receive(self, text_data: str = "", bytes_data: bytes = b"") -> None:
        """Ignore acknowledgments."""

    async def frame(self, event: dict[str, Any]) -> None:
        await self.send(event["text"])


async def broadcast() -> None:
    layer = get_channel_layer()
    due = time.monotonic()
    while True:
        due += 1 / FRAMES_PER_SECOND
        patch = {"fill": PADDING, "sent": f"{time.monotonic():.6f}"}
        text = json.dumps({"type": "delta", "topic": "status", "patch": patch}, separators=(",", ":"))
        await layer.group_send("pages", {"type": "frame", "text": text})
        await asyncio.sleep(max(0.0, due - time.monotonic()))


application = Consumer.as_asgi()
