"""``zooscope wait``: block until a condition holds."""

import base64
import contextlib
import os
import signal
import time
from collections.abc import Callable, Iterator
from functools import partial
from types import FrameType
from typing import NamedTuple

import click

from dashboard.cli import options
from dashboard.cli.api import Api, ApiError, find_connection
from dashboard.cli.options import Znode
from dashboard.cli.output import is_json, note, write_json
from dashboard.cli.reporting import EXIT_PROBLEMS
from zkbridge.model.text import format_count

POLL_INTERVAL_SECONDS = 0.25

# How long after the timeout the last check may still answer.
LAST_CHECK_SECONDS = 10

# A year. Much longer times overflow the timer of the operating system.
MAX_TIMEOUT_SECONDS = 365 * 86_400

# These errors of the API can end without the user's help.
TEMPORARY_CODES = frozenset(
    {"not-live", "no-tree", "no-quorum", "read-only", "bridge-unavailable", "database-unavailable", "too-many"}
)


class UndecidedError(click.ClickException):
    """It is not known whether the condition holds, but a later check may tell."""


class _AlarmError(Exception):
    """The time is up. This is no `click.ClickException`, which a check could take for a failure that may pass."""


class Outcome(NamedTuple):
    holds: bool
    message: str


# Takes the API and whether to sync with the leader first.
Check = Callable[[Api, bool], Outcome]


def parse_timeout(text: str) -> int:
    seconds = int(text) if text.isascii() and text.isdigit() else options.parse_duration(text)
    if seconds > MAX_TIMEOUT_SECONDS:
        raise ValueError("The limit is 365d. Without --timeout, there is none.")
    return seconds


@options.command(
    "zooscope wait /app/ready --timeout 5m",
    "zooscope wait /workers --min-children 3",
    "zooscope wait /deploy/state --value done",
    "zooscope wait /app/config --timeout 0 && echo exists",
)
@options.znode
@click.option("--deleted", is_flag=True, help="Wait until the znode does not exist.")
@click.option(
    "--value", metavar="TEXT", help="Wait until its data is exactly this text. You must be allowed to read it."
)
@click.option("--min-children", type=click.IntRange(1), metavar="N", help="Wait until it has at least N children.")
@click.option(
    "--leader",
    is_flag=True,
    help="Wait until the application at PATH has a leader, or the lock there a holder. Not in on-demand mode.",
)
@click.option(
    "--timeout",
    type=parse_timeout,
    metavar="DURATION",
    help="Give up after this long, such as 30s or 5m. With 0, check only once.  [default: no limit]",
)
def wait(
    znode: Znode, deleted: bool, value: str | None, min_children: int | None, leader: bool, timeout: int | None
) -> int:
    """Wait until a znode exists, or until the condition of an option holds.

    The exit status is 0 if the condition holds, 1 if it does not hold at the timeout, and 2 if Zooscope cannot tell.
    The command checks four times per second, so it can miss a briefer state. It keeps waiting through an outage of
    the ensemble, and through a restart of Zooscope.
    """
    if deleted + leader + (value is not None) + (min_children is not None) > 1:
        raise click.UsageError("Use only one of --deleted, --value, --min-children and --leader.")
    check: Check = partial(_check_existence, znode.path, not deleted)
    if value is not None:
        check = partial(_check_value, znode.path, os.fsencode(value))
    elif min_children is not None:
        check = partial(_check_children, znode.path, min_children)
    elif leader:
        check = partial(_check_leader, znode.path)
    with _abort_after(None if timeout is None else timeout + LAST_CHECK_SECONDS):
        outcome = _repeat(_Checker(znode.cluster, check), timeout)
    if is_json():
        write_json({"path": znode.path, "holds": outcome.holds, "message": outcome.message})
    elif timeout and not outcome.holds:
        note(f"Timed out. {outcome.message}")
    return 0 if outcome.holds else EXIT_PROBLEMS


