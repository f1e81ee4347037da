"""The WebSocket of a page. It knows the user and the subscriptions, but nothing about the cluster. It only reads;
changes use HTTP."""

from __future__ import annotations

import asyncio
import logging
import re
import time
from collections.abc import Collection
from typing import Any

import msgspec
from channels.consumer import get_handler_name
from channels.generic.websocket import AsyncWebsocketConsumer
from django.conf import settings

from dashboard.accounts import permissions, sso
from dashboard.accounts.viewers import SessionStore
from dashboard.core import addresses, clusters, errors
from dashboard.core.sharing import CapacityError
from dashboard.live.hub import CLOSE_CONNECTION_LIMIT, Hub
from dashboard.live.open_page import BrowserConnection
from zkbridge.protocol.base import Problem
from zkbridge.protocol.frames import MAX_BROWSER_FRAME_BYTES, Ack, ClientFrame, ErrorFrame, Subscribe
from zkbridge.protocol.topics import InvalidTopicError


class TokenBucket:
    """Limits how many frames a page can send. No I/O; the clock is an argument. It has up to ``size`` frames, and gets
    ``rate`` more each second."""

    def __init__(self, size: float, rate: float) -> None:
        self._size = size
        self._rate = rate
        self._left = size
        self._at = 0.0

    def take(self, now: float) -> bool:
        """Take one; False if it is empty."""
        self._left = min(self._size, self._left + (now - self._at) * self._rate)
        self._at = now
        if self._left < 1:
            return False
        self._left -= 1
        return True


REAUTHORIZE_INTERVAL_SECONDS = 30.0
"""Seconds after which a page's user is checked again, even if no rights have changed, because sessions expire."""

MAX_UNVERIFIED_SECONDS = 60.0
"""Seconds after which a page is closed if this was not possible."""

MAX_MALFORMED_FRAMES = 8
"""Malformed frames that a socket can send. The next one closes it."""

CLOSE_NOT_AUTHENTICATED, CLOSE_MALFORMED_FRAMES, CLOSE_FRAME_TOO_LARGE, CLOSE_RATE_LIMITED = 4401, 4400, 4009, 4029
CLOSE_FORBIDDEN_ORIGIN = CLOSE_FORBIDDEN = 4403
"""The close code for a page at a wrong address, or on a cluster that its user may not look at."""
CLOSE_INTERNAL_ERROR = 1011

logger = logging.getLogger(__name__)

_decoder: msgspec.json.Decoder[ClientFrame] = msgspec.json.Decoder(ClientFrame)
_encoder = msgspec.json.Encoder()


