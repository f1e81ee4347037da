"""``zooscope jobs undo`` and ``restore --session`` with real servers. tests/long/undo adds running clients."""

from collections.abc import Iterator
from typing import Any

import pytest
from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from tests.support.cli import Client
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import take_iso_time, wait_for
from tests.support.queues import add_item, advance_counter
from tests.support.recorded_acls import read_subtree
from tests.support.zooscope import Zooscope

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough]

LOCAL_ONLY = [make_acl("ip", "127.0.0.1", all=True)]

with_stream = pytest.mark.parametrize("site", ["plain"], indirect=True)


@pytest.fixture(scope="module", params=["", "plain"], ids=["watches", "stream"])
def site(
    request: pytest.FixtureRequest, shared_ensemble: RunningEnsemble, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Client]:
    options = ("--zookeeper", shared_ensemble.hosts, "--allow-changes")
    with Zooscope(tmp_path_factory.mktemp("home"), *options, ZOOSCOPE_LEARNER=request.param) as zooscope:
        zooscope.cli.wait_until_recording()
        with shared_ensemble.client() as client:

            def has_sessions() -> bool:
                path = client.create("/ready-", sequence=True)
                return any(change["session"] for change in zooscope.cli.json(f"history {path}"))

            if request.param:
                wait_for("the stream is connected", has_sessions)
        yield zooscope.cli


@pytest.fixture
def cli(site: Client, ensemble: RunningEnsemble) -> Client:
    return site


def write(client: KazooClient, values: dict[str, bytes | None]) -> None:
    for path, data in values.items():
        if client.exists(path):
            client.set(path, data)
        else:
            client.create(path, data, makepath=True)


def read_values(client: KazooClient, root: str) -> dict[str, bytes | None]:
    return {path: data for path, (data, *_) in read_subtree(client, root).items() if path != root}


def list_marked(job: Any) -> set[str]:
    return {row["path"] for row in job["report"]["differences"] if row.get("changed_since")}


def test_undo_takes_back_its_job_and_keeps_later_work(cli: Client, client: KazooClient) -> None:
    write(client, {f"/prod/{name}": b"old" for name in ("a", "fixed", "gone", "other")} | {"/prod/null": None})
    for number in range(15):  # A restore would leave this znode out, as one that changes often.
        client.set("/prod/a", b"%d" % number)
    new_names = ("a", "fixed", "null", "new", "parent", "parent/own")
    write(client, {f"/staging/{name}": b"job" for name in new_names} | {"/staging/other": b"old"})
    job = cli.json("cp /staging /prod --delete --yes")
    write(client, {"/prod/fixed": b"hotfix", "/prod/other": b"later", "/prod/parent/child": b"later"})

    undo = cli.json(f"jobs undo {job['id']} --yes", 2)
    assert list_marked(undo) == {"fixed", "parent"}
    (row,) = (row for row in undo["report"]["differences"] if row["path"] == "fixed")
    assert abs(row["changed_at"] - client.exists("/prod/fixed").mtime) < 60_000
    assert read_values(client, "/prod") == {
        "/prod/a": b"14",
        "/prod/fixed": b"hotfix",
        "/prod/gone": b"old",
        "/prod/null": None,
        "/prod/other": b"later",
        "/prod/parent": b"job",
        "/prod/parent/child": b"later",
    }
    cli.text(f"jobs undo {job['id']} --include-changed /prod/typo --yes", 2)
    cli.text(f"jobs undo {job['id']} --exclude /prod/fixed --exclude /prod/parent --yes")
    cli.text(f"jobs undo {job['id']} --include-changed /prod/fixed --yes", 2)
    assert read_values(client, "/prod")["/prod/fixed"] == b"old"


def test_marked_row_names_the_user_who_has_changed_it(cli: Client, client: KazooClient) -> None:
    write(client, {"/prod/a": b"old", "/staging/a": b"job"})
    job = cli.json("cp /staging /prod --delete --yes")
    cli.text("set /prod/a hotfix --yes")
    (row,) = cli.json(f"jobs undo {job['id']} --yes", 2)["report"]["differences"][:1]
    assert (row["path"], row["changed_by"]) == ("a", job["user"])


def test_promotions_are_undone_in_reverse_order(cli: Client, client: KazooClient) -> None:
    releases = {
        "/prod": {"value": b"0", "acl": b"0", "dropped": b"0", "removed": b"0"},
        "/v1": {"value": b"1", "acl": b"1", "removed": b"1", "dir": b"1", "brief": b"1", "brief/leaf": b"1"},
        "/v2": {"value": b"2", "acl": b"2", "dropped": b"2", "dir": b"1", "dir/leaf": b"2"},
    }
    for root, values in releases.items():
        write(client, {f"{root}/{name}": value for name, value in values.items()})
    client.set_acls("/v2/acl", LOCAL_ONLY)
    original = read_subtree(client, "/prod")
    jobs = [cli.json(f"cp {root} /prod --delete --clients-stopped --yes") for root in ("/v1", "/v2")]
    for job in reversed(jobs):
        assert list_marked(cli.json(f"jobs undo {job['id']} --yes")) == set()
    assert read_subtree(client, "/prod") == original


