"""Test the HTTPS requests that reach PagerDuty, Slack and a webhook, by answering them in a proxy."""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from tests.unit.zkbridge.features.notifications.test_receivers import LINK, make_notification
from tests.unit.zkbridge.zookeeper.certificates import CertificateAuthority
from zkbridge.features.notifications.messages import build_resolution
from zkbridge.features.notifications.receivers import AppriseReceiver, Failure, Webhook

Requests = list[tuple[str, Any]]


@pytest.fixture
async def proxied(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Requests]:
    """Set ``HTTPS_PROXY``, and collect each request's URL and body. The proxy refuses other hosts with status 403."""
    hosts = ("events.pagerduty.com", "hooks.slack.com")
    authority = CertificateAuthority(tmp_path)
    context = authority.server_context(*hosts)
    requests: Requests = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        host = re.split("[ :]", (await reader.readuntil(b"\r\n\r\n")).decode())[1]
        if host in hosts:
            writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
            await writer.start_tls(context)
            head = (await reader.readuntil(b"\r\n\r\n")).decode().split()
            body = await reader.readexactly(int(head[head.index("Content-Length:") + 1]))
            requests.append((host + head[1], json.loads(body)))
        writer.write(b"HTTP/1.1 %d -\r\nContent-Length: 2\r\n\r\nok" % (200 if host in hosts else 403))
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        for name in ("https_proxy", "no_proxy", "NO_PROXY"):
            monkeypatch.delenv(name, raising=False)
        monkeypatch.setenv("HTTPS_PROXY", f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}")
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(authority.ca))
        yield requests


async def test_pagerduty_alert_is_resolved_with_the_key_that_triggered_it(proxied: Requests) -> None:
    pager = AppriseReceiver("pagerduty://routing@unused?action=trigger&dedup=fixed&group=storage", "pager")
    firing = make_notification("x" * 2_000, "y" * 500)
    assert await pager.send(firing) is None
    assert await pager.send(build_resolution(replace(firing, severity="warning", since=5.0), "Resolved", 9.0)) is None
    assert {url for url, _ in proxied} == {"events.pagerduty.com/v2/enqueue"}
    trigger, resolve = (body for _, body in proxied)
    # The key is spelled out, because it must be the same in every instance and release.
    assert resolve == {
        "routing_key": "routing",
        "event_action": "resolve",
        "dedup_key": "zooscope-d879d8696eaed15e7ddff4e1",
    }
    assert trigger.items() >= (resolve | {"event_action": "trigger", "links": [{"href": LINK}]}).items()
    assert trigger["payload"].items() >= {"severity": "critical", "group": "storage"}.items()
    assert "apprise" not in json.dumps(trigger).lower()
    summary = trigger["payload"]["summary"]
    assert summary.startswith("[CRITICAL] quota on prod")
    assert len(summary) <= 1_024


async def test_slack_message_comes_from_zooscope_and_names_the_application(proxied: Requests) -> None:
    slack = AppriseReceiver("https://hooks.slack.com/services/TokenA/TokenB/TokenC", "chat")
    assert await slack.send(replace(make_notification(), application="Kafka at /@all")) is None
    ((_, body),) = proxied
    assert body["attachments"][0]["title"].startswith("[CRITICAL] Kafka at /@\u200ball on prod")
    assert body["attachments"][0]["footer"] == "Zooscope"
    assert "apprise" not in json.dumps(body).lower()


async def test_slack_gets_a_resolution_as_a_message_that_quotes_the_alert(proxied: Requests) -> None:
    slack = AppriseReceiver("slack://TokenA/TokenB/TokenC/#zookeeper", "chat")
    assert await slack.send(build_resolution(make_notification("It is full."), "Resolved", 9.0)) is None
    ((url, body),) = proxied
    assert (url, body["channel"]) == ("hooks.slack.com/services/TokenA/TokenB/TokenC", "#zookeeper")
    assert "[RESOLVED]" in body["attachments"][0]["title"]
    assert "It is full." in body["attachments"][0]["text"]


@pytest.mark.usefixtures("proxied")
async def test_webhook_uses_the_proxy_unless_its_host_is_exempt(monkeypatch: pytest.MonkeyPatch) -> None:
    webhook = Webhook("https://127.0.0.1:1/")
    assert await webhook.send(make_notification()) == Failure("HTTP 403 from the proxy")
    monkeypatch.setenv("NO_PROXY", "example.com,127.0.0.1")
    assert await webhook.send(make_notification()) == Failure("connection refused")
