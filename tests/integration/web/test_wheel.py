"""The wheel holds all that runs: in an environment with nothing else, beside somebody's own Django project."""

from __future__ import annotations

import signal
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.signed_in_user import SignedInUser
from zkbridge.launcher.readiness import free_ports

ROOT = Path(__file__).parents[3]


def files(folder: Path) -> list[Path]:
    return sorted(path for path in folder.rglob("*") if "__pycache__" not in path.parts)


@pytest.mark.ensemble
@pytest.mark.thorough
@pytest.mark.timeout(300 * TIMEOUT_SCALE)
def test_an_installed_demo_needs_no_checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:

    def run(*command: object) -> None:
        subprocess.run([*map(str, command)], cwd=ROOT, check=True, stdin=subprocess.DEVNULL)

    run("make", "wheel", f"WHEELS={tmp_path}")
    (wheel,) = tmp_path.glob("*.whl")
    environment = tmp_path / "environment"
    run(sys.executable, "-m", "venv", "--without-pip", environment)
    pip = (sys.executable, "-m", "pip", "--python", environment / "bin/python", "--disable-pip-version-check")
    run(*pip, "install", "--quiet", "--no-compile", "--constraint", ".constraints.txt", wheel)
    (packages,) = environment.glob("lib/python*/site-packages")
    assert not (packages / "dashboard").exists() and not (packages / "zkbridge").exists(), "others have such names"
    installed = files(packages / "zooscope")
    version = subprocess.check_output([environment / "bin/zooscope", "--version"], text=True).strip()
    commit = subprocess.check_output(["git", "log", "-1", "--format=%h"], cwd=ROOT, text=True).strip()
    assert version.endswith(f".{commit}") and f"zooscope-{version}-" in wheel.name, "pip replaces one of another commit"

    project = tmp_path / "project"
    (project / "dashboard").mkdir(parents=True)
    (project / "dashboard/__init__.py").write_text("raise RuntimeError('This is not of Zooscope.')\n")
    monkeypatch.chdir(project)
    demo = Command(
        tmp_path / "data/zooscope",
        "demo",
        program=[str(environment / "bin/zooscope")],
        ZOOSCOPE_HOME="",
        XDG_DATA_HOME=str(tmp_path / "data"),
        DJANGO_SETTINGS_MODULE="project.settings",
        PYTHONPATH=str(project),
        ZOOSCOPE_PORT=str(free_ports(1)[0]),
        ZOOSCOPE_SERVERS="1",
        ZOOSCOPE_NODES="1",
    )
    try:
        demo.wait_until_ready()
        person = SignedInUser(demo.link("Operator"))
        assert person.get("/api/me")["role"] == "operator"
        for path in ("/static/mark.svg", "/static/swagger/swagger-ui-bundle.js", "/static/api_docs.json"):
            with urllib.request.urlopen(person.origin + path) as response:
                assert response.status == 200
        assert demo.finish(signal.SIGINT) == 0
    finally:
        demo.destroy()
    assert files(packages / "zooscope") == installed, "data is kept where the system has it"
