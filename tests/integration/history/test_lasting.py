"""A real import and a real page whose person is shut out, or made a viewer, in the middle: by another process."""

from __future__ import annotations

import sqlite3
import time
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest

from dashboard.jobs.export_format import FORMAT_VERSION, ExportWriter, Header
from dashboard.jobs.subtree import ZnodeItem
from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.stack import LiveClient, Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

ZNODES = 30_000


LARGE = 10_000
"""Bytes of data of which 1,500 fill all buffers on the way: once they are sent, the sender has been let in."""


def export(znodes: int, size: int) -> bytes:
    writer = ExportWriter()
    text = writer.encode_header(Header("export", FORMAT_VERSION, "/from", acl=False))
    text += writer.encode_znodes(
        [ZnodeItem(""), *(ZnodeItem(f"n{number:05}", data=b"x" * size) for number in range(znodes - 1))]
    )
    return text + writer.encode_trailer()


def shut_out(stack: Stack, active: bool = False) -> None:
    """At once, as any program may that has the database."""
    with closing(sqlite3.connect(stack.directory / "web" / "zooscope.sqlite3", timeout=10)) as database, database:
        database.execute("UPDATE auth_user SET is_active = ? WHERE username = 'operator'", [active])


def begin(stack: Stack, caller: ApiClient, length: int, path: str) -> HTTPConnection:
    """The headers of an import."""
    connection = HTTPConnection("127.0.0.1", stack.port, timeout=60 * TIMEOUT_SCALE)
    connection.putrequest("POST", f"/api/jobs/import?path={path}")
    headers = {"Cookie": caller.cookie, "X-CSRFToken": caller.csrf, "Origin": stack.origin}
    for name, value in (headers | {"Content-Type": "application/x-ndjson", "Content-Length": str(length)}).items():
        connection.putheader(name, value)
    connection.endheaders()
    return connection


def last_job(stack: Stack) -> dict[str, Any]:
    """Its row: the person may not ask any more."""
    with closing(sqlite3.connect(stack.directory / "web" / "zooscope.sqlite3", timeout=10)) as database:
        row = database.execute(
            "SELECT state, done, message, problem FROM dashboard_job ORDER BY started_at DESC"
        ).fetchone()
    return dict(zip(("state", "done", "message", "problem"), row, strict=True)) if row else {"state": "", "done": 0}


@pytest.mark.thorough
def test_an_import_ends_with_the_rights_of_its_person(stack: Stack, ensemble: RunningEnsemble) -> None:
    caller, text = ApiClient(stack), export(3_000, LARGE)
    connection = begin(stack, caller, len(text), "/half-sent")
    connection.send(text[: len(text) // 2])
    shut_out(stack)
    for piece in (text[len(text) // 2 : -1], text[-1:]):
        connection.send(piece)
    assert connection.getresponse().status == 202
    wait_for("it has ended", lambda: last_job(stack)["state"] not in ("", "running"))
    job = last_job(stack)
    assert job["state"] == "failed" and "not-authenticated" in job["problem"], job
    shut_out(stack, active=True)

    text = export(ZNODES, 100)
    connection = begin(stack, caller, len(text), "/under-way")
    connection.send(text)
    assert connection.getresponse().status == 202
    with ensemble.client() as client:
        assert client.exists("/half-sent") is None, "none of its znodes was made"
        wait_for("some znodes are made", lambda: client.exists("/under-way/n00500") is not None)
        shut_out(stack)
        wait_for("it has ended", lambda: last_job(stack)["state"] != "running")
        client.sync("/")
        job, made = last_job(stack), len(client.get_children("/under-way"))
        assert job["state"] == "failed" and "not-authenticated" in job["problem"] and 500 < made < ZNODES - 1, (
            job,
            made,
        )
        assert f"Imported {made + 1:,} of {ZNODES:,} znodes" in job["message"]


async def test_open_pages_follow_a_change_of_rights_within_about_a_second(stack: Stack) -> None:
    """`manage.py` is another process than the one that has the page."""
    operator = ApiClient(stack)
    stack.cookie = operator.cookie
    async with LiveClient(stack, "status") as page:
        await page.until(
            "it is an operator's", lambda: [one["role"] for one in page.frames_of_type("hello")][-1:] == ["operator"]
        )
        stack.manage("users", "role", "operator", "viewer")
        changed = time.monotonic()
        await page.until("it is a viewer's", lambda: page.frames_of_type("hello")[-1]["role"] == "viewer", 2)
        shut_out(stack)
        await page.until("it is closed", lambda: page.close_code == 4401, 2)
        assert time.monotonic() - changed < 4 * TIMEOUT_SCALE