def test_undo_of_a_copy_deletes_the_parents_that_it_created(cli: Client, client: KazooClient) -> None:
    write(client, {"/a/b": b"value"})
    client.set_acls("/a", LOCAL_ONLY)
    cli.text(f"jobs undo {cli.json('cp /a /x/y/a --yes')['id']} --yes")
    client.sync("/")
    assert not client.exists("/x")


def test_second_undo_does_not_bring_back_what_a_consumer_has_taken(cli: Client, client: KazooClient) -> None:
    write(client, {"/jobs/taken": b"1", "/jobs/waiting": b"2"})
    undo = f"jobs undo {cli.json('rm -r /jobs --yes')['id']} --yes"
    assert list_marked(cli.json(undo)) == set()
    cli.text("ls /jobs")  # A watch can miss a znode that is gone at once.
    client.delete("/jobs/taken")
    assert list_marked(cli.json(undo, 2)) == {"taken"}
    assert read_values(client, "/jobs") == {"/jobs/waiting": b"2"}


def test_undo_of_an_acl_change_lets_the_readers_back_in(cli: Client, client: KazooClient) -> None:
    write(client, {"/app/dir/a": b"1", "/app/dir/fixed": b"2", "/app/gone": b"3"})
    client.set_acls("/app/dir/a", LOCAL_ONLY)
    original = read_subtree(client, "/app")
    job = cli.json("acl set -r /app world:anyone:cdwa --yes")
    client.delete("/app/gone")
    client.set_acls("/app/dir/fixed", LOCAL_ONLY)
    assert list_marked(cli.json(f"jobs undo {job['id']} --include-changed /app/gone --yes", 2)) == {"dir/fixed"}
    del original["/app/gone"]
    assert read_subtree(client, "/app") == original | {"/app/dir/fixed": (b"2", LOCAL_ONLY)}


def test_undo_of_an_acl_change_needs_no_answer(cli: Client, client: KazooClient) -> None:
    write(client, {"/app/a": b"1", "/app/b": b"2"})
    original = read_subtree(client, "/app")
    job = cli.json("acl set -r /app ip:127.0.0.1:cdrwa --yes")
    cli.text(f"jobs undo {job['id']} --yes")
    assert read_subtree(client, "/app") == original
    assert client.get_acls("/app/a")[0] == OPEN_ACL_UNSAFE


@pytest.mark.parametrize("option", ["", "--include-changes"])
def test_undo_of_a_deletion_knows_the_counter_of_a_queue(cli: Client, client: KazooClient, option: str) -> None:
    advance_counter(client, "/q", 47)
    add_item(client, "/q", b"item")
    client.create("/q/backup-1767225600")
    original = read_subtree(client, "/q")
    cli.text(f"jobs undo {cli.json(f'rm -r /q {option} --yes')['id']} --yes")
    assert (read_subtree(client, "/q"), add_item(client, "/q")) == (original, 48)


def test_undo_is_incomplete_if_somebody_has_deleted_a_parent(cli: Client, client: KazooClient) -> None:
    write(client, {"/app/dir/x": b"1"})
    job = cli.json("rm /app --depth 2 --name x --yes")
    client.delete("/app/dir")
    assert b"incomplete" in cli.run(f"jobs undo {job['id']} --yes").stderr


@with_stream
def test_undo_of_a_session_brings_back_its_own_parent_for_a_foreign_child(
    cli: Client, client: KazooClient, ensemble: RunningEnsemble
) -> None:
    client.create("/app")
    moment = take_iso_time()
    with ensemble.client() as script:
        write(script, {"/app/dir/sub": b"parent", "/app/scratch/own": b""})
        client.create("/app/dir/sub/x", b"theirs")
        script.sync("/app")
        for path in ("/app/dir", "/app/scratch"):
            script.delete(path, recursive=True)
        cli.text(f"restore /app --at {moment} --session {hex(script.client_id[0])} --delete --yes")
    assert read_values(client, "/app") == {"/app/dir": b"", "/app/dir/sub": b"parent", "/app/dir/sub/x": b"theirs"}


def test_move_has_no_undo(cli: Client, client: KazooClient) -> None:
    client.create("/a")
    assert b"cannot be undone" in cli.run(f"jobs undo {cli.json('mv /a /b --yes')['id']} --yes").stderr


