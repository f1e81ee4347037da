"""Warn when a job adds much data, or writes znodes of an application that does not expect other writers."""

import re
from collections.abc import Sequence
from typing import Literal

from dashboard.jobs.running.context import BridgeClient
from zkbridge.protocol.groups import CLICKHOUSE_WRITE_WARNING, WriteWarning, find_write_warning
from zkbridge.protocol.prefixes import covers
from zkbridge.protocol.timed_text import TimedText

MAX_WARNINGS = 10

LARGE_GROWTH_BYTES = 50_000_000
LARGE_GROWTH_FRACTION = 0.25

UNCHECKED_WARNING = "In on-demand mode, Zooscope cannot check whether an application manages these znodes."

# Every ClickHouse replica has this znode. It identifies a table that the job restores after a deletion.
_CLICKHOUSE_REPLICA = re.compile(r"/replicas/[^/]+/log_pointer\Z")
# A running ClickHouse server owns this ephemeral znode in each of its replicas.
_CLICKHOUSE_PRESENCE = re.compile(r"/replicas/[^/]+/is_active\Z")


class WriteWarningCheck:
    """Collect the warnings that apply to the znodes that a job writes.

    Args:
        known: The warnings of the applications in the destination's cluster.
    """

    def __init__(self, known: Sequence[WriteWarning] = ()) -> None:
        self._known = known
        self.messages: list[TimedText] = []
        self._clickhouse_signs: set[Literal["recognized", "replica-written", "running-at-source"]] = set()

    def add(self, path: str) -> None:
        warning = find_write_warning(self._known, path) if self._known else None
        if warning:
            message = warning.message
        elif _CLICKHOUSE_REPLICA.search(path):
            message = CLICKHOUSE_WRITE_WARNING
        else:
            return
        if message == CLICKHOUSE_WRITE_WARNING:
            self._clickhouse_signs.add("recognized" if warning else "replica-written")
        if message and message not in self.messages and len(self.messages) < MAX_WARNINGS:
            self.messages.append(message)

    def add_live_ephemeral(self, path: str) -> None:
        """Note an ephemeral znode that exists at the source now."""
        if _CLICKHOUSE_PRESENCE.search(path):
            self._clickhouse_signs.add("running-at-source")

    @property
    def may_change_clickhouse(self) -> bool:
        """Whether a running ClickHouse may use the znodes that the job changes.

        A server whose znodes are lost has left no sign at the destination, so a new replica counts too. But if a server
        uses the source, the new replica is only a copy, such as one in /backup.
        """
        return "recognized" in self._clickhouse_signs or self._clickhouse_signs == {"replica-written"}

    def has_application(self, root: str) -> bool:
        """Return whether an application that warns about writes has znodes in this subtree."""
        return any(covers(root, warning.path) or covers(warning.path, root) for warning in self._known)


async def list_growth_warnings(client: BridgeClient, added_bytes: int) -> list[str]:
    """Return a warning if a job adds much data, both in absolute terms and for this tree."""
    if added_bytes <= LARGE_GROWTH_BYTES:
        return []
    tree = await client.count("/")
    if added_bytes <= LARGE_GROWTH_FRACTION * tree.bytes:
        return []
    return [
        f"This adds {added_bytes / 1e6:,.0f} MB to a tree with {'at least ' if tree.is_lower_bound else ''}"
        f"{tree.bytes / 1e6:,.0f} MB of data. Every server keeps all data in its heap, and for a while holds a second "
        "copy of newly written values. Check that each server has enough free heap."
    ]
