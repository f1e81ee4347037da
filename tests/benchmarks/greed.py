"""What others notice of people who take all that they can get: how late changes are, and how many are refused.

Everybody comes from one address, as in a class or behind a proxy, so addresses tell nobody apart.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor, wait
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from kazoo.client import KazooClient
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed

from tests.benchmarks.figures import Figure, percentile
from tests.benchmarks.forest import plant
from tests.benchmarks.running import Rounds, main
from tests.benchmarks.servers import servers
from tests.support.api_client import ApiClient
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient, Stack
from tests.support.unfinished_requests import unfinished_requests, upload_request_head
from zkbridge.protocol.topics import format_topic

SECONDS = 8.0
"""For which changes are timed."""

LATEST = 20.0
"""Seconds after which a change is not waited for any longer."""

NEWCOMERS = 10
TEXT = "".join(chr(97 + (n * n // 7) % 26) for n in range(900)).encode()
LARGEST = 2_000_000
"""Bytes of the largest file that the web process takes here."""

WIDE = 500
"""Znodes of which some change all the time."""

SEEN = format_topic("znode", path="/seen")
YAML = "".join(f"k{n}: [a, b, {{c: {n}}}]\n" for n in range(36_000))
"""0.9 MB."""


Measure = Callable[[Stack, KazooClient], Coroutine[Any, Any, list[Figure]]]


def part(measure: Measure) -> Callable[[], Rounds]:
    """With an ensemble and a web process of its own for each round."""

    def rounds() -> Rounds:
        while True:
            with servers(1) as ensemble, contextlib.ExitStack() as ends:
                client = ends.enter_context(ensemble.client())
                plant(client, [("/seen", b""), ("/wide", b""), *((f"/wide/n{n:05}", TEXT) for n in range(WIDE))])
                stack = Stack(ensemble.hosts)
                stack.environment["ZOOSCOPE_MAX_UPLOAD_BYTES"] = str(LARGEST)
                ends.callback(stack.stop)
                stack.start()
                yield asyncio.run(measure(stack, client))

    return rounds


async def topics(stack: Stack, client: KazooClient) -> list[Figure]:
    return await beside(stack, client, "30 pages of 64 topics", [many_topics(page) for page in range(30)])


async def searches(stack: Stack, client: KazooClient) -> list[Figure]:
    return await beside(stack, client, "64 slow searches", [slow_searches(page) for page in range(32)])


async def beside(stack: Stack, client: KazooClient, name: str, wanted: list[list[str]]) -> list[Figure]:
    calm = await late(stack, client)
    found = []
    for people in (1, len(wanted)):
        whose = f"{name}, of {people} joined"
        async with greedy(stack, people, wanted):
            times = await late(stack, client)
            for share in (0.5, 0.99):
                quiet = percentile(calm, share)
                words = f"{whose}: a change on another's page, p{share * 100:.0f}"
                found.append(Figure(words, percentile(times, share), "ms", peer=quiet, peer_name="nobody greedy"))
            found.append(
                Figure(f"{whose}: newcomers refused of {NEWCOMERS}", await refused(stack, "search?q=n00001"), "")
            )
    return found


def many_topics(page: int) -> list[str]:
    """Topics of 500 znodes each that all change with any of them."""
    numbers = range(page * 64, page * 64 + 64)
    return [f"children?path=%2Fwide&limit={WIDE - n % 100}&offset={n // 100}" for n in numbers]


def slow_searches(page: int) -> list[str]:
    return [
        format_topic("search", q=f"(.?){{{400 - 2 * page - n}}}Q", mode="regex", **{"in": "data"}) for n in range(2)
    ]


@contextlib.asynccontextmanager
async def greedy(stack: Stack, people: int, wanted: list[list[str]]) -> AsyncIterator[None]:
    """Pages with what is ``wanted``, of so many people, which read and acknowledge all that they are sent."""
    joined = [await asyncio.to_thread(SignedInUser, stack.links["viewer"]) for _ in range(people)]
    async with contextlib.AsyncExitStack() as ends:
        tasks = []
        for number, topics in enumerate(wanted):
            headers = {"Cookie": joined[number % people].cookie}
            where = stack.origin.replace("http", "ws", 1) + "/live"
            opening = connect(where, origin=stack.origin, additional_headers=headers, max_size=None, compression=None)  # type: ignore[arg-type]
            socket = await ends.enter_async_context(opening)
            for topic in topics:
                await socket.send(json.dumps({"op": "subscribe", "topic": topic}))
            tasks.append(asyncio.create_task(read(socket)))
        await asyncio.sleep(2)
        try:
            yield
        finally:
            for task in tasks:
                task.cancel()


async def read(socket: ClientConnection) -> None:
    taken = 0
    with contextlib.suppress(ConnectionClosed):
        while True:
            await socket.recv(decode=False)
            taken += 1
            if taken % 16 == 0:
                await socket.send(json.dumps({"op": "ack", "n": taken}))


async def watching(stack: Stack) -> LiveClient:
    return LiveClient(await asyncio.to_thread(SignedInUser, stack.links["viewer"]), "status", SEEN)  # type: ignore[arg-type]


async def timed(page: LiveClient, client: KazooClient) -> list[float]:
    """ms from the end of each change to its arrival on ``page``, while other znodes change."""
    times = [await waited(lambda: SEEN in page.values)]
    end = time.monotonic() + SECONDS
    while SEEN in page.values and time.monotonic() < end:
        for child in range(5):
            client.set_async(f"/wide/n{child:05}", TEXT + b"%d" % len(times))
        version = (await asyncio.to_thread(client.set, "/seen", b"")).version
        times.append(await waited(lambda: page.values[SEEN]["stat"]["version"] >= version))  # noqa: B023
        await asyncio.sleep(0.02)
    return times[1:] or times


async def late(stack: Stack, client: KazooClient) -> list[float]:
    """The same, on the page of somebody who comes now."""
    async with await watching(stack) as page:
        return await timed(page, client)


async def waited(question: Callable[[], bool]) -> float:
    """ms until it is so, `LATEST` where it is not by then."""
    began = time.monotonic()
    while not question():
        if time.monotonic() - began > LATEST:
            return LATEST * 1000
        await asyncio.sleep(0.002)
    return (time.monotonic() - began) * 1000


async def refused(stack: Stack, *topics: str) -> int:
    """How many of those who come now are not let in, or not shown what every page shows, and ``topics``."""
    wanted = ("status", "changes", "children?path=%2F", *topics)

    async def comes() -> bool:
        try:
            person = await asyncio.to_thread(SignedInUser, stack.links["viewer"])
            async with LiveClient(person, *wanted) as page:  # type: ignore[arg-type]
                await waited(lambda: page.values.keys() >= set(wanted) or bool(page.frames_of_type("error")))
                return page.values.keys() >= set(wanted)
        except (OSError, ConnectionClosed):
            return False

    return NEWCOMERS - sum([await comes() for _ in range(NEWCOMERS)])


async def works(stack: Stack, client: KazooClient) -> list[Figure]:
    plant(client, [("/left", b""), *((f"/left/n{n:05}", b"x") for n in range(20_000))])
    plant(client, [("/mine", b""), *((f"/mine/n{n:05}", b"x") for n in range(NEWCOMERS))])
    return await asyncio.to_thread(comparing, stack)


def comparing(stack: Stack) -> list[Figure]:
    """Four people compare 20,000 znodes again and again, while an operator deletes, and another one compares, too."""
    four = [SignedInUser(stack.links["viewer"]) for _ in range(4)]
    other, operator = SignedInUser(stack.links["viewer"]), SignedInUser(stack.links["operator"])
    end = time.monotonic() + 60

    def compare(person: SignedInUser, path: str) -> bool:
        return person.post("/api/jobs/diff", {"left": path, "right": path})[0] == 202

    def delete(number: int) -> bool:
        path = f"/mine/n{number:05}"
        return operator.post("/api/jobs/delete", {"path": path, "confirm": path, "znodes": 1})[0] == 202

    def go_on(person: SignedInUser) -> None:
        while time.monotonic() < end:
            compare(person, "/left")
            time.sleep(0.02)

    with ThreadPoolExecutor(4) as pool:
        going = [pool.submit(go_on, person) for person in four]
        time.sleep(3)
        done = [(delete(number), compare(other, "/mine"), time.sleep(1)) for number in range(NEWCOMERS)]
        end = 0.0
        for one in going:
            one.result()
    return [
        Figure(
            f"four who compare 20,000 znodes: an operator's deletes refused of {NEWCOMERS}",
            NEWCOMERS - sum(one[0] for one in done),
            "",
        ),
        Figure(
            f"the same: another's small comparisons refused of {NEWCOMERS}", NEWCOMERS - sum(one[1] for one in done), ""
        ),
    ]


async def decoders(stack: Stack, client: KazooClient) -> list[Figure]:
    return await asyncio.to_thread(decoding, stack)


def decoding(stack: Stack) -> list[Figure]:
    """One has twenty large texts decoded at a time, another one a small one."""
    person, other = SignedInUser(stack.links["viewer"]), SignedInUser(stack.links["viewer"])

    def decode(person: SignedInUser, text: str) -> tuple[float, int]:
        began = time.monotonic()
        status, _ = person.post("/api/decode", {"data": {"encoding": "text", "value": text}, "as": "yaml"})
        return time.monotonic() - began, status

    small = YAML[: YAML.index("k1000:")]
    decode(other, small)
    calm = max(decode(other, small)[0] for _ in range(3))
    with ThreadPoolExecutor(20) as pool:
        large = [pool.submit(decode, person, YAML) for _ in range(20)]
        time.sleep(1)
        took, status = decode(other, small)
        wait(large)
    return [
        Figure(
            "twenty large texts: another's small one is decoded after", took, "s", peer=calm, peer_name="nobody greedy"
        ),
        Figure("the same: refused", status != 200, ""),
    ]


async def joining(stack: Stack, client: KazooClient) -> list[Figure]:
    """Somebody opens the viewers' link 2,050 times."""
    where = urlsplit(stack.links["viewer"])

    def opened(_: int) -> None:
        connection = HTTPConnection(where.netloc, timeout=60)
        connection.request("GET", where.path)
        connection.getresponse().read()
        connection.close()

    with ThreadPoolExecutor(8) as pool:
        await asyncio.to_thread(lambda: list(pool.map(opened, range(2_050))))
    return [Figure(f"2,050 openings of the link: newcomers refused of {NEWCOMERS}", await refused(stack), "")]


