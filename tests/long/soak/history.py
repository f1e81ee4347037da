"""Compare a bridge's recorded history with the servers' transaction logs."""

from __future__ import annotations

from pathlib import Path

import duckdb

from tests.long.soak import checks, transactions
from tests.long.soak.record import Op
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.stack import Stack
from zkbridge.features.history.change_tables import CHANGES_FILE
from zkbridge.model.znode import join


def read_recorded(directory: Path) -> list[Op]:
    """Return the recorded znode changes in order, excluding ACL changes. The bridge must have exited."""
    database: list[duckdb.DuckDBPyConnection] = []

    def try_open() -> bool:
        try:
            database.append(duckdb.connect(str(directory / "history" / CHANGES_FILE), read_only=True))
        except duckdb.IOException:  # The history process still holds the lock.
            return False
        return True

    wait_for("the history database is unlocked", try_open)
    query = "SELECT kind, parent, name, zxid, version FROM changes WHERE kind <> 'acl' ORDER BY zxid, number"
    rows = database[0].execute(query).fetchall()
    return [Op(kind, join(parent, name), zxid, zxid, max(version, 0)) for kind, parent, name, zxid, version in rows]


def check_history(ensemble: RunningEnsemble, stack: Stack, directory: Path, first_path: str) -> list[str]:
    """Stop the bridge, and return the discrepancies between its history and the transaction logs.

    Changes that were made before ``first_path`` was created are ignored.
    """
    stack.process("bridge").terminate()
    stack.process("bridge").wait()
    logged = transactions.committed([ensemble.home(server) for server in ensemble.processes])
    (first_zxid,) = (op.zxid for op in logged if op.path == first_path)
    recorded_ops = [op for op in read_recorded(directory) if op.zxid >= first_zxid]
    return checks.check_history(recorded_ops, [op for op in logged if op.zxid >= first_zxid])
