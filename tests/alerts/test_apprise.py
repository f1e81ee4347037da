"""Tests for sending alerts through Apprise, including escaping untrusted text and keeping target URLs secret."""

from __future__ import annotations

import asyncio
import logging
from email import message_from_bytes
from email.policy import default
from typing import Any

import pytest

from tests.alerts.fake_receiver import SECRET, Receiver
from tests.live.support import until
from zkbridge.alerts.apprise import (
    AppriseOutbox,
    AppriseTarget,
    InvalidTargetsError,
    create_apprise_outboxes,
    format_notification,
    validate_targets,
)
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.bridge import Features
from zkbridge.model.hidden import NO_FILTER
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Delivery
from zkbridge.runtime.context import Context

pytest.importorskip("apprise")

ALERT = {
    "id": "a-1",
    "alert": "no-quorum",
    "state": "firing",
    "severity": "critical",
    "cluster": "prod",
    "message": "None.",
}


async def test_failing_target_does_not_delay_others(caplog: pytest.LogCaptureFixture) -> None:
    receiver = Receiver()
    statuses: list[Delivery] = []
    await receiver.start()
    unreachable_url = f"json://ann:{SECRET}@127.0.0.1:1/"
    targets = [AppriseTarget("", unreachable_url), AppriseTarget("", f"json://127.0.0.1:{receiver.port}/")]
    outboxes = create_apprise_outboxes(targets, statuses.append, lambda: 5.0)
    tasks = [asyncio.create_task(outbox.run()) for outbox in outboxes]
    try:
        with caplog.at_level(logging.INFO):
            for outbox in outboxes:
                outbox.enqueue(ALERT)
                outbox.enqueue({**ALERT, "state": "resolved", "message": "Again."})
            await until("both messages arrive", lambda: len(receiver.received) == 2, 20)
            await until(
                "the unreachable target fails", lambda: statuses[-1].state == "failing" and statuses[-1].queued == 2, 20
            )
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await receiver.runner.cleanup()
    received: list[Any] = [(item["title"], item["message"], item["type"]) for item in receiver.received]
    assert received == [
        ("[FIRING] no-quorum on prod (Zooscope)", "None.", "failure"),
        ("[RESOLVED] no-quorum on prod (Zooscope)", "Again.", "success"),
    ]
    assert statuses[-1] == Delivery("failing", 2, 0, 5.0, "delivery failed (1 of 2 URLs)")
    assert caplog.records and SECRET not in caplog.text and SECRET not in str(statuses)


async def test_trial_notification_is_sent_to_every_target_of_a_receiver() -> None:
    receiver = Receiver()
    await receiver.start()
    unreachable_url = "json://127.0.0.1:1/"
    reachable_url = f"json://127.0.0.1:{receiver.port}/"
    config = MonitoringConfig(
        "zoo",
        {},
        apprise_targets=(
            AppriseTarget("ops", unreachable_url),
            AppriseTarget("", reachable_url),
            AppriseTarget("ops", reachable_url),
        ),
    )
    monitor = Features(Context("x", 0.0), {}).alerts.monitor
    service = MonitoringService(config, monitor, NO_FILTER, lambda: 0.0)
    assert service.receivers == ["ops"]
    assert await service.send_test("stale", Rule("stale"), "bob") == {"ops": "delivery failed", "URL 2": ""}
    assert len(receiver.received) == 2
    service.close()
    await receiver.runner.cleanup()


async def test_email_is_sent_as_plain_text() -> None:
    """Messages contain user-written rule text and znode paths, neither of which is trusted."""
    mail = bytearray()

    async def serve_smtp(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Implement just enough of SMTP to receive a message."""
        writer.write(b"220 here\r\n")
        while line := await reader.readline():
            if line.upper() == b"DATA\r\n":
                writer.write(b"354 go on\r\n")
                mail.extend((await reader.readuntil(b"\r\n.\r\n"))[:-3])
            writer.write(b"250 done\r\n")
        writer.close()

    text = "The group /a<img src=x> has 1 member."
    async with await asyncio.start_server(serve_smtp, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        url = f"mailto://127.0.0.1:{port}/?from=zooscope@example.com&to=ann@example.com&mode=insecure"
        assert (
            await AppriseOutbox(AppriseTarget("", url), 1, lambda _: None, lambda: 5.0).send({**ALERT, "message": text})
            == ""
        )
    sent = message_from_bytes(mail, policy=default)
    assert (sent.get_content_type(), sent.get_content().strip()) == ("text/plain", text)


async def test_znode_name_cannot_mention_a_channel() -> None:
    """Apprise does not escape text for Mattermost, so Zooscope inserts a zero-width space to disable the mention."""
    receiver = Receiver()
    await receiver.start()
    text = "/a/@channel and /b<!here> have 1 member. Ask @ann or all@example.com."
    target = AppriseTarget("", f"mmost://127.0.0.1:{receiver.port}/{'a' * 32}")
    assert (
        await AppriseOutbox(target, 1, lambda _: None, lambda: 5.0).send({**ALERT, "alert": "@all", "message": text})
        == ""
    )
    await receiver.runner.cleanup()
    received = receiver.received[0]["text"]
    assert received.split("\r\n") == [
        "[FIRING] @\u200ball on prod (Zooscope)",
        "/a/@\u200bchannel and /b<\u200b!here> have 1 member. Ask @ann or all@example.com.",
    ]


@pytest.mark.parametrize(
    "mention",
    [
        "@everyone",
        "x@Everyone",
        "@all_",
        "@**all**",
        "@_**channel**",
        "<!channel|x>",
        "<@&12>",
        "<@all>",
        "<at id=all>",
    ],
)
def test_every_broadcast_mention_syntax_is_neutralized(mention: str) -> None:
    assert mention not in format_notification({**ALERT, "message": f"/a{mention} has 1 member."})["body"]


def test_error_names_the_position_of_an_invalid_url_without_revealing_it() -> None:
    with pytest.raises(InvalidTargetsError, match=r"does not support \(number 2\)") as error:
        validate_targets([AppriseTarget("", f"json://127.0.0.1:1/{SECRET}"), AppriseTarget("", f"nothing://{SECRET}")])
    assert SECRET not in str(error.value)


def test_target_can_have_a_name() -> None:
    assert AppriseTarget.parse("oncall = mailto://ann:a=b@mail.example") == ("oncall", "mailto://ann:a=b@mail.example")
    assert AppriseTarget.parse("json://host/?x=y") == ("", "json://host/?x=y")
