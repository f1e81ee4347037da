"""Stamps, status and the small topics."""

from __future__ import annotations

from typing import Literal
from unittest import mock

import msgspec
import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.events.correlator import EventCorrelator
from zkbridge.mirror.change_log import ChangeEntry
from zkbridge.model.observations import SessionStatus, format_hex, parse_hex
from zkbridge.model.text import format_count, format_duration, format_ordinal, sanitize_name, shorten_name
from zkbridge.model.transactions import Transaction, TransactionGap, Write
from zkbridge.model.znode import Znode
from zkbridge.overview import summary as story
from zkbridge.protocol.base import Problem
from zkbridge.protocol.topics import TOPIC_PARAMETERS, InvalidTopicError, parse_topic


def stamp(world: SimulatedCluster, topic: str) -> int:
    return world.topics.stamp(parse_topic(topic))


# Searches are not the cluster state's: zkbridge.search runs them over the same tree.
TOPICS = [name for name in TOPIC_PARAMETERS if name != "search"]


def needed(name: str) -> str:
    return "?path=%2F" if "path" in TOPIC_PARAMETERS[name] else "?id=0x200000000001000" if name == "session" else ""


def test_every_topic_has_a_value_that_can_be_sent() -> None:
    world = SimulatedCluster().start_nodes(3)
    for name in TOPICS:
        key = name + needed(name)
        assert isinstance(msgspec.json.decode(msgspec.json.encode(world.value(key))), dict)


def test_a_tree_that_was_read_again_is_shown_as_it_is_now_whatever_the_log_left_out() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/a/old")
    assert list(world.value("children?path=%2Fa").rows) == ["old"]
    left_out = world.put("/a/new", notify=False)
    found = world.put("/b", notify=False)
    found.is_inferred = True
    rate = world.value("status").rates
    world.notify_changes([ChangeEntry("gap", "/", world.now, is_overload=True), found])
    assert left_out.path == "/a/new" and list(world.value("children?path=%2Fa").rows) == ["new", "old"]
    assert world.value("status").rates == rate, "nobody knows in which second it changed"


def test_summary_labels_counts_as_incomplete_after_a_bulk_load() -> None:
    world = SimulatedCluster(lab=False)
    world.advance(60_000)
    for number in range(20):
        world.put(f"/bulk/{number}")
    world.advance(10_000)
    assert "incomplete" not in repr(world.value("summary"))
    world.notify_changes([ChangeEntry("gap", "/", world.now, gap_ms=10_000, is_overload=True)])
    world.advance(1_000)
    summary = world.value("summary")
    text = "".join(part.text for part in summary.entries[summary.order[-1]].parts)
    assert "created" in text
    assert text.endswith(". These counts are incomplete: too many znodes changed at once.")


def test_only_what_is_touched_gets_a_new_stamp() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/a/b/c")
    topics = [
        "children?path=%2Fa",
        "children?path=%2Fa%2Fb",
        "znode?path=%2Fa%2Fb",
        "children?path=%2Fother",
        "changes",
    ]
    before = [stamp(world, topic) for topic in topics]
    world.put("/a/b/d")
    after = [stamp(world, topic) for topic in topics]
    assert [new > old for old, new in zip(before, after, strict=True)] == [True, True, True, False, True]


def test_an_idle_scene_rests() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.advance(70_000)
    restless = ("ensemble", "servers", "diagram", "status", "charts", "sessions", "session")
    topics = [name for name in TOPICS if name not in restless]
    before = [stamp(world, name + needed(name)) for name in topics]
    world.advance(5_000)
    assert [stamp(world, name + needed(name)) for name in topics] == before


def test_a_new_reading_touches_everything() -> None:
    world = SimulatedCluster().start_nodes(1)
    before = stamp(world, "children?path=%2Fx"), stamp(world, "groups")
    world.inputs.session.send(SessionStatus("stale", world.now, 1), world.now)
    world.inputs.session.send(SessionStatus("live", world.now, 2), world.now)
    after = stamp(world, "children?path=%2Fx"), stamp(world, "groups")
    assert all(new > old for old, new in zip(before, after, strict=True))


def test_a_nodes_word_touches_the_rows_of_its_znodes() -> None:
    world = SimulatedCluster(lab=True)
    world.put("/election/c_0000000000", owner=0x77)
    before = stamp(world, "children?path=%2Felection")
    world.report("node-7", "connected", session="0x77", timeout=4000)
    assert stamp(world, "children?path=%2Felection") > before
    assert world.value("children?path=%2Felection").rows["c_0000000000"].owner_name == "node-7"


def test_changes_are_the_logs() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/a")
    world.put("/b/c")
    changes = world.value("changes?limit=2")
    assert list(changes.changes) == ["2", "3"]
    assert changes.last == 3
    assert list(world.value("changes?prefix=%2Fb").changes) == ["2", "3"]
    with pytest.raises(InvalidTopicError):
        world.value("changes?limit=1001")


