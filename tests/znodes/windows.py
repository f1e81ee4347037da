"""Windows of the topic ``children`` in all orders. The page in a file makes them itself, and must make the same:
static/test/lib/recording_file.test.ts compares them.

``python -m tests.znodes.windows > static/test/lib/windows.json`` writes them."""

from __future__ import annotations

import sys
from typing import Any

import msgspec

from zkbridge.applications.detector import ApplicationDetector
from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.tree import Tree
from zkbridge.model.znode import Znode
from zkbridge.protocol.topics import format_topic, parse_topic
from zkbridge.znodes.children_topic import ORDERS, ChildrenTopic, Window

NAMES = ("b", "a", "Z", "é", "n-0000000010", "m-0000000009", "lock--000000002", "at-1700000000000", "n_0000000010", "_")


def made() -> dict[str, Any]:
    """``whole``: the value for the file. ``windows``: values by topic."""
    tree = Tree()
    znodes = {f"/app/{name}": Znode(1 << 33 | at % 4, data_length=at % 3) for at, name in enumerate(NAMES)}
    tree.kinds = 1 << 33 | 3
    tree.apply({"/": Znode(), "/app": Znode(num_children=len(NAMES)), **znodes})
    topic = ChildrenTopic(tree, ChangeLog(), ApplicationDetector(tree), lambda session: "")
    whole = msgspec.to_builtins(topic.build_value(Window("/app", 0, 0, "name", ""), NAMES, len(NAMES)))
    del whole["order"]
    asked: list[dict[str, str | int]] = [{"order": order} for order in ORDERS]
    asked += [{"order": "newest", "offset": 2, "limit": 3}, {"filter": "n", "limit": 2}, {"filter": "no such"}]
    keys = [format_topic("children", path="/app", **one) for one in asked]
    return {"whole": whole, "windows": {key: msgspec.to_builtins(topic.value(parse_topic(key))) for key in keys}}


if __name__ == "__main__":
    sys.stdout.write(msgspec.json.format(msgspec.json.encode(made())).decode() + "\n")
