"""How long a window on 100,000 children takes: to open, and after each change, from the mirror's word to the frame.

Times are of the processor, so that what else the machine does hardly matters.
"""

from __future__ import annotations

import time

from tests.benchmarks.figures import Figure, percentile
from tests.benchmarks.forest import wide
from tests.benchmarks.running import Rounds, main
from zkbridge.bridge import Features
from zkbridge.mirror.change_log import ChangeEntry, ChangeKind, ChangeLog
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode, name_of, pack
from zkbridge.runtime.context import Context
from zkbridge.runtime.subscriptions import INTERVAL, HubSubscriptions, Values
from zkbridge.znodes.children_topic import ORDERS

CHILDREN = 100_000
ROUNDS = 300
FOLLOWED = ("name", "newest")
"""Orders in which the window sees every change that is made here."""

AT_ONCE = 40
"""Changes within one frame's time, at 1,000 a second."""

START = 1_795_440_000_000.0


class Board:
    """Tree, log, cluster state and one hub's subscriptions, as the bridge wires them."""

    def __init__(self, order: str) -> None:
        self.tree, self.log, self.now = Tree(), ChangeLog(), START
        children = {
            name_of(path): pack(Znode(czxid=zxid, data_length=100, data=data))
            for zxid, (path, data) in enumerate(wide(CHILDREN))
            if zxid
        }
        top = {"wide": pack(Znode(num_children=CHILDREN))}
        context = Context("bench", self.now, self.tree, self.log)
        self.inputs = context.inputs
        self.topics = context.topics
        Features(context)
        self.tree.adopt(FreshTree(pack(Znode(num_children=1)), {"/": top, "/wide": children}, set()), 1, CHILDREN)
        self.inputs.session.send(SessionStatus("live", self.now, 1, CHILDREN), self.now)
        self.zxid = CHILDREN
        self.subscriptions = HubSubscriptions(Values(self.topics))
        self.subscriptions.subscribe(f"children?path=%2Fwide&offset={CHILDREN // 2 - 100}&order={order}")

    def frames(self) -> float:
        """ms that making the frames due now takes."""
        began = time.process_time()
        frames, _ = self.subscriptions.step(self.now, 1)
        assert frames, "every change is seen in the window"
        return (time.process_time() - began) * 1000

    def change(self, count: int, number: int) -> float:
        """Create, write and delete ``count`` children; ms from there to the frame."""
        self.now += INTERVAL
        entries = []
        for n in range(number * count, number * count + count):
            self.zxid += 1
            kinds: tuple[ChangeKind, ...] = ("created", "data", "deleted")
            kind, which = kinds[n % 3], 50_000 + n % 90
            path = f"/wide/n{which:06}" if kind == "data" else f"/wide/n050050-{n // 3}"
            born = which if kind == "data" else self.zxid
            state = None if kind == "deleted" else Znode(czxid=born, mzxid=self.zxid, data_length=n)
            self.tree.apply({path: state}, self.zxid)
            entries.append(ChangeEntry(kind, path, self.now, self.zxid))
        changes = [self.log.append(entry) for entry in entries]
        began = time.process_time()
        self.inputs.changes.send(changes, self.now)
        self.inputs.tick.send(self.now)
        return (time.process_time() - began) * 1000 + self.frames()


def figures() -> list[Figure]:
    found = []
    for order in ORDERS:
        board = Board(order)
        found.append(Figure(f"{CHILDREN:,} children by {order}, opening a window", board.frames(), "ms", 200.0))
        if order not in FOLLOWED:
            continue
        single = [board.change(1, number) for number in range(ROUNDS)]
        burst = [board.change(AT_ONCE, ROUNDS + number) for number in range(ROUNDS)]
        found += [
            Figure(f"  by {order}, a frame after one change, p99", percentile(single, 0.99), "ms", 5.0),
            Figure(f"  by {order}, a frame at 1,000 changes a second, p50", percentile(burst, 0.5), "ms"),
            Figure(f"  by {order}, a frame at 1,000 changes a second, p99", percentile(burst, 0.99), "ms", 20.0),
        ]
    return found


def rounds() -> Rounds:
    while True:
        yield figures()


if __name__ == "__main__":
    main({"wide parents in the bridge": rounds})
