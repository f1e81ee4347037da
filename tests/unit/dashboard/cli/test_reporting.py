"""Progress without a terminal."""

import pytest

from dashboard.cli import reporting
from dashboard.cli.api import ApiError
from dashboard.cli.output import note


def test_job_without_a_message_prints_no_blank_line(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(reporting, "LOG_PROGRESS_INTERVAL_SECONDS", 0)
    with reporting.Progress() as progress:
        for line in ("", "Deleted 500", ""):
            progress.show_line(line)
    assert capsys.readouterr().err == "Deleted 500\n"


def test_message_is_one_line(capsys: pytest.CaptureFixture[str]) -> None:
    note("a\nb", "c")
    assert capsys.readouterr().err.splitlines() == [r"a\x0ab", "c"]
    assert ApiError("failed", "a\nb").message == r"a\x0ab"
