"""Test that history queries omit information about znodes that Zooscope is no longer allowed to read."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.history.support import NOW, row
from zkbridge.history import messages
from zkbridge.history.change_store import ChangeStore
from zkbridge.history.point_in_time import build_partial_tree
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.visibility import Visibility
from zkbridge.model.znode import Znode


class DirectRecorder:
    """A fake recorder that queries a `ChangeStore` directly instead of through the history process."""

    def __init__(self, store: ChangeStore) -> None:
        self._store = store

    def __getattr__(self, method: str) -> Any:
        async def call(query: object) -> object:
            return getattr(self._store, method)(query)

        return call


@pytest.fixture(scope="module", params=["protected", "protected, then deleted"])
def history(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[VisibleHistory]:
    directory: Path = tmp_path_factory.mktemp("history")
    store = ChangeStore(directory, 1 << 30, 30)
    store.open()
    rows = [
        row(1, "created", "/", readable=True),
        row(2, "created", "/vault", readable=True),
        row(
            3, "created", "/vault/secret-name", session=7, author="secret-label", znode_kind="ephemeral", readable=True
        ),
        row(4, "created", "/work", session=7, author="secret-label", readable=True),
        row(5, "data", "/work", session=8, author="ann"),
        row(6, "acl", "/vault", acl='[{"scheme":"ip","id":"secret-acl","perms":"r"}]', readable=False),
    ]
    znodes = {"/work": Znode(czxid=4)}
    if request.param == "protected":
        znodes["/vault"] = Znode(czxid=2, is_unreadable=True)
    else:
        rows += [row(7, "deleted", "/vault"), row(8, "created", "/vault", readable=True)]
        rows.append(row(9, "deleted", "/vault/secret-name", number=messages.MIN_RECONCILED_NUMBER + 1))
        znodes["/vault"] = Znode(czxid=8)
    store.append(rows, 0)
    tree = build_partial_tree(znodes)

    async def recheck(paths: Collection[str]) -> bool:
        return True

    recorder: Any = DirectRecorder(store)
    yield VisibleHistory(recorder, tree, Visibility(NO_FILTER, tree), recheck, lambda session: "")
    store.close()


@pytest.mark.parametrize(
    ("method", "query"),
    [
        ("read", messages.ReadChanges("/", recursive=True)),
        ("read_subtree", messages.ReadSubtree("/", (6, 0), limit=3)),
        ("read_differences", messages.ReadDifferences("/", NOW, NOW + 3)),
        ("read_directory", messages.ReadDirectory("/vault", NOW + 5, limit=10)),
        ("read_log", messages.ReadLog("/", NOW + 10, 10)),
        ("read_write_stats", messages.ReadWriteStats(paths=["/vault/secret-name"])),
        ("read_sessions", messages.ReadSessions()),
    ],
)
async def test_responses_omit_protected_names_acls_and_session_labels(
    history: VisibleHistory, method: str, query: Any
) -> None:
    unfiltered = await getattr(history._recorder, method)(query)
    assert "secret-name" in repr(unfiltered) or "secret-label" in repr(unfiltered)
    answer = repr(await getattr(history, method)(query))
    assert not [marker for marker in ("secret-name", "secret-label", "secret-acl") if marker in answer]


async def test_page_is_full_even_if_some_rows_are_withheld(history: VisibleHistory) -> None:
    rows = (await history.read(messages.ReadChanges("/", recursive=True, limit=4))).rows
    assert [(change.zxid, change.author) for change in rows] == [(1, ""), (2, ""), (4, ""), (5, "ann")]


async def test_search_filters_do_not_reveal_withheld_names(history: VisibleHistory) -> None:
    assert not (await history.read_sessions(messages.ReadSessions(text="secret"))).sessions
    assert not (await history.read_sessions(messages.ReadSessions(path="/vault/secret-name"))).writes
    assert not (await history.read_directory(messages.ReadDirectory("/vault", NOW + 5, text="secret"))).total
