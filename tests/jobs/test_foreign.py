"""Exports that are packed, and those of zkui and ZooNavigator."""

from __future__ import annotations

import gzip
import io
import json
import tracemalloc
from typing import Any

import pytest

from dashboard.jobs import other_formats, sources
from dashboard.jobs.context import JobFailedError
from tests.jobs.forest import Forest
from tests.jobs.support import READ_ONLY, SMALL, exported, importing
from zkbridge.protocol.editing import OPEN_ACL

ZKUI = rb"""#App Config Dashboard (ACD) dump created on :Tue Dec 01 10:00:00 UTC 2026
/app/db=password=SOPA/PIPA BLACKLISTED VALUE
/app/db=url=jdbc:x?a=b\nsecond line
/app=empty=
/=top=1
"""


def tree(path: str, data: str = "", *below: Any, permissions: tuple[str, ...] = ("read",)) -> dict[str, Any]:
    """As ZooNavigator writes it, with ``data`` in base64."""
    acl = [{"id": "anyone", "scheme": "world", "permissions": permissions}]
    return {"h": {"acl": acl, "path": path, "data": data}, "t": below}


ZOONAVIGATOR = json.dumps([tree("/b", "AP8=", tree("/b/z"), tree("/b/a", "eA==")), tree("/a")]).encode()


LONG = b'{"zooscope":"export","format":2,"path":"/a","acl":false}\n{"path":""}\n{"path":"b","text":"%s"}\n' % (
    b"x" * 999
)


async def why(text: bytes) -> str:
    forest = Forest()
    with pytest.raises(JobFailedError) as stop:
        await importing(forest, text, "/new").run()
    assert forest.steps == [] and stop.value.problem.code == "bad-request"
    return stop.value.problem.message


async def test_a_packed_export_is_the_same() -> None:
    forest = Forest(*SMALL)
    packed = gzip.compress(await exported(forest, "/a"))
    assert (await importing(forest, packed, "/new").run()).message == "Imported 8 of 8 znodes to /new."
    assert forest.contents("/new") == forest.contents("/a")


async def test_a_packed_export_that_is_damaged_changes_nothing() -> None:
    packed = gzip.compress(await exported(Forest(*SMALL), "/a"))
    for text in (packed[:-9], packed[:5], packed[:-8] + b"12345678", packed[:30] + b"?????" + packed[35:]):
        assert "truncated or corrupt" in await why(text)


async def test_znodes_of_zkui_come_below_the_place_of_the_import() -> None:
    forest = Forest("/new/app")
    forest.set("/new/app", b"which zkui does not tell")
    outcome = await importing(forest, ZKUI, "/new", existing="overwrite").run()
    assert outcome.message.endswith("1 znode was skipped (1 unreadable).")
    assert {path: data for path, (data, _, _) in forest.contents("/new").items()} == {
        "": b"",
        "/app": b"which zkui does not tell",
        "/app/db": b"",
        "/app/db/url": b"jdbc:x?a=b\nsecond line",
        "/app/empty": b"",
        "/top": b"1",
    }


async def test_znodes_of_zoonavigator_come_with_their_acls() -> None:
    for text in (ZOONAVIGATOR, gzip.compress(ZOONAVIGATOR)):
        forest = Forest()
        assert (await importing(forest, text, "/new").run()).state == "done"
        assert forest.contents("/new") == {
            "": (b"", "persistent", list(OPEN_ACL)),
            "/a": (b"", "persistent", READ_ONLY),
            "/b": (b"\0\xff", "persistent", READ_ONLY),
            "/b/a": (b"x", "persistent", READ_ONLY),
            "/b/z": (b"", "persistent", READ_ONLY),
        }


