"""Tests of the dashboard's listening address."""

import io
import socket

import pytest

from tests.support.results import numbers_in
from zkbridge.launcher import site
from zkbridge.launcher.terminal import Terminal


def test_busy_port_is_reported_and_the_next_one_is_used() -> None:
    out = io.StringIO()
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        holder.listen()
        busy = holder.getsockname()[1]
        address = site.listen("127.0.0.1", busy, Terminal(out))
        address.listener.close()
    assert address.port > busy
    assert numbers_in(out.getvalue()) == [busy, address.port]


@pytest.mark.parametrize("host", ["192.0.2.1", "no-such-host.invalid", "2001:db8::1"])
def test_listening_on_a_non_local_address_is_rejected(host: str) -> None:
    with pytest.raises(site.StartupError, match=f"Cannot listen on '{host}'"):
        site.listen(host, 8000, Terminal(io.StringIO()))


def test_origins_cover_the_listening_address() -> None:
    with socket.socket() as unused:
        assert site.Address("127.0.0.1", 80, unused).origins == "http://127.0.0.1:80,http://localhost:80"
        assert site.Address("::1", 80, unused).public_origin == "http://[::1]:80"
        wildcard = site.Address("0.0.0.0", 80, unused)
    origins = wildcard.origins.split(",")
    assert wildcard.public_origin in origins
    assert "http://127.0.0.1:80" in origins


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
def test_external_origins_come_first_and_loopback_stays_allowed(host: str) -> None:
    with socket.socket() as unused:
        address = site.Address(host, 80, unused, ["https://zoo.example", "http://zoo:9000"])
    assert address.public_origin == "https://zoo.example"
    assert address.origins == "https://zoo.example,http://zoo:9000,http://127.0.0.1:80,http://localhost:80"


def test_printing_to_a_closed_terminal_does_not_raise() -> None:
    out = io.StringIO()
    out.close()
    Terminal(out).print_line("ignored")
