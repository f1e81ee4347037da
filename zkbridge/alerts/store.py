"""Persist firing alerts and queued messages, so that a restarted bridge can continue."""

from __future__ import annotations

import fcntl
import logging
import os
import zlib
from pathlib import Path
from urllib.parse import quote

import msgspec

from zkbridge.alerts.deduplication import AlertSnapshot

MAX_FILE_BYTES = 4 * 1024 * 1024

logger = logging.getLogger(__name__)


class AlertStore:
    """One `AlertSnapshot` file, which is replaced atomically and locked by one process. Call `open` first."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._path = directory / "alerts.json"
        self._lock: int | None = None
        self._last_written: AlertSnapshot | None = None
        self._has_logged_failure = False

    @property
    def is_locked(self) -> bool:
        return self._lock is not None

    def open(self) -> AlertSnapshot | None:
        """Lock the file until `close`, and return its content. On failure, log once and return None."""
        try:
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            lock = os.open(self._directory / "alerts.lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except OSError:
                os.close(lock)
                self._log_failure("the directory is locked by another Zooscope instance")
                return None
        except OSError as error:
            self._log_failure(error.strerror or str(error))
            return None
        self._lock = lock
        self._has_logged_failure = False
        return self._read()

    def close(self) -> None:
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def write(self, snapshot: AlertSnapshot) -> None:
        """Write the snapshot if it has changed and the lock is held. A failure is logged once."""
        if snapshot == self._last_written or self._lock is None:
            return
        temporary_path = self._path.with_suffix(".new")
        try:
            descriptor = os.open(temporary_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
            with open(descriptor, "wb") as file:
                file.write(msgspec.json.encode(snapshot))
                file.flush()
                # Without this, a power failure could leave the renamed file empty.
                os.fsync(descriptor)
            os.replace(temporary_path, self._path)
        except OSError as error:
            self._log_failure(error.strerror or str(error))
            return
        self._has_logged_failure = False
        self._last_written = snapshot

    def _read(self) -> AlertSnapshot:
        """Return the stored snapshot, or an empty one if the file is missing or unreadable."""
        try:
            with self._path.open("rb") as file:
                self._last_written = msgspec.json.decode(file.read(MAX_FILE_BYTES), type=AlertSnapshot)
        except FileNotFoundError:
            return AlertSnapshot()
        except (OSError, msgspec.DecodeError) as error:
            logger.warning("Cannot read the saved alert state: %s", error)
            return AlertSnapshot()
        return self._last_written

    def _log_failure(self, reason: str) -> None:
        if not self._has_logged_failure:
            logger.warning("Cannot save the alert state: %s. Keeping it in memory.", reason)
        self._has_logged_failure = True


def get_alert_directory(directory: str, cluster: str, connect_string: str) -> Path:
    """Return a cluster's own subdirectory of ``directory``, which several clusters can share."""
    servers, slash, chroot = connect_string.partition("/")
    normalized = ",".join(sorted(server.strip() for server in servers.split(","))) + slash + chroot
    return Path(directory) / f"{quote(cluster, safe='')}-{zlib.crc32(normalized.encode()):08x}"