def test_status_counts_changes_a_second() -> None:
    world = SimulatedCluster(lab=False)
    world.advance(500)
    for number in range(7):
        world.put(f"/n{number}")
    world.advance(1000)
    status = world.value("status")
    assert (status.rate, status.rates[-1], len(status.rates), status.znodes) == (7.0, 7, 60, 8)
    world.advance(61_000)
    assert world.value("status").rates == []


def test_status_is_what_the_session_says_while_the_quorum_holds() -> None:
    world = SimulatedCluster().start_nodes(1)
    problem = Problem("lost", "The connection broke.")
    world.inputs.session.send(SessionStatus("stale", world.now, 1, zxid=0x51, problem=problem), world.now)
    status = world.value("status")
    assert (status.state, status.zxid, status.problem, status.lab) == ("stale", "0x51", problem, True)


def test_status_says_that_changes_are_not_recorded_unless_there_is_something_worse() -> None:
    world, full = (
        SimulatedCluster(lab=False),
        Problem("not-recorded", "Changes are not being recorded: no space left on device."),
    )
    before = stamp(world, "status")
    world.features.ensemble.set_storage_problem("changes", full)
    assert world.value("status").problem == full and stamp(world, "status") > before
    worse = Problem("restored", "The ensemble has lost changes.")
    world.inputs.session.send(SessionStatus("live", world.now, 1, problem=worse), world.now)
    assert world.value("status").problem == worse
    world.inputs.session.send(SessionStatus("live", world.now, 1), world.now)
    world.features.ensemble.set_storage_problem("changes", None)
    assert world.value("status").problem is None


def test_no_quorum_needs_both_a_session_that_is_not_served_and_the_servers_word() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.probe(s1="", s2="", s3="looking")
    assert world.value("status").state == "live"
    lost = world.now
    world.advance(500)
    world.inputs.session.send(SessionStatus("stale", world.now, 1), world.now)
    status = world.value("status")
    assert (status.state, status.since) == ("no-quorum", lost + 500)
    assert status.problem is not None
    assert status.problem.message == "The ensemble has no quorum: it needs 2 of 3, has 1."
    world.probe(s2="leader", s1="follower", s3="follower")
    assert world.value("status").state == "stale"


@pytest.mark.parametrize(
    ("problem", "state"),
    [
        (None, "connecting"),
        (Problem("no-answer", "It does not answer."), "connecting"),
        (Problem("no-quorum", "The server is up but has no quorum."), "no-quorum"),
    ],
)
def test_before_the_first_connection_only_a_diagnosis_says_no_quorum(problem: Problem | None, state: str) -> None:
    world = SimulatedCluster(lab=False, live=False)
    world.modes = {"1": "looking", "2": "", "3": ""}
    world.probe()
    world.inputs.session.send(SessionStatus("connecting", world.now, problem=problem), world.now)
    world.advance(10_000)
    status = world.value("status")
    assert (status.state, status.problem is None) == (state, problem is None)


def test_a_connect_string_that_names_one_follower_loses_no_quorum() -> None:
    world = SimulatedCluster(lab=False, live=False)
    world.modes = {"1": "follower"}
    world.probe()
    world.inputs.session.send(SessionStatus("live", world.now, 1), world.now)
    world.advance(10_000)
    assert world.ensemble.quorum.has_quorum
    world.inputs.session.send(SessionStatus("stale", world.now, 1), world.now)
    world.advance(5_000)
    assert world.value("status").state == "stale"
    assert not any("quorum" in sentence for sentence in world.summary[1:])


def test_servers_that_were_not_asked_lately_prove_nothing() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.inputs.session.send(SessionStatus("stale", world.now, 1), world.now)
    world.now += 60_000
    world.inputs.tick.send(world.now)
    assert world.value("status").state == "stale"


@pytest.mark.parametrize(
    ("ms", "words"),
    [
        (0.2, "less than 1 ms"),
        (31.4, "31 ms"),
        (999.6, "1.0 s"),
        (4203, "4.2 s"),
        (59_960, "1 min"),
        (61_000, "1 min 1 s"),
        (3_600_000, "1 h"),
        (125_000, "2 min 5 s"),
        (10_920_000, "3 h 2 min"),
    ],
)
def test_durations(ms: float, words: str) -> None:
    assert format_duration(ms) == words


def test_ordinals_and_counts() -> None:
    numbers = (1, 2, 3, 4, 11, 12, 13, 21, 112)
    assert [format_ordinal(n) for n in numbers] == ["1st", "2nd", "3rd", "4th", "11th", "12th", "13th", "21st", "112th"]
    assert (format_count(1, "server"), format_count(12_345, "child", "children")) == ("1 server", "12,345 children")


