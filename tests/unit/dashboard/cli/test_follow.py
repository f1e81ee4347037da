import pytest

from dashboard.cli.api import Api
from tests.support.cli import invoke


@pytest.mark.parametrize("command", ["events", "history /a"])
def test_follow_ends_at_until(monkeypatch: pytest.MonkeyPatch, command: str) -> None:
    responses = {"/overview": {"cluster": {"connection": "live"}}, "/events": {"events": []}, "/history": []}
    monkeypatch.setenv("ZOOSCOPE_URL", "http://localhost:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "token")
    monkeypatch.setattr(Api, "get", lambda api, path, /, **query: responses[path])
    monkeypatch.setattr("dashboard.cli.history._pause", lambda: pytest.fail("The command waits for new entries."))
    assert invoke(*command.split(), "--until", "1m", "--follow").exit_code == 0
