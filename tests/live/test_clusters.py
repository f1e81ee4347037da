"""Several clusters in one web process: their addresses, their hubs, and what pages of one learn of the others."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import msgspec
import pytest
import pytest_asyncio
from asgiref.sync import sync_to_async
from asgiref.testing import ApplicationCommunicator
from channels.testing import HttpCommunicator
from django.conf import settings
from django.contrib.auth.models import User
from django.core.exceptions import ImproperlyConfigured

from dashboard.asgi import create_application
from dashboard.decoding.service import DecodingService
from dashboard.live.consumer import CLOSE_FORBIDDEN
from dashboard.live.hub import TOPIC_GRACE_SECONDS, ClusterBoard, Hub
from dashboard.models import Grant
from dashboard.urls import validate_prefix
from tests.live.support import FakeBridge, Page, until
from tests.live.test_consumer import ORIGIN, Socket, join
from zkbridge.protocol.calls import VIEW
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.frames import Snapshot

ONE = Cluster("one", title="One", label="production", allow_changes=True)
TWO = Cluster("two", title="Two", protected=("/kafka",))


class Both:
    """Two clusters, each with a bridge, and the application that shows them."""

    def __init__(self, folder: Path) -> None:
        self.bridges = [FakeBridge(folder / f"{cluster.name}.sock") for cluster in (ONE, TWO)]
        board = ClusterBoard()
        places = []
        for cluster in (ONE, TWO):
            own = msgspec.structs.replace(cluster, socket=str(folder / f"{cluster.name}.sock"))
            places.append((cluster, Hub(own, board)))
        for place in places:
            board.add(*place)
        self.hubs = [hub for _, hub in places]
        self.app = create_application(places, [ORIGIN], DecodingService())


@pytest_asyncio.fixture
async def both(socket_path: Path) -> AsyncIterator[Both]:
    made = Both(socket_path.parent)
    for bridge in made.bridges:
        await bridge.start()
    yield made
    for hub in made.hubs:
        await hub.stop()
    for bridge in made.bridges:
        await bridge.stop()


def states(page: Page) -> dict[str, str]:
    """As the last beat told."""
    beats = page.of("heartbeat")
    return beats[-1].get("states", {}) if beats else {}


async def test_a_page_of_one_learns_how_the_others_do(both: Both) -> None:
    one, two = both.bridges
    page = Page()
    both.hubs[0].join(page.opened)
    await until("hello is sent", lambda: page.of("hello"))
    hello = page.of("hello")[0]
    assert hello["name"] == "one"
    first, second = hello["clusters"]
    assert first == {"name": "one", "title": "One", "label": "production"} and second == {"name": "two", "title": "Two"}
    await until("each bridge is asked once", lambda: one.asked == two.asked == ["status"])
    assert set(states(page).values()) <= {"connecting"}
    await one.send(Snapshot("status", 1, 1, {"state": "live"}))
    await two.send(Snapshot("status", 1, 1, {"state": "no-quorum"}))
    await until("both are told", lambda: states(page) == {"one": "live", "two": "no-quorum"})
    await two.stop()
    await until("the loss of one is told", lambda: states(page) == {"one": "live", "two": "down"})
    assert page.of("heartbeat")[-1].get("bridge", "up") == "up"
    both.hubs[0].leave(page.opened)


async def test_how_a_cluster_does_is_followed_when_no_page_shows_it(both: Both) -> None:
    page = Page()
    both.hubs[0].join(page.opened)
    both.hubs[0].subscribe(page.opened, "status")
    await until("the bridge is asked once", lambda: both.bridges[0].asked == ["status"])
    both.hubs[0].unsubscribe(page.opened, "status")
    both.hubs[0].tick(time.monotonic() + TOPIC_GRACE_SECONDS + 1)
    await both.bridges[0].send(Snapshot("status", 1, 1, {"state": "live"}))
    await until("it is told all the same", lambda: states(page).get("one") == "live")
    assert not both.bridges[0].ended
    both.hubs[0].leave(page.opened)


async def test_of_a_single_cluster_nothing_is_said(hub: Hub, bridge: FakeBridge) -> None:
    page = Page()
    hub.join(page.opened)
    await until("a beat", lambda: page.of("heartbeat"))
    assert "clusters" not in page.of("hello")[0] and "states" not in page.of("heartbeat")[-1]
    assert bridge.asked == []
    hub.leave(page.opened)


@pytest.mark.usefixtures("database")
@pytest.mark.parametrize(("path", "cluster"), [("/live", "one"), ("/c/one/live", "one"), ("/c/two/live", "two")])
async def test_sockets_are_of_the_cluster_of_their_address(both: Both, path: str, cluster: str) -> None:
    socket = Socket(both.hubs[0], await join(), path=path, app=both.app)
    assert (await socket.connect())[0]
    hello = await socket.frame("hello")
    assert hello["name"] == cluster and hello.get("read_only", False) == (cluster == "two")
    await socket.disconnect()


@pytest.mark.parametrize("path", ["/c/three/live", "/c/two/live/", "/c//live", "/c/two", "/c/two/c/one/live"])
async def test_no_other_address_has_a_socket(both: Both, path: str) -> None:
    socket = Socket(both.hubs[0], path=path, app=both.app)
    assert not (await socket.connect())[0]


async def get(app: Any, path: str, cookie: str = "", *headers: tuple[bytes, bytes]) -> tuple[int, bytes]:
    jar = f"{settings.SESSION_COOKIE_NAME}={cookie}".encode()
    answer = await HttpCommunicator(
        app, "GET", path, headers=[(b"host", b"testserver"), (b"cookie", jar), *headers]
    ).get_response(20)
    return answer["status"], answer["body"]


@pytest.mark.usefixtures("database")
async def test_each_cluster_is_shown_to_those_alone_who_may_look_at_it(both: Both) -> None:
    cookie = await join()
    user = await User.objects.aget(username="ann")
    await sync_to_async(user.user_permissions.clear)()
    assert (await get(both.app, "/znodes", cookie))[0] == 403
    await Grant.objects.acreate(user=user, permission=VIEW, cluster="two")
    for path, status in (("/znodes", 302), ("/c/one/znodes", 403), ("/api/me", 403), ("/c/two/api/me", 200)):
        assert (await get(both.app, path, cookie))[0] == status, path
    refused = Socket(both.hubs[0], cookie, app=both.app)
    assert (await refused.connect())[0] and await refused.closed() == CLOSE_FORBIDDEN
    shown = Socket(both.hubs[0], cookie, path="/c/two/live", app=both.app)
    assert (await shown.connect())[0]
    assert "clusters" not in await shown.frame("hello")
    assert "states" not in await shown.frame("heartbeat")
    await shown.disconnect()


@pytest.mark.usefixtures("database")
async def test_requests_are_of_the_cluster_of_their_address(both: Both) -> None:
    cookie = await join()
    for path, protected in (("/api/me", False), ("/c/one/api/me", False), ("/c/two/api/me", True)):
        status, body = await get(both.app, path, cookie)
        me = msgspec.json.decode(body)
        assert status == 200 and ("/kafka" in me["protected"]) is protected and me["read_only"] is protected
    for path, title in (("/", "One"), ("/znodes", "One"), ("/c/two/", "Two"), ("/c/two/znodes", "Two")):
        status, body = await get(both.app, path, cookie)
        if status == 503:
            pytest.skip("the page has not been built")
        base = "/c/two" if title == "Two" else ""
        assert status == 200 and f"<title>{title} ·".encode() in body
        assert f'data-base="{base}"'.encode() in body


@pytest.mark.usefixtures("database")
async def test_a_proxy_may_remove_the_path_of_all_addresses_or_pass_it_on(both: Both, settings: Any) -> None:
    settings.PREFIX, cookie = "/zoo", await join()
    app = create_application([(ONE, both.hubs[0]), (TWO, both.hubs[1])], [ORIGIN], DecodingService())
    for path, root in (("/", "/zoo"), ("/c/two/", "/zoo/c/two")):
        for sent in (path, f"/zoo{path}"):
            assert b'<html lang="en" data-home="/zoo">' in (await get(app, sent, cookie))[1]
            described = msgspec.json.decode((await get(app, f"{sent}api/openapi.json"))[1])
            assert f"{root}/api/me" in described["paths"]
    assert (await get(app, "/zoo", cookie))[0] != 404 == (await get(app, "/zoological", cookie))[0]


@pytest.mark.parametrize("prefix", ["/lab", "/api/zoo", "/c", "/static", "/livez"])
def test_a_path_like_those_of_its_own_pages_is_refused(prefix: str) -> None:
    validate_prefix("/zooscope")
    with pytest.raises(ImproperlyConfigured, match="ZOOSCOPE_URL"):
        validate_prefix(prefix)


@pytest.mark.usefixtures("database")
async def test_health_is_true_from_the_first_answer_on_and_outlives_one_of_two_bridges(both: Both) -> None:
    async def health(path: str = "/healthz") -> tuple[int, str]:
        status, body = await get(both.app, path)
        return status, msgspec.json.decode(body)["bridge"]

    assert await health() == (200, "up"), "nobody has asked before"
    await both.bridges[0].stop()
    await until("the loss is known", lambda: both.hubs[0].get_bridge_state() == "down")
    assert [await health(path) for path in ("/healthz", "/c/one/healthz", "/c/two/healthz")] == [
        (200, "up"),
        (503, "down"),
        (200, "up"),
    ]
    status, body = await get(both.app, "/readyz")
    assert status == 200 and msgspec.json.decode(body)["bridges"] == {"one": "down", "two": "up"}
    await both.bridges[1].stop()
    await until("the loss is known", lambda: both.hubs[1].get_bridge_state() == "down")
    assert await health() == (503, "down")


@pytest.mark.usefixtures("database")
async def test_a_stranger_does_not_read_the_names_of_private_clusters(both: Both) -> None:
    hidden = msgspec.structs.replace(TWO, private=True)
    app = create_application([(ONE, both.hubs[0]), (hidden, both.hubs[1])], [ORIGIN], DecodingService())
    assert msgspec.json.decode((await get(app, "/readyz"))[1])["bridges"] == {"one": "up"}


async def test_health_does_not_call_a_bridge_gone_that_is_there_and_says_nothing(socket_path: Path) -> None:
    hub = Hub(Cluster("here", title="here", socket=str(socket_path)))
    async with await asyncio.start_unix_server(lambda reader, writer: None, str(socket_path)):
        assert await hub.wait_for_bridge_state(0.1) == "unresponsive"
        await hub.stop()


@pytest.mark.usefixtures("database")
@pytest.mark.parametrize(
    ("path", "problem"),
    [("/c/three/", False), ("/c/three/api/me", False), ("/c/two/nothing", False), ("/c/two/api/nothing", True)],
)
async def test_what_is_not_there_is_told_as_everywhere(both: Both, path: str, problem: bool) -> None:
    status, body = await get(both.app, path, await join())
    assert status == 404 and body.startswith(b'{"problem"') is problem


@pytest.mark.usefixtures("database")
async def test_a_header_does_not_choose_the_cluster(both: Both) -> None:
    """daphne takes the root of addresses from a header that anybody can send."""
    scope = {
        "type": "http",
        "method": "GET",
        "path": "/api/me",
        "root_path": "/c/two",
        "query_string": b"",
        "headers": [(b"host", b"testserver")],
        "http_version": "1.1",
    }
    caller = ApplicationCommunicator(both.app, scope)
    await caller.send_input({"type": "http.request", "body": b""})
    assert (await caller.receive_output(20))["status"] == 401
