"""Starts jobs on a forest in memory."""

from __future__ import annotations

import io
from typing import Any

import pytest

from dashboard.jobs.context import Asking, JobContext, Stopped
from dashboard.jobs.export_format import FORMAT, Header, Writer
from dashboard.jobs.sources import Export, Subtree
from dashboard.jobs.transfer import Rules, Transfer
from tests.jobs.forest import Forest
from zkbridge.protocol.editing import AclEntry

SMALL = ("/a/b/c", "/a/b/d", "/a/e", "/a/f/g/h", "/other")
SESSION = "0x100000f0a0001"
READ_ONLY = [AclEntry("world", "anyone", "r")]


def working(forest: Forest) -> JobContext:
    return JobContext(Asking(forest, "ann"))


def copying(
    forest: Forest,
    to: str = "/copy",
    *,
    source: str = "/a",
    dry: bool = False,
    highest: str | None = None,
    **rules: Any,
) -> Transfer:
    context = working(forest)
    kept = Rules(**rules)
    origin = Subtree(context.asking, source, acl=kept.acl)
    return Transfer(context, origin, to, kept, "Copied", dry=dry, highest=highest)


async def stopped(run: Any) -> str:
    with pytest.raises(Stopped) as stop:
        await run
    return stop.value.problem.code


async def exported(forest: Forest, top: str) -> bytes:
    writer = Writer()
    text = writer.begin(Header("export", FORMAT, top))
    async for items, _ in Asking(forest, "ann").pages(top):
        text += writer.lines(items)
    return text + writer.end()


def importing(forest: Forest, text: bytes, to: str, *, dry: bool = False, **rules: Any) -> Transfer:
    source = Export(io.BytesIO(text), acl=True)
    return Transfer(working(forest), source, to, Rules(**rules), "Imported", dry=dry)
