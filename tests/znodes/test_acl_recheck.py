"""What pages show waits until it was read anew, and is read again and again while somebody has it."""

from __future__ import annotations

from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.topics import Topic, format_topic, parse_topic
from zkbridge.protocol.znodes import Znode
from zkbridge.znodes.acl_recheck import RECHECK_INTERVAL_MS, AclRecheck


class ClusterState:
    def stamp(self, topic: Topic) -> int:
        return 1

    def value(self, topic: Topic, now: Ms) -> Message:
        return Znode(topic.parameters["path"], True, data="eA==", preview=1)


def looking(path: str, name: str = "znode") -> Topic:
    return parse_topic(format_topic(name, path=path))


def shown(topic: Topic) -> list[str]:
    return [topic.parameters["path"]] if "path" in topic.parameters else []


def data(access_check: AclRecheck, topic: Topic) -> str:
    value = access_check.value(topic, 0)
    assert isinstance(value, Znode)
    return value.data


def test_a_topic_waits_until_what_it_shows_was_read() -> None:
    begun = list[int]()
    access_check = AclRecheck(ClusterState(), shown, lambda: begun.append(1))
    a, b = looking("/a"), looking("/b")
    assert (
        access_check.ready(parse_topic("status"))
        and not access_check.ready(a)
        and not access_check.ready(a)
        and begun == [1]
    )
    due = access_check.due_paths(0)
    assert due == {"/a"} and not access_check.ready(b)
    access_check.finish_check(due, succeeded=True)
    assert access_check.ready(a) and data(access_check, a) == "eA==" and not access_check.ready(b)
    assert access_check.due_paths(1) == {"/b"}


def test_nobody_waits_for_znodes_that_are_gone() -> None:
    there = ["/a"]
    access_check = AclRecheck(ClusterState(), lambda topic: there)
    access_check.due_paths(0)
    assert not access_check.ready(parse_topic("summary"))
    there.clear()
    assert access_check.due_paths(1) == set()
    assert access_check.ready(parse_topic("summary"))


def test_what_is_shown_is_read_once_for_all_and_as_long_as_anybody_looks() -> None:
    access_check = AclRecheck(ClusterState(), shown)
    one, other = looking("/a"), looking("/a", "children")
    access_check.ready(one)
    access_check.finish_check(access_check.due_paths(0), succeeded=True)
    assert access_check.ready(other), "it was read a moment ago"
    assert access_check.due_paths(RECHECK_INTERVAL_MS - 1) == set() and access_check.due_paths(RECHECK_INTERVAL_MS) == {
        "/a"
    }
    access_check.release(one)
    assert access_check.due_paths(2 * RECHECK_INTERVAL_MS) == {"/a"}
    access_check.release(other)
    assert access_check.due_paths(3 * RECHECK_INTERVAL_MS) == set() and not access_check.ready(one), (
        "nobody knows by now whether it may be read"
    )


def test_without_a_connection_nothing_more_is_shown() -> None:
    access_check = AclRecheck(ClusterState(), shown)
    before, opened = looking("/a"), looking("/b")
    access_check.ready(before)
    access_check.finish_check(access_check.due_paths(0), succeeded=True)
    access_check.ready(opened)
    access_check.finish_check(access_check.due_paths(RECHECK_INTERVAL_MS), succeeded=False)
    assert access_check.ready(opened) and data(access_check, opened) == "" and data(access_check, before) == "eA=="
    stamp = access_check.stamp(opened)
    access_check.finish_check(access_check.due_paths(2 * RECHECK_INTERVAL_MS), succeeded=True)
    assert access_check.stamp(opened) > stamp and data(access_check, opened) == "eA=="
