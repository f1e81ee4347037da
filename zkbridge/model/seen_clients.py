"""What a client does, as its own requests show it. Pure."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.tracing import ClientStep
from zkbridge.protocol.znodes import ZnodeKind


class SeenLine(msgspec.Struct, omit_defaults=True):
    """What one client did among the children of one znode, since it tried to create a sequential one there."""

    made: dict[Path, ZnodeKind] = {}
    """The sequential znodes that it created there and has not deleted, the oldest first."""
    created: Ms = 0
    """When it last tried to create one."""
    moved: Ms = 0
    """When anything last happened there: its request, an answer, or an event."""
    single: Ms = 0
    """The same without lists that leave a watch, and the events that these bring."""
    open: int = 0
    """Requests there that are not answered yet."""
    gone: Path = ""
    """The znode of which it learnt last that it is gone, if it has not looked there since."""
    since: Ms = 0
    """When it had last created a znode there, was woken, or connected."""
    looks: int = 0
    """How often it has looked there since then, at all or at one of the others."""
    looked: Ms = 0
    """When it did so last, since it created its znode."""
    pause: Ms = 0
    """The longest time that passed before it looked again."""
    ahead: int = -1
    """How many it believes to be ahead of its znode: those that it listed, without those of which it learnt that they
    are gone. -1 if that is not known."""
    chosen: bool = False
    """Whether it has set a watch on one of the others since it last listed them."""
    calm: bool = False
    """Whether it has also listed them without a watch. Then it wants the watch on all of them for something else."""
    again: bool = False
    """Whether it created a znode there after its connection had broken, though it had done so before."""
    several: bool = False
    """Whether it has had more than one znode there on purpose: without a broken connection between them."""


class SeenClient(msgspec.Struct, omit_defaults=True):
    """One session. Times are on the clock of the bridge's machine."""

    session: int
    """0 for a client that cannot be read from the beginning."""
    address: str
    """host:port that it connects from."""
    began: Ms
    """When it first connected."""
    connected: Ms
    """When it last connected."""
    heard: Ms = 0
    """When it last sent anything."""
    timeout: int = 0
    """ms"""
    lost: Ms = 0
    """When its connection ended; 0 while it is connected."""
    closed: bool = False
    """Whether it closed its session."""
    unread: str = ""
    """Why it is not known what it does, after 'it …'."""
    data: set[Path] = set()
    """Znodes whose change or deletion would wake it."""
    missing: set[Path] = set()
    """Znodes that did not exist when it asked, and whose creation would wake it."""
    children: set[Path] = set()
    """Znodes of which each new or deleted child would wake it."""
    always: set[Path] = set()
    """Znodes of which each change wakes it, of their data and of their children: these watches stay."""
    below: set[Path] = set()
    """Znodes of which any change at or below them would wake it."""
    lines: dict[Path, SeenLine] = {}
    """By the parent."""
    steps: list[ClientStep] = []
    """What it did last, the oldest first."""

    def shown(self, show: Callable[[Path], Path | None]) -> SeenClient:
        """The same with the paths that ``show`` returns, and without those for which it returns None."""

        def some(paths: set[Path]) -> set[Path]:
            return {path for path in map(show, paths) if path is not None}

        def one(path: Path) -> Path:
            return (show(path) or "") if path else ""

        lines = {}
        for parent, line in self.lines.items():
            made = {one(path): kind for path, kind in line.made.items() if one(path)}
            if one(parent):
                lines[one(parent)] = msgspec.structs.replace(line, made=made, gone=one(line.gone))
        steps = [
            msgspec.structs.replace(step, path=one(step.path)) for step in self.steps if one(step.path) or not step.path
        ]
        return msgspec.structs.replace(
            self,
            data=some(self.data),
            missing=some(self.missing),
            children=some(self.children),
            always=some(self.always),
            below=some(self.below),
            lines=lines,
            steps=steps,
        )