@with_stream
def test_undo_of_a_session_brings_back_only_what_it_deleted(
    cli: Client, client: KazooClient, ensemble: RunningEnsemble
) -> None:
    write(client, {"/app/config": b"good", "/app/shared": b"good", "/app/fixed": b"good", "/app/q": b""})
    for number in range(3):
        add_item(client, "/app/q", b"%d" % number)
    moment = take_iso_time()
    with ensemble.client() as script:
        session = hex(script.client_id[0])
        script.delete("/app/q/e-0000000001")
        client.delete("/app/q/e-0000000000")  # A consumer.
        add_item(client, "/app/q", b"3")
        script.sync("/app")
        for path in ("/app/q/e-0000000002", "/app/q/e-0000000003"):
            script.delete(path)
        write(script, {"/app/config": b"bad", "/app/shared": b"bad", "/app/junk": b"bad"})
        write(script, {"/app/fixed": b"bad", "/app/adopted": b"bad"})
        client.sync("/app")
        write(client, dict.fromkeys(("/app/shared", "/app/fixed", "/app/adopted"), b"colleague"))
        write(script, {"/app/shared": b"worse", "/app/adopted": b"worse"})
        script.create("/app/lock", ephemeral=True)

        whole = cli.json(f"restore /app --at {moment} --existing skip --dry-run")["report"]
        assert [row["path"] for row in whole["differences"] if row["status"] == "not-restored"] == ["q/e-0000000003"]
        rows = cli.json(f"restore /app --at {moment} --session {session} --delete --yes", 2)["report"]["differences"]
        marked = {row["path"]: row["changed_by"] for row in rows if row.get("changed_since")}
        assert marked == {"fixed": f"session {hex(client.client_id[0])}"}
        assert client.exists("/app/lock")
        assert read_values(client, "/app") == {
            "/app/config": b"good",
            "/app/q": b"",
            **dict.fromkeys(("/app/shared", "/app/fixed", "/app/adopted"), b"colleague"),
            **{f"/app/q/e-{number:010}": b"%d" % number for number in (1, 2, 3)},
        }


@with_stream
def test_burst_proposes_only_a_session_that_made_all_of_it(
    cli: Client, client: KazooClient, ensemble: RunningEnsemble
) -> None:
    write(client, {f"/{root}/{name}": b"good" for root in ("one", "two", "own") for name in "ab"})
    moment = take_iso_time()
    with ensemble.client() as script:
        write(script, {"/one/a": b"bad", "/one/b": b"bad", "/two/a": b"bad"})
        write(client, {"/two/b": b"other"})
        cli.text("set /own/a bad --yes")
        latest = [cli.json(f"restore /{root} --dry-run", 2)["report"]["bursts"][0] for root in ("one", "two", "own")]
        assert [burst.get("session") for burst in latest] == [hex(script.client_id[0]), None, None]
    own_session = cli.json("history /own/a")[-1]["session"]
    assert b"Zooscope's own session" in cli.run(f"restore /own --at {moment} --session {own_session} --yes").stderr


def test_script_must_decide_about_a_busy_counter(cli: Client, client: KazooClient) -> None:
    def count(start: int) -> None:
        for number in range(start, start + 15):
            write(client, {"/busy/counter": b"%d" % number})

    write(client, {"/busy/config": b"good"})
    count(0)
    wait_for("the counter is recorded", lambda: cli.run("get /busy/counter --at 0s").stdout == b"14")
    restore = f"restore /busy --at {take_iso_time()} --existing overwrite --yes"
    write(client, {"/busy/config": b"bad"})
    for start in range(100, 250, 15):  # Without the stream, rapid writes are recorded as one.
        count(start)
        cli.text("get /busy/counter")
    result = cli.run(restore)
    assert (result.returncode, b"--include-frequent" in result.stderr) == (2, True)
    cli.text(f"{restore} --exclude-frequent")
    assert read_values(client, "/busy") == {"/busy/config": b"good", "/busy/counter": b"249"}
    cli.text(f"{restore} --include-frequent")
    assert read_values(client, "/busy")["/busy/counter"] == b"14"


@with_stream
def test_history_leaves_out_routine_changes_and_filters_by_author(cli: Client, client: KazooClient) -> None:
    write(client, {"/seen/config": b"1", "/seen/beat": b"", "/seen/q": b""})
    for number in range(12):
        client.set("/seen/beat", b"%d" % number)
        add_item(client, "/seen/q")
        client.delete(client.create("/seen/lock-", ephemeral=True, sequence=True))
    cli.text("set /seen/config 2 --yes")
    changes = cli.json("history /seen -r --no-routine --kind data")
    (change,) = (change for change in changes if change["kind"] != "gap")
    assert change["path"] == "/seen/config"
    paths = {each["path"] for each in cli.json("history /seen -r --no-routine")}
    assert paths == {"", "/seen", "/seen/config", "/seen/beat", "/seen/q"}
    for author in (change["author"], change["session"]):
        assert [each["id"] for each in cli.json(f"history /seen -r --author {author}") if each["path"]] == [
            change["id"]
        ]


def test_copy_is_recorded_with_its_acls_and_large_values(cli: Client, client: KazooClient) -> None:
    acl = [*OPEN_ACL_UNSAFE, make_digest_acl("bob", "secret", read=True)]
    client.create("/original/private", bytes(range(256)) * 1_000, acl, makepath=True)
    cli.text("cp /original /copy --yes")
    cli.text("rm -r /copy --skip-acl-recording --yes")
    cli.text("restore /copy --yes")
    assert client.get_acls("/copy/private")[0] == acl
    assert client.get("/copy/private")[0] == client.get("/original/private")[0]
