"""Who gets room for what they send, on the disk and in memory, where there is too little for all."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from types import SimpleNamespace
from typing import Any

import pytest

from dashboard.api import auth
from dashboard.api.uploads import Upload, UploadSpace
from dashboard.core.errors import RequestError
from dashboard.core.sharing import FairQueue


@pytest.fixture
def room(settings: Any) -> UploadSpace:
    """For 400 bytes."""
    settings.MAX_UPLOAD = 100
    return UploadSpace()


class File:
    """One that ``who`` sends, as far as `come` was called."""

    def __init__(self, room: UploadSpace, who: str) -> None:
        self._pieces = asyncio.Queue[bytes]()
        request: Any = SimpleNamespace(auth=SimpleNamespace(get_username=lambda: who), scope={"body": self._body()})
        self.receiving = asyncio.create_task(room.receive(request))

    async def _body(self) -> AsyncIterator[bytes]:
        while piece := await self._pieces.get():
            yield piece
            self._pieces.task_done()

    async def come(self, length: int) -> None:
        """So many bytes of it, and have them written or refused."""
        self._pieces.put_nowait(b"x" * length)
        written = asyncio.create_task(self._pieces.join())
        await asyncio.wait([written, self.receiving], return_when=asyncio.FIRST_COMPLETED)
        written.cancel()

    async def end(self) -> Upload:
        self._pieces.put_nowait(b"")
        return await self.receiving


async def sent(room: UploadSpace, who: str, length: int = 100) -> Upload:
    file = File(room, who)
    await file.come(length)
    return await file.end()


async def test_files_that_never_end_give_way(room: UploadSpace) -> None:
    unfinished = [File(room, who) for who in ("ann", "ann", "bob", "bob")]
    for file in unfinished:
        await file.come(99)
    assert (await sent(room, "eve")).length == 100
    for file in unfinished:
        await file.come(1)
    assert [file.receiving.done() for file in unfinished].count(True) == 1


async def test_one_person_has_half_of_the_room(room: UploadSpace) -> None:
    kept = [await sent(room, "ann"), await sent(room, "ann")]
    with pytest.raises(RequestError, match="too-many"):
        await sent(room, "ann", 1)
    assert len(kept) == 2 and await sent(room, "bob")


async def test_a_file_has_its_room_until_nobody_reads_it(room: UploadSpace) -> None:
    kept = [await sent(room, who) for who in ("ann", "ann", "bob", "bob")]
    with pytest.raises(RequestError, match="too-many"):
        await sent(room, "eve", 1)
    kept.pop()
    assert await sent(room, "eve")


async def test_large_bodies_wait_in_the_network_for_their_turn(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(auth, "large_body_slots", FairQueue(4, 40))
    begun = asyncio.Queue[str]()

    async def read(who: str, *, ends: bool) -> None:
        async def body() -> AsyncIterator[bytes]:
            begun.put_nowait(who)
            yield b"x"
            if not ends:
                await asyncio.Event().wait()

        request: Any = SimpleNamespace(scope={"body": body()}, META={})
        user: Any = SimpleNamespace(get_username=lambda: who)
        await auth._read_large_body(request, user)
        assert request._body == b"x"

    endless = [asyncio.create_task(read("ann", ends=False)) for _ in range(4)]
    await begun.get()
    await read("bob", ends=True)
    assert [begun.get_nowait() for _ in range(begun.qsize())] == ["ann", "bob"], "one person has half of the places"
    for one in endless:
        one.cancel()
