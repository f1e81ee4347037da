"""Run Zooscope as on a processor without AVX2, where importing DuckDB kills the process."""

import subprocess
from pathlib import Path

import pytest

from tests.support.cli import ZOOSCOPE, Client, serving
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.signed_in_user import SignedInUser

pytestmark = pytest.mark.ensemble

FATAL_MODULE = """
import os, resource, signal
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
os.kill(os.getpid(), signal.SIGILL)
"""


def test_serve_runs_without_the_history_and_names_the_cause(tmp_path: Path, ensemble: RunningEnsemble) -> None:
    (tmp_path / "duckdb.py").write_text(FATAL_MODULE)
    home = tmp_path / "home"
    client = Client(home, PYTHONPATH=str(tmp_path))

    def migrate() -> subprocess.CompletedProcess[str]:
        return subprocess.run([*ZOOSCOPE, "migrate"], env=client.environment, capture_output=True, text=True)

    assert migrate().returncode == 0  # Nothing has been recorded yet.
    with ensemble.client() as zk:
        zk.create("/app", b"current")
        zk.create("/secret")
    with serving(home, "--zookeeper", ensemble.hosts):
        client.wait_until_recording()

    with serving(home, "--zookeeper", ensemble.hosts, PYTHONPATH=str(tmp_path), ZOOSCOPE_HIDDEN="/secret") as serve:
        admin = SignedInUser(serve.link("Admin"))
        wait_for("the problem names the cause", lambda: "AVX2" in str(admin.get("/api/health")))
        assert client.text("get /app --raw") == "current"
        assert b"AVX2" in client.run("history /app").stderr
        erasures = [event for event in admin.get("/api/events")["events"] if event["kind"] == "records-erased"]
        assert ["remain on disk" in str(event) for event in erasures] == [True]
    assert "restarting" not in serve.output

    refusal = migrate()
    assert refusal.returncode == 2
    assert "AVX2" in refusal.stderr
