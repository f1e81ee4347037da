"""Silence (mute) health findings for a limited time.

A silence stays in effect until it expires, even if the finding is resolved and then recurs.
"""

from __future__ import annotations

from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.health import Severity, Silence, SilenceFinding
from zkbridge.storage.records import Collection, Record, RecordStore

MAX_SILENCES = 1_000


class Silences:
    """The active silences, which persist across restarts.

    Attributes:
        active: Maps each finding ID to its silence.
    """

    def __init__(self) -> None:
        self.active: dict[str, Silence] = {}

    def persist(self, records: RecordStore) -> None:
        records.register(Collection("silences", Silence, self._list_records, self._restore, self.active.copy))

    def add(self, request: SilenceFinding, severity: Severity, now_ms: Ms) -> Silence:
        """Add or replace a silence. Raise `CommandError` if there are too many."""
        if request.finding not in self.active and len(self.active) >= MAX_SILENCES:
            raise CommandError("too-many", f"There are already {MAX_SILENCES:,} silences.", "Remove some of them.")
        silence = Silence(request.reason, request.actor, now_ms + request.duration_seconds * 1000, severity)
        self.active[request.finding] = silence
        return silence

    def remove(self, finding_id: str) -> None:
        self.active.pop(finding_id, None)

    def expire(self, now_ms: Ms) -> None:
        for finding_id in [key for key, silence in self.active.items() if silence.expires_at <= now_ms]:
            del self.active[finding_id]

    def _list_records(self) -> dict[str, Record[Silence]]:
        # Use the expiry time as the record's timestamp, so that the retention limit never deletes an active silence.
        return {finding_id: Record(silence.expires_at, silence) for finding_id, silence in self.active.items()}

    def _restore(self, silences: dict[str, Silence], observed_until_ms: Ms) -> None:
        for finding_id, silence in silences.items():
            self.active.setdefault(finding_id, silence)
