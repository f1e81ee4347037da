"""The learner and the records that it reads, with leaders that do what real ones seldom do."""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Sequence
from typing import Any

import pytest

from tests.zookeeper.fakes import Handler, saying, serving
from zkbridge.model.transactions import AclState, Transaction, TransactionGap, Write
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import OPEN_ACL, AclEntry
from zkbridge.zookeeper import learner as module
from zkbridge.zookeeper.learner import LeaderAddress, Learner
from zkbridge.zookeeper.requests import MalformedReplyError, encode_acl, encode_string
from zkbridge.zookeeper.transactions import parse_transaction

ANN = (AclEntry("digest", "ann:x", "cdrwa"),)
DIGEST = struct.pack("!iq", 2, 123_456_789)


def record(zxid: int, kind: int, body: bytes, session: int = 7) -> bytes:
    return struct.pack("!qiqqi", session, 1, zxid, 1_000 + zxid, kind) + body


def blob(data: bytes | None) -> bytes:
    return struct.pack("!i", -1) if data is None else struct.pack("!i", len(data)) + data


def create(path: str, acl: Sequence[AclEntry] = OPEN_ACL, *, ephemeral: bool = False) -> bytes:
    return encode_string(path) + blob(b"one") + encode_acl(acl) + struct.pack("!?i", ephemeral, 1)


def write(path: str, version: int, data: bytes | None = b"two") -> bytes:
    return encode_string(path) + blob(data) + struct.pack("!i", version)


def multi(*parts: tuple[int, bytes]) -> bytes:
    return struct.pack("!i", len(parts)) + b"".join(struct.pack("!i", kind) + blob(part) for kind, part in parts)


def paths(*listed: str) -> bytes:
    return struct.pack("!i", len(listed)) + b"".join(map(encode_string, listed))


@pytest.mark.parametrize("digest", [b"", DIGEST], ids=["before 3.6", "since 3.6"])
@pytest.mark.parametrize(
    ("kind", "body", "expected"),
    [
        (1, create("/a"), {"writes": (Write("created", "/a", 0, b"one", acl=OPEN_ACL, znode_kind="persistent"),)}),
        (5, write("/a", 4, None), {"writes": (Write("data", "/a", 4),)}),
        (
            7,
            encode_string("/a") + encode_acl(ANN) + struct.pack("!i", 2),
            {"writes": (Write("acl", "/a", 2, acl=ANN),)},
        ),
        (
            14,
            multi((2, encode_string("/a")), (13, b""), (5, write("/b", 1))),
            {"writes": (Write("deleted", "/a"), Write("data", "/b", 1, b"two"))},
        ),
        (14, multi((2, encode_string("/a")), (-1, struct.pack("!i", -101))), {}),
        (-1, struct.pack("!i", -110), {}),
        (-10, struct.pack("!i", 6_000), {"opened_timeout_ms": 6_000}),
        (-11, b"", {"closes_session": True}),
        (-11, paths("/a", "/b"), {"closes_session": True, "writes": (Write("deleted", "/a"), Write("deleted", "/b"))}),
    ],
)
def test_a_record_of_each_type(kind: int, body: bytes, expected: dict[str, Any], digest: bytes) -> None:
    assert parse_transaction(record(9, kind, body + digest)) == Transaction(9, 1_009, 7, **expected)


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        (99, b""),
        (1, encode_string("/a") + struct.pack("!i", 1 << 30)),
        (1, struct.pack("!i", 1 << 30)),
        (5, encode_string("/a")),
        (14, struct.pack("!iii", 1, 5, 1 << 30)),
    ],
)
def test_what_cannot_be_read_is_refused(kind: int, body: bytes) -> None:
    with pytest.raises(MalformedReplyError):
        parse_transaction(record(9, kind, body))


# Leaders


def packet(kind: int, zxid: int = 0, data: bytes | None = None) -> bytes:
    return struct.pack("!iq", kind, zxid) + blob(data) + struct.pack("!i", -1)


def snapshot(zxid: int, *znodes: tuple[str, int, int]) -> bytes:
    """Znodes with the number of their ACL, 1 for all and 2 for Ann, and their owner."""
    acls = struct.pack("!iq", 2, 1) + encode_acl(OPEN_ACL) + struct.pack("!q", 2) + encode_acl(ANN)
    body = b"".join(
        encode_string(path) + blob(b"one") + struct.pack("!q", acl) + struct.pack("!qqqqiiiqq", *(0,) * 7, owner, 0)
        for path, acl, owner in (("", 1, 0), *znodes)
    )
    return (
        packet(15, zxid)
        + struct.pack("!iqi", 1, 7, 6_000)
        + acls
        + body
        + encode_string("/")
        + encode_string("BenWasHere")
    )


