"""Starts the programs of a system, and ends them with all that they started."""

from __future__ import annotations

import contextlib
import importlib.util
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from tests.support.ensemble import RunningEnsemble, wait_for


def program(name: str, package: str) -> str:
    """Its path; the test fails, and says what to install, where it is missing."""
    found = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if found is None:
        pytest.fail(f"{name} is not installed; on Debian: apt-get install {package}", pytrace=False)
    return found


def package(name: str) -> Path:
    """The folder of a Python package that brings a system's jars; the test fails where it is missing."""
    found = importlib.util.find_spec(name)
    if found is None or not found.submodule_search_locations:
        pytest.fail(f"The Python package {name} is not installed", pytrace=False)
    return Path(found.submodule_search_locations[0])


class Programs:
    """Each runs in a folder of its own. That is how its children are found, which may have left its process group. All
    are killed in the end.

    ``user``: whom they run as, where that is not us.
    """

    def __init__(self, user: str | None = None) -> None:
        self.folder, self._user = Path(tempfile.mkdtemp(prefix="zs")), user
        self._holders: dict[str, str] = {}
        self._started: dict[str, subprocess.Popen[bytes]] = {}
        self._own(self.folder)

    def home(self, name: str) -> Path:
        home = self.folder / name
        home.mkdir(exist_ok=True)
        return home

    def start(self, name: str, *command: str, **environment: str) -> None:
        home = self.home(name)
        self._own(home, *home.rglob("*"))
        with (self.folder / f"{name}.log").open("ab") as log:
            self._started[name] = subprocess.Popen(
                command,
                cwd=home,
                env=os.environ | environment,
                user=self._user,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def kill(self, name: str) -> None:
        """kill -9 of the program and its children."""
        wait_for(f"{name} has ended", lambda: not _kill(self.home(name)))
        self._started[name].wait()

    def stop(self, name: str) -> None:
        """Send SIGTERM, and wait until the program has exited."""
        self._started[name].terminate()
        wait_for(f"{name} has exited", lambda: self._started[name].poll() is not None)

    def holder(self, session: str, ensemble: RunningEnsemble) -> str:
        """The program that has a session, or had it when it was first asked for; '' for none."""
        # Servers list the port that each session comes from.
        found = re.search(rf"^ /[\d.]+:(\d+)\[.*\bsid={session}\b", ensemble.four_letter_word("cons"), re.MULTILINE)
        if found and session not in self._holders:
            for process in _running(self.folder):
                if int(found[1]) in {one.laddr.port for one in process.net_connections("tcp")}:
                    self._holders[session] = Path(process.cwd()).relative_to(self.folder).parts[0]
        return self._holders.get(session, "")

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def __enter__(self) -> Programs:
        return self

    def __exit__(self, *exception: object) -> None:
        wait_for("all have ended", lambda: not _kill(self.folder))
        for process in self._started.values():
            process.wait()
        shutil.rmtree(self.folder)

    def _own(self, *paths: Path) -> None:
        if self._user is not None:
            for path in paths:
                shutil.chown(path, self._user)


def _running(folder: Path) -> Iterator[psutil.Process]:
    for process in psutil.process_iter(["cwd", "status"]):
        where = process.info["cwd"]  # None of processes of others
        if where and Path(where).is_relative_to(folder) and process.info["status"] != psutil.STATUS_ZOMBIE:
            yield process


def _kill(folder: Path) -> int:
    """How many ran there until now."""
    running = list(_running(folder))
    for process in running:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.kill()
    return len(running)
