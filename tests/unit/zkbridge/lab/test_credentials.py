"""The preparation of a new lab's tree."""

import pytest

from zkbridge.lab import credentials


def test_servers_that_do_not_respond_yet_are_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(credentials, "CONNECT_TIMEOUT_SECONDS", 0.01)
    assert credentials.prepare_tree("127.0.0.1:1", credentials.generate_superuser()) is False
