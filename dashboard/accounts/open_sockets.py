"""The open sockets of this process. They end with their session, and are told when somebody's rights have changed. The
users who have one are marked in the database as seen, all at once."""

import asyncio
import logging
from collections.abc import Callable, Collection
from datetime import timedelta

from django.contrib.auth import get_user_model
from django.http import HttpRequest
from django.utils import timezone

from dashboard.accounts import revision

LOOK = 0.5
"""Seconds between two checks whether rights have changed, for all sockets together."""

End = Callable[[], None]

logger = logging.getLogger(__name__)


class Sockets:
    """There is one in each web process. ``end`` must not wait."""

    def __init__(self) -> None:
        self._by_session: dict[str, set[End]] = {}
        self._looking: asyncio.Task[None] | None = None
        self._here: set[str] = set()
        """Names of users who are to be marked as seen now."""
        self.checks = asyncio.Semaphore(4)
        """Of those whose rights are read after a change: hundreds at once would keep every request waiting."""
        self.number = -1
        """The revision that was seen last: what was read after it was seen is as new."""

    def add(self, session: str, end: End) -> None:
        self._by_session.setdefault(session, set()).add(end)

    def discard(self, session: str, end: End) -> None:
        of_session = self._by_session.get(session, set())
        of_session.discard(end)
        if not of_session:
            self._by_session.pop(session, None)

    async def changed(self, who: str, number: int, patience: float) -> None:
        """Wait until the revision is no longer ``number``, or for ``patience`` seconds. The user ``who`` is marked as
        seen."""
        if number != self.number:
            return
        self._here.add(who)
        if self._looking is None or self._looking.done():
            self._looking = asyncio.create_task(self._look())
        await asyncio.wait([self._looking], timeout=patience)

    async def _look(self) -> None:
        """Until the revision is another one, or nobody has a socket."""
        while self._by_session or self._here:
            await asyncio.sleep(LOOK)
            here, self._here = self._here, set()
            try:
                number = await revision.latest()
                if here and number == self.number:
                    await seen(here)
            except Exception:
                logger.exception("Could not check for permission changes or update last-seen times")
                continue
            if number != self.number:
                self.number = number
                return

    def end(self, session: str) -> None:
        """The session has ended, so end its sockets."""
        for end in list(self._by_session.get(session, ())):
            end()


async def seen(names: Collection[str]) -> None:
    """Remember to the minute that these users are here now. Django's ``last_login`` has it, which stays empty for
    people who never logged in."""
    now = timezone.now()
    users = get_user_model().objects.filter(username__in=names, last_login__lte=now - timedelta(minutes=1))
    await users.aupdate(last_login=now)


def ended(request: HttpRequest, session: str | None) -> None:
    """``session`` has ended, or was replaced by another, because of ``request``. Other processes notice this within a
    second."""
    found: Sockets | None = getattr(request, "scope", {}).get("sockets")
    if found is not None and session and session != request.session.session_key:
        found.end(session)
