"""Run the web process with a short timeout for WebSocket acknowledgments, so that tests need not wait 30 seconds."""

import os

import django

from dashboard import server
from tests.support.timeouts import SHORT_ACK_TIMEOUT_SECONDS

if __name__ == "__main__":
    os.environ["DJANGO_SETTINGS_MODULE"] = "dashboard.web_settings"
    django.setup()

    from dashboard.live import hub

    hub.ACK_TIMEOUT_SECONDS = SHORT_ACK_TIMEOUT_SECONDS
    server.main()
