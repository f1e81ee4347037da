"""The logs of a site's processes."""

import io
import json
from pathlib import Path

import pytest

from zkbridge.launcher import process_logs
from zkbridge.launcher.process_logs import LogFiles, LogStream
from zkbridge.launcher.terminal import Terminal


def test_files_keep_the_newest_lines_within_their_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process_logs, "MAX_FILE_BYTES", 100)
    write = LogFiles(tmp_path, Terminal(io.StringIO())).open("web", "")
    for number in range(1_000):
        write(f"{number}%s")
    assert sum(file.stat().st_size for file in tmp_path.iterdir()) <= 300
    assert (tmp_path / "web.log").read_text().endswith("999%s\n")


@pytest.mark.parametrize("line", ["Traceback:", "7", pytest.param("[" * 10_000, id="nested"), '{"cluster": "other"}'])
def test_any_line_becomes_json_with_its_source(line: str) -> None:
    stream = io.StringIO()
    LogStream(stream, is_json=True).open("bridge-main", "main")(line)
    assert json.loads(stream.getvalue()).items() >= {"process": "bridge", "cluster": "main"}.items()


def test_text_line_starts_with_its_source() -> None:
    stream = io.StringIO()
    LogStream(stream, is_json=False).open("bridge", "main")("text")
    assert stream.getvalue() == "[bridge main] text\n"
