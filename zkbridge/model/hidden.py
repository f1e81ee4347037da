"""What the configuration of a cluster hides from everybody. Pure.

*Hidden* znodes never reach the bridge (`zkbridge.zookeeper.filter`). *Redacted* znodes come without their data.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from zkbridge.model.observations import Details, LabFacts, Probe
from zkbridge.model.znode import parent_of
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Path
from zkbridge.protocol.ensemble import MissingMetrics


class Hidden:
    """``hidden`` and ``redacted`` are paths, and include everything below them. The root cannot be hidden."""

    def __init__(self, hidden: Sequence[Path] = (), redacted: Sequence[Path] = ()) -> None:
        apart = dict.fromkeys(hidden)
        self.hidden = tuple(
            one for one in apart if not prefixes.is_covered((other for other in apart if other != one), one)
        )
        self.redacted = tuple(redacted)
        self.parents = frozenset(map(parent_of, self.hidden))
        """Znodes that have, or may have, a child that is hidden."""

    def __bool__(self) -> bool:
        return bool(self.hidden or self.redacted)

    def hides(self, path: Path) -> bool:
        return prefixes.is_covered(self.hidden, path)

    def redacts(self, path: Path) -> bool:
        return prefixes.is_covered(self.redacted, path)

    def probes(self, probes: tuple[Probe, ...]) -> tuple[Probe, ...]:
        """The answers of servers without their number of znodes, which includes hidden ones."""
        return tuple(msgspec.structs.replace(probe, znodes=None) for probe in probes) if self.hidden else probes

    def details(self, details: Details) -> Details:
        """The same for the other counts that include hidden znodes."""
        if not self.hidden:
            return details
        lacks = (*details.lacks, MissingMetrics("hidden", "server counts include hidden znodes"))
        return msgspec.structs.replace(details, watches=None, ephemerals=None, data_size=None, lacks=lacks)

    def lab(self, lab: LabFacts | None) -> LabFacts | None:
        """The facts about a lab, without its groups if these are hidden."""
        if lab is None:
            return None
        shown = {name: "" for name in ("election", "registry") if self.hides(getattr(lab, name))}
        return msgspec.structs.replace(lab, **shown)


NOTHING = Hidden()