async def test_zookeepers_own_is_not_imported() -> None:
    forest = Forest()
    await importing(
        forest, json.dumps([tree("/zookeeper", "", tree("/zookeeper/quota")), tree("/a")]).encode(), "/"
    ).run()
    assert list(forest.nodes) == ["/", "/zookeeper", "/a"]


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (b"#\n-/app/old\n", "Line 2: this line deletes a znode"),
        (b"/app=name\n", "Line 1: expected zkui's format, /path=name=value"),
        (b"/app==value\n", "Line 1: expected zkui's format, /path=name=value"),
        (b"/app=a=1\napp=b=1\n", "Line 2: expected zkui's format, /path=name=value"),
        (b"/app=a=\xff\n", "Line 1: expected zkui's format, /path=name=value in UTF-8"),
        (b"/app=a=1\n/app=a=2\n", "Line 2: /app/a appears twice"),
        (b"/..=a=1\n", "Line 1: invalid znode path"),
        (b"[{}]", "Line 1: invalid ZooNavigator export: Object missing required field `h`"),
        (b"[" * 100_000, "Line 1: invalid ZooNavigator export"),
        (json.dumps([tree("/a"), tree("/a")]).encode(), "/a appears twice"),
        (json.dumps([tree("/a", "", tree("/a/.."))]).encode(), "invalid znode path"),
    ],
)
async def test_what_is_wrong_with_a_file_of_another_tool_is_told(text: bytes, words: str) -> None:
    assert words in await why(text)


async def test_files_of_other_tools_have_a_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(other_formats, "MAX_FILE_BYTES", 100)
    for text, line in ((ZKUI, 2), (ZOONAVIGATOR, 1)):
        assert (await why(text)).endswith(
            f"Invalid export file. Line {line}: exports from other tools can have at most 100 bytes."
        )
    monkeypatch.setattr(other_formats, "MAX_ZNODES", 4)
    for text in (b"/a=b=\n/a=c=\n/a=d=\n/a=e=\n/a=f=\n", b"/a/b/c/d=e=\n"):
        assert "at most 4 znodes" in await why(text)


DEEP = b"/" + b"/".join([b"a"] * 3_900)
HEADER = b'{"zooscope":"export","format":2,"path":"/a"}\n{"path":""}\n'
END = b'{"end":true,"znodes":%d}\n'


def nested(levels: int) -> Any:
    return tree("a" * 100, "", *([nested(levels - 1)] if levels else []))


@pytest.mark.parametrize(
    "text",
    [
        b"%s=x=1\n" % DEEP,
        b"".join(b"/%d%s=x=1\n" % (number, DEEP) for number in range(9)),
        b"%s=x=1\n" % (DEEP * 100),
        b"/%s=x=1\n" % (b"a" * 2_000_000),
        json.dumps([nested(150)]).encode(),
        gzip.compress(HEADER + b'{"path":"%s"}\n' % (DEEP[1:] * 500)),
    ],
    ids=["deep", "many deep", "too deep", "long", "nested", "packed"],
)
async def test_a_small_file_takes_little_memory(text: bytes, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each znode above a deep one has a path of its own: 8 kB of path come to 16 MB."""
    monkeypatch.setattr(other_formats, "MAX_PATH_CHARACTERS", 1_000_000)
    unpacked = len(gzip.decompress(text) if text.startswith(b"\x1f") else text)
    tracemalloc.start()
    try:
        assert await why(text)
        assert tracemalloc.get_traced_memory()[1] < 3_000_000 + 6 * unpacked
    finally:
        tracemalloc.stop()


async def test_a_file_is_read_a_little_at_a_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Packed, an ACL of a thousand entries takes a few bytes; read, it takes several times its length."""
    monkeypatch.setattr(sources, "BATCH_BYTES", 50_000)
    acl = b",".join([b'{"scheme":"ip","id":"::1","perms":"r"}'] * 600)
    text = HEADER + b"".join(b'{"path":"%03d","acl":[%s]}\n' % (number, acl) for number in range(60)) + END % 61
    file = io.BytesIO(gzip.compress(text))
    assert len(file.getvalue()) < 10_000
    tracemalloc.start()
    try:
        assert [item.path async for item in sources.FileSource(file, acl=True).items()][-1] == "059"
        assert tracemalloc.get_traced_memory()[1] < len(text)
    finally:
        tracemalloc.stop()


async def test_what_is_packed_is_no_longer_than_what_is_not(settings: Any) -> None:
    settings.MAX_UPLOAD = 300
    assert "Line 3: the decompressed file exceeds 300 bytes" in await why(gzip.compress(LONG))
