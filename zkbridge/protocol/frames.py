"""The frames between bridge, hub and page. The same ones travel on both hops.

Client to server: `Subscribe`, `Unsubscribe`, `Ack`, and from a hub `Call` and `Present`.
Server to client: `Hello`, `Heartbeat`, `Snapshot`, `Delta`, `ErrorFrame`, and to a hub `Result`.
Only to a hub: `Limits`.
Through Redis, to all hubs: `Snapshot`, `Delta`, `Published`.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal

import msgspec

from zkbridge.protocol.base import Message, Ms, Problem, Request

PROTOCOL = 1
"""Rises when a client written for the number before would misread a frame."""

MAX_FRAME = 65_536
"""Bytes of the largest frame that a page may send."""

MAX_HUB_FRAME = 25_165_824
"""The same of a hub, whose calls carry data of znodes (`zkbridge.protocol.editing.LARGEST`) in base64."""

MAX_BRIDGE_FRAME = 67_108_864
"""The same of a bridge."""

MAX_SILENCE = 2.5
"""Seconds without a frame after which a web process gives up a bridge, or Redis. There is a beat each second."""

Places = tuple[int, int, int]
"""Of one person: pages, topics with parameters, and searches."""

MOST_PLACES: Places = (100, 400, 16)
"""What one person may have open on a cluster, in all web processes together."""

NO_PLACES: Places = (0, 0, 0)

ClusterCondition = Literal["connecting", "live", "catching-up", "stale", "read-only", "no-quorum", "down"]
"""Of a cluster, in one word: as in topic ``status``, or 'down' where its bridge is."""


class Subscribe(Request, frozen=True, tag_field="op", tag="subscribe"):
    """Ask for a topic: one `Snapshot` now, then `Delta` frames. A second time asks for a fresh snapshot."""

    topic: str


class Unsubscribe(Request, frozen=True, tag_field="op", tag="unsubscribe"):
    """End a topic. No answer; frames already on the way may still arrive."""

    topic: str


class Ack(Request, frozen=True, tag_field="op", tag="ack"):
    """A page says how many frames it has taken in since the socket opened.

    Obligation of the page: at least every 16 frames and, with any unacknowledged, every 500 ms.
    """

    n: int


class Call(Request, frozen=True, tag_field="op", tag="call"):
    """A hub asks the bridge to act. Pages never send this: they use HTTP."""

    id: int
    method: str
    params: dict[str, Any] = {}
    by: str = ""


class Present(Request, frozen=True, tag_field="op", tag="present"):
    """A hub says how many pages it has, and who has them. The bridge tells the other hubs."""

    viewers: Annotated[int, msgspec.Meta(ge=0, le=100_000)]
    people: dict[str, Places] = {}
    """What people have open at this hub. Only those are here for whom it has changed."""


class HubSubscribe(Subscribe, frozen=True, tag="subscribe"):
    """``turn``: how many topics the person has who asked for it; 0 for what every page needs. If the bridge has more to
    compute than it has time for, topics with a lower number go first. Subscribe again to change only the number.
    """

    turn: int = 0
    published: bool = False
    """Whether the frames come through Redis (`Published`), and no longer on this connection."""


ClientFrame = Subscribe | Unsubscribe | Ack
HubFrame = HubSubscribe | Unsubscribe | Call | Present


class ClusterTitle(Message, frozen=True):
    """A cluster that this Zooscope shows; its pages and sockets are below ``/c/NAME``."""

    name: str
    title: str
    label: str = ""
    """The kind of cluster, such as ``production``."""


class Hello(Message, frozen=True, tag_field="type", tag="hello"):
    """First frame on any socket. ``run`` changes when the bridge is started anew."""

    run: str
    cluster: str
    at: Ms
    lab: bool = False
    protocol: int = PROTOCOL
    role: Literal["", "viewer", "operator", "admin"] = ""
    user: str = ""
    permissions: list[str] = []
    """The permissions that the user has at least somewhere; ``GET /api/me`` says where."""
    read_only: bool = False
    """Whether Zooscope was started without ``--allow-changes``, so that nobody can change the tree."""
    name: str = ""
    """The name of this cluster in addresses, if there are several."""
    clusters: list[ClusterTitle] = []
    """All clusters that the user may look at; empty if there is only one."""
    hidden: list[str] = []
    redacted: list[str] = []
    """The paths that the bridge hides and redacts. Only web processes receive them, never browsers."""


class Heartbeat(Message, frozen=True, tag_field="type", tag="heartbeat"):
    """Once a second. From the hub it also says how the bridge is doing."""

    at: Ms
    bridge: Literal["up", "unresponsive", "down"] = "up"
    since: Ms | None = None
    """Since when that is so. From the bridge: since when it has answered without a pause."""
    viewers: int = 0
    """The open pages of this cluster. From the bridge: those of other web processes."""
    states: dict[str, ClusterCondition] = {}
    """If there are several clusters: the state of each, by name, as in `zkbridge.protocol.status.Status`; ``down``
    if its bridge is down."""
    command: str = ""
    """From the hub, if no bridge has answered since the web process started: the command that starts one."""
    bridges_down: list[str] = []
    """From the hub, to admins, if there are several bridges: the addresses at which none answers."""


class Limits(Message, frozen=True, tag_field="type", tag="limits"):
    """To a hub, when it has changed: people who have as many places as one person may, at all hubs together, and how
    many of them this hub can give."""

    people: dict[str, Places] = {}


class Snapshot(Message, frozen=True, tag_field="type", tag="snapshot"):
    """The whole value of a topic. It replaces whatever the client had."""

    topic: str
    epoch: int
    seq: int
    data: msgspec.Raw | dict[str, Any]


class Delta(Message, frozen=True, tag_field="type", tag="delta"):
    """A JSON merge patch (RFC 7396) on the topic's value at ``seq - 1`` of the same epoch."""

    topic: str
    epoch: int
    seq: int
    patch: msgspec.Raw | dict[str, Any]


class ErrorFrame(Message, frozen=True, tag_field="type", tag="error"):
    """A frame of the client was refused, or a topic ended by itself."""

    problem: Problem
    topic: str = ""


class Result(Message, frozen=True, tag_field="type", tag="result"):
    """The end of a `Call`: ``value``, or ``problem``.

    ``unknown`` in ``problem.code`` says that the call may or may not have taken effect.
    """

    id: int
    value: dict[str, Any] | None = None
    problem: Problem | None = None


class Published(Message, frozen=True, tag_field="type", tag="published"):
    """Once a second from a bridge that publishes topics through Redis. ``number`` rises by one each time."""

    number: int
    last: dict[str, tuple[int, int]] = {}
    """The epoch and seq of the last frame of each topic that was published since the message before."""


def channel(run: str, topic: str = "") -> str:
    """The Redis channel of a topic, or of `Published`, for the bridge's run in `Hello`."""
    return f"zooscope:{run}:{topic}"
