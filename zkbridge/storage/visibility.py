"""Decide whether a stored record may still be shown, although ACLs can change after it was made."""

from __future__ import annotations

from collections.abc import Callable

from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.observations import SessionStatus
from zkbridge.model.visibility import Visibility
from zkbridge.protocol.base import Ms, Sources
from zkbridge.runtime.context import Context
from zkbridge.runtime.signals import Phase, Signal


class RecordVisibility:
    """Check the ``sources`` of records against the current tree.

    ACLs may have changed while the bridge was not running. Records that are derived from znodes are therefore withheld
    until the tree has been read.

    Attributes:
        restricted: Sent with a predicate when the tree has first been read, and whenever znodes become unreadable.
            Delete the records that fail it. Otherwise they would reappear once the unreadable znode is deleted.
    """

    def __init__(self, context: Context) -> None:
        self.restricted: Signal[[Callable[[Sources], bool]]] = Signal()
        self._visibility = Visibility(context.hidden, context.tree)
        self._has_read_tree = False
        context.inputs.session.connect(self._on_session, Phase.EARLY)
        context.inputs.revocation.connect(self._on_revocation, Phase.LATE)

    def allows(self, sources: Sources) -> bool:
        if not sources.paths and not sources.data:
            return True
        return self._has_read_tree and self._visibility.allows(sources)

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        if status.is_serving and not self._has_read_tree:
            self._has_read_tree = True
            self.restricted.send(self.allows)

    def _on_revocation(self, revocation: Revocation, now_ms: Ms) -> None:
        protected_until = revocation.protected_until
        self.restricted.send(lambda sources: self._visibility.allows(sources, protected_until))
