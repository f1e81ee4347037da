"""Limit the size of the ``groups`` topic, which lists the detected elections, locks and other applications."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice

import msgspec

from zkbridge.protocol.base import Path
from zkbridge.protocol.groups import Group, Groups, Leadership
from zkbridge.protocol.problems import HealthStatus

# A browser takes about a second to parse this much JSON.
MAX_TOPIC_BYTES = 8_000_000

_MAX_GROUPS = 10_000

_STATE_PRIORITY: tuple[HealthStatus, ...] = ("critical", "warning", "unknown", "healthy")


def truncate_groups(groups: Mapping[Path, Group], leader_history: Mapping[Path, list[Leadership]]) -> Groups:
    """Return the groups that fit within the size limits, together with the number of omitted groups.

    Recognized applications are included before unrecognized groups. Within each category, unhealthy groups come first.
    """

    def rank(group: Group) -> tuple[bool, int, Path]:
        return not group.kind, _STATE_PRIORITY.index(group.state), group.path

    included = set[Path]()
    remaining_bytes = MAX_TOPIC_BYTES
    for group in islice(sorted(groups.values(), key=rank), _MAX_GROUPS):
        size = len(msgspec.json.encode((group, leader_history.get(group.path))))
        if size <= remaining_bytes:
            remaining_bytes -= size
            included.add(group.path)
    return Groups(
        {path: group for path, group in groups.items() if path in included},
        {path: terms for path, terms in leader_history.items() if path in included},
        len(groups) - len(included),
    )
