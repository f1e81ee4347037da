"""Test that ``zooscope datadir check`` predicts whether a real server can start from a damaged data directory."""

import json
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.integration.zkbridge.datadir.support import (
    SampleDirectory,
    StartupOutcome,
    run_datadir,
    start_server,
    to_startup_outcome,
)
from tests.support.data_files import (
    encode_create,
    encode_log,
    encode_snapshot,
    encode_znode,
    flip_bit,
    get_zxid,
    list_files,
    list_records,
    overwrite,
    read_all,
    write_data_dir,
)
from zkbridge.datadir.check import check
from zkbridge.datadir.files import locate
from zkbridge.datadir.recover import RecoveryOptions, recover

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough]

# A function that damages a data directory and returns the file that the report must name. If it returns None, the test
# does not check the file name.
Damage = Callable[[Path], Path | None]


def leave_intact(data_dir: Path) -> None:
    pass


def tear_last_record(data_dir: Path) -> Path:
    log = list_files(data_dir, "log")[-1]
    log.write_bytes(log.read_bytes()[: list_records(log)[-1].end - 9])
    return log


def truncate_snapshot(data_dir: Path) -> Path:
    snapshot = list_files(data_dir, "snapshot")[-1]
    snapshot.write_bytes(snapshot.read_bytes()[:5_000])
    return snapshot


def corrupt_snapshot(data_dir: Path) -> Path:
    snapshot = list_files(data_dir, "snapshot")[-1]
    flip_bit(snapshot, snapshot.read_bytes().index(b"changed"))
    return snapshot


def corrupt_log(data_dir: Path, index: int = -1) -> Path:
    log = list_files(data_dir, "log")[index]
    flip_bit(log, list_records(log)[-3].offset + 30)
    return log


def corrupt_old_log(data_dir: Path) -> Path:
    return corrupt_log(data_dir, 0)


def keep_first_snapshot(data_dir: Path) -> None:
    for snapshot in list_files(data_dir, "snapshot")[1:]:
        snapshot.unlink()


def remove_log(data_dir: Path) -> Path:
    keep_first_snapshot(data_dir)
    logs = list_files(data_dir, "log")
    logs[1].unlink()
    return logs[2]


def remove_last_logs_of_epoch(data_dir: Path) -> Path:
    """Remove the last logs of the first epoch.

    The zxid counter restarts in each epoch, so neither the zxids nor the file names reveal this loss.
    """
    keep_first_snapshot(data_dir)
    logs = list_files(data_dir, "log")
    index = [get_zxid(log) for log in logs].index(2 << 32 | 1)
    # Removing one log might leave no trace: if that log is short, later transactions can overwrite all of its changes.
    logs[index - 1].unlink()
    logs[index - 2].unlink()
    return logs[index]


def get_next_zxid(data_dir: Path) -> int:
    return list_records(list_files(data_dir, "log")[-1])[-1].zxid + 1


def add_empty_log(data_dir: Path) -> Path:
    log = data_dir / f"version-2/log.{get_next_zxid(data_dir):x}"
    log.touch()
    return log


def remove_snapshots(data_dir: Path) -> Path:
    for snapshot in list_files(data_dir, "snapshot"):
        snapshot.unlink()
    return data_dir / "version-2"


def append_create(data_dir: Path, path: str, data: bytes) -> Path:
    log = list_files(data_dir, "log")[-1]
    overwrite(log, list_records(log)[-1].end, encode_create(get_next_zxid(data_dir), path, data))
    return log


def append_large_record(data_dir: Path) -> Path:
    return append_create(data_dir, "/large", b"x" * 3_000_000)


def append_stray_quota(data_dir: Path) -> None:
    append_create(data_dir, "/zookeeper/quota/zookeeper_limits", b"")


def write_file(name: str, content: str) -> Damage:
    def damage(data_dir: Path) -> Path:
        (data_dir / "version-2" / name).write_text(content)
        return data_dir / "version-2" / name

    return damage


