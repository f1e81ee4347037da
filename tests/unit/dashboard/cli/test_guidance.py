"""Test that errors, times and completions lead a user to the right command."""

import os
import subprocess
from datetime import datetime
from pathlib import Path

import click
import pytest

from dashboard.cli.api import Api
from dashboard.cli.bash_completion import ColonAwareBashComplete
from dashboard.cli.error_wording import name_commands, name_path
from dashboard.cli.main import run, zooscope
from dashboard.cli.restore import restore
from dashboard.cli.times import parse_point_in_time
from tests.support.cli import ZOOSCOPE

NOW = datetime.fromisoformat("2026-03-05T10:00")


@pytest.mark.parametrize("command", ["events", "history /a", "diff /a", "sessions --ended"])
def test_reversed_range_is_a_usage_error(command: str) -> None:
    with pytest.raises(click.UsageError, match="earlier than --until"):
        zooscope.main([*command.split(), "--since", "1h", "--until", "2h"], standalone_mode=False)


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("cat /a", "zooscope get"),
        ("delete /a", "zooscope rm"),
        ("log /a", "zooscope history"),
        ("watch /a", "--follow"),
        ("ls -R /a", "zooscope tree"),
        ("get -w /a", "--follow"),
        ("status -o json", "--format json"),
        ("jobs list -ojson", "--format json"),
    ],
)
def test_habit_from_another_tool_fails_with_our_way(capsys: pytest.CaptureFixture[str], line: str, advice: str) -> None:
    assert run(zooscope, line.split()) == 2
    assert advice in capsys.readouterr().err


def test_error_about_a_znode_names_its_path_once() -> None:
    assert name_path("no-znode", "It is missing.", {"path": "/a", "to": None}) == "/a: It is missing."
    assert name_path("no-znode", "The parent /a is missing.", {"path": "/a/b"}) == "The parent /a is missing."
    assert name_path("not-live", "There is no quorum.", {"path": "/a"}) == "There is no quorum."


def test_error_names_an_option_and_a_command_instead_of_the_api() -> None:
    message = "The request is not valid: Expected `str` matching regex 'x' - at `$.bursts_before`."
    with click.Context(restore, info_name="restore"):
        message, hint = name_commands(message, "See /api/docs for the parameters.")
        assert "--bursts-before" in message
        assert "restore --help" in hint
        assert name_commands("", "Create /app/api/docs first.")[1] == "Create /app/api/docs first."


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("9:30", "2026-03-05T09:30"),
        ("22:00", "2026-03-04T22:00"),
        ("today 22:00", "2026-03-05T22:00"),
        ("Yesterday 3:12:09.5", "2026-03-04T03:12:09.500"),
        ("last night 02:00", "2026-03-05T02:00"),
        ("3. March, 22:00", "2026-03-03T22:00"),
        ("24 Dec 18:00", "2025-12-24T18:00"),
        ("3 Mar 2024 22:00", "2024-03-03T22:00"),
        ("2026-01-31T14:05", "2026-01-31T14:05"),
        ("09:30Z", "2026-03-05T09:30Z"),
    ],
)
def test_time_is_read_as_on_the_activity_page(text: str, expected: str) -> None:
    assert parse_point_in_time(text, NOW, may_be_yesterday=True) == datetime.fromisoformat(expected)


@pytest.mark.parametrize("text", ["31 Feb 10:00", "3 Foo 10:00", "25:00", "tomorrow 10:00"])
def test_impossible_time_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="."):
        parse_point_in_time(text, NOW, may_be_yesterday=True)


def test_restore_point_that_is_still_to_come_is_not_taken_for_yesterday() -> None:
    assert parse_point_in_time("10:01", NOW, may_be_yesterday=False) > NOW


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("cp file : ex", ["export.ndjson", "extra", "extra/"]),
        ("cp /a file :", ["export.ndjson", "extra", "extra/"]),
        ("cp prod : /a file : extra/", ["extra/inner"]),
        ("diff /a file:exp", ["file:export.ndjson"]),
        ("jobs undo j", ["job-1"]),
        ("jobs apply j", ["job-2"]),
        ("status s", ["solrcloud"]),
        ("status /", ["/solr"]),
    ],
)
def test_bash_completes(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, words: str, expected: list[str]) -> None:
    (tmp_path / "extra/inner").parent.mkdir()
    for name in ("export.ndjson", "ex$(reboot)", "extra/inner"):
        (tmp_path / name).touch()
    monkeypatch.chdir(tmp_path)
    job = {"kind": "subtree.copy", "path": "/a"}
    responses = {
        "/jobs": {"jobs": [job | {"id": f"job-{n}", "parameters": {"dry_run": n == 2}} for n in (1, 2)]},
        "/applications": [{"path": "/solr", "application": "SolrCloud"}, {"path": "/a;b", "application": ""}],
    }
    monkeypatch.setattr(Api, "get", lambda api, endpoint, /, **_: responses[endpoint])
    variables = {"ZOOSCOPE_URL": "http://127.0.0.1:1", "ZOOSCOPE_TOKEN": "token"}
    for name, value in (variables | {"COMP_WORDS": f"zooscope {words}", "COMP_CWORD": len(words.split())}).items():
        monkeypatch.setenv(name, str(value))
    lines = ColonAwareBashComplete(zooscope, {}, "zooscope", "").complete().split("\n")
    assert [line.removeprefix("plain,") for line in lines] == expected


def test_completing_a_user_creates_no_database(tmp_path: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ZOOSCOPE_")}
    environment |= {"ZOOSCOPE_HOME": str(tmp_path), "_ZOOSCOPE_COMPLETE": "bash_complete"}
    environment |= {"COMP_WORDS": "zooscope users token a", "COMP_CWORD": "3"}
    result = subprocess.run(ZOOSCOPE, env=environment, capture_output=True, check=True)
    assert (result.stdout.strip(), result.stderr, list(tmp_path.rglob("*.sqlite3"))) == (b"", b"", [])
