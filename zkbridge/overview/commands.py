"""The ``node.dismiss`` command, which removes a dead node (a client process) from the diagram."""

from __future__ import annotations

from collections.abc import Callable

from zkbridge.lab.records import ProcessRecord, is_node
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Message, Ms
from zkbridge.protocol.groups import Node
from zkbridge.protocol.lab import Target
from zkbridge.runtime.command_helpers import record_request
from zkbridge.runtime.dispatcher import Dispatcher


def require_node(find_node: Callable[[str], Node | None], node_id: str) -> Node:
    """Return the node with this ID, or raise `CommandError` if the diagram has no such node."""
    node = find_node(node_id)
    if node is None:
        raise CommandError(
            "no-such-node", f"There is no node {node_id[:80]!r}.", "It may have been removed. Check the diagram."
        )
    return node


class DismissCommand:
    def __init__(
        self,
        find_node: Callable[[str], Node | None],
        remove_node: Callable[[str], object],
        write_record: Callable[[ProcessRecord], None],
        clock: Callable[[], Ms],
    ) -> None:
        self._find_node = find_node
        self._remove_node = remove_node
        self._write_record = write_record
        self._clock = clock

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.NODE_DISMISS, self.dismiss)

    async def dismiss(self, request: Target) -> Message:
        node = require_node(self._find_node, request.id)
        if "dismiss" not in node.actions:
            raise CommandError("invalid-state", f"{node.name} is {node.state}. Only dead nodes can be dismissed.")
        if is_node(node.id):
            # Record the dismissal, because replaying the process log after a restart would otherwise restore the node.
            record = ProcessRecord(
                self._clock(), node.id, "requested", action=calls.NODE_DISMISS.name, actor=request.actor
            )
            record_request(self._write_record, record)
        self._remove_node(node.id)
        return Message()
