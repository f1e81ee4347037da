"""Commands that run Curator's caches."""

from __future__ import annotations

from pathlib import Path

from tests.support.curator import make_curator_command

PROGRAM = Path(__file__).with_name("Curator.java")
TIMEOUT_SECONDS = 150

CACHE_CLASSES = ("TreeCache", "CuratorCache")


def make_cache_commands(hosts: str) -> dict[str, list[str]]:
    """Map the name of each cache to its command. The result is empty if Curator is not installed."""
    commands_by_name = {
        f"Curator's {kind}": make_curator_command(PROGRAM, kind, hosts, str(TIMEOUT_SECONDS)) for kind in CACHE_CLASSES
    }
    return {name: command for name, command in commands_by_name.items() if command}
