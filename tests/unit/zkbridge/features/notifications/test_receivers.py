"""Test the delivery of one notification to a webhook and through Apprise."""

from __future__ import annotations

import asyncio
import ssl
from email import message_from_bytes
from email.policy import default
from pathlib import Path

import pytest
from msgspec.structs import replace

from tests.unit.zkbridge.features.notifications.fake_receiver import SECRET, Receiver
from tests.unit.zkbridge.zookeeper.certificates import CertificateAuthority
from zkbridge.features.health.check import Check
from zkbridge.features.notifications import receivers
from zkbridge.features.notifications.messages import Notification, build_notification, derive_key, format_for_people
from zkbridge.features.notifications.receivers import (
    AppriseReceiver,
    Failure,
    InvalidUrlsError,
    Webhook,
    check_apprise_urls,
    parse_apprise_urls,
)

LINK = "https://zoo.example/c/prod/health?incident=7"


def make_notification(message: str = "It is broken.", text: str = "") -> Notification:
    problem = Check("quota", "Quota", "znode", "", "Raise the `quota`.").build_problem("critical", "/a", message)
    problem = replace(problem, state="active", since=1.0, incident="7", evidence=message)
    return build_notification(problem, text, "prod", "https://zoo.example", 2.0)


async def test_webhook_receives_the_documented_fields(receiver: Receiver) -> None:
    notification = make_notification("`/a` is full.", "Ask Ann.")
    assert await Webhook(receiver.url).send(notification) == 200
    assert receiver.received == [
        {
            "id": notification.id,
            "key": derive_key("prod", "quota:/a"),
            "alert": "quota",
            "state": "firing",
            "severity": "critical",
            "cluster": "prod",
            "subject": "/a",
            "since": 1.0,
            "at": 2.0,
            "message": "/a is full. Ask Ann.",
            "value": None,
            "incident": "7",
            "evidence": "/a is full.",
            "remedy": "Raise the quota.",
            "url": LINK,
            "omitted": 0,
        }
    ]


async def test_webhook_does_not_follow_redirects(receiver: Receiver) -> None:
    receiver.responses = [f"{receiver.url}/elsewhere"]
    assert await Webhook(receiver.url).send(make_notification()) == Failure("HTTP 307 (redirects are not followed)")
    assert len(receiver.paths) == 1


async def test_webhook_gives_up_on_a_stalled_or_absent_server(
    receiver: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert await Webhook(f"http://127.0.0.1:1/{SECRET}").send(make_notification()) == Failure("connection refused")
    monkeypatch.setattr("zkbridge.features.notifications.receivers.WEBHOOK_TIMEOUT_SECONDS", 0.1)
    receiver.responses = ["hang"]
    assert await Webhook(receiver.url).send(make_notification()) == Failure("timed out after 0.1 s")


@pytest.mark.parametrize("scheme", ["https", "mmosts"])
async def test_receivers_trust_the_certificate_file_and_name_other_certificates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, scheme: str
) -> None:
    private = CertificateAuthority(tmp_path, "private")
    monkeypatch.setenv("SSL_CERT_FILE", str(private.ca))
    monkeypatch.setattr(receivers, "_create_ssl_context", receivers._create_ssl_context.__wrapped__)

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"}")
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    async def send(context: ssl.SSLContext) -> str:
        async with await asyncio.start_server(answer, "127.0.0.1", 0, ssl=context) as server:
            url = f"{scheme}://127.0.0.1:{server.sockets[0].getsockname()[1]}/{'a' * 32}"
            result = await receivers.create_receiver(url, "chat").send(make_notification())
        return result.error if isinstance(result, Failure) else ""

    assert await send(private.server_context("127.0.0.1")) == ""
    assert "unknown issuer" in await send(CertificateAuthority(tmp_path, "other").server_context("127.0.0.1"))
    mismatch = await send(private.server_context("other.example"))
    assert "another host" in mismatch
    assert "127.0.0.1" not in mismatch


