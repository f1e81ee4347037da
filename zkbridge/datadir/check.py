"""Check a data directory for corruption.

The check predicts whether a ZooKeeper server can start from the directory. It also finds damage that the server would
silently ignore.

The steps follow ``FileTxnSnapLog.restore`` and ``QuorumPeer.loadDataBase``. Tests verify the predictions against real
servers.
"""

import os
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

from zkbridge.datadir import server
from zkbridge.datadir.database import CONFIG_PATH, create_empty_database
from zkbridge.datadir.files import (
    ACCEPTED_EPOCH_FILE,
    CURRENT_EPOCH_FILE,
    DataDirectory,
    DataFile,
    ProgressCallback,
    epoch_of,
    ignore_progress,
    read_epoch,
)
from zkbridge.datadir.log_file import DamageKind, LogDamage, LogRecord, is_successor, read_logs
from zkbridge.datadir.replay import Gap, Replay
from zkbridge.datadir.server import ReplayError, ServerDatabase, ServerSettings
from zkbridge.datadir.snapshot_file import Snapshot, SnapshotError, looks_complete, read_snapshot, verify_checksum
from zkbridge.model.observations import format_hex
from zkbridge.model.znode import QUOTA_ROOT
from zkbridge.zookeeper.capabilities import Version
from zkbridge.zookeeper.transactions import CHECK

MAX_PROBLEMS_PER_SEVERITY = 50
MAX_SNAPSHOT_ATTEMPTS = 100  # A server tries at most this many snapshots (FileSnap.deserialize).
LOG_PREALLOCATION_BYTES = 64 * 1024 * 1024  # The default of preAllocSize.

RESYNC_REMEDY = (
    "If the other servers have a quorum and have lost no data, move this server's version-2 away and restart it, so "
    "that it syncs from the leader. Otherwise, compare all servers' copies, and run 'zooscope datadir recover' on one."
)
GAP_REMEDY = f"Do not start the server with this data. Restore the missing log if you can. {RESYNC_REMEDY}"
LIMIT_HINT = "If the servers have a higher jute.maxbuffer, specify it with --jute-maxbuffer."
OLD_FILE_REMEDY = "This does not keep the server from starting, but earlier points in time may not be recoverable."

Severity = Literal["error", "warning"]
ZxidRange = tuple[int, int]  # The first and the last zxid, both inclusive.


@dataclass(frozen=True)
class Problem:
    """A problem in a data directory.

    The severity is "error" if the server would not start or if data or all logs are missing, and "warning" otherwise.

    Attributes:
        zxid: The affected transaction. If that transaction is unreadable, this is the last one before it.
    """

    severity: Severity
    code: str
    file: Path
    message: str
    remedy: str
    offset: int | None = None
    zxid: int | None = None
    prevents_start: bool = False


@dataclass
class ServerReport:
    """The result of checking one directory.

    If the server would fail to start, ``last_zxid`` and ``znode_count`` describe its state at the point of failure.

    Attributes:
        znode_count: The number of znodes. The root is counted once, whereas ``srvr`` and ``mntr`` count it twice.
        logged: The zxid ranges of the intact records in all logs.
    """

    path: Path
    version: Version
    will_start: bool = True
    snapshot: DataFile | None = None
    last_zxid: int | None = None
    last_time_ms: int | None = None
    znode_count: int | None = None
    current_epoch: int | None = None
    problems: list[Problem] = field(default_factory=list)
    omitted_problem_count: int = 0
    logged: list[ZxidRange] = field(default_factory=list)

    @property
    def is_intact(self) -> bool:
        return not any(problem.severity == "error" for problem in self.problems)


def check(
    directory: DataDirectory, settings: ServerSettings, on_progress: ProgressCallback = ignore_progress
) -> ServerReport:
    """Examine every file of a directory. Raise `OSError` if one cannot be read."""
    return _Check(directory, settings, on_progress).run()


