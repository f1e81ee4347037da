"""A `zooscope trace`, and somebody who asks it what clients do."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.support.cli import Command
from tests.support.ensemble import wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.students import Student


class Lens:
    def __init__(self, command: Command) -> None:
        self.person = SignedInUser(command.link("Viewers"))
        self.address = str(self.ask()["address"])

    def ask(self) -> dict[str, Any]:
        return self.person.get("/api/tracing")

    def client(self, session: str) -> dict[str, Any]:
        return next((one for one in self.ask()["clients"] if one["session"] == session), {"verdict": "", "message": ""})

    def says(self, one: Student, verdict: str, words: str) -> None:
        told: dict[str, Any] = {}

        def said() -> bool:
            told.update(self.client(one.session))
            return told["verdict"] == verdict and words in told["message"]

        try:
            wait_for(f"it is {verdict}: {words}", said)
        except AssertionError as late:
            late.add_note(str(told))
            raise


@contextmanager
def running(home: Path, hosts: str) -> Iterator[Lens]:
    command = Command(home, "trace", "--zookeeper", hosts, "--trace-port", "18700")
    try:
        command.wait_until_ready()
        assert "'ip:' ACLs and maxClientCnxns" in command.output
        wait_for("the bridge is told", lambda: SignedInUser(command.link("Viewers")).get("/api/tracing")["address"])
        yield Lens(command)
    finally:
        command.destroy()
