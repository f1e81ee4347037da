"""On a real ensemble, through real processes: no frame and no answer tells of what is hidden."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest

from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient, Stack
from zkbridge.protocol.calls import PERMISSIONS
from zkbridge.protocol.topics import format_topic

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

HUSH, KEY = "hush7", "opensesame"
"""In every name, and every datum, that is hidden; in every datum that is redacted."""

TOPICS = [
    "status",
    "ensemble",
    "servers",
    "sessions",
    "diagram",
    "groups",
    "summary",
    "timeline",
    "changes",
    "alerts",
    "charts",
    *(format_topic("children", path=path) for path in ("/", "/app", "/keys")),
    *(format_topic("znode", path=path) for path in ("/", "/app", "/keys", "/keys/one", "/keys/long")),
    format_topic("changes", prefix="/app"),
    format_topic("search", q="/"),
    format_topic("search", **{"q": "e", "in": "data"}),
]


@pytest.fixture
def stack(ensemble: RunningEnsemble) -> Iterator[Stack]:
    stack = Stack(ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_HIDDEN": f"/app/{HUSH}", "ZOOSCOPE_REDACTED": "/keys", "ZOOSCOPE_LEARNER": "plain"}
    with stack:
        yield stack


def ask(stack: Stack, token: str, address: str) -> tuple[int, str]:
    """What a script with ``token`` is answered."""
    request = Request(stack.origin + address, headers={"Authorization": f"Bearer {token}"})
    try:
        with urlopen(request, timeout=20) as answer:
            return answer.status, answer.read().decode()
    except HTTPError as error:
        with error:
            return error.code, error.read().decode()


async def test_what_is_hidden_or_redacted_reaches_nobody(stack: Stack, ensemble: RunningEnsemble) -> None:
    """Not even somebody who may do everything."""
    admin = SignedInUser(stack.links["operator"])
    stack.manage("users", "role", "operator", "admin")
    scopes = [word for name in PERMISSIONS for word in ("--scope", name)]
    token = stack.manage("users", "token", "operator", "--name", "a", *scopes).strip()
    with ensemble.client() as client:

        def at_first() -> None:
            client.create("/app", b"e")
            client.create("/keys", KEY.encode())
            client.create("/keys/one", KEY.encode())
            client.create("/keys/long", KEY.encode() * 1_000)
            client.create(f"/app/{HUSH}", HUSH.encode())

        await asyncio.to_thread(at_first)
        async with LiveClient(admin, *TOPICS) as page:  # type: ignore[arg-type]
            await page.until("live", lambda: page.values.get("status", {}).get("state") == "live", 40)
            await page.until("all topics", lambda: all(topic in page.values for topic in TOPICS))
            shown = page.values["status"]["znodes"]

            def changes() -> None:
                client.set(f"/app/{HUSH}", f"{HUSH} again e".encode())
                for number in range(5):
                    client.create(f"/app/{HUSH}/lock-{HUSH}-", HUSH.encode(), ephemeral=True, sequence=True)
                    client.set("/keys/one", f"{KEY} {number} e".encode())
                for name in client.get_children(f"/app/{HUSH}"):
                    client.delete(f"/app/{HUSH}/{name}")
                client.delete(f"/app/{HUSH}")
                client.create(f"/app/{HUSH}", HUSH.encode())
                client.create("/app/seen", b"e")

            await asyncio.to_thread(changes)
            rows = format_topic("children", path="/app")
            await page.until("the last change", lambda: "seen" in page.values[rows].get("rows", {}))
            await page.until("one more znode", lambda: page.values["status"]["znodes"] == shown + 1)

            for path, expected in (
                (f"/app/{HUSH}", '"exists": false'),
                ("/app", '"children": 1'),
                ("/keys/one", '"redacted": true'),
            ):
                status, said = await asyncio.to_thread(ask, stack, token, f"/api/znodes?path={path}")
                assert status == 200 and expected in said, said
            for address in (
                f"/api/data?path=/app/{HUSH}",
                f"/api/subtree?path=/app/{HUSH}",
                "/api/data?path=/keys/one",
                "/api/decoded?path=/keys/one",
                "/api/children?path=/app",
                "/api/search?q=e&full_data=true",
                "/api/subtree?path=/app",
                "/api/export?path=/app",
                "/api/export?path=/keys",
                "/api/audit",
                "/metrics",
            ):
                status, said = await asyncio.to_thread(ask, stack, token, address)
                assert KEY not in said and (HUSH not in said or HUSH in address), f"{address}: {said}"
            status, said = await asyncio.to_thread(ask, stack, token, "/api/subtree?path=/app")
            assert json.loads(said)["znodes"] == 2, said

            told = [json.dumps(frame) for frame in page.frames]
            for text in (HUSH, KEY, "aHVzaD", "b3BlbnNlc2FtZ"):  # the last two in Base64
                assert not [frame for frame in told if text in frame], text
