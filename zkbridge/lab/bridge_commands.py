"""Bridge commands that control the lab's nodes, servers and links. Each is validated and recorded before it runs."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from typing import Any, Literal

from zkbridge.cluster_state import ClusterState
from zkbridge.lab.client import LabClient, LabError
from zkbridge.lab.server_commands import LabServerCommands
from zkbridge.model.process_log import ProcessRecord
from zkbridge.model.quorum import QuorumRule, ServerPair, describe_quorum_loss, directed_links, server_pairs
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.ensemble import VOTING_ROLES, Ensemble, Server
from zkbridge.protocol.frames import Call
from zkbridge.protocol.groups import Diagram, Node
from zkbridge.protocol.lab import Lab as LabTopic
from zkbridge.protocol.topics import format_topic, parse_topic

MAX_FAULT_SECONDS = 3_600


def check_param_names(params: dict[str, Any], *allowed: str) -> None:
    """Reject parameters that are not in ``allowed``, and a ``force`` that is not a boolean."""
    for name in params.keys() - set(allowed):
        raise CommandError(
            "bad-request", f"Unknown parameter {name[:80]!r}.", f"Allowed: {', '.join(allowed) or 'none'}."
        )
    if not isinstance(params.get("force", False), bool):
        raise CommandError("bad-request", "The parameter 'force' must be true or false.")


def read_endpoint(params: dict[str, Any], name: str) -> str:
    """Return the parameter ``name``, which must be a link endpoint."""
    endpoint = params.get(name)
    if not isinstance(endpoint, str) or not endpoint or len(endpoint) > 40:
        raise CommandError(
            "bad-request",
            f"The parameter {name!r} is missing or is not a link endpoint.",
            "An endpoint looks like 'ensemble', 'server-2' or 'node-3'.",
        )
    return endpoint


def read_seconds(params: dict[str, Any]) -> float | None:
    if params.get("seconds") is None:
        return None
    seconds = read_number(params, "seconds")
    if not 1 <= seconds <= MAX_FAULT_SECONDS:
        raise CommandError("bad-request", f"The parameter 'seconds' must be a number from 1 to {MAX_FAULT_SECONDS:,}.")
    return seconds


def read_number(params: dict[str, Any], name: str) -> float:
    value = params[name]
    if not isinstance(value, int | float) or isinstance(value, bool) or not 0 <= value <= 1e9:
        raise CommandError("bad-request", f"The parameter {name!r} must be a non-negative number.")
    return value


def read_id(params: dict[str, Any]) -> str:
    target_id = params.get("id")
    if not isinstance(target_id, str) or not target_id:
        raise CommandError(
            "bad-request",
            "The parameter 'id' is missing or is not a string.",
            "Use the ID of a node, such as 'node-3', or of a server, such as '2'.",
        )
    return target_id


def sanitize_username(text: str) -> str:
    return "".join(character for character in text[:150] if character.isprintable())


# A server that was stopped, killed or paused here counts as down for this long, regardless of the last probe.
ASSUME_DOWN_MS = 15_000.0

MAX_NODES_PER_CALL = 40

SLOW_LINK_PARAMS = ("latency", "jitter", "rate", "loss")

Signal = Literal["TERM", "KILL", "STOP", "CONT"]
SIGNALS: dict[str, Signal] = {"stop": "TERM", "kill": "KILL", "pause": "STOP", "resume": "CONT"}

_ENSEMBLE = parse_topic("ensemble")
_LAB = parse_topic("lab")

logger = logging.getLogger(__name__)


class LabCommands:
    """Validate lab commands and forward them to the supervisor.

    Args:
        lab: The supervisor client, or None if the cluster is not a lab.
        write_record: Appends to the lab's process log. It is called before each action.
    """

    def __init__(
        self,
        cluster_state: ClusterState,
        lab: LabClient | None,
        write_record: Callable[[ProcessRecord], None],
        clock: Callable[[], Ms],
        servers: LabServerCommands | None = None,
    ) -> None:
        self._cluster_state = cluster_state
        self._lab = lab
        self._server_commands = servers
        self._write_record = write_record
        self._clock = clock
        self._downed_at_ms: dict[str, Ms] = {}

    async def execute(self, call: Call) -> dict[str, Any]:
        """Execute a call, without retrying.

        Raises:
            CommandError: The call is invalid or would lose the quorum.
            LabError: The supervisor rejected the call or did not respond.
        """
        kind, _, action = call.method.partition(".")
        if call.method == "node.add":
            return await self._add_nodes(call)
        if kind == "link":
            return await self._control_link(call, action)
        if call.method == "server.add":
            check_param_names(call.params, "role")
            self._require_lab()
            return await self._required_server_commands.add(
                str(call.params.get("role", "participant")), lambda: self._record_request("", call)
            )
        if call.method == "lab.heal":
            check_param_names(call.params)
            lab = self._require_lab()
            self._record_request("", call)
            self._downed_at_ms.clear()
            return dict(await lab.heal_all(sanitize_username(call.by)))
        if kind == "node":
            await self._control_node(call, action)
            return {}
        return await self._control_server(call, action)

    async def _add_nodes(self, call: Call) -> dict[str, Any]:
        check_param_names(call.params, "count", "variant")
        count = call.params.get("count", 1)
        if not isinstance(count, int) or isinstance(count, bool) or not 1 <= count <= MAX_NODES_PER_CALL:
            raise CommandError(
                "bad-request", f"The parameter 'count' must be an integer from 1 to {MAX_NODES_PER_CALL}."
            )
        variant = call.params.get("variant", "")
        if not isinstance(variant, str):
            raise CommandError(
                "bad-request", "The parameter 'variant' must be a string.", "The variants are 'chain' and 'herd'."
            )
        lab = self._require_lab()
        self._record_request("", call)
        ids = await lab.add_nodes(count, variant)
        warning = {"warning": f"{len(ids)} of {count} nodes were started."} if len(ids) < count else {}
        return {"id": ids[0], "ids": ids} | warning

    async def _control_link(self, call: Call, action: str) -> dict[str, Any]:
        duration_params = () if action == "heal" else ("seconds",)
        extra_params = {"slow": SLOW_LINK_PARAMS, "cut": ("force",)}.get(action, ())
        check_param_names(call.params, "from", "to", "both", *duration_params, *extra_params)
        origin = read_endpoint(call.params, "from")
        to = read_endpoint(call.params, "to")
        both = call.params.get("both", True)
        if not isinstance(both, bool):
            raise CommandError("bad-request", "The parameter 'both' must be true or false.")
        seconds = read_seconds(call.params)
        link_settings = {name: read_number(call.params, name) for name in SLOW_LINK_PARAMS if name in call.params}
        lab = self._require_lab()
        by = sanitize_username(call.by)
        if action == "cut" and call.params.get("force") is not True:
            self._check_quorum_after_partition(origin, to, both)
        self._record_request("", call, f"{origin} {'and' if both else 'to'} {to}")
        if action == "cut":
            return {"fault": await lab.cut(origin, to, both, seconds, by)}
        if action == "slow":
            return {"fault": await lab.slow(origin, to, both, seconds, by, link_settings)}
        await lab.heal(origin, to, both, by)
        return {}

    async def _control_node(self, call: Call, action: str) -> None:
        check_param_names(call.params, "id", *(("seconds",) if action == "pause" else ()))
        node_id = read_id(call.params)
        group = self._cluster_state.group_of(node_id)
        diagram = self._cluster_state.value(
            parse_topic(format_topic("diagram", group=group) if group else "diagram"), self._clock()
        )
        assert isinstance(diagram, Diagram)
        node = diagram.nodes.get(node_id)
        if node is None:
            raise CommandError(
                "no-such-node", f"There is no node {node_id[:80]!r}.", "It may have been removed. Check the diagram."
            )
        if action == "dismiss":
            if action not in node.actions:
                raise CommandError("invalid-state", f"{node.name} is {node.state}. Only dead nodes can be dismissed.")
            if node.lab and self._lab is not None:
                self._record_request(node_id, call)
            self._cluster_state.dismiss(node_id, self._clock())
            return
        if not node.lab:
            raise CommandError(
                "no-lab",
                f"{node.name} was not started by a lab, so Zooscope cannot {action} it.",
                "Do this on the node's own host.",
            )
        lab = self._require_lab()
        if action not in node.actions:
            raise CommandError(
                "invalid-state", f"{node.name} cannot be {_PAST_PARTICIPLES[action]}: {_describe_state(node)}."
            )
        seconds = read_seconds(call.params)
        self._record_request(node_id, call)
        if action == "start":
            await lab.start_node(node_id)
        else:
            await lab.signal(node_id, SIGNALS[action], seconds, sanitize_username(call.by))

    async def _control_server(self, call: Call, action: str) -> dict[str, Any]:
        takes_down = action in ("stop", "kill", "pause")
        check_param_names(
            call.params, "id", *(("force", "seconds") if takes_down else ("force",) if action == "wipe" else ())
        )
        server_id = read_id(call.params)
        lab = self._require_lab()
        ensemble = self._cluster_state.value(_ENSEMBLE, self._clock())
        assert isinstance(ensemble, Ensemble)
        server = ensemble.servers.get(server_id)
        if server is None and action == "remove" and server_id in ensemble.processes:
            return await self._required_server_commands.remove(
                server_id, lambda: self._record_request(f"server-{server_id}", call)
            )
        if server is None:
            known_ids = ", ".join(ensemble.servers) or "none yet"
            raise CommandError("no-such-server", f"There is no server {server_id[:80]!r}.", f"Servers: {known_ids}.")
        if action not in server.actions:
            state = server.process or server.role
            raise CommandError(
                "invalid-state", f"Server {server_id} cannot be {_PAST_PARTICIPLES[action]}: it is {state}."
            )
        seconds = read_seconds(call.params)
        name = f"server-{server_id}"
        by = sanitize_username(call.by)
        if (takes_down or action == "wipe") and call.params.get("force") is not True:
            self._check_quorum_without(ensemble, server)
        if action == "remove":
            return await self._required_server_commands.remove(server_id, lambda: self._record_request(name, call))
        if action == "wipe":

            async def wipe() -> None:
                self._record_request(name, call)
                await self._take_down(server_id, lab.wipe_server(name))

            result = await self._required_server_commands.wipe(server_id, wipe)
            self._downed_at_ms.pop(server_id, None)
            return result
        self._record_request(name, call)
        if takes_down:
            await self._take_down(server_id, lab.signal(name, SIGNALS[action], seconds, by))
            return {}
        if action == "resume":
            await lab.signal(name, "CONT", None, by)
        else:
            await lab.start_server(name)
        self._downed_at_ms.pop(server_id, None)
        return {}

    async def _take_down(self, server_id: str, operation: Awaitable[None]) -> None:
        """Await ``operation``, and count the server as down immediately, before any probe has failed."""
        self._downed_at_ms[server_id] = self._clock()
        try:
            await operation
        except LabError as error:
            if error.problem.code != "unknown":
                del self._downed_at_ms[server_id]
            raise

    @property
    def _required_server_commands(self) -> LabServerCommands:
        if self._server_commands is None:
            raise CommandError("no-lab", "This cluster is not a lab, so servers cannot be added or removed.")
        return self._server_commands

    def _check_quorum_without(self, ensemble: Ensemble, server: Server) -> None:
        """Raise `CommandError` if taking ``server`` down would lose the quorum."""
        serving = self._serving_voters(ensemble)
        partitions = self._partitioned_pairs()
        leader = ensemble.leader
        rule = QuorumRule.from_members(ensemble.servers.values())
        others = serving - {server.id}
        remaining = rule.largest_connected_set(others, leader, partitions)
        if (
            server.id in serving
            and rule.has_quorum(rule.largest_connected_set(serving, leader, partitions))
            and not rule.has_quorum(remaining)
        ):
            qualifier = " and connected to each other" if rule.has_quorum(others) else ""
            raise CommandError(
                "would-lose-quorum",
                f"Without server {server.id}, only {rule.count_units(remaining)} of {rule.size} {rule.unit} "
                f"would be up{qualifier}, and a quorum needs {rule.required}. "
                "Writes would fail until a server is restarted.",
                "Start another server first, or confirm to proceed anyway.",
            )

    def _check_quorum_after_partition(self, origin: str, to: str, both: bool) -> None:
        """Raise `CommandError` if partitioning this link would lose the quorum."""
        ensemble = self._cluster_state.value(_ENSEMBLE, self._clock())
        assert isinstance(ensemble, Ensemble)
        rule = QuorumRule.from_members(ensemble.servers.values())
        servers = [f"server-{server_id}" for server_id in ensemble.servers]
        new_partitions = server_pairs(directed_links(origin, to, both, servers))
        warning = describe_quorum_loss(
            rule, self._serving_voters(ensemble), ensemble.leader, self._partitioned_pairs(), new_partitions
        )
        if warning:
            raise CommandError("would-lose-quorum", warning, "Heal another link first, or confirm to proceed anyway.")

    def _serving_voters(self, ensemble: Ensemble) -> set[str]:
        """Return the IDs of the serving voters, excluding those that were just stopped, killed or paused."""
        now = self._clock()
        down = {
            server_id for server_id, downed_at_ms in self._downed_at_ms.items() if now - downed_at_ms < ASSUME_DOWN_MS
        }
        return {
            server.id
            for server in ensemble.servers.values()
            if server.voter and server.role in VOTING_ROLES and server.id not in down
        }

    def _partitioned_pairs(self) -> frozenset[ServerPair]:
        """Return the pairs of servers that a network partition separates."""
        lab = self._cluster_state.value(_LAB, self._clock())
        links = lab.links.values() if isinstance(lab, LabTopic) else ()
        return server_pairs((link.origin, link.to) for link in links if link.state == "cut")

    def _require_lab(self) -> LabClient:
        if self._lab is None:
            raise CommandError(
                "no-lab",
                "This cluster was not started by a lab, so Zooscope cannot control its processes.",
                "Control the processes on their own hosts.",
            )
        return self._lab

    def _record_request(self, process_name: str, call: Call, to: str = "") -> None:
        """Record the request in the process log. If that fails, raise `CommandError` so that the action does not run."""
        record = ProcessRecord(
            self._clock(), process_name or "lab", "asked", action=call.method, by=sanitize_username(call.by), to=to
        )
        try:
            self._write_record(record)
        except OSError as error:
            raise CommandError(
                "failed", f"This action cannot be recorded, so nothing was done: {error.strerror}."
            ) from error
        logger.info("%s %s by %s", call.method, process_name, record.by)


_PAST_PARTICIPLES = {
    "stop": "stopped",
    "kill": "killed",
    "pause": "paused",
    "resume": "resumed",
    "start": "started",
    "remove": "removed",
    "wipe": "wiped",
}


def _describe_state(node: Node) -> str:
    """Describe the node's state, to explain why an action does not apply."""
    if node.state == "dead" or node.ended_at is not None:
        return f"its process has exited{f' ({node.cause})' if node.cause else ''}"
    return "it is not paused" if node.state == "alive" else f"it is {node.state}"
