"""Earlier layouts of a home are moved into place, or refused. Zooscope never starts empty beside one."""

import json
import sqlite3
import zlib
from contextlib import closing

import pytest

from dashboard.cli import state
from dashboard.cli.startup import check_layout, find_instance
from tests.unit.zkbridge.launcher.test_state_layout import create
from zkbridge.common.clusters import Cluster, ConfigError
from zkbridge.storage.ownership import ClusterDirectories
from zkbridge.upgrades import directories, form_secrets
from zkbridge.zookeeper.auth import read_principals

PROD = Cluster("prod", "zk2:2181,zk1:2181")
WITH_CHECKSUM = f"prod-{zlib.crc32(b'zk1:2181,zk2:2181'):08x}"


def list_files(home):
    return {str(file.relative_to(home)) for file in home.rglob("*") if file.is_file()} - {".lock"}


@pytest.mark.parametrize("web", ["kept-8000/web", ".", "zooscope"])
def test_users_move_to_the_state_directory(tmp_path, web):
    names = ("secret-key", "zooscope.sqlite3", "zooscope.sqlite3-wal", "zooscope.sqlite3-shm")
    create(tmp_path, *(f"{web}/{name}" for name in names))
    check_layout({"ZOOSCOPE_HOME": str(tmp_path)})
    assert list_files(tmp_path) == {f"state/web/{name}" for name in names}


def test_port_of_serve_chooses_among_several_states_and_other_commands_ask(tmp_path):
    create(tmp_path, "kept-8000/web/secret-key", "kept-9000/web/origin")
    with pytest.raises(ConfigError, match="several ports"):
        check_layout({"ZOOSCOPE_HOME": str(tmp_path)})
    check_layout({"ZOOSCOPE_HOME": str(tmp_path)}, serve_port=9000)
    assert list_files(tmp_path) == {"kept-8000/web/secret-key", "state/web/origin"}
    notices = []
    state.prepare_run(tmp_path / "state/web", [], "entry", "", notices.append)
    assert str(tmp_path / "kept-8000") in notices[0]


@pytest.mark.parametrize(("migration", "commit"), [("0006_again", "7f53c82"), ("0016_link", "3a081ce")])
def test_prototype_is_refused_by_name_and_left_untouched(tmp_path, migration, commit):
    (tmp_path / "kept-8000/web").mkdir(parents=True)
    with closing(sqlite3.connect(tmp_path / "kept-8000/web/zooscope.sqlite3")) as database:
        database.execute(f"CREATE TABLE django_migrations AS SELECT 'dashboard' AS app, '{migration}' AS name")
    with pytest.raises(ConfigError, match=f"only commit {commit} reads"):
        check_layout({"ZOOSCOPE_HOME": str(tmp_path)})
    assert list_files(tmp_path) == {"kept-8000/web/zooscope.sqlite3"}


@pytest.mark.parametrize("kind", ["entry", "named-run"])
@pytest.mark.parametrize(
    "source", [f"state/history/{WITH_CHECKSUM}", f"zooscope/history/{WITH_CHECKSUM}", "history/prod"]
)
def test_cluster_continues_its_earlier_directory(tmp_path, source, kind):
    create(tmp_path, f"{source}/state.sqlite")
    if source == "history/prod":
        (tmp_path / source / "connect-string").write_text("zk1:2181\n")
    root = str(tmp_path / "state/history")
    directories.upgrade(root, [PROD], kind, home=tmp_path)
    assert (ClusterDirectories(root, [PROD], kind).claim(PROD) / "state.sqlite").read_text() == "state.sqlite"


