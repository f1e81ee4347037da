"""Topic ``lab``: what is broken, from the supervisor's records, and what processes need, from measurements. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from zkbridge.ensemble.state import EnsembleState
from zkbridge.events import process
from zkbridge.model.observations import LabFacts, Usage
from zkbridge.model.process_log import Record, server_of, slowness
from zkbridge.model.quorum import ENSEMBLE, cost, pairs, ways
from zkbridge.protocol.base import Ms
from zkbridge.protocol.lab import EndedNode, Fault, FaultKind, Lab, Link, Machine, Process

MOST_ENDED = 40
"""Ended nodes that are listed. If there are more, the oldest are dropped."""

_UNDO: dict[str, str] = {
    "link.cut": "link.heal",
    "link.slow": "link.heal",
    "node.pause": "node.resume",
    "server.pause": "server.resume",
}


class LabRecords:
    """Reads the records of faults. ``processes``: what is known of the lab's, by name."""

    def __init__(
        self, ensemble_state: EnsembleState, processes: Mapping[str, process.Process], lab: LabFacts | None
    ) -> None:
        self._ensemble_state, self._processes, self._lab = ensemble_state, processes, lab
        self._going: dict[str, Record] = {}
        self._usage: Usage | None = None
        self._links: dict[tuple[str, str], Link] = {}
        self._links_of: tuple[list[str], list[str]] = ([], [])
        """Of which faults and servers `_links` was made."""
        self._costs: dict[str, str] = {}
        self._costs_of: object = None
        """Of what `_costs` was made."""

    def fold(self, record: Record) -> bool:
        """Read a record. Returns whether the topic may have changed."""
        if record.kind == "fault":
            self._going[record.fault] = record
        elif record.kind == "healed":
            return self._going.pop(record.fault, None) is not None
        return record.kind in ("fault", "spawned", "exited") or record.action == "node.dismiss"

    def measure(self, usage: Usage) -> None:
        self._usage = usage

    def servers(self) -> list[str]:
        """The names of the servers in links."""
        return [f"server-{probe.member.id}" for probe in self._ensemble_state.probes]

    def ways(self, fault: Record) -> list[tuple[str, str]]:
        """The one-way links that belong to a fault."""
        return ways(fault.who, fault.to, fault.both, self.servers())

    def links(self) -> dict[tuple[str, str], Link]:
        """The links that are not normal. A cut link is not also slow."""
        made_of = (list(self._going), self.servers())
        if made_of != self._links_of:
            self._links_of, self._links = made_of, self._closed()
        return self._links

    def _closed(self) -> dict[tuple[str, str], Link]:
        found: dict[tuple[str, str], Link] = {}
        for record in self._going.values():
            if not record.action.startswith("link."):
                continue
            state = "cut" if record.action == "link.cut" else "slow"
            for origin, to in self.ways(record):
                known = found.get((origin, to))
                if known is None or known.state != "cut":
                    found[origin, to] = Link(origin, to, state, "" if state == "cut" else slowness(record))  # type: ignore[arg-type]
        return found

    def state(self, who: str) -> str:
        """The state of one process' links to (other) servers, in words; '' if all are normal."""
        others = [name for name in self.servers() if name != who]
        links = self.links()
        if not links or not others:
            return ""
        out = [links.get((who, name)) for name in others]
        back = [links.get((name, who)) for name in others]
        cuts = [sum(link is not None and link.state == "cut" for link in side) for side in (out, back)]
        if cuts[0] == cuts[1] == len(others):
            return "cut off"
        if any(cuts):
            full = [count == len(others) for count in cuts]
            if any(full):
                return "cut one way"
            return "partly cut off"
        return "slow" if any(out) or any(back) else ""

    def since(self, who: str) -> Ms | None:
        """When the first fault of these links began that still lasts."""
        return min(
            (
                record.since or record.at
                for record in self._going.values()
                if record.action.startswith("link.") and any(who in way for way in self.ways(record))
            ),
            default=None,
        )

    def value(self, now: Ms) -> Lab:
        usage, links = self._usage, self.links()
        nodes = [one for one in self._processes.values() if one.node]
        ended = {one.id: EndedNode(one.ended, one.how) for one in nodes if one.ended is not None and not one.dismissed}
        newest = sorted(ended, key=lambda name: ended[name].at)[-MOST_ENDED:]
        return Lab(
            {fault.id: fault for fault in self._faults()},
            {f"{link.origin}>{link.to}": link for link in links.values()},
            {name: Process(memory, round(cpu, 3)) for name, (memory, cpu) in usage.processes.items()} if usage else {},
            nodes=sum(one.runs for one in nodes),
            max_nodes=self._lab.most if self._lab else 0,
            network=self._lab.network if self._lab else False,
            machine=Machine(usage.total, usage.free, usage.cores) if usage else None,
            ended={name: ended[name] for name in newest},
            quorum_warnings=self.costs(),
        )

    def costs(self) -> dict[str, str]:
        """The links between servers that cannot be cut without losing the quorum, and why."""
        ensemble_state, servers = self._ensemble_state, self.servers()
        cut = pairs(way for way, link in self.links().items() if link.state == "cut")
        made_of = (ensemble_state.leader, ensemble_state.serving(), sorted(map(sorted, cut)), ensemble_state.voters())
        if made_of != self._costs_of:
            rule, serving = ensemble_state.rule, ensemble_state.serving()
            there_is_one = rule.holds(rule.together(serving, ensemble_state.leader, cut))
            found = {
                f"{origin}>{to}": cost(
                    rule, serving, ensemble_state.leader, cut, pairs(ways(origin, to, True, servers))
                )
                for origin in servers
                for to in (ENSEMBLE, *servers)
                if there_is_one and origin != to
            }
            self._costs_of, self._costs = made_of, {key: words for key, words in found.items() if words}
        return self._costs

    def _faults(self) -> Iterable[Fault]:
        told = set()
        for ident, record in self._going.items():
            if record.action in ("server.stop", "server.kill"):
                told.add(record.who)
            kind: FaultKind = record.action  # type: ignore[assignment]
            yield Fault(
                ident,
                kind,
                record.who,
                record.since or record.at,
                _UNDO.get(kind, "server.start"),
                record.to,
                record.both,
                record.until or None,
                record.by,
                slowness(record) if kind == "link.slow" else "",
            )
        for name, one in self._processes.items():
            if server_of(name) and one.ended is not None and not one.dismissed and name not in told:
                yield Fault(f"{name}-down", "server.exit", name, one.ended, "server.start")
