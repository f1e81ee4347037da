"""A job stops if it would destroy what cannot be restored, and an ordinary one needs no flag besides --yes."""

import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.support.cli import ZOOSCOPE
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.recorded_acls import read_subtree, wait_for_acls
from tests.support.zooscope import Zooscope

pytestmark = pytest.mark.ensemble

DESTRUCTIVE_COMMANDS = ("rm /app/a", "rm /app --name b", "cp /other /app --existing overwrite", "rm -r /app")


def serve(home: Path, ensemble: RunningEnsemble, *options: str) -> Zooscope:
    return Zooscope(home, "--zookeeper", ensemble.hosts, "--allow-changes", *options)


@pytest.fixture
def zk(client: KazooClient) -> KazooClient:
    for path in ("/app/a", "/app/b", "/app/c", "/other/c"):
        client.create(path, path.encode(), makepath=True)
    return client


def test_deletion_waits_for_a_history_that_restarts(ensemble: RunningEnsemble, zk: KazooClient, tmp_path: Path) -> None:
    with serve(tmp_path, ensemble) as zooscope:
        zooscope.cli.wait_until_recording()
        children = psutil.Process(zooscope.process.pid).children(recursive=True)
        next(child for child in children if "zkbridge.features.history.process" in child.cmdline()).kill()
        zk.set("/app/a", b"written while nothing was recorded")
        zooscope.cli.text("rm -r /app --yes")
        wait_for("the deletion is recorded", lambda: "deleted" in zooscope.cli.text("history /app"))
        zooscope.cli.text("restore /app --yes")
        assert zk.get("/app/a")[0] == b"written while nothing was recorded"


def test_unplanned_on_demand_mode_asks_before_each_loss(
    ensemble: RunningEnsemble, zk: KazooClient, tmp_path: Path
) -> None:
    transaction = zk.transaction()
    for path in ("/leak", *(f"/leak/{number}" for number in range(1_100))):
        transaction.create(path)
    transaction.commit()
    with serve(tmp_path, ensemble, "--mirror-max-children", "1000") as zooscope:
        cli = zooscope.cli
        zooscope.admin.wait_for_topic("status", lambda status: status["state"] == "on-demand")
        original = read_subtree(zk, "/app")
        for command in DESTRUCTIVE_COMMANDS:
            result = cli.run(f"{command} --yes")
            assert (result.returncode, b"--destroy-unrecorded" in result.stderr) == (2, True), result
        assert cli.run("rm -r /app --yes --destroy-unreadable").returncode == 2
        assert read_subtree(zk, "/app") == original
        for command in ("cp /app /copy", "mv /copy /moved", "set /moved/a new"):
            cli.text(f"{command} --yes")
        for command in DESTRUCTIVE_COMMANDS:
            cli.text(f"{command} --yes --destroy-unrecorded")
        assert not zk.exists("/app")


@pytest.mark.parametrize("options", [("--on-demand",), ("--history-size-mb", "0")], ids=["on-demand", "off"])
def test_nothing_is_asked_where_no_history_is_expected(
    ensemble: RunningEnsemble, zk: KazooClient, tmp_path: Path, options: tuple[str, ...]
) -> None:
    with serve(tmp_path, ensemble, *options) as zooscope:
        wait_for("the tree can be read", lambda: zooscope.cli.run("get /app").returncode == 0)
        for command in DESTRUCTIVE_COMMANDS:
            for mode in ("--dry-run", "--yes"):
                result = zooscope.cli.run(f"{command} {mode}")
                assert (result.returncode, b"restor" in result.stdout + result.stderr) == (0, False), result
        assert not zk.exists("/app")


