"""Test how Zooscope determines whether a write was applied when the reply has been lost.

The tests use a model of ZooKeeper with concurrent writers. An applied write must never get the verdict 'not-applied'.
A write that was not applied may get the verdict 'applied' only if another client made an identical write.
"""

from __future__ import annotations

from typing import Any

import msgspec
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from zkbridge.model.observations import format_hex
from zkbridge.model.znode import Znode, parent_of, to_stat
from zkbridge.protocol.editing import OPEN_ACL, AclEntry, CreateZnode, DeleteZnode, SetAcl, SetData, WriteBaseline
from zkbridge.znodes.write_outcome import CurrentState, candidate_paths, determine_outcome
from zkbridge.zookeeper.error_messages import Change

OUR_SESSION = 0x10
OTHER_SESSION = 0x20
READ_ONLY_ACL = [AclEntry("world", "anyone", "r")]


class ZooKeeperModel:
    """A minimal model of ZooKeeper that starts with the znode /p."""

    def __init__(self) -> None:
        self.zxid = 1
        self.znodes: dict[str, Znode] = {"/": Znode(0, 0), "/p": Znode(1, 1)}
        self.acls: dict[str, list[AclEntry]] = {}
        self.created_counts = {"/": 1, "/p": 0}

    def stat(self, path: str) -> Znode | None:
        znode = self.znodes.get(path)
        if znode is None:
            return None
        children = sum(parent_of(other) == path and other != "/" for other in self.znodes)
        return msgspec.structs.replace(
            znode,
            num_children=children,
            cversion=2 * self.created_counts.get(path, 0) - children,
            data_length=len(znode.data),
        )

    def apply(self, change: Change, session: int = OTHER_SESSION) -> bool:
        """Apply a write, or return False if ZooKeeper would reject it."""
        if isinstance(change, CreateZnode):
            return self._create(change, session)
        znode = self.stat(change.path)
        if znode is None:
            return False
        expected_version = change.aversion if isinstance(change, SetAcl) else change.version
        current_version = znode.aversion if isinstance(change, SetAcl) else znode.version
        if expected_version not in (-1, current_version):
            return False
        if isinstance(change, DeleteZnode) and znode.num_children:
            return False
        self.zxid += 1
        if isinstance(change, DeleteZnode):
            del self.znodes[change.path]
            self.created_counts.pop(change.path, None)
        elif isinstance(change, SetData):
            self.znodes[change.path] = msgspec.structs.replace(
                znode, mzxid=self.zxid, version=znode.version + 1, data=change.data
            )
        else:
            self.znodes[change.path] = msgspec.structs.replace(znode, aversion=znode.aversion + 1)
            self.acls[change.path] = change.acl
        return True

    def _create(self, change: CreateZnode, session: int) -> bool:
        parent = parent_of(change.path)
        path = change.path + (f"{self.created_counts.get(parent, 0):010d}" if change.sequential else "")
        if parent not in self.znodes or path in self.znodes:
            return False
        self.zxid += 1
        owner = session if change.kind == "ephemeral" else 0
        self.znodes[path] = Znode(self.zxid, self.zxid, owner=owner, data=change.data)
        self.acls[path] = change.acl or list(OPEN_ACL)
        self.created_counts[parent] += 1
        self.created_counts[path] = 0
        return True

    def baseline(self, change: Change) -> WriteBaseline:
        sequential = isinstance(change, CreateZnode) and change.sequential
        target = None if sequential else self.stat(change.path)
        ancestor = parent_of(change.path)
        if ancestor not in self.znodes:
            ancestor = "/"
        parent = self.stat(ancestor)
        assert parent is not None
        return WriteBaseline(
            format_hex(self.zxid),
            format_hex(OUR_SESSION),
            6_000,
            0.0,
            to_stat(target) if target else None,
            ancestor,
            to_stat(parent),
        )

    def current_state(self, change: Change, baseline: WriteBaseline) -> CurrentState:
        parent = self.stat(parent_of(change.path))
        ancestor = self.stat(baseline.ancestor)
        if isinstance(change, CreateZnode) and change.sequential:
            paths = candidate_paths(change, baseline, parent) or []
            return CurrentState(
                parent=parent, ancestor=ancestor, sequential_znodes={path: self.stat(path) for path in paths}
            )
        return CurrentState(self.stat(change.path), self.acls.get(change.path), parent, ancestor)


