"""Attribute recorded changes to users and sessions."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from zkbridge.features.history.messages import Row, SessionEvent
from zkbridge.model.observations import OWN_SESSION_NAME, format_hex
from zkbridge.model.transactions import Transaction

MAX_USER_CHANGES = 10_000


class Authors:
    """Determine who made a change: a user of Zooscope, or another client's session.

    Args:
        session_name: Returns the name of a session, or ''.
        describe_client: Returns a session's client address and the user who ended the session. Either can be ''.
    """

    def __init__(self, session_name: Callable[[str], str], describe_client: Callable[[int], tuple[str, str]]) -> None:
        self._session_name = session_name
        self._describe_client = describe_client
        # Maps the zxid of each change made through Zooscope to the user and Zooscope's session.
        self._user_changes: dict[int, tuple[str, int]] = {}
        self._own_sessions = set[int]()

    def attribute_to_user(self, user: str, zxid: int, session: int) -> SessionEvent | None:
        """Note which user requested a transaction.

        If this is the first such transaction of ``session``, return an event that the caller must record.
        """
        self._user_changes[zxid] = user, session
        if len(self._user_changes) > MAX_USER_CHANGES:
            del self._user_changes[next(iter(self._user_changes))]
        if session in self._own_sessions:
            return None
        self._own_sessions.add(session)
        # ``session`` is Zooscope's own session. The author of its rows is the user and not the session's name, so the
        # name is recorded in a separate event.
        return SessionEvent(session, zxid, time_ms=0, closed=False, name=OWN_SESSION_NAME)

    def forget_user_changes(self) -> None:
        self._user_changes.clear()

    def get_address(self, session: int) -> str:
        return self._describe_client(session)[0]

    def with_author(self, row: Row) -> Row:
        """Return the row with its author and session updated from the latest available information."""
        author, session = self._user_changes.get(row.zxid, ("", row.session))
        author = author or row.author
        if not author and session:
            author = self._session_name(format_hex(session))
        if author == row.author and session == row.session:
            return row
        return msgspec.structs.replace(row, author=author, session=session)

    def build_session_event(self, transaction: Transaction) -> SessionEvent:
        client = ""
        ended_by = ""
        name = ""
        if transaction.closes_session:
            client, ended_by = self._describe_client(transaction.session)
            name = self._session_name(format_hex(transaction.session))
        return SessionEvent(
            session=transaction.session,
            zxid=transaction.zxid,
            time_ms=int(transaction.at),
            closed=transaction.closes_session,
            expired=transaction.is_expiry,
            timeout_ms=transaction.opened_timeout_ms or 0,
            name=name,
            client=client,
            ended_by=ended_by,
        )
