"""The ASGI application with a short acknowledgement timeout, so that tests need not wait for 30 seconds.

Run it in its own process, because importing it modifies the hub.
"""

from dashboard.asgi_server import application
from dashboard.live import hub
from tests.support.timeouts import SHORT_ACK_TIMEOUT_SECONDS

__all__ = ["application"]

hub.ACK_TIMEOUT_SECONDS = SHORT_ACK_TIMEOUT_SECONDS
