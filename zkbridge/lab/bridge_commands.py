"""Changes of the lab by people: its nodes, servers and links. Each is checked, recorded, and done once."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from typing import Any, Literal

from zkbridge.cluster_state import ClusterState
from zkbridge.lab.client import LabClient, LabError
from zkbridge.lab.server_commands import LabServerCommands
from zkbridge.model.process_log import Record
from zkbridge.model.quorum import Pair, Rule, cost, pairs, ways
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.ensemble import VOTING_ROLES, Ensemble, Server
from zkbridge.protocol.frames import Call
from zkbridge.protocol.groups import Diagram, Node
from zkbridge.protocol.lab import Lab as LabTopic
from zkbridge.protocol.topics import format_topic, parse_topic

LONGEST = 3_600
"""Seconds that a fault can last."""


def only(params: dict[str, Any], *allowed: str) -> None:
    """Raise `CommandError` for a parameter that is not ``allowed``."""
    for name in params.keys() - set(allowed):
        raise CommandError(
            "bad-request", f"Unknown parameter {name[:80]!r}.", f"Allowed: {', '.join(allowed) or 'none'}."
        )
    if not isinstance(params.get("force", False), bool):
        raise CommandError("bad-request", "The parameter 'force' must be true or false.")


def end_of_link(params: dict[str, Any], name: str) -> str:
    """The parameter ``name``: one end of a link."""
    end = params.get(name)
    if not isinstance(end, str) or not end or len(end) > 40:
        raise CommandError(
            "bad-request",
            f"The parameter {name!r} is missing or is not a link endpoint.",
            "An endpoint looks like 'ensemble', 'server-2' or 'node-3'.",
        )
    return end


def seconds_of(params: dict[str, Any]) -> float | None:
    if params.get("seconds") is None:
        return None
    seconds = figure(params, "seconds")
    if not 1 <= seconds <= LONGEST:
        raise CommandError("bad-request", f"The parameter 'seconds' must be a number from 1 to {LONGEST:,}.")
    return seconds


def figure(params: dict[str, Any], name: str) -> float:
    value = params[name]
    if not isinstance(value, int | float) or isinstance(value, bool) or not 0 <= value <= 1e9:
        raise CommandError("bad-request", f"The parameter {name!r} must be a non-negative number.")
    return value


def ident_of(params: dict[str, Any]) -> str:
    ident = params.get("id")
    if not isinstance(ident, str) or not ident:
        raise CommandError(
            "bad-request",
            "The parameter 'id' is missing or is not a string.",
            "Use the ID of a node, such as 'node-3', or of a server, such as '2'.",
        )
    return ident


def printable(text: str) -> str:
    return "".join(character for character in text[:150] if character.isprintable())


KILLS_COUNT = 15_000.0
"""ms for which a server counts as down after it was stopped, killed or paused here, whatever the last probe said."""

MOST_AT_ONCE = 40
"""Nodes that can be added at once."""

HOW = ("latency", "jitter", "rate", "loss")

Signal = Literal["TERM", "KILL", "STOP", "CONT"]
SIGNALS: dict[str, Signal] = {"stop": "TERM", "kill": "KILL", "pause": "STOP", "resume": "CONT"}

_ENSEMBLE, _LAB = parse_topic("ensemble"), parse_topic("lab")

logger = logging.getLogger(__name__)


class LabCommands:
    """``lab`` is None if there is no lab. ``write`` adds a record to the lab's file before anything is done."""

    def __init__(
        self,
        cluster_state: ClusterState,
        lab: LabClient | None,
        write: Callable[[Record], None],
        clock: Callable[[], Ms],
        servers: LabServerCommands | None = None,
    ) -> None:
        self._cluster_state = cluster_state
        self._lab = lab
        self._server_commands = servers
        self._write = write
        self._clock = clock
        self._killed: dict[str, Ms] = {}

    async def carry_out(self, call: Call) -> dict[str, Any]:
        """Do what one of `METHODS` says, once. Raise `CommandError` or `LabError`."""
        kind, _, action = call.method.partition(".")
        if call.method == "node.add":
            return await self._add(call)
        if kind == "link":
            return await self._link(call, action)
        if call.method == "server.add":
            only(call.params, "role")
            self._need_lab()
            return await self._lab_servers.add(str(call.params.get("role", "participant")), lambda: self._ask("", call))
        if call.method == "lab.heal":
            only(call.params)
            lab = self._need_lab()
            self._ask("", call)
            self._killed.clear()
            return dict(await lab.heal_all(printable(call.by)))
        if kind == "node":
            await self._node(call, action)
            return {}
        return await self._server(call, action)

    async def _add(self, call: Call) -> dict[str, Any]:
        only(call.params, "count", "variant")
        count = call.params.get("count", 1)
        if not isinstance(count, int) or isinstance(count, bool) or not 1 <= count <= MOST_AT_ONCE:
            raise CommandError("bad-request", f"The parameter 'count' must be an integer from 1 to {MOST_AT_ONCE}.")
        variant = call.params.get("variant", "")
        if not isinstance(variant, str):
            raise CommandError(
                "bad-request", "The parameter 'variant' must be a string.", "The variants are 'chain' and 'herd'."
            )
        lab = self._need_lab()
        self._ask("", call)
        ids = await lab.add_nodes(count, variant)
        short = {"warning": f"{len(ids)} of {count} nodes were started."} if len(ids) < count else {}
        return {"id": ids[0], "ids": ids} | short

    async def _link(self, call: Call, action: str) -> dict[str, Any]:
        timed = () if action == "heal" else ("seconds",)
        more = {"slow": HOW, "cut": ("force",)}.get(action, ())
        only(call.params, "from", "to", "both", *timed, *more)
        origin, to = end_of_link(call.params, "from"), end_of_link(call.params, "to")
        both = call.params.get("both", True)
        if not isinstance(both, bool):
            raise CommandError("bad-request", "The parameter 'both' must be true or false.")
        seconds = seconds_of(call.params)
        how = {name: figure(call.params, name) for name in HOW if name in call.params}
        lab, by = self._need_lab(), printable(call.by)
        if action == "cut" and call.params.get("force") is not True:
            self._keep_together(origin, to, both)
        self._ask("", call, f"{origin} {'and' if both else 'to'} {to}")
        if action == "cut":
            return {"fault": await lab.cut(origin, to, both, seconds, by)}
        if action == "slow":
            return {"fault": await lab.slow(origin, to, both, seconds, by, how)}
        await lab.heal(origin, to, both, by)
        return {}

    async def _node(self, call: Call, action: str) -> None:
        only(call.params, "id", *(("seconds",) if action == "pause" else ()))
        ident = ident_of(call.params)
        group = self._cluster_state.group_of(ident)
        stage = self._cluster_state.value(
            parse_topic(format_topic("diagram", group=group) if group else "diagram"), self._clock()
        )
        assert isinstance(stage, Diagram)
        node = stage.nodes.get(ident)
        if node is None:
            raise CommandError(
                "no-such-node", f"There is no node {ident[:80]!r}.", "It may have been removed. Check the diagram."
            )
        if action == "dismiss":
            if action not in node.actions:
                raise CommandError("invalid-state", f"{node.name} is {node.state}. Only dead nodes can be dismissed.")
            if node.lab and self._lab is not None:
                self._ask(ident, call)
            self._cluster_state.dismiss(ident, self._clock())
            return
        if not node.lab:
            raise CommandError(
                "no-lab",
                f"{node.name} was not started by a lab, so Zooscope cannot {action} it.",
                "Do this on the node's own host.",
            )
        lab = self._need_lab()
        if action not in node.actions:
            raise CommandError("invalid-state", f"{node.name} cannot be {_DONE[action]}: {_standing(node)}.")
        seconds = seconds_of(call.params)
        self._ask(ident, call)
        if action == "start":
            await lab.start_node(ident)
        else:
            await lab.signal(ident, SIGNALS[action], seconds, printable(call.by))

    async def _server(self, call: Call, action: str) -> dict[str, Any]:
        breaks = action in ("stop", "kill", "pause")
        only(call.params, "id", *(("force", "seconds") if breaks else ("force",) if action == "wipe" else ()))
        ident = ident_of(call.params)
        lab = self._need_lab()
        ensemble = self._cluster_state.value(_ENSEMBLE, self._clock())
        assert isinstance(ensemble, Ensemble)
        server = ensemble.servers.get(ident)
        if server is None and action == "remove" and ident in ensemble.processes:
            return await self._lab_servers.remove(ident, lambda: self._ask(f"server-{ident}", call))
        if server is None:
            known = ", ".join(ensemble.servers) or "none yet"
            raise CommandError("no-such-server", f"There is no server {ident[:80]!r}.", f"Servers: {known}.")
        if action not in server.actions:
            is_now = server.process or server.role
            raise CommandError("invalid-state", f"Server {ident} cannot be {_DONE[action]}: it is {is_now}.")
        seconds, name, by = seconds_of(call.params), f"server-{ident}", printable(call.by)
        if (breaks or action == "wipe") and call.params.get("force") is not True:
            self._keep_quorum(ensemble, server)
        if action == "remove":
            return await self._lab_servers.remove(ident, lambda: self._ask(name, call))
        if action == "wipe":

            async def wipe() -> None:
                self._ask(name, call)
                await self._down(ident, lab.wipe_server(name))

            done = await self._lab_servers.wipe(ident, wipe)
            self._killed.pop(ident, None)
            return done
        self._ask(name, call)
        if breaks:
            await self._down(ident, lab.signal(name, SIGNALS[action], seconds, by))
            return {}
        if action == "resume":
            await lab.signal(name, "CONT", None, by)
        else:
            await lab.start_server(name)
        self._killed.pop(ident, None)
        return {}

    async def _down(self, ident: str, doing: Awaitable[None]) -> None:
        """Carry it out; the server counts as down at once, though no probe has missed it yet."""
        self._killed[ident] = self._clock()
        try:
            await doing
        except LabError as error:
            if error.problem.code != "unknown":
                del self._killed[ident]
            raise

    @property
    def _lab_servers(self) -> LabServerCommands:
        if self._server_commands is None:
            raise CommandError("no-lab", "This cluster is not a lab, so servers cannot be added or removed.")
        return self._server_commands

    def _keep_quorum(self, ensemble: Ensemble, server: Server) -> None:
        """Refuse to break a quorum."""
        serving, cut, leader = self._serving(ensemble), self._cut(), ensemble.leader
        rule, rest = Rule.of(ensemble.servers.values()), serving - {server.id}
        left = rule.together(rest, leader, cut)
        if server.id in serving and rule.holds(rule.together(serving, leader, cut)) and not rule.holds(left):
            hear = " and connected to each other" if rule.holds(rest) else ""
            raise CommandError(
                "would-lose-quorum",
                f"Without server {server.id}, only {rule.counted(left)} of {rule.size} {rule.unit} would be up{hear}, "
                f"and a quorum needs {rule.needs}. Writes would fail until a server is restarted.",
                "Start another server first, or confirm to proceed anyway.",
            )

    def _keep_together(self, origin: str, to: str, both: bool) -> None:
        """Refuse to part servers so that no quorum is left."""
        ensemble = self._cluster_state.value(_ENSEMBLE, self._clock())
        assert isinstance(ensemble, Ensemble)
        rule, servers = Rule.of(ensemble.servers.values()), [f"server-{ident}" for ident in ensemble.servers]
        more = pairs(ways(origin, to, both, servers))
        words = cost(rule, self._serving(ensemble), ensemble.leader, self._cut(), more)
        if words:
            raise CommandError("would-lose-quorum", words, "Heal another link first, or confirm to proceed anyway.")

    def _serving(self, ensemble: Ensemble) -> set[str]:
        """Voters that serve. Those just ended or frozen count as down though no probe has missed them yet."""
        now = self._clock()
        down = {ident for ident, at in self._killed.items() if now - at < KILLS_COUNT}
        return {
            server.id
            for server in ensemble.servers.values()
            if server.voter and server.role in VOTING_ROLES and server.id not in down
        }

    def _cut(self) -> frozenset[Pair]:
        """Servers that do not hear each other, because links between them are cut."""
        lab = self._cluster_state.value(_LAB, self._clock())
        links = lab.links.values() if isinstance(lab, LabTopic) else ()
        return pairs((link.origin, link.to) for link in links if link.state == "cut")

    def _need_lab(self) -> LabClient:
        if self._lab is None:
            raise CommandError(
                "no-lab",
                "This cluster was not started by a lab, so Zooscope cannot control its processes.",
                "Control the processes on their own hosts.",
            )
        return self._lab

    def _ask(self, who: str, call: Call, to: str = "") -> None:
        """Say in the lab's records what is about to be done; without that it is not done."""
        record = Record(self._clock(), who or "lab", "asked", action=call.method, by=printable(call.by), to=to)
        try:
            self._write(record)
        except OSError as error:
            raise CommandError(
                "failed", f"This action cannot be recorded, so nothing was done: {error.strerror}."
            ) from error
        logger.info("%s %s by %s", call.method, who, record.by)


_DONE = {
    "stop": "stopped",
    "kill": "killed",
    "pause": "paused",
    "resume": "resumed",
    "start": "started",
    "remove": "removed",
    "wipe": "wiped",
}


def _standing(node: Node) -> str:
    """What a node is now, to say why an action makes no sense."""
    if node.state == "dead" or node.ended_at is not None:
        return f"its process has exited{f' ({node.cause})' if node.cause else ''}"
    return "it is not paused" if node.state == "alive" else f"it is {node.state}"
