"""Warn when a job writes znodes of an application that does not expect other writers, such as ClickHouse."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from zkbridge.protocol.groups import CLICKHOUSE_WRITE_WARNING, WriteWarning, find_write_warning

MAX_WARNINGS = 10

UNCHECKED_WARNING = "In on-demand mode, Zooscope cannot check whether an application manages these znodes."

# Every ClickHouse replica has this znode. It identifies a table that the job restores after a deletion.
_CLICKHOUSE_REPLICA = re.compile(r"/replicas/[^/]+/log_pointer\Z")


class WriteWarningCheck:
    """Collect the warnings that apply to the znodes that a job writes.

    Args:
        known: The warnings of the applications in the destination's cluster.
    """

    def __init__(self, known: Sequence[WriteWarning] = ()) -> None:
        self._known = known
        self.messages: list[str] = []

    def add(self, path: str) -> None:
        warning = find_write_warning(self._known, path) if self._known else None
        message = warning.message if warning else CLICKHOUSE_WRITE_WARNING if _CLICKHOUSE_REPLICA.search(path) else ""
        if message and message not in self.messages and len(self.messages) < MAX_WARNINGS:
            self.messages.append(message)

    def report(self) -> dict[str, Any]:
        return {"warnings": self.messages} if self.messages else {}
