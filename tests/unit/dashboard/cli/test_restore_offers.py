"""Test what a restore prints."""

import subprocess
import sys
from types import SimpleNamespace
from typing import Any

import click
import pytest

from dashboard.cli import job_questions, jobs, options, restore_offers
from dashboard.cli.reporting import escape
from dashboard.cli.restore_offers import format_command
from dashboard.jobs.choices import CHOICES


@pytest.mark.parametrize("path", ["/it's $(odd)", "/it's\u200cinvisible"])
def test_printed_path_survives_the_shell(path: str) -> None:
    job = {"parameters": {"path": path, "exclude": [], "acl": True, "expose_data": False}}
    arguments = escape(format_command(SimpleNamespace(cluster=""), job)).partition(" restore ")[2]
    assert subprocess.check_output(["/usr/bin/env", "bash", "-c", f"printf %s {arguments}"]).decode() == path


@pytest.mark.parametrize(
    ("fields", "names_option"),
    [
        ({"report": {"restore_point": {"gaps": [[1, 2]]}}}, True),
        ({"problem": {"code": "no-recording"}}, True),
        ({"problem": {"code": "no-recording"}, "parameters": {"undo_job": "1"}}, False),
        ({"problem": {"code": "no-znode", "message": "/choose a time does not exist."}}, False),
    ],
)
def test_time_that_the_history_lacks_names_the_option(capsys, fields: dict, names_option: bool) -> None:
    with click.Context(click.Command("restore")):
        restore_offers.write_alternatives(SimpleNamespace(cluster=""), {"parameters": {}} | fields)
    assert ("--at" in capsys.readouterr().err) == names_option


@pytest.mark.parametrize("diff", [False, True])
def test_terminal_prints_the_context_once_and_omits_the_znodes_that_were_left_out(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], diff: bool
) -> None:
    answers = CHOICES["exclude_frequent"].answers
    question = {"parameter": "exclude_frequent", "text": "/app/beat.", "answers": answers, "is_open": False}

    def run(api: object, endpoint: str, request: dict[str, Any], file: None = None) -> dict[str, Any]:
        rows = [
            {"path": "new", "status": "extra"},
            {"path": "config", "status": "create"},
            {"path": "beat", "status": "skip" if request["exclude_frequent"] else "create", "frequent": True},
        ]
        report = {"counts": {"create": 1}, "differences": rows, "truncated": False, "questions": [question]}
        report |= {"restore_point": {"at": 0}, "context": {"groups": [], "omissions": []}}
        return {
            "id": "1",
            "kind": "subtree.restore",
            "path": "/app",
            "message": "",
            "parameters": request,
            "report": report,
        }

    def prompt(text: str, default: str, **_: object) -> str:
        print(f"QUESTION {text}", file=sys.stderr)
        return default

    monkeypatch.setattr(jobs.ReportDiffs, "write", lambda *_: None)
    flags = options.Flags(diff=diff)
    for module in (options, restore_offers):
        monkeypatch.setattr(module, "get_flags", lambda: flags)
    for name, value in {"run": run, "is_json": bool, "approve": lambda *_: 0, "write_result": lambda *_: 0}.items():
        monkeypatch.setattr(jobs, name, value)
    for module in (job_questions, restore_offers):
        monkeypatch.setattr(module, "can_ask", lambda: True)
    monkeypatch.setattr("click.prompt", prompt)
    request = {"path": "/app", "before": "9-0", "exclude": [], "acl": True, "exclude_frequent": None}
    jobs.review_and_run(SimpleNamespace(cluster=""), "/restore", request, options.Znode("", "/app"))
    before, _, after = capsys.readouterr().err.partition("QUESTION")
    assert before.endswith("/app/beat.\n")
    assert ("/app/beat" in after) == diff
    assert after.index("/app/config") < after.index("/app/new")
    assert [text.count("the minute before") for text in (before, after)] == [1, 0]


@pytest.mark.parametrize(
    ("flags", "before", "is_offered"),
    [
        (options.Flags(dry_run=True), None, True),
        (options.Flags(dry_run=True), "9-0", False),
        (options.Flags(dry_run=True, diff=True), "9-0", True),
        (options.Flags(yes=True), None, False),
        (options.Flags(yes=True, diff=True), "9-0", False),
    ],
)
def test_script_is_offered_other_points_only_until_it_has_chosen(
    capsys: pytest.CaptureFixture[str], flags: options.Flags, before: str | None, is_offered: bool
) -> None:
    report = {"restore_point": {"at": 0}, "context": {"groups": [], "omissions": []}}
    dry_run = {"parameters": {"path": "/app", "before": "9-0", "exclude": [], "acl": True}, "report": report}
    with click.Context(click.Command("restore"), obj=flags) as context:
        context.params["before"] = before
        restore_offers.write_alternatives(SimpleNamespace(cluster=""), dry_run)
    assert ("--list-bursts" in capsys.readouterr().err) == is_offered
