"""Test on-demand mode on real servers. tests/long/compatibility covers the jobs, the command line and older servers."""

import asyncio
import random
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest
from kazoo.client import KazooClient

from tests.integration.conftest import Factory
from tests.support.canary import find_markers
from tests.support.embedded_bridge import EmbeddedBridge, running_bridge
from tests.support.ensemble import BOB_ONLY_ACL, RunningEnsemble
from tests.support.mirror_harness import read_all_znodes
from tests.support.polling import wait_for, wait_until
from tests.support.stack import Stack
from tests.support.timeouts import TIMEOUT_SECONDS
from tests.support.trees import create_znodes, delete_subtree, generate_large_znodes, generate_wide_parent
from zkbridge.features.znodes.on_demand import reader, subtrees, topics
from zkbridge.features.znodes.on_demand.walk import StreamingWalk
from zkbridge.mirror import policy
from zkbridge.model import long_lists
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError
from zkbridge.zookeeper import connection
from zkbridge.zookeeper.requests import ExistsRequest, GetConfigRequest, MultiRead
from zkbridge.zookeeper.scan_reads import Throttle

pytestmark = pytest.mark.ensemble


@pytest.fixture
def zk(ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    with ensemble.client() as client:
        yield client


@pytest.fixture
async def bridge(ensemble: RunningEnsemble, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[EmbeddedBridge]:
    monkeypatch.setattr(topics, "RECHECK_INTERVAL_MS", 50)
    async with running_bridge(ensemble.hosts, PathFilter(["/app/hidden"]), on_demand=True) as running:
        yield running


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """The requests that Zooscope has sent on all its connections."""
    requests: list[Any] = []
    send_all = connection.WireConnection.send_all

    def record(self: Any, batch: Any) -> None:
        requests.extend(request for request, _ in batch)
        send_all(self, batch)

    monkeypatch.setattr(connection.WireConnection, "send_all", record)
    return requests


def count_listings(sent: list[Any]) -> int:
    return sum(len(request.children) for request in sent if isinstance(request, MultiRead))


def has_problem(code: str) -> Any:
    return lambda value: value.get("problem", {}).get("code") == code


async def get_error_code(bridge: EmbeddedBridge, method: str, **params: Any) -> str:
    with pytest.raises(CommandError) as raised:
        await bridge.call(method, **params)
    return raised.value.info.code


def create_random_tree(zk: KazooClient) -> None:
    generator = random.Random(0)
    paths = ["/tree"]
    for number in range(150):
        parent = generator.choice(paths[: generator.choice((3, 150))])
        paths.append(f"{parent}/{generator.choice(('a', 'a-', 'é', 'Z'))}{number}")
    create_znodes(zk, ((path, path.encode()) for path in paths))


@pytest.mark.parametrize("keeps_walks", [pytest.param(True, marks=pytest.mark.thorough), False])
async def test_pages_match_what_kazoo_reads(
    ensemble: RunningEnsemble, zk: KazooClient, monkeypatch: pytest.MonkeyPatch, keeps_walks: bool
) -> None:
    if not keeps_walks:
        monkeypatch.setattr(subtrees.OnDemandSubtrees, "_pause", lambda *arguments: None)
    create_random_tree(zk)
    znodes = {path.removeprefix("/tree") or "/": znode for path, znode in read_all_znodes(zk, "/tree").items()}
    async with running_bridge(f"{ensemble.hosts}/tree", on_demand=True) as bridge:
        for children_first, depth in ((False, None), (True, None), (False, 2)):
            entries, after = [], ""
            while after or not entries:
                page = await bridge.call(
                    "subtree.page", path="/", after=after, children_first=children_first, depth=depth, znodes=17
                )
                entries, after = entries + page.entries, page.next
            paths = sorted(znodes, key=lambda path: path.split("/"), reverse=children_first)
            expected = [(path, znodes[path].data) for path in paths if depth is None or path.count("/") <= depth]
            assert [(entry.path, entry.data) for entry in entries] == expected
        assert (await bridge.call("subtree.count", path="/")).znodes == len(znodes)


@pytest.mark.thorough
async def test_only_displayed_znodes_are_read(sent: list[Any], bridge: EmbeddedBridge, zk: KazooClient) -> None:
    create_znodes(zk, generate_wide_parent(30))
    key = "children?path=/wide&offset=10&limit=2"
    first = await bridge.watch(key, lambda value: value["exists"])
    assert (first["total"], first["order"]) == (30, ["n000010", "n000011"])
    sent.clear()
    zk.set("/wide/n000010", b"new")
    await bridge.watch(key, lambda value: value["rows"]["n000010"]["size"] == 3)
    stats = {ExistsRequest(path) for path in ("/wide", "/wide/n000010", "/wide/n000011")}
    assert count_listings(sent) == 0
    assert set(sent) - {GetConfigRequest(), ExistsRequest("/")} <= stats

    bridge.unwatch(key)
    bridge.unwatch(key)
    await wait_until("only the configuration is read", lambda: sent[-2:] == [GetConfigRequest()] * 2)
    assert len(bridge.features.context.tree) == 0


async def test_viewers_share_one_budget_and_jobs_another(
    bridge: EmbeddedBridge, zk: KazooClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    charges: dict[Throttle, int] = {}
    wait = Throttle.wait

    async def record(self: Throttle, read_count: int) -> None:
        charges[self] = charges.get(self, 0) + read_count
        await wait(self, read_count)

    monkeypatch.setattr(Throttle, "wait", record)
    create_znodes(zk, generate_wide_parent(300))
    await bridge.call("subtree.page", path="/wide", acl=True)
    await bridge.call("search.read", q="missing")
    await bridge.call("subtree.count", path="/wide")
    (job_reads,) = charges.values()
    assert job_reads >= 4 * 300

    started_at = time.monotonic()
    await asyncio.gather(*(bridge.watch(f"children?path=/wide&offset={offset}&limit=100") for offset in (0, 100, 200)))
    await bridge.call("znode.read", path="/wide")
    assert time.monotonic() - started_at >= 300 / reader.VIEWER_READS_PER_SECOND
    later_job_reads, viewer_reads = charges.values()
    assert later_job_reads == job_reads
    assert viewer_reads >= 300


@pytest.mark.thorough
def test_aborted_search_stops_reading(make_ensemble: Factory) -> None:
    def count_reads() -> int:
        lines = ensemble.four_letter_word("mntr").splitlines()
        return sum(int(line.split()[1]) for line in lines if line.startswith("zk_cnt_large_read_per_namespace"))

    ensemble = make_ensemble(1)
    znode_count = 40  # The budget spreads these over 4 s.
    with ensemble.client() as client:
        create_znodes(client, generate_large_znodes("/large", znode_count, 1_000_000), 1)
    with Stack(ensemble.hosts, ZOOSCOPE_ON_DEMAND="true") as stack:
        api = stack.sign_in()
        wait_for("a connection", lambda: api.get("/api/overview")["cluster"]["connection"] == "on-demand")
        with closing(HTTPConnection("127.0.0.1", stack.port)) as aborted:
            aborted.request(
                "GET",
                "/api/search?q=missing&full_data=true",
                headers={"Cookie": stack.cookie, "X-CSRFToken": stack.csrf},
            )
            wait_for("the search has started", count_reads)
        # The two walks would take turns, so the first would end before the second.
        api.try_get("/api/search", q="absent", full_data="true")
        assert count_reads() < 2 * znode_count


async def test_many_children_are_listed_once_for_each_consent(
    sent: list[Any], bridge: EmbeddedBridge, zk: KazooClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(long_lists, "MAX_CHILDREN", 20)
    create_znodes(zk, generate_wide_parent(30))
    assert (await bridge.watch("children?path=/wide", has_problem("many-children")))["unlisted"] == 30
    assert await get_error_code(bridge, "subtree.page", path="/wide") == "many-children"
    count = await bridge.call("subtree.count", path="/wide")
    assert (count.znodes, count.is_lower_bound, count_listings(sent)) == (31, True, 0)

    key = "children?path=/wide&list_all=1"
    listed = await bridge.watch(key)
    zk.delete("/wide/n000000")
    polled = await bridge.watch(key, lambda value: "n000000" not in value["rows"])
    assert (polled["total"], polled["read_at"], count_listings(sent)) == (30, listed["read_at"], 1)
    assert (await bridge.watch("children?path=/wide&list_all=2"))["total"] == 29
    search = await bridge.watch("search?q=wide", lambda value: value.get("done"))
    assert ([hit["path"] for hit in search["hits"].values()], search["omitted_count"]) == (["/wide"], 1)

    zk.set_acls("/wide", BOB_ONLY_ACL)
    await bridge.watch(key, lambda value: not value["rows"])


async def test_walk_does_not_continue_on_a_server_that_may_be_behind(bridge: EmbeddedBridge, zk: KazooClient) -> None:
    create_znodes(zk, generate_wide_parent(3))
    job_reader = bridge.features.znodes.job_reader
    session = job_reader.client.session
    await job_reader.sync()
    async with job_reader.open_separate_session() as client:
        assert client.session.min_zxid >= zk.exists("/wide").pzxid

    walk = StreamingWalk(job_reader, "/wide")
    await walk.step()
    generation = session.generation
    session.drop_connection("the test moves the session")
    await bridge.watch("status", lambda value: value["epoch"] > generation and value["state"] == "on-demand")
    with pytest.raises(CommandError, match="reconnected while") as raised:
        await walk.step()
    assert raised.value.info.code == "not-live"  # A job retries this error from its cursor.


async def test_missing_chroot_is_reported(
    ensemble: RunningEnsemble, zk: KazooClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(topics, "RECHECK_INTERVAL_MS", 50)
    async with running_bridge(f"{ensemble.hosts}/later", on_demand=True) as bridge:
        await bridge.watch("children?path=/", has_problem("no-chroot"))
        zk.create("/later")
        await bridge.watch("children?path=/", lambda value: value["exists"] and "problem" not in value)


async def test_whole_value_counts_toward_the_budget(
    bridge: EmbeddedBridge, zk: KazooClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    charged: list[int] = []
    monkeypatch.setattr(Throttle, "add_bytes", lambda self, size_bytes: charged.append(size_bytes))
    await bridge.call("znode.read", path=zk.create("/large", bytes(100_000)))
    assert charged == [100_000]


async def test_oversized_list_fails_without_a_reconnection(
    ensemble: RunningEnsemble, zk: KazooClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection, "MAX_FRAME_BYTES", 100_000)
    create_znodes(zk, [("/wide", b""), *((f"/wide/{index}{'n' * 20_000}", b"") for index in range(30))])
    async with running_bridge(ensemble.hosts) as bridge:
        await bridge.watch("children?path=/wide", has_problem("too-large"))
        assert await get_error_code(bridge, "subtree.page", path="/wide", list_all=True) == "too-large"
        status = await bridge.watch("status")
        assert (status["state"], status["on_demand"]["code"], status["epoch"]) == ("on-demand", "tree-too-large", 1)


@pytest.mark.thorough
async def test_usage_counts_what_kazoo_finds_apart_from_hidden_znodes(bridge: EmbeddedBridge, zk: KazooClient) -> None:
    create_random_tree(zk)
    for path in ("/app/hidden/a/b", "/app/shown/a/b"):
        zk.ensure_path(path)
    paths = [path for path in read_all_znodes(zk) if not path.startswith("/app/hidden")]
    sizes = {root: sum(f"{path}/".startswith(f"{root}/") for path in paths) for root in paths if root != "/"}
    assert await get_error_code(bridge, "usage.read") == "on-demand"
    usage = await bridge.call("usage.read", scan=True)
    reported = {subtree.path: subtree.znodes for subtree in usage.subtrees}
    assert (usage.root.znodes, usage.scan.is_complete) == (len(paths), True)
    assert usage.scan.calls
    assert {(path, size) for path, size in sizes.items() if size >= 4} <= reported.items() <= sizes.items()


@pytest.mark.thorough
async def test_features_of_the_mirror_are_refused_or_skipped(bridge: EmbeddedBridge) -> None:
    assert {await get_error_code(bridge, command.name) for command in calls.NEEDS_MIRROR} == {"on-demand"}
    health = await bridge.watch("health", lambda value: "fault-tolerance" in str(value.get("passed")))
    skipped = {name["check"] for group in health["skipped"] for name in group["checks"]}
    assert health["status"] != "healthy"
    assert skipped >= {"application", "znode-data-size", "data-loss"}


@pytest.mark.thorough
async def test_outage_is_not_shown_as_a_deletion(make_ensemble: Factory) -> None:
    ensemble = make_ensemble(1)
    async with running_bridge(ensemble.hosts, on_demand=True) as bridge:
        await bridge.watch("children?path=/")
        ensemble.kill("1")
        assert (await bridge.watch("children?path=/", lambda value: "problem" in value))["order"] == ["zookeeper"]
        assert "read_at" not in await bridge.watch("znode?path=/zookeeper", lambda value: "problem" in value)
        ensemble.launch("1")
        await bridge.watch("znode?path=/zookeeper", lambda value: value["exists"] and "problem" not in value)
        await bridge.watch("status", lambda value: value["state"] == "on-demand" and "problem" not in value)


@pytest.mark.thorough
async def test_outgrown_mirror_returns_only_after_the_job(
    ensemble: RunningEnsemble, zk: KazooClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    def count_watches() -> int:
        lines = ensemble.four_letter_word("mntr").splitlines()
        return sum(int(line.split()[1]) for line in lines if line.startswith("zk_watch_count"))

    monkeypatch.setattr(policy, "JOB_IDLE_MS", 1e9)
    monkeypatch.setattr(policy, "MIN_RETRY_DELAY_SECONDS", 0)
    async with running_bridge(ensemble.hosts, election_path="/senders", mirror_memory_mb=1) as bridge:
        await bridge.watch("children?path=/senders", lambda value: value["total"] == 1)
        create_znodes(zk, generate_large_znodes("/wide", 1_000, 1_024), 500)
        await bridge.watch("children?path=/wide", lambda value: "read_at" in value and value["total"] == 1_000)
        await wait_until("the watch is removed", lambda: count_watches() == 0)
        await wait_until("the bridge has left the election", lambda: not zk.get_children("/senders"))

        await bridge.call("subtree.revisions", paths=["/wide"])
        delete_subtree(zk, "/wide")
        probes = bridge.features.context.inputs.probes
        rounds = probes.count + 4
        await wait_until("the servers have reported the deletion", lambda: probes.count >= rounds)
        assert (await bridge.watch("status"))["state"] == "on-demand"

        monkeypatch.setattr(policy, "JOB_IDLE_MS", 0)
        await bridge.watch("children?path=/wide", lambda value: "read_at" not in value and not value["exists"])
        await bridge.watch("children?path=/senders", lambda value: "read_at" not in value and value["total"] == 1)


@pytest.mark.thorough
async def test_watches_are_listed_only_where_the_name_may_be_shown(make_ensemble: Factory) -> None:
    ensemble = make_ensemble(1, **{"4lw.commands.whitelist": "*"})
    with ensemble.client() as client:
        for path in ("/open/a/b", "/hidden/a/b", "/protected/a/b"):
            client.get(client.create(path, makepath=True), watch=lambda event: None)
        client.set_acls("/protected", BOB_ONLY_ACL)
        async with running_bridge(ensemble.hosts, PathFilter(["/hidden"]), on_demand=True) as bridge:
            assert list((await bridge.call("watches.read")).paths) == ["/open/a/b"]


@pytest.mark.thorough
def test_fallback_keeps_the_history_and_the_open_problems(ensemble: RunningEnsemble, zk: KazooClient) -> None:
    with Stack(ensemble.hosts, history=True, ZOOSCOPE_MIRROR_MEMORY_MB="1") as stack:
        api = stack.sign_in()

        def list_problems() -> set[tuple[str, bool]]:
            problems = api.try_get("/api/health").get("problems", [])
            return {(problem["check"], bool(problem.get("unconfirmed_since"))) for problem in problems}

        def has_recorded_value() -> bool:
            history = str(api.try_get("/api/history", path="/recorded")).encode()
            return bool(find_markers(["overwritten-later"], {"history": history}))

        zk.create("/large", bytes(900_000))
        zk.create("/recorded", b"overwritten-later")
        wait_for("the problem is open", lambda: ("znode-data-size", False) in list_problems())
        wait_for("the value is recorded", lambda: zk.set("/recorded", b"overwritten-later") and has_recorded_value())

        create_znodes(zk, generate_large_znodes("/wide", 1_000, 1_024), 500)
        wait_for("both are reported", lambda: list_problems() >= {("znode-data-size", True), ("tree-too-large", False)})
        zk.set("/recorded", b"")
        assert not has_recorded_value()
        body = {"path": "/wide", "confirm": "/wide"}
        assert api.apply("/api/jobs/delete", body)["problem"]["code"] == "needs-choice"  # Nothing is being recorded.
        assert api.apply("/api/jobs/delete", body | {"destroy_unrecorded": True})["state"] == "done"
        wait_for("the history is back", has_recorded_value, policy.MIN_RETRY_DELAY_SECONDS + TIMEOUT_SECONDS)
