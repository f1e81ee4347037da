"""Detect the znodes that became unreadable while the bridge was not running, and report them as a revocation."""

from __future__ import annotations

from collections.abc import Mapping

from zkbridge.model.observations import SessionStatus
from zkbridge.model.visibility import Revocation
from zkbridge.protocol.abbreviation import abbreviate_path
from zkbridge.protocol.base import Ms, Path
from zkbridge.runtime.context import Context
from zkbridge.runtime.signals import Phase
from zkbridge.storage.records import Collection, Record, RecordStore


class UnreadableZnodes:
    """Save the paths of the unreadable znodes with the other records, and compare them with the next run's tree.

    Create this after all other collections have been registered, so that it is restored last. Servers do not reveal
    when an unreadable znode was created, so one that is new counts as a revocation too.
    """

    def __init__(self, context: Context, records: RecordStore) -> None:
        self._context = context
        self._records = records
        self._has_read_tree = False
        # The unreadable znodes of the previous run, until they have been compared with the tree.
        self._previous: set[Path] | None = None
        # If the database is unusable at startup, the restored records have missed these revocations.
        self._missed: set[Path] = set()
        records.register(Collection("unreadable", bool, self._list_records, self._restore, self._list_paths))
        context.inputs.session.connect(self._on_session, Phase.LATE)
        context.inputs.revocation.connect(self._on_revocation)

    def _list_paths(self) -> set[Path]:
        return set(self._context.tree.unreadable if self._previous is None else self._previous)

    def _list_records(self) -> dict[str, Record[bool]]:
        return {abbreviate_path(path): Record(None, True) for path in self._list_paths()}

    def _restore(self, previous: Mapping[Path, bool], stopped_at: Ms) -> None:
        self._previous = set(previous)
        self._compare(self._records.clock())

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        if status.state == "servers-only":  # The mirror has dropped the tree, so it cannot notice a revocation either.
            self._has_read_tree = False
            self._previous = self._previous or set()
        self._has_read_tree |= status.is_serving
        self._compare(now_ms)

    def _on_revocation(self, revocation: Revocation, now_ms: Ms) -> None:
        if self._records.is_enabled and not self._records.is_restored:
            self._missed.update(revocation.protected)
        self._records.save_everything_soon()

    def _compare(self, now_ms: Ms) -> None:
        if self._previous is None or not self._has_read_tree:
            return
        new = {path for path in self._context.tree.unreadable if abbreviate_path(path) not in self._previous}
        self._previous = None
        if protected := new | self._missed:
            self._context.inputs.revocation.send_robust(Revocation(protected), now_ms)
