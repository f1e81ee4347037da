"""Commands that run Curator's caches. They need a JDK and Debian's libcurator-recipes-java."""

from __future__ import annotations

import shutil
from pathlib import Path

from zkbridge.lab.java import find

JAR_DIRECTORY = Path("/usr/share/java")
PROGRAM = Path(__file__).with_name("Curator.java")
TIMEOUT_SECONDS = 150

CACHE_CLASSES = ("TreeCache", "CuratorCache")


def make_curator_command(program: Path, *arguments: str) -> list[str]:
    """Return the command that runs a Java program with Curator on the classpath.

    Return an empty list if Curator or the JDK is not installed.
    """
    jars = [
        JAR_DIRECTORY / f"{name}.jar" for name in ("curator-recipes", "curator-framework", "curator-client", "guava")
    ]
    if not all(jar.exists() for jar in jars) or shutil.which("javac") is None:
        return []
    java = find()
    classpath = ":".join([java.classpath, *map(str, jars)])
    return [java.java, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classpath, str(program), *arguments]


def make_cache_commands(hosts: str) -> dict[str, list[str]]:
    """Map the name of each cache to its command. The result is empty if Curator is not installed."""
    commands_by_name = {
        f"Curator's {kind}": make_curator_command(PROGRAM, kind, hosts, str(TIMEOUT_SECONDS)) for kind in CACHE_CLASSES
    }
    return {name: command for name, command in commands_by_name.items() if command}
