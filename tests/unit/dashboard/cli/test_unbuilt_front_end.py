"""A new clone has no front end. tests/long/release/test_clone.py runs the command that builds it."""

from pathlib import Path

import click
import pytest

from tests.support.cli import invoke


@pytest.mark.parametrize("command", ["serve", "serve --zookeeper zk:2181", "demo"])
def test_site_does_not_start_without_a_complete_build(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "main.json").touch()
    monkeypatch.setattr("dashboard.cli.site.STATIC_DIR", tmp_path)
    monkeypatch.setenv("ZOOSCOPE_HOME", str(tmp_path / "home"))
    with pytest.raises(click.ClickException, match="run setup"):
        invoke(*command.split())
    assert not (tmp_path / "home").exists()
