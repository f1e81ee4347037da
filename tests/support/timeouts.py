"""The timeout of `tests.support.short_timeout_app`, in a module that tests can import without side effects."""

from tests.support.ensemble import TIMEOUT_SCALE

SHORT_ACK_TIMEOUT_SECONDS = 6.0 * TIMEOUT_SCALE
