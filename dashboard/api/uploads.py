"""Receive uploaded files into temporary storage, after the sender's permission has been checked."""

import asyncio
import hashlib
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import IO, Any
from weakref import WeakKeyDictionary

import msgspec
from django.conf import settings

from dashboard.accounts.api_request import ApiRequest
from dashboard.accounts.viewers import get_quota_owner
from dashboard.core import errors
from dashboard.core.errors import RequestError

# An `UploadSpace` has room for this many files of the maximum upload size. One user can occupy at most half of it.
MAX_FULL_SIZE_UPLOADS = 4


class Upload(msgspec.Struct, frozen=True):
    """A received file. ``file`` is an open, unnamed temporary file."""

    file: Any
    length: int
    sha256: str


@dataclass
class _Reservation:
    username: str
    length: int = 0


class UploadSpace:
    """Enforce a disk quota for uploaded files. A file counts against the quota until it is closed."""

    def __init__(self) -> None:
        # The keys are weak references, so that a file that nobody closes stops counting once it is garbage-collected.
        # Normally, the job closes the file, or `receive` does after an error. But a request can end without an error
        # and without a job, for example if it repeats an earlier request with the same idempotency key.
        self._reservations = WeakKeyDictionary[IO[bytes], _Reservation]()

    @asynccontextmanager
    async def receive(self, request: ApiRequest) -> AsyncIterator[Upload]:
        """Store the request body, or raise `RequestError`. The caller must have checked the permission.

        The block must start a job that closes the file. If the block fails, the file is closed here. Cancellation does
        not close it, because the job starts even if the client disconnects.
        """
        try:
            upload = await self._store(get_quota_owner(request.auth.get_username()), _iterate_body(request))
        except OSError as error:
            message = f"The web process cannot write the upload to disk: {error.strerror or 'it cannot be written'}."
            hint = "Free space in its temporary directory, then upload the file again."
            raise RequestError(errors.make_error("failed", message, hint)) from None
        try:
            yield upload
        except Exception:
            upload.file.close()
            raise

    async def _store(self, username: str, chunks: AsyncIterator[bytes]) -> Upload:
        file = tempfile.TemporaryFile()  # noqa: SIM115 - it outlives the request
        digest = hashlib.sha256()

        def write(chunk: bytes) -> None:
            file.write(chunk)
            digest.update(chunk)

        reservation = self._reservations[file] = _Reservation(username)
        try:
            async for chunk in chunks:
                reservation.length += len(chunk)
                self._check_quota(username)
                await asyncio.to_thread(write, chunk)
            file.seek(0)
        except BaseException:
            file.close()
            raise
        return Upload(file, reservation.length, digest.hexdigest())

    def _check_quota(self, username: str) -> None:
        reservations = [reservation for file, reservation in self._reservations.items() if not file.closed]
        total_bytes = sum(reservation.length for reservation in reservations)
        user_bytes = sum(reservation.length for reservation in reservations if reservation.username == username)
        capacity_bytes = MAX_FULL_SIZE_UPLOADS * settings.MAX_UPLOAD
        if total_bytes > capacity_bytes or user_bytes > capacity_bytes // 2:
            message = "The upload quota is in use by other large files."
            raise RequestError(errors.make_error("too-many", message, "Try again in a few minutes."))


async def _iterate_body(request: ApiRequest) -> AsyncIterator[bytes]:
    """Yield the request body in chunks. A small body is already buffered, so it is yielded as a single chunk."""
    body = request.scope.get("body")
    if body is None:
        yield request.read()
    else:
        async for chunk in body:
            yield chunk
