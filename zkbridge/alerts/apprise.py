"""Send alert notifications by email, chat and pager through Apprise."""

from __future__ import annotations

import asyncio
import importlib.util
import json
import re
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from zkbridge.alerts.webhook import Outbox
from zkbridge.protocol.alert_rules import RECEIVER_NAME_PATTERN, WEBHOOK_RECEIVER
from zkbridge.protocol.alerts import Delivery
from zkbridge.protocol.base import Ms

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


class AppriseOutbox(Outbox):
    """Deliver notifications to one target.

    Args:
        number: The target's position in the configuration. It is used in the label if the target has no name.
    """

    def __init__(
        self, target: AppriseTarget, number: int, on_status: Callable[[Delivery], None], clock: Callable[[], Ms]
    ) -> None:
        super().__init__("an Apprise receiver", on_status, clock)
        self.receiver = target.name
        self._url = target.url
        self.label = self.receiver or f"URL {number}"

    async def send(self, message: Mapping[str, Any]) -> str:
        request = {"addresses": [self._url], **format_notification(message)}
        process = await asyncio.create_subprocess_exec(
            *WORKER_COMMAND, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        )
        try:
            async with asyncio.timeout(SEND_TIMEOUT_SECONDS):
                output, _ = await process.communicate(json.dumps(request).encode())
        except TimeoutError:
            return f"timed out after {SEND_TIMEOUT_SECONDS:g} s"
        finally:
            if process.returncode is None:
                process.kill()
                await process.wait()
        # The worker prints the indexes of the URLs that failed.
        return "" if process.returncode == 0 and output == b"[]" else "delivery failed"


def create_apprise_outboxes(
    targets: Sequence[AppriseTarget], on_status: Callable[[Delivery], None], clock: Callable[[], Ms]
) -> list[AppriseOutbox]:
    """Create one outbox per target, so that a failing target does not delay the others.

    ``on_status`` receives the combined delivery status of all targets.
    """

    def report_combined(_: Delivery) -> None:
        on_status(_combine_deliveries([outbox.delivery for outbox in outboxes]))

    outboxes = [AppriseOutbox(target, number, report_combined, clock) for number, target in enumerate(targets, 1)]
    return outboxes


def _combine_deliveries(deliveries: Sequence[Delivery]) -> Delivery:
    failing = [delivery for delivery in deliveries if delivery.state == "failing"]
    queued = sum(delivery.queued for delivery in deliveries)
    dropped = sum(delivery.dropped for delivery in deliveries)
    if not failing:
        return Delivery("ok" if all(delivery.state == "ok" for delivery in deliveries) else "unknown", queued, dropped)
    since = min(delivery.since for delivery in failing if delivery.since is not None)
    reason = failing[0].reason
    if len(deliveries) > 1:
        reason += f" ({len(failing)} of {len(deliveries)} URLs)"
    return Delivery("failing", queued, dropped, since, reason)


def format_notification(message: Mapping[str, Any]) -> dict[str, str]:
    """Convert a webhook message to an Apprise notification.

    The text can contain untrusted znode names, and a name such as '@all' would notify a whole chat channel. Apprise
    escapes such mentions for only some services, so this function disables each mention with a zero-width space.
    """
    is_resolved = message["state"] == "resolved"
    title = f"[{'RESOLVED' if is_resolved else 'FIRING'}] {message['alert']} on {message['cluster']} (Zooscope)"
    return {
        "title": _BROADCAST_MENTION.sub("\u200b", title),
        "body": _BROADCAST_MENTION.sub("\u200b", str(message["message"])),
        "type": "success" if is_resolved else _APPRISE_TYPES[message["severity"]],
    }