def leading(*turns: bytes, epoch: int = 1, asked: list[int]) -> Handler:
    """A leader that answers each learner with the next of ``turns``, and the last one again and again. ``asked`` gets
    the zxids after which they want to hear."""

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(40)
        writer.write(packet(17, epoch << 32, struct.pack("!i", 0x10000)))
        _, zxid, _, _, _ = struct.unpack("!iqiii", await reader.readexactly(24))
        asked.append(zxid)
        writer.write(turns[min(len(asked), len(turns)) - 1])
        await reader.read()

    return handler


def establish(*records: bytes) -> bytes:
    sent = b"".join(packet(8, 0, one) for one in records)
    return packet(10, 1 << 32) + packet(12, -1) + sent


async def hear(handler: Handler, count: int) -> tuple[list[Any], list[Problem | None]]:
    """What a learner tells until it has told so much, and its problems."""
    heard: list[Any] = []
    problems: list[Problem | None] = []
    enough = asyncio.Event()

    def tell(told: Sequence[Any]) -> None:
        heard.extend(told)
        if len(heard) >= count:
            enough.set()

    def troubled(problem: Problem | None) -> None:
        problems.append(problem)
        if problem is not None:
            enough.set()

    async with serving(handler) as port, asyncio.timeout(20):
        learner = Learner(
            lambda: LeaderAddress("127.0.0.1", port), tell, lambda acl: acl == OPEN_ACL, on_problem=troubled
        )
        task = asyncio.create_task(learner.run())
        await enough.wait()
        task.cancel()
    return heard, problems


async def test_after_a_snapshot_it_knows_ephemerals_and_what_may_be_read() -> None:
    tree = snapshot(1 << 32 | 5, ("/mine", 1, 7), ("/ann", 2, 0), ("/ttl", 1, -(1 << 56)), ("/other", 1, 8))
    records = [
        record(1 << 32 | 5, 5, write("/other", 1)),  # the snapshot has it
        record(1 << 32 | 6, 5, write("/ann", 1)),
        record(1 << 32 | 7, 7, encode_string("/ann") + encode_acl(OPEN_ACL) + struct.pack("!i", 1)),
        record(1 << 32 | 8, 5, write("/ann", 2)),
        record(1 << 32 | 9, 99, b""),
        record(1 << 32 | 10, -11, DIGEST),
    ]
    asked: list[int] = []
    heard, _ = await hear(leading(tree + establish(*records), asked=asked), 6)
    missed = TransactionGap(0, 1 << 32 | 5, custom_acls={"/ann": AclState(ANN, 0)}, owners={"/ttl": -(1 << 56)})
    assert asked == [0] and heard[0] == missed
    assert [one.writes for one in heard[1:4]] == [
        (Write("data", "/ann", 1, is_data_unknown=True, length=3),),
        (Write("acl", "/ann", 1, acl=OPEN_ACL),),
        (Write("data", "/ann", 2, b"two"),),
    ]
    assert heard[4] == TransactionGap(1 << 32 | 8, 1 << 32 | 9), "a transaction of an unknown type"
    assert heard[5].closed and heard[5].writes == (Write("deleted", "/mine"),)


@pytest.mark.parametrize("how", ["other history", "truncated", "older epoch"])
async def test_an_ensemble_that_was_restored_from_a_backup(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """It does not have what was heard, which is told once a snapshot has come."""
    monkeypatch.setattr(module, "MIN_BACKOFF_SECONDS", 0.01)
    monkeypatch.setattr(module, "MAX_BACKOFF_SECONDS", 0.01)
    first, second = 2 << 32 | 6, 2 << 32 | 7
    begin = snapshot(2 << 32 | 5) + establish(record(first, 5, write("/a", 1)), record(second, 5, write("/a", 2)))
    other = packet(13, second) + establish(record(second, 5, write("/a", 2), session=8))
    turns = {"other history": [other], "truncated": [packet(14, 3)] * (module.MAX_TRUNCATIONS + 1), "older epoch": []}[
        how
    ]
    asked: list[int] = []

    def next_leader(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Any:
        epoch = 1 if asked and how == "older epoch" else 2
        return leading(begin, *turns, snapshot(9) + establish(), epoch=epoch, asked=asked)(reader, closing(writer))

    def closing(writer: asyncio.StreamWriter) -> asyncio.StreamWriter:
        if not asked:
            asyncio.get_running_loop().call_later(0.2, writer.transport.abort)
        return writer

    heard, _ = await hear(next_leader, 4)
    assert heard[-1] == TransactionGap(second, 9, is_restore=True, custom_acls={}, owners={})
    assert asked == [0, *[first] * len(turns), 0]


@pytest.mark.parametrize(
    ("handler", "code"),
    [
        (saying(b""), "learner-refused"),
        (saying(struct.pack("!iqi", 17, 0, 1 << 30)), "learner-failed"),
        (saying(packet(15) + struct.pack("!iiqi", 0, 1, 1, 1) + struct.pack("!ii", 1, 1 << 30)), "learner-failed"),
    ],
)
async def test_what_is_wrong_is_told(handler: Handler, code: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "PROBLEM_GRACE_SECONDS", 0.0)
    heard, problems = await hear(handler, 1)
    assert not heard and problems[0] is not None and problems[0].code == code
