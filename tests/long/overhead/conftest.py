import logging

import pytest


@pytest.fixture(autouse=True)
def quiet_kazoo(caplog: pytest.LogCaptureFixture) -> None:
    """Keep the log of the test's own client out of the printed figures."""
    caplog.set_level(logging.ERROR, "kazoo.client")
