"""Application detection on a real ensemble, with one session per simulated process."""

import asyncio
import gzip
import json
import time
from collections.abc import Iterator

import pytest
from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE

from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble
from tests.support.live_client import LiveClient
from tests.support.stack import Stack
from tests.unit.zkbridge.features.applications.cases import load_layout


@pytest.fixture
def clients(ensemble: RunningEnsemble) -> Iterator[list[KazooClient]]:
    with ensemble.client(10) as first, ensemble.client(10) as second:
        yield [first, second]


def describe_groups(page: LiveClient) -> dict[str, str]:
    """Map each group's path to the name of the detected recipe or application, followed by the members' names.

    The leader's name is prefixed with '*'.
    """
    groups = page.values.get("groups", {}).get("groups", {})
    return {path: " ".join([group["layout"], *sorted(member_names(group))]) for path, group in groups.items()}


def member_names(group: dict[str, object]) -> list[str]:
    members = group["members"]
    assert isinstance(members, list)
    names = []
    for member in members:
        prefix = "*" if member["session"] == group.get("leader_session") else ""
        names.append(f"{prefix}{member.get('label')}")
    return names


@pytest.mark.thorough
async def test_kazoo_recipes_are_detected(stack: Stack, ensemble: RunningEnsemble, clients: list[KazooClient]) -> None:
    ann, bob = clients

    def join_recipes() -> None:
        for client, name in ((ann, "ann"), (bob, "bob")):
            client.Party("/party", name).join()
            client.ShallowParty("/shallow", name).join()
            client.Semaphore("/semaphore", name, max_leases=2).acquire()
            client.ReadLock("/readers", name).acquire()
            client.create("/plain/w-", name.encode(), ephemeral=True, sequence=True, makepath=True)
        ann.Lock("/lock", "ann").acquire()

    await asyncio.to_thread(join_recipes)
    lock = bob.Lock("/lock", "bob")
    expected = {
        "/party": "kazoo Party ann bob",
        "/shallow": "kazoo ShallowParty ann bob",
        "/semaphore": "kazoo Semaphore ann bob",
        "/readers": "kazoo Lock or Election ann bob",
        "/plain": " None None",  # The values of an unknown layout may be secrets, so they name no member.
        "/lock": "kazoo Lock or Election *ann bob",
    }
    async with stack.subscribe("groups") as page:
        acquire_task = asyncio.create_task(asyncio.to_thread(lock.acquire))
        try:
            await page.until("all recipes are detected", lambda: expected.items() <= describe_groups(page).items())
        finally:
            await asyncio.to_thread(ann.stop)  # Even after a failure, or the loop waits for bob's thread forever.
        assert await acquire_task
        await page.until("bob holds the lock", lambda: describe_groups(page)["/lock"] == "kazoo Lock or Election *bob")


@pytest.mark.thorough
async def test_new_owner_of_the_leader_znode_becomes_the_leader(
    stack: Stack, ensemble: RunningEnsemble, clients: list[KazooClient]
) -> None:
    """HBase's standby takes over by recreating the master znode and deleting its own backup-masters znode."""
    ann, bob = clients
    backup = "/hbase/backup-masters/bob,16000,1797639612040"

    def create_znodes() -> None:
        ann.create("/hbase/master", b"", ephemeral=True, makepath=True)
        ann.create("/hbase/rs/ann,16020,1797639612041", b"", ephemeral=True, makepath=True)
        ann.create("/hbase/hbaseid")
        bob.create(backup, b"", ephemeral=True, makepath=True)

    def take_over() -> None:
        ann.stop()
        bob.create("/hbase/master", b"", ephemeral=True)
        bob.delete(backup)

    await asyncio.to_thread(create_znodes)
    async with stack.subscribe("diagram", "groups") as page:

        def leader() -> str:
            diagram = page.values.get("diagram", {})
            return str(diagram.get("nodes", {}).get(diagram.get("leader"), {}).get("session"))

        await page.until("ann leads", lambda: leader() == f"{ann.client_id[0]:#x}" if ann.client_id else False)
        await asyncio.to_thread(take_over)
        await page.until("bob leads", lambda: leader() == f"{bob.client_id[0]:#x}")
        states = {node["session"]: node["state"] for node in page.values["diagram"]["nodes"].values()}
        assert sorted(states.values()) == ["alive", "dead"], "bob must appear only once in the diagram"


