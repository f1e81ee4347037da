"""Test that webhook messages are delivered in order, retried after a failure, and kept in a bounded queue."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest
import pytest_asyncio

from tests.alerts.fake_receiver import SECRET, Receiver
from tests.live.support import until
from tests.zookeeper.certificates import CertificateAuthority
from zkbridge.alerts.webhook import MAX_QUEUED_MESSAGES, Webhook
from zkbridge.protocol.alerts import Delivery


@pytest_asyncio.fixture
async def receiver() -> AsyncIterator[Receiver]:
    receiver = Receiver()
    await receiver.start()
    yield receiver
    await receiver.runner.cleanup()


@pytest_asyncio.fixture
async def start_webhook(
    monkeypatch: pytest.MonkeyPatch,
) -> AsyncIterator[Callable[[str], tuple[Webhook, list[Delivery]]]]:
    monkeypatch.setattr("zkbridge.alerts.webhook.INITIAL_RETRY_DELAY_SECONDS", 0.01)
    tasks = []

    def start(url: str) -> tuple[Webhook, list[Delivery]]:
        statuses: list[Delivery] = []
        webhook = Webhook(url, statuses.append, lambda: 5.0)
        tasks.append(asyncio.create_task(webhook.run()))
        return webhook, statuses

    yield start
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def test_messages_are_retried_in_order_until_delivered(
    receiver: Receiver, start_webhook: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("zkbridge.alerts.webhook.REQUEST_TIMEOUT_SECONDS", 0.3)
    receiver.responses = [500, "break", 404, "hang", 200]
    webhook, statuses = start_webhook(receiver.url)
    for number in range(3):
        webhook.enqueue({"id": f"a-{number}"})
    await until("all messages are delivered", lambda: len(receiver.received) == 3)
    await until("the status is ok", lambda: statuses[-1] == Delivery("ok"))
    assert [item["id"] for item in receiver.received] == ["a-0", "a-1", "a-2"] and len(receiver.paths) == 7
    assert {item.reason for item in statuses if item.state == "failing"} >= {"HTTP 500", "HTTP 404"}
    assert any("timed out after" in item.reason for item in statuses)


async def test_redirects_are_not_followed(receiver: Receiver, start_webhook: Any) -> None:
    other = Receiver()
    await other.start()
    receiver.responses = [other.url, other.url]
    webhook, statuses = start_webhook(receiver.url)
    webhook.enqueue({"id": "1"})
    await until("the message is delivered", lambda: receiver.received)
    assert other.paths == [] and any("redirects are not followed" in item.reason for item in statuses)
    await other.runner.cleanup()


async def test_queue_is_bounded_and_errors_omit_the_url(start_webhook: Any, caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.INFO):
        webhook, statuses = start_webhook(f"http://127.0.0.1:1/{SECRET}")
        for number in range(MAX_QUEUED_MESSAGES + 5):
            webhook.enqueue({"id": str(number)})
        await until("delivery fails", lambda: statuses[-1].state == "failing")
    assert statuses[-1].queued == MAX_QUEUED_MESSAGES and statuses[-1].dropped == 5 and statuses[-1].since is not None
    assert statuses[-1].reason == "connection refused"
    assert SECRET not in caplog.text and "127.0.0.1:1" not in caplog.text


async def test_untrusted_certificate_is_rejected(start_webhook: Any, tmp_path: Any) -> None:
    context = CertificateAuthority(tmp_path).server_context("127.0.0.1")
    server = await asyncio.start_server(lambda reader, writer: writer.close(), "127.0.0.1", 0, ssl=context)
    webhook, statuses = start_webhook(f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}/{SECRET}")
    webhook.enqueue({"id": "1"})
    await until("delivery fails", lambda: statuses[-1].state == "failing")
    assert statuses[-1].reason == "certificate verification failed"
    server.close()
