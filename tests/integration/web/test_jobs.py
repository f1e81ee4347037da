"""Long jobs through a real web process and bridge, on a real ensemble, while others interfere."""

from __future__ import annotations

import gzip
import json
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest
from kazoo.client import KazooClient
from kazoo.security import ACL, Id, Permissions

from tests.benchmarks.forest import plant
from tests.support.api_client import ApiClient
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.stack import Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

READ_ONLY = [ACL(Permissions.READ, Id("world", "anyone"))]
SHUT = [ACL(Permissions.READ | Permissions.DELETE, Id("world", "anyone"))]
OPEN = [ACL(Permissions.ALL, Id("world", "anyone"))]


@pytest.fixture(scope="module")
def stack(shared_ensemble: RunningEnsemble) -> Iterator[Stack]:
    with Stack(shared_ensemble.hosts) as stack:
        yield stack


@pytest.fixture(scope="module")
def caller(stack: Stack) -> ApiClient:
    return ApiClient(stack)


@pytest.fixture
def client(ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    with ensemble.client() as client:
        yield client


def contents(client: KazooClient, top: str) -> dict[str, tuple[bytes | None, list[ACL], bool]]:
    """Data, ACL and whether it is ephemeral, by path below ``top``."""
    client.sync(top)
    found: dict[str, tuple[bytes | None, list[ACL], bool]] = {}
    level = [top]
    while level:
        wants = (client.get_async, client.get_acls_async, client.get_children_async)
        asked = [(path, [want(path) for want in wants]) for path in level]
        level = []
        for path, answers in asked:
            (data, stat), (acl, _), children = (answer.get(20) for answer in answers)
            found[path[len(top) :]] = (data, acl, stat.ephemeralOwner != 0)
            level += [f"{path}/{name}" for name in children]
    return found


def grow(client: KazooClient, top: str, count: int) -> None:
    paths = [top, *(f"{top}/d{number:02}" for number in range(10))]
    paths += [f"{top}/d{number % 10:02}/n{number:05}" for number in range(count - len(paths))]
    plant(client, ((path, path.encode()) for path in paths))


def count(client: KazooClient, top: str) -> int:
    """The znodes at and below ``top`` that `grow` made, and that are left."""
    client.sync(top)
    if client.exists(top) is None:
        return 0
    directories = client.get_children(top)
    return 1 + len(directories) + sum(len(client.get_children(f"{top}/{name}")) for name in directories)


def shown(caller: ApiClient, path: str, count: int) -> None:
    """Until the bridge has seen them."""
    wait_for(f"{count} znodes at {path}", lambda: caller.get("/api/subtree", path=path).get("znodes") == count)


def deletion(caller: ApiClient, path: str, znodes: int, **more: Any) -> Any:
    return caller.post("/api/jobs/delete", {"path": path, "confirm": path, "znodes": znodes, **more})


def test_what_was_exported_is_imported_the_same(caller: ApiClient, client: KazooClient, tmp_path: Path) -> None:
    # Whoever made an ACL like these could go on to work below it; nobody may create there, or set the ACL again.
    client.create("/app", b"\x00\xff\xfe", acl=[*SHUT, ACL(Permissions.CREATE, Id("ip", "127.0.0.1"))])
    client.create("/app/text", "ünï\r\n\t✓".encode())
    client.create("/app/large", bytes(range(256)) * 4_000)
    client.create("/app/empty", b"")
    client.create("/app/null", None)
    client.create("/app/seq-", b"1", sequence=True)
    client.create("/app/shut", b"", acl=OPEN)
    client.create("/app/shut/below", b"x" * 2_000)
    client.set_acls("/app/shut", SHUT)
    client.create("/app/live", b"mine", ephemeral=True)
    client.create("/app/\u200f<b>&\"'\u202e", b"hostile")
    before = contents(client, "/app")
    shown(caller, "/app", len(before))
    file = tmp_path / "export"
    caller.download("/app", file)
    dry = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app", dry_run="true"))
    assert dry["report"]["counts"]["same"] == len(before) - 1 and contents(client, "/app") == before, dry
    assert caller.wait_for_job(deletion(caller, "/app", len(before)))["state"] == "done"
    dry = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app", dry_run="true"))
    assert dry["report"]["counts"]["create"] == len(before) - 1 and client.exists("/app") is None
    job = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app"))
    assert job["state"] == "done", job
    assert contents(client, "/app") == {path: found for path, found in before.items() if not found[2]}
    file.write_bytes(gzip.compress(file.read_bytes()))
    assert caller.wait_for_job(caller.upload("/api/jobs/diff-file", file, path="/app"))["report"]["differences"] == [
        {"path": "live", "status": "only-right"}
    ]
    for address, body in (
        ("/api/jobs/copy", {"path": "/app", "to": "/copy"}),
        ("/api/jobs/move", {"path": "/copy", "to": "/moved", "confirm": "/copy"}),
    ):
        job = caller.wait_for_job(caller.post(address, body))
        assert job["state"] == "done", job
    assert contents(client, "/moved") == contents(client, "/app")


@pytest.mark.thorough
def test_an_acl_that_cannot_be_put_back_is_told_before_it_is_lost(
    caller: ApiClient, client: KazooClient, tmp_path: Path
) -> None:
    client.create("/app", b"1")
    client.create(
        "/app/secret", b"2", acl=[*BOB_ONLY_ACL, ACL(Permissions.READ | Permissions.WRITE, Id("world", "anyone"))]
    )
    shown(caller, "/app", 2)
    assert caller.get("/api/subtree/acls", path="/app") == {"hidden": 1, "truncated": False}
    file = tmp_path / "export"
    caller.download("/app", file)
    assert json.loads(file.read_bytes().splitlines()[-1])["hidden_acls"] == 1
    words = "The ACL of 1 znode cannot be copied, because the file lacks it or its password digests."
    caller.wait_for_job(deletion(caller, "/app", 2))
    dry = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app", dry_run="true"))
    assert words in dry["message"] and "0 are in conflict" in dry["message"], dry
    assert dry["report"]["differences"][1:] == [{"path": "secret", "status": "no-acl", "differs": ["secret"]}]
    job = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app"))
    assert job["problem"]["message"] == words and client.exists("/app") is None, job
    job = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app", acl="false"))
    assert job["state"] == "done" and client.get_acls("/app/secret")[0] == OPEN, job


def test_an_acl_that_zooscope_cannot_change_says_so_when_it_is_read(caller: ApiClient, client: KazooClient) -> None:
    client.create("/secret", acl=[*BOB_ONLY_ACL, *READ_ONLY])
    found = caller.get("/api/acl", path="/secret")
    assert "does not grant Zooscope the 'admin' permission" in found["acl_problem"]["message"]
    entries = [{name: entry[name] for name in ("scheme", "id", "perms")} for entry in found["acl"]]
    refused = caller.put("/api/acl?path=/secret", {"acl": entries[:1], "aversion": 0})
    assert refused["problem"] == found["acl_problem"]


def test_a_whole_tree_is_put_back_where_it_was(caller: ApiClient, client: KazooClient, tmp_path: Path) -> None:
    client.create("/app", b"1")
    client.create("/app/a", None)
    client.create("/other", b"2")
    file = tmp_path / "export"
    caller.download("/", file)
    client.delete("/app", recursive=True)
    client.delete("/other")
    file.with_suffix(".zkui").write_bytes(b"/=other=3\n/app/b=c=4\n")
    for each, made in ((file, 3), (file.with_suffix(".zkui"), 2)):
        job = caller.wait_for_job(caller.upload("/api/jobs/import", each, path="/", existing="skip"))
        assert (job["state"], job["report"]["counts"]["create"]) == ("done", made), job
    client.sync("/")
    found = {path: client.get(path)[0] for path in ("/app", "/app/a", "/app/b", "/app/b/c", "/other")}
    assert found == {"/app": b"1", "/app/a": None, "/app/b": b"", "/app/b/c": b"4", "/other": b"2"}


@pytest.mark.thorough
def test_what_was_acknowledged_is_read_at_once(caller: ApiClient, client: KazooClient, tmp_path: Path) -> None:
    client.create("/app")
    for number in range(20):
        client.create(f"/app/{number:02}", b"theirs")
        file = tmp_path / "export"
        caller.download("/app", file)
        assert len(file.read_bytes().splitlines()) == number + 4, f"znode {number} of another client is missing"
    for number in range(20, 40):
        made = caller.post("/api/znodes", {"path": f"/app/{number}", "data": {"encoding": "text", "value": "mine"}})
        assert made.get("result") == "ok", made
        assert caller.get("/api/subtree", path="/app")["znodes"] == number + 2


def test_the_longest_path_that_is_made_is_read_and_removed(caller: ApiClient, client: KazooClient) -> None:
    path = "/" + "a" * 15_997
    assert caller.post("/api/znodes", {"path": path}).get("result") == "ok"
    assert caller.get("/api/znodes", path=path)["exists"]
    assert caller.wait_for_job(deletion(caller, path, 1))["state"] == "done" and client.exists(path) is None
    assert caller.post("/api/znodes", {"path": f"{path}a"})["problem"]["code"] == "bad-path"


@pytest.mark.thorough
def test_deleting_while_others_create(caller: ApiClient, client: KazooClient) -> None:
    grow(client, "/app", 2_000)
    shown(caller, "/app", 2_000)
    stop = threading.Event()
    made: list[str] = []

    def create() -> None:
        while not stop.is_set() and len(made) < 300:
            try:
                made.append(client.create(f"/app/d{len(made) % 10:02}/new{len(made)}"))
            except Exception:
                return  # what was above it is gone

    thread = threading.Thread(target=create)
    thread.start()
    job = caller.wait_for_job(deletion(caller, "/app", 2_000, max_znodes=5_000))
    stop.set()
    thread.join()
    client.sync("/")
    assert job["state"] == "done" and client.exists("/app") is None, job
    assert job["done"] == 2_000 + len(made), "each znode that was there is counted, and none twice"


def test_a_cap_and_a_canceled_deletion_say_what_was_removed(caller: ApiClient, client: KazooClient) -> None:
    grow(client, "/app", 8_000)
    shown(caller, "/app", 8_000)
    refused = caller.wait_for_job(deletion(caller, "/app", 7_999))
    assert (refused["state"], refused["problem"]["code"], refused["done"]) == ("failed", "too-many", 0)
    begun = deletion(caller, "/app", 8_000)
    caller.post(f"/api/jobs/{begun['job']['id']}/cancel")
    job = caller.wait_for_job(begun)
    left = count(client, "/app")
    assert job["state"] == "canceled" and job["done"] == 8_000 - left > 0 or left == 8_000, (job, left)
    assert job["message"] == f"Deleted {8_000 - left:,} of 8,000 znodes before the job was canceled."
    shown(caller, "/app", left)
    assert caller.wait_for_job(deletion(caller, "/app", left))["message"] == f"Deleted all {left:,} znodes."


def test_copy_move_and_rename(caller: ApiClient, client: KazooClient) -> None:
    grow(client, "/app", 600)
    shown(caller, "/app", 600)
    before = contents(client, "/app")
    copied = caller.wait_for_job(caller.post("/api/jobs/copy", {"path": "/app", "to": "/copy"}))
    assert copied["message"] == "Copied 600 of 600 znodes to /copy." and contents(client, "/copy") == before, copied
    shown(caller, "/copy", 600)
    move = {"path": "/copy", "to": "/moved", "confirm": "/copy"}
    moved = caller.wait_for_job(caller.post("/api/jobs/move", move))
    assert moved["message"] == "Moved 600 znodes to /moved." and contents(client, "/moved") == before, moved
    assert client.exists("/copy") is None
    shown(caller, "/moved/d00", 60)
    move = {"path": "/moved/d00", "to": "/moved/renamed", "confirm": "/moved/d00"}
    renamed = caller.wait_for_job(caller.post("/api/jobs/move", move))
    assert renamed["message"] == "Moved 60 znodes to /moved/renamed in one transaction.", renamed
    transactions = {client.exists(f"/moved/renamed/{name}").czxid for name in client.get_children("/moved/renamed")}
    assert len(transactions) == 1


@pytest.mark.thorough
def test_a_move_leaves_what_is_kept_at_the_new_place(caller: ApiClient, client: KazooClient) -> None:
    for path, data in {"/app/db/host": b"db1", "/app/db/port": b"1", "/app/x": b"", "/there/db/host": b"other"}.items():
        client.create(path, data, makepath=True)
    client.create("/app/live", ephemeral=True)
    shown(caller, "/app", 6)
    move = {"path": "/app", "to": "/there", "confirm": "/app", "existing": "skip"}
    job = caller.wait_for_job(caller.post("/api/jobs/move", move))
    assert job["state"] == "done" and job["message"] == (
        "Moved 2 znodes to /there. 4 znodes remain at /app: 1 exists at the destination with different data, 1 "
        "is ephemeral, 2 are ancestors of a remaining znode."
    ), job
    assert job["report"]["counts"] == {"moved": 2, "skip": 4}
    assert sorted(contents(client, "/app")) == ["", "/db", "/db/host", "/live"]
    assert client.get("/app/db/host")[0] == b"db1" and client.get("/there/db/host")[0] == b"other"
    assert client.get("/there/db/port")[0] == b"1" and client.exists("/there/live") is None


@pytest.mark.thorough
def test_an_import_goes_on_where_it_was_canceled(caller: ApiClient, client: KazooClient, tmp_path: Path) -> None:
    grow(client, "/app", 1_500)
    shown(caller, "/app", 1_500)
    file = tmp_path / "export"
    caller.download("/app", file)
    begun = caller.upload("/api/jobs/import", file, path="/again")
    for job in caller.poll_job(begun["job"]["id"]):
        if job["done"]:
            caller.post(f"/api/jobs/{job['id']}/cancel")
    made = count(client, "/again")
    assert job["state"] in ("canceled", "done"), job
    assert job["message"].startswith(f"Imported {made:,} of 1,500 znodes to /again"), job
    shown(caller, "/again", made)
    again = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/again"))
    assert again["state"] == "done" and again["report"]["counts"] == {
        "create": 1_500 - made,
        "overwrite": 0,
        "same": made,
        "skip": 0,
        "conflict": 0,
    }
    assert contents(client, "/again") == contents(client, "/app")


@pytest.mark.thorough
def test_a_cut_file_changes_nothing(caller: ApiClient, client: KazooClient, tmp_path: Path) -> None:
    grow(client, "/app", 100)
    shown(caller, "/app", 100)
    file = tmp_path / "export"
    caller.download("/app", file)
    file.write_bytes(file.read_bytes()[:-200])
    job = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/new"))
    assert (job["state"], job["problem"]["code"]) == ("failed", "bad-request") and "Line 1" in job["problem"]["message"]
    client.sync("/")
    assert client.exists("/new") is None


def test_acls_of_a_whole_subtree(caller: ApiClient, client: KazooClient) -> None:
    grow(client, "/app", 300)
    client.create("/app/fixed", acl=READ_ONLY)
    shown(caller, "/app", 301)
    entry = {"scheme": "digest", "user": "bob", "password": "secret", "perms": "rw"}
    job = caller.wait_for_job(
        caller.post("/api/jobs/acl", {"path": "/app", "confirm": "/app", "acl": [entry], "mode": "add"})
    )
    assert job["state"] == "failed" and job["problem"]["code"] == "acl-denied"
    assert job["message"] == "Changed the ACL of 300 of 301 znodes; 1 could not be changed."
    assert job["report"]["differences"] == [{"path": "/app/fixed", "status": "refused", "differs": ["acl-denied"]}]
    with_bob = [acl.id.scheme for acl in client.get_acls("/app/d00/n00000")[0]]
    assert with_bob == ["world", "digest"] and "secret" not in json.dumps(job)


@pytest.mark.thorough
def test_a_bridge_that_is_killed_in_the_middle(stack: Stack, caller: ApiClient, client: KazooClient) -> None:
    grow(client, "/app", 10_000)
    shown(caller, "/app", 10_000)
    first = stack.process("bridge")
    begun = deletion(caller, "/app", 10_000)
    for job in caller.poll_job(begun["job"]["id"]):
        if job["done"] and stack.process("bridge") is first:
            first.kill()
            first.wait()
            stack.launch_bridge()
    left = count(client, "/app")
    assert job["state"] == "unknown" and job["problem"]["code"] == "unknown", job
    assert job["message"].endswith(f"/app now has {left:,} znodes, including itself."), (job, left)
    gone = 10_000 - left
    assert job["done"] <= gone <= job["done"] + 500, "what is counted has happened, and at most one step beside it"
    again = caller.wait_for_job(deletion(caller, "/app", left))
    assert again["state"] == "done" and again["done"] == left


@pytest.mark.thorough
def test_a_slow_reader_of_an_export_costs_no_memory(stack: Stack, caller: ApiClient, client: KazooClient) -> None:
    client.create("/app")
    for number in range(60):
        client.create(f"/app/{number:02}", b"\xff" * 1_000_000)
    shown(caller, "/app", 61)
    process = psutil.Process(stack.process("web").pid)
    before = process.memory_info().rss
    cookie = "; ".join(f"{each.name}={each.value}" for each in caller._jar)
    with socket.socket() as reader:
        reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
        reader.connect(("127.0.0.1", stack.port))
        host = f"Host: 127.0.0.1:{stack.port}\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n"
        reader.sendall(f"GET /api/export?path=%2Fapp HTTP/1.1\r\n{host}".encode())
        assert reader.recv(1_000).startswith(b"HTTP/1.1 200")
        time.sleep(2)  # in which all of it would have been sent to whoever takes it
        grown = process.memory_info().rss - before
        assert grown < 30_000_000, f"{grown:,} bytes for an answer of 80,000,000"
        received = bytearray()
        while piece := reader.recv(1 << 16):
            received += piece
    assert b'"end":true,"znodes":61' in received[-200:] and len(received) > 80_000_000


@pytest.mark.thorough
def test_what_may_not_be_read_any_more_is_neither_copied_nor_moved(
    caller: ApiClient, client: KazooClient, tmp_path: Path
) -> None:
    """No event tells of a changed ACL, so the mirror still has the data."""
    client.add_auth("digest", BOB_CREDENTIALS)
    client.create("/app/pw", b"s3cret", makepath=True)
    client.create("/app/other", b"for all")
    shown(caller, "/app", 3)
    client.set_acls("/app/pw", BOB_ONLY_ACL)
    file = tmp_path / "export"
    caller.download("/app", file)
    header, *_, end = map(json.loads, file.read_bytes().splitlines())
    assert b"s3cret" not in file.read_bytes() and header["partial"] and end["omitted_count"] == 1
    copied = caller.wait_for_job(caller.post("/api/jobs/copy", {"path": "/app", "to": "/copy"}))
    assert "1 znode was skipped (1 unreadable)" in copied["message"], copied
    moved = caller.wait_for_job(caller.post("/api/jobs/move", {"path": "/app", "to": "/moved", "confirm": "/app"}))
    assert "1 is unreadable" in moved["message"], moved
    assert client.get("/app/pw")[0] == b"s3cret" and client.get_acls("/app/pw")[0] == BOB_ONLY_ACL
    assert client.get_children("/copy") == client.get_children("/moved") == ["other"]
    both = caller.wait_for_job(caller.post("/api/jobs/diff", {"left": "/app", "right": "/app"}))
    assert both["report"]["counts"]["unreadable"] == 1 and "1 unreadable" in both["message"], both


@pytest.mark.thorough
def test_what_may_not_be_listed_is_told_as_such(caller: ApiClient, client: KazooClient, tmp_path: Path) -> None:
    client.add_auth("digest", BOB_CREDENTIALS)
    client.create("/app/mid/open", b"for all", makepath=True)
    client.create("/app/mid/hers", b"x")
    shown(caller, "/app", 4)
    client.set_acls("/app/mid", BOB_ONLY_ACL)
    client.create("/app/mid/new", b"x", acl=BOB_ONLY_ACL)
    counted = caller.get("/api/subtree", path="/app")
    assert (counted["unreadable"], counted["unlisted"]) == (1, 3), counted
    refused = caller.wait_for_job(deletion(caller, "/app", 4))
    assert (
        refused["problem"]["code"] == "acl-denied"
        and "/app: Zooscope is not allowed to list 3 znodes under it" in refused["problem"]["message"]
    ), refused
    assert len(client.get_children("/app/mid")) == 3, "nothing was removed"
    file = tmp_path / "export"
    caller.download("/app", file)
    header, *lines, end = map(json.loads, file.read_bytes().splitlines())
    assert header["partial"] and end["omitted_count"] == 4 and lines[1]["unlisted"] == 3, lines
    client.delete("/app/mid/new")
    denied = caller.wait_for_job(deletion(caller, "/app", 4))
    assert denied["problem"]["code"] == "acl-denied" and "as fast as" not in denied["problem"]["message"], denied
    client.set_acls("/app/mid", [*BOB_ONLY_ACL, ACL(Permissions.DELETE, Id("world", "anyone"))])
    # DELETE alone is not enough: the mirror drops the names that Zooscope can no longer list.
    denied = caller.wait_for_job(deletion(caller, "/app", 4))
    assert denied["problem"]["code"] == "acl-denied", denied
    assert sorted(client.get_children("/app/mid")) == ["hers", "open"]


def test_warning_predicts_the_next_sequence_number(client: KazooClient, caller: ApiClient) -> None:
    paths = [client.create("/queue/e-", sequence=True, makepath=True) for _ in range(10)]
    for path in paths[:7]:
        client.delete(path)
    move = {"path": "/queue", "to": "/moved", "confirm": "/queue"}
    for body in ({**move, "dry_run": True}, move):
        job = caller.wait_for_job(caller.post("/api/jobs/move", body))
        assert job["report"]["counter_resets"] == [{"path": "/moved", "next": 3, "highest": 9, "breaks_order": True}]
    assert client.create("/moved/e-", sequence=True) == "/moved/e-0000000003"
    # An existing parent keeps its counter, including what its deleted children added.
    for _ in range(7):
        client.delete(client.create("/ahead/e-", sequence=True, makepath=True))
    job = caller.wait_for_job(caller.post("/api/jobs/copy", {"path": "/moved", "to": "/ahead"}))
    assert job["state"] == "done" and "counter_resets" not in job["report"]
