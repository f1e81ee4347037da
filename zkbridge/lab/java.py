"""Find a Java runtime and ZooKeeper's jars on this machine.

This module uses only the standard library, because `.ci/need` runs it before any packages are installed.
"""

from __future__ import annotations

import contextlib
import os
import shutil
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

DEBIAN_JAR_DIR = Path("/usr/share/java")
# The jars that the server and AdminServer need. Their manifests add all other dependencies to the classpath.
DEBIAN_JARS = (
    "zookeeper",
    "zookeeper-jute",
    "slf4j-simple",
    "servlet-api",
    "jetty9-server",
    "jetty9-servlet",
    "jetty9-util",
    "jetty9-util-ajax",
    "jackson-databind",
)

HOMEBREW_PREFIXES = (Path("/opt/homebrew"), Path("/usr/local"), Path("/home/linuxbrew/.linuxbrew"))

MANUAL_INSTALL_HINT = "Install a Java runtime, unpack ZooKeeper 3.6 or newer and set ZOOKEEPER_HOME to its directory"
INSTALL_HINT = (
    f"{MANUAL_INSTALL_HINT}; on Debian: apt-get install default-jre-headless libzookeeper-java libservlet-api-java"
)


class JavaMissingError(Exception):
    """Java or ZooKeeper is not installed. The one-line message says what to install."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason} {INSTALL_HINT}")
        self.reason = reason


class Java(NamedTuple):
    """The path of the ``java`` executable and ZooKeeper's classpath."""

    java: str
    classpath: str


def supports_hosts_file(java: str) -> bool:
    """Return whether Java supports ``jdk.net.hosts.file`` (JDK 9 and later). Return True if the version is unknown."""
    with contextlib.suppress(OSError):
        release = Path(java).resolve().parents[1].joinpath("release").read_text(errors="replace")
        return 'JAVA_VERSION="1.' not in release
    return True


def find(environ: Mapping[str, str] = os.environ) -> Java:
    """Locate Java and ZooKeeper.

    Look for Java in JAVA_HOME, then in Homebrew's directories, and then on PATH. Look for ZooKeeper in ZOOKEEPER_HOME,
    and then in the directories used by Debian and Homebrew.
    """
    return Java(_find_java(environ), _find_classpath(environ))


def _find_java(environ: Mapping[str, str]) -> str:
    home = environ.get("JAVA_HOME")
    if home:
        java = Path(home, "bin", "java")
        if java.exists():
            return str(java)
        raise JavaMissingError(f"JAVA_HOME is {home!r}, but this directory has no bin/java.")
    for prefix in HOMEBREW_PREFIXES:
        java = prefix / "opt/openjdk/bin/java"
        if java.exists():
            return str(java)
    path = shutil.which("java", path=environ.get("PATH"))
    if path is None:
        raise JavaMissingError("Java is not installed.")
    return path


def _find_classpath(environ: Mapping[str, str]) -> str:
    home = environ.get("ZOOKEEPER_HOME")
    if home:
        for directory in _iter_jar_dirs(Path(home)):
            return str(directory / "*")
        raise JavaMissingError(f"ZOOKEEPER_HOME is {home!r}, but its lib directory has no zookeeper-*.jar.")
    if (DEBIAN_JAR_DIR / "zookeeper.jar").exists():
        if not (DEBIAN_JAR_DIR / "servlet-api.jar").exists():
            raise JavaMissingError("ZooKeeper is installed, but servlet-api.jar is not.")
        return ":".join(str(DEBIAN_JAR_DIR / f"{name}.jar") for name in DEBIAN_JARS)
    for prefix in HOMEBREW_PREFIXES:
        for directory in _iter_jar_dirs(prefix / "opt/zookeeper/libexec"):
            return str(directory / "*")
    raise JavaMissingError("ZooKeeper is not installed.")


def _iter_jar_dirs(home: Path) -> Iterator[Path]:
    """Yield the directories in ``home`` that contain ZooKeeper's jars."""
    for directory in (home / "lib", home / "libexec/lib", home):
        if any(directory.glob("zookeeper-[0-9]*.jar")):
            yield directory