@pytest.mark.thorough
async def test_truncated_data_is_fetched_in_full(
    stack: Stack, ensemble: RunningEnsemble, clients: list[KazooClient]
) -> None:
    """The mirror stores only the first 1,024 bytes of each znode, but Solr's collection state is larger than that."""
    ann, _ = clients
    path = "/solr/collections/products/state.json"

    def state(last_replica_state: str) -> bytes:
        states = ["active"] * 40 + [last_replica_state]
        replicas = {
            f"core_node{n}": {"node_name": "ann:8983_solr", "state": replica_state}
            for n, replica_state in enumerate(states)
        }
        replicas["core_node0"]["leader"] = "true"
        return json.dumps({"products": {"shards": {"shard1": {"replicas": replicas}}}}).encode()

    def create_znodes() -> None:
        ann.create("/solr/live_nodes/ann:8983_solr", b"", ephemeral=True, makepath=True)
        ann.create("/solr/overseer_elect/leader", b"{}", ephemeral=True, makepath=True)
        ann.create(path, state("active"), makepath=True)

    def get_message(page: LiveClient) -> str:
        return str(page.values.get("groups", {}).get("groups", {}).get("/solr", {}).get("message"))

    await asyncio.to_thread(create_znodes)
    async with stack.subscribe("groups") as page:
        healthy = "ann is the overseer. All 41 replicas are active."
        await page.until("all replicas are active", lambda: get_message(page) == healthy)
        await asyncio.to_thread(ann.set, path, state("down"))
        down = "ann is the overseer. 1 replica of collection products is not active, though its node is live."
        await page.until("one replica is inactive", lambda: get_message(page) == down)


async def test_failover_is_described_in_the_terms_of_the_application(
    stack: Stack, ensemble: RunningEnsemble, clients: list[KazooClient]
) -> None:
    """In Patroni, the primary's session ends and a replica creates the leader znode."""
    ann, bob = clients
    db = "/service/orders-db"

    def create_znodes() -> None:
        ann.create(f"{db}/initialize", b"7", makepath=True)
        ann.create(f"{db}/config", b"{}")
        for client, name in ((ann, b"pg1"), (bob, b"pg2")):
            client.create(f"{db}/members/{name.decode()}", b'{"state":"running"}', ephemeral=True, makepath=True)
        ann.create(f"{db}/leader", b"pg1", ephemeral=True)

    await asyncio.to_thread(create_znodes)
    async with stack.subscribe("groups", "events", "sessions") as page:

        def leaders() -> list[str]:
            return [term["leader"] for term in page.values.get("groups", {}).get("leader_history", {}).get(db, [])]

        def latest_events() -> list[tuple[str, str]]:
            events = page.values["events"].get("events", [])
            return [(event["kind"], event.get("name")) for event in events if event.get("application") == db]

        await page.until("pg1 leads", lambda: leaders()[-1:] == ["pg1"])
        await asyncio.to_thread(ann.stop)
        await page.until("there is no leader", lambda: leaders()[-2:] == ["pg1", ""])
        await asyncio.to_thread(bob.create, f"{db}/leader", b"pg2", ephemeral=True)
        await page.until("pg2 leads", lambda: leaders()[-3:] == ["pg1", "", "pg2"])
        await page.until("the election is reported", lambda: ("application-leader-elected", "pg2") in latest_events())
        assert ("member-left", "pg1") in latest_events()
        (missing,) = page.values["groups"]["groups"][db]["missing_members"]
        assert missing["name"] == "pg1"
        assert missing["since"]

        def session_names() -> set[str]:
            return {row.get("name") for row in page.values["sessions"]["sessions"].values()}

        await page.until("the sessions topic uses the same name", lambda: "pg2" in session_names())