TARGET = "/p/x"
data = st.sampled_from([b"", b"a", b"b"])
versions = st.integers(-1, 3)
kinds = st.sampled_from(["persistent", "ephemeral", "container"])
acls = st.sampled_from([READ_ONLY_ACL, [AclEntry("world", "anyone", "cdrwa")], [AclEntry("auth", "", "r")]])


def changes(paths: tuple[str, ...] = (TARGET,)) -> st.SearchStrategy[Change]:
    path = st.sampled_from(paths)
    return st.one_of(
        st.builds(CreateZnode, path, data, kinds),
        st.builds(CreateZnode, st.just("/p/s"), data, st.sampled_from(["persistent", "ephemeral"]), st.just(True)),
        st.builds(SetData, path, data, versions),
        st.builds(DeleteZnode, path, versions),
        st.builds(SetAcl, path, acls, versions),
    )


other_writes = st.lists(changes(("/p", TARGET, "/p/y", "/p/s0000000001")), max_size=5)


def is_indistinguishable(our_write: Change, other_write: Change) -> bool:
    """Return whether another client's write could be mistaken for ours."""
    if isinstance(our_write, CreateZnode | SetData):
        return type(our_write) is type(other_write) and other_write.data == our_write.data  # type: ignore[union-attr]
    return type(our_write) is type(other_write)


@given(changes(), other_writes, other_writes, st.booleans(), other_writes)
@example(CreateZnode(TARGET), [], [], True, [DeleteZnode(TARGET, -1), CreateZnode(TARGET, kind="ephemeral")])
def test_verdict_is_never_wrong(
    our_write: Change, before: list[Change], concurrent: list[Change], delivered: bool, after: list[Change]
) -> None:
    model = ZooKeeperModel()
    for other_write in before:
        model.apply(other_write)
    baseline = model.baseline(our_write)
    for other_write in concurrent:
        model.apply(other_write)
    applied = delivered and model.apply(our_write, OUR_SESSION)
    for other_write in after:
        model.apply(other_write)
    verdict = determine_outcome(our_write, baseline, model.current_state(our_write, baseline))
    has_identical_write = any(is_indistinguishable(our_write, other_write) for other_write in (*concurrent, *after))
    if verdict.verdict == "not-applied":
        assert not applied, verdict
    elif verdict.verdict == "applied" and not has_identical_write:
        assert applied, verdict
    assert verdict.message.endswith(".")


@given(changes(), other_writes, st.booleans())
def test_verdict_is_determined_without_concurrent_writers(
    our_write: Change, before: list[Change], delivered: bool
) -> None:
    """Without other writers, the verdict is undetermined only for 'auth' ACLs and for deletes of ephemeral znodes."""
    model = ZooKeeperModel()
    for other_write in before:
        model.apply(other_write)
    baseline = model.baseline(our_write)
    znode_before = model.stat(our_write.path)
    applied = delivered and model.apply(our_write, OUR_SESSION)
    verdict = determine_outcome(our_write, baseline, model.current_state(our_write, baseline))
    sets_auth_acl = isinstance(our_write, SetAcl) and any(ace.scheme == "auth" for ace in our_write.acl)
    deletes_ephemeral = isinstance(our_write, DeleteZnode) and znode_before is not None and znode_before.owner != 0
    if applied and (sets_auth_acl or deletes_ephemeral):
        assert verdict.verdict == "undetermined"
    else:
        assert verdict.verdict == ("applied" if applied else "not-applied"), verdict


