"""Test the message that is shown when an alert is resolved."""

from __future__ import annotations

import pytest

from zkbridge.alerts.rules import describe_resolution
from zkbridge.protocol.alert_rules import Rule

LAG = Rule("lag", above=10)


@pytest.mark.parametrize(
    ("rule", "subject", "value", "is_subject_gone", "expected"),
    [
        (Rule("no-quorum"), "", None, False, "The ensemble has a quorum and a leader again, after 12.0 s."),
        (Rule("server-down"), "3", None, False, "Server 3 is up again, after 12.0 s."),
        (Rule("server-down"), "3", None, True, "Server 3 left the ensemble after 12.0 s."),
        (LAG, "2", 4.0, False, "Server 2 is 4 transactions behind the leader, after 12.0 s."),
        (Rule("latency", above=5), "2", 1.25, False, "Server 2 is back to a latency of 1.25 ms, after 12.0 s."),
        (Rule("latency", above=5), "2", None, False, "Server 2 is no longer slow, after 12.0 s."),
        (Rule("members", path="/a", below=3), "/a", 3.0, False, "/a has 3 members again, after 12.0 s."),
        (Rule("sessions", above=5), "", 1.0, False, "No more than 1 session ended within a minute, after 12.0 s."),
        (Rule("stale"), "", None, False, "Zooscope has reconnected to the ensemble, after 12.0 s."),
        (None, "x", None, False, "The alert's rule was deleted after 12.0 s, so it is no longer evaluated."),
    ],
)
def test_resolution_message_depends_on_the_kind_of_rule(
    rule: Rule | None, subject: str, value: float | None, is_subject_gone: bool, expected: str
) -> None:
    assert describe_resolution(rule, subject, value, 12_000.0, is_subject_gone) == expected
