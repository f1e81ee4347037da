"""Test the order, the cursors and the limits of the walk that on-demand mode uses."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from types import SimpleNamespace
from typing import Any, cast

import pytest

from zkbridge.features.znodes.on_demand import reader
from zkbridge.features.znodes.on_demand.walk import StreamingWalk
from zkbridge.model.znode import Znode, name_of, pack, parent_of
from zkbridge.protocol.base import CommandError
from zkbridge.zookeeper.errors import NO_AUTH, NO_NODE

# Parents first. As a string, "/a-b" would sort before "/a/x".
PATHS = ["/", "/a", "/a/x", "/a/x/deep", "/a/y", "/a-b", "/wide", *(f"/wide/{n:02}" for n in range(40)), "/z"]


class FakeReader:
    """Answer like `reader.Reader`, from a set of paths."""

    def __init__(self, paths: Iterable[str] = PATHS, data_length: int = 0) -> None:
        self.paths = set(paths)
        self.unreadable: set[str] = set()
        self.read_sizes: list[int] = []
        self.client = SimpleNamespace(session=SimpleNamespace(generation=1))
        self._data_length = data_length

    def walk(self, root: str = "/", **options: Any) -> StreamingWalk:
        return StreamingWalk(cast(reader.Reader, self), root, **options)

    def _list(self, path: str) -> list[str]:
        return sorted(name_of(child) for child in self.paths if child != "/" and parent_of(child) == path)

    def _stat(self, path: str) -> Znode:
        return Znode(num_children=len(self._list(path)), data_length=self._data_length)

    async def sync(self) -> None:
        pass

    def count_bytes(self, size_bytes: int) -> None:
        pass

    async def read_stats(self, paths: Sequence[str]) -> list[Znode | None]:
        return [self._stat(path) if path in self.paths else None for path in paths]

    async def read_data(self, paths: Sequence[str], preview_bytes: int) -> list[bytes | int]:
        self.read_sizes.append(len(paths))
        return [
            NO_AUTH if path in self.unreadable else pack(self._stat(path)) if path in self.paths else NO_NODE
            for path in paths
        ]

    async def list_children(self, counts: dict[str, int]) -> dict[str, list[str] | None]:
        return {path: None if path in self.unreadable else self._list(path) for path in counts}


async def finish(walk: StreamingWalk) -> list[str]:
    """Return the remaining paths. Unreadable ones end with '!'."""
    paths = []
    while not walk.is_done:
        paths += [path + "!" * is_unreadable for path, _, is_unreadable in await walk.step()]
    return paths


async def step_until(walk: StreamingWalk, path: str) -> list[str]:
    paths: list[str] = []
    while path not in paths:
        assert not walk.is_done
        paths += [entry[0] for entry in await walk.step()]
    return paths


@pytest.mark.parametrize("children_first", [False, True])
async def test_walk_is_ordered_and_resumes_after_any_path(children_first: bool) -> None:
    expected = PATHS[::-1] if children_first else PATHS
    walk = FakeReader().walk(children_first=children_first)
    assert await finish(walk) == expected
    assert walk.discovered_count == len(PATHS)
    for index, cursor in enumerate(expected):
        assert await finish(FakeReader().walk(after=cursor, children_first=children_first)) == expected[index + 1 :]


async def test_walk_resumes_after_a_deleted_cursor() -> None:
    ensemble = FakeReader(["/", "/a", "/a/w", "/a/y", "/b"])
    assert await finish(ensemble.walk("/a", after="/a/x/deep")) == ["/a/y"]
    assert await finish(ensemble.walk("/a", after="/a/x/deep", children_first=True)) == ["/a/w", "/a"]
    assert await finish(ensemble.walk("/missing")) == []


async def test_depth_is_counted_from_the_root_of_the_walk() -> None:
    assert await finish(FakeReader().walk("/a", depth=0)) == ["/a"]
    assert await finish(FakeReader().walk("/a", depth=1)) == ["/a", "/a/x", "/a/y"]
    assert await finish(FakeReader().walk("/a", depth=1, after="/a/x")) == ["/a/y"]


async def test_znode_deleted_during_the_walk_is_omitted() -> None:
    ensemble = FakeReader(data_length=1_000_000)  # The walk does not read far ahead.
    walk = ensemble.walk()
    paths = await step_until(walk, "/wide/00")
    ensemble.paths.remove("/wide/39")
    assert paths + await finish(walk) == [path for path in PATHS if path != "/wide/39"]


async def test_unreadable_znode_is_reported_without_its_children() -> None:
    ensemble = FakeReader()
    ensemble.unreadable.add("/a/x")
    assert await finish(ensemble.walk("/a")) == ["/a", "/a/x!", "/a/y"]
    walk = ensemble.walk("/a", after="/a/x")
    assert await finish(walk) == ["/a/y"]
    assert walk.is_cursor_unreadable


@pytest.mark.parametrize("code", ["acl-denied", "not-live"])
async def test_walk_fails_instead_of_omitting_znodes_silently(code: str) -> None:
    ensemble = FakeReader()
    walk = ensemble.walk("/a")
    await step_until(walk, "/a")
    if code == "acl-denied":
        ensemble.unreadable.add("/a")
    else:
        ensemble.client.session.generation += 1
    with pytest.raises(CommandError) as raised:
        await finish(walk)
    assert raised.value.info.code == code


async def test_long_list_needs_consent(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "MANY_CHILDREN", 39)
    with pytest.raises(CommandError) as raised:
        await finish(FakeReader().walk())
    assert raised.value.info.code == "many-children"
    assert await finish(FakeReader().walk(on_many_children="list")) == PATHS
    walk = FakeReader().walk(on_many_children="skip")
    assert await finish(walk) == [path for path in PATHS if not path.startswith("/wide/")]
    assert (walk.skipped_count, walk.discovered_count) == (1, len(PATHS) - 40)


async def test_large_values_are_read_a_few_at_a_time() -> None:
    small, large = FakeReader(), FakeReader(data_length=1_000_000)
    assert await finish(small.walk()) == await finish(large.walk()) == PATHS
    assert max(large.read_sizes) <= 4 < max(small.read_sizes)
