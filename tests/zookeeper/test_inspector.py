"""What servers tell beyond srvr; and that nothing they may answer does harm, each named."""

from __future__ import annotations

import asyncio
import contextlib
import time
import tracemalloc
from collections.abc import AsyncIterator

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.ensemble import TIMEOUT_SCALE
from tests.zookeeper import hostile
from tests.zookeeper.fakes import Handler, saying, serving
from tests.zookeeper.hostile import MNTR, NOT_SERVING, PAGE, REFUSED, commands, http, words
from zkbridge.model.observations import Member, MetricSummary, ServerMetricsReport
from zkbridge.zookeeper import mntr
from zkbridge.zookeeper.server_metrics import QUERY_TIMEOUT_SECONDS, REJECTED_RETRY_SECONDS, MetricsReader

NOW = 1_800_000_000_000.0
SHORT = 0.5 * TIMEOUT_SCALE
"""Seconds of a deadline for those that let it pass."""

MOST = 12 * 1024 * 1024
"""Bytes that may be held at a time while one server is asked, whatever it sends."""

MONITOR = msgspec.json.encode(
    {
        "version": "3.8.0",
        "server_state": "leader",
        "watch_count": 7,
        "ephemerals_count": 3,
        "uptime": 60_000,
        "approximate_data_size": 293,
        "open_file_descriptor_count": 46,
        "max_file_descriptor_count": 20_000,
        "synced_followers": 2,
        "synced_observers": 0,
        "leader_uptime": 59_000,
        "cnt_election_time": 2,
        "sum_election_time": 569,
        "cnt_leader_unavailable_time": 1,
        "sum_leader_unavailable_time": 553,
        "cnt_readlatency": 602,
        "sum_readlatency": 73,
        "cnt_updatelatency": 222,
        "sum_updatelatency": 10_413,
        "command": "monitor",
        "error": None,
    }
)
SNAPSHOT = http(b'{"zxid": "100000007", "timestamp": 1795715054, "command": "last_snapshot", "error": null}')
TOLD = ServerMetricsReport(
    "1",
    NOW,
    "mntr",
    7,
    3,
    293,
    NOW - 60_000,
    46,
    20_000,
    2,
    0,
    NOW - 59_000,
    MetricSummary(2, 569.0),
    MetricSummary(1, 553.0),
    MetricSummary(824, 10_486.0),
)


@contextlib.asynccontextmanager
async def inspecting(
    answers: Handler, admin: Handler | None = None, deadline: float = QUERY_TIMEOUT_SECONDS
) -> AsyncIterator[tuple[MetricsReader, Member]]:
    async with serving(answers) as port, serving(admin or hostile.hang) as admin_port:
        member = Member("1", "127.0.0.1", port, admin_port=admin_port if admin else None)
        metrics_reader = MetricsReader(lambda: {member: "leader"}, lambda: NOW, timeout_seconds=deadline)
        try:
            yield metrics_reader, member
        finally:
            await metrics_reader.close()


async def inspect(
    answers: Handler, admin: Handler | None = None, deadline: float = QUERY_TIMEOUT_SECONDS
) -> ServerMetricsReport:
    """What is found, within the deadlines and within bounds of memory."""
    async with inspecting(answers, admin, deadline) as (metrics_reader, member):
        tracemalloc.start()
        begun = time.monotonic()
        try:
            found = await metrics_reader.fetch_report(member)
            took, (_, peak) = time.monotonic() - begun, tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
        assert found is not None
        assert took < 6 * TIMEOUT_SCALE, f"it took {took:.1f} s"
        assert peak < MOST, f"{peak / 1024 / 1024:.0f} MB were held"
        return found


async def test_mntr_and_the_last_snapshot() -> None:
    found = await inspect(words(mntr=MNTR), commands(last_snapshot=SNAPSHOT))
    assert found == msgspec.structs.replace(TOLD, snapshot_zxid=0x100000007, snapshot_at=1_795_715_054_000.0)


async def test_monitor_tells_the_same_where_mntr_is_not_allowed() -> None:
    found = await inspect(words(mntr=REFUSED), commands(monitor=http(MONITOR), last_snapshot=SNAPSHOT))
    assert (found.source, found.missing_metrics) == ("AdminServer", ())
    assert msgspec.structs.replace(found, source="mntr", snapshot_zxid=None, snapshot_at=None) == TOLD


async def test_where_only_srvr_is_allowed_it_is_said_what_would_allow_more() -> None:
    found = await inspect(words(mntr=REFUSED))
    assert (found.source, found.watches, found.snapshot_at) == ("", None, None)
    assert [lack.source for lack in found.missing_metrics] == ["mntr", "AdminServer"]
    assert found.missing_metrics[0].reason == "mntr is not in 4lw.commands.whitelist"
    assert "mntr in 4lw.commands.whitelist" in found.missing_metrics[0].setting
    assert "admin_port" in found.missing_metrics[1].setting


