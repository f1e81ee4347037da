"""The short form of ``make test-long SUITE=history``, and races that it has found."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE

from tests.support.embedded_bridge import EmbeddedBridge, running_bridge
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble, connected
from tests.support.history_race import HistoryRace
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.features.history import change_recorder
from zkbridge.storage.config import HistoryConfig

pytestmark = pytest.mark.ensemble

ROUND_COUNT = 14
FAULT_INTERVAL_ROUNDS = 4


@pytest.mark.parametrize("has_learner", [False, True], ids=["watches", "learner"])
async def test_past_tree_is_the_tree_that_existed(ensemble: RunningEnsemble, tmp_path: Path, has_learner: bool) -> None:
    async with aclosing(HistoryRace(ensemble, tmp_path, seed=1, has_learner=has_learner)) as race:
        await race.record(ROUND_COUNT, FAULT_INTERVAL_ROUNDS)
        await race.check_every_stage()
    assert race.mismatches == []
    assert min(race.counts[name] for name in ("znodes", "acls", "changes", "archived")) > 0


@pytest.fixture
def client(ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    """A client that may read every znode. Its calls block the event loop, so a bridge reads nothing in between."""
    with connected(ensemble.hosts, auth_data=[("digest", BOB_CREDENTIALS)]) as client:
        client.create("/app", b"old")
        client.create("/app/child", b"old")
        yield client


@pytest.fixture
async def bridge(ensemble: RunningEnsemble, client: KazooClient, tmp_path: Path) -> AsyncIterator[EmbeddedBridge]:
    async with running_bridge(ensemble.hosts, history=HistoryConfig(str(tmp_path), 1_000_000_000)) as bridge:
        await asyncio.wait_for(bridge.features.history.change_recorder.reconciled.wait(), TIMEOUT_SECONDS)
        yield bridge


async def catch_up(bridge: EmbeddedBridge, path: str) -> None:
    await bridge.services.connection.mirror.catch_up(path)
    await bridge.features.history.change_recorder.wait_until_settled()


async def read_values(bridge: EmbeddedBridge, before_zxid: int, *, is_admin: bool = False) -> dict[str, bytes | str]:
    page = await bridge.call("history.subtree", path="/app", before=hex(before_zxid), include_restricted=is_admin)
    return {entry.path: entry.data or entry.missing_reason for entry in page.entries}


async def wait_for_value(bridge: EmbeddedBridge, path: str, value: bytes) -> None:
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while (await read_values(bridge, bridge.features.context.tree.zxid + 1)).get(path) != value:
            pass


async def test_history_has_a_write_as_soon_as_it_is_acknowledged(
    client: KazooClient, bridge: EmbeddedBridge, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_recorder, "SETTLE_TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    for version in range(1, 6):
        client.set("/app", b"new")
        history = await bridge.call("history.read", path="/app", kind="data", sync=True)
        assert [change.version for change in history.changes] == list(range(1, version + 1))


async def test_child_that_is_deleted_without_an_event_does_not_outlive_its_parent(
    client: KazooClient, bridge: EmbeddedBridge
) -> None:
    client.set_acls("/app/child", BOB_ONLY_ACL)
    first_zxid = client.last_zxid
    client.delete("/app", recursive=True)
    client.create("/app", acl=BOB_ONLY_ACL)
    await catch_up(bridge, "/app")
    assert await read_values(bridge, first_zxid, is_admin=True) == {"/app": b"old", "/app/child": b"old"}
    assert list(await read_values(bridge, bridge.features.context.tree.zxid + 1)) == ["/app"]


@pytest.mark.parametrize("is_acl_noticed", [True, False], ids=["ACL noticed", "ACL missed"])
async def test_opening_an_unreadable_replacement_does_not_reveal_its_predecessor(
    client: KazooClient, bridge: EmbeddedBridge, is_acl_noticed: bool
) -> None:
    client.set_acls("/app/child", BOB_ONLY_ACL)
    first_zxid = client.last_zxid
    if is_acl_noticed:
        await catch_up(bridge, "/app/child")
    client.delete("/app/child")
    client.create("/app/child", b"new", BOB_ONLY_ACL)
    await catch_up(bridge, "/app/child")
    client.set_acls("/app/child", OPEN_ACL_UNSAFE)
    await catch_up(bridge, "/app/child")
    await wait_for_value(bridge, "/app/child", b"new")
    assert (await read_values(bridge, first_zxid))["/app/child"] == "acl-denied"


async def test_unreadable_replacement_is_not_deleted_after_the_creation_of_its_children(
    client: KazooClient, bridge: EmbeddedBridge
) -> None:
    client.create("/app/vault", acl=BOB_ONLY_ACL)
    await catch_up(bridge, "/app/vault")
    client.delete("/app/vault")
    client.create("/app/vault", b"new", BOB_ONLY_ACL)
    client.create("/app/vault/key", b"secret")
    await catch_up(bridge, "/app/vault")
    client.set_acls("/app/vault", OPEN_ACL_UNSAFE)
    await catch_up(bridge, "/app/vault")
    await wait_for_value(bridge, "/app/vault", b"new")
    await wait_for_value(bridge, "/app/vault/key", b"secret")
    readable_zxid = client.set("/app", b"new").mzxid
    client.set_acls("/app/vault", BOB_ONLY_ACL)
    await catch_up(bridge, "/app/vault")
    assert (await read_values(bridge, readable_zxid))["/app/vault/key"] == "acl-denied"
