"""The log format of all processes."""

import json
import logging
import re
from datetime import UTC, datetime
from typing import Any

from dashboard.environment import General

# Matches the token in a login or invite URL, and API tokens ("zs_" followed by 43 characters). The first group is the
# prefix, which stays in the log.
_TOKEN_PATTERN = re.compile(r"(/(?:login/link|invite|phone)/|\bzs_(?=[A-Za-z0-9_-]{43}))[^\s?#'\"<>]+")


class MaskTokens(logging.Filter):
    """Mask link tokens and API tokens in log messages, and drop the tracebacks of rejected requests."""

    def filter(self, record: logging.LogRecord) -> bool:
        if record.name.startswith("django.security"):
            record.exc_info = None  # The rejection is intentional, so its traceback is only noise.
        message = record.getMessage()
        masked = _TOKEN_PATTERN.sub(r"\1…", message)
        if masked != message:
            record.msg = masked
            record.args = None
        return True


class JsonLines(logging.Formatter):
    """Format each record as a single-line JSON object, for log collectors."""

    def format(self, record: logging.LogRecord) -> str:
        timestamp = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        fields = {"time": timestamp, "level": record.levelname, "logger": record.name, "message": record.getMessage()}
        if record.exc_info:
            fields["exception"] = self.formatException(record.exc_info)
        return json.dumps(fields)


def build_config(general: General) -> dict[str, Any]:
    """Return the argument of `logging.config.dictConfig`."""
    return {
        "version": 1,
        "disable_existing_loggers": False,
        "filters": {"mask": {"()": MaskTokens}},
        "formatters": {
            "text": {"format": "%(asctime)s %(levelname)s %(name)s: %(message)s"},
            "json": {"()": JsonLines},
        },
        "handlers": {
            "terminal": {
                "class": "logging.StreamHandler",
                "formatter": general.log_format,
                "filters": ["mask"],
            }
        },
        "root": {
            "handlers": ["terminal"],
            "level": general.log_level,
        },
        "loggers": {
            "django": {"handlers": [], "propagate": True},
            # Silence Django's advice to edit ALLOWED_HOSTS. `dashboard.core.errors` logs a message that names the
            # corresponding Zooscope setting instead.
            "django.security.DisallowedHost": {"level": "CRITICAL"},
        },
    }
