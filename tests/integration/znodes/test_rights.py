"""What the ensemble does not let Zooscope read is on no page. No event tells of a changed ACL.

On a real ensemble, through real processes, in a tree that the self-check takes minutes to go through.
"""

from __future__ import annotations

import json
import time
from base64 import b64encode
from collections.abc import Iterator

import pytest

from tests.benchmarks.forest import forest, plant
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, TIMEOUT_SCALE, RunningEnsemble
from tests.support.stack import LiveClient, Stack
from zkbridge.protocol.topics import format_topic

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

SECRET = b"s3cret"
FOUND = format_topic("search", **{"q": SECRET.decode(), "in": "data"})


@pytest.fixture(scope="module")
def stack(shared_ensemble: RunningEnsemble) -> Iterator[Stack]:
    """On a tree with /app/mid, which only Bob may list, with a child for all and one for him: made before the stack
    begins."""
    shared_ensemble.clear()
    with shared_ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        plant(client, forest(10_000))
        client.create("/app/mid/open", b"for all", makepath=True)
        client.create("/app/mid/hers", b"x", acl=BOB_ONLY_ACL)
        client.set_acls("/app/mid", BOB_ONLY_ACL)
    with Stack(shared_ensemble.hosts) as stack:
        yield stack


async def test_what_was_locked_a_moment_ago_is_on_no_page(stack: Stack, shared_ensemble: RunningEnsemble) -> None:
    with shared_ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        for name in ("before", "while"):
            client.create(f"/app/{name}", SECRET, makepath=True)
        before, later = (format_topic("znode", path=f"/app/{name}") for name in ("before", "while"))
        async with LiveClient(stack, "status", later) as page:
            await page.until("all of it is known", lambda: page.values.get("status", {}).get("znodes", 0) > 10_000, 60)
            await page.until("it is shown", lambda: page.values.get(later, {}).get("preview"))
            client.set_acls("/app/before", BOB_ONLY_ACL)
            async with LiveClient(stack, before, FOUND) as opened:
                await opened.until("it is told to be locked", lambda: opened.values.get(before, {}).get("locked"))
                await opened.until("all was searched", lambda: opened.values.get(FOUND, {}).get("done"))
                assert [hit["path"] for hit in opened.values[FOUND]["hits"].values()] == ["/app/while"]
                client.set_acls("/app/while", BOB_ONLY_ACL)
                locked = time.monotonic()
                await page.until("it is locked on a page that has it", lambda: page.values[later].get("locked"))
                await opened.until("it is found no more", lambda: not opened.values[FOUND]["hits"])
                assert time.monotonic() - locked < 5 * TIMEOUT_SCALE
                told = json.dumps([frame for frame in opened.frames if frame.get("topic") == before])
                assert b64encode(SECRET).decode() not in told


@pytest.mark.thorough
async def test_what_is_said_of_a_system_goes_with_the_right_to_read(
    stack: Stack, shared_ensemble: RunningEnsemble
) -> None:
    db = "/service/db"

    def says(page: LiveClient) -> str:
        return str(page.values.get("groups", {}).get("groups", {}).get(db, {}).get("message"))

    with shared_ensemble.client() as client:
        client.add_auth("digest", BOB_CREDENTIALS)
        client.create(f"{db}/initialize", b"7", makepath=True)
        client.create(f"{db}/config", b'{"pause": true}')
        client.create(f"{db}/members/pg1", b"{}", ephemeral=True, makepath=True)
        client.create(f"{db}/leader", b"pg1", ephemeral=True)
        async with LiveClient(stack, "groups") as page:
            await page.until("it is said", lambda: "Patroni is paused" in says(page), 60)
            client.set_acls(f"{db}/config", BOB_ONLY_ACL)
            locked = time.monotonic()
            await page.until("it is said no more", lambda: "paused" not in says(page))
            assert says(page) == "pg1 is the primary. Some of its data has not been read yet."
            assert time.monotonic() - locked < 5 * TIMEOUT_SCALE


@pytest.mark.thorough
async def test_what_may_not_be_listed_is_told_and_found_by_its_path(
    stack: Stack, shared_ensemble: RunningEnsemble
) -> None:
    app, mid = format_topic("children", path="/app"), format_topic("children", path="/app/mid")
    deep = format_topic("znode", path="/app/mid/open")
    async with LiveClient(stack, "status", app, mid) as page:
        await page.until("all of it is known", lambda: page.values.get("status", {}).get("znodes", 0) > 10_000, 60)
        await page.until("two may not be listed", lambda: page.values.get(mid, {}).get("unlisted") == 2)
        await page.send({"op": "subscribe", "topic": deep})
        await page.until("it is there", lambda: deep in page.values)
        assert page.values[deep]["exists"], "the first answer must not be that there is none"
        await page.until("it is listed", lambda: page.values[mid]["order"] == ["open"])
        assert page.values[mid]["unlisted"] == 1
        with shared_ensemble.client() as client:
            client.create("/app/hers", b"x", acl=BOB_ONLY_ACL)
        await page.until("what was made unreadable shows", lambda: "hers" in page.values[app]["order"])
        assert page.values[app]["rows"]["hers"]["locked"]
