"""``lab.json`` in the run directory: what other processes must know about a lab."""

from __future__ import annotations

import os
from pathlib import Path

import msgspec

from zkbridge.model.observations import Member

NAME = "lab.json"


class LabDescription(msgspec.Struct, frozen=True):
    """Written before the bridge starts. ``hosts`` and ``members`` change with the lab's servers; everything else is
    fixed."""

    name: str
    """The name of the cluster on pages."""
    tick: int
    """tickTime of the servers, ms."""
    hosts: str
    """The connect string."""
    members: tuple[Member, ...]
    """The servers of the lab. /zookeeper/config says which of them belong to the ensemble."""
    records: str
    """Path of the file of records."""
    endpoint: str
    """Where the supervisor takes commands (`zkbridge.lab.client.LabClient`)."""
    most: int = 40
    """How many nodes can run at the same time."""
    network: bool = False
    """Whether its links can be cut (`zkbridge.lab.network`)."""
    guarded: bool = False
    """Whether others can only read its znodes (`zkbridge.lab.credentials`)."""
    seen: str = ""
    """Where the relay tells what nodes ask of the servers (`zkbridge.tracing.feed`); '' if there is no network."""
    phones: str = ""
    """Where the process with the sessions of a class takes questions (`zkbridge.lab.classroom.phones`); '' if
    there is none."""


class NoLab(Exception):
    """Raised if a run directory has no readable description. The text says why."""


def write(run_dir: Path, description: LabDescription) -> None:
    """Write the whole description at once, so that nobody reads a part of it."""
    draft = run_dir / f"{NAME}.new"
    draft.write_bytes(msgspec.json.encode(description))
    os.replace(draft, run_dir / NAME)


def read(run_dir: Path | str) -> LabDescription:
    path = Path(run_dir, NAME)
    try:
        return msgspec.json.decode(path.read_bytes(), type=LabDescription)
    except (OSError, msgspec.DecodeError) as error:
        raise NoLab(f"There is no lab in {run_dir}: {path.name} cannot be read ({error}).") from None
