"""Test ``zooscope doctor`` by running it in a subprocess against real servers."""

from __future__ import annotations

import json
import os
import secrets
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.conftest import Factory
from tests.support.cli import CHECKOUT
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.secured_server import secured_server
from tests.zookeeper.certificates import CertificateAuthority
from zkbridge.launcher.readiness import free_ports

pytestmark = pytest.mark.thorough

PASSWORD = secrets.token_hex(8)


def build_environment(**variables: str) -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith("ZOOSCOPE_")} | variables


def run_doctor(*arguments: str, cwd: Path | None = None, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [*CHECKOUT, "doctor", *arguments],
        capture_output=True,
        text=True,
        timeout=120 * TIMEOUT_SCALE,
        cwd=cwd,
        env=build_environment(**variables),
        check=False,
    )


def assert_cannot_run(result: subprocess.CompletedProcess[str], message: str) -> None:
    assert (result.returncode, result.stdout) == (2, ""), result.stderr
    assert message in result.stderr
    assert "Traceback" not in result.stderr and "retrying" not in result.stderr


@pytest.fixture(scope="module")
def srvr_only_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningEnsemble]:
    settings = {"4lw.commands.whitelist": "srvr", "admin.enableServer": "false"}
    with RunningEnsemble(tmp_path_factory.mktemp("ensemble"), 1, 256, **settings) as running:
        yield running


@pytest.fixture
def server(srvr_only_server: RunningEnsemble) -> RunningEnsemble:
    srvr_only_server.clear()
    return srvr_only_server


def test_default_server_passes_and_nothing_is_written(server: RunningEnsemble, tmp_path: Path) -> None:
    with server.client() as client:
        client.create("/app", b"data")
        before = [client.exists(path) for path in ("/", "/app", "/zookeeper")]
        result = run_doctor(
            *("--zookeeper", server.hosts, "--format", "json", "--scan-acls", "--compare-replicas"),
            cwd=tmp_path,
            **dict.fromkeys(("HOME", "TMPDIR", "ZOOSCOPE_HOME"), str(tmp_path)),
            ZOOSCOPE_HISTORY_DIR=str(tmp_path / "history"),
            DATABASE_URL="mysql://of-another-program",
        )
        assert [client.exists(path) for path in ("/", "/app", "/zookeeper")] == before
    assert result.returncode == 0, result.stdout + result.stderr
    assert not list(tmp_path.iterdir())
    report = json.loads(result.stdout)
    assert all({"check", "severity", "subject", "message"} <= finding.keys() for finding in report["findings"])
    assert ("world-writable", "/app") in [(finding["check"], finding["subject"]) for finding in report["findings"]]
    assert "replica-divergence" in [skipped["check"] for skipped in report["skipped"]]


def test_critical_finding_fails_the_run_even_if_only_srvr_is_whitelisted(server: RunningEnsemble) -> None:
    with server.client() as client:
        client.create("/large", bytes(1_040_000))
    result = run_doctor("--zookeeper", server.hosts, "--format", "json")
    assert result.returncode == 1, result.stderr
    finding = json.loads(result.stdout)["findings"][0]
    assert (finding["check"], finding["severity"], finding["subject"]) == ("znode-data-size", "critical", "/large")
    assert run_doctor("--zookeeper", server.hosts, "--jute-maxbuffer", "4000000").returncode == 0


def test_ascii_encoding_and_closed_stdout_do_not_change_the_exit_status(server: RunningEnsemble) -> None:
    with server.client() as client:
        client.create("/größe", bytes(900_000))
    command = [*CHECKOUT, "doctor", "--zookeeper", server.hosts]
    environment = build_environment(PYTHONIOENCODING="ascii")
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None and process.stderr is not None
        process.stdout.close()
        assert b"Traceback" not in process.stderr.read()
    assert process.returncode == 0


def test_fail_on_option_makes_warnings_fail_the_run(server: RunningEnsemble) -> None:
    result = run_doctor("--zookeeper", server.hosts, "--scan-acls", "--fail-on", "warning")
    assert result.returncode == 1, result.stderr
    assert "WARNING: World-writable znodes" in result.stdout


