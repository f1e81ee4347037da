"""WebSocket routes, relative to the URL prefix of a cluster."""

from typing import Any

import msgspec
from channels.generic.websocket import AsyncWebsocketConsumer
from channels.routing import URLRouter
from django.urls import path, re_path

from dashboard.core import errors
from dashboard.live.consumer import LiveConsumer
from dashboard.live.hub import CLOSE_FORBIDDEN
from zkbridge.protocol.frames import ErrorFrame


class NotFoundConsumer(AsyncWebsocketConsumer):
    """Reject the handshake for an unknown path. Without this catch-all, `URLRouter` would raise an exception."""

    async def connect(self) -> None:
        await self.close()


class RemovedClusterConsumer(AsyncWebsocketConsumer):
    """Explain that a cluster is gone. A rejected handshake would look like a stopped server to a tab that is open."""

    async def connect(self) -> None:
        await self.accept()
        await self.send(msgspec.json.encode(ErrorFrame(errors.NO_SUCH_CLUSTER)).decode())
        await self.close(CLOSE_FORBIDDEN)


class StrictURLRouter(URLRouter):
    """A router that rejects repeated slashes. `URLRouter` strips all leading slashes, and so would accept //live."""

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        application = NotFoundConsumer.as_asgi() if "//" in scope["path"] else super().__call__
        await application(scope, receive, send)


websocket_urlpatterns = [
    path("live", LiveConsumer.as_asgi()),
    path("c/<name>/live", RemovedClusterConsumer.as_asgi()),
    re_path("", NotFoundConsumer.as_asgi()),
]