@pytest.mark.parametrize(("zxid", "timestamp"), [("-1", -1), ("100000000", 0)])
async def test_no_snapshot_yet(zxid: str, timestamp: int) -> None:
    """The second is what a follower says that has taken over its first state from the leader."""
    none = http(msgspec.json.encode({"zxid": zxid, "timestamp": timestamp, "command": "last_snapshot", "error": None}))
    found = await inspect(words(mntr=MNTR), commands(last_snapshot=none))
    assert (found.snapshot_zxid, found.snapshot_at, found.missing_metrics) == (None, None, ())


async def test_a_server_that_lost_its_leader_meanwhile_tells_nothing() -> None:
    async with inspecting(words(mntr=NOT_SERVING)) as (metrics_reader, member):
        assert await metrics_reader.fetch_report(member) is None


WORDS: dict[str, tuple[Handler | bytes, str]] = {
    "hangs": (hostile.hang, f"no response within {SHORT:g} s"),
    "drips": (hostile.drip, f"no response within {SHORT:g} s"),
    "says nothing": (b"", "connection closed without a response"),
    "sends garbage": (bytes(range(256)) * 20, "invalid response"),
    "sends HTML": (PAGE, "the response is a web page"),
    "sends HTTP": (b"HTTP/1.1 400 Bad Request\r\n\r\n" + PAGE, "invalid response"),
    "sends 10 MB": (b"x" * 10_000_000, "an unrecognized response larger than 512 KiB"),
    "sends HTML for ever": (hostile.flood(PAGE), "a web page larger than 512 KiB"),
    "sends lines for ever": (hostile.flood(b"zk_watch_count\t1\n"), "larger than 512 KiB"),
}


@pytest.mark.parametrize("kind", WORDS)
async def test_a_mntr_that(kind: str) -> None:
    handler, reason = WORDS[kind]
    deadline = SHORT if "within" in reason else QUERY_TIMEOUT_SECONDS
    found = await inspect(words(mntr=handler), commands(last_snapshot=SNAPSHOT), deadline)
    assert found.source == "" and found.watches is None
    assert found.snapshot_zxid == 0x100000007, "AdminServer is asked all the same"
    (lack,) = found.missing_metrics
    assert lack.source == "mntr" and reason in lack.reason and "whitelist" not in lack.setting


MONITORS: dict[str, tuple[Handler, str]] = {
    "hangs": (hostile.hang, "timed out"),
    "drips": (hostile.drip_body, "timed out"),
    "closes": (saying(b""), "connection closed without a response"),
    "is not HTTP": (saying(b"garbage\r\n\r\n"), "the response is not HTTP"),
    "is a web page": (http(PAGE), "not AdminServer: it returned a web page"),
    "says 404": (http(PAGE, "404 Not Found"), "HTTP 404"),
    "says 500": (http(PAGE, "500 Server Error"), "HTTP 500"),
    "redirects": (http(b"", "302 Found", "Location: http://127.0.0.1:1/elsewhere\r\n"), "HTTP 302"),
    "sends a body for ever": (hostile.ENDLESS_BODY, "exceeds"),
    "sends chunks for ever": (hostile.ENDLESS_CHUNKS, "exceeds"),
    "sends headers for ever": (hostile.ENDLESS_HEADERS, "AdminServer on port"),
    "sends one header for ever": (hostile.ENDLESS_HEADER, "not HTTP"),
    "sends huge JSON": (http(hostile.HUGE), "exceeds"),
    "nests deeply": (http(hostile.DEEP), "not AdminServer"),
    "is a packed bomb": (http(hostile.BOMB, more="Content-Encoding: gzip\r\n"), "it returned compressed data"),
    "is a bomb that does not say so": (http(hostile.BOMB), "not AdminServer"),
    "is a list": (http(b"[1, 2]"), "not AdminServer"),
    "breaks off": (saying(b"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{"), "truncated response"),
    "sets cookies": (hostile.ENDLESS_COOKIES, ""),
}


@pytest.mark.parametrize("kind", MONITORS)
async def test_an_adminserver_that(kind: str) -> None:
    """The same for monitor and for last_snapshot; what it says of the second one is what people read."""
    handler, reason = MONITORS[kind]
    deadline = SHORT if "in time" in reason else QUERY_TIMEOUT_SECONDS
    found = await inspect(words(mntr=REFUSED), commands(monitor=handler, last_snapshot=handler), deadline)
    assert (found.source, found.watches, found.snapshot_zxid) == ("", None, None)
    if reason:
        assert [lack.source for lack in found.missing_metrics] == ["mntr", "AdminServer"]
        assert reason in found.missing_metrics[1].reason and "admin.enableServer" in found.missing_metrics[1].setting


