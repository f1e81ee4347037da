"""The calls about sessions: who may not be ended, what is refused, and what became of one whose end is not known."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from tests.support.dispatching import make_dispatcher
from zkbridge.history.point_in_time import build_partial_tree
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import Member, format_hex
from zkbridge.model.process_log import ProcessRecord
from zkbridge.model.visibility import Visibility
from zkbridge.model.znode import Znode
from zkbridge.protocol.base import CommandError, Problem
from zkbridge.protocol.sessions import (
    ExpireSession,
    ExpiryPreview,
    GroupImpact,
    ReadWatches,
    ResolveExpiryOutcome,
    Session,
    SessionCoverage,
)
from zkbridge.sessions import commands as ensemble_state
from zkbridge.sessions.commands import SessionExpiryCommands, parse_session_id
from zkbridge.sessions.registry import WatchCounts, preview_fingerprint
from zkbridge.sessions.watches_query import MAX_ENTRIES, MAX_ITEMS_PER_ENTRY, WatchCommands
from zkbridge.zookeeper.close_session import (
    CloseResult,
    CloseUnconfirmedError,
    NoSuchSessionError,
    SessionNotClosedError,
)
from zkbridge.zookeeper.session import ZooKeeperError
from zkbridge.zookeeper.watches import Round, ServerWatches

LEADS = GroupImpact("/election", "election", ["/election/c_1"], 2, led=True)

A, B, OWN = 0x100000000000001, 0x200000000000002, 0x300000000000003


class TheSession:
    def __init__(self, hosts: str = "a:1,b:2,c:3") -> None:
        self.hosts, self.server, self.id = parse_connect_string(hosts), "b:2", OWN


class CommandClient:
    def __init__(self, hosts: str = "a:1,b:2,c:3") -> None:
        self.session = TheSession(hosts)
        self.now = 1_000_000.0
        self.live = True

    def clock(self) -> float:
        return self.now

    async def check_size(self, length: int) -> None: ...

    def require_connection(self, *, reading: bool = False) -> None:
        if not self.live:
            raise CommandError("no-quorum", "The ensemble takes no changes now.")


class Tree:
    def __init__(self) -> None:
        self.owners: dict[int, set[str]] = {A: {"/a/1", "/a/2"}, B: {"/secret/x"}}


class ClusterState:
    def __init__(self) -> None:
        self.there = {A, B, OWN}
        self.on = ""
        self.mark = preview_fingerprint([5], [])
        self.coverage: SessionCoverage = "all"

    def expiry_preview(self, ident: str) -> ExpiryPreview:
        session = parse_session_id(ident)
        if session not in self.there:
            return ExpiryPreview(ident, False)
        refusal = Problem("invalid-state", "This is Zooscope's own session.") if session == OWN else None
        return ExpiryPreview(
            ident, True, Session(ident, server=self.on, timeout=4_000), refusal=refusal, mark=self.mark
        )

    def on_watches(self, counts: WatchCounts) -> None: ...

    def known_sessions(self, sessions: set[int]) -> dict[int, Session]:
        return {session: Session(format_hex(session), name=f"name {session & 0xFF}") for session in sessions & {A}}


class Bench:
    """What was ended where, as ``outcomes`` has it for each server in turn."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *outcomes: object, hidden: PathFilter = NO_FILTER) -> None:
        self.tried: list[tuple[int, str, int]] = []
        self.notes: list[ProcessRecord] = []
        self.asker, self.tree, self.cluster_state = CommandClient(), Tree(), ClusterState()
        self.full = False
        self.came: Callable[[], None] = lambda: None
        """What the mirror had not seen yet."""
        left = list(outcomes)

        async def end(
            session: int, host: str, port: int, lasts: int, clock: Any, before: Any, *more: Any
        ) -> CloseResult:
            self.tried.append((session, f"{host}:{port}", lasts))
            outcome = left.pop(0) if left else None
            if isinstance(outcome, SessionNotClosedError):
                raise outcome
            await before([])
            if isinstance(outcome, Exception):
                raise outcome
            return CloseResult(f"{host}:{port}", 12.0)

        async def caught_up() -> None:
            self.came()

        def members() -> tuple[Member, ...]:
            return tuple(Member(str(number), host, number) for number, host in enumerate("abc", 1))

        monkeypatch.setattr(ensemble_state, "close_other_session", end)
        self.expiring = SessionExpiryCommands(
            self.asker, self.cluster_state, self.tree, self.note, caught_up, members, hidden=hidden
        )  # type: ignore[arg-type]

    def note(self, record: ProcessRecord) -> None:
        if self.full:
            raise OSError(28, "No space left on device")
        self.notes.append(record)

    async def expire(self, session: int, **more: Any) -> Any:
        return await make_dispatcher(self.expiring).execute(
            "session.expire", {"id": format_hex(session), **more}, "ann"
        )

    async def refused(self, session: int, **more: Any) -> Problem:
        with pytest.raises(CommandError) as caught:
            await self.expire(session, **more)
        return caught.value.problem


