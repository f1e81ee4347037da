import pytest
from click.testing import CliRunner

from dashboard.cli.api import Api, Json
from dashboard.cli.main import zooscope
from dashboard.cli.status import build_application_rows, get_leader_heading
from tests.support.cli import invoke
from zkbridge.common.durations import format_duration


def make_application(kind: str, path: str, state: str = "detected") -> Json:
    return {
        "application": kind,
        "path": path,
        "state": state,
        "is_unconfirmed": False,
        "has_tables": False,
        "leader": "a",
        "member_count": 1,
    }


def test_many_applications_share_a_row_unless_they_have_a_problem() -> None:
    locks = [make_application("Lock", f"/locks/{number}") for number in range(34)]
    locks.append(make_application("Lock", "/denied", "unknown"))
    failing = [make_application("Lock", f"/stuck/{number}", "warning") for number in range(20)]
    rows = build_application_rows([make_application("Kafka", "/kafka"), *locks, *failing])
    assert rows[:2] == [
        ["Kafka", "/kafka", "detected", "a", 1],
        ["Lock", "35 applications", "detected, unknown", "", 35],
    ]
    assert [row[1] for row in rows[2:]] == [app["path"] for app in failing]


@pytest.mark.parametrize(
    ("kinds", "heading"), [(["lock"], "holder"), (["election", ""], "leader"), (["election", "lock"], "leader/holder")]
)
def test_heading_follows_the_kinds_even_if_no_lock_is_held(kinds: list[str], heading: str) -> None:
    assert get_leader_heading([{"kind": kind, "hold": None} for kind in kinds]) == heading


def test_hold_time_ends_at_the_last_known_state() -> None:
    lock = make_application("Lock", "/lock") | {"hold": {"since": 1_000}, "stale_since": 6_000}
    assert build_application_rows([lock])[0][3] == f"a (held for {format_duration(5_000)})"


@pytest.mark.parametrize("arguments", [["status"], ["history", "/new"]], ids=["status", "history"])
@pytest.mark.parametrize("connection", ["live", "catching-up"])
def test_command_warns_while_the_bridge_is_catching_up(
    monkeypatch: pytest.MonkeyPatch, arguments: list[str], connection: str
) -> None:
    cluster = {
        "name": "prod",
        "title": "",
        "health": "healthy",
        "summary": "",
        "problems": [],
        "connection": connection,
    }
    responses = {"/overview": {"cluster": cluster, "servers": []}, "/history": [], "/clusters/titles": {"prod": "prod"}}
    monkeypatch.setenv("ZOOSCOPE_URL", "http://localhost:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "token")
    monkeypatch.setattr(Api, "get", lambda api, path, /, **query: responses[path])
    monkeypatch.setattr("dashboard.cli.status._list_applications", lambda api: [])
    result = CliRunner().invoke(zooscope, [*arguments, "--cluster", "prod"], catch_exceptions=False)
    assert (result.exit_code, "catching up" in result.stderr) == (0, connection == "catching-up")


def test_pipe_gets_the_same_lines_for_a_lock_as_for_any_application(monkeypatch: pytest.MonkeyPatch) -> None:
    lock = make_application("Lock", "/lock") | {
        "name": "Lock",
        "message": "",
        "members": ["worker-7"],
        "hold": {"a": 1},
    }
    cluster = {"name": "prod", "title": "", "health": "healthy", "summary": "", "problems": [], "connection": "live"}
    responses = {"/overview": {"cluster": cluster, "servers": []}, "/clusters": {"clusters": []}}
    monkeypatch.setenv("ZOOSCOPE_URL", "http://localhost:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "token")
    monkeypatch.setattr(Api, "get", lambda api, path, /, **query: responses[path])
    monkeypatch.setattr("dashboard.cli.status._list_applications", lambda api: [lock])
    monkeypatch.setattr("dashboard.cli.status._format_hold", lambda application: "")
    assert "LEADER" in invoke("status").stdout
    result = invoke("status", "/lock")
    assert ("worker-7" in result.stdout, "worker-7" in result.stderr) == (False, True)
