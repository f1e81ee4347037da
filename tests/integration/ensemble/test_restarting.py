"""What others hear of a real web process while it ends, and while its database is gone."""

from __future__ import annotations

import asyncio
import contextlib
import json
import signal
from collections.abc import Iterator
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from tests.support.stack import LiveClient, Stack


@pytest.fixture
def stack() -> Iterator[Stack]:
    stack = Stack("")
    try:
        stack.start(bridge=False)
        yield stack
    finally:
        stack.stop()


def ready(stack: Stack) -> tuple[int, dict[str, object]]:
    try:
        with urlopen(f"{stack.origin}/readyz", timeout=10 * TIMEOUT_SCALE) as answer:
            return answer.status, json.load(answer)
    except HTTPError as refused:
        with refused:
            return refused.code, json.load(refused)


def test_it_is_ready_without_a_bridge_but_not_without_its_database(stack: Stack) -> None:
    database, away = stack.directory / "web/zooscope.sqlite3", stack.directory / "away"
    assert ready(stack) == (200, {"web": "up", "database": "up", "bridges": {"tested": "down"}})
    database.rename(away)
    assert ready(stack) == (503, {"web": "up", "database": "down", "bridges": {"tested": "down"}})
    away.rename(database)
    assert ready(stack)[0] == 200


def test_logs_are_json_if_one_wants_and_have_no_tokens() -> None:
    stack = Stack("127.0.0.1:1")
    stack.environment["ZOOSCOPE_LOG_FORMAT"] = "json"
    with stack:
        with contextlib.suppress(HTTPError):
            urlopen(f"{stack.origin}/invite/secret", timeout=10 * TIMEOUT_SCALE)
        for name, logger in (("web", "django.request"), ("bridge", "zkbridge.bridge")):
            wait_for(f"{name} has logged something", lambda: logger in stack.log(name))  # noqa: B023
            lines = [json.loads(line) for line in stack.log(name).splitlines()]
            assert logger in {line["logger"] for line in lines} and all(line["message"] for line in lines)
        assert "/invite/" in stack.log("web")
        assert "secret" not in stack.log("web")


async def test_every_page_hears_that_it_should_come_back_in_turn(stack: Stack) -> None:
    async with contextlib.AsyncExitStack() as ends:
        pages = [await ends.enter_async_context(LiveClient(stack)) for _ in range(60)]
        for page in pages:
            await page.until("it is let in", lambda: page.frames_of_type("hello"))  # noqa: B023
        stack.process("web").send_signal(signal.SIGTERM)
        assert await asyncio.to_thread(stack.process("web").wait, 20 * TIMEOUT_SCALE) is not None
        for page in pages:
            await page.until("it hears of the end", lambda: page.close_code)  # noqa: B023
    assert {page.close_code for page in pages} == {1012}
