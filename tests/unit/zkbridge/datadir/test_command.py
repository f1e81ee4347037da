"""Test ``zooscope datadir`` on small synthetic data directories.

The tests in tests/integration/zkbridge/datadir compare the command's results with the behavior of real servers.
"""

import gzip
import json
import os
import random
import shutil
import struct
import zlib
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path

import cramjam
import psutil
import pytest

from tests.support.data_files import (
    CLOSE_SESSION,
    CREATE,
    CREATE_SESSION,
    DELETE,
    LOG_HEADER,
    SNAPSHOT_HEADER,
    START_TIME_MS,
    encode_buffer,
    encode_create,
    encode_log,
    encode_old_create_body,
    encode_record,
    encode_snapshot,
    encode_znode,
    list_files,
    skip_unless_any_file_name_is_allowed,
    write_data_dir,
)
from tests.unit.zkbridge.datadir.support import EMPTY_SNAPSHOT, Run, list_recovered
from zkbridge.datadir import recover
from zkbridge.datadir.check import check
from zkbridge.datadir.files import locate
from zkbridge.datadir.recover import format_time
from zkbridge.datadir.report import format_check_text
from zkbridge.datadir.server import ServerSettings
from zkbridge.datadir.snapshot_file import read_snapshot
from zkbridge.zookeeper.snapshots import STORED_FIELDS

SNAPPY_HEADER = b"\x82SNAPPY\x00" + struct.pack("!ii", 1, 1)
MAX_INT_BYTES = struct.pack("!i", 2**31 - 1)
NEXT_EPOCH = 1 << 32


@pytest.mark.parametrize(
    ("suffix", "compress"),
    [
        ("", bytes),
        (".gz", gzip.compress),
        (".snappy", lambda data: SNAPPY_HEADER + encode_buffer(bytes(cramjam.snappy.compress_raw(data)))),
    ],
)
def test_intact_directory_passes(suffix: str, compress: Callable[[bytes], bytes], run: Run, tmp_path: Path) -> None:
    write_data_dir(tmp_path, {f"snapshot.0{suffix}": compress(EMPTY_SNAPSHOT), "log.1": encode_log(1, 2) + bytes(99)})
    result = run("check", tmp_path, "--format", "json")
    (server,) = json.loads(result.output)["servers"]
    assert (result.status, server["last_zxid"], server["znode_count"], server["problems"]) == (0, "0x2", 6, [])


@pytest.mark.parametrize(
    ("files", "status", "codes"),
    [
        ({"log.1": encode_log(1, 2)[:-5]}, 0, ["torn-record"]),
        ({"log.1": encode_log(1, 2), "log.5": encode_log(5)}, 1, ["gap"]),
        ({"log.1": encode_log(1, 2), "snapshot.3": b""}, 1, ["gap", "damaged-snapshot"]),
        ({"log.1": encode_log(1) + bytes(40) + encode_log(2, 3, 4)[56:]}, 1, ["gap", "damaged-log"]),
        ({"log.1": encode_log(1), "log.5": encode_log(5), "snapshot.5": encode_snapshot(end_zxid=5)}, 0, ["old-gap"]),
        ({"log.1": encode_log(1), "snapshot.1": encode_snapshot(end_zxid=2)}, 1, ["gap"]),
        ({}, 1, ["no-logs"]),
    ],
    ids=[
        "torn record",
        "missing log",
        "missing end of log",
        "zeroed block",
        "old gap",
        "log ends before the last zxid in the snapshot",
        "no logs",
    ],
)
def test_check_reports_damage_that_does_not_prevent_startup(
    files: dict[str, bytes], status: int, codes: list[str], run: Run, tmp_path: Path
) -> None:
    result = run("check", write_data_dir(tmp_path, {"snapshot.0": EMPTY_SNAPSHOT, **files}), "--format", "json")
    assert (result.status, result.codes) == (status, codes)
    assert json.loads(result.output)["servers"][0]["will_start"]


