"""The files in docs/deploy, as far as one machine can try them: systemd's own check, the schemas of Kubernetes, and the
steps of the container file, run as Kubernetes would run them."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import kubernetes_validate
import pytest
import yaml

from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.signed_in_user import SignedInUser
from zkbridge.launcher.readiness import free_ports

ROOT = Path(__file__).parents[3]
DEPLOY = ROOT / "docs/deploy"
MANIFESTS: list[dict[str, Any]] = [*yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text())]


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="systemd is not installed")
def test_systemd_understands_the_units(tmp_path: Path) -> None:
    for unit, name in (("zooscope-web@", "zooscope-web@8000"), ("zooscope-bridge@", "zooscope-bridge@prod")):
        text = (DEPLOY / f"{unit}.service").read_text()
        (tmp_path / f"{name}.service").write_text(text.replace("/opt/zooscope/bin/zooscope", sys.executable))
        command = ["systemd-analyze", "verify", "--man=no", str(tmp_path / f"{name}.service")]
        done = subprocess.run(command, capture_output=True, text=True)
        assert (done.returncode, [line for line in done.stderr.splitlines() if str(tmp_path) in line]) == (0, [])


@pytest.mark.parametrize("manifest", MANIFESTS, ids=lambda manifest: manifest["kind"])
def test_kubernetes_accepts_the_manifests(manifest: dict[str, Any]) -> None:
    kubernetes_validate.validate(manifest, kubernetes_validate.latest_version(), strict=True)


@pytest.fixture
def folder() -> Iterator[Path]:
    """One that every user can open."""
    with tempfile.TemporaryDirectory(prefix="zs") as made:
        Path(made).chmod(0o755)
        yield Path(made)


@pytest.mark.ensemble
@pytest.mark.thorough
@pytest.mark.timeout(600 * TIMEOUT_SCALE)
@pytest.mark.skipif(os.getuid() != 0 or sys.platform != "linux", reason="only root can become another user")
def test_the_container_needs_to_write_only_its_volume(folder: Path, ensemble: RunningEnsemble) -> None:
    source, python, volume, (port,) = folder / "source", folder / "python", folder / "data", free_ports(1)
    subprocess.run(["make", "wheel", f"WHEELS={source}/dist"], cwd=ROOT, check=True)
    shutil.copy(ROOT / ".constraints.txt", source)
    subprocess.run([sys.executable, "-m", "venv", python], check=True)
    file = (DEPLOY / "Containerfile").read_text().replace("\\\n", "")
    (install,) = re.findall(r"RUN --mount\S+ +(pip .*)", file)
    path = {"PATH": f"{python}/bin:{os.environ['PATH']}"}
    subprocess.run(install.replace("/source", str(source)), shell=True, check=True, env={**os.environ, **path})
    (variables,) = re.findall(r"ENV (.*)", file)

    configuration, secret, *_, deployment = MANIFESTS[:4]
    (folder / "etc").mkdir()
    described = configuration["data"]["zooscope.toml"].replace("zookeeper:2181", ensemble.hosts)
    (folder / "etc/zooscope.toml").write_text(described)
    volume.mkdir()
    os.chown(volume, 65534, 65534)
    pod, origin = deployment["spec"]["template"]["spec"], f"http://127.0.0.1:{port}"

    def here(text: str) -> str:
        if text in ("0.0.0.0", "8000"):
            return "127.0.0.1" if text == "0.0.0.0" else str(port)
        moved = text.replace("/data", str(volume)).replace("/etc/zooscope", str(folder / "etc"))
        return moved.replace("https://zoo.example", origin)

    def command(container: dict[str, Any], *arguments: str) -> tuple[list[str], dict[str, str]]:
        """In which every file but those of the volume is read-only. The one right that is left is to read everything,
        because this machine's Python can be in a folder of root's."""
        locked = f"mount --bind {volume} {volume} && mount -o remount,ro,bind / && cd / && exec setpriv "
        locked += "--reuid 65534 --regid 65534 --clear-groups --no-new-privs --bounding-set -all,+dac_read_search "
        locked += '--inh-caps -all,+dac_read_search --ambient-caps -all,+dac_read_search "$@"'
        environment = dict(pair.split("=") for pair in variables.split())
        environment |= {one["name"]: one["value"] for one in container["env"]}
        environment |= secret["stringData"] if "envFrom" in container else {}
        zooscope = [str(python / "bin/zooscope"), *(arguments or container["args"])]
        program = ["unshare", "--mount", "sh", "-c", locked, "sh", *map(here, zooscope)]
        return program, {**path, **{name: here(value) for name, value in environment.items()}}

    program, environment = command(pod["initContainers"][0])
    subprocess.run(program, env=environment, check=True)
    with ExitStack() as ends:
        for container in pod["containers"]:
            program, environment = command(container)
            process = subprocess.Popen(program, env=environment)
            ends.callback(process.wait, 20 * TIMEOUT_SCALE)
            ends.callback(process.terminate)

        def ready() -> bool:
            try:
                with urlopen(f"{origin}/readyz", timeout=10 * TIMEOUT_SCALE) as answer:
                    return bool(json.load(answer)["bridges"] == {"prod": "up"})
            except OSError:
                return False

        wait_for("the web process is ready and hears the bridge", ready, 60)
        program, environment = command(pod["containers"][1], "links")
        links = subprocess.run(program, env=environment, check=True, capture_output=True, text=True).stdout
        person = SignedInUser(json.loads(links.splitlines()[0])["operator"])
        assert person.get("/api/children?path=/")["children"] == ["zookeeper"]
