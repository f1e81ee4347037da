"""The loop of ``zooscope wait``, against scripted answers of the API."""

import signal

import click
import pytest

from dashboard.cli import wait
from dashboard.cli.api import Api, ApiError, Json
from tests.support.cli import invoke

MISSING = {"exists": False}
OUTAGE = ApiError("not-live", "Not connected.")


class ScriptedApi:
    """Gives the answers in order, and then repeats the last one. Time passes only while the command sleeps."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *answers: Json | ApiError) -> None:
        self.syncs: list[object] = []
        self._answers = answers
        self._now_seconds = 0.0
        monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
        monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
        monkeypatch.setattr(Api, "titles", {"prod": "Production"})
        monkeypatch.setattr(Api, "get", self.get)
        monkeypatch.setattr(wait, "time", self)

    def monotonic(self) -> float:
        return self._now_seconds

    def sleep(self, seconds: float) -> None:
        self._now_seconds += seconds

    def get(self, endpoint: str, **query: object) -> Json:
        answer = self._answers[min(len(self.syncs), len(self._answers) - 1)]
        self.syncs.append(query["sync"])
        if isinstance(answer, ApiError):
            raise answer
        return answer


def test_only_the_first_and_the_last_check_sync(monkeypatch: pytest.MonkeyPatch) -> None:
    api = ScriptedApi(monkeypatch, MISSING)
    assert invoke("wait", "/a", "--timeout", "1").return_value == 1
    assert api.syncs == [True, False, False, False, True]


def test_check_after_an_outage_syncs_again(monkeypatch: pytest.MonkeyPatch) -> None:
    api = ScriptedApi(monkeypatch, MISSING, OUTAGE, MISSING, {"exists": True})
    assert invoke("wait", "/a").return_value == 0
    assert api.syncs == [True, False, True, False]


def test_outage_at_the_timeout_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    ScriptedApi(monkeypatch, MISSING, OUTAGE)
    with pytest.raises(click.ClickException, match="Not connected"):
        invoke("wait", "/a", "--timeout", "1")


def test_alarm_during_a_reconnection_ends_the_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    api = ScriptedApi(monkeypatch, OUTAGE, {"exists": True})

    def resolve(self: Api, cluster: str) -> str:
        if api.syncs:
            signal.raise_signal(signal.SIGALRM)
        return cluster

    monkeypatch.setattr(Api, "resolve", resolve)
    with pytest.raises(click.ClickException):
        invoke("wait", "/a", "--cluster", "prod", "--timeout", "1")
    assert len(api.syncs) == 1
