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
    # The version of the data after the change.
    version: int = 0
    # False if the change may not have been committed.
    certain: bool = True

    @property
    def zxid(self) -> int:
        """The exact zxid, or 0 if only a range is known."""
        return self.low if self.low == self.high else 0


def is_ephemeral(path: str) -> bool:
    """Return whether a path has a name that the writers give to their ephemeral znodes."""
    return name_of(path).startswith("e")


class Summary(msgspec.Struct, frozen=True):
    """The writers' final summary: how much they wrote, and which znodes must exist."""

    # Committed transactions. A multi counts once.
    writes: int
    seconds: float
    # All znodes of the writers that must exist now.
    paths: list[str]
    # Exceptions that stopped a writer, such as an unexpected change to its znodes. They invalidate the run.
    errors: list[str] = []


_op_decoder = msgspec.json.Decoder(Op)


def read(path: Path) -> list[Op]:
    """Return all changes that have been recorded so far."""
    return [_op_decoder.decode(line) for line in path.read_bytes().splitlines()]
