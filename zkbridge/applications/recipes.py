"""Recipes that libraries bring along: of ZooKeeper's documentation, of Curator and of kazoo."""

from __future__ import annotations

from collections.abc import Mapping

from zkbridge.applications.declarations import HEX, UUID, N, Place, State, System, by_text
from zkbridge.model.observations import format_address

# zookeeper.apache.org/doc/current/recipes.html, and WriteLock of zookeeper-recipes

DOCUMENTED = (
    System("ZooKeeper election recipe", rf"{UUID}-n_{N}", "election", line=True),
    System("ZooKeeper lock recipe", rf"(?:(?:{UUID}-)?lock-|x--?\d+-){N}", "lock", line=True),
    System("ZooKeeper read-write lock", rf"(?:{UUID}-)?(?:read|write)-{N}", "lock", line=True, shared="read-"),
)

# curator.apache.org: LeaderLatch, LockInternals, InterProcessReadWriteLock, InterProcessSemaphoreV2, ServiceDiscovery


def _services(at: Place, found: list[Place]) -> State | None:
    said = [(one, one.json) for one in found]
    services = [(one, _address(json)) for one, json in said if {"name", "id", "address"} <= json.keys()]
    return State(services) if services or not found else None


def _address(json: Mapping[str, object]) -> str:
    where, port = str(json["address"]), json.get("port")
    return format_address(where, port) if port and isinstance(port, int) else where


CURATOR = (
    System("Curator LeaderLatch", rf"_c_{UUID}-latch-{N}", "election", line=True),
    # Both write the same names.
    System("Curator LeaderSelector or InterProcessMutex", rf"_c_{UUID}-lock-{N}", "lock", line=True, certain=False),
    System("Curator read-write lock", rf"_c_{UUID}-__(?:READ|WRIT)__{N}", "lock", line=True, shared="__READ__"),
    System("Curator semaphore", rf"leases/_c_{UUID}-lease-{N}", "lock", owns=frozenset(("locks",))),
    System("Curator ServiceDiscovery", "", "registry", _services, data_contains=(b'"name"', b'"id"', b'"address"')),
)

# kazoo.readthedocs.io: recipe/lock.py, recipe/party.py


def _shallow(at: Place, found: list[Place]) -> State | None:
    return State([(one, one.name[33:]) for one in found])


_INNER = "-__lock__"


def _semaphore(at: Place, found: list[Place]) -> State | None:
    """The members of a double barrier have such names too; but a semaphore has a lock beside it."""
    return by_text(at, found) if at.parent[at.name + _INNER] else None


def _lock(at: Place, found: list[Place]) -> State | None:
    """A semaphore's own lock is held for moments only, by whoever takes its turn."""
    inner = at.name.endswith(_INNER) and at.parent[at.name.removesuffix(_INNER)]
    return None if inner else by_text(at, found)


KAZOO = (
    System(
        "kazoo Lock or Election", rf"{HEX}__r?lock__{N}", "lock", _lock, line=True, shared="__rlock__", certain=False
    ),
    System("kazoo Party", rf"{HEX}__party__", "membership"),
    System("kazoo ShallowParty", rf"{HEX}-.+", "membership", _shallow),
    System("kazoo Semaphore", HEX, "lock", _semaphore),
)