def test_names_from_outside_are_made_fit() -> None:
    assert sanitize_name("<b>ok</b>") == "<b>ok</b>"
    assert sanitize_name("a\u202eb\nc\x00") == "a\\u202eb\\x0ac\\x00"
    assert sanitize_name("x" * 100 + "y") == "x" * 39 + "…" + "x" * 39 + "y"
    assert len(sanitize_name("\u202e" * 80)) == 80
    assert sanitize_name("größe") == "größe"
    assert shorten_name("_c_c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f-latch-0000000003") == "…latch-0000000003"
    assert shorten_name("0123456789abcdef0123456789abcdef__lock__0000000003") == "…__lock__0000000003"
    assert shorten_name("c_0000000003") == "c_0000000003"


def test_changes_have_the_authors_that_the_leader_told() -> None:
    """Also a deletion, of which a watch tells only the highest possible zxid."""
    world = SimulatedCluster()
    world.put("/a", b"1")
    world.put("/a", b"2")
    written = parse_hex(world.value("changes").changes["2"].zxid)
    world.log.append(ChangeEntry("deleted", "/a", world.now, written + 5, is_zxid_certain=False))

    def told() -> list[tuple[str, bool, str]]:
        return [(one.zxid, one.certain, one.session) for one in world.value("changes").changes.values()][1:]

    def hear(zxid: int, kind: Literal["data", "deleted"], session: int) -> None:
        world.inputs.transactions.send([Transaction(zxid, 0, session, (Write(kind, "/app/a"),))], "/app", world.now)

    hear(written, "data", 0x100000000000001)
    hear(written + 2, "deleted", 0x200000000000002)
    unsure = (format_hex(written + 5), False, "")
    assert told() == [(format_hex(written), True, "0x100000000000001"), unsure], "there may be a later one"
    hear(written + 6, "data", 3)
    assert told()[1] == (format_hex(written + 2), True, "0x200000000000002")
    world.log.append(ChangeEntry("deleted", "/a", world.now, written + 7))
    hear(written + 7, "deleted", 0)
    assert told()[2] == (format_hex(written + 7), True, ""), "a server did it, as its TTL was over"
    world.inputs.transactions.send([TransactionGap(written + 7, written + 20)], "/app", world.now)
    world.log.append(ChangeEntry("deleted", "/a", world.now, written + 15, is_zxid_certain=False))
    assert told()[3] == (format_hex(written + 15), False, ""), "this one was missed, and is none of those before"


def test_znodes_tell_when_they_were_set_before_anybody_watched() -> None:
    """On a quiet ensemble the table of changes was empty for days after a start."""
    world = SimulatedCluster(live=False)
    for path in ("/old", "/new"):
        world.put(path, notify=False)
    world.put("/old", b"2", notify=False)
    earlier = world.value("changes").earlier
    assert [(one.path, one.kind, one.version) for one in earlier] == [("/old", "data", 1), ("/new", "created", 0)]
    world.put("/new", b"seen")
    changes = world.value("changes")
    assert [one.path for one in changes.changes.values()] == ["/new"]
    assert [one.path for one in changes.earlier] == ["/old"]
    world.tree.apply({f"/many-{number}": Znode(1, 1) for number in range(10_000)})
    assert world.value("changes").earlier == []


def test_precise_diagnosis_is_not_replaced_by_failed_probes() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    expired = Problem("certificate-expired", "The certificate has expired.")
    world.inputs.session.send(SessionStatus("stale", world.now, 1, problem=expired), world.now)
    world.probe(s1="", s2="", s3="")
    assert world.advance(10_000).value("status").problem == expired


def test_burst_of_locks_renders_only_the_chapters_that_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    world = SimulatedCluster(lab=False)
    world.advance(60_000)
    rendered = set()
    monkeypatch.setattr(story.SummaryBuilder, "_render", lambda self, chain, now: rendered.add(chain.id))
    world.notify_changes(
        [world.put(f"/locks/{number}/lock-0000000001", owner=0x77, notify=False) for number in range(300)]
    )
    world.advance(1_000)
    assert 0 < len(rendered) <= story.MAX_ENTRIES + 1


def test_burst_of_writes_does_not_scan_all_groups_for_each_write() -> None:
    world = SimulatedCluster(lab=False)
    world.advance(60_000)
    world.notify_changes(
        [world.put(f"/g/{index}/m{owner}", owner=owner, notify=False) for index in range(100) for owner in (1, 2)]
    )
    world.advance(5_000)
    with mock.patch.object(
        EventCorrelator, "get_application", autospec=True, side_effect=EventCorrelator.get_application
    ) as system:
        world.notify_changes([world.put(f"/w/{number}", notify=False) for number in range(100)])
        world.advance(1_000)
    assert system.call_count < 2_000
