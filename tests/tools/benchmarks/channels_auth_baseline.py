"""The baseline for `page_load`: a standard Channels consumer that accepts users with the view permission."""

from __future__ import annotations

import os

from django.core.asgi import get_asgi_application

from dashboard import server

os.environ["DJANGO_SETTINGS_MODULE"] = "dashboard.settings"
get_asgi_application()  # The imports below need the settings.

from channels.auth import AuthMiddlewareStack  # noqa: E402
from channels.db import database_sync_to_async  # noqa: E402
from channels.generic.websocket import AsyncWebsocketConsumer  # noqa: E402


class Consumer(AsyncWebsocketConsumer):  # type: ignore[misc]
    async def connect(self) -> None:
        if await database_sync_to_async(self.scope["user"].has_perm)("accounts.cluster.view"):
            await self.accept()
            await self.send("{}")


application = AuthMiddlewareStack(Consumer.as_asgi())

if __name__ == "__main__":
    server.main("__main__.application")
