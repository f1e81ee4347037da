"""What is known of one process: of a node, of a server, or of a client of which there is only a session. Pure."""

from __future__ import annotations

import re
from typing import Literal

import msgspec

from zkbridge.events import types as ev
from zkbridge.events.types import Event
from zkbridge.model.process_log import Record, is_node
from zkbridge.protocol.base import Hex, Ms, Path
from zkbridge.protocol.ensemble import ProcessState


class Process(msgspec.Struct):
    """As the lab's records tell since it was started; `zkbridge.events.correlator.Chronicle` reads them. A moment or
    path that is not known is 0 or ''."""

    id: str
    """'node-2', 'server-1', 'bridge'; of a client that is no node of a lab, its session in hex."""
    again: bool = False
    """Whether there was another process with its id before."""
    pid: int | None = None
    state: ProcessState | Literal[""] = ""
    since: Ms = 0
    """When ``state`` began."""
    started: Ms = 0
    how: str = ""
    """How it ended: 'kill -9', 'stopped', 'signal 11', 'exit code 1'."""
    asked: str = ""
    """The last action that a person asked for: 'kill', 'stop', 'pause' …"""
    by: str = ""
    """Who did."""
    dismissed: bool = False
    """A person dismissed the node after its end, or the server is no member of the ensemble."""
    trouble: Event | None = None
    """Since when ZooKeeper cannot hear from it; None while all is well."""
    session: Hex = ""
    server: str = ""
    """host:port of the server that it is connected to."""
    timeout: int = 0
    """Of its session in ms, as negotiated."""
    timeout_asked: int = 0
    connection: Literal["", "connected", "suspended", "lost"] = ""
    """As it says itself."""
    connected: Ms = 0
    candidate: Path = ""
    """Its znode in its election."""
    joined: Ms = 0
    election: Path = ""
    """Where that is not the lab's usual one."""
    elected: Path = ""
    """Its candidate, once it says that it leads."""
    elected_at: Ms = 0
    acknowledged: Path = ""
    """The candidate that it says leads."""
    watching: Path = ""
    """The znode that it says it watches, until that watch fires."""
    fired: Path = ""
    """The znode whose watch fired last."""
    fired_at: Ms = 0

    @property
    def node(self) -> bool:
        """Whether it is a node of a lab."""
        return is_node(self.id)

    @property
    def numeral(self) -> str:
        """The number at the end of a node's id."""
        found = re.search(r"\d{1,3}$", self.id) if self.node else None
        return found.group() if found else ""

    @property
    def runs(self) -> bool:
        """Also while it is paused."""
        return self.state in ("running", "paused")

    @property
    def paused(self) -> Ms | None:
        """Since when it is; None while it is not."""
        return self.since if self.state == "paused" else None

    @property
    def ended(self) -> Ms | None:
        """When it did; None where it did not, or nobody said."""
        return self.since if self.state and not self.runs else None

    def become(self, state: ProcessState, at: Ms) -> None:
        if state != self.state:
            self.state, self.since = state, at

    def end(self, record: Record) -> None:
        """Whose doing it was follows from what was asked for before, and from how it ended."""
        stopping = self.asked in ("stop", "wipe") or (isinstance(self.trouble, ev.ProcessStopping))
        if self.asked == "kill" or record.signal == 9:
            self.state, self.how = "killed", "kill -9"
        elif stopping or record.signal == 15 or record.code in (0, 143):
            self.state, self.how = "stopped", "stopped"
        else:
            self.state = "exited"
            self.how = f"exit code {record.code}" if record.signal is None else f"signal {record.signal}"
        self.since, self.connection = record.at, ""
