"""What the bridge records of a real ensemble, over the API, and what is left when it is killed."""

from __future__ import annotations

import base64
import random
import shutil
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest
from kazoo.client import KazooClient
from kazoo.security import ACL, Id, Permissions, make_digest_acl

from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

PATHS = ("/app", "/app/orders", "/app/orders/1")

MINE = [ACL(Permissions.READ, Id("world", "anyone")), ACL(Permissions.ALL, Id("ip", "127.0.0.1"))]


@pytest.fixture
def stack(ensemble: RunningEnsemble) -> Iterator[Stack]:
    stack = Stack(ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept"), "ZOOSCOPE_REDACTED": "/app/secret"}
    with ensemble.client() as client:
        client.create("/app/old", b"0", makepath=True)
        client.set("/app/old", b"1")
    with stack:
        yield stack


def history(person: SignedInUser, path: str, **wanted: object) -> list[dict[str, Any]]:
    """All pages of it."""
    found: list[dict[str, Any]] = []
    while True:
        after = {"after": found[-1]["id"]} if found else {}
        page: Any = person.get(f"/api/history?{urlencode({'path': path, **wanted, **after})}")
        if not page:
            return found
        found += page


def recorded(person: SignedInUser, path: str) -> bool:
    status, answer = person.send("GET", f"/api/history?{urlencode({'path': path})}")
    return status == 200 and any(one["path"] == path for one in answer)  # type: ignore[index]


def shown_after(person: SignedInUser, since: float) -> bool:
    """Whether what pages showed is recorded until after this moment, in ms."""
    status, answer = person.send("GET", f"/api/recording?at={time.time() * 1000:.0f}")
    return status == 200 and answer["end"] > since


def test_it_tells_who_changed_a_znode_when_and_what_was_in_it(stack: Stack, ensemble: RunningEnsemble) -> None:
    operator = SignedInUser(stack.links["operator"])
    wait_for("the history has the tree of the start", lambda: recorded(operator, "/app/old"), 60 * TIMEOUT_SCALE)
    with ensemble.client() as client:
        client.create("/app/secret", b"sesame")
        client.create("/app/config", b"a")
        made = client.create("/app/mine", b"", ephemeral=True)
        session = f"0x{client.client_id[0]:x}"

        def heard(count: int) -> None:
            """Watches do not tell a value that was there for a moment only."""
            wait_for(f"change {count}", lambda: len(history(operator, "/app/config")) >= count, 20 * TIMEOUT_SCALE)

        heard(1)
        assert (
            operator.send(
                "PUT", "/api/znodes?path=/app/config", {"data": {"encoding": "text", "value": "b"}, "version": 0}
            )[0]
            == 200
        )
        heard(2)
        client.delete("/app/config", version=1)
        heard(3)
    found = history(operator, "/app/config")
    assert [(one["kind"], one["version"], one["data"] and base64.b64decode(one["data"])) for one in found] == [
        ("created", 0, b"a"),
        ("data", 1, b"b"),
        ("deleted", 1, None),
    ]
    assert [one["author"] for one in found] == ["", "operator", ""]
    assert abs(found[0]["at"] - time.time() * 1000) < 60_000 * TIMEOUT_SCALE
    assert [one["session"] for one in history(operator, made) if one["kind"] == "created"] == [session]
    (secret,) = history(operator, "/app/secret")
    assert (secret["data"], secret["missing_reason"]) == (None, "redacted")
    assert b"sesame" not in b"".join(
        file.read_bytes() for file in (stack.directory / "kept").rglob("*") if file.is_file()
    )
    old = [(one["kind"], one["version"]) for one in history(operator, "/app/old")]
    assert old == [("created", 0), ("data", 1)]


@pytest.fixture(scope="module")
def learning(shared_ensemble: RunningEnsemble) -> Iterator[Stack]:
    """Hears every transaction from the leader. For several tests, of which the last deletes its history."""
    stack = Stack(shared_ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept"), "ZOOSCOPE_LEARNER": "plain"}
    with stack:
        yield stack


@pytest.fixture(scope="module")
def caller(learning: Stack) -> ApiClient:
    return ApiClient(learning)


@pytest.mark.thorough
def test_the_leader_tells_every_version_and_who_wrote_it(learning: Stack, ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app")
        client.create("/app/old")
        person = SignedInUser(learning.links["viewer"])
        wait_for("the history has the tree of the start", lambda: recorded(person, "/app/old"), 60 * TIMEOUT_SCALE)
        session = f"0x{client.client_id[0]:x}"

        def signed() -> bool:
            client.set("/app/old", b"")
            return history(person, "/app/old")[-1]["session"] == session

        wait_for("the leader is heard", signed, 60 * TIMEOUT_SCALE)
        client.create("/app/a", b"")
        for number in range(100):
            client.set_async("/app/a", str(number).encode())
        client.delete("/app/a")
    wait_for(
        "it is heard",
        lambda: [one["kind"] for one in history(person, "/app/a")][-1:] == ["deleted"],
        20 * TIMEOUT_SCALE,
    )
    found = history(person, "/app/a")
    assert [base64.b64decode(one["data"]) for one in found[1:-1]] == [str(number).encode() for number in range(100)]
    assert {(one["session"], one["certain"], one["writes"]) for one in found} == {(session, True, 1)}


def test_a_deleted_subtree_is_brought_back_as_it_was(
    learning: Stack, caller: ApiClient, ensemble: RunningEnsemble
) -> None:
    person = SignedInUser(learning.links["viewer"])
    with ensemble.client() as client:
        client.create("/probe")

        def told() -> bool:
            client.set("/probe", b"")
            return recorded(person, "/probe") and history(person, "/probe")[-1]["session"] != ""

        wait_for("the leader is heard", told, 60 * TIMEOUT_SCALE)
        client.create("/app", b"top")
        client.create("/app/orders", b"\0\xff", acl=MINE)
        client.create("/app/orders/1", b"a" * 2_000)
        client.set("/app/orders/1", b"b" * 2_000)
        before = {path: (client.get(path)[0], client.get_acls(path)[0]) for path in PATHS}
        client.delete("/app", recursive=True)
        wait_for("it is heard", lambda: history(person, "/app")[-1]["kind"] == "deleted", 20 * TIMEOUT_SCALE)
        (gone,) = history(person, "/", recursive="true", kind="deleted", q="orders/1")
        assert gone["session"] == f"0x{client.client_id[0]:x}"
        wanted = {"path": "/app", "before": history(person, "/app")[-1]["id"]}
        dry = caller.wait_for_job(caller.post("/api/jobs/restore", {**wanted, "dry_run": True}))
        assert dry["report"]["counts"]["create"] == 3 and client.exists("/app") is None, dry
        job = caller.wait_for_job(caller.post("/api/jobs/restore", wanted))
        assert job["message"] == "Restored 3 of 3 znodes to /app.", job
        assert {path: (client.get(path)[0], client.get_acls(path)[0]) for path in PATHS} == before


def test_nobody_reads_a_closed_znode_by_making_another_one_in_its_place(
    learning: Stack, caller: ApiClient, ensemble: RunningEnsemble
) -> None:
    """Its data were open at first, then closed, and then it was deleted."""
    person = SignedInUser(learning.links["viewer"])

    def last() -> dict[str, Any]:
        return (history(person, "/closed") or [{"kind": ""}])[-1]

    with ensemble.client() as client:
        client.add_auth("digest", "boss:boss")
        client.create("/closed", b"sesame")
        wait_for("it is heard", lambda: last()["kind"] == "created", 60 * TIMEOUT_SCALE)
        client.set_acls("/closed", [make_digest_acl("boss", "boss", all=True)])
        wait_for("its ACL is heard", lambda: last()["kind"] == "acl", 20 * TIMEOUT_SCALE)
        client.delete("/closed")
        wait_for("its end is heard", lambda: last()["kind"] == "deleted", 20 * TIMEOUT_SCALE)
        before = last()["id"]
        assert caller.post("/api/znodes", {"path": "/closed"})["result"] == "ok"
        wait_for("the other one is heard", lambda: last()["kind"] == "created", 20 * TIMEOUT_SCALE)
        assert [one["missing_reason"] for one in history(person, "/closed")] == ["acl-denied", "", "", ""]
        wanted = {"path": "/closed", "before": before, "existing": "overwrite", "acl": False}
        job = caller.wait_for_job(caller.post("/api/jobs/restore", wanted))
        assert job["report"]["counts"]["skip"] == 1 and client.get("/closed")[0] == b"", job


@pytest.mark.thorough
def test_what_is_older_than_the_history_is_brought_back_with_its_acl_and_ttl(
    learning: Stack, caller: ApiClient, ensemble: RunningEnsemble, tmp_path: Path
) -> None:
    person = SignedInUser(learning.links["viewer"])
    with ensemble.client() as client:
        client.create("/app", b"top", acl=MINE)
        client.create("/app/orders", b"")
        client.set_acls("/app/orders", MINE)
        old = {"path": "/app/old", "kind": "ttl", "ttl": 3_600_000}
        wait_for(
            "changes are possible", lambda: caller.post("/api/znodes", old).get("result") == "ok", 60 * TIMEOUT_SCALE
        )
        learning.process("bridge").kill()
        learning.process("bridge").wait()
        shutil.rmtree(learning.directory / "kept")
        learning.launch_bridge()

        def ruled() -> bool:
            return recorded(person, "/app/old") and history(person, "/app/old")[0]["acl"] is not None

        wait_for("the leader has told the ACLs", ruled, 60 * TIMEOUT_SCALE)
        client.delete("/app", recursive=True)
        wait_for("it is heard", lambda: history(person, "/app")[-1]["kind"] == "deleted", 20 * TIMEOUT_SCALE)
        file = tmp_path / "export"
        caller.download("/app", file, before=history(person, "/app")[-1]["id"])
        assert b'"ttl":3600000' in file.read_bytes().replace(b" ", b"")
        job = caller.wait_for_job(caller.upload("/api/jobs/import", file))
        assert job["state"] == "done", job
        assert [client.get_acls(path)[0] for path in ("/app", "/app/orders")] == [MINE, MINE]


def write(client: KazooClient, done: list[tuple[int, int]], ended: threading.Event) -> None:
    """Write to znodes in turn, and note the zxid and version of each write."""
    number = 0
    while not ended.is_set():
        stat = client.set(f"/app/{number % 5}", str(number).encode())
        done.append((stat.mzxid, stat.version))
        number += 1


@pytest.mark.thorough
def test_after_a_kill_in_mid_load_it_has_everything_or_a_gap(stack: Stack, ensemble: RunningEnsemble) -> None:
    operator = SignedInUser(stack.links["operator"])
    wait_for("the history has the tree of the start", lambda: recorded(operator, "/app/old"), 60 * TIMEOUT_SCALE)
    began = time.time() * 1000
    wait_for("what pages show is recorded", lambda: shown_after(operator, began), 60 * TIMEOUT_SCALE)
    with ensemble.client() as client:
        for number in range(5):
            client.create(f"/app/{number}", b"")
        done: list[tuple[int, int]] = []
        ended = threading.Event()
        writer = threading.Thread(target=write, args=(client, done, ended))
        writer.start()
        for _ in range(2):
            time.sleep(2)  # of load
            stack.process("bridge").kill()
            stack.process("bridge").wait()
            killed, ended_at = len(done), time.time() * 1000
            stack.launch_bridge()
            wait_for("it is recorded again", lambda: shown_after(operator, ended_at), 60 * TIMEOUT_SCALE)  # noqa: B023
            wait_for("the history answers again", lambda: recorded(operator, "/app/old"), 60 * TIMEOUT_SCALE)
            wait_for("writes after the gap", lambda: len(done) > killed + 50, 60 * TIMEOUT_SCALE)  # noqa: B023
        ended.set()
        writer.join()
        last = {path: client.get(path) for path in (f"/app/{number}" for number in range(5))}
    (first, second) = operator.get("/api/recording/overview")["gaps"]
    assert began < first[0] < first[1] < second[0] < second[1]
    wait_for("what came after the gap is recorded", lambda: shown_after(operator, second[1] + 500), 60 * TIMEOUT_SCALE)
    for at in (first[0] - 500, second[0] - 500, second[1] + 500):
        stretch = operator.get(f"/api/recording?at={at}")
        assert stretch["begin"] <= at < stretch["end"] and stretch["frames"]
    latest = "/api/history?path=/app&recursive=true&latest=true&limit=1"
    wait_for(
        "the last write is heard", lambda: operator.get(latest)[0]["zxid"] == f"0x{done[-1][0]:x}", 20 * TIMEOUT_SCALE
    )
    found = history(operator, "/app", recursive="true", gaps="true")
    gaps = [one for one in found if one["kind"] == "gap"]
    assert len(gaps) == 3 and gaps[0]["from"] == 0
    assert all(began < gap["from"] < gap["at"] for gap in gaps[1:])
    for path, (data, stat) in last.items():
        mine = [one for one in found if one["path"] == path]
        assert (mine[-1]["version"], base64.b64decode(mine[-1]["data"])) == (stat.version, data)
        # Each row says how many writes it stands for, so none is missing without a word, and none counts twice.
        assert sum(one["writes"] for one in mine if one["kind"] == "data") == stat.version


def make_stack(ensemble: RunningEnsemble, learner: str) -> Stack:
    stack = Stack(ensemble.hosts)
    stack.environment["ZOOSCOPE_HISTORY_DIR"] = str(stack.directory / "kept")
    if learner:
        stack.environment["ZOOSCOPE_LEARNER"] = learner
    return stack


@pytest.mark.thorough
@pytest.mark.parametrize("learner", ["", "plain"])
def test_every_version_of_a_large_znode_is_recorded_and_readable(tmp_path: Path, learner: str) -> None:
    # Each server keeps its last 500 transactions in memory.
    with (
        RunningEnsemble(tmp_path, 2, heap_mb=1_024) as ensemble,
        make_stack(ensemble, learner) as stack,
        ensemble.client() as client,
    ):
        viewer = SignedInUser(stack.links["viewer"])
        client.create("/probe")

        def is_recording() -> bool:
            client.set("/probe", b"")
            return recorded(viewer, "/probe") and (not learner or history(viewer, "/probe")[-1]["session"] != "")

        wait_for("changes are recorded", is_recording, 60 * TIMEOUT_SCALE)
        client.create("/large")
        for version in range(1, 351):
            client.set("/large", random.Random(version).randbytes(900_000))
            time.sleep(0.1)  # The write rate, not a wait for a result.
        latest = "/api/history?path=/large&latest=true&limit=1000"
        wait_for("the last write is recorded", lambda: viewer.get(latest)[-1]["version"] == 350, 20 * TIMEOUT_SCALE)
        changes = history(viewer, "/large")[1:]
    # Watches can coalesce writes. The learner reports each one.
    assert sum(change["writes"] for change in changes) == 350
    assert len(changes) == 350 or not learner
    for change in changes:
        is_intact = base64.b64decode(change["data"]) == random.Random(change["version"]).randbytes(900_000)
        assert is_intact, change["version"]


def wait_for_values(viewer: SignedInUser, path: str, count: int) -> None:
    def has_values() -> bool:
        if not recorded(viewer, path):
            return False
        return sum(bool(change["data"]) for change in history(viewer, path, recursive="true")) >= count

    wait_for(f"the history has {count} values under {path}", has_values, 60 * TIMEOUT_SCALE)


@pytest.mark.parametrize("learner", ["", pytest.param("plain", marks=pytest.mark.thorough)])
def test_files_older_than_the_history_can_be_reverted_and_restored(ensemble: RunningEnsemble, learner: str) -> None:
    sizes = (10, 300, 1_025, 42_000, 900_000)
    files = {f"/configs/file-{size}": random.Random(size).randbytes(size) for size in sizes}
    with ensemble.client() as client:
        for path, value in files.items():
            client.create(path, value, makepath=True)
        with make_stack(ensemble, learner) as stack:
            viewer = SignedInUser(stack.links["viewer"])
            caller = ApiClient(stack)
            wait_for_values(viewer, "/configs", len(files))

            edited_path = "/configs/file-42000"
            client.set(edited_path, b"edited" * 7_000)
            wait_for_values(viewer, edited_path, 2)
            original, edit = history(viewer, edited_path)
            assert base64.b64decode(edit["data"]) == b"edited" * 7_000
            revert = {"data": {"encoding": "base64", "value": original["data"]}, "version": 1}
            assert caller.put(f"/api/znodes?path={edited_path}", revert)["result"] == "ok"
            wait_for_values(viewer, edited_path, 3)

            client.delete("/configs", recursive=True)
            wait_for("the deletion", lambda: history(viewer, "/configs")[-1]["kind"] == "deleted", 20 * TIMEOUT_SCALE)
            restore = {"path": "/configs", "before": history(viewer, "/configs")[-1]["id"], "acl": False}
            job = caller.wait_for_job(caller.post("/api/jobs/restore", restore))
            assert job["report"]["counts"]["create"] == len(files) + 1, job
        assert [path for path, value in files.items() if client.get(path)[0] != value] == []


@pytest.mark.thorough
@pytest.mark.parametrize("learner", ["", "plain"])
def test_restart_records_only_the_values_that_changed(ensemble: RunningEnsemble, learner: str) -> None:
    with ensemble.client() as client:
        client.create("/configs/changed", b"a" * 42_000, makepath=True)
        client.create("/configs/same", b"b" * 42_000)
        with make_stack(ensemble, learner) as stack:
            viewer = SignedInUser(stack.links["viewer"])
            wait_for_values(viewer, "/configs", 2)
            stack.process("bridge").kill()
            stack.process("bridge").wait()
            client.set("/configs/changed", b"c" * 42_000)
            client.create("/configs/new", b"d" * 42_000, acl=[ACL(Permissions.ALL, Id("ip", "127.0.0.1"))])
            stack.launch_bridge()
            wait_for_values(viewer, "/configs", 4)
            client.set("/configs/new", b"e" * 42_000)
            wait_for_values(viewer, "/configs", 5)
            changes = history(viewer, "/configs", recursive="true")
    values = [base64.b64decode(change["data"]) for change in changes if change["data"]]
    assert values == [bytes([letter]) * 42_000 for letter in b"abcde"]
