"""Persist firing alerts, edited rules and queued messages, so that they survive a restart of the bridge."""

from __future__ import annotations

import logging

import msgspec

from zkbridge.alerts.deduplication import AlertSnapshot, without_hidden
from zkbridge.model.hidden import PathFilter
from zkbridge.storage.database import Database, read_state, write_state
from zkbridge.storage.directory import StorageError

STATE_NAME = "alerts"

logger = logging.getLogger(__name__)


class AlertStore:
    """Load and save the alert state, an `AlertSnapshot`, in the cluster's database.

    The history retention limit does not apply to the alert state. Alerts must be sent even if the disk fails, so
    storage errors are logged once and never raised.

    Attributes:
        is_loaded: Whether `load` has succeeded. Nothing is saved before then, to avoid overwriting the stored state.
    """

    def __init__(self, database: Database) -> None:
        self.is_loaded = False
        self._database = database
        # The last saved snapshot, and the database's reset count at that time.
        self._last_saved: tuple[AlertSnapshot, int] | None = None
        self._has_logged_failure = False

    async def load(self, hidden: PathFilter) -> AlertSnapshot | None:
        """Return the stored snapshot, or None if the database cannot be read.

        If the stored snapshot is missing or invalid, an empty one is returned.

        Alerts and rules about ``hidden`` paths are left out, and erased from the disk.
        """
        try:
            snapshot = await self._database.call(self._read_visible, hidden)
        except StorageError as error:
            self._log_failure(error)
            return None
        self.is_loaded = True
        self._has_logged_failure = False
        return snapshot

    async def save(self, snapshot: AlertSnapshot) -> None:
        """Write the snapshot if it has changed."""
        saved = (snapshot, self._database.reset_count)
        if not self.is_loaded or saved == self._last_saved:
            return
        # Treat the stored content as unknown until a write succeeds. A write that times out may still complete later.
        self._last_saved = None
        try:
            await self._database.call(self._write, snapshot)
        except StorageError as error:
            self._log_failure(error)
            return
        self._last_saved = saved
        self._has_logged_failure = False

    def save_in_background(self, snapshot: AlertSnapshot) -> None:
        """Queue a save without waiting for it. Use this for the final save, before the database is closed."""
        if self.is_loaded:
            self._database.call_in_background(self._write, snapshot)

    def _read_visible(self, hidden: PathFilter) -> AlertSnapshot:
        stored = self._read()
        visible = without_hidden(stored, hidden)
        if visible != stored:
            self._write(visible)
            # Force a checkpoint to remove the hidden paths from the database file and its write-ahead log.
            with self._database.transaction() as connection:
                connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
        return visible

    def _read(self) -> AlertSnapshot:
        with self._database.transaction() as connection:
            content = read_state(connection, STATE_NAME)
        try:
            return msgspec.json.decode(content, type=AlertSnapshot) if content is not None else AlertSnapshot()
        except (msgspec.DecodeError, UnicodeDecodeError) as error:
            logger.warning("Cannot read the saved alert state: %s", error)
            return AlertSnapshot()

    def _write(self, snapshot: AlertSnapshot) -> None:
        with self._database.transaction() as connection:
            write_state(connection, STATE_NAME, msgspec.json.encode(snapshot))

    def _log_failure(self, error: StorageError) -> None:
        if not self._has_logged_failure:
            logger.warning("Cannot save the alert state: %s. Keeping it in memory.", error)
        self._has_logged_failure = True
