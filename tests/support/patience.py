"""How many seconds a page can be silent in `tests.support.impatient`."""

from tests.support.ensemble import SCALE

SECONDS = 6.0 * SCALE
