"""Bridges on other hosts: certificates on both sides, and another bridge where one does not answer."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import ssl
import tempfile
import time
from collections.abc import AsyncIterator, Iterator
from datetime import timedelta
from pathlib import Path

import pytest
import pytest_asyncio
from websockets.asyncio.server import ServerConnection, serve

from dashboard.core.sharing import CapacityError
from dashboard.live import bridge_connection
from dashboard.live.hub import MAX_USER_CONNECTIONS, MAX_USER_SEARCHES, Hub
from tests.live.support import SCALE, Page, until
from tests.runtime.test_subscriptions import ClusterState
from tests.zookeeper.certificates import CertificateAuthority
from zkbridge.launcher.readiness import free_ports
from zkbridge.protocol.clusters import Bridges, Cluster
from zkbridge.protocol.frames import HEARTBEAT_TIMEOUT_SECONDS, Call, Hello, Result
from zkbridge.runtime import server as publisher
from zkbridge.runtime.server import CannotListen, StreamServer
from zkbridge.runtime.subscriptions import Values


@pytest.fixture
def folder() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="zs") as made:
        yield Path(made)


@pytest.fixture
def authority(folder: Path) -> CertificateAuthority:
    return CertificateAuthority(folder / "certificates")


def certified(authority: CertificateAuthority, name: str = "host", **how: timedelta) -> Bridges:
    certificate, key = authority.issue(name, "127.0.0.1", **how)
    return Bridges(str(authority.ca), str(certificate), str(key))


def on(bridges: Bridges, *ports: int) -> Cluster:
    """What a web process knows."""
    there = tuple(f"127.0.0.1:{port}" for port in ports)
    return Cluster("here", bridges=Bridges(bridges.ca, bridges.certificate, bridges.key, addresses=there))


async def start(folder: Path, run: str, bridges: Bridges, port: int, late: float = 0) -> StreamServer:
    """``late``: seconds by which the clock of its host is behind."""
    state = ClusterState()
    state.put("status", port=port)

    async def answer(call: Call) -> Result:
        return Result(call.id, {"by": run})

    def clock() -> float:
        return (time.time() - late) * 1000

    listening = Bridges(bridges.ca, bridges.certificate, bridges.key, f"127.0.0.1:{port}")
    server = StreamServer(
        folder / run / "bridge.sock",
        Values(state),
        hello=lambda: Hello(run, "here", clock()),
        epoch=lambda: 1,
        answer=answer,
        clock=clock,
        bridges=listening,
    )
    await server.open()
    return server


@pytest_asyncio.fixture
async def both(folder: Path, authority: CertificateAuthority) -> AsyncIterator[tuple[Hub, list[StreamServer]]]:
    ports, bridges = free_ports(2), certified(authority)
    servers = [await start(folder, f"run-{port}", bridges, port) for port in ports]
    hub = Hub(on(bridges, *ports))
    hub.start()
    yield hub, servers
    await hub.stop()
    for server in servers:
        await server.close()


async def test_another_bridge_takes_over_and_pages_are_not_told_that_one_is_gone(
    both: tuple[Hub, list[StreamServer]],
) -> None:
    hub, servers = both
    page = Page()
    hub.join(page.opened)
    hub.subscribe(page.opened, "status")
    await until("the first bridge is heard", lambda: "status" in page.values)
    first = page.values["status"]
    assert (await hub.call("node.add", {}, "ada"))["by"] == hub.run_id
    await asyncio.sleep(1.1)  # a connection that did not last is no reason to hurry
    await servers[0].close()
    await until("the other one is heard", lambda: page.values["status"] != first)
    assert (await hub.call("node.add", {}, "ada"))["by"] == hub.run_id
    assert {frame.get("bridge", "up") for frame in page.frames if frame["type"] == "heartbeat"} == {"up"}
    await servers[1].close()
    await until("both are gone", lambda: hub.get_bridge_state() == "down")


async def test_all_web_processes_use_the_bridge_that_has_answered_longest(
    folder: Path, authority: CertificateAuthority
) -> None:
    """Also one that begins when the first bridge is back, and when the second one has paused."""
    ports, bridges = free_ports(2), certified(authority)
    first, second = [await start(folder, f"run-{port}", bridges, port) for port in ports]
    hubs = [Hub(on(bridges, *ports)) for _ in range(2)]

    def all_use(run: str) -> bool:
        return [hub.run_id for hub in hubs] == [run, run]

    hubs[0].start()
    await until("the first one is used", lambda: hubs[0].run_id == f"run-{ports[0]}")
    await first.close()
    await until("the second one is used", lambda: hubs[0].run_id == f"run-{ports[1]}")
    first = await start(folder, "again", bridges, ports[0])
    hubs[1].start()
    await until("all use the second one", lambda: all_use(f"run-{ports[1]}"))
    second._woken -= HEARTBEAT_TIMEOUT_SECONDS * 1000 + 1  # as if its process had been paused
    second.wake()
    await until("all use the first one", lambda: all_use("again"))
    for hub in hubs:
        await hub.stop()
    for server in (first, second):
        await server.close()


async def test_a_bridge_that_has_just_begun_takes_nothing_over_whatever_its_clock_says(
    folder: Path, authority: CertificateAuthority
) -> None:
    """It may end again in a moment."""
    ports, bridges = free_ports(2), certified(authority)
    first = await start(folder, "first", bridges, ports[0])
    first._since -= bridge_connection.PROBATION_MS  # as if it had begun a minute ago
    second = await start(folder, "second", bridges, ports[1], late=3_600)
    hub = Hub(on(bridges, *ports))
    hub.start()
    await until("both answer", lambda: [*hub.get_bridge_addresses().values()] == ["up", "up"])
    assert hub.run_id == "first"
    await first.close()
    await until("the second one is used", lambda: hub.run_id == "second")
    await hub.stop()
    await second.close()


async def test_a_web_process_that_was_paused_itself_keeps_its_bridge(both: tuple[Hub, list[StreamServer]]) -> None:
    hub, _ = both
    page = Page()
    await hub.wait_for_bridge_state(5 * SCALE)
    hub.join(page.opened)
    time.sleep(HEARTBEAT_TIMEOUT_SECONDS + 0.1)  # noqa: ASYNC251 - as if the machine had no time for it
    await until("more beats", lambda: len(page.of("heartbeat")) > 3)
    assert len(page.of("hello")) == 1 and {beat.get("bridge", "up") for beat in page.of("heartbeat")} == {"up"}


async def test_the_end_of_a_bridge_that_is_not_in_use_is_told(
    both: tuple[Hub, list[StreamServer]], caplog: pytest.LogCaptureFixture
) -> None:
    """In the log once, to admins, and by `Hub.addresses`, from which /readyz and /metrics have it."""
    hub, servers = both
    admin, viewer = Page(), Page()
    admin.opened.role = "admin"
    for page in (admin, viewer):
        hub.join(page.opened)
    await until("both are up", lambda: [*hub.get_bridge_addresses().values()] == ["up", "up"])
    await servers[1].close()
    await until("one is gone", lambda: [*hub.get_bridge_addresses().values()] == ["up", "down"])
    _, address = hub.get_bridge_addresses()
    await until("the admin is told", lambda: admin.of("heartbeat")[-1].get("bridges_down") == [address])
    assert not any("bridges_down" in beat for beat in viewer.of("heartbeat")) and hub.get_bridge_state() == "up"
    await until("it was tried again", lambda: "Connect call failed" in caplog.text)
    await asyncio.sleep(2 * bridge_connection.MAX_RECONNECT_DELAY_SECONDS)
    assert caplog.text.count("Connect call failed") == 1


async def test_bridges_that_accept_connections_and_say_nothing_are_passed_over(
    folder: Path, authority: CertificateAuthority
) -> None:
    """As if their hosts hang. If there are only such bridges, pages are told."""
    ports, bridges = free_ports(3), certified(authority)

    async def hang(connection: ServerConnection) -> None:
        await connection.wait_closed()

    async with serve(hang, "127.0.0.1", ports[0], ssl=publisher.certified(bridges)):
        with socket.create_server(("127.0.0.1", ports[1])):
            last = await start(folder, "run", bridges, ports[2])
            hub = Hub(on(bridges, *ports))
            hub.start()
            await until("the last one is heard", lambda: hub.get_bridge_state() == "up", 20)
            await last.close()
            await until("all are gone", lambda: hub.get_bridge_state() == "down", 20)
            await hub.stop()


@pytest.mark.parametrize(
    ("whose", "web", "bridge"),
    [
        ("nobody", "", ""),
        ("a stranger", "certificate may be untrusted or expired", "unable to get local issuer certificate"),
        ("old", "certificate may be untrusted or expired", "certificate has expired"),
        ("distrustful", "certificate verification failed", ""),
    ],
)
async def test_nobody_without_a_valid_certificate_gets_a_byte(
    folder: Path, authority: CertificateAuthority, caplog: pytest.LogCaptureFixture, whose: str, web: str, bridge: str
) -> None:
    """Whoever refuses the other one logs why."""
    publisher._tell_refused.cache_clear()
    (port,) = free_ports(1)
    server = await start(folder, "run", certified(authority), port)
    stranger = certified(CertificateAuthority(folder / "others", "others"), "stranger")
    if whose == "nobody":
        reader, writer = await asyncio.open_connection(
            "127.0.0.1", port, ssl=ssl.create_default_context(cafile=authority.ca)
        )
        writer.write(b"GET / HTTP/1.1\r\n\r\n")
        with contextlib.suppress(OSError):
            assert await reader.read() == b""
        writer.close()
    else:
        own = {
            "a stranger": Bridges(str(authority.ca), stranger.certificate, stranger.key),
            "old": certified(authority, "old", lifetime=timedelta(days=-1)),
            "distrustful": stranger,
        }[whose]
        hub = Hub(on(own, port))
        hub.start()
        refused = f"Rejected the web process at 127.0.0.1: {bridge}" if bridge else ""
        await until("the logs say why", lambda: web in caplog.text and refused in caplog.text)
        assert hub.get_bridge_state() == "down"
        await hub.stop()
    await server.close()


async def test_strangers_who_show_no_certificate_do_not_keep_a_web_process_out(
    folder: Path, authority: CertificateAuthority
) -> None:
    """They come from the same address, and are too many. The oldest connections are ended."""
    (port,) = free_ports(1)
    bridges = certified(authority)
    server = await start(folder, "run", bridges, port)
    hubs = [Hub(on(bridges, port)) for _ in range(2)]
    strangers: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []

    def ended() -> int:
        return sum(reader.at_eof() for reader, _ in strangers)

    try:
        hubs[0].start()
        await until("a web process is connected", lambda: hubs[0].get_bridge_state() == "up")
        began = time.monotonic()
        for _ in range(publisher.UNFINISHED + 20):
            strangers.append(await asyncio.open_connection("127.0.0.1", port))
        await until("the first of them are ended", lambda: ended() >= 20)
        if time.monotonic() - began < publisher.HANDSHAKE:  # after that, all of them are
            assert ended() == 20 and all(reader.at_eof() for reader, _ in strangers[:20])
        hubs[1].start()
        await until("another one is connected", lambda: hubs[1].get_bridge_state() == "up")
        assert hubs[0].get_bridge_state() == "up"
    finally:
        for _, writer in strangers:
            writer.close()
        for hub in hubs:
            await hub.stop()
        await server.close()


async def test_certificates_are_renewed_while_a_bridge_runs(folder: Path, authority: CertificateAuthority) -> None:
    (port,) = free_ports(1)
    server = await start(folder, "run", certified(authority, lifetime=timedelta(days=-1)), port)
    hub = Hub(on(certified(authority), port))  # the same file, now with another certificate
    hub.start()
    await until("it is connected", lambda: hub.get_bridge_state() == "up")
    await hub.stop()
    await server.close()


async def test_what_keeps_a_bridge_from_listening_is_named(folder: Path, authority: CertificateAuthority) -> None:
    (port,) = free_ports(1)
    bridges = certified(authority)
    server = await start(folder, "one", bridges, port)
    with pytest.raises(
        CannotListen, match=rf"Cannot listen on 127\.0\.0\.1:{port}: .*'listen' in the cluster's 'bridges'"
    ):
        await start(folder, "two", bridges, port)
    await server.close()
    with pytest.raises(CannotListen, match=r"Cannot load .*nothing\.pem from the 'bridges' table: No such file"):
        await start(folder, "three", Bridges("nothing.pem", bridges.certificate, bridges.key), port)


async def test_a_file_that_a_web_process_cannot_use_is_named(
    folder: Path, authority: CertificateAuthority, caplog: pytest.LogCaptureFixture
) -> None:
    good, text = certified(authority), folder / "text.pem"
    text.write_text("no certificate")
    hubs = [Hub(on(Bridges(good.ca, good.certificate, str(file)), 1)) for file in ("/nothing.pem", text)]
    for hub in hubs:
        hub.start()
    words = "from the 'bridges' table"
    await until("one is missing", lambda: f"/nothing.pem {words}: No such file or directory" in caplog.text)
    await until("the other one has no key", lambda: f"{text} {words}: " in caplog.text)
    for hub in hubs:
        await hub.stop()


async def test_pages_of_all_web_processes_are_counted(folder: Path, authority: CertificateAuthority) -> None:
    (port,) = free_ports(1)
    bridges = certified(authority)
    server = await start(folder, "run", bridges, port)
    hubs = [Hub(on(bridges, port)) for _ in range(2)]
    pages = [Page() for _ in range(3)]
    for hub, page in zip((hubs[0], *hubs), pages, strict=False):
        hub.join(page.opened)
    await until(
        "all know of three",
        lambda: {page.of("heartbeat")[-1]["viewers"] for page in pages if page.of("heartbeat")} == {3},
    )
    await hubs[1].stop()
    await until("two are left", lambda: pages[0].of("heartbeat")[-1]["viewers"] == 2)
    await hubs[0].stop()
    await server.close()


async def test_nobody_has_more_in_all_web_processes_than_one_person_may(
    folder: Path, authority: CertificateAuthority
) -> None:
    (port,) = free_ports(1)
    bridges = certified(authority)
    server = await start(folder, "run", bridges, port)
    hubs = [Hub(on(bridges, port)) for _ in range(3)]

    def opened(hub: Hub, user: str) -> Page:
        page = Page()
        page.opened.user = user
        hub.join(page.opened)
        return page

    await asyncio.gather(*(hub.wait_for_bridge_state(5 * SCALE) for hub in hubs))
    greedy = [[opened(hub, "greedy") for _ in range(MAX_USER_CONNECTIONS)] for hub in hubs[:2]]
    for hub, pages in zip(hubs, greedy, strict=False):
        for number in range(MAX_USER_SEARCHES):
            hub.subscribe(pages[0].opened, f"search?q={number}")
    ann, half = opened(hubs[0], "ann"), MAX_USER_CONNECTIONS // 2
    await until("half of them are closed", lambda: [hub.browser_count for hub in hubs] == [half + 1, half, 0], 2.5)
    assert {len(pages[0].opened.topics) for pages in greedy} == {MAX_USER_SEARCHES // 2}
    assert {page.closed for pages in greedy for page in pages[:half]} == {None}
    with pytest.raises(CapacityError):
        opened(hubs[0], "greedy")
    for page in greedy[1][:half]:
        hubs[1].leave(page.opened)

    def has_room() -> bool:
        try:
            return bool(opened(hubs[0], "greedy"))
        except CapacityError:
            return False

    await until("there is room again", has_room)
    assert ann.closed is None
    for hub in hubs:
        await hub.stop()
    await server.close()
