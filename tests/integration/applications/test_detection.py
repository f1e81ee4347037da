"""Systems on a real ensemble, each process a session of its own: who takes part, and who leads after a failover."""

from __future__ import annotations

import asyncio
import contextlib
import gzip
import json
import re
import time
from collections.abc import Iterator

import pytest
from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE

from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, TIMEOUT_SCALE, RunningEnsemble
from tests.support.stack import LiveClient, Stack


@pytest.fixture
def people(ensemble: RunningEnsemble) -> Iterator[list[KazooClient]]:
    found = [KazooClient(ensemble.hosts, timeout=10) for _ in range(2)]
    with contextlib.ExitStack() as ending:
        for client in found:
            client.start(30)
            ending.callback(client.close)
            ending.callback(client.stop)
        yield found


def told(page: LiveClient) -> dict[str, str]:
    """Each group in a line: its layout and its members, with a star before who leads."""
    groups = page.values.get("groups", {}).get("groups", {})
    return {path: " ".join([group["layout"], *sorted(names(group))]) for path, group in groups.items()}


def names(group: dict[str, object]) -> list[str]:
    members = group["members"]
    assert isinstance(members, list)
    return [f"{'*' * (one['session'] == group.get('leader_session'))}{one.get('label')}" for one in members]


@pytest.mark.thorough
async def test_kazoos_recipes_are_told_as_it_lays_them_out(
    stack: Stack, ensemble: RunningEnsemble, people: list[KazooClient]
) -> None:
    ann, bob = people

    def take_part() -> None:
        for client, name in ((ann, "ann"), (bob, "bob")):
            client.Party("/party", name).join()
            client.ShallowParty("/shallow", name).join()
            client.Semaphore("/semaphore", name, max_leases=2).acquire()
            client.ReadLock("/readers", name).acquire()
            client.create("/plain/w-", name.encode(), ephemeral=True, sequence=True, makepath=True)
        ann.Lock("/lock", "ann").acquire()

    await asyncio.to_thread(take_part)
    waits = asyncio.create_task(asyncio.to_thread(bob.Lock("/lock", "bob").acquire))
    expected = {
        "/party": "kazoo Party ann bob",
        "/shallow": "kazoo ShallowParty ann bob",
        "/semaphore": "kazoo Semaphore ann bob",
        "/readers": "kazoo Lock or Election ann bob",
        "/plain": " ann bob",
        "/lock": "kazoo Lock or Election *ann bob",
    }
    async with LiveClient(stack, "groups") as page:
        await page.until("all is told", lambda: expected.items() <= told(page).items())
        await asyncio.to_thread(ann.stop)
        assert await waits
        await page.until("bob holds it", lambda: told(page)["/lock"] == "kazoo Lock or Election *bob")


@pytest.mark.thorough
async def test_a_leader_under_the_same_path_is_another_one(
    stack: Stack, ensemble: RunningEnsemble, people: list[KazooClient]
) -> None:
    """HBase's standby takes over: it makes the master's znode anew, and deletes its own."""
    ann, bob = people
    backup = "/hbase/backup-masters/bob,16000,1797639612040"

    def begin() -> None:
        ann.create("/hbase/master", b"", ephemeral=True, makepath=True)
        ann.create("/hbase/rs/ann,16020,1797639612041", b"", ephemeral=True, makepath=True)
        bob.create(backup, b"", ephemeral=True, makepath=True)

    def take_over() -> None:
        ann.stop()
        bob.create("/hbase/master", b"", ephemeral=True)
        bob.delete(backup)

    await asyncio.to_thread(begin)
    async with LiveClient(stack, "diagram", "groups") as page:

        def leader() -> str:
            stage = page.values.get("diagram", {})
            return str(stage.get("nodes", {}).get(stage.get("leader"), {}).get("session"))

        await page.until("ann leads", lambda: leader() == f"{ann.client_id[0]:#x}" if ann.client_id else False)
        await asyncio.to_thread(take_over)
        await page.until("bob leads", lambda: leader() == f"{bob.client_id[0]:#x}")
        states = {node["session"]: node["state"] for node in page.values["diagram"]["nodes"].values()}
        assert sorted(states.values()) == ["alive", "dead"], "bob is who he was"


@pytest.mark.thorough
async def test_data_that_a_system_needs_are_read_whole(
    stack: Stack, ensemble: RunningEnsemble, people: list[KazooClient]
) -> None:
    """The bridge keeps the first 1,024 bytes of each znode; Solr's state of a collection has more."""
    ann, _ = people
    path = "/solr/collections/products/state.json"

    def state(of_the_last: str) -> bytes:
        states = ["active"] * 40 + [of_the_last]
        found = {f"core_node{n}": {"node_name": "ann:8983_solr", "state": one} for n, one in enumerate(states)}
        found["core_node0"]["leader"] = "true"
        return json.dumps({"products": {"shards": {"shard1": {"replicas": found}}}}).encode()

    def begin() -> None:
        ann.create("/solr/live_nodes/ann:8983_solr", b"", ephemeral=True, makepath=True)
        ann.create("/solr/overseer_elect/leader", b"{}", ephemeral=True, makepath=True)
        ann.create(path, state("active"), makepath=True)

    def says(page: LiveClient) -> str:
        return str(page.values.get("groups", {}).get("groups", {}).get("/solr", {}).get("message"))

    await asyncio.to_thread(begin)
    async with LiveClient(stack, "groups") as page:
        well = "ann is the overseer. All 41 replicas are active."
        await page.until("all are active", lambda: says(page) == well)
        await asyncio.to_thread(ann.set, path, state("down"))
        down = "ann is the overseer. 1 replica is not active, though its node is live."
        await page.until("one is not", lambda: says(page) == down)


