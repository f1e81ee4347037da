"""Test that huge names affect only their own znodes, with the learner."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from kazoo.client import KazooClient

from tests.applications.cases import A, B, C
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.receiver import Receiver
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack
from zkbridge.protocol.calls import PERMISSIONS

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough, pytest.mark.timeout(280 * TIMEOUT_SCALE)]


class Deployment:
    def __init__(self, stack: Stack, clients: dict[int, KazooClient]) -> None:
        self.stack = stack
        self.clients = clients
        self.client = clients[B]
        self.user = SignedInUser(stack.links["operator"])
        stack.manage("users", "role", "operator", "admin")
        scopes = [word for scope in PERMISSIONS for word in ("--scope", scope)]
        self.token = stack.manage("users", "token", "operator", "--name", "test", *scopes).strip()

    def get(self, url: str) -> Any:
        return self.user.send("GET", url)[1]

    def wait_for_history(self, path: str) -> None:
        """Create a znode, and wait until the history includes it."""
        self.client.create(path)
        wait_for("the history has the change", lambda: '"created"' in json.dumps(self.get(f"/api/history?path={path}")))

    def wait_until_recorded(self, path: str) -> int:
        """Create a znode, and wait until the history and the recording include it. Return a recorded time."""
        self.wait_for_history(path)
        at_ms = int(time.time() * 1000) + 1_500  # Topics are recorded once a second.
        wait_for("the present is recorded", lambda: self.get(f"/api/recording?at={at_ms}").get("end", 0) > at_ms)
        return at_ms


@pytest.fixture
def deployment(tmp_path: Path, receiver: Receiver) -> Iterator[Deployment]:
    with ExitStack() as cleanup:
        ensemble = cleanup.enter_context(RunningEnsemble(tmp_path / "ensemble", 1, heap_mb=3_072))
        stack = Stack(ensemble.hosts)
        stack.environment |= {
            "ZOOSCOPE_HISTORY_DIR": str(tmp_path / "history"),
            "ZOOSCOPE_LEARNER": "plain",
            "ZOOSCOPE_WEBHOOK_URL": receiver.url,
        }
        cleanup.enter_context(stack)
        deployment = Deployment(stack, {owner: cleanup.enter_context(ensemble.client(30)) for owner in (A, B, C)})
        deployment.wait_until_recorded("/started")
        yield deployment
        assert "Traceback" not in stack.log("bridge"), stack.log("bridge")[-5_000:]


def read_peak_memory_bytes(pid: int) -> int:
    match = re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text())
    assert match
    return int(match[1]) * 1024


@pytest.mark.skipif(not Path("/proc/self/status").exists(), reason="needs /proc")
def test_changes_of_huge_paths_are_not_retained(deployment: Deployment) -> None:
    pid = deployment.stack.process("bridge").pid
    before_bytes = read_peak_memory_bytes(pid)
    for number in range(150):
        path = f"/started/{number}{'x' * 900_000}"
        deployment.client.create(path)
        deployment.client.set(path, b"changed")
        deployment.client.delete(path)
        if number % 10 == 0:  # A backlog would also take memory, and its size depends on the machine.
            deployment.wait_for_history(f"/progress-{number}")
    deployment.wait_until_recorded("/finished")
    assert read_peak_memory_bytes(pid) - before_bytes < 100_000_000
    for url in ("/api/history?path=/&recursive=true&limit=1000", "/api/recording", "/api/events"):
        assert len(json.dumps(deployment.get(url))) < 200_000, url
