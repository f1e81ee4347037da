"""The connections of a web process to the bridges of a cluster. They reconnect, subscribe again, and send calls."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
import ssl
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import msgspec
from websockets.asyncio.client import ClientConnection, connect, unix_connect
from websockets.exceptions import ConnectionClosed, InvalidHandshake, InvalidMessage

from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Ms, Problem, Request
from zkbridge.protocol.calls import PATIENCE
from zkbridge.protocol.clusters import Bridges, Cluster
from zkbridge.protocol.frames import (
    HEARTBEAT_TIMEOUT_SECONDS,
    MAX_BRIDGE_FRAME_BYTES,
    MAX_HUB_FRAME_BYTES,
    NO_QUOTA_USAGE,
    PROTOCOL_VERSION,
    Call,
    Delta,
    ErrorFrame,
    Heartbeat,
    Hello,
    HubSubscribe,
    Limits,
    Presence,
    QuotaUsage,
    Result,
    Snapshot,
    Unsubscribe,
)

if TYPE_CHECKING:
    from dashboard.live.channel import Channel

STEPS = 5
"""`HEARTBEAT_TIMEOUT_SECONDS` is counted in so many steps, of which a pause of this process itself takes only one."""

DEADLINE = 10.0
"""Seconds for a call. Afterwards its result is 'unknown'. Some calls have more time (`PATIENCE`)."""

FIRST_RETRY, LAST_RETRY = 0.2, 2.0
LASTING = 1.0
"""Seconds after which a connection has lasted, so that it is soon tried again."""

HANDSHAKE = 3.0

YOUNG: Ms = 60_000.0
"""ms after its start in which a bridge is used only if no older one answers. If the clock of its host is late, it seems
to be the oldest. So one that ends again and again would take over each time."""

REMIND = 600.0
"""Seconds after which the log says again why a bridge cannot be reached."""

logger = logging.getLogger(__name__)

State = Literal["up", "unresponsive", "down"]
BridgeFrame = Hello | Heartbeat | Limits | Snapshot | Delta | ErrorFrame | Result

_decoder: msgspec.json.Decoder[BridgeFrame] = msgspec.json.Decoder(BridgeFrame)
_encoder = msgspec.json.Encoder()


class CallFailed(Exception):
    """Raised if a call failed. With ``problem.code`` 'unknown' it may have taken effect."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem


