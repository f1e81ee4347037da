"""The mirror that follows the leader, on a real ensemble: its tree equals a fresh read, and its log has each change."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator

import pytest

from tests.integration.conftest import Factory
from tests.integration.zookeeper.test_learner import disturb, end, load
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, TIMEOUT_SCALE, RunningEnsemble
from tests.support.learner_harness import LearnerHarness
from tests.support.mirror_harness import MirrorHarness, running_mirror
from zkbridge.model.observations import format_hex
from zkbridge.model.transactions import Transaction
from zkbridge.model.znode import Znode, displayed_kind
from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.zookeeper.requests import CreateRequest

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]


@contextlib.asynccontextmanager
async def following(ensemble: RunningEnsemble) -> AsyncIterator[tuple[MirrorHarness, LearnerHarness]]:
    listening = LearnerHarness(ensemble)
    async with listening.running(), running_mirror(ensemble.hosts, learner_harness=listening) as made:
        await made.wait_until_live()
        await made.wait_until("it follows the leader", lambda: made.mirror.status.uses_transaction_stream)
        yield made, listening


def told(listening: LearnerHarness) -> list[tuple[str, str, str]]:
    """What the leader told, as the change log has it."""
    return [
        (write.kind, write.path, format_hex(one.zxid))
        for one in listening.items
        if isinstance(one, Transaction)
        for write in one.writes
    ]


def logged(made: MirrorHarness) -> list[tuple[str, str, str]]:
    """Changes of ACLs from before the tree followed the leader are found later."""
    return [(change.kind, change.path, change.zxid) for change in made.changes if change.certain]


async def test_each_change_is_in_the_tree_and_once_in_the_log(ensemble: RunningEnsemble) -> None:
    """Changes come all the time, also while watches still drive the tree."""
    async with contextlib.AsyncExitStack() as rest:
        with load(ensemble):
            made, listening = await rest.enter_async_context(following(ensemble))
            count = len(logged(made))
            await made.wait_until("there are more", lambda: len(logged(made)) > count + 500, 60)
            await made.session.request(CreateRequest("/container", b"", OPEN_ACL, "container"))
            await made.session.request(CreateRequest("/ttl", b"", OPEN_ACL, "ttl", ttl=600_000))
            await asyncio.to_thread(end, ensemble, "/end")
            await made.wait_until("the end", lambda: "/end" in made.tree)
            changes, heard = logged(made), told(listening)
            assert changes[count:] == heard[heard.index(changes[count]) : heard.index(changes[-1]) + 1]
            assert len(set(changes)) == len(changes)
            assert [(made.tree.get(path) or Znode()).kind for path in ("/container", "/ttl")] == ["container", "ttl"]
            async with following(ensemble) as (later, _):
                assert (later.tree.get("/ttl") or Znode()).owner & 0xFFFFFFFF == 600_000
        with ensemble.client() as client:
            client.add_auth("digest", BOB_CREDENTIALS)
            await made.wait_until_equal(client)
        assert made.mirror.self_check.mismatches == 0


@pytest.mark.thorough
async def test_nothing_is_missing_when_another_leads(make_ensemble: Factory) -> None:
    """The leader is killed, and then all servers are. The tree is not read again."""
    ensemble = make_ensemble(3)
    async with following(ensemble) as (made, listening):
        with load(ensemble):
            await made.wait_until("there are changes", lambda: len(made.changes) > 300)
            await asyncio.to_thread(disturb, ensemble)
            count = len(made.changes)
            await made.wait_until("there are more", lambda: len(made.changes) > count + 300)
        await asyncio.to_thread(end, ensemble, "/end")
        await made.wait_until("it follows to the end", lambda: "/end" in made.tree and made.mirror.is_live)
        changes, heard = logged(made), told(listening)
        assert changes == heard[heard.index(changes[0]) : heard.index(changes[-1]) + 1]
        with ensemble.client() as client:
            client.add_auth("digest", BOB_CREDENTIALS)
            await made.wait_until_equal(client)
        assert made.mirror.self_check.mismatches == 0 and made.tree.generation == 1


@pytest.mark.thorough
async def test_watches_drive_the_tree_while_the_leader_tells_nothing(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        async with running_mirror(ensemble.hosts, learner_harness=(listening := LearnerHarness(ensemble))) as made:
            for turn in range(2):
                async with listening.running():
                    await made.wait_until("it follows the leader", lambda: made.mirror.status.uses_transaction_stream)
                    await made.session.request(CreateRequest(f"/{turn}", b"", OPEN_ACL, "container"))
                    await made.wait_until_equal(client)
                await asyncio.to_thread(client.create, f"/{turn}/below")
                await made.wait_until("watches tell", lambda: not made.mirror.status.uses_transaction_stream)
                await made.wait_until_equal(client)
                kinds = [
                    displayed_kind(made.tree.get(path) or Znode(), made.tree.kinds_known_zxid)
                    for path in ("/0", f"/{turn}/below")
                ]
                assert kinds == ["container", "unknown"]
            assert made.mirror.self_check.mismatches == 0
            told = [(change.kind, change.path) for change in made.changes if change.kind != "children"]
            assert told == [
                line
                for turn in range(2)
                for line in [("created", f"/{turn}"), ("gap", "/"), ("created", f"/{turn}/below")]
            ]


async def test_learner_reveals_no_unlistable_names(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        client.create("/later/secret-old", makepath=True)
        async with following(ensemble) as (mirrored, _):
            client.create("/vault", acl=BOB_ONLY_ACL)
            client.create("/vault/secret/below", makepath=True)
            client.set_acls("/later", BOB_ONLY_ACL)
            client.create("/later/secret-new")
            client.create("/done")
            await mirrored.wait_until("the last change arrives", lambda: "/done" in mirrored.tree)
            await mirrored.wait_until("the old child is removed", lambda: not mirrored.tree.names("/later"))
            paths = [*dict(mirrored.tree.walk()), *(change.path for change in mirrored.changes)]
            assert "/vault" in paths
            assert not [path for path in paths if "secret" in path]
