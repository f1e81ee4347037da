"""One demo for all tests of this folder, in the order of the files: the first ones know its nodes, and the last ones
replace its servers."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.signed_in_user import SignedInUser


@pytest.fixture(scope="package")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Command]:
    """Three servers and five nodes."""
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
    """An operator of this demo. The operator's link works only once."""
    return SignedInUser(demo.link("Operator"))
