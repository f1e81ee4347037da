"""At-least-once, in-order delivery of alerts to a webhook or another receiver. Retries use exponential backoff.

Delivery never blocks the bridge: the queue is bounded, and each attempt has a timeout. Certificates are verified.
Redirects are not followed, so that alerts reach only the configured host.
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

# When the queue is full, the oldest message is dropped.
MAX_QUEUED_MESSAGES = 200

REQUEST_TIMEOUT_SECONDS = 5.0
INITIAL_RETRY_DELAY_SECONDS = 1.0
MAX_RETRY_DELAY_SECONDS = 60.0

PAUSED_POLL_INTERVAL_SECONDS = 0.2

logger = logging.getLogger(__name__)


class Outbox(ABC):
    """A queue of messages for one destination.

    Args:
        name: A description of the destination, for log messages.
        on_status: Called with the delivery status whenever it may have changed.
    """

    # The name that selects this destination in an alert rule's `to` option, or '' if the destination is unnamed.
    receiver: str
    # The name that is shown to users. It must not contain the URL, which is a secret.
    label: str

    def __init__(self, name: str, on_status: Callable[[Delivery], None], clock: Callable[[], Ms]) -> None:
        self._name = name
        self._on_status = on_status
        self._clock = clock
        self._queue: deque[Mapping[str, Any]] = deque()
        self._has_messages = asyncio.Event()
        self._dropped_count = 0
        self._failing_since_ms: Ms | None = None
        self._last_error = ""
        self._has_delivered = False
        # This function is called before each delivery attempt. While it returns False, messages stay in the queue.
        self.can_send: Callable[[], bool] = lambda: True

    @abstractmethod
    async def send(self, message: Mapping[str, Any]) -> str:
        """Try once to deliver a message. Return '' on success, or an error message that omits the secret URL."""

    @property
    def queued(self) -> list[dict[str, Any]]:
        """The undelivered messages, oldest first."""
        return [dict(message) for message in self._queue]

    @property
    def delivery(self) -> Delivery:
        """The current delivery status."""
        if self._last_error:
            return Delivery("failing", len(self._queue), self._dropped_count, self._failing_since_ms, self._last_error)
        return Delivery("ok" if self._has_delivered else "unknown", len(self._queue), self._dropped_count)

    def enqueue(self, message: Mapping[str, Any]) -> None:
        """Queue a message without blocking."""
        if len(self._queue) >= MAX_QUEUED_MESSAGES:
            self._queue.popleft()
            self._dropped_count += 1
            if self._dropped_count == 1:
                logger.error(
                    "More than %d alerts are queued for %s. Dropping the oldest.", MAX_QUEUED_MESSAGES, self._name
                )
        self._queue.append(message)
        self._has_messages.set()
        self._report_status()

    def clear(self) -> None:
        """Discard all queued messages."""
        self._queue.clear()
        self._report_status()

    async def run(self) -> None:
        """Deliver messages until canceled."""
        self._report_status()
        retry_delay_seconds = INITIAL_RETRY_DELAY_SECONDS
        while True:
            if not self._queue:
                self._has_messages.clear()
                await self._has_messages.wait()
            elif not self.can_send():
                await asyncio.sleep(PAUSED_POLL_INTERVAL_SECONDS)
            elif await self._send_oldest():
                retry_delay_seconds = INITIAL_RETRY_DELAY_SECONDS
            else:
                await asyncio.sleep(retry_delay_seconds * random.uniform(0.75, 1.25))  # noqa: S311 - jitter
                retry_delay_seconds = min(retry_delay_seconds * 2, MAX_RETRY_DELAY_SECONDS)

    async def _send_oldest(self) -> bool:
        """Attempt to deliver the oldest message, and return whether that succeeded."""
        message = self._queue[0]
        error = await self.send(message)
        if error:
            if error != self._last_error:
                logger.warning("Cannot deliver alerts to %s: %s. Retrying.", self._name, error)
            self._failing_since_ms = self._failing_since_ms or self._clock()
            self._last_error = error
        else:
            if self._last_error:
                logger.info("Alert delivery to %s has recovered", self._name)
            self._failing_since_ms = None
            self._last_error = ""
            self._has_delivered = True
            if self._queue and self._queue[0] is message:
                self._queue.popleft()
        self._report_status()
        return not error

    def _report_status(self) -> None:
        self._on_status(self.delivery)


class Webhook(Outbox):
    """Post each message as JSON to a URL."""

    receiver = WEBHOOK_RECEIVER
    label = WEBHOOK_RECEIVER

    def __init__(self, url: str, on_status: Callable[[Delivery], None], clock: Callable[[], Ms]) -> None:
        super().__init__("the webhook", on_status, clock)
        self._url = url
        self._session: aiohttp.ClientSession | None = None

    async def run(self) -> None:
        timeout = aiohttp.ClientTimeout(total=REQUEST_TIMEOUT_SECONDS)
        headers = {"User-Agent": "Zooscope"}
        jar = aiohttp.DummyCookieJar()
        async with aiohttp.ClientSession(timeout=timeout, headers=headers, cookie_jar=jar) as self._session:
            await super().run()

    async def send(self, message: Mapping[str, Any]) -> str:
        assert self._session is not None
        try:
            async with self._session.post(self._url, json=message, allow_redirects=False) as response:
                status = response.status
        except TimeoutError:
            return f"timed out after {REQUEST_TIMEOUT_SECONDS:g} s"
        except aiohttp.ClientConnectorCertificateError:
            return "certificate verification failed"
        except aiohttp.ClientSSLError:
            return "TLS handshake failed"
        except aiohttp.ClientConnectorError as error:
            code = error.os_error.errno
            return os.strerror(code).lower() if code and code > 0 else "host not found"
        except (aiohttp.ClientError, OSError, ValueError):
            return "connection lost"
        if 200 <= status < 300:
            return ""
        if 300 <= status < 400:
            return f"HTTP {status} (redirects are not followed)"
        return f"HTTP {status}"
