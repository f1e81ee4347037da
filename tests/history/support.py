"""Helpers for history tests that open a `ChangeStore` and build rows for it."""

from __future__ import annotations

from pathlib import Path

from zkbridge.history.change_store import ChangeStore
from zkbridge.history.messages import (
    Row,
)
from zkbridge.model.znode import name_of, parent_of

NOW = 1_800_000_000_000


def row(zxid: int, kind: str, path: str, data: bytes | None = None, number: int = 0, **fields: object) -> Row:
    return Row(zxid, number, NOW + zxid, kind, parent_of(path), name_of(path), data=data, **fields)  # type: ignore[arg-type]


def open_store(directory: Path, budget_bytes: int = 700_000_000) -> ChangeStore:
    store = ChangeStore(directory, budget_bytes, 30, lambda: NOW / 1000)
    store.open()
    return store