class Case(NamedTuple):
    damage: Damage
    code: str | None
    starts_on_3_8: bool
    starts_on_3_9: bool


CASES = {
    "intact": Case(leave_intact, None, starts_on_3_8=True, starts_on_3_9=True),
    "torn record": Case(tear_last_record, "torn-record", starts_on_3_8=True, starts_on_3_9=True),
    "truncated snapshot": Case(truncate_snapshot, "damaged-snapshot", starts_on_3_8=True, starts_on_3_9=True),
    "corrupt snapshot": Case(corrupt_snapshot, "damaged-snapshot", starts_on_3_8=True, starts_on_3_9=True),
    "bad checksum in an old log": Case(corrupt_old_log, "damaged-log", starts_on_3_8=True, starts_on_3_9=True),
    "missing log": Case(remove_log, "gap", starts_on_3_8=True, starts_on_3_9=False),
    "missing end of an epoch": Case(remove_last_logs_of_epoch, "gap", starts_on_3_8=True, starts_on_3_9=True),
    "empty log": Case(add_empty_log, "empty-log", starts_on_3_8=False, starts_on_3_9=True),
    "bad checksum": Case(corrupt_log, "damaged-log", starts_on_3_8=False, starts_on_3_9=False),
    "no snapshot": Case(remove_snapshots, "no-snapshot", starts_on_3_8=False, starts_on_3_9=False),
    "3 MB record": Case(append_large_record, "oversized-record", starts_on_3_8=False, starts_on_3_9=False),
    "quota without a path": Case(append_stray_quota, "invalid-quota", starts_on_3_8=False, starts_on_3_9=False),
    "old currentEpoch": Case(write_file("currentEpoch", "1"), "old-epoch", starts_on_3_8=False, starts_on_3_9=False),
    "empty currentEpoch": Case(
        write_file("currentEpoch", ""), "invalid-epoch", starts_on_3_8=False, starts_on_3_9=False
    ),
    "old acceptedEpoch": Case(write_file("acceptedEpoch", "1"), "old-epoch", starts_on_3_8=False, starts_on_3_9=False),
}


@pytest.mark.parametrize("name", CASES)
def test_check_predicts_whether_a_real_server_starts(
    name: str, sample_directory: SampleDirectory, tmp_path: Path
) -> None:
    case = CASES[name]
    data_dir = sample_directory.copy_to(tmp_path / "data")
    damaged_file = case.damage(data_dir)
    files_before = read_all(data_dir)
    version = sample_directory.settings.version

    result = run_datadir("check", data_dir, "--format", "json", "--server-version", ".".join(map(str, version)))

    assert read_all(data_dir) == files_before
    (report,) = json.loads(result.stdout)["servers"]
    outcome = start_server(tmp_path / "ensemble", data_dir)
    assert outcome == (
        StartupOutcome(True, None, report["znode_count"]) if report["will_start"] else StartupOutcome(False)
    )
    if version in ((3, 8, 0), (3, 9, 4)):
        assert outcome.will_start == (case.starts_on_3_8 if version < (3, 9) else case.starts_on_3_9)
    assert result.returncode == (0 if outcome.will_start and case.code != "gap" else 1)
    assert [problem["code"] for problem in report["problems"]] == ([case.code] if case.code else [])
    if damaged_file is not None:
        assert report["problems"][0]["file"] == str(damaged_file)


def test_bad_checksum_is_reported_with_offset_and_transaction(
    sample_directory: SampleDirectory, tmp_path: Path
) -> None:
    data_dir = sample_directory.copy_to(tmp_path / "data")
    record = list_records(list_files(data_dir, "log")[-1])[-3]
    log = corrupt_log(data_dir)
    output = run_datadir("check", data_dir).stdout
    assert "WILL NOT START" in output
    assert f"ERROR {log}, offset {record.offset} " in output
    assert "checksum" in output
    assert f"It follows transaction {record.zxid - 1:#x}. Remedy: " in output


