"""`Test my client` in a demo: a right client passes, and of a wrong one it says what it did."""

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

NODES = 1


@contextmanager
def client(address: str, kind: str) -> Iterator[None]:
    """Such a client in an election of its own, which starts again when its session has ended."""
    command = [sys.executable, "-m", "tests.support.students", kind, address, f"/own/{kind}", ""]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None and process.stdout.readline() == b"joined\n"
        try:
            yield
        finally:
            process.kill()


async def played(operator: SignedInUser) -> dict[str, Any]:
    """The run after its end."""
    async with LiveClient(operator, "scenario") as page:  # type: ignore[arg-type]
        status, told = operator.post("/api/scenarios/my-client/run", {})
        assert status < 300, told

        def ended() -> bool:
            play = page.values.get("scenario", {}).get("current", {})
            return bool(play.get("ended_at"))

        await page.until("it has ended", ended, 150)
        play: dict[str, Any] = page.values["scenario"]["current"]
        return play


async def test_a_right_client_passes_and_a_wrong_one_is_told_what_it_did(demo: Command, operator: SignedInUser) -> None:
    def lens() -> dict[str, Any]:
        return operator.get("/api/tracing")

    def joined(group: str) -> bool:
        return any(one.get("group") == group and not one.get("disconnected_at") for one in lens()["clients"])

    address = lens()["address"]
    assert f"{address}  (traced on the Lab page" in demo.output
    with client(address, "chain"):
        wait_for("it is known", lambda: joined("/own/chain"))
        play = await played(operator)
        assert play["state"] == "passed", [play["message"], *play.get("checks", [])]
        assert play["group"] == "/own/chain", "the figure shows this election"
        assert play["steps"][-2]["result"].endswith(" has the lowest sequence number, so it leads.")
    with client(address, "herd"):
        wait_for("it is known", lambda: joined("/own/herd"))
        play = await played(operator)
    found = {fact["description"]: fact["actual"] for fact in play["checks"]}
    assert play["state"] == "failed"
    assert found["When an unrelated candidate left"] == "was notified", found