async def requests(stack: Stack, client: KazooClient) -> list[Figure]:
    """Strangers keep 2,500 requests unfinished, then three that bring files of the largest size."""
    whose = "2,500 unfinished requests of strangers"
    async with await watching(stack) as page:
        calm = percentile(await timed(page, client), 0.99)
        async with unfinished_requests(stack.origin, 2_500):
            times = await timed(page, client)
            shut_out = await refused(stack)
    await waited(stack.is_responding)
    operator = ApiClient(stack)
    with tempfile.NamedTemporaryFile() as file:
        file.write(b"x" * LARGEST)
        file.flush()

        def begins() -> bool:
            try:
                return "job" in operator.upload("/api/jobs/import", Path(file.name), path="/a")
            except OSError:
                return False

        async with unfinished_requests(
            stack.origin, 3, upload_request_head(stack.origin, LARGEST) + b"x" * (LARGEST - 1)
        ):
            begun = [await asyncio.to_thread(begins) for _ in range(NEWCOMERS)]
    return [
        Figure(
            f"{whose}: a change on another's page, p99",
            percentile(times, 0.99),
            "ms",
            peer=calm,
            peer_name="no strangers",
        ),
        Figure(f"{whose}: newcomers refused of {NEWCOMERS}", shut_out, ""),
        Figure(f"three unfinished files of strangers: imports refused of {NEWCOMERS}", begun.count(False), ""),
    ]


PARTS = {
    "greedy for topics": part(topics),
    "greedy for searches": part(searches),
    "greedy for works": part(works),
    "greedy for decoders": part(decoders),
    "greedy for joining": part(joining),
    "greedy strangers": part(requests),
}


if __name__ == "__main__":
    main(PARTS)
