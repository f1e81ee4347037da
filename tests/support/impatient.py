"""The web application with a shorter limit for silent pages, so that a test need not wait for half a minute.

Run it in its own process, because the import changes the hub.
"""

from dashboard.asgi_server import application
from dashboard.live import hub
from tests.support.patience import SECONDS

__all__ = ["application"]

hub.ACK_TIMEOUT_SECONDS = SECONDS
