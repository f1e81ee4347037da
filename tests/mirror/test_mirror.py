"""The mirror's order of things, fed by hand: what comes late, what comes from an older connection."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.mirror.mirrored import Ensemble, flushed, until
from zkbridge.mirror.change_log import MAX_LOG_ENTRIES, ChangeLog
from zkbridge.mirror.mirror import MAX_LIVE_LAG_MS, Mirror
from zkbridge.mirror.reader import MAX_WINDOW, MIN_WINDOW, ROUND_TRIP_SECONDS_PER_REQUEST, window_size
from zkbridge.mirror.tree import Tree
from zkbridge.model.observations import SessionStatus
from zkbridge.model.transactions import Transaction, TransactionGap, Write
from zkbridge.model.znode import Znode, pack
from zkbridge.zookeeper.requests import MultiRead


def mirrored() -> tuple[Ensemble, Tree, ChangeLog, list[SessionStatus]]:
    session, tree, log, facts = Ensemble(), Tree(), ChangeLog(), list[SessionStatus]()
    Mirror(session, tree, log, lambda: 1_000.0, on_session=facts.append)
    return session, tree, log, facts


async def test_nothing_is_shown_before_the_walk_is_done() -> None:
    session, tree, _, facts = mirrored()
    session.put("/a", Znode(czxid=2, mzxid=2))
    session.open()
    assert len(tree) == 0 and facts[-1].state == "connecting"
    session.answer()
    assert sorted(path for path, _ in tree.walk()) == ["/", "/a"]
    assert (facts[-1].state, tree.epoch) == ("live", 1)


async def test_a_late_reply_never_resurrects_a_znode() -> None:
    session, tree, log, _ = mirrored()
    session.open()
    session.answer()
    session.tell(session.put("/a", Znode(czxid=2, mzxid=2)))
    await flushed(session)
    (request, done) = session.sent.pop(0)
    stale = session.value(request)
    session.tell(session.put("/a", None))
    done(stale, 0)
    await flushed(session)
    session.answer()
    assert tree.get("/a") is None
    assert [(c.kind, c.zxid, c.certain) for c in log.latest()] == [("created", "0x2", False), ("deleted", "0x3", True)]


async def test_a_deletion_during_the_walk_is_not_undone_by_it() -> None:
    session, tree, log, _ = mirrored()
    session.put("/a", Znode(czxid=2, mzxid=2))
    session.open()
    held = []
    while session.sent:
        request, done = session.sent.pop(0)
        if isinstance(request, MultiRead) and "/a" in request.data:
            held.append((done, session.value(request)))
            break
        done(session.value(request), 0)
    session.tell(session.put("/a", None))
    for done, stale in held:
        done(stale, 0)
    session.answer()
    assert [path for path, _ in tree.walk()] == ["/"]
    assert log.last_id == 0


async def test_what_a_server_shows_is_told_after_what_the_leader_told_before() -> None:
    """A server notes the zxid of its reply before it reads. If it pauses between, what it shows is much newer."""
    session, tree, log, facts = Ensemble(), Tree(), ChangeLog(), list[SessionStatus]()
    mirror = Mirror(session, tree, log, lambda: 1_000.0, on_session=facts.append, is_stream_available=lambda: True)
    session.put("/a", Znode(czxid=2, mzxid=2))
    session.open()
    session.answer()
    mirror.on_transactions([TransactionGap(0, session.seen)], session.seen)
    looking = asyncio.create_task(mirror.run())
    while not facts[-1].uses_transaction_stream:
        session.answer()
        await asyncio.sleep(0.01)
    looking.cancel()
    session.answer()
    mirror.run_self_check_step()
    (request, done), *_ = session.sent
    session.sent.clear()
    noted = session.named
    session.put("/a", Znode(czxid=2, mzxid=3, version=1))
    shown = session.value(request)
    session.named = noted
    done(shown, 0)
    session.answer()
    assert log.last_id == 0
    mirror.on_transactions([Transaction(3, 1_000.0, 7, (Write("data", "/a", 1),))], 3)
    await until(lambda: log.last_id)
    session.answer()
    assert [(change.kind, change.zxid) for change in log.latest()] == [("data", "0x3")]


async def test_replies_of_an_older_connection_are_dropped() -> None:
    session, tree, log, facts = mirrored()
    session.put("/a", Znode(czxid=2, mzxid=2))
    session.open()
    session.answer()
    session.tell(session.put("/b", Znode(czxid=3, mzxid=3)))
    await flushed(session)
    old = list(session.sent)
    session.lose()
    assert facts[-1].state == "stale"
    session.put("/b", None)
    session.open()
    for request, done in old:
        done([pack(Znode(czxid=3))] * len(request.data) if isinstance(request, MultiRead) else None, 0)
    session.answer()
    assert sorted(path for path, _ in tree.walk()) == ["/", "/a"]
    assert (tree.epoch, facts[-1].state) == (2, "live")
    assert [c.kind for c in log.latest()][0] == "gap"


async def test_what_a_restored_ensemble_has_lost_is_said_until_somebody_accepts_it() -> None:
    session, tree, facts = Ensemble(), Tree(), list[SessionStatus]()
    mirror = Mirror(session, tree, ChangeLog(), lambda: 1_000.0, on_session=facts.append)
    session.put("/a", Znode(czxid=2, mzxid=9, version=4))
    session.open()
    session.answer()
    session.lose()
    session.put("/a", Znode(czxid=2, mzxid=8, version=3))
    session.open()
    session.answer()
    assert facts[-1].state == "live" and (tree.get("/a") or Znode()).version == 3
    said = facts[-1].problem
    assert said is not None and said.code == "restored" and "/a was written at zxid 0x9" in said.message
    session.lose()
    session.open()
    session.answer()
    assert facts[-1].state == "live" and facts[-1].problem == said
    assert mirror.accept_data_loss() and facts[-1].problem is None
    session.lose()
    session.open()
    session.answer()
    assert facts[-1].state == "live" and facts[-1].problem is None


async def test_of_a_znode_that_may_not_be_read_newer_servers_tell_only_that_it_exists() -> None:
    """Since 3.8.4 they do not even tell its Stat."""
    session, tree, log, facts = mirrored()
    session.put("/a", Znode(czxid=2, mzxid=2, data=b"1", data_length=1))
    session.open()
    session.answer()
    session.closed |= {"/a", "/b"}
    session.lose()
    session.put("/b", Znode(czxid=4, mzxid=4))
    session.open()
    session.answer()
    assert (facts[-1].state, facts[-1].problem) == ("live", None)
    assert tree.get("/a") == Znode(czxid=2, mzxid=2, data_length=1, is_unreadable=True), "as it was known"
    assert tree.get("/b") == Znode(is_unreadable=True)
    assert [change.kind for change in log.latest() if change.path == "/a"] == ["acl"]


async def test_a_backlog_that_costs_more_than_the_tree_has_the_tree_read_again() -> None:
    session, tree, log, facts = mirrored()
    session.put("/old", Znode(czxid=2, mzxid=2))
    session.open()
    session.answer()
    session.tell(session.put("/old", None))
    for number in range(MAX_LOG_ENTRIES):
        session.tell(session.put(f"/{number}", Znode(czxid=4 + number, mzxid=4 + number)))
    await flushed(session)
    assert facts[-1].state == "catching-up" and len(tree) == 2
    answer_until_read(session, "/7")
    session.answer(1)
    session.tell(session.put("/7", None))
    session.answer()
    assert facts[-1].state == "live" and dict(tree.walk()) == session.states
    gap = log.latest(MAX_LOG_ENTRIES)[0]
    assert (gap.kind, gap.overloaded, tree.epoch, tree.generation) == ("gap", True, 1, 2)
    session.tell(session.put("/old", Znode(czxid=1 << 20, mzxid=1 << 20)))
    await flushed(session)
    session.answer()
    assert [(c.kind, c.path, c.inferred) for c in log.latest(1)] == [("created", "/old", False)]


STEPS = ("/a", "/a/b", "/a/b/c", "/a/d", "/e", "answer", "answer", "late answer", "self-check")


@settings(max_examples=300, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(steps=st.lists(st.sampled_from(STEPS), max_size=60))
def test_a_tree_read_while_it_changes_is_right_in_the_end(monkeypatch: pytest.MonkeyPatch, steps: list[str]) -> None:
    """Whatever changes at whatever moment, and though few events are followed before the tree is read again. The
    self-check does not take for a mistake what is only late."""
    monkeypatch.setattr("zkbridge.mirror.mirror.MAX_LOG_ENTRIES", 2)
    monkeypatch.setattr("zkbridge.mirror.mirror.MIN_BATCH_INTERVAL_SECONDS", 0)

    async def play() -> None:
        session, tree, late = Ensemble(), Tree(), list[Callable[[], None]]()
        mirror = Mirror(session, tree, ChangeLog(), lambda: 1_000.0)
        session.open()
        for step in [*steps, *["answer"] * 1_000]:
            if step == "self-check":
                mirror.run_self_check_step()
            elif "answer" not in step:
                session.toggle(step)
            elif late:
                late.pop()()
            elif session.sent and step == "late answer":
                request, done = session.sent.pop(0)
                late.append(partial(done, session.value(request), 0))
            elif session.sent:
                session.answer(1)
            elif mirror.is_settled:
                break
            await asyncio.sleep(0)
        assert mirror.is_settled and dict(tree.walk()) == session.states and mirror.self_check.mismatches == 0

    asyncio.run(play())


async def test_what_waits_for_long_is_not_called_live() -> None:
    now, facts, session, tree = 1_000.0, list[SessionStatus](), Ensemble(), Tree()
    mirror = Mirror(session, tree, ChangeLog(), lambda: now, on_session=facts.append)
    session.open()
    session.answer()
    session.tell(session.put("/a", Znode(czxid=2)))
    await flushed(session)
    now += MAX_LIVE_LAG_MS
    mirror.on_problem_changed()
    assert facts[-1].state == "live"
    now += 1
    mirror.on_problem_changed()
    assert (facts[-1].state, facts[-1].since) == ("catching-up", 1_000.0)
    session.answer()
    assert facts[-1].state == "live" and "/a" in tree


def test_the_window_is_as_small_as_the_way_to_the_server_allows() -> None:
    assert [
        window_size(seconds)
        for seconds in (0.0, 0.001, ROUND_TRIP_SECONDS_PER_REQUEST, 5 * ROUND_TRIP_SECONDS_PER_REQUEST, 1.0)
    ] == [MIN_WINDOW, MIN_WINDOW, MIN_WINDOW + 1, MIN_WINDOW + 5, MAX_WINDOW]


@pytest.mark.parametrize("distance", [0.0, 0.1])
async def test_no_more_than_a_window_of_requests_is_in_flight(distance: float) -> None:
    session, tree, _, _ = mirrored()
    session.round_trip_seconds = distance
    heavy = Znode(czxid=2, mzxid=2, data_length=900_000)
    session.states |= {f"/{n:02}": heavy for n in range(30)}
    session.states["/"] = Znode(num_children=30)
    session.open()
    session.answer()
    for n in range(30):
        session.tell(session.put(f"/{n:02}", Znode(czxid=2, mzxid=3 + n, data_length=900_000)))
    await flushed(session)
    most = 0
    while session.sent:
        most = max(most, len(session.sent))
        request, done = session.sent.pop(0)
        done(session.value(request), 0)
    assert most == window_size(distance)
    assert [(tree.get(f"/{n:02}") or Znode()).mzxid for n in range(30)] == [3 + n for n in range(30)]


def answer_until_read(session: Ensemble, path: str) -> None:
    """Answer everything before the next read of ``path``."""
    while not isinstance(request := session.sent[0][0], MultiRead) or path not in request.data:
        session.answer(1)


def resumed(session: Ensemble, *unseen: tuple[str, Znode | None]) -> None:
    """Lose the connection, do what is ``unseen``, write to /a during the walk, and answer all but its last re-read."""
    session.lose()
    for path, znode in unseen:
        session.put(path, znode)
    session.open()
    answer_until_read(session, "/a")
    session.tell(session.put("/a", Znode(czxid=2, mzxid=session.seen + 1, version=2)))
    session.answer(1)
    answer_until_read(session, "/a")


def told(log: ChangeLog) -> list[tuple[str, str, str, int, bool]]:
    return [(c.kind, c.path, c.zxid, c.writes, c.inferred) for c in log.latest() if c.kind != "children"]


async def test_what_is_read_ahead_of_its_event_after_a_gap_is_told_once() -> None:
    session, tree, log, _ = mirrored()
    for path in ("/a", "/b", "/z"):
        session.put(path, Znode(czxid=2, mzxid=2))
    session.open()
    session.answer()
    resumed(session, ("/a", Znode(czxid=2, mzxid=5, version=1)))
    session.tell(session.put("/a", Znode(czxid=2, mzxid=7, version=3)))
    session.tell(session.put("/b", None))
    session.tell(session.put("/c", Znode(czxid=9, mzxid=9)))
    session.answer(1)
    gap = log.latest()[0]
    assert (gap.kind, gap.zxid, gap.until) == ("gap", "0x4", "0x6"), "what comes after it is not seen yet"
    assert tree.get("/a") == Znode(czxid=2, mzxid=7, version=3)
    await flushed(session)
    session.answer()
    assert told(log)[1:] == [
        ("data", "/a", "0x7", 3, False),
        ("deleted", "/b", "0x9", 1, False),
        ("created", "/c", "0x9", 1, False),
    ]


async def test_what_a_gap_hid_is_told_before_the_events_that_follow_it() -> None:
    session, _, log, _ = mirrored()
    for path in ("/a", "/b", "/c"):
        session.put(path, Znode(czxid=2, mzxid=2))
    session.open()
    session.answer()
    resumed(session, ("/b", None), ("/c", None), ("/c", Znode(czxid=7, mzxid=7)))
    session.tell(session.put("/b", Znode(czxid=9, mzxid=9)))
    session.tell(session.put("/c", Znode(czxid=7, mzxid=10, version=1)))
    session.answer()
    await flushed(session)
    session.answer()
    hidden = told(log)
    seen = [hidden.pop(), hidden.pop()]
    assert sorted(hidden[1:]) == [
        ("created", "/c", "0x7", 1, True),
        ("data", "/a", "0x8", 2, True),
        ("deleted", "/b", "0x8", 1, True),
        ("deleted", "/c", "0x8", 1, True),
    ]
    assert seen == [("data", "/c", "0xa", 1, False), ("created", "/b", "0x9", 1, False)]


async def test_an_older_state_is_not_published() -> None:
    session, tree, _, facts = mirrored()
    session.seen = 9
    session.open()
    session.answer()
    session.lose()
    session.seen = 5
    session.open()
    session.answer()
    assert tree.zxid == 9 and tree.epoch == 1
    problem = facts[-1].problem
    assert problem is not None and problem.code == "moved-backwards"
    assert "accept the current state" in problem.hint


async def test_an_older_state_is_published_once_somebody_has_accepted_it() -> None:
    session, tree, log, facts = Ensemble(), Tree(), ChangeLog(), list[SessionStatus]()
    mirror = Mirror(session, tree, log, lambda: 1_000.0, on_session=facts.append)
    session.put("/lost", Znode(czxid=9, mzxid=9))
    session.seen = 9
    session.open()
    session.answer()
    assert not mirror.accept_data_loss(), "nothing was lost"
    session.put("/lost", None)
    for accepted in (False, True):
        session.lose()
        session.seen = 5
        session.open()
        session.answer()
        assert ("/lost" in tree, tree.zxid) == ((False, 5) if accepted else (True, 9))
        assert mirror.accept_data_loss() is not accepted
    assert (facts[-1].state, facts[-1].problem) == ("live", None)
    assert [(c.kind, c.path) for c in log.latest()] == [("gap", "/"), ("deleted", "/lost")]
    session.lose()
    session.seen = 3
    session.open()
    session.answer()
    assert tree.zxid == 5, "it was accepted once, not for ever"


async def test_a_failing_observer_costs_nothing() -> None:
    session, tree, log = Ensemble(), Tree(), ChangeLog()

    def fail(value: object) -> None:
        raise RuntimeError("observer")

    Mirror(session, tree, log, lambda: 1_000.0, on_session=fail, on_changes=fail)
    session.open()
    session.answer()
    session.tell(session.put("/a", Znode(czxid=2)))
    await flushed(session)
    session.answer()
    assert tree.get("/a") is not None


async def test_a_dropped_event_is_found_by_the_self_check() -> None:
    session, tree, log = Ensemble(), Tree(), ChangeLog()
    mirror = Mirror(session, tree, log, lambda: 1_000.0)
    session.open()
    session.answer()
    session.put("/a", Znode(czxid=2, mzxid=2))
    for _ in range(4):
        mirror.run_self_check_step()
        session.answer()
    assert tree.get("/a") == Znode(czxid=2, mzxid=2)
    assert mirror.overhead.mismatches > 0 and mirror.overhead.last_mismatch == 1_000.0
