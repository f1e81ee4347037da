"""One demo shared by all tests in this directory.

The files run in name order: the first ones rely on the initial nodes, and the last one replaces the servers.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.signed_in_user import SignedInUser


@pytest.fixture(scope="package")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Command]:
    """Run a demo with three servers and five nodes."""
    demo = Command(
        tmp_path_factory.mktemp("demo"), "demo", ZOOSCOPE_NODES="5", ZOOSCOPE_TIMEOUT_SCALE=str(TIMEOUT_SCALE)
    )
    try:
        demo.wait_until_ready()
        yield demo
    finally:
        demo.destroy()


@pytest.fixture(scope="package")
def operator(demo: Command) -> SignedInUser:
    """Sign in as the operator. The fixture is shared because the login link works only once."""
    return SignedInUser(demo.link("Operator"))
