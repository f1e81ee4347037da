"""Changes the files of a stopped server, for states that would need billions of writes."""

from __future__ import annotations

import struct
import zlib
from pathlib import Path

_STAT = struct.Struct("!qqqqiiiqq")
"""The Stat in a snapshot: czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, pzxid."""

_SEAL = struct.pack("!i", 1) + b"/"
"""The bytes after the checksum at the end of a snapshot."""


def set_version(home: Path, path: str, version: int) -> None:
    """Change the version of a znode in the newest snapshot below ``home``. The server must write no digests."""
    file = max((home / "data/version-2").glob("snapshot.*"), key=lambda found: int(found.suffix[1:], 16))
    content = bytearray(file.read_bytes())
    name = struct.pack("!i", len(path)) + path.encode()
    at = content.index(name) + len(name)
    (length,) = struct.unpack_from("!i", content, at)
    at += 4 + max(length, 0) + 8  # the length of the data, and the number of the ACL
    stat = list(_STAT.unpack_from(content, at))
    stat[4] = version
    _STAT.pack_into(content, at, *stat)
    end = len(content) - len(_SEAL) - 8
    assert content.endswith(_SEAL), "it has more than one checksum"
    struct.pack_into("!q", content, end, zlib.adler32(content[:end]))
    file.write_bytes(content)