def verdict_after(our_write: Change, *steps: Any, before: tuple[Change, ...] = ()) -> str:
    """Apply the writes in ``steps`` and return the verdict on ``our_write``.

    In ``steps``, the string 'ours' stands for ``our_write``.
    """
    model = ZooKeeperModel()
    for step in before:
        assert model.apply(step)
    baseline = model.baseline(our_write)
    for step in steps:
        assert model.apply(our_write, OUR_SESSION) if step == "ours" else model.apply(step)
    return determine_outcome(our_write, baseline, model.current_state(our_write, baseline)).verdict


CREATE = CreateZnode(TARGET, b"a")
SET = SetData(TARGET, b"b", 0)
CREATE_SEQUENTIAL = CreateZnode("/p/s", b"a", "ephemeral", True)


@pytest.mark.parametrize(
    ("our_write", "before", "steps", "verdict"),
    [
        (SET, (CREATE,), ("ours",), "applied"),
        (SET, (CREATE,), (), "not-applied"),
        (SET, (CREATE,), (SetData(TARGET, b"c", 0),), "not-applied"),
        (SET, (CREATE,), ("ours", SetData(TARGET, b"c", -1)), "undetermined"),
        (SET, (CREATE,), ("ours", DeleteZnode(TARGET, -1)), "undetermined"),
        (SET, (CREATE,), (DeleteZnode(TARGET, -1), CREATE), "undetermined"),
        (SET, (CREATE, SetData(TARGET, b"b", 0)), (), "not-applied"),
        (SET, (), (), "not-applied"),
        (SetData(TARGET, b"b", -1), (CREATE,), ("ours",), "applied"),
        (SetData(TARGET, b"b", -1), (CREATE,), (SetData(TARGET, b"c", -1), "ours"), "undetermined"),
        (DeleteZnode(TARGET, 0), (CREATE,), ("ours",), "applied"),
        (DeleteZnode(TARGET, 0), (CREATE,), (), "not-applied"),
        (DeleteZnode(TARGET, 0), (CREATE,), ("ours", CREATE), "applied"),
        (DeleteZnode(TARGET, 0), (CREATE, SetData(TARGET, b"c", 0)), (DeleteZnode(TARGET, -1),), "not-applied"),
        (DeleteZnode(TARGET, 0), (CreateZnode(TARGET, b"", "ephemeral"),), ("ours",), "undetermined"),
        (DeleteZnode(TARGET, 0), (), (), "not-applied"),
        (
            DeleteZnode(TARGET, 0),
            (CREATE, SetData(TARGET, b"c", 0)),
            (DeleteZnode(TARGET, -1), CREATE, "ours"),
            "undetermined",
        ),
        (SetData(TARGET, b"b", 2), (CREATE,), (SetData(TARGET, b"c", 0), SetData(TARGET, b"b", 1)), "not-applied"),
        (
            CREATE,
            (DeleteZnode("/p", -1),),
            (CreateZnode("/p"), "ours", DeleteZnode(TARGET, 0), DeleteZnode("/p", -1)),
            "undetermined",
        ),
        (CREATE, (), ("ours",), "applied"),
        (CREATE, (), (), "not-applied"),
        (CREATE, (CREATE,), (), "not-applied"),
        (CREATE, (), (CreateZnode(TARGET, b"c"),), "not-applied"),
        (CREATE, (), (CreateZnode(TARGET, b"a", "ephemeral"),), "not-applied"),
        (CREATE, (), ("ours", SetData(TARGET, b"c", 0)), "undetermined"),
        (CREATE, (), ("ours", DeleteZnode(TARGET, 0)), "undetermined"),
        (CREATE, (), (CreateZnode("/p/y"),), "undetermined"),
        (CreateZnode(TARGET, b"a", "ephemeral"), (), (CreateZnode(TARGET, b"a", "ephemeral"),), "not-applied"),
        (CreateZnode(TARGET, b"a", "ephemeral"), (), ("ours",), "applied"),
        (CREATE_SEQUENTIAL, (), ("ours",), "applied"),
        (CREATE_SEQUENTIAL, (), (), "not-applied"),
        (CREATE_SEQUENTIAL, (), (CREATE_SEQUENTIAL, "ours", CREATE_SEQUENTIAL), "applied"),
        (CREATE_SEQUENTIAL, (), (CREATE_SEQUENTIAL,), "not-applied"),
        (CREATE_SEQUENTIAL, (), (CreateZnode("/p/y"),), "undetermined"),
        (
            CreateZnode("/p/s", b"a", "persistent", True),
            (),
            ("ours", CreateZnode("/p/s", b"a", "persistent", True)),
            "undetermined",
        ),
        (
            CreateZnode("/p/s", b"a", "persistent", True),
            (),
            ("ours", CreateZnode("/p/s", b"b", "persistent", True)),
            "applied",
        ),
        (CREATE_SEQUENTIAL, (DeleteZnode("/p", -1),), (), "not-applied"),
        (CREATE, (DeleteZnode("/p", -1),), (), "not-applied"),
        (CREATE, (DeleteZnode("/p", -1),), (CreateZnode("/p"), "ours"), "applied"),
        (SetAcl(TARGET, READ_ONLY_ACL, 0), (CREATE,), ("ours",), "applied"),
        (SetAcl(TARGET, READ_ONLY_ACL, 0), (CREATE,), (), "not-applied"),
        (SetAcl(TARGET, READ_ONLY_ACL, 0), (CREATE,), (SetAcl(TARGET, [*OPEN_ACL], 0),), "not-applied"),
        (SetAcl(TARGET, READ_ONLY_ACL, 0), (CREATE,), ("ours", SetAcl(TARGET, [*OPEN_ACL], 1)), "undetermined"),
        (SetAcl(TARGET, READ_ONLY_ACL, -1), (CREATE, SetAcl(TARGET, READ_ONLY_ACL, 0)), ("ours",), "applied"),
        (SetAcl(TARGET, [AclEntry("auth", "", "r")], 0), (CREATE,), ("ours",), "undetermined"),
    ],
)
def test_verdict_for_specific_histories(
    our_write: Change, before: tuple[Change, ...], steps: tuple[Any, ...], verdict: str
) -> None:
    assert verdict_after(our_write, *steps, before=before) == verdict