class _Check:
    def __init__(self, directory: DataDirectory, settings: ServerSettings, on_progress: ProgressCallback) -> None:
        self._directory = directory
        self._settings = settings
        self._on_progress = on_progress
        self._report = ServerReport(directory.path, settings.version or server.ASSUMED_OLD_VERSION)
        self._problem_counts: Counter[Severity] = Counter()

    def run(self) -> ServerReport:
        report = self._report
        snapshot = self._load_snapshot()
        needs_snapshot = report.version >= server.REQUIRES_SNAPSHOT_SINCE
        if snapshot is None and report.will_start and self._directory.logs and not needs_snapshot:
            snapshot = Snapshot(DataFile(self._directory.snapshot_dir, 0, 0, 0), create_empty_database(), None)
            if report.version < (3, 5, 0):
                del snapshot.database.znodes[CONFIG_PATH]
        if snapshot is None:
            self._check_without_snapshot()
        else:
            self._check_logs(snapshot)
        self._check_epochs()
        # The output of `backup` or `recover` has no logs, and no server runs from its disk.
        if not self._directory.is_untouched_output(has_trailer=snapshot is None or snapshot.end_zxid is not None):
            self._check_free_space()
            if report.snapshot is not None and not self._directory.logs:
                message = "There are no transaction logs, so any changes after the snapshot are missing."
                remedy = "If the server has a dataLogDir, specify it with --log-dir, and include it in backups."
                # An unused server has no logs either, but its files look like those of a forgotten dataLogDir.
                self._add_problem(Problem("error", "no-logs", self._directory.log_dir, message, remedy))
        for file in self._directory.misplaced[:1]:
            self._add_fatal_problem(
                "misplaced-file",
                file.path,
                "dataDir and dataLogDir differ, but this file is in the wrong one.",
                "Check both settings in zoo.cfg. Logs belong in dataLogDir, and snapshots in dataDir.",
            )
        report.problems.sort(key=lambda problem: (not problem.prevents_start, problem.severity != "error"))
        return report

    def _add_problem(self, problem: Problem) -> None:
        self._problem_counts[problem.severity] += 1
        if self._problem_counts[problem.severity] <= MAX_PROBLEMS_PER_SEVERITY or problem.prevents_start:
            self._report.problems.append(problem)
        else:
            self._report.omitted_problem_count += 1

    def _add_fatal_problem(
        self, code: str, file: Path, message: str, remedy: str, offset: int | None = None, zxid: int | None = None
    ) -> None:
        self._report.will_start = False
        self._add_problem(
            Problem(
                severity="error",
                code=code,
                file=file,
                message=message,
                remedy=remedy,
                offset=offset,
                zxid=zxid,
                prevents_start=True,
            )
        )

    def _load_snapshot(self) -> Snapshot | None:
        """Return the newest snapshot that the server can load, and verify the checksums of the remaining snapshots."""
        snapshot = None
        attempt_count = 0
        for file in reversed(self._directory.snapshots):
            is_candidate = snapshot is None and self._report.will_start and attempt_count < MAX_SNAPSHOT_ATTEMPTS
            try:
                if is_candidate:
                    attempt_count += looks_complete(file)
                    snapshot = self._read_snapshot(file)
                else:
                    verify_checksum(file, self._on_progress)
            except SnapshotError as error:
                self._add_snapshot_damage(file, error, is_candidate)
        if snapshot is None and attempt_count and self._report.will_start:
            self._add_fatal_problem(
                "no-snapshot", self._directory.snapshot_dir, "No snapshot can be loaded.", RESYNC_REMEDY
            )
        return snapshot

    def _read_snapshot(self, file: DataFile) -> Snapshot:
        version = self._settings.version
        snapshot = read_snapshot(
            file,
            self._on_progress,
            max_field_bytes=self._settings.max_record_bytes,
            reads_last_zxid=version is None or version >= server.READS_LAST_ZXID_SINCE,
            has_extended_types=self._settings.has_extended_types,
        )
        if version is None and snapshot.has_last_zxid:
            self._report.version = server.ASSUMED_NEW_VERSION
        self._report.snapshot = file
        return snapshot

    def _add_snapshot_damage(self, file: DataFile, error: SnapshotError, is_candidate: bool) -> None:
        message = f"The snapshot {error}."
        remedy = OLD_FILE_REMEDY
        if is_candidate and error.is_fatal:
            message += " The server exits instead of trying an older snapshot."
            remedy = "Move this file out of the directory, and run the check again."
            self._add_fatal_problem("damaged-snapshot", file.path, message, remedy, error.offset)
            return
        if is_candidate:
            message += " The server skips it."
            remedy = "Nothing is lost if an older snapshot and the later logs are intact. A full disk can cause this."
            if error.length > self._settings.max_record_bytes:
                remedy += f" {LIMIT_HINT}"
        self._add_problem(Problem("warning", "damaged-snapshot", file.path, message, remedy, error.offset))

    def _check_without_snapshot(self) -> None:
        directory = self._directory
        for item in read_logs(directory.logs, self._on_progress):
            if isinstance(item, LogRecord):
                self._add_logged_zxid(item.transaction.zxid)
        if not self._report.will_start:
            return
        if directory.logs:
            remedy = f"If this is the dataLogDir, specify the dataDir and use --log-dir. {RESYNC_REMEDY}"
            if directory.has_first_log and self._settings.version is None:
                remedy = f"ZooKeeper 3.4 needs none. For such a server, add --server-version 3.4.14. {remedy}"
            self._add_fatal_problem(
                "no-snapshot", directory.snapshot_dir, "There are logs, but no complete snapshot.", remedy
            )
            return
        self._report.last_zxid = 0
        self._report.znode_count = len(create_empty_database().znodes)
        message = "There is no complete snapshot and no log, so the server starts with an empty tree."
        remedy = "Start it only while the other servers have a quorum. A majority of empty servers erases all data."
        self._add_problem(Problem("error", "no-data", directory.snapshot_dir, message, remedy))

    def _check_logs(self, snapshot: Snapshot) -> None:
        report = self._report
        database = ServerDatabase(snapshot.database, report.version)
        replay = Replay(self._directory, database, snapshot.end_zxid or snapshot.file.zxid)
        needed_logs = set(self._directory.logs_after(snapshot.file.zxid))
        # A server reads only one log that begins before the snapshot, even of log.1a and log.1a.bak (FileTxnIterator).
        skipped_logs = set([log for log in self._directory.logs if log.zxid <= snapshot.file.zxid][:-1])
        max_record_bytes = self._settings.max_record_bytes
        file = None
        is_needed = False
        is_abandoned = False  # Whether the server has stopped reading this file because of damage.
        for item in read_logs(self._directory.logs, self._on_progress):
            if item.file is not file:
                file = item.file
                is_needed = file in needed_logs
                is_abandoned = False
            is_read_by_server = file not in skipped_logs and report.will_start and not is_abandoned
            if isinstance(item, LogDamage):
                self._add_log_damage(item, is_read_by_server)
                is_abandoned = True
                continue
            zxid = item.transaction.zxid
            if zxid <= snapshot.file.zxid and not is_abandoned:
                self._check_gap_before_snapshot(item)
            self._add_logged_zxid(zxid)
            if not is_read_by_server:
                if is_needed:
                    replay.note_existing_zxid(zxid, file)
            elif item.length > max_record_bytes:
                self._add_oversized_record(item)
            elif item.type == CHECK:
                message = f'Transaction {format_hex(zxid)} is a check outside a multi ("Unsupported Txn").'
                self._add_fatal_problem("replay-failed", file.path, message, RESYNC_REMEDY, item.offset, zxid)
            elif zxid > snapshot.file.zxid or replay.last_record is not None:
                self._apply(replay, item)
        if report.will_start:
            self._check_result(replay, snapshot.file)
        report.last_zxid = database.zxid
        if replay.last_record is not None:
            report.last_time_ms = int(replay.last_record.transaction.at)
        elif manifest := self._directory.find_manifest(snapshot.file):
            report.last_time_ms = manifest.last_transaction_time_ms
        report.znode_count = len(database.znodes)

    def _add_logged_zxid(self, zxid: int) -> None:
        logged = self._report.logged
        if logged and zxid == logged[-1][1] + 1:
            logged[-1] = (logged[-1][0], zxid)
        elif not logged or zxid > logged[-1][1]:
            logged.append((zxid, zxid))

    def _check_gap_before_snapshot(self, record: LogRecord) -> None:
        zxid = record.transaction.zxid
        last_zxid = self._report.logged[-1][1] if self._report.logged else zxid
        if zxid > last_zxid and not is_successor(last_zxid, zxid):
            message = (
                f"The logs lack the transactions between {format_hex(last_zxid)} and {format_hex(zxid)}, but the "
                "snapshot has their effects. This is normal if the server has received a snapshot from the leader."
            )
            self._add_problem(
                Problem(
                    severity="warning",
                    code="old-gap",
                    file=record.file.path,
                    message=message,
                    remedy=OLD_FILE_REMEDY,
                    offset=record.offset,
                    zxid=zxid,
                )
            )

    def _apply(self, replay: Replay, record: LogRecord) -> None:
        zxid = record.transaction.zxid
        gap = replay.find_gap_before(record)
        if gap is not None:
            is_same_epoch = epoch_of(zxid) == epoch_of(replay.database.zxid)
            is_rejected = is_same_epoch and replay.last_record is not None
            self._add_gap(replay, gap, is_rejected and self._report.version >= server.REJECTS_GAPS_SINCE)
            if not self._report.will_start:
                return
        try:
            gap = replay.apply(record)
        except ReplayError as error:
            message = f"Transaction {format_hex(zxid)} {error}."
            self._add_fatal_problem("replay-failed", record.file.path, message, RESYNC_REMEDY, record.offset, zxid)
            return
        if gap is not None:
            self._add_gap(replay, gap, prevents_start=False)

    def _add_gap(self, replay: Replay, gap: Gap, prevents_start: bool) -> None:
        replay.stop_checking_digests()
        if prevents_start:
            self._add_fatal_problem("gap", gap.file.path, gap.message, GAP_REMEDY, zxid=gap.after_zxid)
        else:
            message = f"{gap.message} The server ignores this and serves an incomplete tree."
            self._add_problem(Problem("error", "gap", gap.file.path, message, GAP_REMEDY, zxid=gap.after_zxid))

    def _add_log_damage(self, damage: LogDamage, is_read_by_server: bool) -> None:
        last_zxid = self._report.logged[-1][1] if self._report.logged else None
        message = damage.describe()
        if last_zxid is not None and damage.offset:
            message += f" It follows transaction {format_hex(last_zxid)}."
        code = "damaged-log"
        if damage.kind is DamageKind.EMPTY_FILE:
            code = "empty-log"
            remedy = "Move the file out of the directory. Renaming it is not enough."
            is_newest = damage.file is self._directory.logs[-1]
            is_fatal = not is_newest or self._report.version < server.DELETES_EMPTY_LOG_SINCE
            if is_newest:
                remedy += " ZooKeeper 3.9.3 and later delete it themselves."
        else:
            remedy = RESYNC_REMEDY
            ends_file = damage.kind in (DamageKind.INCOMPLETE, DamageKind.MALFORMED)
            is_fatal = not ends_file or not 0 <= damage.length <= self._settings.max_record_bytes
        if is_read_by_server and is_fatal:
            self._add_fatal_problem(code, damage.file.path, message, remedy, damage.offset, last_zxid)
            return
        if damage.is_torn and not is_fatal:
            code = "torn-record"
            remedy = (
                "The log needs no repair. This is normal after a crash, and in a copy of a running server's files. It "
                "also happens when the server's disk is full, so check its free space."
            )
        elif is_read_by_server and damage.kind is not DamageKind.EMPTY_FILE:
            message += " The server ignores the rest of the file."
        elif not is_read_by_server and self._report.will_start:
            message += " The server does not read it."
            remedy = OLD_FILE_REMEDY
        self._add_problem(
            Problem(
                severity="warning",
                code=code,
                file=damage.file.path,
                message=message,
                remedy=remedy,
                offset=damage.offset,
                zxid=last_zxid,
            )
        )

    def _add_oversized_record(self, record: LogRecord) -> None:
        transaction = record.transaction
        message = (
            f"Transaction {format_hex(transaction.zxid)} has {record.length:,} bytes, but the server reads at most "
            f'{self._settings.max_record_bytes:,} ("Unreasonable length").'
        )
        remedy = f"Put -Djute.maxbuffer={record.length} or more in SERVER_JVMFLAGS (not in zoo.cfg) on all servers"
        if transaction.closes_session:
            message += (
                f" It closes session {format_hex(transaction.session)} and lists its {len(transaction.writes):,} "
                "ephemeral znodes."
            )
            remedy += ", or run 'zooscope datadir recover', which applies the transaction."
        else:
            remedy += ". If it is already set, specify it with --jute-maxbuffer."
        self._add_fatal_problem("oversized-record", record.file.path, message, remedy, record.offset, transaction.zxid)

    def _check_result(self, replay: Replay, snapshot: DataFile) -> None:
        database = replay.database
        gap = replay.find_gap_at_end()
        if gap is not None:
            self._add_gap(replay, gap, prevents_start=False)
        if replay.contradicts_digest():
            message = (
                f"After {format_hex(database.zxid)}, the tree does not match the leader's digest. This server has "
                "diverged from the leader, or a record was altered and its checksum repaired."
            )
            self._add_problem(
                Problem("warning", "digest-mismatch", snapshot.path, message, RESYNC_REMEDY, zxid=database.zxid)
            )
        stray_quota = f"{QUOTA_ROOT}/zookeeper_limits"
        if stray_quota in database.znodes and not server.has_fix(
            self._report.version, server.TOLERATES_STRAY_QUOTA_SINCE
        ):
            message = f"The znode {stray_quota} is a quota without a path (CVE-2026-100300)."
            remedy = "Upgrade to ZooKeeper 3.8.8 or 3.9.7, or recover to a point before the znode was created."
            self._add_fatal_problem("invalid-quota", snapshot.path, message, remedy)
        for session, size in database.find_oversized_sessions(self._settings.max_record_bytes).items():
            message = (
                f"Session {format_hex(session)} has {len(database.ephemerals[session]):,} ephemeral znodes. When it "
                f"expires, the leader writes a transaction of {size:,} bytes, which no server can read, and the "
                "ensemble fails."
            )
            remedy = (
                "Before starting the servers, close the session with 'zooscope datadir recover', or set "
                "zookeeper.closeSessionTxn.enabled=false on all of them."
            )
            self._add_problem(Problem("warning", "oversized-session", snapshot.path, message, remedy))

    def _check_free_space(self) -> None:
        """Warn if the disk has no room for the snapshot and the log that a server begins when it starts."""
        directory = self._directory
        needed_bytes = LOG_PREALLOCATION_BYTES + max((file.size for file in directory.snapshots), default=0)
        for path in dict.fromkeys((directory.snapshot_dir, directory.log_dir)):
            disk = os.statvfs(path)
            free_bytes = disk.f_bavail * disk.f_frsize
            if disk.f_flag & os.ST_RDONLY or not disk.f_blocks:
                continue  # No server runs from a read-only copy, and some file systems do not report their size.
            if free_bytes < needed_bytes:
                message = (
                    f"The disk has {free_bytes // 1_000_000:,} MB free, but a new snapshot and log need about "
                    f"{needed_bytes // 1_000_000:,} MB."
                )
            elif disk.f_files and not disk.f_favail:
                message = "The disk has no free inodes, so no file can be created."
            else:
                continue
            remedy = (
                "If a server runs from this disk, free some space first, because it exits when it cannot write. Remove "
                "old snapshots and logs with zkCleanup.sh rather than by hand, and set autopurge.purgeInterval."
            )
            self._add_problem(Problem("warning", "disk-full", path, message, remedy))

    def _check_epochs(self) -> None:
        report = self._report
        current_path = self._directory.snapshot_dir / CURRENT_EPOCH_FILE
        accepted_path = self._directory.snapshot_dir / ACCEPTED_EPOCH_FILE
        zxid_epoch = epoch_of(report.last_zxid or 0)
        is_loaded = report.will_start
        current = self._read_epoch(current_path, zxid_epoch, zxid_epoch)
        if current is not None and current < zxid_epoch:
            # The server may have been stopped while it was replacing the epoch file. In that case, it reads the
            # temporary file when it starts again (ZOOKEEPER-4269).
            temporary_path = current_path.with_suffix(".tmp")
            if temporary_path.is_file():
                current = self._read_epoch(temporary_path, zxid_epoch, zxid_epoch)
            else:
                message = f"The current epoch, {current}, is older than the last zxid, {report.last_zxid or 0:#x}."
                self._add_fatal_problem("old-epoch", current_path, message, RESYNC_REMEDY, zxid=report.last_zxid)
        report.current_epoch = current
        needed_epoch = max(zxid_epoch, current or 0)
        accepted = self._read_epoch(accepted_path, zxid_epoch if is_loaded else needed_epoch, needed_epoch)
        if current is not None and accepted is not None and accepted < current:
            state = str(accepted) if accepted_path.is_file() else f"which is missing and defaults to {accepted}"
            message = f"The accepted epoch, {state}, is less than the current epoch, {current}."
            self._add_fatal_problem("old-epoch", accepted_path, message, _describe_epoch_remedy(needed_epoch))

    def _read_epoch(self, path: Path, default: int, needed_epoch: int) -> int | None:
        """Return the epoch in a file, or ``default`` if the file is missing. Return None if the file is invalid."""
        try:
            epoch = read_epoch(path)
        except ValueError:
            self._add_fatal_problem(
                "invalid-epoch", path, "The file does not contain a number.", _describe_epoch_remedy(needed_epoch)
            )
            return None
        return default if epoch is None else epoch


def _describe_epoch_remedy(epoch: int) -> str:
    return f"{RESYNC_REMEDY} On a single server, you can instead write {epoch} to the file."
