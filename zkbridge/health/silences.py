"""Silence problems for a limited time.

A silence stays in effect until it expires, even if the problem is resolved and then recurs.
"""

from __future__ import annotations

from msgspec.structs import replace

from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.problems import SEVERITIES, Problem, Severity, Silence, SilenceProblem
from zkbridge.storage.records import Collection, Record, RecordStore

MAX_SILENCES = 1_000


class Silences:
    """The active silences, which persist across restarts.

    Attributes:
        active: Maps each problem ID to its silence.
    """

    def __init__(self) -> None:
        self.active: dict[str, Silence] = {}

    def persist(self, records: RecordStore) -> None:
        records.register(Collection("silences", Silence, self._list_records, self._restore, self.active.copy))

    def add(self, request: SilenceProblem, severity: Severity, now_ms: Ms) -> Silence:
        """Add or replace a silence. Raise `CommandError` if there are too many."""
        if request.problem not in self.active and len(self.active) >= MAX_SILENCES:
            raise CommandError("too-many", f"There are already {MAX_SILENCES:,} silences.", "Remove some of them.")
        silence = Silence(request.reason, request.actor, now_ms + request.duration_seconds * 1000, severity)
        self.active[request.problem] = silence
        return silence

    def remove(self, problem_id: str) -> None:
        self.active.pop(problem_id, None)

    def apply(self, problem: Problem) -> Problem:
        """Return ``problem`` with its silence, unless it has become more severe since it was silenced."""
        silence = self.active.get(problem.id)
        if silence is None or SEVERITIES.index(problem.severity) > SEVERITIES.index(silence.severity):
            return problem
        return replace(problem, silence=silence)

    def expire(self, now_ms: Ms) -> None:
        for problem_id in [key for key, silence in self.active.items() if silence.expires_at <= now_ms]:
            del self.active[problem_id]

    def _list_records(self) -> dict[str, Record[Silence]]:
        # Use the expiry time as the record's timestamp, so that the retention limit never deletes an active silence.
        return {problem_id: Record(silence.expires_at, silence) for problem_id, silence in self.active.items()}

    def _restore(self, silences: dict[str, Silence], observed_until_ms: Ms) -> None:
        for problem_id, silence in silences.items():
            self.active.setdefault(problem_id, silence)
