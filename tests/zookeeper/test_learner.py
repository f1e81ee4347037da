"""The transaction parser, and the learner against fake leaders that exercise rare cases."""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Sequence
from typing import Any

import pytest

from tests.zookeeper.fakes import Handler, fake_server, respond_with
from zkbridge.model.transactions import AclState, Transaction, TransactionGap, Write
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import OPEN_ACL, AclEntry
from zkbridge.zookeeper import learner as learner_module
from zkbridge.zookeeper.learner import LeaderAddress, Learner
from zkbridge.zookeeper.requests import MalformedReplyError, encode_acl, encode_string
from zkbridge.zookeeper.transactions import parse_transaction

PRIVATE_ACL = (AclEntry("digest", "ann:x", "cdrwa"),)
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


def paths(*items: str) -> bytes:
    return struct.pack("!i", len(items)) + b"".join(map(encode_string, items))


@pytest.mark.parametrize("digest", [b"", DIGEST], ids=["before 3.6", "since 3.6"])
@pytest.mark.parametrize(
    ("kind", "body", "expected"),
    [
        (1, create("/a"), {"writes": (Write("created", "/a", 0, b"one", acl=OPEN_ACL, znode_kind="persistent"),)}),
        (5, write("/a", 4, None), {"writes": (Write("data", "/a", 4),)}),
        (
            7,
            encode_string("/a") + encode_acl(PRIVATE_ACL) + struct.pack("!i", 2),
            {"writes": (Write("acl", "/a", 2, acl=PRIVATE_ACL),)},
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
def test_each_record_type_is_parsed(kind: int, body: bytes, expected: dict[str, Any], digest: bytes) -> None:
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
def test_malformed_record_is_rejected(kind: int, body: bytes) -> None:
    with pytest.raises(MalformedReplyError):
        parse_transaction(record(9, kind, body))


def packet(kind: int, zxid: int = 0, data: bytes | None = None) -> bytes:
    return struct.pack("!iq", kind, zxid) + blob(data) + struct.pack("!i", -1)


def snapshot(zxid: int, *znodes: tuple[str, int, int]) -> bytes:
    """Encode a SNAP. Each znode is a path, an ACL id (1 is open, 2 is private) and an owner."""
    acls = struct.pack("!iq", 2, 1) + encode_acl(OPEN_ACL) + struct.pack("!q", 2) + encode_acl(PRIVATE_ACL)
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


def fake_leader(*responses: bytes, epoch: int = 1, resume_zxids: list[int]) -> Handler:
    """Return a leader that sends each connection the next of ``responses``, and then repeats the last.

    The zxid after which each connection wants to resume is appended to ``resume_zxids``.
    """

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(40)
        writer.write(packet(17, epoch << 32, struct.pack("!i", 0x10000)))
        _, zxid, _, _, _ = struct.unpack("!iqiii", await reader.readexactly(24))
        resume_zxids.append(zxid)
        writer.write(responses[min(len(resume_zxids), len(responses)) - 1])
        await reader.read()

    return handler


def finish_sync(*records: bytes) -> bytes:
    packets = b"".join(packet(8, 0, item) for item in records)
    return packet(10, 1 << 32) + packet(12, -1) + packets


async def collect_stream(handler: Handler, count: int) -> tuple[list[Any], list[Problem | None]]:
    """Run a learner until it has delivered ``count`` items or reported a problem."""
    items: list[Any] = []
    problems: list[Problem | None] = []
    finished = asyncio.Event()

    def on_items(new_items: Sequence[Any]) -> None:
        items.extend(new_items)
        if len(items) >= count:
            finished.set()

    def on_problem(problem: Problem | None) -> None:
        problems.append(problem)
        if problem is not None:
            finished.set()

    async with fake_server(handler) as port, asyncio.timeout(20):
        learner = Learner(
            lambda: LeaderAddress("127.0.0.1", port), on_items, lambda acl: acl == OPEN_ACL, on_problem=on_problem
        )
        task = asyncio.create_task(learner.run())
        await finished.wait()
        task.cancel()
    return items, problems


async def test_snapshot_initializes_ephemeral_owners_and_acls() -> None:
    tree = snapshot(1 << 32 | 5, ("/mine", 1, 7), ("/ann", 2, 0), ("/ttl", 1, -(1 << 56)), ("/other", 1, 8))
    records = [
        record(1 << 32 | 5, 5, write("/other", 1)),  # Already in the snapshot.
        record(1 << 32 | 6, 5, write("/ann", 1)),
        record(1 << 32 | 7, 7, encode_string("/ann") + encode_acl(OPEN_ACL) + struct.pack("!i", 1)),
        record(1 << 32 | 8, 5, write("/ann", 2)),
        record(1 << 32 | 9, 99, b""),
        record(1 << 32 | 10, -11, DIGEST),
    ]
    resume_zxids: list[int] = []
    items, _ = await collect_stream(fake_leader(tree + finish_sync(*records), resume_zxids=resume_zxids), 6)
    gap = TransactionGap(0, 1 << 32 | 5, custom_acls={"/ann": AclState(PRIVATE_ACL, 0)}, owners={"/ttl": -(1 << 56)})
    assert resume_zxids == [0] and items[0] == gap
    assert [item.writes for item in items[1:4]] == [
        (Write("data", "/ann", 1, is_data_unknown=True, length=3),),
        (Write("acl", "/ann", 1, acl=OPEN_ACL),),
        (Write("data", "/ann", 2, b"two"),),
    ]
    assert items[4] == TransactionGap(1 << 32 | 8, 1 << 32 | 9), "a transaction of an unknown type"
    assert items[5].closes_session and items[5].writes == (Write("deleted", "/mine"),)


@pytest.mark.parametrize("symptom", ["other history", "truncated", "older epoch"])
async def test_restore_from_backup_is_reported_as_gap(symptom: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(learner_module, "MIN_BACKOFF_SECONDS", 0.01)
    monkeypatch.setattr(learner_module, "MAX_BACKOFF_SECONDS", 0.01)
    first, second = 2 << 32 | 6, 2 << 32 | 7
    begin = snapshot(2 << 32 | 5) + finish_sync(record(first, 5, write("/a", 1)), record(second, 5, write("/a", 2)))
    other = packet(13, second) + finish_sync(record(second, 5, write("/a", 2), session=8))
    truncations = [packet(14, 3)] * (learner_module.MAX_TRUNCATIONS + 1)
    responses = {"other history": [other], "truncated": truncations, "older epoch": []}[symptom]
    resume_zxids: list[int] = []

    def next_leader(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Any:
        epoch = 1 if resume_zxids and symptom == "older epoch" else 2
        return fake_leader(begin, *responses, snapshot(9) + finish_sync(), epoch=epoch, resume_zxids=resume_zxids)(
            reader, close_first_connection(writer)
        )

    def close_first_connection(writer: asyncio.StreamWriter) -> asyncio.StreamWriter:
        if not resume_zxids:
            asyncio.get_running_loop().call_later(0.2, writer.transport.abort)
        return writer

    items, _ = await collect_stream(next_leader, 4)
    assert items[-1] == TransactionGap(second, 9, is_restore=True, custom_acls={}, owners={})
    assert resume_zxids == [0, *[first] * len(responses), 0]


@pytest.mark.parametrize(
    ("handler", "code"),
    [
        (respond_with(b""), "learner-refused"),
        (respond_with(struct.pack("!iqi", 17, 0, 1 << 30)), "learner-failed"),
        (
            respond_with(packet(15) + struct.pack("!iiqi", 0, 1, 1, 1) + struct.pack("!ii", 1, 1 << 30)),
            "learner-failed",
        ),
    ],
)
async def test_misbehaving_leader_is_reported(handler: Handler, code: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(learner_module, "PROBLEM_GRACE_SECONDS", 0.0)
    items, problems = await collect_stream(handler, 1)
    assert not items and problems[0] is not None and problems[0].code == code
