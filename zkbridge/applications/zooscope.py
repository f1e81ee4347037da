"""Zooscope itself, where several of them elect the one that sends alerts: see `zkbridge.alerts.sender_election`."""

from __future__ import annotations

from zkbridge.applications.declarations import N, System

CANDIDATE, BOOK = "zooscope-", "alerts"
"""Names of its znodes."""

ZOOSCOPE = System("Zooscope", CANDIDATE + N, "election", line=True, role="alert sender", owns=frozenset((BOOK,)))