def test_old_create_records_are_recovered_and_advance_the_sequence_counter(run: Run, tmp_path: Path) -> None:
    records = [encode_record(zxid, CREATE, encode_old_create_body(f"/n{zxid}")) for zxid in (1, 2)]
    data_dir = write_data_dir(
        tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": LOG_HEADER + b"".join(records)}
    )
    assert run("check", data_dir, "--format", "json").codes == []
    assert run("recover", data_dir, "--output", tmp_path / "new").status == 0
    assert list_recovered(tmp_path / "new") == ["/n1", "/n2"]
    root = read_snapshot(locate(tmp_path / "new").snapshots[0]).database.znodes["/"]
    *_, counter, _, _, pzxid = STORED_FIELDS.unpack_from(root, -STORED_FIELDS.size)
    assert (counter, pzxid) == (2, 2)


def test_check_reports_a_disk_without_room_for_a_snapshot(run: Run, tmp_path: Path) -> None:
    """A sparse file stands in for a snapshot that is larger than the free space."""
    write_data_dir(tmp_path, {"snapshot.0": b"", "snapshot.1": EMPTY_SNAPSHOT, "log.2": encode_log(2, 3)[:-5]})
    os.truncate(tmp_path / "version-2/snapshot.0", shutil.disk_usage(tmp_path).total)
    assert run("check", tmp_path, "--format", "json").codes == ["damaged-snapshot", "torn-record", "disk-full"]
    assert "will start" not in run("check", tmp_path).output


def test_check_fails_for_an_empty_directory(run: Run, tmp_path: Path) -> None:
    result = run("check", write_data_dir(tmp_path, {}), "--format", "json")
    assert (result.status, result.codes, json.loads(result.output)["best"]) == (1, ["no-data"], None)


def test_check_rejects_paths_that_are_not_data_directories(run: Run, tmp_path: Path) -> None:
    (tmp_path / "notes.txt").touch()
    os.mkfifo(write_data_dir(tmp_path / "pipe", {}) / "version-2/log.1")
    for name, message in (
        (".", "is not a ZooKeeper data directory"),
        ("notes.txt", "is a file"),
        ("missing", "No such file or directory"),
        ("pipe", "is not a regular file"),
    ):
        result = run("check", tmp_path / name)
        assert (result.status, result.output) == (2, "")
        assert message in result.error


HOSTILE_FILES = {
    "text": lambda: ("snapshot.1", b"not a snapshot" + encode_buffer(b"/")),
    "session count": lambda: ("snapshot.1.gz", gzip.compress(SNAPSHOT_HEADER + MAX_INT_BYTES + bytes(3_000_000))),
    "ACL length": lambda: (
        "snapshot.1.gz",
        gzip.compress(SNAPSHOT_HEADER + struct.pack("!iiq", 0, 1, 1) + MAX_INT_BYTES * 99),
    ),
    "path length": lambda: ("snapshot.1", SNAPSHOT_HEADER + bytes(8) + MAX_INT_BYTES + encode_buffer(b"/")),
    "missing parent": lambda: ("snapshot.1", encode_snapshot(encode_znode("/a/b"))),
    "invalid gzip": lambda: ("snapshot.1.gz", b"\x1f\x8b\x08" + b"\xff" * 99),
    "snappy length": lambda: ("snapshot.1.snappy", SNAPPY_HEADER + encode_buffer(b"\xff\xff\xff\xff\x0f")),
    "invalid snappy": lambda: ("snapshot.1.snappy", SNAPPY_HEADER + encode_buffer(b"\xff" * 9)),
    "record length": lambda: ("log.2", LOG_HEADER + bytes(8) + MAX_INT_BYTES),
    "false record boundaries": lambda: ("log.2", LOG_HEADER + b"B\0\0\0\0\0\0\0\1\0\x10\0\0" * 100_000),
    "null operation": lambda: ("log.2", LOG_HEADER + encode_record(2, 14, struct.pack("!iii", 1, 2, -1))),
    "operation count": lambda: ("log.2", LOG_HEADER + encode_record(2, 14, MAX_INT_BYTES)),
    "invalid path": lambda: ("log.2", LOG_HEADER + encode_create(2, "relative")),
    "unknown type": lambda: ("log.2", LOG_HEADER + encode_record(2, 99, b"")),
    "control characters": lambda: ("log.2.\x1b[2J", b"text"),
    "name that is not UTF-8": lambda: ("log.2.\x1b[2J\udcff", b"text"),
}


