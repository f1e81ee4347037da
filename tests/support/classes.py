"""Makes the file of ZooKeeper's classes with which each server starts sooner: `CLASS_DATA_ARCHIVE`."""

from __future__ import annotations

import secrets
import subprocess
import tempfile
from pathlib import Path
from subprocess import DEVNULL
from urllib.request import urlopen

import msgspec

from tests.support.ensemble import RunningEnsemble, wait_for
from zkbridge.lab.java import find
from zkbridge.lab.servers import CLASS_DATA_ARCHIVE


def main() -> None:
    """Let Java write what one server of three has loaded, which first followed and then led, as those of a lab do. Java
    before 13 cannot do this, and writes nothing."""
    CLASS_DATA_ARCHIVE.unlink(missing_ok=True)
    part = CLASS_DATA_ARCHIVE.with_suffix(".part")  # Java crashes on half a file
    writing = ["-XX:+IgnoreUnrecognizedVMOptions", f"-XX:ArchiveClassesAtExit={part}"]
    with tempfile.TemporaryDirectory() as folder:
        ensemble = RunningEnsemble(Path(folder), 3)
        ensemble.plan = msgspec.structs.replace(ensemble.plan, password=secrets.token_hex())
        ensemble.plan.write()
        java, *arguments = ensemble.plan.command(2, find())
        try:
            ensemble.processes["2"] = subprocess.Popen([java, *writing, *arguments], stdout=DEVNULL, stderr=DEVNULL)
            wait_for("it runs", lambda: (ensemble.home("2") / "data/version-2").exists())
            ensemble.launch("3")
            wait_for("it follows", lambda: ensemble.mode("2") == "follower")
            ensemble.kill("3")
            ensemble.launch("1")
            wait_for("it leads", lambda: ensemble.mode("2") == "leader")
            ensemble.clear()
            for word in ("monitor", "connections", "dump"):
                urlopen(f"http://127.0.0.1:{ensemble.plan.ports[1].admin}/commands/{word}", timeout=20).close()
            ensemble.processes["2"].terminate()
            ensemble.processes["2"].wait(60)
        finally:
            ensemble.stop()
    if part.exists():
        part.rename(CLASS_DATA_ARCHIVE)


if __name__ == "__main__":
    main()