class LiveConsumer(AsyncWebsocketConsumer):  # type: ignore[misc]
    """One page. The hub does the rest (`dashboard.live.hub`)."""

    channel_layer_alias = None
    """Not used, because the hub sends frames to many pages."""

    page: BrowserConnection | None = None

    async def dispatch(self, message: dict[str, Any]) -> None:
        """Call the handler of a message. Unlike Channels, this starts no thread for each message to close old database
        connections."""
        await getattr(self, get_handler_name(message))(message)

    async def connect(self) -> None:
        self.hub: Hub = self.scope["hub"]
        self.asking = TokenBucket(600, 20)
        self.acking = TokenBucket(400, 50)
        self.bad = 0
        self.checked = time.monotonic()
        self.tasks: list[asyncio.Task[None]] = []
        await self.accept()
        page = BrowserConnection(self.send, self.close)
        if not await self.identify(page):
            problem = Problem(
                "not-authenticated",
                "You are not signed in, or your session has expired.",
                "Sign in or open an invite link.",
            )
            await self.turn_away(problem, CLOSE_NOT_AUTHENTICATED)
            return
        if not self.sees(page):
            await self.turn_away(permissions.no_access_problem(clusters.get_scope_cluster(self.scope)), CLOSE_FORBIDDEN)
            return
        page.address = addresses.get_client_network(self.address())
        try:
            self.hub.join(page)
        except CapacityError as full:
            words = (
                "You have too many tabs open."
                if full.user_limit_reached
                else "The server has reached its connection limit."
            )
            await self.turn_away(
                Problem("too-many", words, "Close some tabs, or try again later."), CLOSE_CONNECTION_LIMIT
            )
            return
        self.page = page
        self.scope["sockets"].add(self.session(), self.signed_out)
        self.tasks = [asyncio.create_task(self.write(page)), asyncio.create_task(self.keep_checking(page))]
        logger.info("WebSocket of %s connected from %s", page.user, self.address())

    async def write(self, page: BrowserConnection) -> None:
        """Send the page's frames. If this fails, close the socket, so that the page reconnects at once."""
        try:
            await page.run()
        except Exception:
            logger.exception("Cannot send a frame to a WebSocket of %s", page.user)
            await self.close(CLOSE_INTERNAL_ERROR)

    async def turn_away(self, problem: Problem, code: int) -> None:
        logger.info("Rejected a WebSocket from %s: %s", self.address(), problem.code)
        await self.send(_encoder.encode(ErrorFrame(problem)).decode())
        await self.close(code)

    async def disconnect(self, code: int) -> None:
        for task in self.tasks:
            task.cancel()
        if self.page is not None:
            self.scope["sockets"].discard(self.session(), self.signed_out)
            self.hub.leave(self.page)
            logger.info("WebSocket of %s closed with code %s", self.page.user, code)

    async def receive(self, text_data: str | None = None, bytes_data: bytes | None = None) -> None:
        page = self.page
        if page is None or page.close_code is not None:
            return
        size = len((text_data or "").encode()) if bytes_data is None else len(bytes_data)
        if size > MAX_BROWSER_FRAME_BYTES:
            self.refuse(page, "too-large", f"The frame has {size} bytes, but the limit is {MAX_BROWSER_FRAME_BYTES}.")
            self.end(page, CLOSE_FRAME_TOO_LARGE, "frame too large")
            return
        try:
            if text_data is None:
                raise msgspec.DecodeError("binary frames are not supported")
            frame = _decoder.decode(text_data)
            bucket = self.acking if isinstance(frame, Ack) else self.asking
            if not bucket.take(time.monotonic()):
                self.refuse(page, "too-many", "The client is sending frames too fast.")
                self.end(page, CLOSE_RATE_LIMITED, "too many frames")
            elif isinstance(frame, Ack):
                self.hub.ack(page, frame.n)
            elif isinstance(frame, Subscribe):
                self.subscribe(page, frame.topic)
            else:
                self.hub.unsubscribe(page, frame.topic)
        except (msgspec.DecodeError, ValueError, RecursionError) as error:
            self.bad += 1
            self.refuse(page, "bad-frame", f"The frame is not valid: {error}.")
            if self.bad > MAX_MALFORMED_FRAMES:
                self.end(page, CLOSE_MALFORMED_FRAMES, "too many malformed frames")

    def subscribe(self, page: BrowserConnection, topic: str) -> None:
        try:
            self.hub.subscribe(page, topic)
        except InvalidTopicError as bad:
            self.hub.send_error(page, bad.problem, topic)

    async def keep_checking(self, page: BrowserConnection) -> None:
        while page.close_code is None:
            await self.scope["sockets"].wait_for_revision_change(page.user, self.number, REAUTHORIZE_INTERVAL_SECONDS)
            async with self.scope["sockets"].recheck_slots:
                await self.check(page)

    async def check(self, page: BrowserConnection) -> None:
        """Read the user again. Close the socket if the session has ended, and tell the page about new rights."""
        before = (page.role, page.user, page.permission_names, page.clusters)
        try:
            joined = await self.identify(page)
        except Exception:
            logger.exception("Cannot revalidate the session of %s", page.user)
            if time.monotonic() - self.checked > MAX_UNVERIFIED_SECONDS:
                self.end(page, CLOSE_NOT_AUTHENTICATED, "session validation failed")
            return
        self.checked = time.monotonic()
        if not joined:
            self.signed_out()
        elif not self.sees(page):
            self.hub.send_error(page, permissions.no_access_problem(clusters.get_scope_cluster(self.scope)))
            self.end(page, CLOSE_FORBIDDEN, "access to this cluster was revoked")
        elif before != (page.role, page.user, page.permission_names, page.clusters):
            self.hub.send_hello(page)

    def signed_out(self) -> None:
        """The session has ended. Tell the page, and close its socket."""
        if self.page is not None and self.page.close_code is None:
            self.hub.send_error(
                self.page,
                Problem("not-authenticated", "You have been signed out.", "Sign in again or open an invite link."),
            )
            self.end(self.page, CLOSE_NOT_AUTHENTICATED, "signed out")

    def sees(self, page: BrowserConnection) -> bool:
        """Whether the page's user may look at this cluster, according to `identify`."""
        return clusters.get_scope_cluster(self.scope).name in page.clusters

    def session(self) -> str:
        return str(self.scope["cookies"].get(settings.SESSION_COOKIE_NAME, ""))

    async def identify(self, page: BrowserConnection) -> bool:
        """Read the current user of the page; False if there is none."""
        self.number = self.scope["sockets"].last_revision
        cluster, known = clusters.get_scope_cluster(self.scope), [known for known, _ in self.scope["hubs"]]
        user, rights, visible = await permissions.load_session_access(SessionStore(self.session()), cluster, known)
        if not sso.matches_proxy_identity(user, self.scope):
            return False
        role = permissions.get_role(user, rights)
        if role:
            page.role, page.user, page.permission_names = role, user.get_username(), tuple(rights.names)
            page.clusters, page.read_only = visible, not cluster.allow_changes
        return bool(role)

    def refuse(self, page: BrowserConnection, code: str, text: str) -> None:
        self.hub.send_error(page, Problem(code, text, "See docs/reference/protocol.md."))

    def end(self, page: BrowserConnection, code: int, why: str) -> None:
        logger.warning("Closing the WebSocket of %s from %s: %s", page.user, self.address(), why)
        self.hub.leave(page)
        page.close(code, why)

    def address(self) -> str:
        client = self.scope.get("client")
        return str(client[0]) if client else "an unknown address"