@pytest.mark.parametrize("kind", HOSTILE_FILES)
def test_malformed_file_is_reported_by_check_and_skipped_by_recover(kind: str, run: Run, tmp_path: Path) -> None:
    name, content = HOSTILE_FILES[kind]()
    if not name.isascii():
        skip_unless_any_file_name_is_allowed(tmp_path)
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1), name: content})
    output = run("check", data_dir).output
    assert name.partition("\x1b")[0] in output
    assert "Remedy:" in output
    assert output.isprintable()
    assert run("recover", data_dir, "--output", tmp_path / "new").status == 0
    assert list_recovered(tmp_path / "new") == ["/n1"]


def test_check_handles_random_corruption(run: Run, tmp_path: Path) -> None:
    files = {"snapshot.0": encode_snapshot(encode_znode("/a"), end_zxid=0), "log.1": encode_log(1, 2, 3)}
    generator = random.Random(1)
    for number in range(40):
        name = generator.choice(list(files))
        content = bytearray(files[name])
        offset = generator.randrange(len(content))
        content[offset : offset + generator.choice([1, 4, 999])] = generator.choice([b"", b"\xff" * 4, bytes(4)])
        data_dir = write_data_dir(tmp_path / str(number), {**files, name: bytes(content)})
        assert run("check", data_dir).status in (0, 1)


@pytest.mark.thorough
def test_decompression_bomb_stops_at_the_memory_limit(run: Run, tmp_path: Path) -> None:
    data = gzip.compress(encode_buffer(bytes(2_000_000)) + bytes(68))
    znodes = (gzip.compress(encode_buffer(f"/n{number}".encode())) + data for number in range(1_000))
    start = gzip.compress(SNAPSHOT_HEADER + bytes(8) + encode_znode(""))
    write_data_dir(tmp_path, {"snapshot.1.gz": start + b"".join(znodes)})
    limit_mb = psutil.Process().memory_info().rss // 1_000_000 + 100
    result = run("check", tmp_path, "--max-memory-mb", str(limit_mb))
    assert result.status == 2
    assert "raise --max-memory-mb" in result.error


def test_recovery_stops_at_a_gap_and_lists_the_omitted_transactions(run: Run, tmp_path: Path) -> None:
    files = {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1, 2), "log.5": encode_log(5, 6)}
    data_dir = write_data_dir(tmp_path / "data", files)
    assert run("recover", data_dir, "--output", tmp_path / "new").status == 2  # ZooKeeper 3.8 reads past the gap.
    result = run("recover", data_dir, "--output", tmp_path / "new", "--allow-data-loss")
    assert "Stopped early" in result.output
    assert "between 0x2 and 0x5" in result.output
    assert list_recovered(tmp_path / "new") == ["/n1", "/n2"]
    entries = map(json.loads, (tmp_path / "new/left-out.jsonl").read_text().splitlines())
    assert [(entry["zxid"], entry["changes"][0]["path"]) for entry in entries] == [("0x5", "/n5"), ("0x6", "/n6")]
    for point in (("--zxid", "0x5"), ("--time", format_time(START_TIME_MS + 3_000))):
        result = run("recover", data_dir, "--output", tmp_path / "refused", *point)
        assert result.status == 2
        assert "are missing" in result.error
    assert {path.name for path in tmp_path.iterdir()} == {"data", "new"}


