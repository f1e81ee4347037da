"""WebSocket routes, relative to the URL prefix of a cluster."""

from channels.generic.websocket import AsyncWebsocketConsumer
from django.urls import path, re_path

from dashboard.live.consumer import LiveConsumer


class NotFoundConsumer(AsyncWebsocketConsumer):
    """Reject the handshake. Without a catch-all route, `URLRouter` would raise an exception."""

    async def connect(self) -> None:
        await self.close()


websocket_urlpatterns = [
    path("live", LiveConsumer.as_asgi()),
    re_path("", NotFoundConsumer.as_asgi()),
]