@pytest.mark.parametrize(
    "markup",
    [
        *(
            "@everyone",
            "@**all**",
            "@ann",
            "<!channel|x>",
            "<@&12>",
            "<#C12>",
            "<at id=all>",
            "#general",
            "~town-square",
        ),
        *("http://10.0.0.1", "<https://a|b>", "[a](b)", "evil.example", "пример.рф"),
    ],
)
def test_text_from_znodes_cannot_mention_or_link(markup: str) -> None:
    body = format_for_people(make_notification(f"/a{markup} is full."))["body"]
    assert markup not in body
    assert markup in body.replace("\u200b", "")


def test_message_has_a_bounded_size() -> None:
    assert len(format_for_people(make_notification("@" * 1_000_000, "x" * 5_000))["body"]) < 1_900


async def test_chat_message_has_the_remedy_the_text_and_the_link(receiver: Receiver) -> None:
    mattermost = AppriseReceiver(f"mmost://127.0.0.1:{receiver.port}/{'a' * 32}", "chat")
    assert await mattermost.send(make_notification("/@channel is full.", "@ann: https://wiki.example")) is None
    assert receiver.received[0]["username"] == "Zooscope"
    assert receiver.received[0]["text"].splitlines() == [
        "[CRITICAL] quota on prod (Zooscope)",
        "/@\u200bchannel is full.",
        "/@\u200bchannel is full.",
        "Raise the quota.",
        "@ann: https://wiki.example",
        LINK,
    ]


async def test_client_error_through_apprise_is_a_rejection(receiver: Receiver) -> None:
    receiver.responses = [400]
    failure = await AppriseReceiver(f"json://127.0.0.1:{receiver.port}/", "chat").send(make_notification())
    assert failure == Failure("HTTP 400", is_rejection=True)


@pytest.mark.parametrize(
    ("code", "failure"), [(250, None), (451, Failure("SMTP 451")), (554, Failure("SMTP 554", is_rejection=True))]
)
async def test_email_is_sent_as_plain_text_and_its_outcome_is_reported(code: int, failure: Failure | None) -> None:
    mail = bytearray()

    async def serve_smtp(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Implement just enough of SMTP to receive a message."""
        writer.write(b"220 here\r\n")
        while line := await reader.readline():
            if line.upper() == b"DATA\r\n":
                writer.write(b"354 go on\r\n")
                mail.extend((await reader.readuntil(b"\r\n.\r\n"))[:-3])
                writer.write(b"%d done\r\n" % code)
            else:
                writer.write(b"250 done\r\n")
        writer.close()

    async with await asyncio.start_server(serve_smtp, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        url = f"mailto://127.0.0.1:{port}/?from=zooscope@example.com&to=ann@example.com&mode=insecure"
        assert await AppriseReceiver(url, "mail").send(make_notification(text="<img src=x>")) == failure
    sent = message_from_bytes(mail, policy=default)
    assert sent.get_content_type() == "text/plain"
    assert "<img src=x>" in sent.get_content()


def test_error_names_the_position_of_an_invalid_url_without_revealing_it() -> None:
    with pytest.raises(InvalidUrlsError, match=r"does not support \(number 2\)") as error:
        check_apprise_urls(parse_apprise_urls([f"json://127.0.0.1:1/{SECRET}", f"nothing://{SECRET}"]))
    assert SECRET not in str(error.value)


def test_every_receiver_has_a_unique_name() -> None:
    assert parse_apprise_urls(["# Comment", "oncall = mailto://ann:a=b@mail.example", "json://host/?x=y"]) == [
        AppriseReceiver("mailto://ann:a=b@mail.example", "oncall"),
        AppriseReceiver("json://host/?x=y", "url-2"),
    ]
    for lines in (["a=json://x", "a=json://y"], ["webhook=json://x"]):
        with pytest.raises(InvalidUrlsError, match="is taken"):
            parse_apprise_urls(lines)
