"""A page's WebSocket through the whole ASGI application: origins, joining, limits, ends of sessions."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import msgspec
import pytest
import pytest_asyncio
from asgiref.sync import sync_to_async
from channels.testing import HttpCommunicator, WebsocketCommunicator
from django.conf import settings
from django.contrib.auth.models import Group, Permission, User
from django.contrib.sessions.models import Session
from django.test import Client
from django.utils import timezone
from msgspec.structs import replace

from dashboard.accounts.permissions import OPERATORS
from dashboard.asgi import create_application
from dashboard.core import csrf
from dashboard.core.sharing import FairPool
from dashboard.decoding.service import DecodingService
from dashboard.live import consumer
from dashboard.live.consumer import CLOSE_FORBIDDEN
from dashboard.live.hub import Hub
from dashboard.live.origins import CLOSE_FORBIDDEN_ORIGIN, is_allowed_origin
from tests.live.support import SCALE, FakeBridge, until
from zkbridge.protocol.calls import METHODS, VIEW
from zkbridge.protocol.frames import Delta, Snapshot
from zkbridge.protocol.topics import MAX_PATH_BYTES, MAX_TOPIC_KEY_LENGTH, format_topic

pytestmark = pytest.mark.usefixtures("database")

ORIGIN = "http://zoo.example:8123"


class Socket(WebsocketCommunicator):
    """Opens /live as a browser would."""

    def __init__(
        self,
        hub: Hub,
        cookie: str = "",
        origin: str | None = ORIGIN,
        path: str = "/live",
        app: Any = None,
        host: str = "zoo.example:8123",
    ) -> None:
        headers = [(b"host", host.encode())]
        if cookie:
            headers.append((b"cookie", f"{settings.SESSION_COOKIE_NAME}={cookie}".encode()))
        if origin is not None:
            headers.append((b"origin", origin.encode()))
        app = app or create_application([(settings.CLUSTERS[0], hub)], [ORIGIN], DecodingService())
        super().__init__(app, path, headers)

    async def frame(self, *kinds: str) -> dict[str, Any]:
        """The next frame that is no beat, or the next of ``kinds``."""
        while True:
            frame: dict[str, Any] = msgspec.json.decode(await self.receive_from(5))
            if frame["type"] in kinds or not kinds and frame["type"] != "heartbeat":
                return frame

    async def say(self, text: str) -> None:
        await self.send_to(text_data=text)

    async def closed(self) -> int:
        """The code that the server closes with; frames before it are skipped."""
        while True:
            output = await self.receive_output(5)
            if output["type"] == "websocket.close":
                return int(output["code"])


def operators() -> Group:
    """The group that the migrations made, or made again where an earlier test emptied the database."""
    group, _ = Group.objects.get_or_create(name=OPERATORS)
    group.permissions.set(Permission.objects.filter(codename__in=METHODS))
    return group


SEED = "seed"


@sync_to_async
def join(name: str = "ann", *, operator: bool = False) -> str:
    user = User.objects.create_user(name)
    user.user_permissions.add(Permission.objects.get(codename=VIEW))
    if operator:
        user.groups.add(operators())
    client = Client()
    client.force_login(user)
    session = client.session
    session[csrf.SEED_SESSION_KEY] = SEED
    session.save()
    return client.cookies[settings.SESSION_COOKIE_NAME].value


@pytest_asyncio.fixture
async def opened(hub: Hub, bridge: FakeBridge) -> AsyncIterator[Socket]:
    await until("the bridge is up", lambda: hub._bridge.state == "up")
    socket = Socket(hub, await join())
    assert (await socket.connect())[0]
    yield socket
    await socket.disconnect()


async def test_who_may_look_at_the_cluster_no_more_is_told_so(opened: Socket) -> None:
    await opened.frame("hello")
    user = await User.objects.aget(username="ann")
    await sync_to_async(user.user_permissions.clear)()
    await opened.say('{"op": "subscribe", "topic": "status"}')
    assert (await opened.frame("error"))["problem"]["code"] == "not-permitted"
    assert await opened.closed() == CLOSE_FORBIDDEN


async def test_hello_says_who_it_is(opened: Socket) -> None:
    hello = await opened.frame()
    assert (hello["type"], hello["user"], hello["role"], hello["run"]) == ("hello", "ann", "viewer", "run-1")
    assert "permissions" not in hello


async def test_a_page_whose_frame_cannot_be_sent_is_closed(
    hub: Hub, bridge: FakeBridge, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def broken(*_: object, **__: object) -> None:
        raise RuntimeError("too long a frame")

    monkeypatch.setattr(consumer.LiveConsumer, "send", broken)
    socket = Socket(hub, await join())
    await socket.connect()
    assert await socket.closed() == consumer.CLOSE_INTERNAL_ERROR


async def test_an_operator_may_act(hub: Hub, bridge: FakeBridge) -> None:
    socket = Socket(hub, await join(operator=True))
    await socket.connect()
    hello = await socket.frame()
    assert hello["role"] == "operator" and set(hello["permissions"]) == set(METHODS)
    await socket.disconnect()


async def test_a_page_is_told_whether_anybody_may_change_the_tree(
    hub: Hub, bridge: FakeBridge, monkeypatch: pytest.MonkeyPatch
) -> None:
    for allowed in (False, True):
        monkeypatch.setattr(settings, "CLUSTERS", (replace(settings.CLUSTERS[0], allow_changes=allowed),))
        socket = Socket(hub, await join(f"ann-{allowed}"))
        await socket.connect()
        assert (await socket.frame()).get("read_only", False) is not allowed
        await socket.disconnect()


async def test_a_topic_from_bridge_to_page(opened: Socket, bridge: FakeBridge) -> None:
    await opened.frame()
    await opened.say('{"op":"subscribe","topic":"status"}')
    await until("the bridge was asked", lambda: bridge.asked == ["status"])
    await bridge.send(Snapshot("status", 1, 1, {"a": 1}))
    await bridge.send(Delta("status", 1, 2, {"a": 2}))
    assert (await opened.frame())["data"] == {"a": 1}
    assert (await opened.frame())["patch"] == {"a": 2}
    await opened.say('{"op":"ack","n":4}')
    await opened.say('{"op":"unsubscribe","topic":"status"}')
    await until("the hub knows", lambda: True)


@pytest.mark.parametrize(
    "origin",
    [
        None,
        "http://zoo.example",
        "https://zoo.example:8123",
        "http://zoo.example:8124",
        "http://evil.example:8123",
        "null",
        "http://zoo.example:8123.evil.example",
        "http://[",
        "http://x:99999999",
        "http://evil@zoo.example:8123",
        "*",
    ],
)
async def test_other_origins_are_refused_before_anything_else(hub: Hub, origin: str | None) -> None:
    socket = Socket(hub, await join(), origin=origin)
    assert (await socket.connect())[0]
    assert "ZOOSCOPE_ORIGINS" in (await socket.frame())["problem"]["hint"]
    assert await socket.closed() == CLOSE_FORBIDDEN_ORIGIN
    assert not hub._browsers


@pytest.mark.parametrize(
    ("origin", "host", "ours"),
    [
        (ORIGIN, "127.0.0.1:8000", True),
        ("http://zoo.example:9000", "zoo.example:9000", True),
        ("http://zoo.example", "zoo.example", True),
        ("http://zoo.example:9000", "zoo.example:8123", False),
        ("https://zoo.example:9000", "zoo.example:9000", False),
        ("http://evil.example:9000", "evil.example:9000", False),
    ],
)
def test_only_the_port_may_be_another_and_only_where_the_page_asks_there(origin: str, host: str, ours: bool) -> None:
    """As through a tunnel, or where a port is mapped."""
    assert is_allowed_origin(origin, host, [ORIGIN]) is ours


async def test_other_paths_are_refused(hub: Hub) -> None:
    assert (await Socket(hub, await join(), path="/other").connect())[0] is False


@pytest.mark.parametrize("cookie", ["", "nonsense", "x" * 32])
async def test_who_has_not_joined_is_told_so_and_closed(hub: Hub, cookie: str) -> None:
    socket = Socket(hub, cookie)
    assert (await socket.connect())[0]
    assert (await socket.frame())["problem"]["code"] == "not-authenticated"
    assert await socket.closed() == consumer.CLOSE_NOT_AUTHENTICATED
    assert not hub._browsers


async def test_too_many_pages_of_one_user(hub: Hub, bridge: FakeBridge) -> None:
    hub._browser_slots = FairPool(10, max_per_user=2)
    cookie = await join()
    pages = [Socket(hub, cookie) for _ in range(3)]
    for page in pages:
        assert (await page.connect())[0]
    assert (await pages[2].frame())["problem"]["code"] == "too-many"
    assert await pages[2].closed() == consumer.CLOSE_CONNECTION_LIMIT
    other = Socket(hub, await join("bob"))
    await other.connect()
    assert (await other.frame())["type"] == "hello"
    for page in (*pages[:2], other):
        await page.disconnect()


@pytest.mark.parametrize(
    "text",
    [
        " ",
        "{",
        "[]",
        "7",
        '{"op":"call","id":1,"method":"node.kill"}',
        '{"op":"subscribe"}',
        '{"op":"ack","n":-1}',
        '{"op":"subscribe","topic":"status","more":1}',
        '{"op":"ack","n":99}',
        '{"a":' * 12_000,
        '{"op":"ack","n":1e99}',
    ],
)
async def test_malformed_frames_are_refused_and_the_socket_lives(opened: Socket, bridge: FakeBridge, text: str) -> None:
    await opened.frame()
    await opened.say(text)
    assert (await opened.frame())["problem"]["code"] == "bad-frame"
    await opened.say('{"op":"subscribe","topic":"nonsense"}')
    trouble = await opened.frame()
    assert trouble["problem"]["code"] == "unknown-topic" and trouble["topic"] == "nonsense"
    assert bridge.calls == [] and bridge.asked == []


async def test_the_longest_path_that_is_made_can_be_shown(opened: Socket, bridge: FakeBridge) -> None:
    path = "/" + "a" * (MAX_PATH_BYTES - 3)
    topic = format_topic("children", path=path, offset=100_000, limit=500, order="newest", filter="é" * 100)
    await opened.frame()
    await opened.say(f'{{"op":"subscribe","topic":"{topic}"}}')
    await until("the bridge was asked", lambda: bridge.asked == [topic])


async def test_a_topic_that_is_too_long_is_refused_by_its_name(opened: Socket, bridge: FakeBridge) -> None:
    """It was cut, so that the page did not know which, and waited for ever."""
    topic = format_topic("znode", path="/" + "a" * MAX_TOPIC_KEY_LENGTH)
    await opened.frame()
    await opened.say(f'{{"op":"subscribe","topic":"{topic}"}}')
    trouble = await opened.frame()
    assert trouble["topic"] == topic and "The limit is 20,000" in trouble["problem"]["message"]
    assert bridge.asked == []


async def test_binary_frames_are_refused(opened: Socket) -> None:
    await opened.frame()
    await opened.send_to(bytes_data=b'{"op":"ack","n":1}')
    assert (await opened.frame())["problem"]["code"] == "bad-frame"


async def test_repeated_malformed_frames_close(opened: Socket) -> None:
    for _ in range(consumer.MAX_MALFORMED_FRAMES + 1):
        await opened.say("{")
    assert await opened.closed() == consumer.CLOSE_MALFORMED_FRAMES


async def test_a_frame_too_large_closes(opened: Socket) -> None:
    await opened.frame()
    await opened.say('{"op":"subscribe","topic":"' + "é" * 33_000 + '"}')
    assert (await opened.frame())["problem"]["code"] == "too-large"
    assert await opened.closed() == consumer.CLOSE_FRAME_TOO_LARGE


async def test_a_flood_closes(opened: Socket, bridge: FakeBridge) -> None:
    for _ in range(1_000):
        await opened.say('{"op":"subscribe","topic":"status"}')
    assert await opened.closed() == consumer.CLOSE_RATE_LIMITED
    assert bridge.asked == ["status"]


async def test_signing_out_ends_the_socket(opened: Socket, hub: Hub) -> None:
    """Also where another process does it."""
    await opened.frame()
    await sync_to_async(Session.objects.all().delete)()
    assert (await opened.frame())["problem"]["code"] == "not-authenticated"
    assert await opened.closed() == consumer.CLOSE_NOT_AUTHENTICATED
    assert not hub._browsers


async def test_signing_out_ends_the_sessions_sockets_at_once_and_no_others(hub: Hub, bridge: FakeBridge) -> None:
    """Without the page asking anything, and long before the next look at who it is."""
    app = create_application([(settings.CLUSTERS[0], hub)], [ORIGIN], DecodingService())
    cookie, other = await join(), await join("bob")
    pages = [Socket(hub, key, app=app) for key in (cookie, cookie, other)]
    for page in pages:
        await page.connect()
        await page.frame("hello")
    jar = f"{settings.SESSION_COOKIE_NAME}={cookie}"
    headers = [(b"host", b"testserver"), (b"cookie", jar.encode()), (b"x-csrftoken", csrf.derive_token(SEED).encode())]
    answer = await HttpCommunicator(app, "POST", "/logout", headers=headers).get_response(5 * SCALE)
    assert answer["status"] == 303
    for page in pages[:2]:
        assert (await page.frame("error"))["problem"]["code"] == "not-authenticated"
        assert await page.closed() == consumer.CLOSE_NOT_AUTHENTICATED
    await pages[2].say('{"op":"subscribe","topic":"nonsense"}')
    assert (await pages[2].frame("error"))["problem"]["code"] == "unknown-topic"
    assert [viewer.user for viewer in hub._browsers] == ["bob"]
    await pages[2].disconnect()


async def test_an_open_page_says_that_its_user_was_seen(hub: Hub, bridge: FakeBridge) -> None:
    cookies = [await join(name) for name in ("ann", "bob")]
    await User.objects.filter(username="ann").aupdate(last_login="2020-01-01T00:00Z")
    await User.objects.filter(username="bob").aupdate(last_login=None)  # as for somebody who has never logged in
    app = create_application([(settings.CLUSTERS[0], hub)], [ORIGIN], DecodingService())
    pages = [Socket(hub, cookie, app=app) for cookie in cookies]
    for page in pages:
        await page.connect()
    async with asyncio.timeout(10 * SCALE):
        while await User.objects.filter(username="ann", last_login__lt="2021-01-01T00:00Z").aexists():  # noqa: ASYNC110
            await asyncio.sleep(0.05)
    assert (await User.objects.aget(username="bob")).last_login is None
    for page in pages:
        await page.disconnect()


async def test_a_session_that_expires_ends_its_page(
    hub: Hub, bridge: FakeBridge, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(consumer, "REAUTHORIZE_INTERVAL_SECONDS", 0.1)
    socket = Socket(hub, await join())
    await socket.connect()
    await socket.frame()
    await sync_to_async(Session.objects.update)(expire_date=timezone.now())
    assert await socket.closed() == consumer.CLOSE_NOT_AUTHENTICATED


async def test_a_new_role_is_told(hub: Hub, bridge: FakeBridge, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(consumer, "REAUTHORIZE_INTERVAL_SECONDS", 0.1)
    socket = Socket(hub, await join())
    await socket.connect()
    assert (await socket.frame("hello"))["role"] == "viewer"

    def promote() -> None:
        User.objects.get().groups.add(operators())

    await sync_to_async(promote)()
    while (await socket.frame("hello"))["role"] != "operator":
        pass
    await socket.disconnect()
    await until("it left", lambda: not hub._browsers)


async def test_a_database_that_fails_ends_no_socket_at_once(
    opened: Socket, hub: Hub, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked: list[str] = []

    async def broken(key: str, *_: object) -> Any:
        asked.append(key)
        raise OSError("disk full")

    await opened.frame()
    monkeypatch.setattr(consumer.permissions, "load_session_access", broken)
    monkeypatch.setattr(consumer, "REAUTHORIZE_INTERVAL_SECONDS", 0.01)
    await until("it was looked several times", lambda: len(asked) > 3)
    await opened.say('{"op":"subscribe","topic":"nonsense"}')
    assert (await opened.frame())["problem"]["code"] == "unknown-topic"
    monkeypatch.setattr(consumer, "MAX_UNVERIFIED_SECONDS", 0)
    assert await opened.closed() == consumer.CLOSE_NOT_AUTHENTICATED
