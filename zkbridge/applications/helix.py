"""Recognize Apache Helix, and Apache Pinot, which is built on Helix.

The znode layouts are defined by Helix's class PropertyPathBuilder and Pinot's class ZKMetadataProvider.
"""

from __future__ import annotations

import msgspec

from zkbridge.applications.declarations import ApplicationStatus, Declaration, ZnodeView
from zkbridge.model.text import format_count

_HELIX_CHILDREN = "CONFIGS CONTROLLER CUSTOMIZEDVIEW EXTERNALVIEW IDEALSTATES INSTANCES PROPERTYSTORE STATEMODELDEFS"


def _count_partitions(ideal: ZnodeView) -> dict[str | tuple[str], int]:
    """Count the partitions of the resource at '…/IDEALSTATES/RESOURCE'.

    In the result, ``"all"`` is the number of partitions, and ``"differ"`` is the number that are not in their ideal
    state. The result also has a key ``(instance_name,)`` for each instance that should host a partition.
    """
    external_view = ideal.parent.parent["EXTERNALVIEW"][ideal.name].json.get("mapFields", {})
    counts: dict[str | tuple[str], int] = {"all": 0, "differ": 0}
    for partition, replicas in ideal.json.get("mapFields", {}).items():
        assignments = {(instance, state) for instance, state in replicas.items() if state not in ("OFFLINE", "DROPPED")}
        counts["all"] += 1
        actual_assignments = external_view.get(partition, {}).items()
        if not assignments <= actual_assignments:
            counts["differ"] += 1
        counts |= {(instance,): 1 for instance, _ in assignments}
    return counts


def _read(root: ZnodeView, matches: list[ZnodeView]) -> ApplicationStatus | None:
    leader = root["CONTROLLER/LEADER"]
    instances = root["LIVEINSTANCES"]
    if not (instances and root["CONTROLLER"]):
        return None
    members = [(znode, znode.name) for znode in instances]
    if leader.owner not in {znode.owner for znode, _ in members}:
        leader_name = str(leader.json.get("id", ""))
        if leader:
            members.append((leader, leader_name))
    unit = "segment" if root["PROPERTYSTORE/CONFIGS/TABLE"] else "partition"
    total = root.totals.get("all", 0)
    mismatched = root.totals.get("differ", 0)
    problems = []
    if mismatched:
        subject = format_count(mismatched, f"{unit} differs", f"{unit}s differ")
        problems.append(f"{subject} from the ideal state.")
    message = f"All {total:,} {unit}s match the ideal state." if total > 2 and not problems else ""
    expected = [key[0] for key in root.totals if isinstance(key, tuple)]
    return ApplicationStatus(members, leader, message=message, problems=problems, expected_members=expected)


def _read_pinot(root: ZnodeView, matches: list[ZnodeView]) -> ApplicationStatus | None:
    return _read(root, matches) if root["PROPERTYSTORE/CONFIGS/TABLE"] else None


HELIX = Declaration(
    "Helix",
    "LIVEINSTANCES/.+ CONTROLLER/LEADER",
    "election",
    _read,
    anchors="LIVEINSTANCES",
    counters={"IDEALSTATES/.+": _count_partitions},
    role="controller",
    stable_names=True,
    owned_children=frozenset(_HELIX_CHILDREN.split()),
)
PINOT = msgspec.structs.replace(HELIX, title="Pinot", read=_read_pinot)
