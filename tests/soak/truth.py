"""Normalize trees for comparison, and create static znodes that make the tree large."""

from __future__ import annotations

import msgspec
from kazoo.client import KazooClient

from tests.benchmarks.trees import create_znodes
from zkbridge.model.znode import Znode

CONFIG = "/zookeeper/config"


def comparable(znodes: dict[str, Znode]) -> dict[str, Znode]:
    """Leave out what differs between servers: each sets the mtime of `CONFIG` when it starts."""
    config = znodes.get(CONFIG)
    return znodes if config is None else znodes | {CONFIG: msgspec.structs.replace(config, mtime=0)}


def create_ballast(client: KazooClient, count: int) -> None:
    """Create ``count`` znodes that nobody changes, with 100 in each directory."""
    tree = [("/ballast", b"")]
    for directory in range(count // 100):
        tree.append((f"/ballast/{directory}", b""))
        paths = [f"/ballast/{directory}/{number}" for number in range(100 * directory, 100 * directory + 100)]
        tree += [(path, path.encode()) for path in paths]
    create_znodes(client, tree)