class OwnPages:
    """Passes sockets from our own pages to ``application``. Others get the reason, and are closed."""

    def __init__(self, application: Any, known: Collection[str]) -> None:
        self._application, self._known = application, known

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        found = {name: value.decode("latin1") for name, value in scope["headers"] if name in (b"origin", b"host")}
        origin = found.get(b"origin", "")
        if is_allowed_origin(origin, found.get(b"host", ""), self._known):
            await self._application(scope, receive, send)
            return
        logger.warning(
            "Rejected a WebSocket from the origin %.100r, which is in neither ZOOSCOPE_URL nor ZOOSCOPE_ORIGINS", origin
        )
        await receive()
        await send({"type": "websocket.accept"})
        await send({"type": "websocket.send", "text": msgspec.json.encode(ErrorFrame(errors.UNKNOWN_HOST)).decode()})
        await send({"type": "websocket.close", "code": CLOSE_FORBIDDEN_ORIGIN})


def is_allowed_origin(origin: str, host: str, known: Collection[str]) -> bool:
    """Whether a page of ``origin`` that connects to ``host`` belongs to one of the ``known`` origins.

    Its port can be different if ``host`` has the same port, as with a tunnel. A foreign page cannot do this, because
    the browser writes both headers.
    """
    return origin in known or (origin == f"http://{host}" and _portless(origin) in map(_portless, known))


def _portless(origin: str) -> str:
    return re.sub(r":\d+$", "", origin)
