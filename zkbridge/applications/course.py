"""The course's layout, which the lab's nodes use too, and the master and workers of ZooKeeper's own book."""

from __future__ import annotations

from zkbridge.applications.declarations import N, Place, State, System

ELECTION = System("course", rf"c_{N}", "election", line=True)


def _registry(at: Place, found: list[Place]) -> State | None:
    return State([(one, one.text) for one in found]) if "registry" in at.name else None


REGISTRY = System("course", rf"n_{N}", "registry", _registry)


def _workers(at: Place, found: list[Place]) -> State | None:
    if not (at["tasks"] and at["assign"]):
        return None
    return State([(one, one.name) for one in at["workers"]], at["master"])


MASTER_AND_WORKERS = System(
    "master and workers",
    "workers/.+ master",
    "election",
    _workers,
    role="master",
    leader_name=lambda master: master.text,
    owns=frozenset(("tasks", "assign", "status")),
)