async def test_nobody_is_followed_elsewhere() -> None:
    asked: list[bytes] = []

    async def elsewhere(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        asked.append(await reader.read(4_096))

    async with serving(elsewhere) as port:
        away = http(b"", "307 Temporary Redirect", f"Location: http://127.0.0.1:{port}/commands/monitor\r\n")
        await inspect(words(mntr=REFUSED), commands(monitor=away, last_snapshot=away))
    assert asked == []


@pytest.mark.parametrize(
    "odd",
    ['"watch_count": []', '"watch_count": {"a": 1}', '"uptime": [[]]', '"server_state": 7', '"server_state": null'],
)
async def test_values_of_a_wrong_kind_are_no_answer(odd: str) -> None:
    answer = b'{"server_state": "leader", "watch_count": 1, ' + odd.encode() + b"}"
    found = await inspect(words(mntr=REFUSED), commands(monitor=http(answer), last_snapshot=SNAPSHOT))
    assert (found.source, found.watches) == ("", None)


@pytest.mark.parametrize(
    "answer",
    [
        b'{"zxid": 7, "timestamp": 1}',
        b'{"zxid": "zz", "timestamp": 1}',
        b'{"zxid": "-5", "timestamp": 1}',
        b'{"zxid": "1", "timestamp": 1e300}',
        b'{"zxid": "1", "timestamp": 9000000000000000000}',
        b'{"error": "no such command"}',
    ],
)
async def test_a_snapshot_that_cannot_be(answer: bytes) -> None:
    found = await inspect(words(mntr=MNTR), commands(last_snapshot=http(answer)))
    assert found.source == "mntr" and found.snapshot_zxid is None
    assert [lack.source for lack in found.missing_metrics] == ["AdminServer"]


@given(
    st.dictionaries(
        st.sampled_from(
            [
                "watch_count",
                "uptime",
                "leader_uptime",
                "cnt_election_time",
                "sum_election_time",
                "cnt_readlatency",
                "sum_readlatency",
                "cnt_updatelatency",
                "sum_updatelatency",
            ]
        ),
        st.integers() | st.floats() | st.text(max_size=20) | st.none(),
    )
)
def test_numbers_that_cannot_be_are_left_out(told: dict[str, object]) -> None:
    found = mntr.build_report("1", NOW, "mntr", {"server_state": "leader", **told})
    assert found.watches is None or 0 <= found.watches < 2**63
    for moment in (found.serving_since, found.leading_since):
        assert moment is None or 0 <= moment <= NOW
    msgspec.json.decode(msgspec.json.encode(found))


async def test_one_that_hangs_costs_the_others_no_time() -> None:
    told: dict[str, float] = {}
    async with serving(words(mntr=MNTR)) as good, serving(hostile.hang) as bad:
        members = {Member(str(n), "127.0.0.1", bad if n == 2 else good): "follower" for n in range(1, 6)}
        metrics_reader = MetricsReader(lambda: members, lambda: NOW, timeout_seconds=2 * SHORT)
        begun = time.monotonic()
        await metrics_reader.poll(lambda details: told.update({details.server: time.monotonic() - begun}))
        await metrics_reader.close()
    assert told.keys() == {"1", "2", "3", "4", "5"}
    assert max(took for server, took in told.items() if server != "2") < 1.5 * SHORT
    assert told["2"] > 1.9 * SHORT


async def test_what_is_refused_is_not_asked_again_for_a_while() -> None:
    asked, now = 0, 100.0

    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal asked
        asked += 1
        writer.write(REFUSED)

    async with serving(words(mntr=refuse)) as port:
        member, there = Member("1", "127.0.0.1", port), True
        metrics_reader = MetricsReader(lambda: {member: "leader"} if there else {}, lambda: NOW, monotonic=lambda: now)
        found: list[ServerMetricsReport] = []
        for _ in range(3):
            await metrics_reader.poll(found.append)
        assert (
            asked == 1
            and len({details.missing_metrics for details in found}) == 1
            and found[2].missing_metrics[0].setting
        )
        now += REJECTED_RETRY_SECONDS + 1
        await metrics_reader.poll(found.append)
        assert asked == 2
        there = False
        await metrics_reader.poll(found.append)
        there = True
        await metrics_reader.poll(found.append)
        assert asked == 3, "it may have been started with another configuration"
        await metrics_reader.close()


async def test_moments_are_reckoned_from_when_the_answer_came_not_from_when_it_was_asked_for() -> None:
    now = NOW

    async def late(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal now
        now += 1_000
        writer.write(MNTR)

    async with serving(words(mntr=late)) as port:
        member = Member("1", "127.0.0.1", port)
        metrics_reader = MetricsReader(lambda: {member: "leader"}, lambda: now)
        found = await metrics_reader.fetch_report(member)
        await metrics_reader.close()
    assert found is not None and found.leading_since == NOW + 500 - 59_000, "halfway, for it lies in between"


async def test_those_that_do_not_serve_are_not_asked() -> None:
    async def never(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        raise AssertionError

    async with serving(never) as port:
        metrics_reader = MetricsReader(lambda: {Member("1", "127.0.0.1", port): "looking"}, lambda: NOW)
        found: list[ServerMetricsReport] = []
        await metrics_reader.poll(found.append)
        assert found == []
        await metrics_reader.close()
