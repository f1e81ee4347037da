"""Quorums: which servers make one, how many may fail, what a cut link costs, and all of it in words. Pure.

ZooKeeper has two rules. Majority: more than half of the voters. With groups (``group.N=``, ``weight.N=`` in
``/zookeeper/config``): in more than half of the groups that weigh anything, more than half of the group's weight.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Literal, Protocol

import msgspec

from zkbridge.model.text import count, listing
from zkbridge.protocol.ensemble import Quorum, QuorumGroup, QuorumSummary

Unit = Literal["servers", "groups", "votes"]


Pair = frozenset[str]
"""Two servers, by their ids."""


class Voter(Protocol):
    """A server in the configuration of its ensemble, or in the topic."""

    @property
    def id(self) -> str: ...
    @property
    def voter(self) -> bool: ...
    @property
    def group(self) -> str: ...
    @property
    def weight(self) -> int: ...


class VotingGroup:
    """Servers with their weights. The weight of an observer counts in its group, though it never votes."""

    def __init__(self, name: str, weights: Mapping[str, int], voters: Collection[str]) -> None:
        self.name, self.weights, self.voters = name, dict(weights), frozenset(voters)
        self.weight = sum(weights.values())

    @property
    def needs(self) -> int:
        """The weight that a majority needs."""
        return self.weight // 2 + 1

    def has(self, up: Collection[str]) -> int:
        """The weight of the voters that are ``up``."""
        return sum(self.weights[ident] for ident in self.voters if ident in up)

    def held(self, up: Collection[str]) -> bool:
        return self.has(up) >= self.needs

    def breakers(self, up: Collection[str]) -> list[str]:
        """The smallest number of ``up`` servers whose loss ends the group's majority."""
        lost: list[str] = []
        has = self.has(up)
        for ident in self._heaviest(up):
            if has < self.needs:
                break
            lost.append(ident)
            has -= self.weights[ident]
        return lost

    def makers(self, up: Collection[str]) -> list[str]:
        """The smallest number of ``up`` servers that are a majority of the group."""
        kept: list[str] = []
        has = 0
        for ident in self._heaviest(up):
            if has >= self.needs:
                break
            kept.append(ident)
            has += self.weights[ident]
        return kept

    def _heaviest(self, up: Collection[str]) -> list[str]:
        """Those that are ``up``, the heaviest first."""
        voting = (ident for ident in self.voters if ident in up)
        return sorted(voting, key=lambda ident: (-self.weights[ident], len(ident), ident))


