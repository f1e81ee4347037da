"""Pipelined loops with kazoo, as baselines for commands that read a subtree."""

from __future__ import annotations

from collections.abc import Sequence

from kazoo.client import KazooClient

WINDOW = 1_000


def read_znodes(client: KazooClient, paths: Sequence[str], *, acls: bool = False) -> None:
    requests = [client.get_async, client.get_acls_async] if acls else [client.get_async]
    for start in range(0, len(paths), WINDOW):
        for result in [send(path) for path in paths[start : start + WINDOW] for send in requests]:
            result.get()