class BridgeConnection:
    """Connections to all bridges of ``cluster``, which `run` keeps open. Topics and calls use one of them: the bridge
    that has answered for the longest time. So all web processes use the same one, also those that began later, and all
    pages see what only a bridge knows, such as its scenario and its story.

    ``on_frame(frame, text)`` gets every frame except results, as a value and as text. ``on_state(state)`` gets each
    change of 'up', 'unresponsive' and 'down'. Both are called in the event loop of `run`, and must not wait."""

    def __init__(
        self, cluster: Cluster, on_frame: Callable[[BridgeFrame, str], None], on_state: Callable[[str], None]
    ) -> None:
        self.state: State = "down"
        self._known = asyncio.Event()
        bridges = cluster.bridges if cluster.bridges is not None and cluster.bridges.addresses else None
        addresses = bridges.addresses if bridges is not None else [cluster.socket]
        self._lines = [
            _Line(address, bridges, len(addresses) == 1, self._take, self._choose, cluster) for address in addresses
        ]
        self._used: _Line | None = None
        self._on_frame = on_frame
        self._on_state = on_state
        self._topics: dict[str, int] = {}
        self._redis = cluster.bridges.redis_url if cluster.bridges is not None else ""
        self._channel: Channel | None = None
        """Hears what the bridge publishes for all web processes."""
        self._hearing: asyncio.Task[None] | None = None
        self._viewers = 0
        self._people: dict[str, QuotaUsage] = {}

    async def run(self) -> None:
        """Ends only when it is cancelled."""
        try:
            await asyncio.gather(*(line.run() for line in self._lines))
        finally:
            self._use(None)

    @property
    def known(self) -> bool:
        """Whether ``state`` means something: each bridge has answered, or could not be reached."""
        return self._known.is_set()

    async def until_known(self) -> None:
        """Wait until ``state`` is `known`."""
        await self._known.wait()

    @property
    def addresses(self) -> dict[str, str]:
        """The state of the bridge at each address, or 'unknown' until it has answered or could not be reached."""
        return {line.address: line.state if line.tried else "unknown" for line in self._lines}

    def subscribe(self, topic: str, turn: int = 0) -> None:
        """Subscribe to a topic, also after every new connection. A second call asks for a new snapshot."""
        self._topics[topic] = turn
        # Searches are private.
        if self._channel is not None and self._channel.heard and not topic.startswith("search?"):
            self._channel.join(topic)
        else:
            self._put(HubSubscribe(topic, priority=turn))

    def unsubscribe(self, topic: str) -> None:
        if self._topics.pop(topic, None) is not None:
            self._put(Unsubscribe(topic))
            if self._channel is not None:
                self._channel.leave(topic)

    def present(self, viewers: int, people: dict[str, QuotaUsage]) -> None:
        """Tell other web processes how many pages this one has, and what people have open here."""
        changed = {name: places for name, places in people.items() if self._people.get(name) != places}
        changed |= dict.fromkeys(self._people.keys() - people.keys(), NO_QUOTA_USAGE)
        if viewers != self._viewers or changed:
            self._viewers, self._people = viewers, people
            for line in self._lines:  # a bridge that takes over knows it already
                line.put(Presence(viewers, changed))

    async def call(self, method: str, params: dict[str, Any], by: str) -> dict[str, Any]:
        """Send an action to the bridge, once. Raise `CallFailed` if it did not succeed."""
        if self._used is None:
            raise CallFailed(
                Problem(
                    "bridge-unavailable",
                    "The cluster's bridge is unreachable, so nothing was done.",
                    "Try again shortly.",
                )
            )
        return await self._used.call(method, params, by)

    def _take(self, line: _Line, frame: BridgeFrame, text: str) -> None:
        if isinstance(frame, Hello):
            line.put(Presence(self._viewers, self._people))
        if line is self._used and not (
            isinstance(frame, Snapshot | Delta) and self._channel is not None and self._channel.has(frame.topic)
        ):
            self._on_frame(frame, text)

    def _choose(self) -> None:
        """A bridge answers, or no longer does."""
        all_tried = all(line.tried for line in self._lines)
        if not all_tried and not self.known:
            return  # an older bridge may answer in a moment
        self._known.set()
        answering = [line for line in self._lines if line.state != "down"]
        if answering:
            line = min(answering, key=lambda line: line.rank)
            self._use(line)
            self._set_state(line.state)
        elif self._used is not None:
            self._use(None)
            for line in self._lines:  # one may have begun since the last attempt; then pages need not know
                line.hurry()
        elif all_tried:
            self._set_state("down")

    def _use(self, line: _Line | None) -> None:
        if line is self._used:
            return
        for topic in self._topics:
            self._put(Unsubscribe(topic))
        if self._hearing is not None:
            self._hearing.cancel()
        self._used, self._channel = line, None
        if line is None:
            return
        for frame, text in line.said.values():
            self._on_frame(frame, text)
            if isinstance(frame, Hello) and self._redis:
                self._hear(frame.run)
        self._subscribe_all()

    def _subscribe_all(self) -> None:
        for topic, turn in self._topics.items():
            self.subscribe(topic, turn)

    def _set_state(self, state: State) -> None:
        if state != self.state:
            self.state = state
            self._on_state(state)

    def _hear(self, run: str) -> None:
        """Let topics come through Redis as soon as it works, and on this connection whenever it does not."""
        from dashboard.live.channel import Channel  # its library is installed only where it is used

        def ask(topic: str) -> None:
            self._put(HubSubscribe(topic, priority=self._topics[topic], published=True))

        self._channel = Channel(self._redis, run, self._on_frame, ask, self._subscribe_all)
        self._hearing = asyncio.create_task(self._channel.run())

    def _put(self, frame: Request) -> None:
        if self._used is not None:
            self._used.put(frame)


def _enforces_visibility(hello: Hello, cluster: Cluster) -> bool:
    """The bridge removes hidden znodes and redacted data, so settings in the web process alone protect nothing."""
    return all(prefixes.is_covered(hello.hidden, path) for path in cluster.hidden) and all(
        prefixes.is_covered([*hello.hidden, *hello.redacted], path) for path in cluster.redacted
    )


