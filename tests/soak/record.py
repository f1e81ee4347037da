"""The writers' own record of their committed changes. Each change of a znode is one line of JSON."""

from __future__ import annotations

from pathlib import Path
from typing import Literal

import msgspec

from zkbridge.model.znode import name_of


class Op(msgspec.Struct, frozen=True):
    """One committed change. Its zxid is between ``low`` and ``high``; if they are equal, it is known exactly."""

    kind: Literal["created", "data", "deleted"]
    path: str
    low: int
    high: int
    version: int = 0
    """The version of the data after the change."""
    certain: bool = True
    """False if the change may not have been committed."""

    @property
    def zxid(self) -> int:
        """0 if it is not known exactly."""
        return self.low if self.low == self.high else 0


def ephemeral(path: str) -> bool:
    """Whether a path has a name that writers give to their ephemeral znodes."""
    return name_of(path).startswith("e")


class Summary(msgspec.Struct, frozen=True):
    """The writers' summary at the end: how much they wrote, and which znodes must exist."""

    writes: int
    """Committed transactions. A multi counts once."""
    seconds: float
    paths: list[str]
    """All znodes of the writers that must exist now."""
    broken: list[str] = []
    """Cases in which a writer had a wrong idea of its own znodes. Then the record proves nothing."""


_line = msgspec.json.Decoder(Op)


def read(path: Path) -> list[Op]:
    """Everything that was recorded until now."""
    return [_line.decode(line) for line in path.read_bytes().splitlines()]
