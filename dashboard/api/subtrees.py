"""A znode with everything below it: /api/subtree counts it, and /api/export sends it as a file
(docs/reference/export-format.md)."""

import re
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Any

import msgspec
from django.http import HttpRequest, HttpResponse, JsonResponse, StreamingHttpResponse
from django.utils.http import content_disposition_header
from msgspec.structs import replace
from ninja import Router, Schema

from dashboard.accounts import audit_log, permissions
from dashboard.api import actions
from dashboard.api.actions import ask
from dashboard.api.schemas import NDJSON, ChangeId, ZnodePath, answers, file_of
from dashboard.api.znodes import sound
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.jobs import sources
from dashboard.jobs.context import Asking, no_acls, znodes
from dashboard.jobs.export_format import FORMAT, Header, Writer
from dashboard.jobs.subtree import Item, secret
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.editing import MAX_DATA_BYTES, ReadSubtreePage, SubtreeCount, SubtreePage

router = Router(tags=["subtrees"])


@router.get("/subtree", summary="Count the znodes in a subtree", openapi_extra=answers(SubtreeCount))
async def count(request: HttpRequest, path: ZnodePath) -> HttpResponse:
    sound(path)
    value = await ask(request, "subtree.count", {"path": path})
    return JsonResponse(msgspec.structs.asdict(msgspec.convert(value, SubtreeCount)))


class HiddenAcls(Schema):
    """Counted among the first 2,000 znodes. ``truncated`` is true if the subtree has more."""

    hidden: int
    """ACLs whose password digests are hidden from Zooscope, so that it cannot restore them."""
    truncated: bool


@router.get("/subtree/acls", response=HiddenAcls, summary="Count ACLs with hidden password digests")
async def hidden_acls(request: HttpRequest, path: ZnodePath) -> HttpResponse:
    asked = ReadSubtreePage(sound(path), data=False, bytes=1_000_000)
    found = msgspec.convert(await ask(request, "subtree.page", msgspec.to_builtins(asked)), SubtreePage)
    hidden = sum(secret(entry.acl or []) for entry in found.entries)
    return JsonResponse({"hidden": hidden, "truncated": found.next != ""})


@router.get("/export", summary="Export a subtree", openapi_extra=file_of(NDJSON))
async def export(
    request: HttpRequest, path: ZnodePath, acl: bool = True, before: ChangeId = ""
) -> StreamingHttpResponse:
    """With ``before`` (the ``id`` or ``zxid`` of a recorded change), exports the subtree as it was just before that
    change. If the change deleted the subtree's root, the export predates the whole recursive delete."""
    await permissions.check(request.auth, "subtree.export", sound(path))
    asking = Asking(actions.hub(request), request.auth.get_username())
    parameters = {"path": path, "acl": acl}
    try:
        if before:
            return await _past(request, asking, {**parameters, "before": before})
        counted = await asking.count(path)
    except CallFailed as failed:
        raise RequestError(failed.problem) from None
    if not counted.exists:
        raise RequestError(
            errors.make_problem("no-znode", "There is no znode at this path.", "It may have been deleted.")
        )
    if counted.largest > MAX_DATA_BYTES:
        words = (
            f"The subtree contains a znode of {counted.largest:,} bytes. The export limit is {MAX_DATA_BYTES:,} bytes "
            "per znode."
        )
        raise RequestError(
            errors.make_problem(
                "too-large", words, "Export the other znodes, and copy this one with a ZooKeeper client."
            )
        )
    pages = (items async for items, _ in asking.pages(path, acl=acl))
    return await _file(request, parameters, pages, counted.zxid, partial=counted.locked + counted.unlisted > 0)


async def _past(request: HttpRequest, asking: Asking, parameters: dict[str, Any]) -> StreamingHttpResponse:
    """The subtree as it was. Raise `CallFailed`."""
    pages = asking.past(parameters["path"], parameters["before"])
    first, page = await anext(pages)
    if not first:
        words = "The history has no znode at this path at that time."
        raise RequestError(errors.make_problem("no-znode", words, "It may be older than the history."))

    async def items() -> AsyncIterator[list[Item]]:
        yield first
        async for more, _ in pages:
            yield more

    until = f"0x{int(page.before.partition('-')[0], 16) - 1:x}"
    return await _file(request, parameters, items(), until, partial=True)


async def _file(
    request: HttpRequest, parameters: dict[str, Any], pages: AsyncIterator[list[Item]], zxid: str, *, partial: bool
) -> StreamingHttpResponse:
    path, acl = parameters["path"], parameters["acl"]
    row = await actions.written_down(request, "subtree.export", path, parameters)
    now = datetime.now(UTC)
    cluster = clusters.get_cluster(request)
    # Of all that is hidden, wherever it is: that something is hidden below this very path is not told.
    partial = partial or bool(cluster.hidden or cluster.redacted)
    header = Header("export", FORMAT, path, cluster.name, f"{now:%Y-%m-%dT%H:%M:%SZ}", zxid, acl, partial)
    return StreamingHttpResponse(
        _written(pages, header, row),
        content_type=NDJSON,
        headers={
            "Content-Disposition": content_disposition_header(True, _name(cluster.name, path, now)),
            "Content-Security-Policy": "sandbox; default-src 'none'",
        },
    )


MOST_NAMED = 100
"""Characters of the path in the name of a file."""


def _name(cluster: str, path: str, at: datetime) -> str:
    """'prod-app-jobs-20261224-083000.ndjson'. For a long path it has the end. Other characters than letters, digits and
    '._' become '-'."""
    said = re.sub(r"[^\w.]+", "-", path).strip("-.")[-MOST_NAMED:]
    return "-".join(filter(None, (cluster, said, f"{at:%Y%m%d-%H%M%S}"))) + ".ndjson"


async def _written(pages: AsyncIterator[list[Item]], header: Header, row: audit_log.AuditEntry) -> AsyncIterator[bytes]:
    """The file, piece by piece. One that was broken off lacks its last line, and so is known to be cut."""
    writer = Writer()
    async with actions.sending(row, lambda: _told(writer)):
        yield writer.begin(header)
        async for items in pages:
            if items:
                yield writer.lines(items if header.acl else [replace(item, acl=None) for item in items])
        yield writer.end()


def _told(writer: Writer) -> str:
    less = f"; {writer.omitted_count:,} unreadable" if writer.omitted_count else ""
    lost = f" {no_acls(writer.hidden_acls, sources.Subtree.hides)}" if writer.hidden_acls else ""
    return f"Exported {znodes(writer.znodes)}{less}.{lost}"
