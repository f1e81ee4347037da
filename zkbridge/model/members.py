"""The members of the ensemble, from ``/zookeeper/config``. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

import msgspec

from zkbridge.model.client_addresses import Address, Endpoint, placed
from zkbridge.model.dynamic_config import read
from zkbridge.model.observations import Member, spell_address
from zkbridge.protocol import ensemble

_EVERYWHERE = {"", "0.0.0.0", "::", "0:0:0:0:0:0:0:0"}
_MOST = 100


def members(
    config: str | None, connect: Sequence[Address], *, secure: bool = False, found: Mapping[Address, int] | None = None
) -> tuple[Member, ...]:
    """The servers in the configuration. If there is no configuration (standalone, or not read yet), the servers in the
    connect string.

    The addresses in the connect string are known to work. ``found`` says which server answered at which address. For
    the others, `zkbridge.model.client_addresses` uses the configuration. With ``secure`` connections, the ports in the
    configuration are not used, because they are plain ones.
    """
    told = read(config or "")
    endpoints = [_endpoint(spec, secure) for spec in list(told.specs.values())[:_MOST]]
    if not endpoints:
        return tuple(
            Member(spell_address(host, port), host, port, named=config is not None)
            for host, port in dict.fromkeys(connect)
        )
    at = placed(endpoints, tuple(dict.fromkeys(connect)), found or {})
    named = (Member(one.id, *at[one.id][0], one.voter, where=at[one.id][1]) for one in endpoints)
    if not told.groups:
        return tuple(named)
    # A voter's vote weighs 1 where it says nothing.
    return tuple(
        msgspec.structs.replace(one, group=told.groups.get(one.id, ""), weight=told.weights.get(one.id, int(one.voter)))
        for one in named
    )


def lists_every_server(config: str, connect: Sequence[Address]) -> bool:
    """Return whether the connect string consists of exactly the client addresses that the configuration advertises."""
    endpoints = [_endpoint(spec, secure=False) for spec in read(config).specs.values()]
    matches = [[endpoint.id for endpoint in endpoints if endpoint.at(address)] for address in set(connect)]
    return sorted(matches) == sorted([endpoint.id] for endpoint in endpoints)


def on_admin_port(known: Sequence[Member], port: int | None) -> tuple[Member, ...]:
    """Add the port of AdminServer, which is the same on every server. If several servers run on one host, only one of
    them can have the port, and it is not known which one. So none of them gets it, and neither does a server without a
    known address."""
    hosts = Counter(member.host for member in known)

    def asked(member: Member) -> bool:
        return hosts[member.host] == 1 and member.where != "nowhere"

    return tuple(msgspec.structs.replace(one, admin_port=port) if asked(one) else one for one in known)


def _endpoint(spec: ensemble.ServerSpec, secure: bool) -> Endpoint:
    host = spec.host if spec.client_host in _EVERYWHERE else spec.client_host
    return Endpoint(spec.id, host, spec.host, None if secure else spec.client or None, spec.role == "participant")


class Shift(msgspec.Struct, frozen=True):
    """The difference between two configurations: ids, and the number of voters before and after."""

    joined: tuple[str, ...]
    left: tuple[str, ...]
    gained: tuple[str, ...]
    """Members that got a vote."""
    lost: tuple[str, ...]
    """Members that lost their vote."""
    before: int
    after: int
    observers: frozenset[str]
    """New members without a vote."""


def shift(before: Mapping[str, bool], after: Mapping[str, bool]) -> Shift | None:
    """The difference; None if there is none, or if the ids are not from a configuration. The arguments say for each id
    whether it has a vote."""
    if before == after or not before or not all(ident.isdigit() for ident in (*before, *after)):
        return None
    both = before.keys() & after.keys()
    return Shift(
        _ids(after.keys() - before.keys()),
        _ids(before.keys() - after.keys()),
        _ids(ident for ident in both if after[ident] and not before[ident]),
        _ids(ident for ident in both if before[ident] and not after[ident]),
        sum(before.values()),
        sum(after.values()),
        frozenset(ident for ident in after.keys() - before.keys() if not after[ident]),
    )


def votes(members: Iterable[Member]) -> dict[str, bool]:
    return {member.id: member.voter for member in members}


def _ids(found: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(found, key=int))
