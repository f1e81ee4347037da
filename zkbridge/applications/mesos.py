"""Apache Mesos: the master with the lowest number leads."""

from __future__ import annotations

from zkbridge.applications.declarations import N, Place, State, System


def _read(at: Place, found: list[Place]) -> State:
    return State([(one, str(one.json.get("hostname", ""))) for one in found])


MESOS = System("Mesos", rf"json\.info_{N}", "election", _read, line=True, role="leading master")
