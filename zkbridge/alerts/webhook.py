"""Posts alerts to an address: each at least once, in order, with longer and longer pauses between attempts.

It never blocks anybody: the queue has a limit, and each attempt has a deadline. Certificates are checked. Redirects are
not followed, so that nothing goes to a host that nobody has configured.
"""

from __future__ import annotations

import asyncio
import logging
import os
import random
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any

import aiohttp

from zkbridge.protocol.alert_rules import WEBHOOK_RECEIVER
from zkbridge.protocol.alerts import Delivery
from zkbridge.protocol.base import Ms

MOST = 200
"""Messages that can wait. If there are more, the oldest is dropped."""

DEADLINE = 5.0
FIRST_PAUSE, LONGEST_PAUSE = 1.0, 60.0
"""Seconds before the second attempt, and the longest pause."""

HELD = 0.2
"""Seconds between two questions whether messages may be sent."""

logger = logging.getLogger(__name__)


class Outbox(ABC):
    """Messages on their way to ``name``, as the log calls it. ``tell`` hears how it goes."""

    receiver: str
    """What rules call it, or ''."""
    label: str
    """What people read. It is no secret."""

    def __init__(self, name: str, tell: Callable[[Delivery], None], clock: Callable[[], Ms]) -> None:
        self._name, self._tell, self._clock = name, tell, clock
        self._waiting: deque[Mapping[str, Any]] = deque()
        self._come = asyncio.Event()
        self._lost = 0
        self._failing: Ms | None = None
        self._why = ""
        self._accepted = False
        self.may_send: Callable[[], bool] = lambda: True
        """Is asked just before each attempt. Until it is so, messages wait."""

    @abstractmethod
    async def send(self, message: Mapping[str, Any]) -> str:
        """'' when it was taken, else why not, without the address, which is a secret."""

    @property
    def waiting(self) -> list[dict[str, Any]]:
        """Messages that were not taken yet, oldest first."""
        return [dict(message) for message in self._waiting]

    @property
    def delivery(self) -> Delivery:
        """How it goes."""
        return Delivery(
            "failing" if self._why else "ok" if self._accepted else "unknown",
            len(self._waiting),
            self._lost,
            self._failing,
            self._why,
        )

    def post(self, message: Mapping[str, Any]) -> None:
        """Have a message sent. Returns at once."""
        if len(self._waiting) >= MOST:
            self._waiting.popleft()
            self._lost += 1
            if self._lost == 1:
                logger.error("More than %d alerts are queued for %s. Dropping the oldest.", MOST, self._name)
        self._waiting.append(message)
        self._come.set()
        self._say()

    def clear(self) -> None:
        """Forget all messages that wait."""
        self._waiting.clear()
        self._say()

    async def run(self) -> None:
        """Send for ever, until cancelled."""
        self._say()
        wait = FIRST_PAUSE
        while True:
            if not self._waiting:
                self._come.clear()
                await self._come.wait()
            elif not self.may_send():
                await asyncio.sleep(HELD)
            elif await self._step():
                wait = FIRST_PAUSE
            else:
                await asyncio.sleep(wait * random.uniform(0.75, 1.25))  # noqa: S311 - spreads attempts
                wait = min(wait * 2, LONGEST_PAUSE)

    async def _step(self) -> bool:
        """Send the oldest message, once; True when it was taken."""
        message = self._waiting[0]
        why = await self.send(message)
        if why:
            if why != self._why:
                logger.warning("Cannot deliver alerts to %s: %s. Retrying.", self._name, why)
            self._failing, self._why = self._failing or self._clock(), why
        else:
            if self._why:
                logger.info("Alert delivery to %s has recovered", self._name)
            self._failing, self._why, self._accepted = None, "", True
            if self._waiting and self._waiting[0] is message:
                self._waiting.popleft()
        self._say()
        return not why

    def _say(self) -> None:
        self._tell(self.delivery)


class Webhook(Outbox):
    """Posts to ``url``."""

    receiver = label = WEBHOOK_RECEIVER

    def __init__(self, url: str, tell: Callable[[Delivery], None], clock: Callable[[], Ms]) -> None:
        super().__init__("the webhook", tell, clock)
        self._url = url
        self._session: aiohttp.ClientSession | None = None

    async def run(self) -> None:
        timeout = aiohttp.ClientTimeout(total=DEADLINE)
        headers, jar = {"User-Agent": "Zooscope"}, aiohttp.DummyCookieJar()
        async with aiohttp.ClientSession(timeout=timeout, headers=headers, cookie_jar=jar) as self._session:
            await super().run()

    async def send(self, message: Mapping[str, Any]) -> str:
        assert self._session is not None
        try:
            async with self._session.post(self._url, json=message, allow_redirects=False) as answer:
                status = answer.status
        except TimeoutError:
            return f"timed out after {DEADLINE:g} s"
        except aiohttp.ClientConnectorCertificateError:
            return "certificate verification failed"
        except aiohttp.ClientSSLError:
            return "TLS handshake failed"
        except aiohttp.ClientConnectorError as error:
            number = error.os_error.errno
            return os.strerror(number).lower() if number and number > 0 else "host not found"
        except (aiohttp.ClientError, OSError, ValueError):
            return "connection lost"
        if 200 <= status < 300:
            return ""
        if 300 <= status < 400:
            return f"HTTP {status} (redirects are not followed)"
        return f"HTTP {status}"
