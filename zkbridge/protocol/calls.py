"""What a hub may ask of the bridge, and what people may be permitted to do.

The method of a `zkbridge.protocol.frames.Call` is one of `METHODS`, `CHANGES` or `READS`. What a person asks for is one
of `PERMISSIONS`: these are also the names of audit rows. Parameters and values of calls on znodes are described in
`zkbridge.protocol.editing`, those on an ensemble's members in `zkbridge.protocol.ensemble`.
"""

from __future__ import annotations

from typing import Literal, get_args

NodeAction = Literal["stop", "kill", "pause", "resume", "start", "dismiss"]
ServerAction = Literal["stop", "kill", "pause", "resume", "start", "remove", "wipe"]
LinkAction = Literal["cut", "slow", "heal"]

NODE_ACTIONS: tuple[str, ...] = get_args(NodeAction)
SERVER_ACTIONS: tuple[str, ...] = get_args(ServerAction)
LINK_ACTIONS: tuple[str, ...] = get_args(LinkAction)

METHODS: tuple[str, ...] = (
    "node.add",
    "server.add",
    *(f"node.{action}" for action in NODE_ACTIONS),
    *(f"server.{action}" for action in SERVER_ACTIONS),
    *(f"link.{action}" for action in LINK_ACTIONS),
    "lab.heal",
)
"""``node.add`` takes ``count`` (1 when absent) and answers ``{"id": "node-6", "ids": ["node-6", …]}``; with ``warning``
if fewer were started than requested. All others of nodes and servers take ``{"id": …}``.

``server.add`` takes ``{"role": "participant"}`` or 'observer' and answers ``{"id": "4"}`` once it is a member.

``seconds`` (at most 3,600) says after how long the lab itself puts things right: it resumes what was paused (60 when
absent), starts a server that was stopped or killed (never when absent), opens a link (60 when absent).

``server.stop``, ``server.kill``, ``server.pause`` and ``server.wipe`` are refused where they would break the quorum,
unless ``{"force": true}`` is given too; so is ``link.cut``. ``server.remove`` is always refused then.

``node.start`` starts a node that has ended once more, under the same name, once its znodes are gone.

``link.cut``, ``link.slow`` and ``link.heal`` take ``from`` and ``to``: 'node-2',
'server-1', or 'ensemble' for all servers; where ``both`` is false (true when absent), only what goes that way.
``link.slow`` takes ``latency`` and ``jitter`` (ms), ``rate`` (kilobytes a second) and ``loss`` (percent). ``lab.heal``
ends all faults, and answers how many ``links`` it opened, processes it ``resumed`` and servers it ``started``."""

CHANGES: tuple[str, ...] = ("znode.create", "znode.set", "znode.delete", "znode.acl")
"""Changes of one znode. These are calls, and permissions with the same names."""

READS: tuple[str, ...] = (
    "znode.read",
    "znode.mark",
    "znode.verdict",
    "history.read",
    "history.subtree",
    "history.topic",
    "recording.read",
    "recording.overview",
    "history.differences",
    "usage.read",
    "search.read",
    "recording.tree",
    "subtree.count",
    "subtree.names",
    "subtree.page",
    "subtree.check",
    "subtree.apply",
    "session.lives",
    "session.life",
    "session.preview",
    "session.verdict",
    "alerts.read",
    "alerts.test",
    "ensemble.preview",
    "ensemble.verdict",
    "phone.join",
    "phone.leave",
    "phone.crash",
    "phone.heard",
    "phone.answer",
    "phone.read",
)
"""Calls that a person cannot ask for by name. ``subtree.apply`` changes znodes, as a step of a job in `LONG`. Those of
a phone are in `zkbridge.protocol.classroom`, and need no permission but `VIEW`."""

ALLOWED: frozenset[str] = frozenset({*CHANGES, "subtree.apply", "session.expire", "ensemble.reconfig"})
"""Calls that change a cluster. A bridge without ``--allow-changes`` refuses them."""

LONG: tuple[str, ...] = ("subtree.delete", "subtree.copy", "subtree.move", "subtree.import", "subtree.acl")
"""Jobs on whole subtrees; these are permissions. The web process carries them out in steps."""

SESSIONS: tuple[str, ...] = ("session.expire", "watches.read")
"""Calls about sessions, and permissions with the same names; see `zkbridge.protocol.sessions`."""

IDENTITY = "identity.use"
"""Call and permission: see a znode as another identity of ZooKeeper sees it. The password is a parameter."""

BY: frozenset[str] = frozenset(
    {
        "session.expire",
        "ensemble.restart",
        "alerts.change",
        "alerts.test",
        "phone.join",
        "phone.leave",
        "phone.crash",
        "phone.answer",
        "phone.read",
    }
)
"""Calls that get the name of the person in the parameter ``by``, for the records."""

DEMONSTRATIONS: tuple[str, ...] = ("scenario.run", "workload.run")
"""Demonstrations in a lab."""

SCENARIO: tuple[str, ...] = ("scenario.cancel", "scenario.reset")
"""Other calls that need the permission ``scenario.run``."""

WORKLOAD: tuple[str, ...] = ("workload.start", "workload.stop", "workload.clear")
"""Calls that need the permission ``workload.run``; see `zkbridge.protocol.workload`."""

ACCEPT = "ensemble.accept"
"""Call and permission: accept the current state of an ensemble that has lost changes. It changes only what is shown."""

PERMISSIONS: tuple[str, ...] = (
    *METHODS,
    *DEMONSTRATIONS,
    *SESSIONS,
    IDENTITY,
    *CHANGES,
    *LONG,
    "subtree.export",
    "metrics.read",
    "audit.read",
    ACCEPT,
    "ensemble.restart",
    "alerts.change",
    "users.manage",
    "ensemble.reconfig",
)
"""All permissions except `VIEW`."""

VIEW = "cluster.view"
"""The permission to look at a cluster. Nothing else is allowed there without it. Tokens do not need it: they can look
where their user can."""

PATIENCE: dict[str, float] = {
    "alerts.test": 65.0,
    "server.add": 50.0,
    "server.wipe": 50.0,
    "server.remove": 25.0,
    "ensemble.reconfig": 20.0,
    "history.subtree": 60.0,
    "history.differences": 60.0,
    "usage.read": 60.0,
    "search.read": 35.0,
    "session.lives": 60.0,
    "session.life": 60.0,
    "recording.tree": 120.0,
}
"""Seconds to wait for calls that take longer than others, because servers start, a leader is elected, or a
large history is searched."""

PROBLEM_STATUS: dict[str, int] = {
    "bad-request": 400,
    "not-authenticated": 401,
    "not-permitted": 403,
    "no-such-node": 404,
    "no-such-server": 404,
    "no-such-method": 404,
    "no-such-action": 404,
    "no-such-job": 404,
    "no-such-token": 404,
    "no-such-session": 404,
    "no-recording": 404,
    "bad-path": 400,
    "bad-acl": 400,
    "acl-denied": 403,
    "protected": 403,
    "no-znode": 404,
    "exists": 409,
    "wrong-version": 409,
    "not-empty": 409,
    "ephemeral-parent": 409,
    "unsupported": 409,
    "invalid-state": 409,
    "too-many": 409,
    "too-large": 413,
    "no-lab": 409,
    "would-lose-quorum": 409,
    "not-recorded": 503,
    "not-live": 503,
    "read-only": 503,
    "no-quorum": 503,
    "bridge-unavailable": 503,
    "unknown": 504,
    "failed": 500,
}
"""The HTTP status for each code with which a call can end."""
