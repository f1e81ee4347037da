"""Patroni, which keeps PostgreSQL clusters: see patroni/dcs/zookeeper.py.

A member deletes its znode and makes it anew when it starts, stops or gets other tags, so that the primary's watch on
the children fires. Its session stays the same. The primary's role is 'master' in its data, since Patroni 4 'primary'.
"""

from __future__ import annotations

import re

from zkbridge.applications.declarations import Place, State, System

_WELL = ("", "running", "streaming", "in archive recovery")
_MOST_LAG = 1_048_576
"""Bytes that a replica may be behind and still take over, where `maximum_lag_on_failover` does not say."""

_MAX_SLOT_NAME_CHARS = 63  # PostgreSQL's NAMEDATALEN - 1
_MAX_RETAINED_SLOTS = 1_000


def _timeline(member: Place) -> int | None:
    timeline = member.json.get("timeline")
    return timeline if isinstance(timeline, int) and 0 < timeline < 2**32 else None


def _slot(member: str) -> str:
    """What Patroni calls the replication slot of a member."""
    name = member[:_MAX_SLOT_NAME_CHARS].lower()
    slot = re.sub("[^a-z0-9_]", lambda letter: "_" if letter[0] in "-." else f"u{ord(letter[0]):04d}", name)
    return slot[:_MAX_SLOT_NAME_CHARS]


def _read(at: Place, found: list[Place]) -> State | None:
    if not (at["initialize"] and at["members"]):
        return None
    leader, members, config = at["leader"], list(at["members"]), at["config"].json
    status = at["status"].json
    end, most = status.get("optime"), config.get("maximum_lag_on_failover", _MOST_LAG)
    primary = next((one for one in members if leader.owner == one.owner), None)
    paused = "Patroni is paused: it will not fail over." if config.get("pause") is True else ""
    notes, wrong, able = {}, [paused] * bool(paused), 0
    ahead = _timeline(primary) if primary is not None else None
    for one in members:
        said, role = one.json, "primary" if one is primary else "replica"
        state, at_byte, timeline = said.get("state", ""), said.get("xlog_location"), _timeline(one)
        notes[one.path] = role
        told = len(wrong)
        if state not in _WELL:
            wrong.append(f"PostgreSQL is not running on {one.name}: {state}.")
        elif one is not primary and isinstance(end, int) and isinstance(at_byte, int):
            behind = max(0, end - at_byte)
            notes[one.path] += f", {behind:,} bytes behind"
            if isinstance(most, int) and behind > most:
                wrong.append(f"{one.name} is {behind:,} bytes behind, too far to be promoted.")
        elif timeline:
            notes[one.path] += f", timeline {timeline}"
        if timeline and ahead and timeline != ahead:
            wrong.append(f"{one.name} is on timeline {timeline}, the primary on {ahead}.")
        able += one is not primary and len(wrong) == told
    stuck = paused or "No replica can be promoted." * (len(members) > 1 and not able)
    # Patroni 4 keeps the slot of a replica that is away for half an hour. '_' may stand for another letter of its name.
    retained = status.get("retain_slots")
    slots = {str(slot) for slot in retained[:_MAX_RETAINED_SLOTS]} if isinstance(retained, list) else set()
    belongs = [slot for slot in slots - {_slot(one.name) for one in members} if "_" not in slot]
    named = [(one, one.name) for one in members]
    return State(named, leader, notes=notes, problems=wrong, expected_members=belongs, no_failover=stuck)


PATRONI = System(
    "Patroni",
    "members/.+ leader",
    "election",
    _read,
    stays="initialize",
    role="primary",
    leader_name=lambda leader: leader.text,
    stable_names=True,
)
