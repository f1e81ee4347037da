"""The commands that expire sessions and list watches."""

import asyncio
import time
from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from tests.support.dispatching import make_dispatcher
from tests.support.fake_session import FakeSession
from zkbridge.features.history.point_in_time import build_partial_tree
from zkbridge.features.sessions import commands as session_commands
from zkbridge.features.sessions.commands import SessionExpiryCommands, parse_session_id
from zkbridge.features.sessions.topics import WatchCounts, preview_fingerprint
from zkbridge.features.sessions.watches_query import MAX_ENTRIES, WatchCommands
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import Member, format_hex
from zkbridge.model.transaction_size import MAX_CLOSE_SESSION_BYTES
from zkbridge.model.visibility import Visibility
from zkbridge.model.znode import Znode
from zkbridge.protocol.base import CommandError, ErrorInfo
from zkbridge.protocol.sessions import ExpireSession, ExpiryPreview, GroupImpact, ReadWatches, Session, SessionCoverage
from zkbridge.zookeeper.close_session import (
    CloseResult,
    CloseUnconfirmedError,
    NoSuchSessionError,
    SessionNotClosedError,
)
from zkbridge.zookeeper.session import ZooKeeperError
from zkbridge.zookeeper.watches import ServerWatches, WatchListing

pytestmark = pytest.mark.usefixtures("virtual_time")

LEADER_IMPACT = GroupImpact("/election", "election", ["/election/c_1"], 2, is_leader=True)

A = 0x100000000000001
B = 0x200000000000002
OWN = 0x300000000000003


class FakeClient:
    def __init__(self, hosts: str = "a:1,b:2,c:3") -> None:
        self.session = FakeSession(hosts)
        self.session.server = "b:2"
        self.session.id = OWN
        self.now = 1_000_000.0
        self.live = True

    def clock(self) -> float:
        return self.now

    async def check_size(self, length: int) -> None: ...

    def require_connection(self, *, reading: bool = False) -> None:
        if not self.live:
            raise CommandError("no-quorum", "The ensemble cannot accept writes now.")


class FakeTree:
    def __init__(self) -> None:
        self.owners: dict[int, set[str]] = {A: {"/a/1", "/a/2"}, B: {"/secret/x"}}


class FakeRegistry:
    def __init__(self) -> None:
        self.existing = {A, B, OWN}
        self.client_server = ""
        self.fingerprint = preview_fingerprint([5], [])
        self.coverage: SessionCoverage = "all"
        self.max_close_bytes = MAX_CLOSE_SESSION_BYTES

    def expiry_preview(self, hex_id: str) -> ExpiryPreview:
        session = parse_session_id(hex_id)
        if session not in self.existing:
            return ExpiryPreview(hex_id, False)
        refusal = ErrorInfo("invalid-state", "This is Zooscope's own session.") if session == OWN else None
        return ExpiryPreview(
            hex_id,
            True,
            Session(hex_id, server=self.client_server, timeout_ms=4_000),
            refusal=refusal,
            fingerprint=self.fingerprint,
        )

    def on_watches(self, counts: WatchCounts) -> None: ...

    def known_sessions(self, sessions: set[int]) -> dict[int, Session]:
        return {session: Session(format_hex(session), name=f"name {session & 0xFF}") for session in sessions & {A}}