def test_restore_asks_before_it_reopens_a_znode_whose_parent_was_tightened(
    ensemble: RunningEnsemble, zk: KazooClient, tmp_path: Path
) -> None:
    strict = [make_acl("world", "anyone", read=True), make_acl("ip", "127.0.0.1", all=True)]
    with serve(tmp_path, ensemble) as zooscope:
        cli = zooscope.cli
        wait_for_acls(cli, "/app")
        for path in ("/app", "/app/a"):
            zk.set_acls(path, strict)
        zk.delete("/app/a")
        wait_for("the deletion is recorded", lambda: "deleted" in cli.text("history /app/a"))
        result = cli.run("restore /app/a --yes")
        assert (result.returncode, b"--outdated-acls inherit" in result.stderr) == (2, True), result
        cli.text("restore /app/a --yes --outdated-acls inherit")
        assert zk.get_acls("/app/a")[0] == strict

        # Zooscope has seen this open ACL after the change of the parent's.
        cli.text("rm -r /app/b --yes")
        wait_for("the deletion is recorded", lambda: "deleted" in cli.text("history /app/b"))
        assert "--outdated-acls" not in cli.text(f"jobs undo {cli.json('jobs list --changes')[-1]['id']} --dry-run")
        cli.text("restore /app/b --yes")

        transaction = zk.transaction()
        for number in range(250):
            transaction.create(f"/app/later.{number}")
        transaction.commit()
        cli.text("rm -r /app --yes")
        wait_for("the deletion is recorded", lambda: "deleted" in cli.text("history /app"))
        cli.text("restore /app --yes")


def test_two_uploads_to_one_path_leave_one_of_them(ensemble: RunningEnsemble, zk: KazooClient, tmp_path: Path) -> None:
    for name in ("first", "second"):
        (tmp_path / name).mkdir()
        for number in range(3_000):
            (tmp_path / name / f"{name if number % 2 else 'shared'}.{number}").write_text(name)
    with serve(tmp_path / "home", ensemble) as zooscope:
        zooscope.cli.wait_until_recording()
        uploads = [
            subprocess.Popen(
                [*ZOOSCOPE, "cp", f"file:{tmp_path / name}/", "/target", "--delete", "--drift=overwrite", "--yes"],
                env=zooscope.cli.environment,
                stdout=sys.stderr,
            )
            for name in ("first", "second")
        ]
        assert [upload.wait() for upload in uploads] == [0, 0]
    names = zk.get_children("/target")
    assert (len(names), len({zk.get(f"/target/{name}")[0] for name in names})) == (3_000, 1)


@pytest.mark.thorough
def test_twenty_ordinary_jobs_need_no_answer(ensemble: RunningEnsemble, client: KazooClient, tmp_path: Path) -> None:
    """The commands have the options with which the guides state what a job is to do."""
    names = ("1.4.0-20260115120000", "backup-1767225600", "2026-01-15", "v2.10.3", "order-4000000123", "id-4711")
    for root in ("/config/staging", "/releases", "/jobs/done"):
        for name in (*names, "0b7e6c1a-52d4-4f0e-9a43-6f1d2c8e7b90"):
            client.create(f"{root}/{name}/settings", name.encode(), makepath=True)
    for _ in range(5):
        client.create("/queue/item-", b"task", sequence=True, makepath=True)
    commands = (
        "cp /config/staging /config/production",
        "cp /config/staging /config/production",
        f"cp /releases file:{tmp_path}/git/",
        f"cp file:{tmp_path}/git/ /releases",
        f"cp file:{tmp_path}/git/ /uploaded",
        f"cp file:{tmp_path}/git/ /uploaded --delete",
        f"cp /releases file:{tmp_path}/releases.ndjson",
        f"cp file:{tmp_path}/releases.ndjson /imported",
        f"cp file:{tmp_path}/releases.ndjson /releases",
        "cp /jobs/done /config/production --delete",
        "mv /imported /archive",
        "acl set -R /archive world:anyone:cdrwa,ip:127.0.0.1:r",
        "rm /jobs/done --name 'backup-*' --recursive",
        "rm /jobs/done --keep-newest 2 --recursive",
        "rm --recursive /releases",
        "restore /releases",
        "cp /queue /queue-copy",
        "mv /queue-copy /queue-moved",
        "rm --recursive /queue",
        "restore /queue",
    )
    with serve(tmp_path / "home", ensemble) as zooscope:
        zooscope.cli.wait_until_recording()
        results = [zooscope.cli.run(f"{command} --yes") for command in commands]
    stops = [f"{result.args[3:]}: {result.stderr.decode()}" for result in results if result.returncode]
    assert not stops, "\n".join(stops)
    assert len(client.get_children("/queue")) == 5
