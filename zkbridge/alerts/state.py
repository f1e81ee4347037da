"""The lifecycle of one alert: inactive, pending, firing.

The states and the ``for`` duration follow Prometheus alerting rules. In addition, a firing alert resolves only after
its clearing condition has held for some time. This keeps the alert from flapping when a value is near the threshold.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from zkbridge.protocol.base import Ms, Sources

# A longer gap between evaluations means that the process was suspended or the clock jumped.
MAX_EVALUATION_GAP_MS = 5_000.0


class Evaluation(msgspec.Struct, frozen=True):
    """The result of evaluating a rule once for one subject.

    ``is_breached`` and ``is_cleared`` are both False if the value is between the alert threshold and the clearing
    threshold. Both are None if there is no data.
    """

    is_breached: bool | None = None
    is_cleared: bool | None = None
    value: float | None = None
    # Describes the breach in one sentence.
    message: str = ""
    is_subject_gone: bool = False
    # When the breach began. If this is None, the time of the first evaluation that found the breach is used.
    since_ms: Ms | None = None
    # The znodes that the message is derived from. This field is left empty if the subject is itself a znode path.
    sources: Sources = Sources()
    # True if a user has silenced the subject. The alert then ends without a notification.
    is_silenced: bool = False
    # True if there is no data even though Zooscope is connected. Whatever the rule measures may no longer exist.
    is_input_missing: bool = False

    @property
    def has_data(self) -> bool:
        return self.is_breached is not None


NO_DATA = Evaluation()
INPUT_MISSING = Evaluation(is_input_missing=True)
SUBJECT_GONE = Evaluation(is_breached=False, is_cleared=True, is_subject_gone=True)
SILENCED = Evaluation(is_breached=False, is_cleared=True, is_silenced=True)

# The result of a latency rule for a server with no recent or outstanding requests. An idle server is not slow.
IDLE = Evaluation(is_breached=False, is_cleared=True)

AlertStatus = Literal["inactive", "pending", "firing"]


class AlertState:
    """Track one alert across evaluations.

    Args:
        for_ms: How long the rule must stay breached before the alert fires.
        clear_for_ms: How long the clearing condition must hold before the alert resolves.
    """

    def __init__(self, for_ms: Ms, clear_for_ms: Ms) -> None:
        self.for_ms = for_ms
        self.clear_for_ms = clear_for_ms
        self.status: AlertStatus = "inactive"
        self.active_since_ms: Ms = 0
        self.fired_at_ms: Ms = 0
        self.input_missing_ms: Ms = 0
        self._last_evaluation_ms: Ms | None = None
        self._held_ms: Ms = 0
        # Whether the condition being timed held at the previous evaluation. The time between two evaluations counts
        # only if the condition held at both.
        self._is_timing = False

    def restore(self, active_since_ms: Ms, fired_at_ms: Ms) -> None:
        """Restore an alert that was firing before the bridge restarted."""
        self.status = "firing"
        self.active_since_ms = active_since_ms
        self.fired_at_ms = fired_at_ms
        self._reset_timer()

    def update(self, evaluation: Evaluation, now_ms: Ms) -> Literal["", "firing", "resolved"]:
        """Apply one evaluation, and return the resulting transition, or '' if the alert neither fired nor resolved.

        An evaluation without data pauses the timer, and never causes the alert to fire or resolve.
        """
        elapsed_ms = now_ms - self._last_evaluation_ms if self._last_evaluation_ms is not None else 0.0
        self._last_evaluation_ms = now_ms
        if not 0 <= elapsed_ms <= MAX_EVALUATION_GAP_MS:
            elapsed_ms = 0.0
            self._is_timing = False
        self.input_missing_ms = self.input_missing_ms + elapsed_ms if evaluation.is_input_missing else 0
        if not evaluation.has_data:
            self._is_timing = False
            return ""
        if self.status == "firing":
            if not self._advance_timer(evaluation.is_cleared is True, elapsed_ms, self.clear_for_ms):
                return ""
            self.status = "inactive"
            self._reset_timer()
            return "resolved"
        if not evaluation.is_breached:
            self.status = "inactive"
            self._reset_timer()
            return ""
        if self.status == "inactive":
            self.status = "pending"
            self.active_since_ms = evaluation.since_ms or now_ms
        if not self._advance_timer(True, elapsed_ms, self.for_ms):
            return ""
        self.status = "firing"
        self.fired_at_ms = now_ms
        self._reset_timer()
        return "firing"

    def _advance_timer(self, condition_holds: bool, elapsed_ms: Ms, required_ms: Ms) -> bool:
        """Return whether the condition has now held for ``required_ms``."""
        if not condition_holds:
            self._reset_timer()
            return False
        if self._is_timing:
            self._held_ms += elapsed_ms
        self._is_timing = True
        return self._held_ms >= required_ms

    def _reset_timer(self) -> None:
        self._held_ms = 0.0
        self._is_timing = False
