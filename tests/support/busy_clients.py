"""Apply a `BusyWorkload` to a real server."""

from __future__ import annotations

import threading
import time
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor

from kazoo.client import KazooClient
from kazoo.interfaces import IAsyncResult

from tests.support.busy_workload import BusyWorkload, Operation
from tests.support.ensemble import SESSION_TIMEOUT_SECONDS, ManagedService
from tests.support.timeouts import TIMEOUT_SECONDS

_MAX_PENDING_REQUESTS = 200


class BusyClients(ManagedService):
    """Build the workload's tree, and then write at its rate in a thread. `stop` raises the error of a failed request.

    Attributes:
        change_count: The changes sent since the setup. It shows whether the machine keeps up with the rate.
    """

    def __init__(self, hosts: str, workload: BusyWorkload) -> None:
        self.change_count = 0
        self._hosts = hosts
        self._workload = workload
        self._clients: dict[int, KazooClient] = {}
        self._pending: deque[IAsyncResult] = deque()
        self._stopping = threading.Event()
        self._executor = ThreadPoolExecutor(1)
        self._writing: Future[None] | None = None

    def start(self) -> None:
        previous_session = 0
        for operation in self._workload.setup:
            if operation.session != previous_session:  # It may need a parent that the other session creates.
                self._wait_for_replies()
                previous_session = operation.session
            self._send(operation)
        self._wait_for_replies()
        self._writing = self._executor.submit(self._write)

    def stop(self) -> None:
        self._stopping.set()
        self._executor.shutdown()
        for session in list(self._clients):
            self._close(session)
        if self._writing is not None:
            self._writing.result()

    def _write(self) -> None:
        started_at = time.monotonic()
        for operation in self._workload:
            due_at = started_at + self.change_count / self._workload.changes_per_second
            if self._stopping.wait(due_at - time.monotonic()):
                break
            self._send(operation)
            self.change_count += operation.kind != "close"
        self._wait_for_replies()

    def _send(self, operation: Operation) -> None:
        if operation.session not in self._clients:
            self._clients[operation.session] = KazooClient(self._hosts, timeout=SESSION_TIMEOUT_SECONDS)
            self._clients[operation.session].start(TIMEOUT_SECONDS)
        client = self._clients[operation.session]
        match operation.kind:
            case "create":
                self._pending.append(
                    client.create_async(operation.path, operation.data, ephemeral=operation.is_ephemeral)
                )
            case "set":
                self._pending.append(client.set_async(operation.path, operation.data))
            case "delete":
                self._pending.append(client.delete_async(operation.path))
            case "close":
                self._wait_for_replies()
                self._close(operation.session)
        self._wait_for_replies(_MAX_PENDING_REQUESTS)

    def _wait_for_replies(self, max_pending: int = 0) -> None:
        while len(self._pending) > max_pending:
            self._pending.popleft().get(timeout=TIMEOUT_SECONDS)

    def _close(self, session: int) -> None:
        client = self._clients.pop(session)
        client.stop()
        client.close()