class _Line:
    """Connects to the bridge at ``address``, again and again: ``HOST:PORT`` with the certificates of ``bridges``, or
    without them a Unix socket. It is ``alone`` if the cluster has no other bridge.

    ``on_frame(line, frame, text)`` gets every frame except results. ``on_change`` is called when ``tried``, ``state``
    or ``rank`` has changed."""

    def __init__(
        self,
        address: str,
        bridges: Bridges | None,
        alone: bool,
        on_frame: Callable[[_Line, BridgeFrame, str], None],
        on_change: Callable[[], None],
        cluster: Cluster,
    ) -> None:
        self._cluster = cluster
        self.tried = False
        """Whether the bridge has answered, or could not be reached."""
        self.state: State = "down"
        self.rank: tuple[bool, Ms] = False, 0
        """Whether the bridge is `YOUNG`, and since when it has answered without a pause, both by its own clock. All web
        processes know the same, and use the bridge with the lowest."""
        self.said: dict[type, tuple[BridgeFrame, str]] = {}
        """The last frame of each kind that has no topic. The first one is `Hello`."""
        self.address, self._bridges, self._alone = address, bridges, alone
        self._on_frame, self._on_change = on_frame, on_change
        self._hurried = asyncio.Event()
        self._socket: ClientConnection | None = None
        self._outgoing: asyncio.Queue[bytes] = asyncio.Queue()
        self._calls: dict[int, asyncio.Future[Result]] = {}
        self._last_call = 0
        self._logged: dict[str, float] = {}
        """When the log had each reason, since the bridge has answered last."""

    async def run(self) -> None:
        """Connect again and again, after random pauses. Ends only when it is cancelled."""
        retry = FIRST_RETRY
        while True:
            began = time.monotonic()
            try:
                await self._step()
            except Exception:
                logger.exception("Unexpected error on the connection to the bridge at %s", self.address)
            self._become("down")
            if time.monotonic() - began > LASTING:
                retry = FIRST_RETRY
            self._hurried.clear()
            pause = retry * random.uniform(0.5, 1.0)  # noqa: S311 - spreads hubs, guards nothing
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await self._hurried.wait()
            retry = min(retry * 2, LAST_RETRY)

    def hurry(self) -> None:
        """Try again at once, instead of after a pause."""
        self.tried = False
        self._hurried.set()

    def put(self, frame: Request) -> None:
        if self._socket is not None:
            self._outgoing.put_nowait(_encoder.encode(frame))

    async def call(self, method: str, params: dict[str, Any], by: str) -> dict[str, Any]:
        """As `BridgeConnection.call`."""
        self._last_call += 1
        number = self._last_call
        frame = _encoder.encode(Call(number, method, params, by))
        if len(frame) > MAX_HUB_FRAME_BYTES:  # the bridge would close the connection, which all pages share
            words = (
                f"The request has {len(frame):,} bytes, but the limit is {MAX_HUB_FRAME_BYTES:,}, so nothing was done."
            )
            raise CallFailed(Problem("too-large", words, "Send a smaller request."))
        future: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
        self._calls[number] = future
        patience = PATIENCE.get(method, DEADLINE)
        self._outgoing.put_nowait(frame)
        try:
            result = await asyncio.wait_for(future, patience)
        except TimeoutError:
            raise CallFailed(_unknown(f"The bridge did not respond within {patience:g} s")) from None
        finally:
            self._calls.pop(number, None)
        if result.problem is not None:
            raise CallFailed(result.problem)
        return result.value or {}

    async def _step(self) -> None:
        """Connect once, and return when the connection has ended."""
        try:
            socket = await self._open()
        except (OSError, InvalidHandshake, EOFError) as error:
            self._log(_words(error))
            return
        self._outgoing, self.said = asyncio.Queue(), {}
        self._socket = socket
        async with socket:
            writer = asyncio.create_task(self._write(socket))
            try:
                self._log(await self._read(socket))
            finally:
                self._socket = None
                writer.cancel()
                for number in self._calls:
                    self._answer(Result(number, problem=_unknown("The connection to the bridge was lost")))
            self._become("down")  # before the connection is closed, which can take long

    async def _open(self) -> ClientConnection:
        usual: dict[str, Any] = {
            "compression": None,
            "max_size": MAX_BRIDGE_FRAME_BYTES,
            "open_timeout": HANDSHAKE,
            "close_timeout": 0.5,
            "user_agent_header": None,
        }
        if self._bridges is None:
            return await unix_connect(self.address, uri="ws://bridge/", **usual)
        return await connect(f"wss://{self.address}/", ssl=_certified(self._bridges), proxy=None, **usual)

    async def _read(self, socket: ClientConnection) -> str:
        """Take in frames until the connection ends, and return why it did."""
        while True:
            try:
                message = await _next(socket)
                frame = _decoder.decode(message)
            except TimeoutError:
                if not self._alone or self.state == "down":
                    return "no response"
                self._become("unresponsive")
                continue
            except ConnectionClosed:
                return "connection closed"
            except (msgspec.DecodeError, RecursionError) as error:
                return f"invalid frame, possibly from a different Zooscope version ({error})"
            if isinstance(frame, Hello) and frame.protocol != PROTOCOL_VERSION:
                return "protocol version mismatch. Run the same Zooscope version on both hosts"
            if isinstance(frame, Hello):
                if not _enforces_visibility(frame, self._cluster):
                    return "it does not hide or redact all the paths configured here. Give both the same settings"
                frame = msgspec.structs.replace(frame, hidden=[], redacted=[])
                message = _encoder.encode(frame).decode()
            if isinstance(frame, Result):
                self._answer(frame)
                continue
            if isinstance(frame, Hello | Heartbeat | Limits):
                self.said[type(frame)] = frame, str(message)
            self._on_frame(self, frame, str(message))
            if isinstance(frame, Heartbeat):
                since = frame.since or 0
                self._become("up", (frame.at - since < YOUNG, since))

    def _answer(self, result: Result) -> None:
        call = self._calls.get(result.id)
        if call is not None and not call.done():
            call.set_result(result)

    async def _write(self, socket: ClientConnection) -> None:
        with contextlib.suppress(ConnectionClosed):
            while True:
                await socket.send(await self._outgoing.get(), text=True)

    def _become(self, state: State, rank: tuple[bool, Ms] = (False, 0)) -> None:
        if (True, state, rank) != (self.tried, self.state, self.rank):
            self.tried, self.state, self.rank = True, state, rank
            if state == "up" and self._logged:
                self._logged.clear()
                logger.info("Reconnected to the bridge at %s", self.address)
            self._on_change()

    def _log(self, why: str) -> None:
        """Log a reason when it is new, and then seldom."""
        now = time.monotonic()
        if now - self._logged.get(why, -REMIND) >= REMIND:
            self._logged[why] = now
            logger.warning("Cannot use the bridge at %s: %s. Retrying.", self.address, why)


