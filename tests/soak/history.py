"""The history that a bridge has recorded, beside the transaction logs of the servers."""

from __future__ import annotations

from pathlib import Path

import duckdb

from tests.soak import checks, transactions
from tests.soak.record import Op
from tests.support.ensemble import RunningEnsemble, wait_for
from tests.support.stack import Stack
from zkbridge.history.change_store import CHANGES_FILE
from zkbridge.model.znode import join


def recorded(folder: Path) -> list[Op]:
    """All changes of znodes in the history of a bridge that has ended, in their order."""
    database: list[duckdb.DuckDBPyConnection] = []

    def opens() -> bool:
        try:
            database.append(duckdb.connect(str(folder / "kept" / CHANGES_FILE), read_only=True))
        except duckdb.IOException:  # the history's process still writes
            return False
        return True

    wait_for("the history is written", opens)
    words = "SELECT kind, parent, name, zxid, version FROM changes WHERE kind <> 'acl' ORDER BY zxid, number"
    rows = database[0].execute(words).fetchall()
    return [Op(kind, join(parent, name), zxid, zxid, max(version, 0)) for kind, parent, name, zxid, version in rows]


def judge(ensemble: RunningEnsemble, stack: Stack, folder: Path, first: str) -> list[str]:
    """End the bridge, and compare its history in ``folder`` with the transaction logs, from the creation of the znode
    ``first`` on. Returns what is wrong."""
    stack.process("bridge").terminate()
    stack.process("bridge").wait()
    logged = transactions.committed([ensemble.home(server) for server in ensemble.processes])
    (begin,) = (op.zxid for op in logged if op.path == first)
    told = [op for op in recorded(folder) if op.zxid >= begin]
    return checks.same_history(told, [op for op in logged if op.zxid >= begin])