def test_verdict_is_undetermined_if_data_or_acl_is_unreadable() -> None:
    model = ZooKeeperModel()
    model.apply(CREATE)
    baseline = model.baseline(SET)
    model.apply(SET)
    state = model.current_state(SET, baseline)
    assert state.znode is not None
    unreadable = msgspec.structs.replace(
        state, znode=msgspec.structs.replace(state.znode, is_unreadable=True, data=b"")
    )
    assert determine_outcome(SET, baseline, unreadable).verdict == "undetermined"
    acl = SetAcl(TARGET, READ_ONLY_ACL, 0)
    baseline = model.baseline(acl)
    model.apply(acl)
    without_acl = msgspec.structs.replace(model.current_state(acl, baseline), acl=None)
    assert determine_outcome(acl, baseline, without_acl).verdict == "undetermined"


def test_verdict_is_undetermined_with_too_many_sequential_siblings() -> None:
    model = ZooKeeperModel()
    baseline = model.baseline(CREATE_SEQUENTIAL)
    for _ in range(201):
        model.apply(CREATE_SEQUENTIAL)
    assert candidate_paths(CREATE_SEQUENTIAL, baseline, model.stat("/p")) is None
    assert (
        determine_outcome(CREATE_SEQUENTIAL, baseline, model.current_state(CREATE_SEQUENTIAL, baseline)).verdict
        == "undetermined"
    )
