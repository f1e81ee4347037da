"""The threads in which HTTP requests run their synchronous code, including all database access.

By default, Django starts a thread for each request, and holds a database connection until the response is complete.
That has two drawbacks:

- With PostgreSQL, a few slow uploads, downloads or bridge calls would exhaust the pool, and background jobs would
  never return their connections. Here a connection goes back to the pool after each ``sync_to_async`` call.
- With SQLite, starting a thread and opening a connection costs more than most requests. Here both are reused.
"""

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, TypeVar

from asgiref.sync import ThreadSensitiveContext
from asgiref.typing import ASGI3Application, ASGIReceiveCallable, ASGISendCallable, Scope
from django.db import close_old_connections
from django.db.backends.signals import connection_created
from django.dispatch import receiver

MAX_IDLE_THREADS = 32

T = TypeVar("T")


@receiver(connection_created)
def replace_broken_connections(connection: Any, **kwargs: Any) -> None:
    """Check a connection from the PostgreSQL pool. If it is broken, as after a database restart, check all of them.

    This replaces the pool's own health check, which backs off after each broken connection and times out after five.
    """
    pool = getattr(connection, "pool", None)
    if pool is not None and not connection.is_usable():
        connection.close()
        pool.check()
        connection.connect()


class DatabaseThread(ThreadPoolExecutor):
    """A single thread that applies ``CONN_MAX_AGE`` after each call, like Channels' ``database_sync_to_async``."""

    def __init__(self) -> None:
        super().__init__(max_workers=1, thread_name_prefix="database")

    def submit(self, function: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        def call() -> T:
            try:
                return function(*args, **kwargs)
            finally:
                close_old_connections()

        return super().submit(call)


class DatabaseThreadMiddleware:
    """ASGI middleware that gives each request a `DatabaseThread` that no other request is using."""

    def __init__(self, application: ASGI3Application) -> None:
        self._application = application
        self._idle_threads: list[DatabaseThread] = []

    async def __call__(self, scope: Scope, receive: ASGIReceiveCallable, send: ASGISendCallable) -> None:
        thread = self._idle_threads.pop() if self._idle_threads else DatabaseThread()
        # The context is deliberately never exited. Jobs and audit log updates continue after their request, and
        # asgiref would reject their calls after the exit. The context is collected with the last task that uses it.
        await ThreadSensitiveContext(executor=thread).__aenter__()  # type: ignore[no-untyped-call]
        try:
            await self._application(scope, receive, send)
        finally:
            # If the client has disconnected, the thread can still be busy. Queuing the release on the thread itself
            # ensures that it is reused only after that work has finished.
            thread.submit(self._release, thread)

    def _release(self, thread: DatabaseThread) -> None:
        if len(self._idle_threads) < MAX_IDLE_THREADS:
            self._idle_threads.append(thread)
