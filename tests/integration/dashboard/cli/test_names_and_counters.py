"""Test with real servers that jobs tell queues, locks and Kafka's counter from znodes that only resemble them."""

import json
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.support.cli import Client
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.queues import add_item, advance_counter
from tests.support.zooscope import Zooscope

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough]

DATED_NAMES = ("1.4.0-20260115120000", "backup-1767225600", "2026011512", "run-1767225600123456")


@pytest.fixture(scope="module")
def site(shared_ensemble: RunningEnsemble, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    options = ("--zookeeper", shared_ensemble.hosts, "--allow-changes")
    with Zooscope(tmp_path_factory.mktemp("home"), *options) as zooscope:
        zooscope.cli.wait_until_recording()
        yield zooscope.cli


@pytest.fixture
def cli(site: Client, ensemble: RunningEnsemble) -> Client:
    return site


def run(cli: Client, command: str) -> str:
    """Run a command that must succeed, and return all that it prints."""
    result = cli.run(command)
    assert result.returncode == 0, result
    return (result.stdout + result.stderr).decode()


def test_directory_with_dated_names_needs_no_flag(cli: Client, client: KazooClient, tmp_path: Path) -> None:
    for name in DATED_NAMES:
        (tmp_path / name).write_text("x")
    assert "counter" not in run(cli, f"cp file:{tmp_path} /releases --yes")
    client.create("/releases/order-0000004711", b"x")
    (tmp_path / "order-0000004711").write_text("y")
    # A client has created the znode of this file, so the upload asks about that, but not about the counter.
    for _ in ("overwrites", "unchanged"):
        assert "counter" not in run(cli, f"cp file:{tmp_path} /releases --yes --drift overwrite")
    client.sync("/releases")
    assert client.exists("/releases").cversion == len(DATED_NAMES) + 1


def test_restore_tells_items_from_other_numbers(cli: Client, client: KazooClient) -> None:
    advance_counter(client, "/mixed", 47)
    names = {f"e-{add_item(client, '/mixed'):010}", "order-0000004711", "user-0412345678", *DATED_NAMES}
    for name in names - {"e-0000000047"}:
        client.create(f"/mixed/{name}")
    for _ in ("as clients created it", "as the restore created it"):
        cli.text("rm -r /mixed --yes")
        cli.text("restore /mixed --yes")
        client.sync("/mixed")
        assert (set(client.get_children("/mixed")), client.exists("/mixed").cversion) == (names, 2 * 48 - len(names))


def test_queue_that_a_client_has_created_again_is_restored_in_one_transaction(cli: Client, client: KazooClient) -> None:
    advance_counter(client, "/again", 47)
    for _ in range(3):
        add_item(client, "/again")
    before = hex(client.exists("/again").pzxid + 1)
    cli.text("rm -r /again --yes")
    client.create("/again")
    cli.text(f"restore /again --before {before} --yes")
    client.sync("/again")
    assert client.exists("/again").pzxid == client.exists("/again/e-0000000047").czxid
    assert add_item(client, "/again") == 50


def test_queue_gets_its_data_and_its_steps_under_an_acl_that_the_job_replaces(cli: Client, client: KazooClient) -> None:
    advance_counter(client, "/source", 5)
    add_item(client, "/source", b"task")
    client.create("/queue", b"other", [make_acl("world", "anyone", read=True, write=True, create=True, admin=True)])
    run(cli, "cp /source /queue --existing overwrite --existing-acls apply --yes")
    client.sync("/queue")
    assert client.create("/queue/e-", sequence=True) == "/queue/e-0000000006"


def test_copy_keeps_an_idle_lock_unless_the_clients_are_stopped(cli: Client, client: KazooClient) -> None:
    client.create("/new/config", makepath=True)
    client.create("/app/obsolete", makepath=True)
    lock = client.Lock("/app/locks/deploy")
    with lock:
        pass
    assert "--clients-stopped" in run(cli, "cp /new /app --delete --yes")
    client.sync("/app")
    assert sorted(client.get_children("/app")) == ["config", "locks"]
    assert lock.acquire(timeout=5)
    lock.release()
    cli.text("cp /new /app --delete --clients-stopped --yes")
    client.sync("/app")
    assert client.get_children("/app") == ["config"]

    client.create("/app/unused")
    dry_run = cli.json("cp /new /app --delete --dry-run")
    with client.Lock("/app/unused"):
        pass
    cli.text(f"jobs apply {dry_run['id']} --yes", 2)
    assert client.exists("/app/unused")


def test_find_lists_what_a_filtered_delete_deletes(cli: Client, client: KazooClient) -> None:
    locks = [client.Lock(f"/locks/{name}") for name in ("busy", "nested/busy", "idle", "quiet/idle")]
    for lock in locks:
        with lock:
            pass
    client.create("/locks/written/value", makepath=True)
    idle_since = time.monotonic()
    wait_for("the locks are old", lambda: time.monotonic() > idle_since + 10)
    client.set("/locks/written/value", b"new")
    for lock in locks[:2]:
        with lock:
            pass
    found = json.loads(cli.text("find /locks --older-than 9s --max-depth 1 --format json"))
    assert [znode["path"] for znode in found] == ["/locks/idle", "/locks/quiet"]
    cli.text("rm -r /locks --older-than 9s --yes")
    client.sync("/locks")
    assert sorted(client.get_children("/locks")) == ["busy", "nested", "written"]


def test_lost_version_of_kafkas_broker_sequence_is_reported(cli: Client, client: KazooClient) -> None:
    client.create("/kafka/brokers/seqid", makepath=True)
    for _ in range(3):
        client.set("/kafka/brokers/seqid", b"")
    assert "from 3 to 0" in run(cli, "cp /kafka /moved --dry-run")
    assert "from 3 to 0" in run(cli, "cp /kafka /moved --yes")
    difference = cli.run("diff /kafka /moved")
    assert difference.returncode == 1
    assert b"3 more times" in difference.stdout + difference.stderr
    for _ in range(3):
        cli.text("set /moved/brokers/seqid '' --yes")
    cli.text("diff /kafka /moved")
    before = datetime.now(UTC).isoformat()
    cli.text("rm -r /kafka --yes")
    assert "from 3 to 0" in run(cli, "restore /kafka --dry-run")
    cli.text("restore /kafka --yes")
    wait_for("the diff has the version", lambda: b"from 3 to 0" in cli.run(f"diff /kafka --since {before}").stderr)
