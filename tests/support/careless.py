"""A node with a faulty worker. It writes results first, and deletes their assignments later instead of in the same
transaction.

    python -m tests.support.careless …    (as zkbridge.lab.node)
"""

from __future__ import annotations

import os
import time

from kazoo.exceptions import NodeExistsError

from zkbridge.lab import node
from zkbridge.lab.workload import worker
from zkbridge.lab.workload.worker import PendingTransaction, Worker
from zkbridge.model.workload import STATUS_PATH, TaskResult, encode_json
from zkbridge.model.znode import join, name_of

BETWEEN = 1.0 * float(os.environ.get("ZOOSCOPE_TIMEOUT_SCALE", "1"))
"""Seconds between the first results and the deletion of their assignments. A test can kill the node meanwhile."""


class Careless(Worker):
    _pauses = True

    def _commit(self, tasks: list[str]) -> PendingTransaction:
        result = encode_json(TaskResult(self._node, name_of(self._entry)))
        for task in tasks:
            try:
                self._client.create(join(STATUS_PATH, task), result)
            except NodeExistsError:
                self._client.set(join(STATUS_PATH, task), result)
        self._record_outcome("done", tasks)
        if self._pauses:
            self._pauses = False
            time.sleep(BETWEEN)
        return PendingTransaction(self._client, [("delete", join(self._assign_path, task), -1) for task in tasks])

    def _await_outcome(self, flight: PendingTransaction, tasks: list[str]) -> bool:
        flight.wait()
        return True


if __name__ == "__main__":
    worker.Worker = Careless  # type: ignore[misc]
    node.main()
