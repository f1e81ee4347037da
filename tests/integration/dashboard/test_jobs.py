"""Tests for background jobs with a real web process, bridge and ensemble, including concurrent changes."""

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

from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble
from tests.support.polling import wait_for
from tests.support.results import nonzero_counts, numbers_in
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack
from tests.support.trees import create_znodes

pytestmark = pytest.mark.ensemble

READ_ONLY_ACL = [ACL(Permissions.READ, Id("world", "anyone"))]
READ_DELETE_ACL = [ACL(Permissions.READ | Permissions.DELETE, Id("world", "anyone"))]
OPEN_ACL = [ACL(Permissions.ALL, Id("world", "anyone"))]


@pytest.fixture(scope="module")
def stack(shared_ensemble: RunningEnsemble) -> Iterator[Stack]:
    with Stack(shared_ensemble.hosts) as stack:
        yield stack


@pytest.fixture(scope="module")
def api(stack: Stack) -> SignedInUser:
    return stack.sign_in()


def read_subtree(client: KazooClient, root: str) -> dict[str, tuple[bytes | None, list[ACL], bool]]:
    """Return each znode's data, ACL and ephemeral flag, keyed by its path relative to ``root``."""
    client.sync(root)
    znodes: dict[str, tuple[bytes | None, list[ACL], bool]] = {}
    level = [root]
    while level:
        readers = (client.get_async, client.get_acls_async, client.get_children_async)
        pending = [(path, [read(path) for read in readers]) for path in level]
        level = []
        for path, results in pending:
            (data, stat), (acl, _), children = (result.get(20) for result in results)
            znodes[path[len(root) :]] = (data, acl, stat.ephemeralOwner != 0)
            level += [f"{path}/{name}" for name in children]
    return znodes


def create_tree(client: KazooClient, root: str, count: int) -> None:
    paths = [root, *(f"{root}/d{number:02}" for number in range(10))]
    paths += [f"{root}/d{number % 10:02}/n{number:05}" for number in range(count - len(paths))]
    create_znodes(client, ((path, path.encode()) for path in paths))


def count_znodes(client: KazooClient, root: str) -> int:
    """Count the znodes that remain of a subtree that `create_tree` created, including its root."""
    client.sync(root)
    if client.exists(root) is None:
        return 0
    directories = client.get_children(root)
    return 1 + len(directories) + sum(len(client.get_children(f"{root}/{name}")) for name in directories)


def wait_for_mirror(api: SignedInUser, path: str, count: int) -> None:
    """Wait until the subtree at ``path`` has ``count`` znodes in the mirror."""
    wait_for(f"{count} znodes at {path}", lambda: api.try_get("/api/subtree", path=path).get("znodes") == count)


def start_delete(api: SignedInUser, path: str, **options: Any) -> Any:
    return api.start_approved("/api/jobs/delete", {"path": path, "confirm": path, **options})


