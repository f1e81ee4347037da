"""The threads and the connections with which the web process uses its database.

Django starts a thread for each request, and opens a connection in it. That costs more than most requests, so
`KeptThreads` keeps both for later requests.

PostgreSQL has few connections. So there, each operation borrows one and returns it at its end (`share`). Otherwise jobs
and sockets, which live longer than requests, would each keep one, until PostgreSQL has none left.
"""

from collections.abc import Awaitable, Callable
from typing import Any

from asgiref.sync import SyncToAsync, ThreadSensitiveContext
from django.core.signals import request_finished, request_started
from django.db import close_old_connections, connections, reset_queries

KEPT = 32
"""Threads that are kept while no request needs them."""

POOL = {"min_size": 0, "max_size": 8, "timeout": 10.0}
"""The number of connections, and the seconds to wait for one. Few are enough, because nobody keeps one while
waiting."""

_run = SyncToAsync.thread_handler


def share() -> None:
    """Prepare a web process. Commands do without: each needs only one connection, and gets an error if there is none.

    For each request, Django would enter the thread of the database only to look whether its connection is too old. None
    ever is here.
    """
    request_started.disconnect(close_old_connections)
    request_started.disconnect(reset_queries)
    request_finished.disconnect(close_old_connections)
    database = connections.settings["default"]
    if database["ENGINE"] == "django.db.backends.postgresql":
        database["OPTIONS"]["pool"] = POOL
        SyncToAsync.thread_handler = _run_and_give_back


def _run_and_give_back(self: Any, *arguments: Any, **options: Any) -> Any:
    """Whatever leaves the event loop goes through here, Django's own queries too."""
    try:
        return _run(self, *arguments, **options)
    finally:
        for connection in connections.all(initialized_only=True):
            if not connection.in_atomic_block:
                connection.close()


class KeptThreads:
    """Lends a thread to each request of ``application``, which is Django."""

    def __init__(self, application: Callable[..., Awaitable[None]]) -> None:
        self._application = application
        self._free: list[ThreadSensitiveContext] = []
        """asgiref keeps one thread for each of these, as long as it exists."""

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        thread = self._free.pop() if self._free else ThreadSensitiveContext()
        has_gone = False

        async def hear() -> Any:
            nonlocal has_gone
            message = await receive()
            has_gone = message["type"] == "http.disconnect"
            return message

        before = SyncToAsync.thread_sensitive_context.set(thread)
        try:
            await self._application(scope, hear, send)
        finally:
            SyncToAsync.thread_sensitive_context.reset(before)
            # If the client has gone, Django does not wait for the thread, which may be busy for long.
            if len(self._free) < KEPT and not has_gone:
                self._free.append(thread)