def test_best_copy_is_the_one_that_recovers_the_most(sample_directory: SampleDirectory, tmp_path: Path) -> None:
    damaged_dir, outdated_dir, best = (
        sample_directory.copy_to(tmp_path / name) for name in ("damaged", "outdated", "best")
    )
    last_zxid = sample_directory.checkpoints[-1].zxid
    keep_first_snapshot(damaged_dir)
    corrupt_old_log(damaged_dir)
    tear_last_record(outdated_dir)
    write_file("acceptedEpoch", "")(best)

    result = run_datadir("check", damaged_dir, outdated_dir, best, "--format", "json")

    report = json.loads(result.stdout)
    assert (result.returncode, report["best"]) == (1, str(best))
    assert [server["lacks"] for server in report["servers"][1:]] == [
        {"after_zxid": hex(last_zxid - 1), "until_zxid": hex(last_zxid)},
        None,
    ]
    assert json.loads(run_datadir("check", damaged_dir, outdated_dir, "--format", "json").stdout)["best"] is None


def test_logs_can_be_in_a_separate_directory(sample_directory: SampleDirectory, tmp_path: Path) -> None:
    data_dir = sample_directory.copy_to(tmp_path / "data")
    (tmp_path / "logs/version-2").mkdir(parents=True)
    for log in list_files(data_dir, "log"):
        shutil.move(log, tmp_path / "logs/version-2")
    result = run_datadir("check", data_dir / "version-2", "--log-dir", tmp_path / "logs")
    assert result.returncode == 0
    assert f"with {len(sample_directory.checkpoints[-1].tree) + 1:,} znodes" in result.stdout
    assert "specify it with --log-dir" in run_datadir("check", data_dir).stdout


def test_check_and_recover_handle_a_fuzzy_snapshot_with_a_missing_acl(
    sample_directory: SampleDirectory, load_with_zookeeper: Callable[[Path], tuple[StartupOutcome, str]], tmp_path: Path
) -> None:
    """The snapshot contains /n1, but the ACL of /n1 is missing from the snapshot's ACL cache (ZOOKEEPER-4846)."""
    files = {
        "snapshot.0": encode_snapshot(encode_znode("/n1", acl_id=7, zxid=1), end_zxid=1),
        "log.1": encode_log(1) + encode_create(2, "/n1/child"),
    }
    data_dir = write_data_dir(tmp_path / "data", files)
    recovery = recover(locate(data_dir), tmp_path / "recovered", RecoveryOptions(), sample_directory.settings)
    assert recovery.warnings == []
    assert load_with_zookeeper(recovery.output)[0] == StartupOutcome(True, recovery.epoch << 32, 6)
    assert to_startup_outcome(check(locate(data_dir), sample_directory.settings)) == load_with_zookeeper(data_dir)[0]


def test_shorter_copy_of_a_log_hides_no_write(
    load_with_zookeeper: Callable[[Path], tuple[StartupOutcome, str]], sample_directory: SampleDirectory, tmp_path: Path
) -> None:
    """The server reads only one of the two logs, and the file system's order decides which."""
    for short_name in ("log.1", "log.1.bak"):
        logs = {name: encode_log(1, 2, 3, *(() if name == short_name else (4, 5))) for name in ("log.1", "log.1.bak")}
        data_dir = write_data_dir(tmp_path / short_name, {"snapshot.2": encode_snapshot(end_zxid=2), **logs})
        output = tmp_path / f"recovered-{short_name}"
        assert recover(locate(data_dir), output, RecoveryOptions(), sample_directory.settings).point.zxid == 5
        report = check(locate(data_dir), sample_directory.settings)
        outcome, _ = load_with_zookeeper(data_dir)
        assert to_startup_outcome(report) == outcome
        assert report.is_intact == (outcome.last_zxid == 5)