@pytest.mark.thorough
async def test_compression_bombs_do_not_stall_the_bridge(stack: Stack, clients: list[KazooClient]) -> None:
    """Some documents are too large to decode. Decoding all the others would exceed the CPU time budget."""
    client, _ = clients

    def create_bombs() -> None:
        client.create("/k/brokers/ids", makepath=True)
        client.create("/k/controller_epoch")
        for number in range(300):
            list_count = 320_000 if number < 30 else 150_000
            data = gzip.compress(b'{"a":[' + b"[]," * list_count + b"[%d]]}" % number)
            client.create(f"/k/brokers/topics/t/partitions/{number}/state", data, makepath=True)

    async def create_election(page: LiveClient, path: str) -> None:
        await asyncio.to_thread(client.create, f"{path}/c_", ephemeral=True, sequence=True, makepath=True)
        await page.until("the election is listed", lambda: path in describe_groups(page))

    async def check_responsive(root: str) -> None:
        async with stack.subscribe("groups") as page:
            # The web process serves stale groups while the bridge starts. Wait for an update before measuring.
            await create_election(page, f"{root}/first")
            started = time.monotonic()
            await create_election(page, f"{root}/second")
            assert time.monotonic() - started < 15, "hostile data must not stall the bridge"
            assert page.values["groups"]["groups"]["/k"]["incomplete"]

    await asyncio.to_thread(create_bombs)
    await check_responsive("/before-restart")
    stack.process("bridge").kill()
    await asyncio.to_thread(stack.process("bridge").wait)
    stack.launch_bridge()
    await check_responsive("/after-restart")


@pytest.mark.thorough
async def test_status_follows_the_acl_of_kafka_topics(stack: Stack, clients: list[KazooClient]) -> None:
    client, _ = clients
    client.add_auth("digest", BOB_CREDENTIALS)
    client.create("/acl/brokers/ids/1", b"{}", ephemeral=True, makepath=True)
    client.create("/acl/brokers/topics", acl=BOB_ONLY_ACL)
    for path in ("controller_epoch", "cluster/id", "config/changes"):
        client.ensure_path(f"/acl/{path}")
    client.create("/acl/controller", b"{}", ephemeral=True)

    async with stack.subscribe("groups", "children?path=/acl/brokers") as page:

        def has_state(state: str) -> bool:
            group = page.values.get("groups", {}).get("groups", {}).get("/acl", {})
            return bool(group.get("leader")) and group.get("state", "unknown") == state

        await page.until("the status is incomplete", lambda: has_state("unknown"))
        client.set_acls("/acl/brokers/topics", OPEN_ACL_UNSAFE)
        await page.until("there is no problem", lambda: has_state("detected"))
        client.set_acls("/acl/brokers/topics", BOB_ONLY_ACL)
        await page.until("the status is incomplete again", lambda: has_state("unknown"))


async def test_secured_hbase_is_critical_without_its_region_servers(stack: Stack, clients: list[KazooClient]) -> None:
    """Since 3.8.4, a server tells nothing but the name of an unreadable znode."""
    client, _ = clients
    client.add_auth("digest", BOB_CREDENTIALS)
    readable = [f"/hbase{name}" for name in ("", "/master", "/hbaseid", "/meta-region-server", "/rs", "/table")]
    for path, (owner, data) in load_layout("hbase/healthy", "").items():
        if path.startswith("/hbase"):
            client.create(path, data, None if path in readable else BOB_ONLY_ACL, ephemeral=bool(owner))

    async with stack.subscribe("groups") as page:

        def has_state(state: str) -> bool:
            group = page.values.get("groups", {}).get("groups", {}).get("/hbase", {})
            return bool(group.get("leader")) and group.get("state", "unknown") == state and not group.get("incomplete")

        await page.until("no problem is known", lambda: has_state("unknown"))
        servers = [f"/hbase/rs/{name}" for name in client.get_children("/hbase/rs")]
        for path in servers:
            client.delete(path)
        await page.until("there is no region server", lambda: has_state("critical"))
        for path in servers:
            client.create(path, acl=BOB_ONLY_ACL, ephemeral=True)
        await page.until("the region servers are back", lambda: has_state("unknown"))
