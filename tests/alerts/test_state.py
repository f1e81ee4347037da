"""Test the ``for`` and ``clear_for`` timers of `AlertState`, its hysteresis, and how it handles missing data."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from zkbridge.alerts.state import NO_DATA, AlertState, Evaluation

BREACHED = Evaluation(is_breached=True, is_cleared=False)
BETWEEN = Evaluation(is_breached=False, is_cleared=False)
CLEARED = Evaluation(is_breached=False, is_cleared=True)
EVALUATIONS = {"breached": BREACHED, "middle": BETWEEN, "cleared": CLEARED, "unknown": NO_DATA}


def run_sequence(alert: AlertState, sequence: str, interval_ms: float = 1_000.0) -> list[tuple[str, float]]:
    """Apply one evaluation per letter of ``sequence``, and return each transition with its time.

    The letters are b (breached), m (in the middle, between the two thresholds), c (cleared) and u (unknown).
    """
    by_letter = {name[0]: evaluation for name, evaluation in EVALUATIONS.items()}
    transitions = []
    for step, letter in enumerate(sequence, 1):
        transition = alert.update(by_letter[letter], step * interval_ms)
        if transition:
            transitions.append((transition, step * interval_ms))
    return transitions


def test_fires_and_resolves_after_the_required_durations() -> None:
    alert = AlertState(3_000, 2_000)
    assert run_sequence(alert, "cbbbbbccc") == [("firing", 5_000.0), ("resolved", 9_000.0)]
    assert alert.active_since_ms == 2_000.0


def test_brief_changes_neither_fire_nor_resolve() -> None:
    assert run_sequence(AlertState(3_000, 2_000), "bbcbbcbbmbb") == []
    assert run_sequence(AlertState(1_000, 2_000), "bbbccbccmcbbc")[1:] == []


def test_status_is_unchanged_between_the_thresholds() -> None:
    assert run_sequence(AlertState(1_000, 1_000), "m" * 20) == []
    assert run_sequence(AlertState(1_000, 1_000), "bb" + "m" * 20) == [("firing", 2_000.0)]


def test_missing_data_pauses_the_timer() -> None:
    assert run_sequence(AlertState(3_000, 1_000), "bbuuuuuuuub") == []
    assert run_sequence(AlertState(3_000, 1_000), "bbuuuuuuuubbb") == [("firing", 13_000.0)]
    assert run_sequence(AlertState(1_000, 1_000), "bb" + "u" * 50) == [("firing", 2_000.0)]


def test_zero_durations_transition_immediately() -> None:
    assert run_sequence(AlertState(0, 0), "cbc") == [("firing", 2_000.0), ("resolved", 3_000.0)]


def test_clock_jumps_do_not_fire_the_alert() -> None:
    alert = AlertState(10_000, 10_000)
    assert [alert.update(BREACHED, at) for at in (0, 1_000, 3_600_000, 3_601_000)] == ["", "", "", ""]
    assert [alert.update(BREACHED, at) for at in (5_000, 6_000)] == ["", ""], (
        "setting the clock back must not fire the alert"
    )


STEPS = st.lists(st.tuples(st.sampled_from(sorted(EVALUATIONS)), st.floats(-2_000, 9_000)), max_size=200)


@given(STEPS, st.floats(0, 8_000), st.floats(0, 8_000))
def test_transitions_alternate_and_are_never_early(
    steps: list[tuple[str, float]], for_ms: float, clear_for_ms: float
) -> None:
    alert = AlertState(for_ms, clear_for_ms)
    now = 100_000.0
    transitions = []
    # Maps each condition to an upper bound on how long it has been true, or to None if it is currently false.
    held_ms: dict[str, float | None] = {"breached": None, "cleared": None}
    for name, elapsed_ms in steps:
        now += elapsed_ms
        for condition, previous_ms in held_ms.items():
            if name == condition:
                held_ms[condition] = 0.0 if previous_ms is None else previous_ms + max(0.0, elapsed_ms)
            elif name != "unknown":
                held_ms[condition] = None
            elif previous_ms is not None:
                held_ms[condition] = previous_ms + max(0.0, elapsed_ms)
        transition = alert.update(EVALUATIONS[name], now)
        if not transition:
            continue
        required_condition, required_ms = ("breached", for_ms) if transition == "firing" else ("cleared", clear_for_ms)
        assert name == required_condition, "the condition must hold at the transition"
        assert (held_ms[required_condition] or 0.0) >= required_ms - 1e-6
        transitions.append(transition)
    assert transitions == (["firing", "resolved"] * len(transitions))[: len(transitions)]


@given(STEPS, st.floats(0, 8_000), st.floats(0, 8_000))
def test_lasting_breach_always_fires_and_lasting_recovery_always_resolves(
    steps: list[tuple[str, float]], for_ms: float, clear_for_ms: float
) -> None:
    alert = AlertState(for_ms, clear_for_ms)
    now = 100_000.0
    for name, elapsed_ms in steps:
        now += elapsed_ms
        alert.update(EVALUATIONS[name], now)
    for evaluation, state in ((BREACHED, "firing"), (CLEARED, "inactive")):
        for _ in range(12):
            now += 1_000
            alert.update(evaluation, now)
        assert alert.status == state
