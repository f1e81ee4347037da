"""What a site's processes read of its clusters, and which of them gets which secret."""

from __future__ import annotations

import json
import os
import stat
import sys
from pathlib import Path

import pytest

from dashboard.core import clusters
from zkbridge.launcher import run_dir
from zkbridge.launcher.process_log import ProcessLogWriter
from zkbridge.launcher.site import plan_bridges, write_config
from zkbridge.launcher.supervisor import ExitStatus, Program, Supervisor
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.clusters import Cluster, Sasl, Tls, Webhook

ONE = Cluster(
    "a", "zk1", "A", digest_env="DIGEST", tls=Tls("/ca"), allow_changes=True, protected=("/h",), preview_bytes=64
)
TWO = Cluster(
    "b",
    "zk2",
    "B",
    sasl=Sasl("DIGEST-MD5", "u", password_env="PASSWORD"),  # noqa: S106
    webhook=Webhook(url_env="HOOK"),
    history_dir="/kept",
    alerts={"slow": Rule("latency", "info", for_seconds=3, above=5), "none": Rule("no-quorum")},
)


def test_it_is_read_as_it_was_written_by_its_owner_alone(tmp_path: Path) -> None:
    both = plan_bridges((ONE, TWO), Path("/run"))
    path = write_config(tmp_path, both)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600 and list(tmp_path.iterdir()) == [path]
    assert clusters.read_config_file(path) == tuple(one.cluster for one in both)
    assert set(json.loads(path.read_text())) == {"clusters"}


def test_names_sockets_and_secrets() -> None:
    (alone,) = plan_bridges((ONE,), Path("/run"))
    assert (alone.program, alone.cluster.socket, alone.secrets) == ("bridge", "/run/bridge.sock", ("DIGEST",))
    one, two = plan_bridges((ONE, TWO), Path("/run"))
    assert (one.program, one.cluster.socket) == ("bridge-a", "/run/bridge-1.sock")
    assert (two.program, two.cluster.socket, two.secrets) == ("bridge-b", "/run/bridge-2.sock", ("PASSWORD", "HOOK"))


async def test_a_program_does_not_get_the_secrets_of_others(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("THEIRS", "hidden")
    monkeypatch.setenv("OURS", "shown")
    show = "import os; print(sorted(os.environ))"
    program = Program("p", "helper", [sys.executable, "-c", show], tmp_path / "log", {"OWN": "1"}, ("THEIRS",))
    run, _ = run_dir.create(tmp_path, "test")
    supervisor = Supervisor(run, ProcessLogWriter(run.path / "records.jsonl"))
    await supervisor.start()
    supervisor.launch(program)
    assert await supervisor.wait_for_exit("p") == ExitStatus("p", code=0)
    await supervisor.stop()
    run.remove()
    seen = (tmp_path / "log").read_text()
    assert "'OWN'" in seen and "'OURS'" in seen and "THEIRS" not in seen and "THEIRS" in os.environ
