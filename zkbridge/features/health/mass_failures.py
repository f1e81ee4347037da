"""Decide when the outages of a Dubbo registry's applications are one mass failure, which pages once.

A *wave* is the applications that have lost all providers within one minute, while they had consumers in that minute.
It is a mass failure if it has at least three applications, and more than half of those that were running. Each member
has an entry in the ledger, whose ``left_at_ms`` is the start of that minute. An application that fails later, or that
returns and fails again, is no member, because an open alert would hide its outage.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Set

from msgspec.structs import replace

from zkbridge.features.applications.ledger import (
    GRACE_MS,
    JOINT_FAILURE_MS,
    MASS_FAILURE,
    PROVIDER,
    Demand,
    Entry,
    Ledger,
    State,
)
from zkbridge.protocol.base import Ms, Path

MIN_APPLICATIONS = 3
# Once most members are back, the others page after this long. The last `GRACE_MS` of it are the tracker's.
STRAGGLER_DELAY_MS = 120_000


def find_members(
    ledger: Ledger, path: Path, list_consumed: Callable[[], Set[str]], is_silenced: Callable[[str], bool], now_ms: Ms
) -> tuple[Set[str], Set[str]]:
    """Begin, extend or give up the mass failure of a registry.

    Args:
        list_consumed: Returns the applications whose missing interfaces have consumers, or recently had some.

    Returns:
        The members that are still down, and the applications of a growing wave that may yet become a mass failure.
    """
    members, providers = dict(ledger.get(MASS_FAILURE, path)), ledger.get(PROVIDER, path)
    start_ms = min((entry.left_at_ms for entry in members.values()), default=now_ms - JOINT_FAILURE_MS)
    left = {name for name, entry in providers.items() if 0 <= entry.left_at_ms - start_ms <= JOINT_FAILURE_MS}
    down = {name for name in left if not providers[name].is_present}
    wave = {name for name in down & list_consumed() if not is_silenced(name)} if down else set()
    times_ms = [providers[name].left_at_ms for name in wave]

    # During the grace period, a wave can shrink. If 29 of 30 applications only reconnect, the last one pages alone.
    if all(entry.state is State.WANTED for entry in members.values()):
        if len(wave) < MIN_APPLICATIONS:
            ledger.forget(MASS_FAILURE, path)
            return set(), set()
        if not members:
            start_ms = min(times_ms)
        running = {name for name, entry in providers.items() if entry.is_present and entry.returned_at_ms < start_ms}
        if 2 * len(wave) <= sum(not is_silenced(name) for name in running | left):
            ledger.forget(MASS_FAILURE, path)
            return set(), wave if now_ms - max(times_ms) < GRACE_MS else set()
        for name in members.keys() - wave:
            ledger.put(MASS_FAILURE, path, name, None)
    for name in wave - members.keys():
        ledger.put(MASS_FAILURE, path, name, Entry(State.WANTED, left_at_ms=start_ms, wanted_at_ms=now_ms))
    return {name for name, entry in ledger.get(MASS_FAILURE, path).items() if entry.is_problem}, set()


def release_members(ledger: Ledger, path: Path, outages: Container[str], now_ms: Ms) -> None:
    """Count the members without an outage as back, and end the mass failure once most have been back for a while."""
    for name, entry in list(ledger.get(MASS_FAILURE, path).items()):
        if entry.is_problem and name in outages:
            ledger.note_absence(MASS_FAILURE, path, name, Demand.WANTED, now_ms)
        elif entry.is_problem:
            ledger.put(MASS_FAILURE, path, name, replace(entry, state=State.PRESENT, returned_at_ms=now_ms))
    members = ledger.get(MASS_FAILURE, path)
    cutoff_ms = now_ms - STRAGGLER_DELAY_MS + GRACE_MS
    back_count = sum(entry.is_present and entry.returned_at_ms <= cutoff_ms for entry in members.values())
    if 2 * back_count > len(members) or not any(entry.is_problem for entry in members.values()):
        ledger.forget(MASS_FAILURE, path)
