"""`zkbridge.znodes.search_query`: what is found once, by name and in data, and what is said of the rest."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.znode import PackedZnode, Znode, pack
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.search import ReadSearch, SearchResults
from zkbridge.runtime.command_helpers import parse_params
from zkbridge.znodes import search_query as module
from zkbridge.znodes.search_query import SearchCommand
from zkbridge.zookeeper.command_client import Reply
from zkbridge.zookeeper.requests import NO_AUTH, MultiRead

PREVIEW = 64

DATA = {
    "/orders": b"",
    "/limits": b'{"a": 1}\n{"orders": 100}',
    "/long": b"x" * 5_000 + b"\norders: 7\n",
    "/secret": b"orders of others",
}


class Ensemble:
    """Answers reads with whole data, but of /secret nothing: its ACL has changed since the tree was read."""

    def __init__(self) -> None:
        self.session = SimpleNamespace(hosts=SimpleNamespace(absolute=str))
        self.read_paths: list[str] = []

    async def read(self, request: MultiRead) -> list[Reply]:
        self.read_paths += request.data
        return [Reply([self._one(path, request.preview) for path in request.data], 1)]

    def _one(self, path: str, preview: int) -> PackedZnode | int:
        return NO_AUTH if path == "/secret" else packed(path, preview)


def packed(path: str, preview: int = PREVIEW) -> PackedZnode:
    return pack(Znode(1, data=DATA[path][:preview], data_length=len(DATA[path])))


async def caught_up() -> None: ...


async def search(ensemble: Ensemble, **asked: object) -> SearchResults:
    tree = Tree()
    tree.adopt(FreshTree(pack(Znode()), {"/": {path[1:]: packed(path) for path in DATA}}), 1, 1)
    return await SearchCommand(ensemble, tree, PREVIEW, caught_up).read(parse_params(asked, ReadSearch))  # type: ignore[arg-type]


def told(found: SearchResults) -> list[tuple[str, str]]:
    return [(one.matched_in, one.path) for one in found.hits]


async def test_names_and_data_are_searched_at_once_and_only_what_may_be_read_now() -> None:
    found = await search(ensemble := Ensemble(), q="orders")
    assert told(found) == [("name", "/orders"), ("data", "/limits")]
    assert (found.hits[1].text, found.hits[1].start, found.hits[1].end) == ('{"orders": 100}', 2, 8)
    assert (found.partial_count, found.preview, found.truncated) == (1, PREVIEW, False)
    assert "/long" not in ensemble.read_paths


async def test_all_data_are_searched_when_asked() -> None:
    found = await search(Ensemble(), q="orders", full_data=True)
    assert told(found)[1:] == [("data", "/limits"), ("data", "/long")] and found.partial_count == 0
    assert (found.hits[-1].text, found.hits[-1].start) == ("orders: 7", 0)


async def test_what_takes_too_long_is_said_to_be_searched_partly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "READ_DEADLINE_SECONDS", -1.0)
    monkeypatch.setattr(module, "READ_BATCH_BYTES", 1)
    found = await search(Ensemble(), q="orders", full_data=True)
    assert told(found) == [("name", "/orders"), ("data", "/limits")] and found.partial_count == 1


async def test_a_limit_is_for_names_and_again_for_data() -> None:
    found = await search(Ensemble(), q="r", limit=1)
    assert [one.matched_in for one in found.hits] == ["name", "data"] and found.truncated


@pytest.mark.parametrize(
    "asked", [{"q": ""}, {"q": "(", "mode": "regex"}, {"q": "a", "limit": 0}, {"q": "a", "in": "x"}]
)
async def test_a_wrong_query_is_refused(asked: dict[str, object]) -> None:
    with pytest.raises(CommandError) as refused:
        await search(Ensemble(), **asked)
    assert refused.value.problem.code == "bad-request"
