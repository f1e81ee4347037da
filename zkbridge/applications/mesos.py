"""Recognize Apache Mesos, in which the master with the lowest sequence number leads."""

from __future__ import annotations

from zkbridge.applications.declarations import SEQUENCE, ApplicationStatus, Declaration, ZnodeView


def _read(root: ZnodeView, matches: list[ZnodeView]) -> ApplicationStatus:
    return ApplicationStatus([(znode, str(znode.json.get("hostname", ""))) for znode in matches])


MESOS = Declaration("Mesos", rf"json\.info_{SEQUENCE}", "election", _read, is_ordered=True, role="leading master")