async def _next(socket: ClientConnection) -> str:
    """The next frame. Raise TimeoutError if none comes."""
    for _ in range(STEPS):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(HEARTBEAT_TIMEOUT_SECONDS / STEPS):
                return await socket.recv(decode=True)
    raise TimeoutError


def _certified(bridges: Bridges) -> ssl.SSLContext:
    """Made for each connection, because certificates are renewed. Raise OSError, which names the file that cannot be
    used."""
    try:
        for file in (bridges.ca, bridges.certificate, bridges.key):
            Path(file).read_bytes()  # its error names the file
        context = ssl.create_default_context(cafile=bridges.ca)
        context.load_cert_chain(bridges.certificate, bridges.key, "")
    except OSError as error:
        file = error.filename or f"{bridges.ca}, {bridges.certificate} or {bridges.key}"
        raise OSError(f"cannot load {file} from the 'bridges' table: {error.strerror or error}") from None
    return context


def _words(error: Exception) -> str:
    """What is wrong, for whoever reads the log."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"certificate verification failed ({error.verify_message})"
    if isinstance(error, InvalidMessage):
        # With TLS 1.3, whoever refuses a certificate does so after the handshake, and only ends the connection.
        return "connection closed after the TLS handshake. This host's certificate may be untrusted or expired"
    return str(error) or "no response"


def _unknown(why: str) -> Problem:
    return Problem(
        "unknown",
        f"{why}, so the action may or may not have happened.",
        "Check the current state before you try again.",
    )
