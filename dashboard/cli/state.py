"""Connect a command's configuration to the directories of its clusters."""

import contextlib
import os
import shlex
import shutil
import sqlite3
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from msgspec.structs import replace

from dashboard.configuration import get_file, read_config_file
from zkbridge import files, ipc
from zkbridge.common.clusters import Cluster, ConfigError
from zkbridge.launcher.connection_store import ConnectionStore
from zkbridge.storage.database import DATABASE_FILE, DATABASE_FORMAT
from zkbridge.storage.directory import DATABASE_LOCK_FILE, StorageDirectory, StorageError, wait_for_history_process
from zkbridge.storage.ownership import ClusterDirectories, Directory, OwnerKind
from zkbridge.upgrades import directories as earlier_directories
from zkbridge.upgrades import home as earlier_home

# In the web process's directory: the path of the last run's configuration file, or nothing after a --zookeeper run.
SOURCE_FILE = "clusters-source"


def get_history_root(state_dir: Path) -> Path:
    """Return the directory of the histories that belong to a web process's directory."""
    return (state_dir.parent if state_dir.name == "web" else state_dir) / "history"


def get_form_file(state_dir: Path) -> Path:
    return state_dir.parent / "clusters/zooscope.toml"


def get_kind(environ: Mapping[str, str]) -> OwnerKind:
    """Return what the clusters are. ``environ`` must not have the default name yet."""
    if get_file(environ) or not environ.get("ZOOSCOPE_ZOOKEEPER", "").strip():
        return "entry"
    return "named-run" if environ.get("ZOOSCOPE_NAME", "").strip() else "unnamed-run"


def assign_keys(history_root: str, clusters: Sequence[Cluster], kind: OwnerKind) -> tuple[Cluster, ...]:
    """Return the clusters, with the key of its earlier state for an unnamed run."""
    if kind != "unnamed-run":
        return tuple(clusters)
    directories = ClusterDirectories(history_root, clusters, kind)
    return tuple(replace(cluster, name=directories.find_run_key(cluster)) for cluster in clusters)


def read_clusters(file: Path) -> tuple[Cluster, ...]:
    """Return the clusters of a file, or none if it is missing or invalid."""
    try:
        return read_config_file(file)
    except ConfigError:
        return ()


def list_unused(directories: ClusterDirectories, state_dir: Path) -> list[Directory]:
    """Return the unused directories, except those that the form's clusters continue at the next plain ``serve``."""
    try:
        clusters = ConnectionStore(get_form_file(state_dir).parent).clusters
    except ConfigError:  # Any entry may be the form's.
        return [directory for directory in directories.list_unused() if directory.owner.kind != "entry"]
    form = ClusterDirectories(str(get_history_root(state_dir)), clusters)
    kept = {path for path, _ in form.list_all()} - {path for path, _ in form.list_unused()}
    return [directory for directory in directories.list_unused() if directory.path not in kept]


def prepare_run(
    state_dir: Path, clusters: Sequence[Cluster], kind: OwnerKind, file: str, report: Callable[[str], None]
) -> tuple[Cluster, ...]:
    """Put the directories in place for ``serve``, and return the clusters with their keys. Raise `StorageError`.

    Each bridge does this too, but an error there would appear only as a crash.
    """
    history_root = str(get_history_root(state_dir))
    last_run = earlier_directories.read_last_run(state_dir)
    earlier_directories.upgrade(history_root, clusters, kind, last_run, home=state_dir.parents[1])
    clusters = assign_keys(history_root, clusters, kind)
    directories = ClusterDirectories(history_root, clusters, kind, report)
    for cluster in clusters:
        upgrade_files(directories.claim(cluster), report)
    for path in earlier_home.list_unused(state_dir.parents[1]):
        report(
            f"An earlier release kept users and a history in {path}, which this run does not use. To open them, move "
            "that directory to another ZOOSCOPE_HOME."
        )
    with contextlib.suppress(OSError):  # A full disk must not stop the monitoring.
        files.write_file(state_dir / SOURCE_FILE, os.fsencode(file and os.path.abspath(file)))
    matches = {path for cluster in clusters for path, _ in directories.list_matches(cluster)}  # Bridges report these.
    if unused := [str(path) for path, _ in list_unused(directories, state_dir) if path not in matches]:
        advice = f"Retention, 'hidden' and 'redacted' do not apply there. For details, run: {format_adopt_command()}"
        report("\n".join(["Histories that this run does not use:", *unused, advice]))
    return clusters


def upgrade_files(directory: Path | None, report: Callable[[str], None]) -> None:
    """Migrate the files of an earlier release before their bridge starts, which would take that time for a stall.

    A failure is left to the bridge, which tries again, reports the cause, and monitors the cluster without the file.
    """
    if directory is None or not os.path.exists(directory / DATABASE_FILE):
        return
    try:
        with contextlib.closing(StorageDirectory(directory, DATABASE_LOCK_FILE)) as lock:
            lock.open()
            if DATABASE_FORMAT.check(directory) == DATABASE_FORMAT.version:
                return
    except StorageError, sqlite3.Error:
        return
    wait_for_history_process(directory)
    # DuckDB gets a process of its own, because it kills one on a processor without AVX2.
    command = [sys.executable, "-P", "-m", "zkbridge.features.history.migration", str(directory)]
    with subprocess.Popen(command, env=ipc.build_child_environment(), stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        for line in process.stdout:
            report(line.rstrip())


def format_adopt_command(*arguments: str, variables: Sequence[str] = ("ZOOSCOPE_HOME",)) -> str:
    """Return a shell command for ``zooscope adopt`` that passes on each of ``variables`` that is set here."""
    assignments = [f"{name}={shlex.quote(value)}" for name in variables if (value := os.environ.get(name, "").strip())]
    script = Path(sys.executable).with_name("zooscope")
    program = str(script) if script.exists() and shutil.which(script.name) != str(script) else script.name
    return " ".join([*assignments, shlex.join([program, "adopt", *arguments])])
