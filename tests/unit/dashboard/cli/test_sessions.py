"""``zooscope watches`` and ``zooscope sessions``, against scripted answers of the API."""

import json

import click
import pytest

from dashboard.cli.api import Api, Json
from dashboard.cli.output import format_time
from tests.support.cli import invoke

LISTED_AT_MS = 1_700_000_000_000


@pytest.fixture
def answers(monkeypatch: pytest.MonkeyPatch) -> dict[str, Json]:
    answers: dict[str, Json] = {
        "/watches": {
            "at": LISTED_AT_MS,
            "servers": [{"server": "1"}, {"server": "2"}],
            "paths": {"/a": {"sessions": ["0x1", "0x2"]}},
            "sessions": {"0x2": {"paths": ["/a", "/b"]}, "0x3": {"paths": ["/c"]}},
            "watches": 4,
            "notes": [],
        },
        "/tracing": {"clients": {}},
        "/sessions": {"sessions": [], "next": ""},
        "/sessions/ended": {"sessions": [], "limitations": "Allow cons."},
    }
    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr(Api, "titles", {"show": "A cluster that is named like a command"})
    monkeypatch.setattr(Api, "get", lambda api, endpoint, /, **query: answers[endpoint])
    return answers


def test_lists_of_the_servers_and_of_the_proxy_are_merged(answers: dict[str, Json]) -> None:
    kinds = {"/a": ["data", "children"], "/b": ["persistent"]}
    answers["/tracing"]["clients"]["0x2"] = {"session": "0x2", "watches": ["/a", "/b"], "watch_kinds": kinds}
    result = invoke("watches", "--format", "json")
    assert not result.return_value
    assert [(watch["path"], watch["session"], watch["kind"]) for watch in json.loads(result.stdout)] == [
        ("/a", "0x1", "data"),
        ("/a", "0x2", "children"),
        ("/a", "0x2", "data"),
        ("/b", "0x2", "persistent"),
        ("/c", "0x3", "data"),
    ]
    assert format_time(LISTED_AT_MS) in result.stderr


@pytest.mark.parametrize(
    ("endpoint", "fields"),
    [
        ("/watches", {"is_incomplete": True}),
        ("/tracing", {"omitted_count": 1}),
        ("/tracing", {"clients": {"0x2": {"session": "0x2", "watches": [], "has_unlisted_watches": True}}}),
    ],
)
def test_list_that_may_lack_a_watch_is_an_error(answers: dict[str, Json], endpoint: str, fields: Json) -> None:
    answers[endpoint] |= fields
    with pytest.raises(click.ClickException):
        invoke("watches")


def test_ended_sessions_name_a_missing_setting(answers: dict[str, Json]) -> None:
    with pytest.raises(click.ClickException, match="Allow cons"):
        invoke("sessions", "--cluster", "show", "--ended")


def test_option_before_a_command_is_refused(answers: dict[str, Json]) -> None:
    with pytest.raises(click.UsageError, match="sessions expire"):
        invoke("sessions", "--cluster", "show", "expire", "0x1", "--yes")


def test_sessions_say_that_ephemeral_znodes_may_be_unreadable(answers: dict[str, Json]) -> None:
    answers["/sessions"] |= {"sessions": [{"id": "0x1"}], "has_unreadable": True, "lists_connections": True}
    answers["/sessions/0x1"] = {}
    assert "cannot read" in invoke("sessions", "show", "0x1").stderr
    assert "cannot read" in invoke("sessions", "list", "--format", "json").stderr
