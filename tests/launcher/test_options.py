"""What people set in the environment or behind a command, and where pages are served."""

import io
import socket
from pathlib import Path

import pytest
from django.core.management import CommandError, call_command

from zkbridge.lab.servers import ENSEMBLE_SIZES
from zkbridge.launcher import options, site
from zkbridge.launcher.terminal import Terminal


@pytest.mark.parametrize("text", ["2", "-3", "three", "3.0", "٣", "999999999", "3 5"])
def test_invalid_value_error_names_its_source(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(options.OptionError, match=f"^--servers must be one of 1, 3, 5, 7, not '{text}'"):
        options.read_integer("--servers", text, ENSEMBLE_SIZES, 3)
    monkeypatch.setenv("ZOOSCOPE_SERVERS", text)
    with pytest.raises(options.OptionError, match="^ZOOSCOPE_SERVERS must be"):
        options.read_integer("--servers", "", ENSEMBLE_SIZES, 3)


def test_kubernetes_service_variable_is_explained(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ZOOSCOPE_PORT", "tcp://10.0.0.1:80")
    with pytest.raises(options.OptionError, match="from 1 to 65535.*enableServiceLinks"):
        options.read_integer("--port", "", options.PORT_RANGE, 8000)


@pytest.mark.parametrize(("flag", "variable", "expected"), [("", "", 3), ("", " 5 ", 5), ("7", "5", 7), ("7", "x", 7)])
def test_flag_overrides_variable(flag: str, variable: str, expected: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SERVERS", "1")  # Unprefixed variables are ignored.
    monkeypatch.setenv("ZOOSCOPE_SERVERS", variable)
    assert options.read_integer("--servers", flag, ENSEMBLE_SIZES, 3) == expected


@pytest.mark.parametrize("text", ["63", "65537", "-1", "1e3", "1,024", "all"])
def test_the_bridge_keeps_no_more_and_no_less_of_data_than_is_allowed(text: str, tmp_path: Path) -> None:
    with pytest.raises(CommandError, match=f"--preview-bytes must be an integer from 64 to 65536, not '{text}'"):
        call_command("bridge", f"--preview-bytes={text}", "--zookeeper=zoo", f"--socket={tmp_path / 'socket'}")


def test_a_busy_port_is_named_and_another_one_taken() -> None:
    out = io.StringIO()
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        holder.listen()
        busy = holder.getsockname()[1]
        address = site.listen("127.0.0.1", busy, Terminal(out))
        address.listener.close()
    assert address.port > busy
    assert f"Port {busy} is in use; using {address.port} instead." in out.getvalue()


@pytest.mark.parametrize("host", ["192.0.2.1", "no-such-host.invalid", "2001:db8::1"])
def test_a_host_of_another_machine_is_refused(host: str) -> None:
    with pytest.raises(site.StartupError, match=f"Cannot listen on '{host}'"):
        site.listen(host, 8000, Terminal(io.StringIO()))


def test_origins() -> None:
    with socket.socket() as unused:
        assert site.Address("127.0.0.1", 80, unused).origins == "http://127.0.0.1:80,http://localhost:80"
        assert site.Address("::1", 80, unused).public_origin == "http://[::1]:80"
        every = site.Address("0.0.0.0", 80, unused)
    assert every.public_origin in every.origins.split(",") and "http://127.0.0.1:80" in every.origins.split(",")


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
def test_origins_that_are_named_are_respected(host: str) -> None:
    with socket.socket() as unused:
        address = site.Address(host, 80, unused, ["https://zoo.example", "http://zoo:9000"])
    assert address.public_origin == "https://zoo.example"
    assert address.origins == "https://zoo.example,http://zoo:9000,http://127.0.0.1:80,http://localhost:80"


def test_a_terminal_that_was_closed_is_no_failure() -> None:
    out = io.StringIO()
    out.close()
    Terminal(out).print_line("nobody reads this")
