"""Assertions for the latencies that the documentation promises.

On a busy machine, set ``ZOOSCOPE_TIMEOUT_SCALE`` to multiply every latency target by a factor. The test summary still
flags each measurement that exceeded its original target.
"""

from __future__ import annotations

import os
from typing import NamedTuple

TIMEOUT_SCALE = float(os.environ.get("ZOOSCOPE_TIMEOUT_SCALE", "1"))


class Measurement(NamedTuple):
    description: str
    elapsed_seconds: float
    target_seconds: float

    @property
    def is_met(self) -> bool:
        return self.elapsed_seconds <= self.target_seconds

    def __str__(self) -> str:
        warning = "" if self.is_met else f" - MISSED (ZOOSCOPE_TIMEOUT_SCALE={TIMEOUT_SCALE:g})"
        return f"{self.description}: {self.elapsed_seconds:.3f} s of {self.target_seconds:g} s{warning}"


measurements: list[Measurement] = []


def assert_within(description: str, elapsed_seconds: float, target_seconds: float) -> None:
    """Record a measurement, and fail if it exceeds the scaled target."""
    measurements.append(Measurement(description, elapsed_seconds, target_seconds))
    assert elapsed_seconds <= target_seconds * TIMEOUT_SCALE, str(measurements[-1])
