"""Safety checks of ``zooscope datadir open``.

The tests in tests/integration/zkbridge/datadir/offline run the whole command.
"""

from pathlib import Path

import click
import msgspec
import pytest

from tests.support.cli import invoke
from tests.support.data_files import encode_snapshot, skip_unless_any_file_name_is_allowed, write_data_dir
from zkbridge.datadir.files import locate
from zkbridge.datadir.offline.loader import Loader


def prepare(data_dir: Path) -> None:
    invoke("datadir", "open", str(write_data_dir(data_dir, {})))


@pytest.mark.parametrize("variable", ["DATABASE_URL", "ZOOSCOPE_OIDC_ISSUER", "ZOOSCOPE_AUTH_PROXY_USER_HEADER"])
def test_open_is_rejected_if_shared_authentication_is_configured(
    variable: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(variable, "set")
    with pytest.raises(click.ClickException, match=f"{variable} would let"):
        prepare(tmp_path)


@pytest.mark.parametrize("variable", ["ZOOSCOPE_HIDDEN", "ZOOSCOPE_REDACTED", "ZOOSCOPE_CONFIG"])
def test_open_refuses_restrictions_that_it_cannot_apply(
    variable: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = tmp_path / "zooscope.toml"
    config.write_text('[clusters.prod]\nzookeeper = "localhost:1"\nhidden = ["/secret"]\n')
    monkeypatch.setenv(variable, str(config) if variable == "ZOOSCOPE_CONFIG" else "/secret")
    with pytest.raises(click.ClickException, match=variable):
        prepare(tmp_path / "data")


def test_run_directory_is_not_created_inside_the_data_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The default ZOOSCOPE_HOME is in the user's home directory. For the zookeeper user, that is often the dataDir."""
    monkeypatch.setenv("ZOOSCOPE_HOME", str(tmp_path / ".local/share/zooscope"))
    with pytest.raises(click.ClickException, match="ZOOSCOPE_HOME"):
        prepare(tmp_path)


def test_problem_is_json_encodable_if_file_name_is_not_utf8(tmp_path: Path) -> None:
    skip_unless_any_file_name_is_allowed(tmp_path)
    write_data_dir(tmp_path, {"snapshot.0": encode_snapshot(), "log.1.\udcff": b"text"})
    loader = Loader(locate(tmp_path), max_memory_mb=1_000_000)
    loader.load_tree(preview_bytes=100)
    assert b"log.1.?" in msgspec.json.encode(loader.errors)