@pytest.mark.parametrize("end_zxid", [3, None], ids=["trailer", "no trailer"])
@pytest.mark.parametrize("logs", [{}, {"log.1": encode_log(1, 2)}], ids=["no logs", "logs end at the snapshot"])
def test_recovery_needs_consent_to_write_less_than_a_server_loads(
    end_zxid: int | None, logs: dict[str, bytes], run: Run, tmp_path: Path
) -> None:
    fuzzy_snapshot = encode_snapshot(*(encode_znode(f"/n{zxid}", zxid=zxid) for zxid in (1, 2, 3)), end_zxid=end_zxid)
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "snapshot.2": fuzzy_snapshot, **logs})
    result = run("recover", data_dir, "--output", tmp_path / "new")
    assert result.status == 2
    assert "reaches 7 znodes" in result.error
    assert "--allow-data-loss" in result.error
    assert list(tmp_path.iterdir()) == [data_dir]
    result = run("recover", data_dir, "--output", tmp_path / "new", "--allow-data-loss")
    assert result.status == 0
    assert "reaches 7 znodes" in result.output
    assert list_recovered(tmp_path / "new") == (["/n1", "/n2"] if logs else [])
    assert run("recover", data_dir, "--output", tmp_path / "chosen", "--zxid", "0x0").status == 0


@pytest.mark.parametrize("end_zxid", [4, None], ids=["trailer", "no trailer"])
def test_recovery_to_a_point_within_a_fuzzy_snapshot_requires_an_older_snapshot(
    end_zxid: int | None, run: Run, tmp_path: Path
) -> None:
    """A snapshot is *fuzzy*: it may include transactions that were committed while it was being written.

    Here, snapshot.2 was written from zxid 2 to zxid 4, so it cannot be used to recover to zxid 3. None of its znodes
    has a later zxid, so only the trailer or the file's modification time shows when the snapshot was completed.
    """
    files = {"snapshot.2": encode_snapshot(end_zxid=end_zxid), "log.2": encode_log(2, 3, 4, 5, 6)}
    data_dir = write_data_dir(tmp_path / "data", files)
    os.utime(list_files(data_dir, "snapshot")[0], (0, START_TIME_MS / 1000 + 4.5))
    result = run("recover", data_dir, "--output", tmp_path / "early", "--zxid", "0x3")
    assert result.status == 2
    assert "Cannot reproduce 0x3 exactly" in result.error
    assert run("recover", data_dir, "--output", tmp_path / "late", "--zxid", "0x5").status == 0
    (data_dir / "version-2/snapshot.1").write_bytes(encode_snapshot(end_zxid=1))
    assert run("recover", data_dir, "--output", tmp_path / "early", "--time", "2023-11-14T23:13:23+01:00").status == 0
    assert list_recovered(tmp_path / "early") == ["/n2", "/n3"]


def test_recovery_applies_oversized_session_close_but_stops_at_oversized_data(run: Run, tmp_path: Path) -> None:
    paths = [f"/{number}{'e' * 900}" for number in range(3)]
    records = [encode_create(zxid, path, is_ephemeral=True) for zxid, path in enumerate(paths, 1)]
    records += [
        encode_record(
            4, CLOSE_SESSION, struct.pack("!i", 3) + b"".join(encode_buffer(path.encode()) for path in paths)
        ),
        encode_create(5, "/after"),
        encode_create(6, "/large", bytes(3_000)),
    ]
    files = {"snapshot.0": EMPTY_SNAPSHOT, "log.1": LOG_HEADER + b"".join(records)}
    data_dir = write_data_dir(tmp_path / "data", files)
    limit = ("--jute-maxbuffer", "1024")
    assert run("check", data_dir).status == 0
    assert "lists its 3 ephemeral znodes" in run("check", data_dir, *limit).output
    assert "writes 3,000 bytes to '/large'" in run("recover", data_dir, "--output", tmp_path / "new", *limit).output
    assert list_recovered(tmp_path / "new") == ["/after"]
    earlier = ("recover", data_dir, *limit, "--zxid", "0x3", "--output")
    assert "has 3 ephemeral znodes" in run(*earlier, tmp_path / "open", "--keep-sessions").output
    assert list_recovered(tmp_path / "open") == paths
    assert "Warnings" not in run(*earlier, tmp_path / "closed").output
    assert list_recovered(tmp_path / "closed") == []
    (data_dir / "version-2/log.1").write_bytes(LOG_HEADER + b"".join(records[:3]))
    result = run("recover", data_dir, "--output", tmp_path / "end", "--keep-sessions", *limit)
    assert "deleted its 3 ephemeral znodes" in result.output
    assert list_recovered(tmp_path / "end") == []


