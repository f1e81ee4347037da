"""Store the writes of a job, so that it can be undone even if its process is killed.

Each batch gets one page of `JobChange`s. The page is saved before the batch is sent, with every write unconfirmed, and
is replaced once the response has arrived. That replacement waits for the next page, so that a batch costs one commit.
"""

import contextlib
import functools
import hashlib
from collections.abc import Awaitable, Callable, Sequence

import msgspec
from django.conf import settings
from django.db import DatabaseError

from dashboard.jobs.running.saved_plan import CHANGES_SECTION, JobChange, PlanStorage, encode_page
from zkbridge.protocol.editing import AclEntry

DIGEST_BYTES = 12


class ChangeJournal:
    """``before_first_page`` is awaited once, before anything is saved."""

    def __init__(self, storage: PlanStorage, before_first_page: Callable[[], Awaitable[None]]) -> None:
        self.page_count = 0
        self._storage = storage
        self._before_first_page: Callable[[], Awaitable[None]] | None = before_first_page
        self._unsaved: dict[int, bytes] = {}

    async def begin(self, changes: Sequence[JobChange]) -> None:
        """Save the writes that are about to be sent. Raise `DatabaseError` if that fails."""
        if self._before_first_page is not None:
            await self._before_first_page()
            self._before_first_page = None
        await self._storage.save(CHANGES_SECTION, self._unsaved | {self.page_count: encode_page(changes)})
        self._unsaved = {}
        self.page_count += 1

    async def confirm(self, changes: Sequence[JobChange]) -> None:
        """Replace the page of `begin` with the writes that were applied, or may have been. `flush` must follow.

        A failure must not hide the batch's result. The page then stays unconfirmed, which an undo can handle.
        """
        if changes:
            self._unsaved[self.page_count - 1] = encode_page(changes)
            return
        with contextlib.suppress(DatabaseError):
            await self._storage.remove(CHANGES_SECTION, self.page_count - 1)
            self.page_count -= 1

    async def flush(self) -> None:
        unsaved, self._unsaved = self._unsaved, {}
        if unsaved:
            with contextlib.suppress(DatabaseError):
                await self._storage.save(CHANGES_SECTION, unsaved)


def digest_data(data: bytes | None) -> bytes:
    """The digest is keyed, so that a user who reads the database cannot use it to test guesses of a password."""
    return _digest(settings.SECRET_KEY, data)


def digest_acl(acl: Sequence[AclEntry]) -> bytes:
    """Return nothing for an ACL with the scheme ``auth``, which the server replaces with the client's identities."""
    return _digest_acl(settings.SECRET_KEY, tuple(acl))


@functools.lru_cache(32)  # A tree usually has only a few distinct ACLs.
def _digest_acl(secret_key: str, acl: tuple[AclEntry, ...]) -> bytes:
    if any(ace.scheme == "auth" for ace in acl):
        return b""
    return _digest(
        secret_key, msgspec.msgpack.encode(sorted({(ace.scheme, ace.id, *sorted(ace.perms)) for ace in acl}))
    )


def _digest(secret_key: str, data: bytes | None) -> bytes:
    content = b"" if data is None else b"=" + data
    return hashlib.blake2b(content, key=_derive_key(secret_key), digest_size=DIGEST_BYTES).digest()


@functools.cache
def _derive_key(secret_key: str) -> bytes:
    return hashlib.sha256(f"job changes {secret_key}".encode()).digest()
