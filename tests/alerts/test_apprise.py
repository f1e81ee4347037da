"""Alerts through Apprise: to each address, whatever becomes of the others; and no address is told or logged."""

from __future__ import annotations

import asyncio
import logging
from email import message_from_bytes
from email.policy import default
from typing import Any

import pytest

from tests.alerts.test_webhook import SECRET, Receiver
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
from zkbridge.cluster_state import ClusterState
from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import NO_FILTER
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Delivery

pytest.importorskip("apprise")

ALERT = {
    "id": "a-1",
    "alert": "no-quorum",
    "state": "firing",
    "severity": "critical",
    "cluster": "prod",
    "message": "None.",
}


async def test_an_address_that_fails_keeps_no_other_waiting(caplog: pytest.LogCaptureFixture) -> None:
    receiver, told = Receiver(), list[Delivery]()
    await receiver.start()
    nobody = f"json://ann:{SECRET}@127.0.0.1:1/"
    addresses = [AppriseTarget("", nobody), AppriseTarget("", f"json://127.0.0.1:{receiver.port}/")]
    outboxes = create_apprise_outboxes(addresses, told.append, lambda: 5.0)
    running = [asyncio.create_task(outbox.run()) for outbox in outboxes]
    try:
        with caplog.at_level(logging.INFO):
            for outbox in outboxes:
                outbox.enqueue(ALERT)
                outbox.enqueue({**ALERT, "state": "resolved", "message": "Again."})
            await until("both came", lambda: len(receiver.taken) == 2, 20)
            await until("the other one fails", lambda: told[-1].state == "failing" and told[-1].queued == 2, 20)
    finally:
        for task in running:
            task.cancel()
        await asyncio.gather(*running, return_exceptions=True)
        await receiver.runner.cleanup()
    said: list[Any] = [(one["title"], one["message"], one["type"]) for one in receiver.taken]
    assert said == [
        ("[FIRING] no-quorum on prod (Zooscope)", "None.", "failure"),
        ("[RESOLVED] no-quorum on prod (Zooscope)", "Again.", "success"),
    ]
    assert told[-1] == Delivery("failing", 2, 0, 5.0, "delivery failed (1 of 2 URLs)")
    assert caplog.records and SECRET not in caplog.text and SECRET not in str(told)


async def test_a_test_message_goes_to_each_address_of_a_name() -> None:
    receiver = Receiver()
    await receiver.start()
    nobody, there = "json://127.0.0.1:1/", f"json://127.0.0.1:{receiver.port}/"
    monitoring = MonitoringConfig(
        "zoo", {}, notices=(AppriseTarget("ops", nobody), AppriseTarget("", there), AppriseTarget("ops", there))
    )
    cluster_state = ClusterState(Tree(), ChangeLog(), "x", None, 0.0, {})
    service = MonitoringService(monitoring, cluster_state, NO_FILTER, lambda: 0.0)
    assert service.receivers == ["ops"]
    assert await service.send_test("stale", Rule("stale"), "bob") == {"ops": "delivery failed", "URL 2": ""}
    assert len(receiver.taken) == 2
    service.close()
    await receiver.runner.cleanup()


async def test_words_are_no_markup_in_a_mail() -> None:
    """Rules have words of people, and alerts have paths of znodes, which anybody may have created."""
    mail = bytearray()

    async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """SMTP, as far as it is needed."""
        writer.write(b"220 here\r\n")
        while line := await reader.readline():
            if line.upper() == b"DATA\r\n":
                writer.write(b"354 go on\r\n")
                mail.extend((await reader.readuntil(b"\r\n.\r\n"))[:-3])
            writer.write(b"250 done\r\n")
        writer.close()

    words = "The group /a<img src=x> has 1 member."
    async with await asyncio.start_server(take, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        url = f"mailto://127.0.0.1:{port}/?from=zooscope@example.com&to=ann@example.com&mode=insecure"
        assert (
            await AppriseOutbox(AppriseTarget("", url), 1, lambda _: None, lambda: 5.0).send(
                {**ALERT, "message": words}
            )
            == ""
        )
    sent = message_from_bytes(mail, policy=default)
    assert (sent.get_content_type(), sent.get_content().strip()) == ("text/plain", words)


async def test_no_name_of_a_znode_calls_a_whole_channel() -> None:
    """Mattermost gets text as it is. It takes a mention apart at a zero-width space."""
    receiver = Receiver()
    await receiver.start()
    words = "/a/@channel and /b<!here> have 1 member. Ask @ann or all@example.com."
    address = AppriseTarget("", f"mmost://127.0.0.1:{receiver.port}/{'a' * 32}")
    assert (
        await AppriseOutbox(address, 1, lambda _: None, lambda: 5.0).send({**ALERT, "alert": "@all", "message": words})
        == ""
    )
    await receiver.runner.cleanup()
    said = receiver.taken[0]["text"]
    assert said.split("\r\n") == [
        "[FIRING] @\u200ball on prod (Zooscope)",
        "/a/@\u200bchannel and /b<\u200b!here> have 1 member. Ask @ann or all@example.com.",
    ]


@pytest.mark.parametrize(
    "call",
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
def test_each_way_to_call_a_channel_is_broken(call: str) -> None:
    assert call not in format_notification({**ALERT, "message": f"/a{call} has 1 member."})["body"]


def test_an_address_that_is_none_is_named_by_its_place() -> None:
    with pytest.raises(InvalidTargetsError, match=r"does not support \(number 2\)") as bad:
        validate_targets([AppriseTarget("", f"json://127.0.0.1:1/{SECRET}"), AppriseTarget("", f"nothing://{SECRET}")])
    assert SECRET not in str(bad.value)


def test_an_address_can_have_a_name() -> None:
    assert AppriseTarget.parse("oncall = mailto://ann:a=b@mail.example") == ("oncall", "mailto://ann:a=b@mail.example")
    assert AppriseTarget.parse("json://host/?x=y") == ("", "json://host/?x=y")