def test_export_and_import_round_trip(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    # Some of these ACLs forbid creating children or changing the ACL. The import must reproduce those znodes anyway.
    client.create("/app", b"\x00\xff\xfe", acl=[*READ_DELETE_ACL, ACL(Permissions.CREATE, Id("ip", "127.0.0.1"))])
    client.create("/app/text", "ünï\r\n\t✓".encode())
    client.create("/app/large", bytes(range(256)) * 4_000)
    client.create("/app/empty", b"")
    client.create("/app/null", None)
    client.create("/app/seq-", b"1", sequence=True)
    client.create("/app/shut", b"", acl=OPEN_ACL)
    client.create("/app/shut/below", b"x" * 2_000)
    client.set_acls("/app/shut", READ_DELETE_ACL)
    client.create("/app/live", b"mine", ephemeral=True)
    client.create("/app/\u200f<b>&\"'\u202e", b"hostile")
    before = read_subtree(client, "/app")
    wait_for_mirror(api, "/app", len(before))
    file = tmp_path / "export"
    api.download("/app", file)
    dry_run = api.wait_for_job(api.upload("/api/jobs/import", file, path="/app", dry_run="true"))
    assert dry_run["report"]["counts"]["same"] == len(before) - 1, dry_run
    assert read_subtree(client, "/app") == before, dry_run
    assert api.wait_for_job(start_delete(api, "/app"))["state"] == "done"
    dry_run = api.wait_for_job(api.upload("/api/jobs/import", file, path="/app", dry_run="true"))
    assert dry_run["report"]["counts"]["create"] == len(before) - 1
    assert client.exists("/app") is None
    job = api.apply("/api/jobs/import", file, path="/app")
    assert job["state"] == "done", job
    assert read_subtree(client, "/app") == {path: znode for path, znode in before.items() if path != "/live"}
    file.write_bytes(gzip.compress(file.read_bytes()))
    assert api.wait_for_job(api.upload("/api/jobs/diff-file", file, path="/app"))["report"]["differences"] == [
        {"path": "live", "status": "only-right"}
    ]
    for url, body in (
        ("/api/jobs/copy", {"path": "/app", "to": "/copy"}),
        ("/api/jobs/move", {"path": "/copy", "to": "/moved", "confirm": "/copy"}),
    ):
        job = api.apply(url, body)
        assert job["state"] == "done", job
    assert read_subtree(client, "/moved") == read_subtree(client, "/app")


@pytest.mark.thorough
def test_import_reports_acl_that_cannot_be_restored(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    client.create("/app", b"1")
    client.create(
        "/app/secret", b"2", acl=[*BOB_ONLY_ACL, ACL(Permissions.READ | Permissions.WRITE, Id("world", "anyone"))]
    )
    wait_for_mirror(api, "/app", 2)
    assert api.get("/api/subtree/acls", path="/app") == {"hidden": 1, "truncated": False, "withheld": 0}
    file = tmp_path / "export"
    api.download("/app", file)
    assert json.loads(file.read_bytes().splitlines()[-1])["hidden_acls"] == 1
    message = "The ACL of 1 znode cannot be copied, because the file lacks it or its password digests."
    api.wait_for_job(start_delete(api, "/app"))
    dry_run = api.wait_for_job(api.upload("/api/jobs/import", file, path="/app", dry_run="true"))
    (question,) = dry_run["report"]["questions"]
    assert (question["parameter"], question["text"], question["is_open"]) == ("fallback_acl", message, True)
    assert dry_run["report"]["counts"]["conflict"] == 0, dry_run
    assert dry_run["report"]["differences"][:1] == [{"path": "secret", "status": "no-acl", "differs": ["secret"]}]
    job = api.apply("/api/jobs/import", file, path="/app")
    client.sync("/")
    assert job["problem"]["message"] == message, job
    assert client.exists("/app") is None, job
    job = api.apply("/api/jobs/import", file, path="/app", acl="false")
    client.sync("/")
    assert job["state"] == "done", job
    assert client.get_acls("/app/secret")[0] == OPEN_ACL, job


def test_copy_repairs_an_acl_if_nothing_else_differs(api: SignedInUser, client: KazooClient) -> None:
    client.create("/good")
    client.create("/bad", acl=[*OPEN_ACL, *BOB_ONLY_ACL])
    job = api.apply(
        "/api/jobs/copy", {"path": "/good", "to": "/bad", "existing": "overwrite", "existing_acls": "apply"}
    )
    assert job["state"] == "done", job
    assert read_subtree(client, "/bad") == read_subtree(client, "/good"), job


def test_znode_that_became_unreadable_after_the_dry_run_is_not_deleted(api: SignedInUser, client: KazooClient) -> None:
    client.create("/app/key", makepath=True)
    dry_run = api.run_job("/api/jobs/delete", {"path": "/app", "dry_run": True})
    client.set_acls("/app/key", BOB_ONLY_ACL)
    request = {"path": "/app", "confirm": "/app", "dry_run_id": dry_run["id"]}
    job = api.run_job("/api/jobs/delete", request)
    assert job["report"]["differences"] == [{"path": "key", "status": "conflict", "differs": ["acl-changed"]}]
    assert job["state"] == "failed"
    assert client.get_children("/app") == ["key"]


def test_reading_acl_reports_missing_admin_permission(api: SignedInUser, client: KazooClient) -> None:
    client.create("/secret", acl=[*BOB_ONLY_ACL, *READ_ONLY_ACL])
    response = api.get("/api/acl", path="/secret")
    assert "'admin' permission" in response["acl_problem"]["message"]
    entries = [{name: entry[name] for name in ("scheme", "id", "perms")} for entry in response["acl"]]
    rejected = api.send("PUT", "/api/acl?path=/secret", {"acl": entries[:1], "aversion": 0})[1]
    assert rejected["problem"] == response["acl_problem"]


def test_import_restores_whole_tree_at_root(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    client.create("/app", b"1")
    client.create("/app/a", None)
    client.create("/other", b"2")
    file = tmp_path / "export"
    api.download("/", file)
    client.delete("/app", recursive=True)
    client.delete("/other")
    file.with_suffix(".zkui").write_bytes(b"/=other=3\n/app/b=c=4\n")
    for source_file, created_count in ((file, 3), (file.with_suffix(".zkui"), 2)):
        job = api.apply("/api/jobs/import", source_file, path="/", existing="skip")
        assert (job["state"], job["report"]["counts"]["create"]) == ("done", created_count), job
    client.sync("/")
    data_by_path = {path: client.get(path)[0] for path in ("/app", "/app/a", "/app/b", "/app/b/c", "/other")}
    assert data_by_path == {"/app": b"1", "/app/a": None, "/app/b": b"", "/app/b/c": b"4", "/other": b"2"}


@pytest.mark.thorough
def test_acknowledged_writes_are_immediately_readable(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    client.create("/app")
    for number in range(20):
        client.create(f"/app/{number:02}", b"theirs")
        file = tmp_path / "export"
        api.download("/app", file)
        assert len(file.read_bytes().splitlines()) == number + 4, f"the export must include the new znode {number}"
    for number in range(20, 40):
        response = api.post("/api/znodes", {"path": f"/app/{number}", "data": {"encoding": "text", "value": "mine"}})[1]
        assert response.get("result") == "ok", response
        assert api.get("/api/subtree", path="/app")["znodes"] == number + 2


def test_longest_allowed_path_can_be_created_read_and_deleted(api: SignedInUser, client: KazooClient) -> None:
    path = "/" + "a" * 15_997
    assert api.post("/api/znodes", {"path": path})[1].get("result") == "ok"
    assert api.get("/api/znodes", path=path)["exists"]
    assert api.wait_for_job(start_delete(api, path))["state"] == "done"
    assert client.exists(path) is None
    assert api.post("/api/znodes", {"path": f"{path}a"})[1]["problem"]["code"] == "bad-path"


@pytest.mark.thorough
def test_recursive_delete_handles_concurrent_creates(api: SignedInUser, client: KazooClient) -> None:
    create_tree(client, "/app", 2_000)
    wait_for_mirror(api, "/app", 2_000)
    stop = threading.Event()
    created: list[str] = []

    def create() -> None:
        while not stop.is_set() and len(created) < 300:
            try:
                created.append(client.create(f"/app/d{len(created) % 10:02}/new{len(created)}"))
            except Exception:
                return  # The parent has been deleted.

    thread = threading.Thread(target=create)
    thread.start()
    job = api.wait_for_job(start_delete(api, "/app", include_changes=True))
    stop.set()
    thread.join()
    client.sync("/")
    assert job["state"] == "done", job
    assert client.exists("/app") is None, job
    assert job["done"] == 2_000 + len(created), "each deleted znode must be counted once"


def test_delete_reports_progress_when_canceled(api: SignedInUser, client: KazooClient) -> None:
    create_tree(client, "/app", 8_000)
    wait_for_mirror(api, "/app", 8_000)
    started = start_delete(api, "/app")
    api.post(f"/api/jobs/{started['job']['id']}/cancel")
    job = api.wait_for_job(started)
    remaining = count_znodes(client, "/app")
    assert (job["state"], job["done"]) == ("canceled", 8_000 - remaining), (job, remaining)
    assert job["total"] == 8_000
    wait_for_mirror(api, "/app", remaining)
    job = api.wait_for_job(start_delete(api, "/app"))
    assert (job["state"], job["done"]) == ("done", remaining), job


def test_copy_move_and_rename(api: SignedInUser, client: KazooClient) -> None:
    create_tree(client, "/app", 600)
    wait_for_mirror(api, "/app", 600)
    before = read_subtree(client, "/app")
    copied = api.apply("/api/jobs/copy", {"path": "/app", "to": "/copy"})
    assert (copied["state"], copied["done"]) == ("done", 600), copied
    assert read_subtree(client, "/copy") == before, copied
    wait_for_mirror(api, "/copy", 600)
    move = {"path": "/copy", "to": "/moved", "confirm": "/copy"}
    moved = api.apply("/api/jobs/move", move)
    assert (moved["state"], moved["done"]) == ("done", 1_200), moved
    assert read_subtree(client, "/moved") == before, moved
    assert client.exists("/copy") is None
    wait_for_mirror(api, "/moved/d00", 60)
    move = {"path": "/moved/d00", "to": "/moved/renamed", "confirm": "/moved/d00"}
    renamed = api.apply("/api/jobs/move", move)
    assert renamed["state"] == "done", renamed
    assert "one transaction" in renamed["message"], renamed
    transactions = {client.exists(f"/moved/renamed/{name}").czxid for name in client.get_children("/moved/renamed")}
    assert len(transactions) == 1


@pytest.mark.thorough
def test_move_leaves_skipped_znodes_at_the_source(api: SignedInUser, client: KazooClient) -> None:
    for path, data in {"/app/db/host": b"db1", "/app/db/port": b"1", "/app/x": b"", "/there/db/host": b"other"}.items():
        client.create(path, data, makepath=True)
    client.create("/app/live", ephemeral=True)
    wait_for_mirror(api, "/app", 6)
    move = {"path": "/app", "to": "/there", "confirm": "/app", "existing": "skip"}
    job = api.apply("/api/jobs/move", move)
    assert job["state"] == "done", job
    assert nonzero_counts(job["report"]) == {"create": 2, "delete": 2, "same": 2, "skip": 1, "different": 1}, job
    assert sorted(read_subtree(client, "/app")) == ["", "/db", "/db/host", "/live"]
    assert client.get("/app/db/host")[0] == b"db1"
    assert client.get("/there/db/host")[0] == b"other"
    assert client.get("/there/db/port")[0] == b"1"
    assert client.exists("/there/live") is None


@pytest.mark.thorough
def test_canceled_import_can_be_resumed(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    create_tree(client, "/app", 1_500)
    wait_for_mirror(api, "/app", 1_500)
    file = tmp_path / "export"
    api.download("/app", file)
    started = api.start_approved("/api/jobs/import", file, path="/again")
    for job in api.poll_job(started["job"]["id"]):
        if job["done"]:
            api.post(f"/api/jobs/{job['id']}/cancel")
    created_count = count_znodes(client, "/again")
    assert job["state"] in ("canceled", "done"), job
    assert numbers_in(job["message"])[:2] == [created_count, 1_500], job
    wait_for_mirror(api, "/again", created_count)
    retry = api.apply("/api/jobs/import", file, path="/again")
    assert retry["state"] == "done"
    assert retry["report"]["counts"] == {
        "create": 1_500 - created_count,
        "overwrite": 0,
        "same": created_count,
        "skip": 0,
        "conflict": 0,
    }
    assert read_subtree(client, "/again") == read_subtree(client, "/app")


@pytest.mark.thorough
def test_import_of_truncated_file_fails_without_changes(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    create_tree(client, "/app", 100)
    wait_for_mirror(api, "/app", 100)
    file = tmp_path / "export"
    api.download("/app", file)
    file.write_bytes(file.read_bytes()[:-200])
    job = api.apply("/api/jobs/import", file, path="/new")
    assert (job["state"], job["problem"]["code"]) == ("failed", "bad-request")
    assert "Line 1" in job["problem"]["message"]
    client.sync("/")
    assert client.exists("/new") is None


def test_recursive_acl_change_reports_denied_znodes(api: SignedInUser, client: KazooClient) -> None:
    create_tree(client, "/app", 300)
    client.create("/app/fixed", acl=READ_ONLY_ACL)
    wait_for_mirror(api, "/app", 301)
    entry = {"scheme": "digest", "user": "bob", "password": "secret", "perms": "rw"}
    job = api.apply("/api/jobs/acl", {"path": "/app", "confirm": "/app", "acl": [entry], "mode": "add"})
    assert job["state"] == "failed"
    assert job["problem"]["code"] == "acl-denied"
    assert nonzero_counts(job["report"]) == {"overwrite": 300, "refused": 1}
    assert job["report"]["differences"][:1] == [{"path": "fixed", "status": "refused", "differs": ["acl-denied"]}]
    schemes = [acl.id.scheme for acl in client.get_acls("/app/d00/n00000")[0]]
    assert schemes == ["world", "digest"]
    assert "secret" not in json.dumps(job)


@pytest.mark.thorough
def test_bridge_crash_during_delete_reports_unknown_outcome(
    stack: Stack, api: SignedInUser, client: KazooClient
) -> None:
    create_tree(client, "/app", 10_000)
    wait_for_mirror(api, "/app", 10_000)
    done_at_last_kill = 0
    started = start_delete(api, "/app")
    for job in api.poll_job(started["job"]["id"]):
        # The job survives a crash during a read, so continue until one interrupts a write.
        if job["state"] == "running" and job["done"] > done_at_last_kill:
            done_at_last_kill = job["done"]
            stack.process("bridge").kill()
            stack.process("bridge").wait()
            stack.launch_bridge()
    remaining = count_znodes(client, "/app")
    assert job["state"] == "unknown", job
    assert job["problem"]["code"] == "unknown", job
    assert numbers_in(job["message"])[-1] == remaining, (job, remaining)
    deleted_count = 10_000 - remaining
    assert job["done"] <= deleted_count <= job["done"] + 500, "the reported count must be at most one batch behind"
    retry = api.wait_for_job(start_delete(api, "/app"))
    assert retry["state"] == "done"
    assert retry["done"] == remaining


@pytest.mark.thorough
def test_slow_export_download_uses_bounded_memory(stack: Stack, api: SignedInUser, client: KazooClient) -> None:
    client.create("/app")
    for number in range(60):
        client.create(f"/app/{number:02}", b"\xff" * 1_000_000)
    wait_for_mirror(api, "/app", 61)
    process = psutil.Process(stack.process("web").pid)
    before = process.memory_info().rss
    credentials = f"Cookie: {api.cookie}\r\nX-CSRFToken: {api.csrf}"
    with socket.socket() as reader:
        reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
        reader.connect(("127.0.0.1", stack.port))
        host = f"Host: 127.0.0.1:{stack.port}\r\n{credentials}\r\nConnection: close\r\n\r\n"
        reader.sendall(f"GET /api/export?path=%2Fapp HTTP/1.1\r\n{host}".encode())
        assert reader.recv(1_000).startswith(b"HTTP/1.1 200")
        time.sleep(2)  # Without backpressure, the server would buffer the whole export in this time.
        growth_bytes = process.memory_info().rss - before
        assert growth_bytes < 30_000_000, f"the 80 MB response must not be buffered: memory grew by {growth_bytes:,} B"
        received = bytearray()
        while chunk := reader.recv(1 << 16):
            received += chunk
    assert b'"end":true,"znodes":61' in received[-200:]
    assert len(received) > 80_000_000


@pytest.mark.thorough
def test_newly_unreadable_znode_is_not_exported_copied_or_moved(
    api: SignedInUser, client: KazooClient, tmp_path: Path
) -> None:
    """An ACL change triggers no watch, so the bridge still has a copy of the data that it must not reveal."""
    client.add_auth("digest", BOB_CREDENTIALS)
    client.create("/app/pw", b"s3cret", makepath=True)
    client.create("/app/other", b"for all")
    wait_for_mirror(api, "/app", 3)
    client.set_acls("/app/pw", BOB_ONLY_ACL)
    file = tmp_path / "export"
    api.download("/app", file)
    header, *_, end = map(json.loads, file.read_bytes().splitlines())
    assert b"s3cret" not in file.read_bytes()
    assert header["partial"]
    assert end["omitted_count"] == 1
    copied = api.apply("/api/jobs/copy", {"path": "/app", "to": "/copy"})
    assert "1 znode is skipped (1 unreadable)" in copied["message"], copied
    moved = api.apply("/api/jobs/move", {"path": "/app", "to": "/moved", "confirm": "/app"})
    assert "1 unreadable" in moved["message"], moved
    client.sync("/")
    assert client.get("/app/pw")[0] == b"s3cret"
    assert client.get_acls("/app/pw")[0] == BOB_ONLY_ACL
    assert client.get_children("/copy") == client.get_children("/moved") == ["other"]
    diff = api.run_job("/api/jobs/diff", {"left": "/app", "right": "/app"})
    assert diff["report"]["counts"]["unreadable"] == 1, diff
    assert "1 znode is unreadable" in diff["message"], diff


@pytest.mark.thorough
def test_unlistable_znodes_are_reported(api: SignedInUser, client: KazooClient, tmp_path: Path) -> None:
    client.add_auth("digest", BOB_CREDENTIALS)
    client.create("/app/mid/open", b"for all", makepath=True)
    client.create("/app/mid/hers", b"x")
    wait_for_mirror(api, "/app", 4)
    client.set_acls("/app/mid", BOB_ONLY_ACL)
    client.create("/app/mid/new", b"x", acl=BOB_ONLY_ACL)
    summary = api.get("/api/subtree", path="/app")
    assert (summary["unreadable"], summary["unlisted"]) == (1, 3), summary
    rejected = api.wait_for_job(start_delete(api, "/app"))
    assert rejected["problem"]["code"] == "acl-denied", rejected
    assert "list 3 znodes" in rejected["problem"]["message"], rejected
    assert len(client.get_children("/app/mid")) == 3, "the rejected job must not delete anything"
    file = tmp_path / "export"
    api.download("/app", file)
    header, *lines, end = map(json.loads, file.read_bytes().splitlines())
    assert header["partial"], lines
    assert end["omitted_count"] == 4, lines
    assert lines[1]["unlisted"] == 3, lines
    client.delete("/app/mid/new")
    denied = api.wait_for_job(start_delete(api, "/app"))
    assert denied["problem"]["code"] == "acl-denied", denied
    assert "as fast as" not in denied["problem"]["message"], denied
    client.set_acls("/app/mid", [*BOB_ONLY_ACL, ACL(Permissions.DELETE, Id("world", "anyone"))])
    # The DELETE permission alone is not enough, because the bridge forgets the children that it can no longer list.
    denied = api.wait_for_job(start_delete(api, "/app"))
    assert denied["problem"]["code"] == "acl-denied", denied
    assert sorted(client.get_children("/app/mid")) == ["hers", "open"]


def test_counter_reset_warning_predicts_the_next_sequence_number(client: KazooClient, api: SignedInUser) -> None:
    paths = [client.create("/queue/e-", sequence=True, makepath=True) for _ in range(10)]
    for path in paths[:7]:
        client.delete(path)
    move = {"path": "/queue", "to": "/moved", "confirm": "/queue", "counters": "keep"}
    job = api.apply("/api/jobs/move", move)
    assert job["report"]["counter_resets"] == [{"path": "/moved", "next": 3, "highest": 9, "breaks_order": True}]
    assert client.create("/moved/e-", sequence=True) == "/moved/e-0000000003"
    # There is no warning if the destination exists and its counter is already high enough.
    for _ in range(7):
        client.delete(client.create("/ahead/e-", sequence=True, makepath=True))
    job = api.apply("/api/jobs/copy", {"path": "/moved", "to": "/ahead", "counters": "keep"})
    assert job["state"] == "done"
    assert "counter_resets" not in job["report"]
