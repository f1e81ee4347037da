"""The call ``search.read``: finds znodes by name and data, once. Pages follow the topic ``search`` instead."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterator, Sequence
from itertools import islice

from zkbridge.mirror.tree import Tree
from zkbridge.model.znode import STAT, displayed_kind, join, length_of, unpack
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.search import MAX_SEARCH_LIMIT, ReadSearch, SearchResult, SearchResults
from zkbridge.protocol.topics import InvalidTopicError
from zkbridge.protocol.znodes import ReportedZnodeKind
from zkbridge.znodes.commands import Handler, Params, read_params
from zkbridge.znodes.search import COUNTED, Found, Query, Scan, in_data
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.requests import MultiRead

STEP = 1_000
"""Znodes of the tree that are searched before other work has its turn."""

BATCH = 400_000
"""Bytes of paths and data that are read at a time, unless a single znode has more."""

ENOUGH = 20.0
"""Seconds after which no more data are read."""

WHOLE = 1 << 30


class SearchCommand:
    """``preview``: how many bytes of each znode's data the tree has. Data that match there are read again from the
    ensemble, because no event says that a znode can no longer be read."""

    def __init__(self, asker: CommandClient, tree: Tree, preview: int, catch_up: Callable[[], Awaitable[None]]) -> None:
        self._asker, self._tree, self._preview, self._catch_up = asker, tree, preview, catch_up
        self._turn = asyncio.Lock()
        self.calls: dict[str, Handler] = {"search.read": self.read}

    async def read(self, params: Params) -> SearchResults:
        asked = read_params(params, ReadSearch)
        if not 0 < asked.limit <= MAX_SEARCH_LIMIT:
            raise CommandError("bad-request", f"The limit must be from 1 to {MAX_SEARCH_LIMIT:,}.")
        try:
            names, data = Query(asked.q, "path", asked.mode), Query(asked.q, "data", asked.mode)
        except InvalidTopicError as bad:
            raise CommandError("bad-request", bad.problem.message, bad.problem.hint) from None
        await self._catch_up()
        until = asyncio.get_running_loop().time() + ENOUGH
        enough = asked.limit + 1
        by_name = [
            SearchResult(one.path, self._kind(one.path), "name", one.start, one.end)
            for one in await self._scan(names, enough)
        ]
        likely = dict.fromkeys(one.path for one in await self._scan(data, enough))
        longer = await self._longer()
        by_data: list[SearchResult] = []
        for paths in self._parts(likely | longer if asked.full_data else likely, whole=asked.full_data):
            late = paths[0] not in likely and asyncio.get_running_loop().time() > until
            if late or len(by_data) >= enough:
                break
            by_data += await self._read(data, paths, WHOLE if asked.full_data else self._preview)
            if asked.full_data:
                for path in paths:
                    longer.pop(path, None)
        return SearchResults(
            [*by_name[: asked.limit], *by_data[: asked.limit]],
            truncated=max(len(by_name), len(by_data)) > asked.limit,
            preview=self._preview,
            partial_count=len(longer),
            omitted_count=len(list(islice(self._tree.unreadable, COUNTED))),
        )

    async def _scan(self, query: Query, enough: int) -> list[Found]:
        """The first matches in what the tree has."""
        scan, found = Scan(self._tree, query), list[Found]()
        while not scan.done and len(found) < enough:
            async with self._turn:  # many may search at once
                found += await asyncio.to_thread(list, islice(scan.step(STEP), enough - len(found)))
        return found

    async def _longer(self) -> dict[str, None]:
        """Znodes that have more data than the tree."""
        found, seen = list[str](), 0
        for parent in self._tree.parents():
            children = self._tree.children(parent)
            full = self._preview + STAT.size
            cut = [name for name, one in children.items() if len(one) >= full and length_of(one) > self._preview]
            found += [join(parent, name) for name in cut]
            seen += len(children)
            if seen > STEP:
                seen = 0
                await asyncio.sleep(0)
        return dict.fromkeys(found)

    def _parts(self, paths: Collection[str], *, whole: bool) -> Iterator[Sequence[str]]:
        """As many as are read at a time."""
        part, weight = list[str](), 0
        for path in paths:
            znode = self._tree.get(path)
            if znode is None:
                continue
            added = len(path) + (znode.data_length if whole else self._preview)
            if part and weight + added > BATCH:
                yield part
                part, weight = [], 0
            part.append(path)
            weight += added
        if part:
            yield part

    async def _read(self, query: Query, paths: Sequence[str], preview: int) -> list[SearchResult]:
        """The matches in these znodes' data, as far as they may be read now."""
        absolute = self._asker.session.hosts.to_absolute
        (reply,) = await self._asker.read(MultiRead([absolute(path) for path in paths], preview=preview))
        if isinstance(reply, Exception):
            raise CommandError("failed", "Could not read the data from the ensemble.", "Try again in a few seconds.")
        data = [unpack(one).data if isinstance(one, bytes) else b"" for one in reply.value]
        async with self._turn:
            found = await asyncio.to_thread(list, in_data(query, data))
        return [
            SearchResult(paths[index], self._kind(paths[index]), "data", start, end, text)
            for index, start, end, text in found
        ]

    def _kind(self, path: str) -> ReportedZnodeKind:
        znode = self._tree.get(path)
        return displayed_kind(znode, self._tree.kinds) if znode is not None else "unknown"
