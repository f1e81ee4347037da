"""Apache Helix, and Apache Pinot, which is built on it: see PropertyPathBuilder and ZKMetadataProvider."""

from __future__ import annotations

import msgspec

from zkbridge.applications.declarations import Place, State, System
from zkbridge.model.text import format_count

_OWN = """CONFIGS CONTROLLER CUSTOMIZEDVIEW EXTERNALVIEW IDEALSTATES INSTANCES PROPERTYSTORE STATEMODELDEFS"""


def _resource(ideal: Place) -> dict[str | tuple[str], int]:
    """Of '…/IDEALSTATES/NAME': partitions, those that are elsewhere than they should be, and, in tuples, the instances
    that should have some."""
    view = ideal.parent.parent["EXTERNALVIEW"][ideal.name].json.get("mapFields", {})
    counted: dict[str | tuple[str], int] = {"all": 0, "differ": 0}
    for partition, replicas in ideal.json.get("mapFields", {}).items():
        wanted = {(node, state) for node, state in replicas.items() if state not in ("OFFLINE", "DROPPED")}
        counted["all"] += 1
        counted["differ"] += not wanted <= view.get(partition, {}).items()
        counted |= {(node,): 1 for node, _ in wanted}
    return counted


def _read(at: Place, found: list[Place]) -> State | None:
    leader, instances = at["CONTROLLER/LEADER"], at["LIVEINSTANCES"]
    if not (instances and at["CONTROLLER"]):
        return None
    members = [(one, one.name) for one in instances]
    if leader.owner not in {one.owner for one, _ in members}:
        members += [(leader, str(leader.json.get("id", "")))] * bool(leader)
    what = "segment" if at["PROPERTYSTORE/CONFIGS/TABLE"] else "partition"
    total, differ = at.counted.get("all", 0), at.counted.get("differ", 0)
    wrong = [f"{format_count(differ, f'{what} differs', f'{what}s differ')} from the ideal state."] * bool(differ)
    says = f"All {total:,} {what}s match the ideal state." if total > 2 and not wrong else ""
    belongs = [key[0] for key in at.counted if isinstance(key, tuple)]
    return State(members, leader, message=says, problems=wrong, expected_members=belongs)


def _pinot(at: Place, found: list[Place]) -> State | None:
    return _read(at, found) if at["PROPERTYSTORE/CONFIGS/TABLE"] else None


HELIX = System(
    "Helix",
    "LIVEINSTANCES/.+ CONTROLLER/LEADER",
    "election",
    _read,
    stays="LIVEINSTANCES",
    counts={"IDEALSTATES/.+": _resource},
    role="controller",
    stable_names=True,
    owns=frozenset(_OWN.split()),
)
PINOT = msgspec.structs.replace(HELIX, title="Pinot", read=_pinot)
