"""Through a filter an ensemble is one that never had what is hidden, and whose redacted znodes cannot be read."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from zkbridge.mirror.tree import Tree
from zkbridge.model.connect_string import ConnectString
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import LabInfo, Member, Probe, ServerMetricsReport
from zkbridge.model.znode import Znode, join, pack, parent_of, unpack
from zkbridge.protocol import prefixes
from zkbridge.zookeeper.filter import NONEXISTENT_PATH, SessionFilter
from zkbridge.zookeeper.requests import (
    HIDDEN_PATH,
    NO_AUTH,
    NO_NODE,
    CheckVersion,
    CreateRequest,
    DeleteRequest,
    ExistsRequest,
    GetAclRequest,
    GetConfigRequest,
    GetDataRequest,
    Multi,
    MultiRead,
    SetDataRequest,
    Sync,
    ZooKeeperRequest,
)

NAMES = st.sampled_from(["a", "ab", "b", "c"])
PATHS = st.lists(NAMES, min_size=1, max_size=3).map(lambda names: "/" + "/".join(names))


class Server:
    """Has these paths and all above them. Answers reads, and refuses every change of what is not there."""

    def __init__(self, paths: Sequence[str], chroot: str = "") -> None:
        every = {"/", chroot or "/"}
        for path in paths:
            while path != "/":
                every.add(chroot + path)
                path = parent_of(path)
        self.tree, self.asked = Tree(), list[ZooKeeperRequest]()
        for path in sorted(every):
            children = sum(parent_of(other) == path != other for other in every)
            self.tree.apply({path: Znode(czxid=1, num_children=children, data_length=5, data=b"data!")})

    def read(self, path: str) -> bytes | int:
        znode = self.tree.get(path)
        return NO_NODE if znode is None else pack(znode)

    def answer(self, request: Any) -> tuple[Any, int]:
        self.asked.append(request)
        if isinstance(request, MultiRead):
            lists = [list(self.tree.names(path)) if path in self.tree else NO_NODE for path in request.children]
            return [*map(self.read, request.data), *lists], 0
        if isinstance(request, Multi):
            return [0 if parent_of(op.path) in self.tree else NO_NODE for op in request.ops], 0  # type: ignore[attr-defined]
        found = self.read(parent_of(request.path) if isinstance(request, CreateRequest) else request.path)
        if isinstance(found, int):
            return None, found
        return (([], found) if isinstance(request, GetAclRequest) else found), 0

    def through(self, filtered: SessionFilter, request: ZooKeeperRequest) -> tuple[Any, int]:
        answers: list[tuple[Any, int]] = []
        self.asked.clear()
        for sent, done in filtered.filter_requests([(request, lambda value, error: answers.append((value, error)))]):
            done(*self.answer(sent))
        (answer,) = answers
        return answer


@given(
    st.lists(PATHS, max_size=12), st.lists(PATHS, max_size=2), st.lists(PATHS, max_size=2), st.sampled_from(["", "/x"])
)
def test_what_is_hidden_never_was_there(paths: list[str], hidden: list[str], redacted: list[str], chroot: str) -> None:
    hosts = ConnectString((), chroot)
    whole = Server(paths, chroot)
    every = [found for path, _ in whole.tree.walk() if (found := hosts.to_relative(path)) is not None]
    never = Server([path for path in every if path != "/" and not prefixes.is_covered(hidden, path)], chroot)
    filtered = SessionFilter(PathFilter(hidden, redacted), hosts)
    for path in every:
        place = hosts.to_absolute(path)
        (packed, names), _ = whole.through(filtered, MultiRead([place], [place]))
        (expected, children), _ = never.answer(MultiRead([place], [place]))
        if isinstance(expected, int):
            assert packed == names == NO_NODE
            continue
        expected = unpack(expected)
        assert unpack(packed) == (
            msgspec.structs.replace(expected, data=b"") if prefixes.is_covered(redacted, path) else expected
        )
        assert sorted(names) == sorted(children)
        stat, _ = whole.through(filtered, ExistsRequest(place))
        assert unpack(stat).num_children == expected.num_children
        (_, stat), _ = whole.through(filtered, GetAclRequest(place))
        assert unpack(stat).num_children == expected.num_children


def test_a_hidden_znode_is_asked_about_as_one_that_is_not_there() -> None:
    """So the time that an answer takes tells nothing, and nothing is done there."""
    server, filtered = Server(["/app/hush/b", "/app/open"]), SessionFilter(PathFilter(["/app/hush"]), ConnectString(()))
    for request in (
        GetDataRequest("/app/hush"),
        GetAclRequest("/app/hush/b"),
        DeleteRequest("/app/hush/b", -1),
        SetDataRequest("/app/hush", b"x" * 100, -1),
        CreateRequest("/app/hush/c", b"", []),
    ):
        assert server.through(filtered, request) == (None, NO_NODE)
        (asked,) = server.asked
        assert asked.path.startswith(f"{NONEXISTENT_PATH}/app/hush")  # type: ignore[attr-defined]
    together = Multi([CheckVersion("/app/open", 0), DeleteRequest("/app/hush", -1)])
    assert server.through(filtered, together) == ([0, NO_NODE], 0)
    assert server.through(filtered, Sync("/app/hush"))[1] == 0


def test_nothing_is_made_in_its_place() -> None:
    server, filtered = Server(["/app"]), SessionFilter(PathFilter(["/app/hush"]), ConnectString(()))
    make = CreateRequest("/app/hush", b"", [])
    assert server.through(filtered, make) == (None, HIDDEN_PATH)
    assert server.through(filtered, Multi([make, CreateRequest("/app/hush/b", b"", [])])) == ([HIDDEN_PATH, NO_NODE], 0)
    assert server.through(filtered, CreateRequest("/app/hushed", b"", []))[1] == 0


@pytest.mark.parametrize("data", [b"x" * 100, b"x", b"", None])
def test_no_request_gets_longer_than_servers_take(data: bytes | None) -> None:
    server, filtered = Server(["/app/hush"]), SessionFilter(PathFilter(["/app/hush"]), ConnectString(()))
    request = SetDataRequest("/app/hush", data, -1)
    server.through(filtered, request)
    assert len(server.asked[-1].serialize()) <= max(len(request.serialize()), 200)


def test_redacted_data_are_read_by_nobody_but_the_bridge_itself() -> None:
    server, filtered = (
        Server(["/keys/one", "/zookeeper/config"]),
        SessionFilter(PathFilter([], ["/"]), ConnectString(())),
    )
    assert server.through(filtered, GetDataRequest("/keys/one")) == (None, NO_AUTH)
    assert unpack(server.through(filtered, ExistsRequest("/keys/one"))[0]).data_length == 5
    config = GetConfigRequest()
    assert [sent for sent, _ in filtered.filter_requests([(config, lambda value, error: None)])] == [config]


def test_the_outermost_prefix_counts() -> None:
    hidden = PathFilter(["/a/b", "/a", "/a", "/ab/c"])
    assert hidden.hidden == ("/a", "/ab/c") and hidden.parents == {"/", "/ab"}
    assert join("/", "a") in hidden.hidden and not hidden.hides("/ab")


def test_counts_that_have_hidden_znodes_in_them_are_not_told() -> None:
    probe = Probe(Member("1", "h", 1), 1.0, "standalone", zxid=1, znodes=7)
    details = ServerMetricsReport("1", 1.0, "mntr", 71, 72, 73, open_files=74)
    lab = LabInfo(2_000, "/app/hush/locks", "/registry")
    open_, hidden = PathFilter([], ["/keys"]), PathFilter(["/app/hush"])
    assert (
        open_.filter_probes((probe,)) == (probe,)
        and open_.filter_details(details) == details
        and open_.filter_lab_info(lab) == lab
    )
    assert hidden.filter_probes((probe,))[0].znodes is None
    shown = hidden.filter_details(details)
    assert (shown.watches, shown.ephemerals, shown.data_size, shown.open_files) == (None, None, None, 74)
    assert [lack.source for lack in shown.missing_metrics] == ["hidden"]
    found = hidden.filter_lab_info(lab)
    assert found is not None and (found.election, found.registry) == ("", "/registry")
