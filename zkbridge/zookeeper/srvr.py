"""Asks servers with ``srvr``, the only four-letter word that a server allows by default."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from typing import Literal

import msgspec

from zkbridge.zookeeper.four_letter_words import (
    FourLetterWordError,
    describe_foreign_response,
    rejection_reason,
    send_word,
)
from zkbridge.zookeeper.tls import TlsContext

MAX_ANSWER = 65_536

Mode = Literal["", "leader", "follower", "observer", "standalone", "read-only", "looking", "mute"]
MODES: dict[str, Mode] = {
    "leader": "leader",
    "follower": "follower",
    "observer": "observer",
    "standalone": "standalone",
    "read-only": "read-only",
}
_FIELD = re.compile(r"^([A-Za-z/ ]{3,40}): ?(.*)$", re.MULTILINE)


class Srvr(msgspec.Struct, frozen=True):
    """The answer to ``srvr``. 'looking': it is up, but has no leader and serves nobody. 'mute': it is up, and says
    nothing else."""

    mode: Mode
    version: str = ""
    zxid: int | None = None
    latency: float | None = None
    """Average of all requests since it began to serve in its role, ms."""
    connections: int | None = None
    outstanding: int | None = None
    znodes: int | None = None
    least: float | None = None
    most: float | None = None
    """Shortest and longest latency, ms."""
    received: int | None = None
    """Packets received since it began to serve in its role."""

    def continues(self, previous: Srvr) -> bool:
        """Return whether this reply can come from the same server as ``previous``, without a restart or an election."""
        counters = ((self.received, previous.received), (self.zxid, previous.zxid))
        went_back = any(now is not None and before is not None and now < before for now, before in counters)
        return (self.mode, self.version) == (previous.mode, previous.version) and not went_back

    @property
    def too_old(self) -> bool:
        """Whether it is older than 3.6, which introduced persistent watches and MultiRead."""
        found = re.match(r"(\d+)\.(\d+)", self.version)
        return found is not None and (int(found[1]), int(found[2])) < (3, 6)


async def ask(
    host: str, port: int, deadline: float = 1.0, *, word: bytes = b"srvr", tls: TlsContext | None = None, name: str = ""
) -> Srvr:
    """Ask a server. Raise `FourLetterWordError`. Takes at most ``deadline`` seconds, and reads at most 64 KB. With ``tls``, its
    certificate must be for ``name``, or for ``host`` if there is no ``name``."""
    return parse(await send_word(host, port, word, deadline, MAX_ANSWER, tls=tls, server_hostname=name))


async def mode_of(host: str, port: int) -> Mode:
    """What the server is now; '' if there is no answer."""
    try:
        return (await ask(host, port)).mode
    except FourLetterWordError:
        return ""


def parse(answer: bytes) -> Srvr:
    """Read an answer. Raise `FourLetterWordError` if it cannot be from ZooKeeper."""
    refused = rejection_reason(answer)
    if refused:
        return Srvr("looking" if refused == "not serving" else "mute")
    fields = dict(_FIELD.findall(answer[:MAX_ANSWER].decode(errors="replace")))
    mode = MODES.get(fields.get("Mode", "").strip())
    if mode is None or "Zookeeper version" not in fields:
        raise FourLetterWordError(describe_foreign_response(answer), answer)
    latency = fields.get("Latency min/avg/max", "").split("/")
    return Srvr(
        mode,
        version=fields["Zookeeper version"].split("-")[0].split(",")[0].strip()[:40],
        zxid=_number(fields.get("Zxid", ""), 16),
        latency=_decimal(latency[1]) if len(latency) == 3 else None,
        least=_decimal(latency[0]) if len(latency) == 3 else None,
        most=_decimal(latency[2]) if len(latency) == 3 else None,
        connections=_number(fields.get("Connections", "")),
        outstanding=_number(fields.get("Outstanding", "")),
        znodes=_number(fields.get("Node count", "")),
        received=_number(fields.get("Received", "")),
    )


def _number(text: str, base: int = 10) -> int | None:
    try:
        number = int(text.strip()[:20], base)
    except ValueError:
        return None
    return number if abs(number) < 1 << 64 else None


def _decimal(text: str) -> float | None:
    return float(text) if re.fullmatch(r"\d{1,15}(\.\d{1,9})?", text.strip()) else None


async def anyone_writes(servers: Sequence[tuple[str, int]], tls: TlsContext | None) -> bool:
    """Whether some server says that it accepts changes."""

    async def writes(host: str, port: int) -> bool:
        try:
            return (await ask(host, port, tls=tls)).mode in ("leader", "follower", "observer", "standalone")
        except FourLetterWordError:
            return False

    return any(await asyncio.gather(*(writes(host, port) for host, port in servers)))
