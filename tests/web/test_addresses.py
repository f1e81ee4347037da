"""Whose address a request came from, where others may say so."""

from __future__ import annotations

import pytest
from django.test import AsyncClient

from dashboard import asgi
from dashboard.core.addresses import get_client_address, get_client_network, parse_networks

PROXIES = parse_networks("10.0.0.0/8, 2001:db8::1")


@pytest.mark.parametrize(
    ("peer", "forwarded", "found"),
    [
        ("192.0.2.1", [b"198.51.100.7"], "192.0.2.1"),  # no proxy of ours
        ("10.0.0.1", [], "10.0.0.1"),
        ("10.0.0.1", [b"198.51.100.7"], "198.51.100.7"),
        ("10.0.0.1", [b"203.0.113.9, 198.51.100.7"], "198.51.100.7"),  # the first was written by the client
        ("10.0.0.1", [b"203.0.113.9", b"198.51.100.7, 10.0.0.2"], "198.51.100.7"),  # two proxies, two headers
        ("10.0.0.1", [b"198.51.100.7:50123"], "198.51.100.7"),
        ("2001:db8::1", [b"[2001:db8:5::7]:443"], "2001:db8:5::7"),
        ("::ffff:10.0.0.1", [b"198.51.100.7"], "198.51.100.7"),
        ("10.0.0.1", [b"198.51.100.7, unknown"], "10.0.0.1"),
        ("", [b"203.0.113.9, 198.51.100.7"], "198.51.100.7"),  # a Unix socket
        ("", [], ""),
    ],
)
def test_only_what_trusted_proxies_wrote_is_believed(peer: str, forwarded: list[bytes], found: str) -> None:
    assert get_client_address(peer, forwarded, PROXIES) == found


@pytest.mark.parametrize(
    ("address", "found"),
    [
        ("192.0.2.1", "192.0.2.1"),
        ("::ffff:192.0.2.1", "192.0.2.1"),
        ("2001:db8:5:6:7::8", "2001:db8:5:6::/64"),
        ("x", "unknown"),
    ],
)
def test_a_customer_has_one_address_or_one_network(address: str, found: str) -> None:
    assert get_client_network(address) == found


def test_a_proxy_that_is_not_listed_is_named_once(caplog: pytest.LogCaptureFixture) -> None:
    scope = {"client": ("192.0.2.77", 50123), "headers": [(b"x-forwarded-for", b"198.51.100.7")]}
    assert asgi.client(scope) == asgi.client(scope) == ("192.0.2.77", 50123)
    (line,) = caplog.messages
    assert line.startswith("Ignoring X-Forwarded-For from 192.0.2.77,") and "ZOOSCOPE_TRUSTED_PROXIES" in line


async def test_a_host_that_is_not_known_is_told_with_the_setting(caplog: pytest.LogCaptureFixture) -> None:
    answer = await AsyncClient().get("/", headers={"host": "other.example"})
    assert answer.status_code == 400 and "ZOOSCOPE_URL" in answer.content.decode()
    assert [line for line in caplog.messages if "other.example" in line and "ZOOSCOPE_URL" in line]
    assert "ALLOWED_HOSTS" not in caplog.text
