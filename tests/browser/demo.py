"""A running demo, started as people start it."""

from __future__ import annotations

import signal
from contextlib import AbstractContextManager
from pathlib import Path

import psutil
from kazoo.client import KazooClient

from tests.support.commands import Command, manage
from tests.support.ensemble import Running, connected
from zkbridge.lab import description
from zkbridge.launcher.readiness import free_ports


class Demo(Running):
    """``manage.py demo`` with its run directory under ``home``. Its pages are below a path, so that no address can do
    without."""

    def __init__(self, home: Path, nodes: int) -> None:
        self.home, self.nodes = home, nodes
        self.base = self.operator = self.viewer = ""

    def start(self) -> None:
        """Start it, and wait for the links that it prints."""
        (port,) = free_ports(1)
        self.base = f"http://127.0.0.1:{port}/zooscope"
        self._command = Command(
            self.home, "demo", ZOOSCOPE_PORT=str(port), ZOOSCOPE_NODES=str(self.nodes), ZOOSCOPE_URL=self.base
        )
        self._command.wait_until_ready()
        self.operator, self.viewer = self._command.link("Operator"), self._command.link("Viewers")

    def stop(self) -> None:
        """End it as Ctrl-C does. Nothing is left, even if this fails."""
        try:
            self._command.finish(signal.SIGINT, 15)
        finally:
            self._command.destroy()

    def manage(self, *arguments: str, typed: str = "") -> str:
        """The output of another command for the same Zooscope."""
        return manage(self.home, *arguments, typed=typed)

    @property
    def run(self) -> Path:
        """Its run directory."""
        return self._command.path

    @property
    def lab(self) -> description.LabDescription:
        return description.read(self.run)

    def zookeeper(self) -> AbstractContextManager[KazooClient]:
        return connected(self.lab.hosts)

    def process(self, name: str) -> psutil.Process:
        """A process that the demo has started: 'bridge', 'web', 'node-1', 'server-1' …"""
        return psutil.Process(self._command.running()[name])

    def runs(self, name: str) -> bool:
        """Whether `process` has this one."""
        return name in self._command.running()
