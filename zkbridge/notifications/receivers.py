"""Send alert notifications by email, chat and pager through Apprise."""

from __future__ import annotations

import importlib.util
import json
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from zkbridge.protocol.alert_rules import RECEIVER_NAME_PATTERN, WEBHOOK_RECEIVER

# The timeout is long because Apprise must load its plugins first, and a mail server can be slow.
SEND_TIMEOUT_SECONDS = 60.0

WORKER_COMMAND = (sys.executable, "-P", str(Path(__file__).with_name("apprise_worker.py")))

# Finds mentions that notify a whole chat channel, such as '@all', '@**all**', '<!channel>' and '<at id="all">'.
# The match is empty and lies just after the '@' or '<', so that a substitution inserts text there.
_BROADCAST_MENTION = re.compile(
    r"(?<=@)(?=_?\**(everyone|here|(all|channel|online|room|stream|team|topic)(?![^\W_])))"
    r"|(?<=<)(?=!|@&|@all|at\b)",
    re.I,
)

_APPRISE_TYPES = {"critical": "failure", "warning": "warning", "info": "info"}


class AppriseTarget(NamedTuple):
    """A destination for notifications.

    Attributes:
        name: The name that selects this target in an alert rule, or '' if the target is unnamed.
        url: The Apprise URL, which is a secret.
    """

    name: str
    url: str

    @classmethod
    def parse(cls, line: str) -> AppriseTarget:
        """Parse 'URL' or 'NAME=URL'."""
        name, separator, url = line.partition("=")
        is_named = separator and RECEIVER_NAME_PATTERN.fullmatch(name.strip()) and "://" in url
        return cls(name.strip(), url.strip()) if is_named else cls("", line.strip())


class InvalidTargetsError(ValueError):
    """The configured targets are unusable. The message identifies a URL by position, since URLs are secrets."""


def validate_targets(targets: Sequence[AppriseTarget]) -> None:
    """Raise `InvalidTargetsError` unless Apprise is installed and supports every URL. Nothing is sent."""
    if not targets:
        raise InvalidTargetsError("contains no URL.")
    if importlib.util.find_spec("apprise") is None:
        raise InvalidTargetsError("requires Apprise. In the clone, run: pip install '.[notifications]'")
    if any(target.name == WEBHOOK_RECEIVER for target in targets):
        raise InvalidTargetsError(
            f"names a receiver {WEBHOOK_RECEIVER}, but that name is reserved. Choose another one."
        )
    request = json.dumps({"addresses": [target.url for target in targets]})
    result = subprocess.run(WORKER_COMMAND, input=request, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    if result.returncode:
        raise InvalidTargetsError("cannot be validated because Apprise failed to start.")
    if unsupported := json.loads(result.stdout):
        raise InvalidTargetsError(f"has a URL that Apprise does not support (number {unsupported[0] + 1}).")