async def test_it_is_written_down_then_done_where_the_bridge_is(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = Bench(monkeypatch)
    ended = await bench.expire(A, owned=2)
    assert (ended.id, ended.server, ended.owned) == (format_hex(A), "b:2", 2)
    assert bench.tried == [(A, "b:2", 4_000)]
    (note,) = bench.notes
    assert (note.kind, note.action, note.by, note.session) == ("asked", "session.expire", "ann", format_hex(A))


async def test_the_server_that_the_client_is_on_comes_last(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = Bench(monkeypatch, *(SessionNotClosedError("it cannot be reached") for _ in range(3)))
    await bench.refused(B)  # made by server 2, on which the bridge is
    assert [server for _, server, _ in bench.tried][-1] == "b:2"
    bench = Bench(monkeypatch, *(SessionNotClosedError("it cannot be reached") for _ in range(3)))
    bench.cluster_state.on = "1"
    await bench.refused(B)
    assert [server for _, server, _ in bench.tried] == ["b:2", "c:3", "a:1"]


@pytest.mark.parametrize(
    ("session", "more", "code"),
    [
        (OWN, {}, "invalid-state"),
        (A, {"owned": 1}, "invalid-state"),
        (A, {"spared": ["/a"]}, "protected"),
        (A, {"spared": ["/a/1"]}, "protected"),
        (A, {"colour": "red"}, "bad-request"),
    ],
)
async def test_what_is_refused_reaches_no_server(
    monkeypatch: pytest.MonkeyPatch, session: int, more: dict[str, Any], code: str
) -> None:
    bench = Bench(monkeypatch)
    assert (await bench.refused(session, **more)).code == code
    assert bench.tried == [] and bench.notes == []


async def test_what_was_agreed_to_is_what_is_done(monkeypatch: pytest.MonkeyPatch) -> None:
    """As many znodes as before may be others, or mean more."""
    bench = Bench(monkeypatch)
    seen = bench.cluster_state.mark
    newer, leads = preview_fingerprint([4, 6], []), preview_fingerprint([5], [LEADS])
    for now, words in ((newer, "created ephemeral znodes since the preview"), (leads, "leader roles have changed")):
        bench.cluster_state.mark = now
        problem = await bench.refused(A, owned=2, mark=seen)
        assert problem.code == "wrong-version" and words in problem.message and "was not expired" in problem.message
    assert bench.tried == [] and bench.notes == []
    bench.cluster_state.mark = preview_fingerprint([4], [])  # the newest has gone since: less goes than was agreed to
    assert (await bench.expire(A, owned=2, mark=seen)).owned == 2
    assert (await bench.refused(B, mark="nonsense")).code == "wrong-version"


async def test_what_it_has_just_made_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mirror may lag behind: it catches up before anything is decided."""
    bench = Bench(monkeypatch)
    bench.came = lambda: bench.tree.owners[A].add("/kept/x")
    assert (await bench.refused(A, spared=["/kept"])).code == "protected" and bench.tried == []

    def breaks() -> None:
        raise ZooKeeperError(-4)

    bench.came = breaks
    problem = await bench.refused(A)
    assert problem.code == "invalid-state" and "was not expired" in problem.message and bench.tried == []


async def test_where_something_is_hidden_no_session_is_ended(monkeypatch: pytest.MonkeyPatch) -> None:
    """It may own some of that. Nor does a refusal tell which one does."""
    bench = Bench(monkeypatch, hidden=PathFilter(["/secret"]))
    assert await bench.refused(A) == await bench.refused(B) and bench.tried == []
    assert (await bench.refused(A)).code == "not-permitted"


@pytest.mark.parametrize("ident", ["", "7", "0x", "0xzz", "0x0", "0x" + "1" * 17, "-0x1", "0x-1"])
async def test_what_is_no_id(monkeypatch: pytest.MonkeyPatch, ident: str) -> None:
    bench = Bench(monkeypatch)
    with pytest.raises(CommandError) as caught:
        await bench.expiring.expire(ExpireSession(id=ident))
    assert caught.value.problem.code == "bad-request"


async def test_a_server_that_closed_nothing_is_followed_by_another(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = Bench(monkeypatch, SessionNotClosedError("it cannot be reached"))
    assert (await bench.expire(A)).server == "c:3"
    bench = Bench(monkeypatch, *(SessionNotClosedError("it cannot be reached") for _ in range(3)))
    problem = await bench.refused(A)
    assert problem.code == "not-live" and problem.message.count("cannot be reached") == 3 and len(bench.tried) == 3


async def test_after_a_close_no_other_server_is_tried(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = Bench(monkeypatch, CloseUnconfirmedError("the connection was lost"))
    assert (await bench.refused(A)).code == "unknown" and len(bench.tried) == 1


@pytest.mark.parametrize(
    ("at_home", "code"), [(NoSuchSessionError(), "no-such-session"), (SessionNotClosedError("unreachable"), "not-live")]
)
async def test_session_has_ended_only_if_its_own_server_confirms_it(
    monkeypatch: pytest.MonkeyPatch, at_home: SessionNotClosedError, code: str
) -> None:
    bench = Bench(monkeypatch, NoSuchSessionError(), at_home)
    assert (await bench.refused(A)).code == code
    assert [server for _, server, _ in bench.tried] == ["b:2", "a:1"]


async def test_local_session_is_closed_on_its_own_server(monkeypatch: pytest.MonkeyPatch) -> None:
    assert (await Bench(monkeypatch, NoSuchSessionError()).expire(A)).server == "a:1"


async def test_a_session_that_is_seen_to_go_has_ended_though_nobody_acknowledged_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    bench = Bench(monkeypatch, CloseUnconfirmedError("the connection was lost"))

    def go() -> None:
        bench.cluster_state.there.remove(A)
        del bench.tree.owners[A]

    asyncio.get_running_loop().call_later(0.05, go)
    ended = await bench.expire(A, owned=2)
    assert (ended.server, ended.owned) == ("b:2", 2) and len(bench.tried) == 1


async def test_without_a_record_nothing_is_done(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = Bench(monkeypatch)
    bench.full = True
    problem = await bench.refused(A)
    assert problem.code == "failed" and "No space left" in problem.message
    bench.asker.live = False
    assert (await bench.refused(A)).code == "no-quorum"


async def test_what_became_of_one_whose_end_was_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = Bench(monkeypatch)
    lost = ResolveExpiryOutcome(id=format_hex(A), at=bench.asker.now)
    with pytest.raises(CommandError) as caught:
        await bench.expiring.verdict(lost)
    assert caught.value.problem.code == "invalid-state", "it may end yet"
    bench.asker.now += 11_000
    assert (await bench.expiring.verdict(lost)).verdict == "not-applied"
    bench.cluster_state.there.discard(A)
    with_ephemerals = await bench.expiring.verdict(lost)
    assert with_ephemerals.verdict == "not-applied"
    del bench.tree.owners[A]
    assert (await bench.expiring.verdict(lost)).verdict == "applied"


@pytest.mark.parametrize(
    ("coverage", "owned", "at_once", "in_the_end"),
    [
        ("all", 0, "applied", "applied"),
        ("connected", 0, "", "applied"),
        ("", 0, "", "undetermined"),
        ("", 2, "applied", "applied"),
    ],
)
async def test_a_session_that_nobody_tells_of_is_not_said_to_be_gone(
    monkeypatch: pytest.MonkeyPatch, coverage: SessionCoverage, owned: int, at_once: str, in_the_end: str
) -> None:
    bench = Bench(monkeypatch)
    bench.cluster_state.coverage = coverage
    bench.cluster_state.there.discard(A)
    del bench.tree.owners[A]
    lost = ResolveExpiryOutcome(id=format_hex(A), at=bench.asker.now, owned=owned)
    if at_once:
        assert (await bench.expiring.verdict(lost)).verdict == at_once
    else:
        with pytest.raises(CommandError) as caught:
            await bench.expiring.verdict(lost)
        assert caught.value.problem.code == "invalid-state"
    bench.asker.now += 11_000
    assert (await bench.expiring.verdict(lost)).verdict == in_the_end


# ---- watches ----


def reading(watchers: dict[str, list[int]], hosts: str = "a:1", hidden: PathFilter = NO_FILTER) -> WatchCommands:
    class Lists:
        async def ask(self) -> Round:
            silent = ServerWatches(Member("2", "b", 2), problem="It needs …")
            return Round(5.0, 1.0, (ServerWatches(Member("1", "a", 1), watchers, "AdminServer"), silent))

    tree = build_partial_tree({parse_connect_string(hosts).to_relative(path) or "/": Znode() for path in watchers})
    return WatchCommands(CommandClient(hosts), Lists(), ClusterState(), Visibility(hidden, tree))  # type: ignore[arg-type]


async def test_watches_by_znode_and_by_session() -> None:
    found = await reading({"/b": [A], "/a": [B, A, A]}).read(ReadWatches())
    assert list(found.paths) == ["/a", "/b"] and found.paths["/a"].sessions == [format_hex(A), format_hex(B)]
    assert list(found.sessions) == [format_hex(A), format_hex(B)], "those with a name first"
    assert found.sessions[format_hex(A)].name == "name 1"
    assert (found.znodes, found.watchers, found.watches) == (2, 2, 3)
    assert [server.problem for server in found.servers] == ["", "It needs …"]


async def test_watches_on_one_znode_or_of_one_session() -> None:
    ensemble_state = reading({"/b": [A], "/a": [B, A]})
    assert list((await ensemble_state.read(ReadWatches(path="/b"))).sessions) == [format_hex(A)]
    assert list((await ensemble_state.read(ReadWatches(session=format_hex(B)))).paths) == ["/a"]
    for wrong in ({"path": "b"}, {"session": "7"}, {"other": 1}):
        with pytest.raises(CommandError):
            await make_dispatcher(ensemble_state).execute("watches.read", wrong)


async def test_watches_on_what_is_hidden_or_outside_the_chroot_are_not_told() -> None:
    found = await reading(
        {"/app/secret/x": [A], "/app/open": [B], "/elsewhere": [A]}, "a:1/app", PathFilter(["/secret"])
    ).read(ReadWatches())
    assert list(found.paths) == ["/open"] and list(found.sessions) == [format_hex(B)]
    assert found.servers[0].watches == 1 and "secret" not in str(found)


async def test_an_answer_is_bounded_and_holds_up_nobody() -> None:
    many = {f"/{'x' * 500}/{number:05d}": list(range(1, 251)) for number in range(1_200)}
    waits: list[float] = []

    async def beside() -> None:
        while True:
            before = time.thread_time()
            await asyncio.sleep(0)
            waits.append(time.thread_time() - before)

    other = asyncio.create_task(beside())
    found = await reading(many).read(ReadWatches())
    other.cancel()
    assert found.znodes == 1_200 and found.watches == 300_000 and len(found.paths) <= MAX_ENTRIES
    assert all(len(watchers.sessions) == MAX_ITEMS_PER_ENTRY < watchers.count for watchers in found.paths.values())
    (last,) = {watching.count for watching in found.sessions.values()}
    assert last == 1_200 and all(len(watching.paths) <= MAX_ITEMS_PER_ENTRY for watching in found.sessions.values())
    assert len(msgspec.json.encode(found)) < 1_500_000
    assert max(waits) < 0.2, "all else that the bridge does waits as long"