def test_later_recovery_of_the_same_files_gets_a_later_epoch(
    run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1)})
    for name in ("first", "second"):
        monkeypatch.setattr(recover, "CLOCK_ORIGIN", recover.CLOCK_ORIGIN - timedelta(hours=1))
        assert run("recover", data_dir, "--output", tmp_path / name).status == 0
    first, second = (int((tmp_path / name / "version-2/currentEpoch").read_text()) for name in ("first", "second"))
    assert second >= first + 3_600


def test_recovery_starts_a_new_epoch_and_refuses_to_overwrite_existing_data(run: Run, tmp_path: Path) -> None:
    files = {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1), "acceptedEpoch": b"6"}
    data_dir = write_data_dir(tmp_path / "data", files)
    for name, options, epoch in (
        ("next", (), 1_006),
        ("lower", ("--min-epoch", "9"), 1_006),
        ("decimal", ("--min-epoch", "2042"), 2_042),
        ("hexadecimal", ("--min-epoch", "0x7ea"), 0x7EA),
    ):
        assert run("recover", data_dir, "--output", tmp_path / name, *options).status == 0
        assert (tmp_path / name / "version-2/currentEpoch").read_text() == str(epoch)
        assert locate(tmp_path / name).snapshots[0].zxid == epoch << 32
    for epoch_text in ("7ea", "-1", "0x3ea0000012f"):
        assert run("recover", data_dir, "--output", tmp_path / "invalid", "--min-epoch", epoch_text).status == 2
    assert "already exists" in run("recover", data_dir, "--output", tmp_path / "next").error
    assert "never modified" in run("recover", data_dir, "--output", data_dir / "new").error


def test_recovery_mentions_the_logs_only_if_it_applied_any(run: Run, tmp_path: Path) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1)})
    assert "from snapshot.0 and the logs after it" in run("recover", data_dir, "--output", tmp_path / "first").output
    assert (
        "from snapshot.3e800000000 alone" in run("recover", tmp_path / "first", "--output", tmp_path / "second").output
    )


def encode_session(zxid: int, digest: int) -> bytes:
    return encode_record(zxid, CREATE_SESSION, struct.pack("!iiq", 6_000, 2, digest))


def test_gap_at_the_end_of_an_epoch_is_detected_within_a_single_log(run: Run, tmp_path: Path) -> None:
    """A follower keeps appending to the same log after it receives a snapshot. Here, that snapshot has been lost."""
    log = encode_log(1) + encode_session(NEXT_EPOCH + 1, digest=123) + encode_create(NEXT_EPOCH + 2, "/late")
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": log})
    result = run("check", data_dir, "--format", "json")
    assert (result.status, result.codes) == (1, ["gap"])
    assert "Stopped early" in run("recover", data_dir, "--output", tmp_path / "new", "--allow-data-loss").output
    assert list_recovered(tmp_path / "new") == ["/n1"]


