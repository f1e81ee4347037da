"""Apply rate limits and a queue to Django's views that check a password.

Those views are synchronous. This module queues requests in the event loop before it calls the view, so that a waiting
request holds neither a thread nor a database connection.
"""

import asyncio
import logging
import math
from collections.abc import Callable

from asgiref.sync import sync_to_async
from django.http import HttpRequest, HttpResponse
from django.template.defaultfilters import pluralize

from dashboard.accounts import rate_limit
from dashboard.core import devices
from dashboard.core.limits import CapacityError, WorkQueue

logger = logging.getLogger(__name__)

# Each password check occupies a CPU core for a fraction of a second.
MAX_RUNNING_CHECKS = 4
MAX_QUEUED_CHECKS = 400

password_check_slots = WorkQueue(MAX_RUNNING_CHECKS, MAX_QUEUED_CHECKS)


class AttemptRejectedError(Exception):
    """The attempt was rejected before the password was checked. The message can be shown to the user."""

    def __init__(self, message: str, status: int, retry_after_seconds: int) -> None:
        super().__init__(message)
        self.status = status
        self.retry_after_seconds = retry_after_seconds


async def call_view(view: Callable[[HttpRequest], HttpResponse], request: HttpRequest, username: str) -> HttpResponse:
    """Count a password attempt for ``username``, and call the view.

    The view must call `refund` if the password is correct.

    Raises:
        AttemptRejectedError: There were too many failed attempts, or too many password checks are queued.
    """
    address = request.META.get("REMOTE_ADDR") or ""
    wait_seconds = math.ceil(await rate_limit.count_attempt(_get_buckets(request, username)))
    if wait_seconds:
        logger.warning("Rate limiting password attempts from %s", address)
        message = (
            "Too many failed attempts for this username or from your IP address. "
            f"Try again in {wait_seconds} second{pluralize(wait_seconds)}."
        )
        raise AttemptRejectedError(message, status=429, retry_after_seconds=wait_seconds)
    try:
        async with password_check_slots.enqueue(username):
            task = asyncio.ensure_future(sync_to_async(view)(request))
            try:
                return await asyncio.shield(task)
            finally:
                # Password hashing continues if the client disconnects, so hold the slot until the view has finished.
                await asyncio.wait([task])
    except CapacityError:
        message = "Too many sign-ins are in progress. Try again in a few seconds."
        raise AttemptRejectedError(message, status=503, retry_after_seconds=5) from None


def refund(request: HttpRequest, username: str) -> None:
    """Remove the request's attempt from the rate limit counters. Call this if the password was correct."""
    rate_limit.refund_attempt(_get_buckets(request, username))


def _get_buckets(request: HttpRequest, username: str) -> list[rate_limit.Bucket]:
    address = request.META.get("REMOTE_ADDR") or ""
    return rate_limit.password_buckets(username, address, devices.get_device_id(request, username))
