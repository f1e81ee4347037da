"""Run ``serve`` and ``doctor`` beside measured servers, and observe them only as their users can."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Iterator
from typing import Any

from tests.support.api_client import ApiClient
from tests.support.cli import Client, Command
from tests.support.measured_ensemble import MeasuredEnsemble
from tests.support.polling import wait_for

# Long enough for the delays after which Zooscope returns to a server that it had to leave.
RECOVERY_TIMEOUT_SECONDS = 180.0


class Zooscope:
    def __init__(self, ensemble: MeasuredEnsemble, command: Command) -> None:
        self._ensemble = ensemble
        self.links = {"admin": command.link("Admin")}
        self.origin = self.links["admin"].partition("/login/link/")[0]
        self.api = ApiClient(self, "admin")
        self.cli = Client(command.home)

    def read_state(self) -> str:
        return str(self.api.get("/api/overview")["cluster"]["connection"])

    def add_rule(self, name: str, **rule: object) -> None:
        response = self.api.post("/api/alerts/rules", {"name": name, "rule": rule})
        assert name in self.api.get("/api/alerts")["rules"], response

    def list_events(self, kind: str) -> list[str]:
        return [event["message"] for event in self.api.get("/api/events", kind=kind)["events"]]

    def list_changes(self, path: str) -> list[dict[str, Any]]:
        return list(self.cli.json(f"history {path}"))

    def has_history_gap(self) -> bool:
        """Return whether the history has a gap other than the time before it began."""
        return any(change["kind"] == "gap" and change["from"] for change in self.list_changes("/"))

    def wait_for(self, description: str, condition: Callable[[], object]) -> None:
        def check() -> object:
            self._ensemble.assert_alive()
            return condition()

        wait_for(description, check, RECOVERY_TIMEOUT_SECONDS, interval_seconds=0.5, explain=self.read_state)

    def wait_until_current(self) -> None:
        self.wait_for("the tree is current", lambda: self.read_state() in ("live", "on-demand"))

    def wait_until_recorded(self, path: str, data: bytes) -> None:
        self.wait_for("the history has the value", lambda: self.cli.run(f"get {path} --raw --at 0s").stdout == data)

    def run_job(self, operation: str, **body: object) -> dict[str, Any]:
        job = self.api.wait_for_job(self.api.post(f"/api/jobs/{operation}", body), RECOVERY_TIMEOUT_SECONDS)
        assert job["state"] == "done", job
        return job


@contextlib.contextmanager
def serving(ensemble: MeasuredEnsemble, *options: str, **environment: Any) -> Iterator[Zooscope]:
    """Yield once the tree is current. The log is kept beside those of the servers."""
    directory = ensemble.plan.directory
    arguments = ("serve", "--zookeeper", ensemble.linked_hosts, "--allow-changes", *options)
    command = Command(directory / "home", *arguments, **environment)
    try:
        with ensemble.unharmed_by("start"):
            command.wait_until_ready()
            zooscope = Zooscope(ensemble, command)
            zooscope.wait_until_current()
        yield zooscope
    finally:
        command.destroy()
        (directory / "zooscope.log").write_text(command.output)


def run_doctor(ensemble: MeasuredEnsemble, options: str = "") -> None:
    with ensemble.unharmed_by("doctor with both scans"):
        line = f"doctor --zookeeper {ensemble.linked_hosts} --scan-acls --compare-replicas --format json {options}"
        result = Client(ensemble.plan.directory / "doctor").run(line)
        assert result.returncode in (0, 1), result  # A busy machine can cause real problems.
        report = json.loads(result.stdout)
        assert "world-writable" in [advice["check"] for advice in report["advice"]]
        assert "replica-divergence" in [passed["check"] for passed in report["passed"]], result.stdout
