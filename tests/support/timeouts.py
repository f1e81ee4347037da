"""The acknowledgment timeout that `tests.support.short_timeout_app` uses.

The constant is defined here because importing that module has side effects.
"""

from tests.support.ensemble import TIMEOUT_SCALE

SHORT_ACK_TIMEOUT_SECONDS = 6.0 * TIMEOUT_SCALE