async def test_a_failover_is_told_in_the_words_of_the_system(
    stack: Stack, ensemble: RunningEnsemble, people: list[KazooClient]
) -> None:
    """Patroni's: the session of the primary ends, and a replica takes the leader's znode."""
    ann, bob = people
    db = "/service/orders-db"

    def begin() -> None:
        ann.create(f"{db}/initialize", b"7", makepath=True)
        for client, name in ((ann, b"pg1"), (bob, b"pg2")):
            client.create(f"{db}/members/{name.decode()}", b'{"state":"running"}', ephemeral=True, makepath=True)
        ann.create(f"{db}/leader", b"pg1", ephemeral=True)

    await asyncio.to_thread(begin)
    async with LiveClient(stack, "groups", "summary", "sessions") as page:

        def led() -> list[str]:
            return [one["leader"] for one in page.values.get("groups", {}).get("leader_history", {}).get(db, [])]

        def story() -> str:
            told = page.values["summary"]
            return "".join(part["text"] for part in told["entries"][told["order"][-1]]["parts"])

        def is_settled() -> bool:
            entries = page.values.get("summary", {}).get("entries", {}).values()
            return "orders-db" in str(entries) and not any(entry.get("open") for entry in entries)

        await page.until("pg1 leads", lambda: led()[-1:] == ["pg1"])
        # An open entry about the members joining would absorb the failover.
        await page.until("the summary has settled", is_settled)
        await asyncio.to_thread(ann.stop)
        await page.until("nobody leads", lambda: led()[-2:] == ["pg1", ""])
        await asyncio.to_thread(bob.create, f"{db}/leader", b"pg2", ephemeral=True)
        await page.until("pg2 leads", lambda: led()[-3:] == ["pg1", "", "pg2"])
        told = r"(pg1's session ended|pg1 closed its session) 1 and pg2 became the primary of orders-db .+ later 2\."
        told += r"( The election took .+ If the previous leader crashed, .+)?"  # Only if no server lists sessions.
        await page.until("the story tells it", lambda: re.fullmatch(told, story()))
        (away,) = page.values["groups"]["groups"][db]["missing"]
        assert away["name"] == "pg1" and away["since"]

        def names() -> set[str]:
            return {one.get("name") for one in page.values["sessions"]["sessions"].values()}

        await page.until("the list of sessions calls it so, too", lambda: "pg2" in names())


@pytest.mark.thorough
async def test_compression_bombs_do_not_stall_the_bridge(stack: Stack, people: list[KazooClient]) -> None:
    """Some of the documents exceed the byte budget, and the others together exceed the time budget."""
    client, _ = people

    def plant() -> None:
        client.create("/k/brokers/ids", makepath=True)
        client.create("/k/controller_epoch")
        for number in range(300):
            lists = 320_000 if number < 30 else 150_000
            data = gzip.compress(b'{"a":[' + b"[]," * lists + b"[%d]]}" % number)
            client.create(f"/k/brokers/topics/t/partitions/{number}/state", data, makepath=True)

    async def create_election(page: LiveClient, path: str) -> None:
        await asyncio.to_thread(client.create, f"{path}/c_", ephemeral=True, sequence=True, makepath=True)
        await page.until("the election is listed", lambda: path in told(page))

    async def check_responsive(root: str) -> None:
        async with LiveClient(stack, "groups") as page:
            # The web process keeps the old value while the bridge starts, so wait for a new one before measuring.
            await create_election(page, f"{root}/first")
            started = time.monotonic()
            await create_election(page, f"{root}/second")
            assert time.monotonic() - started < 1.5 * TIMEOUT_SCALE
            assert page.values["groups"]["groups"]["/k"]["incomplete"]

    await asyncio.to_thread(plant)
    await check_responsive("/before-restart")
    stack.process("bridge").kill()
    await asyncio.to_thread(stack.process("bridge").wait)
    stack.launch_bridge()
    await check_responsive("/after-restart")


@pytest.mark.thorough
async def test_status_follows_the_acl_of_kafka_topics(stack: Stack, people: list[KazooClient]) -> None:
    client, _ = people
    client.add_auth("digest", BOB_CREDENTIALS)
    client.create("/acl/brokers/ids/1", b"{}", ephemeral=True, makepath=True)
    client.create("/acl/brokers/topics", acl=BOB_ONLY_ACL)
    client.create("/acl/controller", b"{}", ephemeral=True)

    async with LiveClient(stack, "groups", "children?path=/acl/brokers") as page:

        def has_state(state: str) -> bool:
            group = page.values.get("groups", {}).get("groups", {}).get("/acl", {})
            return bool(group.get("leader")) and group.get("state", "unknown") == state

        await page.until("the status is incomplete", lambda: has_state("unknown"))
        client.set_acls("/acl/brokers/topics", OPEN_ACL_UNSAFE)
        await page.until("the status is healthy", lambda: has_state("ok"))
        client.set_acls("/acl/brokers/topics", BOB_ONLY_ACL)
        await page.until("the status is incomplete again", lambda: has_state("unknown"))
