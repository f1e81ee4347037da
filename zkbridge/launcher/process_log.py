"""Writes and follows the file of records, to which all processes of a lab add lines."""

from __future__ import annotations

import logging
import os
from pathlib import Path
from typing import BinaryIO

import msgspec

from zkbridge.model.process_log import ProcessRecord, decode_record, encode_record

log = logging.getLogger(__name__)

CHUNK = 1 << 20
"""Bytes read at a time. A reader that is far behind needs several calls."""

LONGEST = 1 << 16
"""Bytes of the longest line that can be a record."""


class Writer:
    """Adds records. Each is a single write to a file that is opened for appending, so lines of several processes never
    mix."""

    def __init__(self, path: Path | str) -> None:
        self._file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o600)

    def write(self, record: ProcessRecord) -> None:
        os.write(self._file, encode_record(record))

    def close(self) -> None:
        os.close(self._file)


class Tail:
    """Follows the file from its beginning. The file need not exist yet."""

    def __init__(self, path: Path | str) -> None:
        self._path = path
        self._file: BinaryIO | None = None
        self._rest = b""

    def read_new(self) -> list[ProcessRecord]:
        """The records since the last call; [] if there are none. Never blocks.

        A last line without a newline waits for the next call. A line that is not a record is logged and skipped.
        """
        if self._file is None:
            try:
                self._file = open(self._path, "rb", buffering=0)  # noqa: SIM115 - kept open between calls
            except FileNotFoundError:
                return []
        *lines, self._rest = (self._rest + self._file.read(CHUNK)).split(b"\n")
        if len(self._rest) > LONGEST:
            log.warning("%s: dropped %d bytes without a newline", self._path, len(self._rest))
            self._rest = b""
        return [record for line in lines if line and (record := self._decode(line)) is not None]

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None

    def _decode(self, line: bytes) -> ProcessRecord | None:
        try:
            return decode_record(line)
        except (msgspec.DecodeError, UnicodeDecodeError) as error:
            log.warning("%s: skipped an invalid record: %s", self._path, error)
            return None