def test_unreadable_root_is_an_error_unless_the_credentials_are_right(server: RunningEnsemble) -> None:
    with server.client() as client:
        client.create("/private", acl=BOB_ONLY_ACL)
    hosts = f"{server.hosts}/private"
    assert_cannot_run(run_doctor("--zookeeper", hosts, ZOOSCOPE_DIGEST="bob:wrong"), "does not allow Zooscope to read")
    assert run_doctor("--zookeeper", hosts, ZOOSCOPE_DIGEST=BOB_CREDENTIALS).returncode == 0


def test_missing_chroot_is_an_error(server: RunningEnsemble) -> None:
    assert_cannot_run(run_doctor("--zookeeper", f"{server.hosts}/typo"), "The chroot /typo does not exist.")


def test_unreachable_server_is_an_error() -> None:
    (port,) = free_ports(1)
    assert_cannot_run(run_doctor("--zookeeper", f"127.0.0.1:{port}", "--format", "json"), "connection refused")


@pytest.mark.parametrize(
    ("arguments", "variables", "message"),
    [
        ((), {}, "No cluster specified"),
        (("--zookeeper", "zk", "--fail-on", "fatal"), {}, "invalid choice"),
        (("--zookeeper", "zk"), {"ZOOSCOPE_HIDEN": "/a"}, "Did you mean ZOOSCOPE_HIDDEN?"),
    ],
)
def test_invalid_usage_is_an_error(arguments: tuple[str, ...], variables: dict[str, str], message: str) -> None:
    assert_cannot_run(run_doctor(*arguments, cwd=None, **variables), message)


def test_lost_server_is_a_finding_and_lost_quorum_is_an_error(make_ensemble: Factory) -> None:
    ensemble = make_ensemble(3)
    leader = ensemble.leader()
    first, second = (server for server in "123" if server != leader)
    ensemble.kill(first)
    result = run_doctor("--zookeeper", ensemble.hosts, "--compare-replicas", COLUMNS="100")
    assert result.returncode == 0, result.stdout + result.stderr
    print(result.stdout)
    assert f"Server {first} was not compared" in result.stdout
    assert "WARNING: Fault tolerance" in result.stdout

    ensemble.kill(second)
    wait_for("the quorum is lost", lambda: not ensemble.mode(leader))
    assert_cannot_run(run_doctor("--zookeeper", ensemble.hosts), "no quorum")


def test_tls_and_sasl_settings_are_used(tmp_path: Path) -> None:
    authority = CertificateAuthority(tmp_path / "ca")
    certificate, key = authority.issue("doctor")
    variables = {
        "ZOOSCOPE_TLS_CA": str(authority.ca),
        "ZOOSCOPE_TLS_CERTIFICATE": str(certificate),
        "ZOOSCOPE_TLS_KEY": str(key),
        "ZOOSCOPE_SASL_MECHANISM": "DIGEST-MD5",
        "ZOOSCOPE_SASL_USER": "zooscope",
    }
    with secured_server(tmp_path, authority, password=PASSWORD, requires_sasl=True) as server:
        arguments = ("--zookeeper", f"127.0.0.1:{server.secure_port}", "--scan-acls", "--compare-replicas")
        accepted = run_doctor(*arguments, cwd=None, ZOOSCOPE_SASL_PASSWORD=PASSWORD, **variables)
        rejected = run_doctor(*arguments, cwd=None, ZOOSCOPE_SASL_PASSWORD=f"not {PASSWORD}", **variables)
    # --compare-replicas opens a separate session. If that session had failed to connect, the output would report an
    # unavailable server instead of this message.
    assert "There is only one server." in accepted.stdout, accepted.stdout + accepted.stderr
    assert_cannot_run(rejected, "credentials")


def test_ctrl_c_ends_the_run() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent_server:
        silent_server.settimeout(30 * TIMEOUT_SCALE)
        command = [*CHECKOUT, "doctor", "--zookeeper", f"127.0.0.1:{silent_server.getsockname()[1]}"]
        process = subprocess.Popen(
            command,
            env=build_environment(),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            # Restore the default SIGINT handler, because shells ignore SIGINT in background jobs.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
        )
        with process, silent_server.accept()[0]:
            process.send_signal(signal.SIGINT)
            assert process.communicate(timeout=30 * TIMEOUT_SCALE) == (b"", b"")
    assert process.returncode == 130