class Rule:
    """``groups`` is empty if a simple majority of ``voters`` decides."""

    def __init__(self, voters: Iterable[str], groups: Iterable[VotingGroup] = ()) -> None:
        self.voters = tuple(dict.fromkeys(voters))
        self.groups = tuple(groups)
        counting = tuple(group for group in self.groups if group.weight > 0)
        whole = VotingGroup("", dict.fromkeys(self.voters, 1), self.voters)
        self._parts = counting if self.groups else (whole,)

    @classmethod
    def of(cls, members: Iterable[Voter]) -> Rule:
        """The rule from the groups and weights of these members."""
        known = tuple(members)
        voters = [member.id for member in known if member.voter]
        groups = []
        for name in sorted({member.group for member in known if member.group}, key=lambda name: (len(name), name)):
            inside = [member for member in known if member.group == name]
            weights = {member.id: member.weight for member in inside}
            groups.append(VotingGroup(name, weights, [member.id for member in inside if member.voter]))
        return cls(voters, groups)

    @property
    def unit(self) -> Unit:
        """What is counted. If there is only one group, its votes are counted."""
        return "servers" if not self.groups else "groups" if len(self._parts) != 1 else "votes"

    @property
    def size(self) -> int:
        """How many of these there are."""
        return len(self._parts) if self.unit == "groups" else self._parts[0].weight

    @property
    def needs(self) -> int:
        return self.size // 2 + 1

    def counted(self, up: Collection[str]) -> int:
        """How many units these ``up`` servers have."""
        if self.unit == "groups":
            return sum(group.held(up) for group in self._parts)
        return self._parts[0].has(up)

    def holds(self, up: Collection[str]) -> bool:
        """Whether ``up`` make a quorum."""
        return self.size > 0 and self.counted(up) >= self.needs

    def together(self, up: Collection[str], leader: str, cut: Collection[Pair]) -> frozenset[str]:
        """The servers among ``up`` that can still work together while the pairs in ``cut`` cannot reach each other.

        These are the ones that reach the leader, if they are a quorum. Otherwise it is the largest group in which each
        reaches every other: it can elect a new leader.
        """
        alive = frozenset(up)

        def hear(one: str, other: str) -> bool:
            return one == other or frozenset((one, other)) not in cut

        around = frozenset(ident for ident in alive if leader in alive and hear(leader, ident))
        if self.holds(around):
            return around
        whole = [frozenset[str]()]
        for ident in sorted(alive):
            whole += [each | {ident} for each in whole if all(hear(ident, other) for other in each)]
        return max(whole, key=lambda each: (self.holds(each), self.counted(each), len(each)))

    def worst(self, up: Collection[str]) -> tuple[str, ...]:
        """The smallest set of ``up`` servers whose loss ends the quorum; empty if there is no quorum now."""
        if not self.holds(up):
            return ()
        held = sorted((group.breakers(up) for group in self._parts if group.held(up)), key=len)
        spare = len(held) - (len(self._parts) // 2 + 1)
        return tuple(ident for lost in held[: spare + 1] for ident in lost)

    def spare(self, up: Collection[str]) -> int:
        """How many of the ``up`` servers can fail, whichever they are, so that the others still have a quorum."""
        return max(0, len(self.worst(up)) - 1)

    def fewest(self, up: Collection[str]) -> int:
        """The smallest number of ``up`` servers that are a quorum; 0 if there is no quorum."""
        if not self.holds(up):
            return 0
        kept = sorted(len(group.makers(up)) for group in self._parts if group.held(up))
        return sum(kept[: len(self._parts) // 2 + 1])

    def decisive(self, up: Collection[str]) -> tuple[str, ...]:
        """Servers whose failure alone ends the quorum."""
        if len(self.worst(up)) != 1:
            return ()
        alive = frozenset(up)
        return tuple(ident for ident in self.voters if ident in alive and not self.holds(alive - {ident}))

    def idle(self) -> tuple[str, ...]:
        """Voters with weight 0."""
        weights = {ident: group.weights[ident] for group in self._parts for ident in group.voters}
        return tuple(ident for ident in self.voters if not weights.get(ident))


ENSEMBLE = "ensemble"
"""An end of a link that means all servers."""

_SERVER = "server-"


def ways(origin: str, to: str, both: bool, servers: list[str]) -> list[tuple[str, str]]:
    """The one-way links between two ends. Each end can be the whole ensemble."""
    ends = [servers if end == ENSEMBLE else [end] for end in (origin, to)]
    pairs = [(a, b) for a in ends[0] for b in ends[1] if a != b]
    return list(dict.fromkeys([*pairs, *((b, a) for a, b in pairs)] if both else pairs))


def pairs(ways: Iterable[tuple[str, str]]) -> frozenset[Pair]:
    """The pairs of servers with these one-way links, by id. Links of nodes are left out."""
    return frozenset(frozenset(end.removeprefix(_SERVER) for end in way) for way in ways if all(map(_is_server, way)))


def cost(rule: Rule, serving: Collection[str], leader: str, cut: Collection[Pair], more: Collection[Pair]) -> str:
    """Why a cut between ``more`` would lose the quorum, in words; '' where it would not, or there is none to lose.
    ``cut`` is what is cut already.

    Two servers hear each other only while both ways are open, so a cut of one way costs as much as one of both.
    """
    if not rule.holds(rule.together(serving, leader, cut)):
        return ""
    rest = rule.together(serving, leader, {*cut, *more})
    if rule.holds(rest):
        return ""
    left = rule.counted(rest)
    return (
        f"At most {left} of {rule.size} {rule.unit} could still reach each other, and a quorum needs "
        f"{rule.needs}. Writes would fail until the partition heals."
    )


def _is_server(end: str) -> bool:
    return end.startswith(_SERVER)


class QuorumEvidence(msgspec.Struct, frozen=True):
    """Everything that is known about whether the ensemble has a quorum.

    ``up``: voting servers that answer. ``serving``: those of them that serve clients. ``silent``: voting servers that
    may serve clients, though they do not answer Zooscope. ``led``: whether one of those that answer leads or has a
    leader. ``vouched``: whether the ensemble serves Zooscope's own session and accepts changes. ``doubted``: whether
    the leader that they follow does not answer. ``unled``: whether a test session could not be opened, so that there is
    no leader. ``unknown``: the number of voters about which there is no evidence.
    """

    up: Collection[str]
    serving: Collection[str]
    silent: Collection[str]
    led: bool
    vouched: bool = False
    doubted: bool = False
    unled: bool = False
    unknown: int = 0


def verdict(rule: Rule, evidence: QuorumEvidence) -> Quorum:
    """The quorum from all evidence. If the ensemble serves our session, there is a quorum, even if too few servers
    answered or none of them has a leader."""
    known = quorum(rule, evidence.up, evidence.led and not evidence.unled, evidence.serving)
    known = msgspec.structs.replace(known, unknown=evidence.unknown)
    if not rule.voters or evidence.unled:
        return known
    needs = f"needs {_of(rule)}"
    if evidence.vouched and not known.has_quorum:
        text = f"{needs}, confirmed by Zooscope's session"
        return msgspec.structs.replace(known, has_quorum=True, fault_tolerance=0, message=text, lower_bound=True)
    if not known.has_quorum and rule.holds([*evidence.serving, *evidence.silent]):
        text = f"{needs}, has {known.up or 'none'} confirmed and {count(len(evidence.silent), 'server')} unreachable"
        return msgspec.structs.replace(known, message=text, uncertain=True, lower_bound=True)
    if known.has_quorum and evidence.doubted and not evidence.vouched:
        text = f"{needs}, has {known.up}, but the leader is not responding"
        return msgspec.structs.replace(known, fault_tolerance=0, message=text, lower_bound=True)
    if known.has_quorum and evidence.unknown:
        return msgspec.structs.replace(known, message=f"{needs}, has at least {known.up}", lower_bound=True)
    return known


def quorum(rule: Rule, up: Collection[str], led: bool, serving: Collection[str] | None = None) -> Quorum:
    """The arithmetic of ``rule`` with ``up`` that answer and ``serving`` (all of these, when not given) that serve;
    ``led`` when one of them leads."""
    if not rule.voters:
        return Quorum(0, 0, 0, 0, False, "no servers known", uncertain=True, membership_known=False)
    size, needs, has = rule.size, rule.needs, rule.counted(up)
    held = led and has >= needs
    spare = rule.spare(up if serving is None else serving)
    words = f"needs {_of(rule)}, "
    if has < needs:
        words += f"has {has or 'none'}"
    elif not led:
        words += "but has no leader"
    else:
        words += f"can lose {_spare(spare, rule) if spare else 'none'}"
    return Quorum(size, needs, has, spare if held else 0, held, words, rule.unit)


def _of(rule: Rule) -> str:
    return f"{rule.needs} of {rule.size}{'' if rule.unit == 'servers' else ' ' + rule.unit}"


def _spare(spare: int, rule: Rule) -> str:
    return str(spare) if rule.unit == "servers" else count(spare, "server")


_NAMED = 5
"""Servers that a sentence names, at the most."""


def arithmetic(
    rule: Rule,
    quorum: Quorum,
    up: Collection[str],
    serving: Collection[str],
    observers: Sequence[str],
    has_foreign: bool = False,
) -> QuorumSummary:
    """A quorum in words: what it takes, what it can lose, and whose loss would hurt.

    ``quorum`` is the verdict on ``up`` and ``serving``, as `zkbridge.ensemble.state` has it. ``has_foreign``:
    whether the connect string also leads to other installations.
    """
    groups = rule.groups or (VotingGroup("", dict.fromkeys(rule.voters, 1), rule.voters),)
    worst = rule.worst(serving) if quorum.has_quorum and not quorum.lower_bound else ()
    sentences = [
        *_what_it_takes(rule, quorum),
        *(_what_it_can_lose(rule, quorum, serving, worst) if quorum.has_quorum else _what_is_missing(rule, quorum, up)),
        *_who_does_not_count(rule, up, serving, observers),
    ]
    return QuorumSummary(
        "Separate installations: only one is shown" if has_foreign else _headline(rule, quorum, up),
        sentences,
        [
            QuorumGroup(
                group.name,
                group.weight,
                group.needs,
                group.has(up),
                {ident: group.weights[ident] for ident in rule.voters if ident in group.voters},
            )
            for group in groups
        ],
        rule.needs if rule.unit == "groups" else 1,
        list(worst),
    )


def _headline(rule: Rule, quorum: Quorum, up: Collection[str]) -> str:
    if not rule.voters:
        return "No servers are known"
    told = f"{len(up)} of {len(rule.voters)} up"
    if quorum.uncertain:
        return f"{len(up)} of {len(rule.voters)} responding: quorum unknown"
    if not quorum.has_quorum:
        return f"{told}: no quorum"
    if quorum.lower_bound:
        if quorum.unknown and quorum.membership_known:
            return f"Quorum holds: state of {quorum.unknown} of {count(len(rule.voters), 'voter')} unknown"
        return "Quorum holds: not every voter is confirmed"
    return f"{told}: can lose {quorum.fault_tolerance or 'none'}"


def _what_it_takes(rule: Rule, quorum: Quorum) -> list[str]:
    if not rule.voters or not quorum.membership_known:
        return (
            [f"The ensemble {quorum.message}." if quorum.has_quorum else f"The quorum {quorum.message}."]
            if rule.voters
            else []
        )
    if rule.unit == "groups":
        return [
            f"A quorum is {rule.needs} of {rule.size} groups. A group counts if it has more than half of its weight."
        ]
    if rule.unit == "votes":
        return [f"A quorum is {rule.needs} of {rule.size} votes: more than half of the weight."]
    if rule.size == 1:
        return ["This is a single server, with no fault tolerance."]
    return [f"A quorum is {rule.needs} of {rule.size}: more than half of the voters."]


def _what_it_can_lose(rule: Rule, quorum: Quorum, serving: Collection[str], worst: tuple[str, ...]) -> list[str]:
    if not quorum.membership_known:
        return []
    if quorum.lower_bound:
        proof = ["There is a quorum, because Zooscope's own session is working."] if quorum.up < quorum.required else []
        if quorum.fault_tolerance:
            return [f"The ensemble can lose at least {count(quorum.fault_tolerance, 'server')}."]
        return [*proof, "The fault tolerance is unknown, because Zooscope cannot confirm every voter."]
    if len(rule.voters) == 1:
        return []
    spare, decisive = quorum.fault_tolerance, rule.decisive(serving)
    lucky = len(serving) - rule.fewest(serving)
    told = []
    if spare:
        told.append(f"The quorum survives the failure of any {f'{spare} servers' if spare > 1 else 'one server'}.")
        if rule.groups:
            told.append(f"If {_servers(worst)} fail together, the quorum is lost.")
    elif decisive and set(decisive) != set(serving):
        which = "it" if len(decisive) == 1 else "any one of them"
        told.append(f"The quorum depends on {_servers(decisive)} and is lost if {which} fails.")
    else:
        told.append("If one more server fails, the quorum is lost: writes fail and sessions stop expiring.")
    if lucky > spare:
        told.append(f"In the best case, the quorum survives {count(lucky, 'failure')}.")
    if not rule.groups and rule.size % 2 == 0:
        told.append(f"{rule.size} voters tolerate no more failures than {rule.size - 1}.")
    return told


def _what_is_missing(rule: Rule, quorum: Quorum, up: Collection[str]) -> list[str]:
    if not rule.voters:
        return []
    if quorum.up >= quorum.required and not quorum.uncertain:
        return ["Enough servers are up, but there is no leader. Writes fail until one is elected."]
    if not quorum.membership_known:
        return []
    if quorum.uncertain:
        return ["Too few servers respond to determine whether there is a quorum."]
    if rule.unit != "groups":
        lacks = quorum.required - quorum.up
        return [f"{count(lacks, 'more ' + rule.unit[:-1])} must come up to restore the quorum."]
    short = [
        f"group {one.name} has weight {one.has(up)} but needs {one.needs}"
        for one in rule.groups
        if one.weight and not one.held(up)
    ]
    return [f"Writes fail: {listing(short[:_NAMED])}."]


def _who_does_not_count(
    rule: Rule, up: Collection[str], serving: Collection[str], observers: Sequence[str]
) -> list[str]:
    told = []
    waiting = [ident for ident in rule.voters if ident in up and ident not in serving]
    if waiting and serving:
        told.append(
            f"{_start(waiting)} is up but not serving."
            if len(waiting) == 1
            else f"{_start(waiting)} are up but not serving."
        )
    idle = rule.idle() if rule.groups else ()
    if idle:
        told.append(f"{_start(idle)} {'has' if len(idle) == 1 else 'have'} weight 0.")
    if observers:
        told.append(
            f"{_start(observers)} "
            f"{'is an observer and has' if len(observers) == 1 else 'are observers and have'} no vote."
        )
    return told


def _servers(idents: Sequence[str]) -> str:
    """'server 1', 'servers 1, 2 and 3', '12 servers'."""
    if len(idents) > _NAMED:
        return f"{len(idents)} servers"
    return f"server{'s' if len(idents) > 1 else ''} {listing(list(idents))}"


def _start(idents: Sequence[str]) -> str:
    told = _servers(idents)
    return told[0].upper() + told[1:]
