"""Alerts by mail, chat and pager: each address is one of Apprise's, which knows the services."""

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

PATIENCE = 60.0
"""Seconds that Apprise may take: it has to load its services first, and a mail server may be slow."""

COMMAND = (sys.executable, "-P", str(Path(__file__).with_name("apprise_worker.py")))

_CALLS = re.compile(
    r"(?<=@)(?=_?\**(everyone|here|(all|channel|online|room|stream|team|topic)(?![^\W_])))"
    r"|(?<=<)(?=!|@&|@all|at\b)",
    re.I,
)
"""Where a mention of a whole channel has its '@' or '<': '@all', '<!channel>', '@**all**', '<at id="all">'."""

_TYPES = {"critical": "failure", "warning": "warning", "info": "info"}


class Address(NamedTuple):
    """Where notices go: ``name`` is what rules call it, or ''. ``url`` is one of Apprise's, and a secret."""

    name: str
    url: str

    @classmethod
    def read(cls, line: str) -> Address:
        """From 'URL' or 'NAME=URL'."""
        name, mark, url = line.partition("=")
        named = mark and RECEIVER_NAME_PATTERN.fullmatch(name.strip()) and "://" in url
        return cls(name.strip(), url.strip()) if named else cls("", line.strip())


class BadAddresses(ValueError):
    """Raised for addresses that notices cannot be sent to; the text says which by their places, and never repeats
    one."""


def check(addresses: Sequence[Address]) -> None:
    """Raise `BadAddresses` where Apprise is missing, or does not know an address. Sends nothing."""
    if not addresses:
        raise BadAddresses("contains no URL.")
    if importlib.util.find_spec("apprise") is None:
        raise BadAddresses("requires Apprise. Install zooscope[notifications].")
    if any(address.name == WEBHOOK_RECEIVER for address in addresses):
        raise BadAddresses(f"names a receiver {WEBHOOK_RECEIVER}, but that name is reserved. Choose another one.")
    asked = json.dumps({"addresses": [address.url for address in addresses]})
    done = subprocess.run(COMMAND, input=asked, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    if done.returncode:
        raise BadAddresses("cannot be validated because Apprise failed to start.")
    if unknown := json.loads(done.stdout):
        raise BadAddresses(f"has a URL that Apprise does not support (number {unknown[0] + 1}).")


class Notice(Outbox):
    """Sends to one address, the one with this ``number``."""

    def __init__(
        self, address: Address, number: int, tell: Callable[[Delivery], None], clock: Callable[[], Ms]
    ) -> None:
        super().__init__("an Apprise receiver", tell, clock)
        self.receiver, self._url = address
        self.label = self.receiver or f"URL {number}"

    async def send(self, message: Mapping[str, Any]) -> str:
        asked = {"addresses": [self._url], **written(message)}
        process = await asyncio.create_subprocess_exec(
            *COMMAND, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        )
        try:
            async with asyncio.timeout(PATIENCE):
                answer, _ = await process.communicate(json.dumps(asked).encode())
        except TimeoutError:
            return f"timed out after {PATIENCE:g} s"
        finally:
            if process.returncode is None:
                process.kill()
                await process.wait()
        return "" if process.returncode == 0 and answer == b"[]" else "delivery failed"


def notices(addresses: Sequence[Address], tell: Callable[[Delivery], None], clock: Callable[[], Ms]) -> list[Notice]:
    """One for each address, so that one that fails keeps no other waiting. ``tell`` hears how all do, as one."""

    def tell_all(_: Delivery) -> None:
        tell(_together([one.delivery for one in found]))

    found = [Notice(address, number, tell_all, clock) for number, address in enumerate(addresses, 1)]
    return found


def _together(said: Sequence[Delivery]) -> Delivery:
    """How all addresses do, as one."""
    failing = [one for one in said if one.state == "failing"]
    waiting, lost = sum(one.queued for one in said), sum(one.dropped for one in said)
    if not failing:
        return Delivery("ok" if all(one.state == "ok" for one in said) else "unknown", waiting, lost)
    since = min(one.since for one in failing if one.since is not None)
    words = f"{failing[0].reason} ({len(failing)} of {len(said)} URLs)" if len(said) > 1 else failing[0].reason
    return Delivery("failing", waiting, lost, since, words)


def written(message: Mapping[str, Any]) -> dict[str, str]:
    """A message of the webhook as a notice for people. Anybody may have chosen the name of a znode in it, so it must
    not call everybody in a chat. Apprise escapes only for some chats: a zero-width space breaks each such mention."""
    over = message["state"] == "resolved"
    title = f"[{'RESOLVED' if over else 'FIRING'}] {message['alert']} on {message['cluster']} (Zooscope)"
    return {
        "title": _CALLS.sub("\u200b", title),
        "body": _CALLS.sub("\u200b", str(message["message"])),
        "type": "success" if over else _TYPES[message["severity"]],
    }
