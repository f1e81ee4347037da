"""Tests of the "Test my client" scenario with a correct and an incorrect client."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient

pytestmark = pytest.mark.timeout(240 * TIMEOUT_SCALE)


@contextmanager
def run_student_client(address: str, strategy: str) -> Iterator[None]:
    """Run a client from `tests.support.students`. Each strategy uses a separate election path."""
    command = [sys.executable, "-m", "tests.support.students", strategy, address, f"/own/{strategy}", ""]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None and process.stdout.readline() == b"joined\n"
        try:
            yield
        finally:
            process.kill()


async def run_scenario(operator: SignedInUser) -> dict[str, Any]:
    """Run the "Test my client" scenario, wait until it ends, and return its result."""
    async with LiveClient(operator, "scenario") as browser:  # type: ignore[arg-type]
        status, response = operator.post("/api/scenarios/my-client/run", {})
        assert status < 300, response

        def has_ended() -> bool:
            run = browser.values.get("scenario", {}).get("current", {})
            return run.get("run") == response["run"] and "ended_at" in run

        await browser.until("the scenario has finished", has_ended, 150)
        run: dict[str, Any] = browser.values["scenario"]["current"]
        return run


@pytest.mark.thorough
async def test_correct_client_passes_and_client_with_herd_effect_fails(demo: Command, operator: SignedInUser) -> None:
    def read_tracing() -> dict[str, Any]:
        return operator.get("/api/tracing")

    def has_joined(group: str) -> bool:
        return any(
            traced.get("group") == group and not traced.get("disconnected_at") for traced in read_tracing()["clients"]
        )

    address = read_tracing()["address"]
    assert f"{address}  (traced" in demo.output
    with run_student_client(address, "chain"):
        wait_for("the client is traced", lambda: has_joined("/own/chain"))
        run = await run_scenario(operator)
        assert run["state"] == "passed", [run["message"], *run.get("checks", [])]
        assert run["group"] == "/own/chain", "the run must select the client's election for the diagram"
        assert "lowest sequence number" in run["steps"][-2]["result"]
    with run_student_client(address, "herd"):
        wait_for("the client is traced", lambda: has_joined("/own/herd"))
        run = await run_scenario(operator)
    actual_values = {check["description"]: check["actual"] for check in run["checks"]}
    assert run["state"] == "failed"
    assert actual_values["When an unrelated candidate left"] == "was notified", actual_values
