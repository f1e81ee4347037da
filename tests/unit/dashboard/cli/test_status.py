from __future__ import annotations

from dashboard.cli.api import Json
from dashboard.cli.status import build_application_rows


def make_application(kind: str, path: str, state: str = "detected") -> Json:
    return {"application": kind, "path": path, "state": state, "is_unconfirmed": False, "leader": "a", "members": ["a"]}


def test_many_instances_share_a_row_unless_they_have_a_problem() -> None:
    locks = [make_application("Lock", f"/locks/{number}") for number in range(34)]
    locks.append(make_application("Lock", "/denied", "unknown"))
    failing = [make_application("Lock", f"/stuck/{number}", "warning") for number in range(20)]
    rows = build_application_rows([make_application("Kafka", "/kafka"), *locks, *failing])
    assert rows[:2] == [["Kafka", "/kafka", "detected", "a", 1], ["Lock", "35 instances", "detected, unknown", "", 35]]
    assert [row[1] for row in rows[2:]] == [app["path"] for app in failing]
