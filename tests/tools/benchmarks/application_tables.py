"""Benchmark queries on the partition table of a Kafka cluster with 50,000 partitions.

The benchmark measures how long each query takes and how long it blocks the bridge's event loop. All durations are CPU
time, so other load on the machine has little effect.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable

from tests.applications.cases import to_json
from tests.applications.tables import TableReader
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.bridge import Features
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.protocol.application_tables import ApplicationTable
from zkbridge.runtime.context import Context

PARTITION_COUNT = 50_000
BROKER_COUNT = 12
CONCURRENT_REQUESTS = 20
TOPICS_PATH = "/kafka/brokers/topics"


def generate_kafka(topic_count: int) -> dict[str, Znode]:
    def make_znode(owner: int = 0, **document: object) -> Znode:
        data = to_json(**document)
        return Znode(owner=owner, data=data, data_length=len(data))

    znodes = dict.fromkeys(("/", "/kafka", "/kafka/brokers", "/kafka/brokers/ids", TOPICS_PATH), Znode())
    znodes["/kafka/controller"] = make_znode(1, brokerid=1)
    for broker in range(1, BROKER_COUNT + 1):
        znodes[f"/kafka/brokers/ids/{broker}"] = make_znode(broker, host=f"kafka-{broker}", port=9092)
    for topic in range(topic_count):
        path = f"{TOPICS_PATH}/events-{topic}"
        assignment = {
            str(number): [(topic + number + position) % BROKER_COUNT + 1 for position in range(3)]
            for number in range(PARTITION_COUNT // topic_count)
        }
        znodes[path] = make_znode(version=3, partitions=assignment)
        znodes[f"{path}/partitions"] = Znode()
        for number, replicas in assignment.items():
            isr = [broker for broker in replicas if broker != BROKER_COUNT]
            znodes[f"{path}/partitions/{number}"] = Znode()
            znodes[f"{path}/partitions/{number}/state"] = make_znode(leader=isr[0], isr=isr, leader_epoch=7, version=1)
    return znodes


async def measure_ms(request: Awaitable[object]) -> tuple[float, float]:
    """Await ``request``, and return the total CPU time and the CPU time of the longest event loop stall."""
    task = asyncio.ensure_future(request)
    started_at = time.thread_time()
    previous_at = started_at
    longest_seconds = 0.0
    while not task.done():
        await asyncio.sleep(0.001)
        longest_seconds = max(longest_seconds, time.thread_time() - previous_at)
        previous_at = time.thread_time()
    await task
    return (previous_at - started_at) * 1000, longest_seconds * 1000


async def measure_queries(topic_count: int) -> list[Metric]:
    context = Context("bench", 0.0)
    context.tree.apply(generate_kafka(topic_count))
    applications = Features(context).applications
    context.inputs.session.send(SessionStatus("live", 0.0, 1), 0.0)
    while (group := applications.detector.get("/kafka")) is None or group.incomplete:
        applications.detector.refresh(0.0)
    reader = TableReader(context, applications)

    async def read(**options: object) -> ApplicationTable:
        while (page := await reader.read("/kafka", **options)).progress is not None:
            pass
        return page

    first_ms, stall_ms = await measure_ms(read())
    assert (await read()).matching == PARTITION_COUNT
    metrics = [Metric(f"{PARTITION_COUNT:,} partitions in {topic_count:,} topics, first page", first_ms, "ms")]

    async def measure(label: str, request: Awaitable[object]) -> None:
        nonlocal stall_ms
        cpu_ms, request_stall_ms = await measure_ms(request)
        stall_ms = max(stall_ms, request_stall_ms)
        metrics.append(Metric(f"  in {topic_count:,} topics, {label}", cpu_ms, "ms"))

    await measure("another page", read(offset=25_000))
    await measure("sorting", read(sort="-topic"))
    await measure("filtering", read(filter="events leader:3"))
    context.tree.apply({f"{TOPICS_PATH}/events-0/partitions/0/state": Znode(data=to_json(leader=-1, isr=[]))})
    await measure("after a change", read())
    requests = (read(filter=f"isr:{number}", sort="isr") for number in range(CONCURRENT_REQUESTS))
    await measure(f"{CONCURRENT_REQUESTS} queries at once", asyncio.gather(*requests))
    return [*metrics, Metric(f"  in {topic_count:,} topics, longest stall of the event loop", stall_ms, "ms")]


def run_rounds() -> Rounds:
    while True:
        yield [metric for count in (1_000, 1, PARTITION_COUNT) for metric in asyncio.run(measure_queries(count))]
