"""The period of a silence, in a time zone whose clocks go forward on 29 March 2026, and back on 25 October."""

import time
from collections.abc import Iterator
from datetime import datetime

import click
import pytest

from dashboard.cli.silences import parse_when, resolve_period
from tests.support.cli import invoke


@pytest.fixture(autouse=True)
def _use_central_european_time() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


def resolve(now: str, start: str, end: str) -> list[str]:
    """Times are local, and are written as the day of March and the time."""
    times = (parse_when(text) if text else None for text in (start, end))
    period = resolve_period(*times, datetime.fromisoformat(f"2026-03-{now}").timestamp())
    return [time.strftime("%d %H:%M", time.localtime(seconds)) if seconds else "" for seconds in period]


@pytest.mark.parametrize(
    ("now", "start", "end", "expected"),
    [
        ("10 06:26", "22:00", "02:00", ["10 22:00", "11 02:00"]),
        ("10 06:26", "02:00", "", ["11 02:00", ""]),
        ("10 06:26", "02:00", "20:00", ["11 02:00", "11 20:00"]),
        ("10 06:26", "06:15", "07:00", ["10 06:26", "10 07:00"]),
        ("10 06:26", "06:10", "07:00", ["11 06:10", "11 07:00"]),
        ("10 00:05", "23:55", "01:00", ["10 00:05", "10 01:00"]),
        ("10 23:00", "", "06:00", ["", "11 06:00"]),
        ("10 06:26", "30m", "2h", ["10 06:56", "10 08:26"]),
        ("10 06:26", "21:00Z", "01:00Z", ["10 22:00", "11 02:00"]),
        ("10 06:26", "2026-03-20T22:00", "02:00", ["20 22:00", "21 02:00"]),
        ("10 06:26", "22:00", "2026-03-11T21:00", ["10 22:00", "11 21:00"]),
        ("28 06:26", "22:00", "06:00", ["28 22:00", "29 06:00"]),
    ],
)
def test_times_of_day_are_the_next_occurrence(now: str, start: str, end: str, expected: list[str]) -> None:
    assert resolve(now, start, end) == expected


def test_times_in_the_repeated_hour_mean_the_same_night() -> None:
    now_seconds = datetime.fromisoformat("2026-10-25T02:10+01:00").timestamp()
    assert resolve_period(parse_when("02:10"), parse_when("02:40"), now_seconds) == (now_seconds, now_seconds + 1800)


@pytest.mark.parametrize(("start", "end"), [("22:00", "21:00"), ("22:00", "22:00"), ("", "06:00")])
def test_long_silence_into_the_next_day_needs_a_date(start: str, end: str) -> None:
    with pytest.raises(click.UsageError, match=f"--end 2026-03-11T{end}"):
        resolve("10 06:26", start, end)


@pytest.mark.parametrize("start", ["999999999w", "999999w", "0001-01-01", "9999-12-31T23:59"])
def test_start_beyond_the_calendar_is_a_usage_error(start: str) -> None:
    with pytest.raises(click.UsageError):
        invoke("silence", "add", "--reason", "x", "--start", start, "--end", "22:00")
