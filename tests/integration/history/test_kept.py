"""What a dashboard of clusters that exist keeps from one run to the next: people, who is signed in, the audit log."""

from __future__ import annotations

import shutil
import signal
import socket
import stat
from pathlib import Path

import pytest

from tests.support.cli import Command, manage
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.signed_in_user import SignedInUser
from zkbridge.launcher.readiness import free_ports
from zkbridge.launcher.run_dir import read_start_time

pytestmark = pytest.mark.timeout(90 * TIMEOUT_SCALE)

NOWHERE = "127.0.0.1:1"
"""People are kept, whatever becomes of the cluster."""


def serve(home: Path, port: int, *options: str, terminal: bool = False) -> Command:
    command = Command(home, "serve", "--zookeeper", NOWHERE, *options, terminal=terminal, ZOOSCOPE_PORT=str(port))
    command.wait_until_ready()
    return command


def test_a_port_that_somebody_has_chosen_does_not_move(tmp_path: Path) -> None:
    """At another one, people and tokens would seem to be lost."""
    with socket.create_server(("127.0.0.1", 0)) as holder:
        port = holder.getsockname()[1]
        command = Command(tmp_path, "serve", "--zookeeper", NOWHERE, ZOOSCOPE_PORT=str(port))
        command.wait_for_output(f"Port {port} on 127.0.0.1 is in use")
        assert command.process.wait(30 * TIMEOUT_SCALE) == 2
    assert [entry.name for entry in tmp_path.iterdir()] == [".lock"]


@pytest.mark.thorough
def test_people_and_who_is_signed_in_outlive_the_run_however_it_ends(tmp_path: Path) -> None:
    """A run that follows a kill -9 ends what was left, and has its address. None changes the tree unless it is told
    to."""
    port, other = free_ports(2)
    first = serve(tmp_path, port)
    try:
        person = SignedInUser(first.link("Operator"))
        manage(tmp_path, "users", "add", "ann", "--role", "admin", stdin="a long sentence for ann\n")
        web = first.path.parent / f"kept-{port}/web"
        assert f"are stored in {web}." in first.output
        assert stat.S_IMODE(web.parent.stat().st_mode) == stat.S_IMODE(web.stat().st_mode) == 0o700
        assert first.finish(signal.SIGTERM) == 0
        assert sorted(entry.name for entry in tmp_path.iterdir()) == [".lock", f"kept-{port}"]
        assert "ann" in manage(tmp_path, "users", "list"), "it can be asked for while nothing runs"
    finally:
        first.destroy()
    second = serve(tmp_path, port)
    try:
        me = person.get("/api/me")
        assert me["role"] == "operator", "nobody was logged out"
        assert me["read_only"] and "znode.set" not in me["permissions"]
        assert "Read-only mode" in second.output
        path, left = second.path, second.running()
        second.kill()
        assert left.keys() == {"bridge", "web"} and all(read_start_time(pid) for pid in left.values())
        shutil.copytree(web.parent, tmp_path / f"kept-{other}")
        third = serve(tmp_path, port, "--allow-changes", terminal=True)
    finally:
        second.destroy()
    try:
        assert "Stopped 2 processes" in third.output and not any(read_start_time(pid) for pid in left.values())
        assert not path.exists() and "Read-only mode" not in third.output
        me = person.get("/api/me")
        assert me["role"] == "operator" and "ann" in manage(tmp_path, "users", "list")
        assert not me["read_only"] and "znode.set" in me["permissions"]
        assert f":{port}/" in manage(tmp_path, "links"), "one that runs is meant rather than one that is kept"
        left = third.running()
        third.hang_up()
        third.process.wait(5 * TIMEOUT_SCALE)
        assert not any(read_start_time(pid) for pid in left.values()), "a terminal that is closed ends it"
    finally:
        third.destroy()
