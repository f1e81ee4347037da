"""Imitate the limits of Windows and macOS. No test runs on those systems."""

import inspect
import json
import re
import resource
import socket
import subprocess
import sys
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest

from tests.support.cli import invoke
from tests.support.recorded_course import read_course_json
from tests.unit.zkbridge.lab.scenarios.support import EngineHarness, wait_forever
from zkbridge.lab import network
from zkbridge.lab.scenario_cli import ScenarioOutcome
from zkbridge.lab.scenarios.engine import NO_NETWORK_FAULTS, SCENARIOS, ScenarioEngine
from zkbridge.launcher.ports import listen_from
from zkbridge.protocol.scenarios import Scenarios
from zkbridge.sockets import LoopbackServer, raise_open_file_limit

ON_WINDOWS = """
import runpy, sys
sys.platform = "win32"
sys.modules.update(fcntl=None, resource=None, termios=None)
runpy.run_module("dashboard", run_name="__main__")
"""

RELAYED_SCENARIOS = {
    scenario.name
    for scenario in SCENARIOS
    if re.search(r'"link\.|\.arrows', inspect.getsource(sys.modules[scenario.play.__module__]))
}


@pytest.mark.parametrize("command", ["demo", "status", "backup"])
def test_windows_gets_one_line(command: str) -> None:
    result = subprocess.run([sys.executable, "-c", ON_WINDOWS, command], capture_output=True, text=True)
    (line,) = result.stderr.splitlines()
    assert result.returncode == 1
    assert "WSL 2" in line


@pytest.mark.parametrize(
    ("initial", "maximum", "expected"), [(256, 24_576, 10_240), (256, 5_000, 4_096), (20_000, 24_576, 20_000)]
)
def test_open_file_limit_falls_back_but_never_drops(
    monkeypatch: pytest.MonkeyPatch, initial: int, maximum: int, expected: int
) -> None:
    limits = [initial, sys.maxsize]

    def set_limits(kind: int, requested: tuple[int, int]) -> None:
        if requested[0] > maximum:
            raise ValueError("current limit exceeds maximum limit")
        limits[:] = requested

    monkeypatch.setattr(resource, "getrlimit", lambda kind: tuple(limits))
    monkeypatch.setattr(resource, "setrlimit", set_limits)
    assert raise_open_file_limit() == expected


HELPER_WITH_FEW_FILES = """
import os, resource
from zkbridge import ipc
resource.setrlimit(resource.RLIMIT_NOFILE, (256, 1024))
async def hold_connections():
    for _ in range(700):
        os.dup(1)
ipc.run_until_terminated(hold_connections())
"""


def test_helper_process_can_hold_two_connections_per_phone() -> None:
    subprocess.run([sys.executable, "-c", HELPER_WITH_FEW_FILES], check=True)


def test_port_that_accepts_connections_is_taken_even_if_it_can_be_bound(monkeypatch: pytest.MonkeyPatch) -> None:
    """On Linux, SO_REUSEPORT permits the second listener that SO_REUSEADDR permits on macOS."""
    with socket.create_server(("127.0.0.1", 0), reuse_port=True) as other_server:
        port = other_server.getsockname()[1]
        monkeypatch.setattr(socket, "SO_REUSEADDR", socket.SO_REUSEPORT)
        with listen_from("127.0.0.1", port) as listener:
            assert listener.getsockname()[1] != port
        with pytest.raises(OSError, match="in use"):
            LoopbackServer(port, BaseHTTPRequestHandler)


def test_loopback_server_does_not_look_up_its_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(socket, "gethostbyaddr")
    with LoopbackServer(0, BaseHTTPRequestHandler) as server:
        assert server.port


def test_lab_without_a_relay_blocks_exactly_the_scenarios_that_use_it() -> None:
    published: list[Scenarios] = []
    ScenarioEngine(SCENARIOS, EngineHarness(wait_forever).engine._context, published.append).tick()
    blocked = {name for name, entry in published[-1].available.items() if entry.blocked_reason == NO_NETWORK_FAULTS}
    assert blocked == RELAYED_SCENARIOS != set()


def test_command_line_marks_and_refuses_scenarios_that_need_the_relay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "is_supported", lambda: False)
    assert invoke("scenario", "--list").stdout.count(NO_NETWORK_FAULTS) == len(RELAYED_SCENARIOS)
    refused = invoke("scenario", "slow-link")
    assert refused.return_value == 1
    assert NO_NETWORK_FAULTS in refused.stderr


@pytest.mark.parametrize("last_state", ["passed", "failed", "canceled"])
def test_course_names_its_skipped_scenarios_and_is_saved_only_if_the_others_pass(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, last_state: str
) -> None:
    def run_lab(names: list[str], terminal: object) -> list[ScenarioOutcome]:
        return [ScenarioOutcome(name, last_state if name == names[-1] else "passed", "") for name in names]

    monkeypatch.setattr(network, "is_supported", lambda: False)
    monkeypatch.setattr("dashboard.cli.scenario._run_in_temporary_lab", run_lab)
    path = tmp_path / "course.html"
    path.write_text("earlier")
    arguments = ("scenario", "--all", "--save", str(path))
    if last_state == "passed":
        invoke(*arguments)
        catalog = json.loads(read_course_json(path))["scenarios"]
        assert {entry["name"] for entry in catalog if entry.get("blocked_reason")} == RELAYED_SCENARIOS
    else:
        assert invoke(*arguments).return_value == 1
        assert path.read_text() == "earlier"
