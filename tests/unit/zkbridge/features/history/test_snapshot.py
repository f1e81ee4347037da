"""The copy of the tree that a reconciliation compares with the history."""

from __future__ import annotations

from typing import Any

import pytest

from zkbridge.features.history import snapshot
from zkbridge.features.history.messages import SnapshotChunk
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.znode import Znode

OPEN = Znode(1, 1, num_children=1)
CLOSED = Znode(1, 1, num_children=1, is_unreadable=True)
LEAF = Znode(2, 2)

States = dict[str, Znode | None]


@pytest.mark.parametrize(
    ("before", "meanwhile", "unlisted"),
    [
        ([{"/app/a": OPEN, "/app/a/child": LEAF}], {}, set()),
        ([{"/app/a": CLOSED}], {}, set()),
        ([{"/app/a": CLOSED}, {"/app/a": OPEN}], {}, {"/app/a"}),
        ([{"/app/a": CLOSED}], {"/app/a": OPEN, "/app/a/child": LEAF}, {"/app/a"}),
        ([{"/app/a": OPEN}], {"/app": CLOSED, "/app/a": None}, {"/app"}),
    ],
    ids=["readable", "unreadable", "reloading", "opened between chunks", "closed between chunks"],
)
async def test_snapshot_names_the_readable_znodes_whose_children_it_lacks(
    monkeypatch: pytest.MonkeyPatch, before: list[States], meanwhile: States, unlisted: set[str]
) -> None:
    monkeypatch.setattr(snapshot, "MAX_CHUNK_ZNODES", 2)
    tree = Tree()
    for states in ({"/": OPEN, "/app": OPEN}, *before):
        tree.apply(states)

    class Process:
        async def request(self, chunk: SnapshotChunk) -> None:
            tree.apply(meanwhile)

    process: Any = Process()
    assert await snapshot.send_snapshot(process, tree, NO_FILTER) == unlisted
