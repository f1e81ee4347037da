"""Files in the body of a request. They are written to the disk after the permission of the sender has been checked."""

import asyncio
import hashlib
import tempfile
import weakref
from collections.abc import AsyncIterator
from typing import Any

import msgspec
from django.conf import settings
from django.http import HttpRequest

from dashboard.core import errors
from dashboard.core.errors import RequestError

MOST = 4
"""Files of the largest size that fit into an `UploadSpace`. One person can use half of it."""


class Upload(msgspec.Struct, frozen=True):
    """``file`` is open and has no name. The caller must close it."""

    file: Any
    length: int
    sha256: str

    @property
    def described(self) -> dict[str, Any]:
        """What the audit row says about it."""
        return {"length": self.length, "sha256": self.sha256}


class _Full(Exception):
    """There is no room for a file, or no more."""


class _Sent:
    """What has come of a file from ``who``. Once all is there, ``file`` belongs to those who read it."""

    def __init__(self, who: str) -> None:
        self.who, self.length = who, 0
        self.file: Any = tempfile.TemporaryFile()  # noqa: SIM115 - it outlives the request
        self.digest = hashlib.sha256()

    def write(self, piece: bytes) -> None:
        self.file.write(piece)
        self.digest.update(piece)


class UploadSpace:
    """Disk space for files that people send, until nobody reads them any more.

    If it is full, a file is dropped that is still being sent by the person with the most data. So nobody can block
    others with files that never end.
    """

    def __init__(self) -> None:
        self._files: set[_Sent] = set()

    async def receive(self, request: HttpRequest) -> Upload:
        """The body of ``request``. Raise `RequestError` if it could not be stored. The caller must have checked the
        permission."""
        try:
            return await self._receive(request.auth.get_username(), _pieces(request))  # type: ignore[attr-defined]
        except _Full:
            words = "The upload quota is in use by other large files."
            raise RequestError(errors.make_problem("too-many", words, "Try again in a few minutes.")) from None
        except OSError as error:
            words = f"The web process cannot write the upload to disk: {error.strerror or 'it cannot be written'}."
            hint = "Free space in its temporary directory, then upload the file again."
            raise RequestError(errors.make_problem("failed", words, hint)) from None

    async def _receive(self, who: str, pieces: AsyncIterator[bytes]) -> Upload:
        sent = _Sent(who)
        file = sent.file
        self._files.add(sent)
        try:
            async for piece in pieces:
                self._make_room(sent, len(piece))
                await asyncio.to_thread(sent.write, piece)
            if sent not in self._files:
                raise _Full
            file.seek(0)
        except BaseException:
            self._files.discard(sent)
            file.close()
            raise
        sent.file = None
        weakref.finalize(file, self._files.discard, sent)
        return Upload(file, sent.length, sent.digest.hexdigest())

    def _make_room(self, sent: _Sent, length: int) -> None:
        """For more of a file. Raise `_Full` where there is none."""
        if sent not in self._files:
            raise _Full
        sent.length += length
        size = MOST * settings.MAX_UPLOAD
        if self._taken(sent.who) > size // 2:
            raise _Full
        while self._taken() > size:
            coming = (one for one in list(self._files) if one.file is not None)
            most = max(coming, key=lambda one: (self._taken(one.who), one.length))
            self._files.discard(most)
            if most is sent:
                raise _Full
            most.file.truncate(0)

    def _taken(self, who: str = "") -> int:
        """Bytes of the files of one person, or of all."""
        return sum(one.length for one in list(self._files) if who in ("", one.who))


async def _pieces(request: HttpRequest) -> AsyncIterator[bytes]:
    """Of a small one there is but one, which daphne has read."""
    body = request.scope.get("body")  # type: ignore[attr-defined]
    if body is None:
        yield request.read()
    else:
        async for piece in body:
            yield piece
