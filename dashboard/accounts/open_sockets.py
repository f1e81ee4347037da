"""Track the open WebSockets of this process.

The registry closes a socket when its Django session ends, and notifies all sockets when permissions change. It also
updates the last-seen times of the connected users in batches.
"""

import asyncio
import logging
from collections.abc import Callable, Collection, Iterable
from datetime import timedelta

from channels.db import aclose_old_connections
from django.contrib.auth import get_user_model
from django.http import HttpRequest
from django.utils import timezone

from dashboard.accounts import revision
from dashboard.core.database import optional_write

POLL_INTERVAL_SECONDS = 0.5

CloseCallback = Callable[[], None]

logger = logging.getLogger(__name__)


class SocketRegistry:
    """The open WebSockets of one web process, by Django session key. Close callbacks must not block."""

    def __init__(self) -> None:
        self._by_session: dict[str, set[CloseCallback]] = {}
        self._poll_task: asyncio.Task[None] | None = None
        self._active_usernames: set[str] = set()
        # After a change, every socket rereads its permissions. This semaphore limits how many do so concurrently,
        # because hundreds of simultaneous queries would delay all other requests.
        self.recheck_slots = asyncio.Semaphore(4)
        # The revision number that the last poll returned. See `dashboard.accounts.revision`.
        self.last_revision = -1
        # When a socket last read its permissions, as `time.monotonic`.
        self.database_answered_at = 0.0

    def add(self, session_key: str, close: CloseCallback) -> None:
        self._by_session.setdefault(session_key, set()).add(close)

    def discard(self, session_key: str, close: CloseCallback) -> None:
        callbacks = self._by_session.get(session_key, set())
        callbacks.discard(close)
        if not callbacks:
            self._by_session.pop(session_key, None)

    async def wait_for_revision_change(self, username: str, known_revision: int, timeout_seconds: float) -> None:
        """Wait until the permissions revision differs from ``known_revision``, or until the timeout expires.

        As a side effect, the next poll updates the last-seen time of ``username``.
        """
        if known_revision != self.last_revision:
            return
        self._active_usernames.add(username)
        if self._poll_task is None or self._poll_task.done():
            self._poll_task = asyncio.create_task(self._poll_revision())
        await asyncio.wait([self._poll_task], timeout=timeout_seconds)

    async def _poll_revision(self) -> None:
        """Poll the revision until it changes or no socket is left. All sockets share this one task."""
        while self._by_session or self._active_usernames:
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
            usernames = self._active_usernames
            self._active_usernames = set()
            try:
                await aclose_old_connections()
                current_revision = await revision.aget_current()
                if usernames and current_revision == self.last_revision:
                    await update_last_seen(usernames)
            except Exception:
                logger.exception("Could not check for permission changes or update last-seen times")
                continue
            if current_revision != self.last_revision:
                self.last_revision = current_revision
                return

    def close_session(self, session_key: str) -> None:
        """Close all sockets of a session."""
        for close in list(self._by_session.get(session_key, ())):
            close()


async def update_last_seen(usernames: Collection[str]) -> None:
    """Store the current time in these users' ``last_login``, at most once a minute.

    The field stays null for users who have never signed in.
    """
    now = timezone.now()
    users = get_user_model().objects.filter(username__in=usernames, last_login__lte=now - timedelta(minutes=1))
    with optional_write():
        await users.aupdate(last_login=now)


def close_session_sockets(request: HttpRequest, session_key: str | None) -> None:
    """Close the sockets of the session ``session_key``, unless that is still the session of ``request``.

    This affects only the current process. Other web processes notice within a second that the session has ended.
    """
    registry: SocketRegistry | None = getattr(request, "scope", {}).get("sockets")
    if registry is not None and session_key and session_key != request.session.session_key:
        registry.close_session(session_key)


async def aclose_session_sockets(request: HttpRequest, session_keys: Iterable[str | None]) -> None:
    """Close the sockets of several sessions.

    Synchronous views call this through ``async_to_sync``, so that the close callbacks run in the event loop.
    """
    for session_key in session_keys:
        close_session_sockets(request, session_key)
