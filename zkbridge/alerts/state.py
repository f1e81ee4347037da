"""The lifecycle of one alert: inactive, pending, firing.

The states and the ``for`` duration follow Prometheus alerting rules. In addition, a firing alert resolves only after
its clear condition has held for some time, so that a value near the threshold does not flap.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from zkbridge.protocol.base import Ms, Sources

# A longer gap between evaluations means that the process was suspended or the clock jumped.
MAX_EVALUATION_GAP_MS = 5_000.0


class Evaluation(msgspec.Struct, frozen=True):
    """The result of evaluating a rule once for one subject.

    Between the alert threshold and the clear threshold, both flags are False. Without data, both are None.
    """

    is_breached: bool | None = None
    is_cleared: bool | None = None
    value: float | None = None
    # Describes the breach in one sentence.
    message: str = ""
    is_subject_gone: bool = False
    # When the condition began. If it is None, the time of the first breached evaluation is used.
    since_ms: Ms | None = None
    # The znodes that the message is derived from. It is left empty if the subject is itself a path.
    sources: Sources = Sources()
    # A user has silenced the subject, so its alert ends without a notification.
    is_silenced: bool = False
    # There is no data although Zooscope is connected, so the input may be gone for good.
    is_input_missing: bool = False

    @property
    def has_data(self) -> bool:
        return self.is_breached is not None


NO_DATA = Evaluation()
INPUT_MISSING = Evaluation(is_input_missing=True)
SUBJECT_GONE = Evaluation(is_breached=False, is_cleared=True, is_subject_gone=True)
SILENCED = Evaluation(is_breached=False, is_cleared=True, is_silenced=True)

# The latency evaluation of a server without recent or outstanding requests. An idle server is not slow.
IDLE = Evaluation(is_breached=False, is_cleared=True)

AlertStatus = Literal["inactive", "pending", "firing"]


class AlertState:
    """Track one alert across evaluations.

    Args:
        for_ms: How long the rule must stay breached before the alert fires.
        clear_for_ms: How long it must stay cleared before the alert resolves.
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
        # Whether the timed condition already held at the last evaluation. Only then does the elapsed time count.
        self._is_timing = False

    def restore(self, active_since_ms: Ms, fired_at_ms: Ms) -> None:
        """Restore an alert that was firing before the bridge restarted."""
        self.status = "firing"
        self.active_since_ms = active_since_ms
        self.fired_at_ms = fired_at_ms
        self._reset_timer()

    def update(self, evaluation: Evaluation, now_ms: Ms) -> Literal["", "firing", "resolved"]:
        """Apply one evaluation, and return the resulting transition, or ''.

        Missing data pauses the timer. It never fires or resolves an alert.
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
