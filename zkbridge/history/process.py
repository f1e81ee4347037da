"""The history process: reads questions of its bridge from standard input, and answers on standard output.

It is a process of its own, so that neither the work nor a broken file harms the bridge. It ends when the bridge does,
after it has written everything that the bridge had sent.
"""

from __future__ import annotations

import logging
import os
import queue
import sys
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import BinaryIO, NoReturn

import duckdb

from zkbridge.history import messages
from zkbridge.history.change_store import Store
from zkbridge.history.messages import (
    Add,
    AddUp,
    Compare,
    Done,
    Failed,
    Fill,
    Listed,
    QueryFailed,
    Read,
    ReadDifferences,
    ReadDirectory,
    ReadLog,
    ReadPending,
    ReadProtection,
    ReadSessions,
    ReadSpan,
    ReadSubtree,
    Ruled,
    Setup,
)
from zkbridge.history.time_series_store import UnusableFolder

PATIENCE = 10.0
"""Seconds in which the process of an earlier bridge may still write."""

PERIOD = 5.0
"""Seconds between two looks whether there is something to sort or to remove."""

logger = logging.getLogger(__name__)

_speaking = threading.Lock()

Questions = queue.SimpleQueue[messages.Question | None]


def main() -> None:
    os.umask(0o077)
    os.nice(5)
    questions: Questions = queue.SimpleQueue()
    threading.Thread(target=_hear, args=(sys.stdin.buffer, questions), daemon=True).start()
    setup = questions.get()
    if not isinstance(setup, Setup):
        return  # the bridge has ended already
    store = Store(Path(setup.folder), setup.size, setup.days)
    try:
        _open(store, setup)
        _say(store.opened)
        Worker(store).run(questions)
    except UnusableFolder as error:
        _exit_with(error)
    os._exit(0)  # the interpreter would first write to a bridge that has gone


class Worker:
    """Run requests, long reads and maintenance, each in its own thread.

    A failed read fails only that read. A failed write ends the process: the bridge then reports the problem, starts a
    new process, and records the lost interval as a gap.
    """

    def __init__(self, store: Store) -> None:
        self._store = store
        self._long_reads: Questions = queue.SimpleQueue()
        self._long_read_lock = threading.Lock()
        self._request_lock = threading.Lock()
        self._maintenance_lock = threading.Lock()
        self._maintenance_wakeup = threading.Event()
        self._stopped = threading.Event()

    def run(self, requests: Questions) -> None:
        """Answer requests until None arrives, then close the store.

        Raises:
            UnusableFolder: A write failed.
        """
        maintenance = threading.Thread(target=self._run_maintenance, daemon=True)
        maintenance.start()
        threading.Thread(target=self._run_long_reads, daemon=True).start()
        try:
            self._run_requests(requests)
        finally:
            self._stopped.set()
            self._maintenance_wakeup.set()
        maintenance.join()
        self._store.close()

    def _run_requests(self, requests: Questions) -> None:
        while (request := requests.get()) is not None:
            if isinstance(request, messages.LONG):
                self._long_reads.put(request)
            elif isinstance(request, messages.WRITES):
                self._write(partial(_answer, self._store, request), self._request_lock)
                _say(Done())
                if self._store.is_maintenance_due:
                    self._maintenance_wakeup.set()
            else:
                with self._request_lock:
                    _say(self._read(request))

    def _write(self, operation: Callable[[], object], thread_lock: threading.Lock) -> None:
        """Run a write. All threads share DuckDB's memory limit, so a write that fails is retried once, alone."""
        try:
            with thread_lock:
                operation()
        except UnusableFolder as error:
            if _is_fatal(error):
                raise
            logger.warning("retrying a write to the history: %s", error)
            with self._long_read_lock, self._maintenance_lock, self._request_lock:
                operation()

    def _read(self, request: messages.Question) -> messages.Answer:
        try:
            return _answer(self._store, request)
        except Exception as error:
            if isinstance(error, UnusableFolder) and _is_fatal(error):
                _exit_with(error)
            logger.exception("the history query %s failed", type(request).__name__)
            # Other messages can quote paths and values that the user is not allowed to see.
            is_memory_error = isinstance(error.__cause__ or error, duckdb.OutOfMemoryException | MemoryError)
            reason = "it exceeded the history's memory limit" if is_memory_error else "see Zooscope's log"
            return QueryFailed(reason, isinstance(request, messages.LONG))

    def _run_long_reads(self) -> None:
        while (request := self._long_reads.get()) is not None:
            with self._long_read_lock:
                _say(self._read(request))

    def _run_maintenance(self) -> None:
        while True:
            self._maintenance_wakeup.wait(PERIOD)
            self._maintenance_wakeup.clear()
            if self._stopped.is_set():
                return
            try:
                self._write(self._store.keep_up, self._maintenance_lock)
            except Exception as error:
                # Without maintenance, the files would outgrow the disk budget.
                logger.exception("history maintenance failed")
                _exit_with(error)


def _is_fatal(error: UnusableFolder) -> bool:
    """Return whether DuckDB has invalidated the database, which must then be reopened."""
    return isinstance(error.__cause__, duckdb.FatalException)


def _exit_with(error: Exception) -> NoReturn:
    _say(Failed(str(error)))
    os._exit(1)  # whatever the other threads do


def _open(store: Store, setup: Setup) -> None:
    until = time.monotonic() + PATIENCE
    while True:
        try:
            return store.open(setup.hidden, setup.redacted)
        except UnusableFolder:
            if time.monotonic() > until:
                raise
            time.sleep(0.2)


def _hear(source: BinaryIO, questions: Questions) -> None:
    """Take over all that the bridge sends at once, so that it is kept even if the bridge is killed."""
    try:
        while head := source.read(messages.LENGTH):
            body = source.read(int.from_bytes(head, "big"))
            if len(body) < int.from_bytes(head, "big"):
                break
            questions.put(messages.questions.decode(body))
    except ConnectionResetError:  # the bridge was killed before it had read all answers
        pass
    finally:
        questions.put(None)  # without this, the process would stay, and keep the next one out


def _answer(store: Store, question: messages.Question) -> messages.Answer:
    match question:
        case Add(rows, until, anew, turns, place, since):
            store.add(rows, until, anew, turns, place, since)
        case Listed():
            store.listed(question)
        case Compare():
            store.compare(question)
        case Ruled():
            store.rule(question)
        case Fill(rows):
            store.fill(rows)
        case ReadPending():
            return store.read_pending()
        case Read():
            return store.read(question)
        case ReadSubtree():
            return store.read_subtree(question)
        case ReadDirectory():
            return store.read_directory(question)
        case ReadLog():
            return store.read_log(question)
        case ReadDifferences():
            return store.read_differences(question)
        case AddUp():
            return store.add_up(question)
        case ReadSessions():
            return store.read_sessions(question)
        case ReadSpan():
            return store.read_span(question)
        case ReadProtection():
            return store.read_protection(question)
        case Setup():
            raise ValueError("there is one setup")
    return Done()


def _say(answer: messages.Answer) -> None:
    try:
        with _speaking:
            sys.stdout.buffer.write(messages.packed(answer))
            sys.stdout.buffer.flush()
    except BrokenPipeError:  # the bridge has ended; what it sent is still to be kept
        pass


if __name__ == "__main__":
    main()
