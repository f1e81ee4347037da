"""A slow startup step says what it awaits, and a hopeless one fails at once."""

import asyncio
import io
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from zkbridge.launcher import run_dir
from zkbridge.launcher.serve import Serve
from zkbridge.launcher.site import Commands, StartupError, listen
from zkbridge.launcher.supervisor import Program, Supervisor
from zkbridge.launcher.terminal import Terminal


@pytest.fixture
def output() -> io.StringIO:
    return io.StringIO()


@pytest.fixture
async def site(tmp_path: Path, output: io.StringIO) -> AsyncIterator[Serve]:
    supervisor = Supervisor(run_dir.create(tmp_path, "test")[0])
    await supervisor.start()
    address = listen("127.0.0.1", 0, Terminal(io.StringIO()))
    with address.listener:
        yield Serve(supervisor, Commands((), (), ()), address, (), Terminal(output))
    await supervisor.stop()
    supervisor.run_dir.remove()


async def is_never_ready() -> bool:
    return False


@pytest.mark.usefixtures("virtual_time")
async def test_slow_step_names_its_subject_and_ends_after_ten_minutes(site: Serve, output: io.StringIO) -> None:
    loop = asyncio.get_running_loop()
    ready_at = loop.time() + 590

    async def is_ready() -> bool:
        await asyncio.sleep(5)
        return loop.time() >= ready_at

    await site.wait_for("web", is_ready, "the subject")
    assert output.getvalue().count("the subject") == 10
    ready_at = loop.time() + 610
    with pytest.raises(StartupError, match="the subject"):
        await site.wait_for("web", is_ready, "the subject")


async def test_step_fails_as_soon_as_its_process_has_exited(site: Serve) -> None:
    command = [sys.executable, "-c", "raise SystemExit('no heap')"]
    site.supervisor.launch(Program("server-1", "server", command, site.run_dir.logs / "server-1.log"))
    with pytest.raises(StartupError, match="no heap"):
        await site.wait_for("server-1", is_never_ready)


async def test_helper_finds_a_ca_file_with_a_relative_name(
    site: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", "ca.pem")
    assert site._build_helper("web", []).env["SSL_CERT_FILE"] == str(tmp_path / "ca.pem")
