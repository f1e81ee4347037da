"""What was recorded, put together as a page does it, beside what a page got."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient
from zkbridge.history.frame_recorder import LAB_METRIC_FIELDS
from zkbridge.protocol.patch import apply_patch

Value = dict[str, Any]

LATE = 2_000
"""ms from a value to the page that shows it, at the most."""


def stretches(person: SignedInUser, since: float) -> Iterator[Value]:
    """From the one that has this moment until now."""
    while True:
        found = person.get(f"/api/recording?at={since}")
        yield found
        if not found["complete"]:
            return
        assert found["end"] > since
        since = found["end"]


def moments(person: SignedInUser, since: float) -> Iterator[tuple[float, str, Value]]:
    """Each recorded value of each topic, with its moment."""
    for stretch in stretches(person, since):
        values: dict[str, Value] = {}
        for frame in stretch["frames"]:
            topic = frame["topic"]
            values[topic] = frame["data"] if "data" in frame else apply_patch(values[topic], frame["patch"])
            yield frame["at"], topic, values[topic]


def shown(page: LiveClient) -> Iterator[tuple[float, str, Value]]:
    """Each value that a page got, with the moment when it came."""
    values: dict[str, Value] = {}
    offset = time.time() - time.monotonic()
    for frame, arrived in zip(page.frames, page.arrival_times, strict=False):
        if frame["type"] in ("snapshot", "delta"):
            topic = frame["topic"]
            values[topic] = frame["data"] if frame["type"] == "snapshot" else apply_patch(values[topic], frame["patch"])
            yield (arrived + offset) * 1000, topic, values[topic]


def without_measurements(value: Any) -> Any:
    """Measurements are recorded less often."""
    if not isinstance(value, dict):
        return value
    return {field: without_measurements(one) for field, one in value.items() if field not in LAB_METRIC_FIELDS}


def compare(page: LiveClient, person: SignedInUser, since: float) -> int:
    """Each value that a page got since then is recorded, in the same order and at its moment. How many there were."""
    person.get(f"/api/recording?at={time.time() * 1000}")  # what is newest is written for this
    recorded: dict[str, list[tuple[float, Value]]] = {topic: [] for topic in page.topics}
    for at, topic, value in moments(person, since):
        value = without_measurements(value)
        if topic in recorded and not (recorded[topic] and recorded[topic][-1][1] == value):
            recorded[topic].append((at, value))
    count = 0
    for arrived, topic, value in shown(page):
        wanted, left = without_measurements(value), recorded[topic]
        ends = [*(at for at, _ in left[1:]), arrived]
        fitting = (
            number
            for number, ((at, one), end) in enumerate(zip(left, ends, strict=True))
            if one == wanted and at - 1 <= arrived <= end + LATE * TIMEOUT_SCALE
        )
        place = next(fitting, None)
        assert place is not None, f"{topic} at {arrived:.0f}: {wanted}; recorded since: {left[:3]}"
        del left[:place]
        count += 1
    return count
