"""The diagnosis of a processor on which DuckDB dies."""

import platform
from pathlib import Path

import pytest

from zkbridge.storage.processor import lacks_avx2


@pytest.mark.parametrize("machine", ["x86_64", "aarch64"])
def test_illegal_instruction_is_blamed_on_avx2_only_on_x86(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, machine: str
) -> None:
    (tmp_path / "duckdb.py").write_text(
        "import resource, signal; resource.setrlimit(resource.RLIMIT_CORE, (0, 0)); signal.raise_signal(signal.SIGILL)"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(platform, "machine", lambda: machine)
    assert lacks_avx2() is (machine == "x86_64")