@pytest.mark.parametrize(("highest_zxid", "status"), [(1, 0), (2, 2)], ids=["complete logs", "incomplete logs"])
def test_recovery_fails_if_a_later_snapshot_proves_that_the_logs_are_incomplete(
    highest_zxid: int, status: int, run: Run, tmp_path: Path
) -> None:
    """The log ends at zxid 1, at the requested time. A znode with zxid 2 proves that a transaction is missing."""
    leader_snapshot = encode_snapshot(encode_znode("/n1", zxid=highest_zxid), end_zxid=0)
    files = {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1), f"snapshot.{NEXT_EPOCH:x}": leader_snapshot}
    data_dir = write_data_dir(tmp_path / "data", files)
    result = run("recover", data_dir, "--output", tmp_path / "new", "--time", format_time(START_TIME_MS + 1_000))
    assert (result.status, "are missing after 0x1" in result.error) == (status, bool(status))


@pytest.mark.parametrize(
    ("files", "damaged_name"),
    [
        ({"snapshot.3": encode_snapshot(end_zxid=3), "log.1": encode_log(1) + b"\xff" * 999}, "log.1"),
        ({"log.1": encode_log(1), "log.2": b"\xff" * 999, "log.100000001": encode_log(NEXT_EPOCH + 1)}, "log.2"),
        ({"log.1": encode_log(1), "log.2": b"", "log.100000001": encode_log(NEXT_EPOCH + 1)}, "log.2"),
    ],
    ids=["damaged end of a log that starts before the snapshot", "overwritten log", "emptied log"],
)
def test_damage_that_can_hide_transactions_stops_recovery(
    files: dict[str, bytes], damaged_name: str, run: Run, tmp_path: Path
) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, **files})
    assert f"Stopped early {damaged_name}, offset" in run("recover", data_dir, "--output", tmp_path / "new").output
    first_entry = json.loads((tmp_path / "new/left-out.jsonl").read_text().splitlines()[0])
    assert first_entry["file"] == damaged_name
    assert "damage" in first_entry


@pytest.mark.parametrize("is_same_epoch", [True, False], ids=["next zxid", "next epoch with a digest"])
def test_log_damage_before_the_snapshot_does_not_stop_recovery(is_same_epoch: bool, run: Run, tmp_path: Path) -> None:
    zxid = 4 if is_same_epoch else NEXT_EPOCH + 1
    # The digest of a tree that has only the root and /zookeeper, both with an all-zero Stat.
    digest = zlib.crc32(bytes(60)) + zlib.crc32(b"/zookeeper" + bytes(60))
    files = {
        "snapshot.3": encode_snapshot(end_zxid=3),
        "log.1": encode_log(1) + b"\xff" * 999,
        f"log.{zxid:x}": LOG_HEADER + encode_session(zxid, digest),
    }
    output = run("recover", write_data_dir(tmp_path / "data", files), "--output", tmp_path / "new").output
    assert f"at zxid {zxid:#x} " in output
    assert "Left out Nothing" in output


def test_directory_with_a_digest_mismatch_is_not_chosen_as_the_best_copy(run: Run, tmp_path: Path) -> None:
    logs = {"diverged": encode_log(1) + encode_session(2, digest=123), "good": encode_log(1)}
    paths = [write_data_dir(tmp_path / name, {"snapshot.0": EMPTY_SNAPSHOT, "log.1": logs[name]}) for name in logs]
    result = run("check", *paths, "--format", "json")
    assert (result.codes, json.loads(result.output)["best"]) == (["digest-mismatch"], str(tmp_path / "good"))