class ExpiryHarness:
    """`SessionExpiryCommands` with fake dependencies.

    Each attempt to close a session raises the next exception in ``outcomes``. When none is left, attempts succeed.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *outcomes: object, hidden: PathFilter = NO_FILTER) -> None:
        self.attempts: list[tuple[int, str, int]] = []
        self.records: list[tuple[int, str]] = []
        self.listed_paths: list[list[str]] = []  # The ephemeral znodes that the server lists in each attempt.
        self.client = FakeClient()
        self.tree = FakeTree()
        self.registry = FakeRegistry()
        self.is_disk_full = False
        self.on_catch_up: Callable[[], None] = lambda: None
        remaining = list(outcomes)

        async def fake_close(
            session: int, host: str, port: int, timeout_ms: int, before_close: Any, **options: Any
        ) -> CloseResult:
            self.attempts.append((session, f"{host}:{port}", timeout_ms))
            outcome = remaining.pop(0) if remaining else None
            if isinstance(outcome, SessionNotClosedError):
                raise outcome
            await before_close(self.listed_paths.pop(0) if self.listed_paths else [])
            if isinstance(outcome, Exception):
                raise outcome
            return CloseResult(f"{host}:{port}", 12.0)

        async def catch_up() -> None:
            self.on_catch_up()

        def members() -> tuple[Member, ...]:
            return tuple(Member(str(number), host, number) for number, host in enumerate("abc", 1))

        monkeypatch.setattr(session_commands, "close_other_session", fake_close)
        self.commands = SessionExpiryCommands(
            self.client, self.registry, self.tree, self.record_action, catch_up, members, hidden=hidden
        )  # type: ignore[arg-type]

    def record_action(self, session: int, user: str, at: float) -> None:
        if self.is_disk_full:
            raise CommandError("failed", "No space left on device.")
        self.records.append((session, user))

    async def expire(self, session: int, **params: Any) -> Any:
        return await make_dispatcher(self.commands).execute(
            "session.expire", {"id": format_hex(session), **params}, "ann"
        )

    async def expect_error(self, session: int, **params: Any) -> ErrorInfo:
        with pytest.raises(CommandError) as raised:
            await self.expire(session, **params)
        return raised.value.info


async def test_expire_records_the_action_and_uses_the_bridges_server(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = ExpiryHarness(monkeypatch)
    ended = await harness.expire(A, ephemeral_count=2)
    assert (ended.id, ended.server, ended.ephemeral_count) == (format_hex(A), "b:2", 2)
    assert harness.attempts == [(A, "b:2", 4_000)]
    assert harness.records == [(A, "ann")]


async def test_expire_tries_the_clients_server_last(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = ExpiryHarness(monkeypatch, *(SessionNotClosedError("it cannot be reached") for _ in range(3)))
    await harness.expect_error(B)  # B was created by server 2, which is also the bridge's server.
    assert [server for _, server, _ in harness.attempts][-1] == "b:2"
    harness = ExpiryHarness(monkeypatch, *(SessionNotClosedError("it cannot be reached") for _ in range(3)))
    harness.registry.client_server = "1"
    await harness.expect_error(B)
    assert [server for _, server, _ in harness.attempts] == ["b:2", "c:3", "a:1"]


@pytest.mark.parametrize(
    ("session", "params", "code"),
    [
        (OWN, {}, "invalid-state"),
        (A, {"ephemeral_count": 1}, "invalid-state"),
        (A, {"protected_paths": ["/a"]}, "protected"),
        (A, {"protected_paths": ["/a/1"]}, "protected"),
        (A, {"colour": "red"}, "bad-request"),
    ],
)
async def test_rejected_request_is_not_sent_to_a_server(
    monkeypatch: pytest.MonkeyPatch, session: int, params: dict[str, Any], code: str
) -> None:
    harness = ExpiryHarness(monkeypatch)
    assert (await harness.expect_error(session, **params)).code == code
    assert harness.attempts == []
    assert harness.records == []


async def test_expire_is_rejected_if_the_session_changed_since_the_preview(monkeypatch: pytest.MonkeyPatch) -> None:
    """Comparing only the number of ephemeral znodes would miss replaced znodes and new leader roles."""
    harness = ExpiryHarness(monkeypatch)
    original = harness.registry.fingerprint
    with_newer_znode = preview_fingerprint([4, 6], [])
    with_leader_role = preview_fingerprint([5], [LEADER_IMPACT])
    for current, message in (
        (with_newer_znode, "created ephemeral znodes since the preview"),
        (with_leader_role, "leader roles have changed"),
    ):
        harness.registry.fingerprint = current
        error = await harness.expect_error(A, ephemeral_count=2, fingerprint=original)
        assert error.code == "wrong-version"
        assert message in error.message
        assert "was not expired" in error.message
    assert harness.attempts == []
    assert harness.records == []
    # The request is still valid if the session has only lost znodes since the preview.
    harness.registry.fingerprint = preview_fingerprint([4], [])
    assert (await harness.expire(A, ephemeral_count=2, fingerprint=original)).ephemeral_count == 2
    assert (await harness.expect_error(B, fingerprint="nonsense")).code == "bad-request"


async def test_expire_waits_for_the_mirror_before_validating(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = ExpiryHarness(monkeypatch)
    harness.on_catch_up = lambda: harness.tree.owners[A].add("/kept/x")
    assert (await harness.expect_error(A, protected_paths=["/kept"])).code == "protected"
    assert harness.attempts == []

    def lose_connection() -> None:
        raise ZooKeeperError(-4)

    harness.on_catch_up = lose_connection
    error = await harness.expect_error(A)
    assert error.code == "invalid-state"
    assert "was not expired" in error.message
    assert harness.attempts == []


async def test_expire_is_always_rejected_if_hidden_paths_are_configured(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error must be the same for all sessions, or it would reveal which ones own hidden znodes."""
    harness = ExpiryHarness(monkeypatch, hidden=PathFilter(["/secret"]))
    assert await harness.expect_error(A) == await harness.expect_error(B)
    assert harness.attempts == []
    assert (await harness.expect_error(A)).code == "not-permitted"