@pytest.mark.parametrize("last_run", [{"private": True}, {"digest_env": "DIGEST"}, {"zookeeper": "other:2181"}])
def test_earlier_directory_is_set_aside_if_more_users_could_read_it_or_the_servers_differ(tmp_path, last_run):
    table = {"zookeeper": PROD.zookeeper, "webhook": {"url": "http://receiver"}} | last_run
    create(tmp_path, "history/prod/state.sqlite", "web/clusters.json")
    (tmp_path / "history/prod/connect-string").write_text(table["zookeeper"])
    (tmp_path / "web/clusters.json").write_text(json.dumps({"clusters": {"prod": table}}))
    root = str(tmp_path / "history")
    directories.upgrade(root, [PROD], "entry", directories.read_last_run(tmp_path / "web"))
    ClusterDirectories(root, [PROD]).claim(PROD)
    assert (tmp_path / "history/prod~1/state.sqlite").read_text() == "state.sqlite"


def test_directory_of_other_servers_is_offered_for_adoption(tmp_path):
    create(tmp_path, "history/prod-0123abcd/state.sqlite")
    root = str(tmp_path / "state/history")
    directories.upgrade(root, [PROD], "entry", home=tmp_path)
    assert [path.name for path, _ in ClusterDirectories(root, [PROD]).list_matches(PROD)] == ["prod~1"]


def test_last_run_outlasts_the_start_of_another_cluster(tmp_path):
    """Otherwise the invite links of the last run would be bound to the new cluster."""
    web = tmp_path / "state/web"
    web.mkdir(parents=True)
    (web / "clusters.json").write_text('{"clusters": {"staging": {"zookeeper": "staging:2181"}}}')
    state.prepare_run(web, [PROD], "entry", "", print)
    (web / "clusters.json").write_text('{"clusters": {"prod": {"zookeeper": "zk1:2181"}}}')
    assert [cluster.name for cluster in directories.read_last_run(web)] == ["staging"]


def test_last_run_keeps_its_user_after_the_form_secret_is_renamed(tmp_path):
    """Otherwise its invite links would be bound to an unknown user, and revoked at the first start."""
    secret = tmp_path / "prod-bc3e1e52.secret"
    secret.touch(mode=0o600)
    secret.write_text("reader:password")
    (tmp_path / "zooscope.toml").write_text(f'digest_file = "{secret.name}"')
    cluster = {"zookeeper": "zk1:2181", "digest_file": str(secret)}
    (tmp_path / "clusters.json").write_text(json.dumps({"clusters": {"prod": cluster}}))
    form_secrets.rename_form_secrets(tmp_path / "zooscope.toml")
    assert not secret.exists()
    assert [read_principals(last) for last in directories.read_last_run(tmp_path)] == [("digest:reader",)]


def test_stray_key_does_not_displace_the_state_of_serve(tmp_path):
    create(tmp_path, "secret-key", "kept-8000/web/secret-key")
    with pytest.raises(ConfigError, match="two installations"):
        check_layout({"ZOOSCOPE_HOME": str(tmp_path)}, serve_port=8000)


def test_command_that_only_reads_moves_nothing(tmp_path):
    create(tmp_path, "kept-8000/web/secret-key")
    with pytest.raises(ConfigError, match="zooscope migrate"):
        find_instance({"ZOOSCOPE_HOME": str(tmp_path)})
    assert list_files(tmp_path) == {"kept-8000/web/secret-key"}


def test_directory_follows_when_the_units_are_replaced_after_the_upgrade(tmp_path):
    create(tmp_path, f"history/{WITH_CHECKSUM}/state.sqlite")
    directories.upgrade(str(tmp_path / "history"), [PROD], "entry")
    directories.upgrade(str(tmp_path / "state/history"), [PROD], "entry", home=tmp_path)
    assert list_files(tmp_path) == {"state/history/prod/state.sqlite", "state/history/prod/owner.json"}


def test_nothing_moves_while_the_configuration_is_refused(tmp_path):
    create(tmp_path, "secret-key")
    (tmp_path / "old.toml").write_text('[clusters.prod]\nzookeeper = "zk:2181"\nwebhook = {url = "http://receiver"}')
    with pytest.raises(ConfigError, match="webhook"):
        check_layout({"ZOOSCOPE_HOME": str(tmp_path), "ZOOSCOPE_CONFIG": str(tmp_path / "old.toml")})
    assert list_files(tmp_path) == {"secret-key", "old.toml"}