@pytest.mark.parametrize(("zxid", "restored"), [("0x3", ["/a", "/a/1", "/a/2"]), ("0x5", ["/a"])])
def test_deleteall_is_undone_only_from_before_its_first_deletion(
    zxid: str, restored: list[str], run: Run, tmp_path: Path
) -> None:
    records = [encode_create(1, "/a"), encode_create(2, "/a/1"), encode_create(3, "/a/2", counter=2)]
    records += [encode_record(4 + n, DELETE, encode_buffer(path)) for n, path in enumerate((b"/a/2", b"/a/1", b"/a"))]
    files = {"snapshot.0": EMPTY_SNAPSHOT, "log.1": LOG_HEADER + b"".join(records)}
    result = run("recover", write_data_dir(tmp_path / "data", files), "--zxid", zxid, "--output", tmp_path / "new")
    assert list_recovered(tmp_path / "new") == restored
    assert f"with {len(restored)} deletion" in result.output


def test_time_after_the_end_of_the_logs_is_refused(run: Run, tmp_path: Path) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1, 2)})
    result = run("recover", data_dir, "--output", tmp_path / "new", "--time", format_time(START_TIME_MS + 2_001))
    assert result.status == 2
    assert f"0x2 at {format_time(START_TIME_MS + 2_000)}" in result.error
    assert run("recover", data_dir, "--output", tmp_path / "new", "--zxid", "0x2").status == 0


@pytest.mark.parametrize(
    ("changes", "codes"),
    [
        ({}, []),
        ({"left-out.jsonl": None}, ["no-logs"]),
        ({"version-2/currentEpoch": b"1001", "version-2/acceptedEpoch": b"1001"}, ["no-logs"]),
        ({"version-2/snapshot.3e800000000": EMPTY_SNAPSHOT}, ["no-logs"]),
    ],
    ids=["untouched", "installed", "a member ran from it", "a standalone server ran from it"],
)
def test_only_untouched_output_is_exempt_from_the_error_about_logs(
    changes: dict[str, bytes | None], codes: list[str], run: Run, tmp_path: Path
) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1)})
    run("recover", data_dir, "--output", tmp_path / "new")
    for name, content in changes.items():
        (tmp_path / "new" / name).unlink()
        if content is not None:
            (tmp_path / "new" / name).write_bytes(content)
    assert run("check", tmp_path / "new", "--format", "json").codes == codes
    result = run("recover", tmp_path / "new", "--output", tmp_path / "again")
    assert (result.status, "--log-dir" in result.error) == ((2, True) if codes else (0, False))


def test_next_steps_warn_and_leave_the_procedure_to_the_guide(run: Run, tmp_path: Path) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT, "log.1": encode_log(1)})
    steps = run("recover", data_dir, "--output", tmp_path / "new").output.partition("Next steps")[2]
    for precaution in ("--min-epoch", "beside a running quorum", "zooscope docs backups restore-a-backup"):
        assert precaution in steps


def test_invalid_output_directory_is_rejected(run: Run, tmp_path: Path) -> None:
    data_dir = write_data_dir(tmp_path / "data", {"snapshot.0": EMPTY_SNAPSHOT})
    log_dir = write_data_dir(tmp_path / "logs", {"log.1": encode_log(1)})
    (tmp_path / "link").symlink_to(log_dir)
    (tmp_path / "loop").symlink_to("loop")
    for name, message in (("logs", "never modified"), ("link", "never modified"), ("loop", "does not exist")):
        result = run("recover", data_dir, "--log-dir", log_dir, "--output", tmp_path / name / "new")
        assert result.status == 2
        assert message in result.error


def test_file_name_cannot_add_a_line_to_the_report(tmp_path: Path) -> None:
    write_data_dir(tmp_path, {"snapshot.0": EMPTY_SNAPSHOT, "log.1.\nBest copy: forged": b""})
    settings = ServerSettings()
    assert "\nBest copy" not in format_check_text([check(locate(tmp_path), settings)], None, settings, 999)


def test_negative_epoch_without_a_snapshot_is_reported(run: Run, tmp_path: Path) -> None:
    data_dir = write_data_dir(tmp_path, {"log.1": encode_log(1), "currentEpoch": b"-1"})
    assert {"no-snapshot", "old-epoch"} <= set(run("check", data_dir, "--format", "json").codes)
