"""Receive uploaded files into temporary storage, after the sender's permission has been checked."""

import asyncio
import hashlib
import tempfile
import weakref
from collections.abc import AsyncIterator
from typing import Any

import msgspec
from django.conf import settings

from dashboard.accounts.api_request import ApiRequest
from dashboard.core import errors
from dashboard.core.errors import RequestError

# An `UploadSpace` has room for this many files of the maximum upload size. One user can occupy at most half of it.
MAX_FULL_SIZE_UPLOADS = 4


class Upload(msgspec.Struct, frozen=True):
    """A received file. ``file`` is an open, unnamed temporary file that the caller must close."""

    file: Any
    length: int
    sha256: str

    @property
    def audit_parameters(self) -> dict[str, Any]:
        return {"length": self.length, "sha256": self.sha256}


class _QuotaExceededError(Exception):
    """Raised if an upload exceeds the quota, or has been evicted to make room for another upload."""


class _PendingUpload:
    """An upload that counts against the quota. ``file`` becomes None once the upload is handed to the caller."""

    def __init__(self, username: str) -> None:
        self.username = username
        self.length = 0
        self.file: Any = tempfile.TemporaryFile()  # noqa: SIM115 - it outlives the request
        self.digest = hashlib.sha256()

    def write(self, chunk: bytes) -> None:
        self.file.write(chunk)
        self.digest.update(chunk)


class UploadSpace:
    """Enforce a disk quota for uploaded files.

    A file counts against the quota until it is garbage-collected. When the quota is exhausted, an unfinished upload is
    evicted from the user who occupies the most space. This keeps users from blocking others with uploads that never
    finish.
    """

    def __init__(self) -> None:
        self._uploads: set[_PendingUpload] = set()

    async def receive(self, request: ApiRequest) -> Upload:
        """Store the request body, or raise `RequestError`. The caller must have checked the permission."""
        try:
            return await self._receive(request.auth.get_username(), _iterate_body(request))
        except _QuotaExceededError:
            message = "The upload quota is in use by other large files."
            raise RequestError(errors.make_problem("too-many", message, "Try again in a few minutes.")) from None
        except OSError as error:
            message = f"The web process cannot write the upload to disk: {error.strerror or 'it cannot be written'}."
            hint = "Free space in its temporary directory, then upload the file again."
            raise RequestError(errors.make_problem("failed", message, hint)) from None

    async def _receive(self, username: str, chunks: AsyncIterator[bytes]) -> Upload:
        upload = _PendingUpload(username)
        file = upload.file
        self._uploads.add(upload)
        try:
            async for chunk in chunks:
                self._reserve(upload, len(chunk))
                await asyncio.to_thread(upload.write, chunk)
            if upload not in self._uploads:
                raise _QuotaExceededError
            file.seek(0)
        except BaseException:
            self._uploads.discard(upload)
            file.close()
            raise
        upload.file = None
        weakref.finalize(file, self._uploads.discard, upload)
        return Upload(file, upload.length, upload.digest.hexdigest())

    def _reserve(self, upload: _PendingUpload, length: int) -> None:
        """Reserve ``length`` more bytes for an upload, evicting others if necessary."""
        if upload not in self._uploads:
            raise _QuotaExceededError
        upload.length += length
        capacity = MAX_FULL_SIZE_UPLOADS * settings.MAX_UPLOAD
        if self._used_bytes(upload.username) > capacity // 2:
            raise _QuotaExceededError
        while self._used_bytes() > capacity:
            in_progress = (other for other in list(self._uploads) if other.file is not None)
            victim = max(in_progress, key=lambda other: (self._used_bytes(other.username), other.length))
            self._uploads.discard(victim)
            if victim is upload:
                raise _QuotaExceededError
            victim.file.truncate(0)

    def _used_bytes(self, username: str = "") -> int:
        """Return the number of bytes used by ``username``, or by all users if ``username`` is empty."""
        uploads = list(self._uploads)  # A copy, because the garbage collector can remove uploads at any time.
        return sum(upload.length for upload in uploads if not username or upload.username == username)


async def _iterate_body(request: ApiRequest) -> AsyncIterator[bytes]:
    """Yield the request body in chunks. A small body is already buffered, so it is yielded as a single chunk."""
    body = request.scope.get("body")
    if body is None:
        yield request.read()
    else:
        async for chunk in body:
            yield chunk
