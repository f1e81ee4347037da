"""The election in which Zooscope instances choose the alert sender. See `zkbridge.alerts.sender_election`."""

from __future__ import annotations

from zkbridge.applications.declarations import SEQUENCE, Declaration

CANDIDATE_PREFIX = "zooscope-"
ALERTS_ZNODE = "alerts"

ZOOSCOPE = Declaration(
    "Zooscope",
    CANDIDATE_PREFIX + SEQUENCE,
    "election",
    is_ordered=True,
    role="alert sender",
    owned_children=frozenset((ALERTS_ZNODE,)),
)
