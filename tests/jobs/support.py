"""Starts jobs on a forest in memory."""

from __future__ import annotations

import io
from typing import Any

import pytest

from dashboard.jobs.context import BridgeClient, JobContext, JobFailedError
from dashboard.jobs.export_format import FORMAT_VERSION, ExportWriter, Header
from dashboard.jobs.sources import FileSource, LiveSource
from dashboard.jobs.transfer import Transfer, TransferRules
from tests.jobs.forest import Forest
from zkbridge.protocol.editing import AclEntry

SMALL = ("/a/b/c", "/a/b/d", "/a/e", "/a/f/g/h", "/other")
SESSION = "0x100000f0a0001"
READ_ONLY = [AclEntry("world", "anyone", "r")]


def working(forest: Forest) -> JobContext:
    return JobContext(BridgeClient(forest, "ann"))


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
    kept = TransferRules(**rules)
    origin = LiveSource(context.client, source, acl=kept.acl)
    return Transfer(context, origin, to, kept, "Copied", dry_run=dry, topmost_parent=highest)


async def stopped(run: Any) -> str:
    with pytest.raises(JobFailedError) as stop:
        await run
    return stop.value.problem.code


async def exported(forest: Forest, top: str) -> bytes:
    writer = ExportWriter()
    text = writer.encode_header(Header("export", FORMAT_VERSION, top))
    async for items, _ in BridgeClient(forest, "ann").iterate_pages(top):
        text += writer.encode_znodes(items)
    return text + writer.encode_trailer()


def importing(forest: Forest, text: bytes, to: str, *, dry: bool = False, **rules: Any) -> Transfer:
    source = FileSource(io.BytesIO(text), acl=True)
    return Transfer(working(forest), source, to, TransferRules(**rules), "Imported", dry_run=dry)
