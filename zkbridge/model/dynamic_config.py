"""Reads the text of ``/zookeeper/config``: the members of an ensemble, their roles and the weights of their votes.
Pure."""

from __future__ import annotations

import re

import msgspec

from zkbridge.model.observations import hexadecimal, spell_address
from zkbridge.protocol.base import Hex
from zkbridge.protocol.ensemble import PeerType, ServerSpec

_LINE = re.compile(r"^server\.(\d{1,19})=(.{1,2000})$", re.MULTILINE)
_VERSION = re.compile(r"^version=([0-9a-f]{1,16})$", re.MULTILINE)
_GROUP = re.compile(r"^group\.(\d{1,19})=([\d:]{1,2000})$", re.MULTILINE)
_WEIGHT = re.compile(r"^weight\.(\d{1,19})=(\d{1,18})$", re.MULTILINE)


class Configuration(msgspec.Struct, frozen=True):
    """``texts``: the text after ``server.N=``, by N. It can have several addresses, and a spec has the first one."""

    version: int
    specs: dict[str, ServerSpec]
    texts: dict[str, str]
    groups: dict[str, str] = {}
    """The group of each server."""
    weights: dict[str, int] = {}
    """The weights of votes, if the configuration has any."""

    @property
    def grouped(self) -> bool:
        """Whether the quorum has groups or weights. ZooKeeper then refuses to change single members."""
        return bool(self.groups or self.weights)

    @property
    def hex(self) -> Hex:
        return hexadecimal(self.version)

    @property
    def voters(self) -> list[str]:
        return [ident for ident, spec in self.specs.items() if spec.role == "participant"]


def read(text: str) -> Configuration:
    """The configuration in this text. A server that runs alone has a text without servers, so there are no specs."""
    version = _VERSION.search(text)
    texts = {str(int(number)): line.strip() for number, line in _LINE.findall(text)}
    specs = {ident: spec for ident, line in sorted(texts.items(), key=_number) if (spec := _spec(ident, line))}
    groups = {number: group for group, numbers in _GROUP.findall(text) for number in numbers.split(":")}
    weights = {number: int(weight) for number, weight in _WEIGHT.findall(text)}
    return Configuration(int(version[1], 16) if version else 0, specs, texts, groups, weights)


def spell(spec: ServerSpec) -> str:
    """The text after ``server.N=``."""
    client = spell_address(spec.client_host, spec.client) if spec.client_host else spec.client
    return f"{spell_address(spec.host, spec.quorum)}:{spec.election}:{spec.role};{client}"


def with_role(text: str, role: PeerType) -> str:
    """The same text with another role."""
    peer, mark, client = text.partition(";")
    addresses = (re.sub(r":(?:participant|observer)$", "", address) for address in peer.split("|"))
    return "|".join(f"{address}:{role}" for address in addresses) + mark + client


def tolerance(voters: int) -> int:
    """How many servers can fail."""
    return max(0, (voters - 1) // 2)


def told(before: int, after: int) -> str:
    """A sentence such as '4 voters, quorum of 3, fault tolerance stays at 1'."""
    servers = "1 voter" if after == 1 else f"{after} voters"
    had, has = tolerance(before), tolerance(after)
    if before == after or not before:
        change = str(has)
    elif had == has:
        change = f"stays at {has}"
    else:
        change = f"{'rises' if has > had else 'drops'} from {had} to {has}"
    return f"{servers}, quorum of {after // 2 + 1}, fault tolerance {change}"


def _number(item: tuple[str, str]) -> int:
    return int(item[0])


def _spec(ident: str, text: str) -> ServerSpec | None:
    peer, _, client = text.partition(";")
    addresses = [_split(address) for address in peer.split("|")]
    host, fields = addresses[0]
    ports = [_port(field) for field in fields[:2]]
    if not host or len(ports) < 2:
        return None
    client_host, client_fields = _split(client) if ":" in client else ("", [client])
    # ZooKeeper writes the role once, behind the last address, and takes it behind any.
    role: PeerType = "observer" if any("observer" in fields[2:] for _, fields in addresses) else "participant"
    return ServerSpec(
        ident, host, ports[0], ports[1], _port(client_fields[0] if client_fields else ""), role, client_host
    )


def _split(address: str) -> tuple[str, list[str]]:
    """Host and the fields after it. IPv6 hosts stand in brackets."""
    if address.startswith("["):
        host, _, rest = address[1:].partition("]")
        return host, rest.lstrip(":").split(":")
    host, _, rest = address.partition(":")
    return host, rest.split(":")


def _port(text: str) -> int:
    """0 for what is none."""
    text = text.strip()
    return int(text) if text.isascii() and text.isdigit() and len(text) < 6 and 0 < int(text) < 65_536 else 0
