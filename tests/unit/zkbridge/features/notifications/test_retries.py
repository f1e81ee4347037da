"""Test when an outbox tries again, and which tests it resolves."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator

import pytest
from msgspec.structs import replace

from zkbridge.features.health.check import Check
from zkbridge.features.notifications.failures import Failure, Outcome
from zkbridge.features.notifications.messages import Notification, build_notification, build_test_notification
from zkbridge.features.notifications.outbox import REJECTED_RETENTION_MS, Outbox

pytestmark = pytest.mark.usefixtures("virtual_time")


class Mailbox:
    """A receiver that fails with ``outcome``, unless that is None."""

    name = "mail"

    def __init__(self) -> None:
        self.outcome: Outcome | None = None
        self.attempts: list[tuple[str, str]] = []
        self.outbox = Outbox(self)

    async def send(self, notification: Notification) -> Failure | None:
        self.attempts.append((notification.alert, notification.state))
        return self.outcome and Failure("It failed.", self.outcome)

    def report(self, *checks: str, now_ms: float = 1.0) -> None:
        found = (Check(check, check, "server", "", "").build_problem("warning", "1", "Broken.") for check in checks)
        problems = {problem.id: replace(problem, state="active", since=1.0) for problem in found}
        wanted = {key: build_notification(problem, "", "prod", "", now_ms) for key, problem in problems.items()}
        self.outbox.update(problems, wanted, pending=(), is_standby=False, now_ms=now_ms)

    async def send_test(self) -> None:
        await self.outbox.send_test(build_test_notification("test", "warning", "", "prod", "ann", 1.0), 1.0)


@pytest.fixture
async def mailbox() -> AsyncIterator[Mailbox]:
    mailbox = Mailbox()
    mailbox.report()
    task = asyncio.create_task(mailbox.outbox.run(lambda: 1.0))
    yield mailbox
    task.cancel()


@pytest.mark.parametrize("outcome", Outcome)
async def test_failed_test_is_resolved_only_if_it_may_have_arrived(mailbox: Mailbox, outcome: Outcome) -> None:
    mailbox.outcome = outcome
    await mailbox.send_test()
    await asyncio.sleep(660)
    assert (("test", "resolved") in mailbox.attempts) == (outcome in (Outcome.UNKNOWN, Outcome.PARTIAL))


async def test_rejected_login_is_retried_every_five_minutes_despite_new_problems(mailbox: Mailbox) -> None:
    mailbox.outcome = Outcome.LOGIN_REJECTED
    for minute in range(11):
        mailbox.report(*(f"check-{number}" for number in range(minute + 1)))
        await asyncio.sleep(60)
    assert len(mailbox.attempts) == 3


async def test_successful_test_releases_every_alert_that_waited_for_the_login(mailbox: Mailbox) -> None:
    mailbox.outcome = Outcome.LOGIN_REJECTED
    mailbox.report("over", "lasting")
    await asyncio.sleep(400)
    mailbox.report("lasting")
    mailbox.report("lasting", now_ms=2 * REJECTED_RETENTION_MS)
    mailbox.outcome = None
    mailbox.attempts.clear()
    await mailbox.send_test()
    await asyncio.sleep(1)
    assert set(mailbox.attempts) > {("lasting", "firing"), ("over", "resolved")}
    assert (mailbox.outbox.delivery.queued, mailbox.outbox.delivery.dropped) == (0, 0)


async def test_other_failures_are_retried_at_least_once_a_minute(mailbox: Mailbox) -> None:
    mailbox.outcome = Outcome.UNSENT
    mailbox.report("disk")
    await asyncio.sleep(660)
    assert len(mailbox.attempts) > 11


async def test_refused_recipient_is_shown_but_the_others_get_no_duplicates(mailbox: Mailbox) -> None:
    mailbox.outcome = Outcome.PARTIAL
    mailbox.report("disk")
    await asyncio.sleep(660)
    assert (mailbox.attempts, mailbox.outbox.delivery.state) == ([("disk", "firing")], "failing")
