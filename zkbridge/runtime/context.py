"""The state that all features of a bridge share. Nothing here performs I/O or reads a clock."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.limits import ServerLimits
from zkbridge.model.observations import SessionStatus
from zkbridge.protocol.base import Ms, Path
from zkbridge.runtime.signals import Inputs, Phase
from zkbridge.runtime.topics import TopicRegistry


@dataclass(frozen=True)
class ClusterProfile:
    """What is known about a cluster in advance. The defaults describe one that Zooscope only observes.

    Attributes:
        is_managed: Zooscope started the cluster's processes, and can restart them.
        is_detailed: Events describe individual znodes instead of applications, and every frame is recorded.
        is_data_directory: The tree and the history come from files, so nothing is recorded.
        tick_ms: The servers' tickTime, or 0 if it is not known.
        election: The path of the election that is always the main group, or None to choose among the detected groups.
        registry: The service registry that belongs to ``election``.
        separate_group: The path of a group that has its own page, and is therefore left out of the summary.
    """

    is_managed: bool = False
    is_detailed: bool = False
    is_data_directory: bool = False
    tick_ms: int = 0
    election: Path | None = None
    registry: Path = ""
    separate_group: Path = ""


@dataclass
class Context:
    """The cluster as features see it: its tree, the inputs that they receive, and the registry for their topics.

    Attributes:
        name: The cluster's display name.
        cpu_clock: Returns CPU seconds, to limit the work per update. Without it, there is no limit.
        session: The latest state of the bridge's own session.
    """

    name: str
    started_at: Ms
    tree: Tree = field(default_factory=Tree)
    change_log: ChangeLog = field(default_factory=ChangeLog)
    profile: ClusterProfile = ClusterProfile()
    hidden: PathFilter = NO_FILTER
    chroot: Path = ""
    cpu_clock: Callable[[], float] | None = None
    limits: ServerLimits = field(default_factory=ServerLimits)
    inputs: Inputs = field(default_factory=Inputs, init=False)
    topics: TopicRegistry = field(default_factory=TopicRegistry, init=False)
    session: SessionStatus = field(init=False)

    def __post_init__(self) -> None:
        self.session = SessionStatus("connecting", self.started_at)
        self.inputs.session.connect(self._on_session, Phase.EARLY)

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        self.session = status
