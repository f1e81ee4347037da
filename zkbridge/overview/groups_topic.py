"""Keeps topic ``groups`` short enough to be sent, however many groups there are. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice

import msgspec

from zkbridge.protocol.base import Path
from zkbridge.protocol.groups import Group, GroupHealth, Groups, Leadership

MOST_BYTES = 8_000_000
"""Of the groups that are sent. A page reads this in about a second."""

_MOST = 10_000
"""Groups that are sent, at the most."""

_ORDER: tuple[GroupHealth, ...] = ("broken", "attention", "unknown", "ok")


def fit(groups: Mapping[Path, Group], led: Mapping[Path, list[Leadership]]) -> Groups:
    """Those that need attention come first, and those that no declaration knows last. What has no room is counted."""

    def rank(group: Group) -> tuple[bool, int, Path]:
        return not group.kind, _ORDER.index(group.state), group.path

    kept, left = set[Path](), MOST_BYTES
    for group in islice(sorted(groups.values(), key=rank), _MOST):
        size = len(msgspec.json.encode((group, led.get(group.path))))
        if size <= left:
            left -= size
            kept.add(group.path)
    return Groups(
        {path: group for path, group in groups.items() if path in kept},
        {path: known for path, known in led.items() if path in kept},
        len(groups) - len(kept),
    )
