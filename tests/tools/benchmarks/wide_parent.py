"""Measure how long the bridge takes to build and update one page of the child list of a znode with 100,000 children.

Browsers receive such a page by subscribing to the ``children`` topic. A "frame" is one message with the page or with an
update to it. All durations are CPU time, so other load on the machine has little effect.
"""

from __future__ import annotations

import time

from tests.support.trees import generate_wide_parent
from tests.tools.benchmarks.metrics import Metric, percentile
from tests.tools.benchmarks.runner import Rounds
from zkbridge.bridge import Features
from zkbridge.mirror.change_log import ChangeEntry, ChangeKind, ChangeLog
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode, name_of, pack
from zkbridge.runtime.context import Context
from zkbridge.runtime.subscriptions import FRAME_INTERVAL_MS, HubSubscriptions, TopicCache
from zkbridge.znodes.children_topic import ORDERS

CHILD_COUNT = 100_000
REPETITIONS = 300
# Updates are measured only for these sort orders, because in these orders every change affects the subscribed page.
UPDATED_ORDERS = ("name", "newest")

# The number of changes that one frame covers at 1,000 changes per second.
CHANGES_PER_FRAME = 40

START_MS = 1_795_440_000_000.0


class BridgeHarness:
    """The bridge's tree, change log and features, with one subscription to a page in the middle of the child list."""

    def __init__(self, order: str) -> None:
        self.tree = Tree()
        self.log = ChangeLog()
        self.now = START_MS
        children = {
            name_of(path): pack(Znode(czxid=zxid, data_length=100, data=data))
            for zxid, (path, data) in enumerate(generate_wide_parent(CHILD_COUNT))
            if zxid
        }
        root_children = {"wide": pack(Znode(num_children=CHILD_COUNT))}
        context = Context("bench", self.now, self.tree, self.log)
        self.inputs = context.inputs
        self.topics = context.topics
        Features(context)
        self.tree.adopt(
            FreshTree(pack(Znode(num_children=1)), {"/": root_children, "/wide": children}, set()), 1, CHILD_COUNT
        )
        self.inputs.session.send(SessionStatus("live", self.now, 1, CHILD_COUNT), self.now)
        self.zxid = CHILD_COUNT
        self.subscriptions = HubSubscriptions(TopicCache(self.topics))
        self.subscriptions.subscribe(f"children?path=%2Fwide&offset={CHILD_COUNT // 2 - 100}&order={order}")

    def measure_frames_ms(self) -> float:
        """Return the milliseconds it takes to build the frames that are due."""
        start = time.process_time()
        frames, _ = self.subscriptions.step(self.now, 1)
        assert frames, "the change did not affect the subscribed page"
        return (time.process_time() - start) * 1000

    def apply_changes(self, count: int, number: int) -> float:
        """Apply ``count`` changes, and return the milliseconds it takes to process them and build the next frame.

        The changes are a mix of creates, writes and deletes. ``number`` is the index of this batch of changes.
        """
        self.now += FRAME_INTERVAL_MS
        entries = []
        for n in range(number * count, number * count + count):
            self.zxid += 1
            kinds: tuple[ChangeKind, ...] = ("created", "data", "deleted")
            kind = kinds[n % 3]
            child_number = 50_000 + n % 90
            path = f"/wide/n{child_number:06}" if kind == "data" else f"/wide/n050050-{n // 3}"
            czxid = child_number if kind == "data" else self.zxid
            state = None if kind == "deleted" else Znode(czxid=czxid, mzxid=self.zxid, data_length=n)
            self.tree.apply({path: state}, self.zxid)
            entries.append(ChangeEntry(kind, path, self.now, self.zxid))
        changes = [self.log.append(entry) for entry in entries]
        start = time.process_time()
        self.inputs.changes.send(changes, self.now)
        self.inputs.tick.send(self.now)
        return (time.process_time() - start) * 1000 + self.measure_frames_ms()


def measure_round() -> list[Metric]:
    metrics = []
    for order in ORDERS:
        harness = BridgeHarness(order)
        open_ms = harness.measure_frames_ms()
        metrics.append(Metric(f"{CHILD_COUNT:,} children by {order}, opening a window", open_ms, "ms"))
        if order not in UPDATED_ORDERS:
            continue
        single = [harness.apply_changes(1, number) for number in range(REPETITIONS)]
        burst = [harness.apply_changes(CHANGES_PER_FRAME, REPETITIONS + number) for number in range(REPETITIONS)]
        metrics += [
            Metric(
                f"  by {order}, a frame after one change, p99",
                percentile(single, 0.99),
                "ms",
                open_ms,
                "opening",
                max_ratio=0.3,
            ),
            Metric(f"  by {order}, a frame at 1,000 changes/s, p50", percentile(burst, 0.5), "ms"),
            Metric(
                f"  by {order}, a frame at 1,000 changes/s, p99",
                percentile(burst, 0.99),
                "ms",
                open_ms,
                "opening",
                max_ratio=0.6,
            ),
        ]
    return metrics


def run_rounds() -> Rounds:
    while True:
        yield measure_round()
