"""The commands that a script can repeat several times per second, while it waits for a condition."""

from typing import Annotated

from msgspec import Meta

from zkbridge.protocol.base import Message, Request, ZnodePath

ShouldSync = Annotated[
    bool,
    Meta(description="Include every write that was acknowledged so far. A loop needs this only at first."),
]


class PollZnode(Request, frozen=True):
    """``znode.poll``: read whether a znode exists, with a single request to a server."""

    path: ZnodePath
    sync: ShouldSync = False
    data_length: Annotated[int, Meta(ge=0, lt=1 << 31)] | None = None
    """Also read the data if it has this many bytes. This requires `znode.read`."""


class PolledZnode(Message, frozen=True):
    exists: bool
    children: int | None = None
    """The number of children. Absent if the znode does not exist, or if its ACL withholds its Stat."""
    data: bytes | None = None
    """The data, if it has the requested length. Null data counts as empty."""


class PollLeader(Request, frozen=True):
    """``application.poll``: find out whether the application at a path has a leader, or the lock there a holder."""

    path: ZnodePath
    sync: ShouldSync = False


class PolledLeader(Message, frozen=True):
    has_leader: bool | None = None
    """Absent if Zooscope cannot tell."""
    reason: str = ""
    """Why Zooscope cannot tell."""
