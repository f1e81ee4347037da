"""Discard what the features remember about znodes that have become unreadable.

State that is computed from the current tree needs no care, because the mirror prunes the tree and every topic is then
recomputed. Anything that can outlive its znodes, such as an event or a client's name, must be kept in a mapping that
`DerivedState.track` knows.
"""

from __future__ import annotations

from collections.abc import Callable, MutableMapping
from typing import Any, NamedTuple, TypeVar

from zkbridge.model.visibility import Revocation
from zkbridge.protocol.base import Ms, Path

Key = TypeVar("Key")
Value = TypeVar("Value")


class _Tracked(NamedTuple):
    records: MutableMapping[Any, Any]
    get_subtree: Callable[[Any, Any], Path]
    on_discard: Callable[[Ms], object] | None


class DerivedState:
    """The one place that filters the features' records by path.

    Attributes:
        revoked_at: When Zooscope last lost read access to a znode, or 0.
    """

    def __init__(self) -> None:
        self.revoked_at: Ms = 0
        self._tracked: list[_Tracked] = []
        self._callbacks: list[Callable[[Ms], object]] = []

    def track(
        self,
        records: MutableMapping[Key, Value],
        get_subtree: Callable[[Key, Value], Path],
        on_discard: Callable[[Ms], object] | None = None,
    ) -> None:
        """Delete each record when a znode in or above its subtree becomes unreadable.

        Args:
            records: The owner must modify this mapping in place. Declare the attribute that holds it as ``Final``.
            get_subtree: Returns the subtree that a record is derived from, or '' if it says nothing about znodes. If in
                doubt, return '/'. That is also the subtree of a client's name, which can come from any application.
            on_discard: Called if records were deleted, after the applications have been detected again.
        """
        self._tracked.append(_Tracked(records, get_subtree, on_discard))

    def discard(self, revocation: Revocation, now_ms: Ms) -> None:
        self.revoked_at = now_ms
        for records, get_subtree, on_discard in self._tracked:
            affected = [key for key, value in records.items() if revocation.affects(get_subtree(key, value))]
            for key in affected:
                del records[key]
            if affected and on_discard is not None:
                self._callbacks.append(on_discard)

    def notify_owners(self, revocation: Revocation, now_ms: Ms) -> None:
        while self._callbacks:
            self._callbacks.pop(0)(now_ms)
