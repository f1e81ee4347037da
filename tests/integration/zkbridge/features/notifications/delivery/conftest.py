"""These tests need the asynchronous receiver of the unit tests, instead of the one of the other integration tests."""

from tests.unit.zkbridge.features.notifications.conftest import receiver

__all__ = ["receiver"]
