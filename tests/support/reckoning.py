"""Checks that each task had exactly one effect. It compares three independent sources: the tree, the transaction logs
of the servers, and what the workers recorded."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from kazoo.client import KazooClient

from tests.soak.record import Op
from zkbridge.model.workload import (
    ASSIGN_PATH,
    STATUS_PATH,
    TASKS_PATH,
    CompletedTasks,
    TaskResult,
    decode_json,
    parse_task_number,
)
from zkbridge.model.znode import join, name_of, parent_of


def faults(client: KazooClient, ops: Iterable[Op], journal: Sequence[dict[str, Any]], wanted: range) -> list[str]:
    """All errors in words. Empty if each task of ``wanted`` had one effect, and no other task had any.

    ``ops`` are the committed changes since the workload was ordered.
    """
    found: list[str] = []
    results = _in_the_tree(client, wanted, found)
    _in_the_logs(ops, wanted, found)
    _in_the_journal(journal, wanted, results, found)
    return found


def _in_the_tree(client: KazooClient, wanted: range, found: list[str]) -> dict[int, TaskResult]:
    """Results that are still in the tree, by task."""
    client.sync(STATUS_PATH)
    left = client.get_children(TASKS_PATH)
    left += [
        name for worker in client.get_children(ASSIGN_PATH) for name in client.get_children(join(ASSIGN_PATH, worker))
    ]
    found += [f"tree: {name} is not done" for name in left]
    ledger = decode_json(client.get(STATUS_PATH)[0], CompletedTasks)
    if ledger.twice:
        found.append(f"tree: {ledger.twice} tasks came into the ledger twice")
    results: dict[int, TaskResult] = {}
    for name in client.get_children(STATUS_PATH):
        data, stat = client.get(join(STATUS_PATH, name))
        number = parse_task_number(name)
        assert number is not None
        results[number] = decode_json(data, TaskResult)
        if stat.version:
            found.append(f"tree: the result of task {number} was written {stat.version + 1} times")
        if ledger.contains(number):
            found.append(f"tree: task {number} is in the ledger and still has a result")
    for number in wanted:
        if not (ledger.contains(number) or number in results):
            found.append(f"tree: task {number} has no result")
    if ledger.done + len(results) != len(wanted):
        found.append(f"tree: {ledger.done + len(results)} tasks are done, of {len(wanted)}")
    return results


def _in_the_logs(ops: Iterable[Op], wanted: range, found: list[str]) -> None:
    made, done = Counter[int](), Counter[int]()
    for op in ops:
        number = parse_task_number(name_of(op.path))
        if number is None:
            continue
        if parent_of(op.path) == TASKS_PATH and op.kind == "created":
            made[number] += 1
        if parent_of(op.path) == STATUS_PATH and op.kind != "deleted":
            done[number] += 1
    for what, counts in (("made", made), ("done", done)):
        found += [f"log: task {number} was {what} {counts[number]} times" for number in wanted if counts[number] != 1]
        found += [f"log: task {number} was {what}, which nobody ordered" for number in counts if number not in wanted]


def _in_the_journal(
    journal: Sequence[dict[str, Any]], wanted: range, results: dict[int, TaskResult], found: list[str]
) -> None:
    """A killed worker could not record the result of its last transaction. So a transaction that was only recorded as
    sent may have succeeded."""
    done, sent = dict[int, list[str]](), dict[int, set[str]]()
    for line in journal:
        for name in line["tasks"]:
            number = parse_task_number(name)
            assert number is not None
            if line["what"] == "done":
                done.setdefault(number, []).append(line["entry"])
            sent.setdefault(number, set()).add(line["entry"])
    for number in wanted:
        by = done.get(number, [])
        if len(by) > 1:
            found.append(f"journal: task {number} was done by {' and by '.join(by)}")
        if number not in sent:
            found.append(f"journal: nobody did task {number}")
        result = results.get(number)
        if result is not None and result.entry not in (by or sent.get(number, ())):
            found.append(f"journal: task {number} was done by {by}, its result is of {result.entry}")
