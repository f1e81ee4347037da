"""Who belongs to a real ensemble is changed over the bridge's session: what is refused, what is done, what is told.

The tests follow each other on one ensemble; each leaves three servers that vote.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
import time
from collections.abc import AsyncIterator, Iterator
from typing import Any

import msgspec
import pytest
import pytest_asyncio
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import make_acl, make_digest_acl

from tests.integration.conftest import Factory
from tests.support import latency_targets
from tests.support.dispatching import make_dispatcher
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, connected, wait_for
from tests.support.mirroring import Mirroring, clock, mirroring
from zkbridge.ensemble.reconfig import MAX_SEND_DELAY_MS, ReconfigCommands
from zkbridge.ensemble.state import EnsembleState
from zkbridge.lab.credentials import set_acl
from zkbridge.launcher.readiness import free_ports
from zkbridge.model.dynamic_config import parse_config
from zkbridge.protocol.base import CommandError, Problem
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.ensemble import Preview, Reconfigured, Server, ServerSpec
from zkbridge.protocol.status import Status
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.probes import ServerProbes

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(120 * TIMEOUT_SCALE)]


class Bridge:
    """The calls, as a hub makes them, with rounds of probes beside them."""

    def __init__(self, mirroring: Mirroring) -> None:
        self.mirroring, self.room, self.later = mirroring, EnsembleState(0), 0.0
        self.asker = CommandClient(mirroring.session, self._standing, lambda: clock() + self.later)
        self._reconfiguring = ReconfigCommands(self.asker, lambda: self.room.value(clock()))
        self._dispatcher = make_dispatcher(self._reconfiguring)
        self._server_probes = ServerProbes(lambda: mirroring.mirror.members, clock, hurry=lambda: True)

    async def run(self) -> None:
        await self._server_probes.run(lambda probes: self.room.add_probes(probes, clock()))

    def _standing(self) -> Status:
        facts = self.mirroring.mirror.facts
        return Status(facts.state, 0, "tested", facts.epoch, server=facts.server)

    async def ready(self, *ids: str, observers: str = "") -> None:
        """Wait until these are the members, and all of them serve as they are to."""

        def serves(ident: str, server: Server) -> bool:
            if ident in observers:
                return not server.voter and server.role == "observing"
            return server.voter and server.role in ("leading", "following")

        def serve() -> bool:
            servers = self.room.value(clock()).servers
            return set(servers) == set(ids) and all(serves(*item) for item in servers.items())

        await self.mirroring.until(f"{ids} serve", lambda: self.mirroring.mirror.live and serve())

    async def version(self) -> str:
        return (await self._reconfiguring.read_configuration()).version_hex

    async def preview(self, **wanted: Any) -> Preview:
        """As soon as the connection lives: it may have been to a server that was killed."""
        deadline = time.monotonic() + 20 * TIMEOUT_SCALE
        while True:
            try:
                found: Preview = await self._dispatcher.execute("ensemble.preview", msgspec.to_builtins(wanted))
                return found
            except CommandError as refused:
                assert refused.problem.code == "not-live" and time.monotonic() < deadline, refused.problem
            await asyncio.sleep(0.1)

    async def reconfig(self, **wanted: Any) -> Reconfigured:
        done: Reconfigured = await self._dispatcher.execute("ensemble.reconfig", msgspec.to_builtins(wanted))
        return done

    async def once_live(self, **wanted: Any) -> Reconfigured:
        """The same, where the connection may be lost just before: then nothing was asked, and is so again."""
        deadline = time.monotonic() + 20 * TIMEOUT_SCALE
        while True:
            try:
                return await self.reconfig(**wanted)
            except CommandError as refused:
                assert refused.problem.code in ("not-live", "no-quorum"), refused.problem
                assert time.monotonic() < deadline, refused.problem
            await asyncio.sleep(0.1)

    async def refused(self, method: str, **wanted: Any) -> Problem:
        with pytest.raises(CommandError) as refused:
            await self._dispatcher.execute(method, msgspec.to_builtins(wanted))
        return refused.value.problem

    async def verdict(self, wanted: dict[str, Any], at: float) -> Any:
        return await self._dispatcher.execute("ensemble.verdict", msgspec.to_builtins({"wanted": wanted, "at": at}))


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningEnsemble]:
    with RunningEnsemble(tmp_path_factory.mktemp("ensemble"), 3) as running:
        running.allow_reconfig()
        yield running


@pytest_asyncio.fixture
async def bridge(three: RunningEnsemble) -> AsyncIterator[Bridge]:
    async with bridged(three) as bridge:
        yield bridge


@contextlib.asynccontextmanager
async def bridged(ensemble: RunningEnsemble, hosts: str = "", **coming: Any) -> AsyncIterator[Bridge]:
    async with mirroring(hosts or ensemble.hosts, **coming) as found:
        bridge = Bridge(found)
        probing = asyncio.create_task(bridge.run())
        await found.live()
        await found.until("somebody leads", lambda: bridge.room.leader)
        try:
            yield bridge
        finally:
            probing.cancel()
            await asyncio.gather(probing, return_exceptions=True)


async def grow(ensemble: RunningEnsemble, role: str = "participant") -> ServerSpec:
    line = await asyncio.to_thread(ensemble.start_joining_server, role)
    (spec,) = parse_config(line).specs.values()
    return spec


@pytest.mark.thorough
async def test_without_the_right_the_words_say_how_to_get_it(bridge: Bridge, three: RunningEnsemble) -> None:
    await bridge.ready("1", "2", "3")
    only_read = [make_acl("world", "anyone", read=True)]
    await asyncio.to_thread(set_acl, three.hosts, three.super_user, "/zookeeper/config", only_read)
    assert int(await bridge.version(), 16), "where the switch is on there is a version, so that nobody need ask"
    told = (await bridge.preview(roles={"1": "observer"})).refused
    for problem in (told, await bridge.refused("ensemble.reconfig", roles={"1": "observer"})):
        assert problem is not None and problem.code == "acl-denied" and "does not let Zooscope write" in problem.message
        assert "setAcl /zookeeper/config" in problem.hint and "docs/guide/reconfiguration.md" in problem.hint
    await asyncio.to_thread(grant, three, "zooscope", "s3cret")
    found = await bridge.preview(roles={"1": "observer"})
    assert found.quorum_after.size == 2
    assert (await bridge.refused("ensemble.reconfig", roles={"1": "observer"})).code == "acl-denied"
    identity = ClusterCredentials(Cluster("a", digest_env="DIGEST"), {"DIGEST": "zooscope:s3cret"})
    async with bridged(three, credentials=identity) as named:
        await named.ready("1", "2", "3")
        follower = next(i for i, s in named.room.value(clock()).servers.items() if s.role == "following")
        assert (await named.preview(roles={follower: "observer"})).refused is None
        await named.reconfig(roles={follower: "observer"})
        await named.ready("1", "2", "3", observers=follower)
        await named.reconfig(roles={follower: "participant"})
        await named.ready("1", "2", "3")
    await asyncio.to_thread(three.allow_reconfig)


def grant(ensemble: RunningEnsemble, user: str, password: str) -> None:
    """What docs/guide/reconfiguration.md has an administrator do."""
    client = KazooClient(ensemble.hosts, auth_data=[("digest", f"super:{ensemble.super_user.password}")])
    client.start(20 * TIMEOUT_SCALE)
    acl = [make_acl("world", "anyone", read=True), make_digest_acl(user, password, read=True, write=True)]
    client.set_acls("/zookeeper/config", acl)
    client.stop()
    client.close()


@pytest.mark.thorough
async def test_a_switch_that_is_off_is_named(make_ensemble: Factory, monkeypatch: pytest.MonkeyPatch) -> None:
    alone = make_ensemble(1, reconfigEnabled="false")
    await asyncio.to_thread(alone.allow_reconfig)
    ports = free_ports(3)
    spec = ServerSpec("2", "127.0.0.1", *ports, role="observer")
    async with bridged(alone) as bridge:
        await bridge.ready("1")
        asked: list[Any] = []
        whole = bridge.asker.write

        async def counted(request: Any) -> Any:
            asked.append(request)
            return await whole(request)

        monkeypatch.setattr(bridge.asker, "write", counted)
        for wanted in ({}, {"add": [spec], "force": True}):
            told = (await bridge.preview(**wanted)).refused
            assert told is not None and told.code == "unsupported" and "reconfigEnabled" in told.message, told
        assert len(asked) == 1, "it is asked once"
        problem = await bridge.refused("ensemble.reconfig", add=[spec], force=True)
        assert problem.code == "unsupported" and "reconfigEnabled" in problem.message, problem
        assert "every server" in problem.hint
        problem = await bridge.refused("ensemble.reconfig", remove=["1"])
        assert problem.code == "would-lose-quorum" and "the last server" in problem.message


async def test_growing_and_shrinking_loses_no_write(bridge: Bridge, three: RunningEnsemble) -> None:
    with writing(three.hosts) as written:
        for ids, words in (
            ("1234", "4 voters, quorum of 3, fault tolerance stays at 1"),
            ("12345", "5 voters, quorum of 3, fault tolerance rises from 1 to 2"),
        ):
            spec = await grow(three)
            await change(bridge, ids, words, add=[spec])
        assert (await bridge.refused("ensemble.reconfig", add=[spec])).code == "exists"
        await change(bridge, "1234", "4 voters, quorum of 3, fault tolerance drops from 2 to 1", remove=["5"])
        await change(bridge, "123", "3 voters, quorum of 2, fault tolerance stays at 1", remove=["4"])
        for gone in "54":
            three.kill(gone)
        await asyncio.sleep(0.2)
    assert len(written) > 50
    with three.client() as client:
        client.sync("/")
        assert set(written) <= set(client.get_children("/written"))


async def change(bridge: Bridge, ids: str, words: str, **wanted: Any) -> None:
    version = (await bridge.preview(**wanted)).version
    began = time.monotonic()
    done = await bridge.reconfig(version=version, **wanted)
    assert done.message == words and [spec.id for spec in done.members] == list(ids)
    assert int(done.version, 16) > int(version, 16)
    await bridge.ready(*ids)
    latency_targets.assert_within("A reconfiguration, until its members are probed", time.monotonic() - began, 2.0)


@pytest.mark.thorough
async def test_two_at_once_do_not_collide(three: RunningEnsemble) -> None:
    """Over a connection to the leader, which neither change breaks."""
    leader = await asyncio.to_thread(three.leader)
    one, other = sorted({"1", "2", "3"} - {leader})
    async with bridged(three, f"127.0.0.1:{three.plan.ports[int(leader) - 1].client}") as bridge:
        await bridge.ready("1", "2", "3")
        version = await bridge.version()
        both = await asyncio.gather(
            *(bridge.reconfig(version=version, roles={ident: "observer"}) for ident in (one, other)),
            return_exceptions=True,
        )
        (done,) = [one for one in both if isinstance(one, Reconfigured)]
        (refused,) = [one.problem.code for one in both if isinstance(one, CommandError)]
        assert refused in ("wrong-version", "invalid-state"), both
        (observer,) = [spec.id for spec in done.members if spec.role == "observer"]
        problem = await bridge.refused("ensemble.reconfig", version=version, roles={observer: "participant"})
        assert problem.code == "wrong-version" and version in problem.message
        await bridge.ready("1", "2", "3", observers=observer)
        done = await bridge.reconfig(version=done.version, roles={observer: "participant"})
        assert done.message == "3 voters, quorum of 2, fault tolerance rises from 0 to 1"
        await bridge.ready("1", "2", "3")


@pytest.mark.thorough
async def test_the_leader_is_removed_and_the_answer_found(bridge: Bridge, three: RunningEnsemble) -> None:
    await bridge.ready("1", "2", "3")
    old = bridge.room.leader
    found = await bridge.preview(remove=[old])
    assert any("triggers a leader election" in note for note in found.notes)
    assert any("does not stop its process" in note for note in found.notes)
    assert found.quorum_after.message == "needs 2 of 2, can lose none"
    back = next(spec for spec in found.before if spec.id == old)
    began = time.monotonic()
    done = await bridge.reconfig(version=found.version, remove=[old])
    assert old not in {spec.id for spec in done.members}
    rest = sorted({"1", "2", "3"} - {old})
    await bridge.ready(*rest)
    latency_targets.assert_within("The leader's removal, until its heirs are probed", time.monotonic() - began, 10.0)
    assert bridge.room.leader in rest and three.processes[old].poll() is None, "its process goes on"
    # As one that is no member it follows, and drops its clients first, of which the bridge may be one.
    await asyncio.to_thread(wait_for, "it follows", lambda: three.mode(old) == "follower")
    await bridge.once_live(add=[back])
    await bridge.ready("1", "2", "3")
    problem = await bridge.refused("ensemble.reconfig", remove=["1", "2", "3"])
    assert problem.code == "would-lose-quorum"


async def test_what_would_lose_the_quorum_is_refused(bridge: Bridge, three: RunningEnsemble) -> None:
    await bridge.ready("1", "2", "3")
    version = await bridge.version()
    one, other = (i for i, s in bridge.room.value(clock()).servers.items() if s.role == "following")
    three.kill(one)
    await bridge.mirroring.until("it is down", lambda: bridge.room.role(one) == "down")
    found = await bridge.preview(remove=[other])
    assert found.refused is not None and found.refused.code == "would-lose-quorum"
    assert f"server {one} is down" in found.refused.message
    assert (await bridge.refused("ensemble.reconfig", remove=[other], force=True)).code == "would-lose-quorum"
    three.launch(one)
    await bridge.ready("1", "2", "3")
    assert await bridge.version() == version, "nothing was changed"


@pytest.mark.thorough
async def test_wrong_ports_are_refused(bridge: Bridge, three: RunningEnsemble) -> None:
    await bridge.ready("1", "2", "3")
    version = await bridge.version()
    spec = await grow(three, "observer")
    spec = msgspec.structs.replace(spec, role="participant")
    (unused,) = free_ports(1)
    taken = three.plan.ports[0]
    for wrong, code, words in (
        ({"client": unused}, "invalid-state", f"no ZooKeeper server on client port {unused}"),
        ({"quorum": taken.quorum}, "exists", "Server 1 already uses the address"),
        ({"client": taken.client}, "exists", "Server 1 already uses the address"),
        ({"client": spec.quorum}, "bad-request", "one port for two purposes"),
        ({"host": "a b"}, "bad-request", "is not a valid host"),
    ):
        problem = await bridge.refused("ensemble.reconfig", add=[msgspec.structs.replace(spec, **wrong)])
        assert problem.code == code and words in problem.message, problem
    assert await bridge.version() == version
    three.kill(spec.id)


@pytest.mark.thorough
async def test_a_new_member_listens_where_the_configuration_says(bridge: Bridge, three: RunningEnsemble) -> None:
    """So nobody need listen there before."""
    await bridge.ready("1", "2", "3")
    spec = await grow(three)
    quorum, election = free_ports(2)
    await bridge.reconfig(add=[msgspec.structs.replace(spec, quorum=quorum, election=election)])
    await bridge.ready("1", "2", "3", spec.id)
    await asyncio.to_thread(wait_for, "it listens there", lambda: listens(election) and not listens(spec.election))
    await bridge.reconfig(remove=[spec.id])
    await bridge.ready("1", "2", "3")
    three.kill(spec.id)


def listens(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
        return True
    return False


@pytest.mark.thorough
async def test_a_restarted_server_knows_the_present_members(bridge: Bridge, three: RunningEnsemble) -> None:
    await bridge.ready("1", "2", "3")
    follower = next(i for i, s in bridge.room.value(clock()).servers.items() if s.role == "following")
    spec = await grow(three)
    three.kill(follower)
    await bridge.mirroring.until("it is down", lambda: bridge.room.role(follower) == "down")
    await bridge.once_live(add=[spec])
    three.launch(follower)
    await bridge.ready("1", "2", "3", spec.id)
    await bridge.reconfig(remove=[spec.id])
    await bridge.ready("1", "2", "3")
    three.kill(spec.id)
    three.kill(follower)
    three.launch(follower)
    await bridge.ready("1", "2", "3")
    port = three.plan.ports[int(follower) - 1].client
    with connected(f"127.0.0.1:{port}") as client:
        assert set(parse_config(client.get("/zookeeper/config")[0].decode()).specs) == {"1", "2", "3"}


@pytest.mark.thorough
async def test_what_became_of_a_change_whose_answer_was_lost(bridge: Bridge, monkeypatch: pytest.MonkeyPatch) -> None:
    await bridge.ready("1", "2", "3")
    version = await bridge.version()
    follower = next(i for i, s in bridge.room.value(clock()).servers.items() if s.role == "following")
    whole = bridge.asker.write

    async def lost(request: Any) -> Any:
        await whole(request)
        raise CommandError("unknown", "The connection was lost.")

    async def unsent(request: Any) -> Any:
        raise CommandError("unknown", "The connection was lost.")

    monkeypatch.setattr(bridge.asker, "write", lost)
    done = await bridge.reconfig(version=version, roles={follower: "observer"})
    assert done.reconciled and next(s.role for s in done.members if s.id == follower) == "observer"
    wanted = {"version": version, "roles": {follower: "observer"}}
    assert (await bridge.verdict(wanted, clock())).verdict == "applied"
    monkeypatch.setattr(bridge.asker, "write", unsent)
    await bridge.ready("1", "2", "3", observers=follower)
    back = {"version": done.version, "roles": {follower: "participant"}}
    assert (await bridge.refused("ensemble.reconfig", **back)).code == "failed", "the same session says so at once"
    with pytest.raises(CommandError) as refused:
        await bridge.verdict(back, clock())
    assert refused.value.problem.code == "invalid-state"
    began, bridge.later = clock(), MAX_SEND_DELAY_MS + 60_000
    assert (await bridge.verdict(back, began)).verdict == "not-applied"
    bridge.later = 0
    monkeypatch.setattr(bridge.asker, "write", whole)
    await bridge.reconfig(**back)
    assert (await bridge.verdict(wanted, began)).verdict == "undetermined"
    await bridge.ready("1", "2", "3")


@contextlib.contextmanager
def writing(hosts: str) -> Iterator[list[str]]:
    """Somebody who creates one znode after another; the names of those that were acknowledged."""
    written: list[str] = []
    ended = threading.Event()

    def write() -> None:
        client = KazooClient(hosts, timeout=6.0)
        client.start(20 * TIMEOUT_SCALE)
        client.ensure_path("/written")
        number = 0
        while not ended.is_set():
            number += 1
            with contextlib.suppress(KazooException):
                client.create(f"/written/{number:06d}")
                written.append(f"{number:06d}")
            ended.wait(0.005)
        client.stop()
        client.close()

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield written
    finally:
        ended.set()
        thread.join()
