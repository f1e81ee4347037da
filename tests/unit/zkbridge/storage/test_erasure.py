"""Test what is left of the records that mix a newly hidden path with other content."""

from contextlib import closing
from pathlib import Path

import msgspec

from tests.unit.zkbridge.features.health.fake_monitor import OUTAGE, make_problem
from zkbridge.features.applications.ledger import Entry, State
from zkbridge.features.ensemble.time_series import Row
from zkbridge.features.notifications.messages import build_notification
from zkbridge.features.notifications.outbox import Alert, AlertMember
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.events import Event
from zkbridge.protocol.problems import Incident, Silence
from zkbridge.storage import erasure
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.database import DATABASE_FORMAT, Database


def test_mixed_records_lose_only_the_hidden_part(tmp_path: Path) -> None:
    secret, public = make_problem("/secret/key"), make_problem("/public")
    outage = OUTAGE.build_problem("critical", "ensemble", "There is no quorum.")
    maintenance = Silence("Upgrade", "ada", 9)
    records = {
        ("incidents", "outage"): Incident("outage", 1, outage, related=[secret, public]),
        ("charts-10m", "row"): Row(1, (("path_reads", "/secret"), ("latency", "1")), "5 7"),
        ("absences", "application:/kafka"): {"": Entry(State.REPORTED)},
        ("absences", "application:/secret/kafka"): {"": Entry(State.REPORTED)},
        ("problems", "dubbo"): msgspec.structs.replace(public, subject_kind="application", registry="/"),
        ("silences", "maintenance"): maintenance,
        ("silences", "secret"): Silence("Known", "ada", 9, subject="/secret/key"),
        ("notified-pager", "alert"): Alert(build_notification(secret, "", "prod", "", 1), {secret.id: AlertMember()}),
    }
    with closing(DATABASE_FORMAT.open(tmp_path)) as connection:
        rows = [(*key, msgspec.json.encode(value)) for key, value in records.items()]
        connection.executemany("INSERT INTO records VALUES (?, ?, NULL, ?)", rows)
        erasure.erase(connection, ["/secret"], 5)
        kept = dict(connection.execute("SELECT key, value FROM records WHERE collection <> 'events'"))

    assert kept.keys() == {"outage", "row", "maintenance", "alert", "application:/kafka"}
    assert msgspec.json.decode(kept["outage"], type=Incident) == Incident("outage", 1, outage, related=[public])
    assert msgspec.json.decode(kept["row"], type=Row) == Row(1, (("latency", "1"),), "7")
    firing = msgspec.json.decode(kept["alert"], type=Alert).firing
    assert firing.problem == secret.id
    assert "secret" not in firing.subject + firing.subject_name + firing.message


def test_erasure_admits_that_a_disabled_history_keeps_its_znodes(tmp_path: Path) -> None:
    (tmp_path / "changes.duckdb").touch()
    for hidden in ([], ["/secret"]):
        database = Database(HistoryConfig(str(tmp_path), max_bytes=0), PathFilter(hidden))
        with database.transaction() as connection:
            rows = connection.execute("SELECT value FROM records WHERE collection = 'events'").fetchall()
        database.close().result()

    ((content,),) = rows
    assert "history_size_mb" in msgspec.json.decode(content, type=Event).detail


def test_all_paths_count_as_added_if_the_fingerprint_is_unreadable() -> None:
    assert erasure.find_added_paths(b"\xff", PathFilter(["/a"], ["/b"])) == ["/a", "/b"]