@pytest.mark.parametrize("hex_id", ["", "7", "0x", "0xzz", "0x0", "0x" + "1" * 17, "-0x1", "0x-1"])
async def test_invalid_session_id_is_rejected(monkeypatch: pytest.MonkeyPatch, hex_id: str) -> None:
    harness = ExpiryHarness(monkeypatch)
    with pytest.raises(CommandError) as raised:
        await harness.commands.expire(ExpireSession(id=hex_id))
    assert raised.value.info.code == "bad-request"


async def test_next_server_is_tried_if_the_close_was_not_sent(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = ExpiryHarness(monkeypatch, SessionNotClosedError("it cannot be reached"))
    assert (await harness.expire(A)).server == "c:3"
    harness = ExpiryHarness(monkeypatch, *(SessionNotClosedError("it cannot be reached") for _ in range(3)))
    error = await harness.expect_error(A)
    assert error.code == "not-live"
    assert error.message.count("cannot be reached") == 3
    assert len(harness.attempts) == 3


@pytest.mark.parametrize("second_outcome", [SessionNotClosedError("unreachable"), CloseUnconfirmedError("lost again")])
async def test_no_other_server_is_tried_if_the_close_may_have_been_sent(
    monkeypatch: pytest.MonkeyPatch, second_outcome: Exception
) -> None:
    harness = ExpiryHarness(monkeypatch, CloseUnconfirmedError("the connection was lost"), second_outcome)
    assert (await harness.expect_error(A)).code == "unknown"
    assert [server for _, server, _ in harness.attempts] == ["b:2", "b:2"]


@pytest.mark.parametrize("second_outcome", [None, NoSuchSessionError()], ids=["still-open", "already-closed"])
async def test_unacknowledged_close_is_retried_on_the_same_server(
    monkeypatch: pytest.MonkeyPatch, second_outcome: Exception | None
) -> None:
    harness = ExpiryHarness(monkeypatch, CloseUnconfirmedError("the connection was lost"), second_outcome)
    assert (await harness.expire(A)).server == "b:2"
    assert [server for _, server, _ in harness.attempts] == ["b:2", "b:2"]


@pytest.mark.parametrize(
    ("home_outcome", "code"),
    [(NoSuchSessionError(), "no-such-session"), (SessionNotClosedError("unreachable"), "not-live")],
)
async def test_session_is_reported_as_missing_only_if_its_own_server_confirms_it(
    monkeypatch: pytest.MonkeyPatch, home_outcome: SessionNotClosedError, code: str
) -> None:
    harness = ExpiryHarness(monkeypatch, NoSuchSessionError(), home_outcome)
    assert (await harness.expect_error(A)).code == code
    assert [server for _, server, _ in harness.attempts] == ["b:2", "a:1"]


async def test_retry_does_not_close_a_session_with_new_ephemerals(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = ExpiryHarness(monkeypatch, CloseUnconfirmedError("the connection was lost"))
    harness.listed_paths = [["/a/1"], ["/a/1", "/a/new"]]
    assert (await harness.expect_error(A)).code == "unknown"
    assert len(harness.records) == 1


async def test_local_session_is_closed_on_its_own_server(monkeypatch: pytest.MonkeyPatch) -> None:
    assert (await ExpiryHarness(monkeypatch, NoSuchSessionError()).expire(A)).server == "a:1"


async def test_unacknowledged_close_succeeds_if_the_session_disappears(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    harness = ExpiryHarness(monkeypatch, CloseUnconfirmedError("the connection was lost"))

    def remove_session() -> None:
        harness.registry.existing.remove(A)
        del harness.tree.owners[A]

    asyncio.get_running_loop().call_later(0.05, remove_session)
    ended = await harness.expire(A, ephemeral_count=2)
    assert (ended.server, ended.ephemeral_count) == ("b:2", 2)
    assert len(harness.attempts) == 1


async def test_expire_fails_if_it_cannot_be_recorded_or_there_is_no_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = ExpiryHarness(monkeypatch)
    harness.is_disk_full = True
    error = await harness.expect_error(A)
    assert error.code == "failed"
    assert "No space left" in error.message
    harness.client.live = False
    assert (await harness.expect_error(A)).code == "no-quorum"


# Watches


def watch_commands(watchers: dict[str, list[int]], hosts: str = "a:1", hidden: PathFilter = NO_FILTER) -> WatchCommands:
    class FakeWatchReader:
        async def get_listing(self) -> WatchListing:
            failed_server = ServerWatches(Member("2", "b", 2), problem="Not allowed.")
            return WatchListing(5.0, 1.0, (ServerWatches(Member("1", "a", 1), watchers, "AdminServer"), failed_server))

    tree = build_partial_tree({parse_connect_string(hosts).to_relative(path) or "/": Znode() for path in watchers})
    return WatchCommands(FakeClient(hosts), FakeWatchReader(), FakeRegistry(), Visibility(hidden, tree))  # type: ignore[arg-type]


async def test_watches_are_listed_by_znode_and_by_session() -> None:
    result = await watch_commands({"/b": [A], "/a": [B, A, A]}).read(ReadWatches())
    assert list(result.paths) == ["/a", "/b"]
    assert result.paths["/a"].sessions == [format_hex(A), format_hex(B)]
    assert list(result.sessions) == [format_hex(A), format_hex(B)], "named sessions must come first"
    assert result.sessions[format_hex(A)].name == "name 1"
    assert (result.znodes, result.watchers, result.watches) == (2, 2, 3)
    assert [server.problem for server in result.servers] == ["", "Not allowed."]


async def test_watches_can_be_filtered_by_znode_or_session() -> None:
    commands = watch_commands({"/b": [A], "/a": [B, A]})
    assert list((await commands.read(ReadWatches(path="/b"))).sessions) == [format_hex(A)]
    assert list((await commands.read(ReadWatches(session=format_hex(B)))).paths) == ["/a"]
    for invalid_params in ({"path": "b"}, {"session": "7"}, {"other": 1}):
        with pytest.raises(CommandError):
            await make_dispatcher(commands).execute("watches.read", invalid_params)


async def test_watches_on_hidden_paths_or_outside_the_chroot_are_omitted() -> None:
    result = await watch_commands(
        {"/app/secret/x": [A], "/app/open": [B], "/elsewhere": [A]}, "a:1/app", PathFilter(["/secret"])
    ).read(ReadWatches())
    assert list(result.paths) == ["/open"]
    assert list(result.sessions) == [format_hex(B)]
    assert result.servers[0].watches == 1
    assert "secret" not in str(result)
    assert not result.is_incomplete


async def test_list_is_incomplete_under_a_missing_parent_and_a_hidden_path_looks_missing() -> None:
    watchers = {"/open": [B], "/secret/x": [B]}
    commands = watch_commands(watchers, hidden=PathFilter(["/secret"]))
    watchers["/app/ready"] = [A]
    expected = {"": True, "/open": False, "/app/ready": True, "/app/other": True}
    expected |= {"/secret": False, "/none": False, "/secret/x": True, "/none/x": True}
    assert {path: (await commands.read(ReadWatches(path))).is_incomplete for path in expected} == expected
    assert not (await commands.read(ReadWatches(session=format_hex(B)))).is_incomplete


async def test_large_watch_list_is_truncated_and_does_not_block_the_event_loop() -> None:
    watchers_by_path = {f"/{'x' * 500}/{number:05d}": list(range(1, 251)) for number in range(1_200)}
    stalls: list[float] = []

    async def measure_stalls() -> None:
        while True:
            before = time.thread_time()
            await asyncio.sleep(0)
            stalls.append(time.thread_time() - before)

    monitor = asyncio.create_task(measure_stalls())
    result = await watch_commands(watchers_by_path).read(ReadWatches())
    monitor.cancel()
    assert result.znodes == 1_200
    assert result.watches == 300_000
    assert len(result.paths) <= MAX_ENTRIES
    assert all(len(watchers.sessions) == ReadWatches().limit < watchers.count for watchers in result.paths.values())
    (watch_count,) = {entry.count for entry in result.sessions.values()}
    assert watch_count == 1_200
    assert all(len(entry.paths) <= ReadWatches().limit for entry in result.sessions.values())
    assert len(msgspec.json.encode(result)) < 1_500_000
    assert max(stalls) < 0.2, "the event loop must not be blocked"