def _repeat(checker: _Checker, timeout_seconds: int | None) -> Outcome:
    deadline = time.monotonic() + (float("inf") if timeout_seconds is None else timeout_seconds)
    is_decided = True
    is_synced = False
    while True:
        is_last = time.monotonic() >= deadline
        try:
            # A server can lag behind the leader. The first sync keeps a state from before this command from counting,
            # and the last one keeps a condition that holds from being reported as a timeout.
            outcome = checker.check(sync=is_last or not is_synced)
        except UndecidedError as error:
            if is_last:
                raise click.ClickException(f"Cannot tell whether the condition holds. {error.message}") from None
            if is_decided:
                note(f"Cannot tell yet, and still waiting. {error.message}")
            is_decided = False
            is_synced = error.__cause__ is None  # After a failed request, Zooscope may have another session.
        else:
            if outcome.holds or is_last:
                return outcome
            is_decided = is_synced = True
        time.sleep(max(0, min(POLL_INTERVAL_SECONDS, deadline - time.monotonic())))


class _Checker:
    """Run a check, and connect again after a failure, because a restart replaces the token on this machine."""

    def __init__(self, cluster: str, check: Check) -> None:
        self._cluster = cluster
        self._check = check
        self._api: Api | None = Api(cluster)
        self._is_local = find_connection(os.environ).is_local
        self._target = self._identify(self._api)

    def check(self, *, sync: bool) -> Outcome:
        try:
            self._api = self._api or self._reconnect()
            return self._check(self._api, sync)
        except ApiError as error:
            is_restart = error.code == "unknown" or (error.code == "not-authenticated" and self._is_local)
            if not is_restart and error.code not in TEMPORARY_CODES:
                raise
            self._api = None
            raise UndecidedError(error.message) from error

    def _reconnect(self) -> Api:
        try:
            api = Api(self._cluster)
        except ApiError:
            raise
        except click.ClickException as error:  # No instance is running, or it has not written its token yet.
            raise UndecidedError(error.message) from error
        if self._identify(api) != self._target:
            raise click.ClickException("Zooscope now serves another cluster than when the wait began.")
        return api

    def _identify(self, api: Api) -> str:
        return api.cluster or next(iter(api.titles), "")


@contextlib.contextmanager
def _abort_after(seconds: int | None) -> Iterator[None]:
    """Interrupt a request that hangs. Its own timeout can be much longer than the user's."""

    def abort(signal_number: int, frame: FrameType | None) -> None:
        raise _AlarmError

    previous = signal.signal(signal.SIGALRM, abort)
    signal.alarm(seconds or 0)
    try:
        yield
    except _AlarmError:
        raise click.ClickException(
            "Cannot tell whether the condition holds. Zooscope did not respond in time."
        ) from None
    finally:
        signal.alarm(0)
        signal.signal(signal.SIGALRM, previous)


def _check_existence(path: str, should_exist: bool, api: Api, sync: bool) -> Outcome:
    exists = api.get("/znodes/poll", path=path, sync=sync)["exists"]
    return Outcome(exists == should_exist, f"{path} {'exists' if exists else 'does not exist'}.")


def _check_value(path: str, expected: bytes, api: Api, sync: bool) -> Outcome:
    znode = api.get("/znodes/poll", path=path, sync=sync, data_length=len(expected))
    if not znode["exists"]:
        return Outcome(False, f"{path} does not exist.")
    holds = "data" in znode and base64.b64decode(znode["data"]) == expected
    return Outcome(holds, f"{path} has {'this' if holds else 'another'} value.")


def _check_children(path: str, min_children: int, api: Api, sync: bool) -> Outcome:
    znode = api.get("/znodes/poll", path=path, sync=sync)
    if not znode["exists"]:
        return Outcome(False, f"{path} does not exist.")
    if "children" not in znode:
        raise click.ClickException(f"The ACL of {path} does not grant Zooscope the 'read' permission.")
    count = znode["children"]
    return Outcome(count >= min_children, f"{path} has {format_count(count, 'child', 'children')}.")


def _check_leader(path: str, api: Api, sync: bool) -> Outcome:
    result = api.get("/applications/poll", path=path, sync=sync)
    if "has_leader" not in result:
        raise UndecidedError(result["reason"])
    return Outcome(result["has_leader"], f"{path} has {'a' if result['has_leader'] else 'no'} leader or holder.")
