"""Encoding multi requests, and finding the operation that failed."""

from __future__ import annotations

import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.zookeeper.requests import (
    CheckVersion,
    CreateRequest,
    DeleteRequest,
    MalformedReplyError,
    Multi,
    SetDataRequest,
    encode_string,
    find_failed_operation,
)

STAT = bytes(68)
END = struct.pack("!iBi", -1, 1, -1)
REPLIES = {
    1: struct.pack("!iBi", 1, 0, 0) + encode_string("/a"),
    15: struct.pack("!iBi", 15, 0, 0) + encode_string("/a") + STAT,
    5: struct.pack("!iBi", 5, 0, 0) + STAT,
    2: struct.pack("!iBi", 2, 0, 0),
    13: struct.pack("!iBi", 13, 0, 0),
}


def error_result(code: int) -> bytes:
    return struct.pack("!iBii", -1, 0, code, code)


def multi(size: int) -> Multi:
    return Multi([DeleteRequest("/a", 0)] * size)


def test_operations_are_encoded_like_single_requests() -> None:
    ops = [
        CreateRequest("/a", b"x", OPEN_ACL),
        CreateRequest("/b", b"", OPEN_ACL, "ttl", False, 7),
        SetDataRequest("/a", b"y", 1),
        DeleteRequest("/b", -1),
        CheckVersion("/c", 5),
    ]
    encoded = Multi(ops).serialize()
    offset = 0
    for op, kind in zip(ops, (15, 21, 5, 2, 13), strict=True):
        assert encoded[offset : offset + 9] == struct.pack("!iBi", kind, False, -1)
        offset += 9 + len(op.serialize())
        assert encoded[offset - len(op.serialize()) : offset] == op.serialize()
    assert encoded[offset:] == END


@given(st.lists(st.sampled_from(sorted(REPLIES)), max_size=8))
def test_successful_multi_has_no_failed_operation(kinds: list[int]) -> None:
    codes = multi(len(kinds)).deserialize(b"skip" + b"".join(REPLIES[kind] for kind in kinds) + END, 4)
    assert codes == [0] * len(kinds) and find_failed_operation(codes) is None


@given(st.integers(0, 3), st.integers(0, 3))
def test_failed_operation_is_identified(before: int, after: int) -> None:
    reply = error_result(0) * before + error_result(-101) + error_result(-2) * after + END
    codes = multi(before + 1 + after).deserialize(reply, 0)
    assert find_failed_operation(codes) == before and codes[before] == -101


@pytest.mark.parametrize(
    "reply", [END, REPLIES[2] * 3 + END, struct.pack("!iBi", 9, 0, 0) + END, REPLIES[15][:30], REPLIES[2], b"", END[:5]]
)
def test_malformed_reply_is_rejected(reply: bytes) -> None:
    with pytest.raises((MalformedReplyError, struct.error)):
        multi(2).deserialize(reply, 0)
