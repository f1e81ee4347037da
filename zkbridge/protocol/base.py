"""What every message of the protocol is made of.

Absent means "not known" or "not so": a value that equals its default is left
out of the JSON, and ``null`` never stands for anything but "removed" in a
delta (see `zkbridge.protocol.patch`).
"""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

Ms = float
"""A time in ms since 1970-01-01 UTC on the bridge's clock, with a fraction."""

Hex = str
"""A 64-bit number such as a zxid or a session id, as ``0x…``, because JavaScript cannot keep integers above 2**53."""

Path = str
"""An absolute path of a znode, as ZooKeeper spells it: ``/``, ``/election/c_0000000003``."""


class Message(msgspec.Struct, omit_defaults=True, frozen=True):
    """A value that the bridge or the web process sends. Receivers ignore unknown fields."""


class Request(msgspec.Struct, omit_defaults=True, frozen=True, forbid_unknown_fields=True):
    """A value that a client sends. Unknown fields are refused."""


class Sources(Message, frozen=True):
    """The znodes that a record is derived from. Visibility is decided from these, never from the record's text."""

    paths: list[Path] = []
    """Znodes whose path or existence the record reveals."""
    data: list[Path] = []
    """Znodes whose data it reveals, such as the name of a member."""
    sessions: list[Hex] = []
    """Sessions whose data-derived names it reveals. They distinguish successive ephemerals at the same path."""

    @classmethod
    def of(cls, paths: Iterable[Path] = (), data: Iterable[Path] = (), sessions: Iterable[Hex] = ()) -> Sources:
        """Sort and deduplicate the paths, and drop empty ones."""
        return cls(sorted(set(paths) - {""}), sorted(set(data) - {""}), sorted(set(sessions) - {""}))

    def __or__(self, other: Sources) -> Sources:
        return Sources.of((*self.paths, *other.paths), (*self.data, *other.data), (*self.sessions, *other.sessions))


class Problem(Message, frozen=True):
    """An error. ``code`` is stable and machine-readable: lower-case words joined by hyphens.
    ``message`` describes what failed, and ``hint`` what to do next."""

    code: str
    message: str
    hint: str = ""


class Refused(Exception):
    """Raised for a call that was not carried out. Only with the code 'unknown' it may have been."""

    def __init__(self, code: str, text: str, hint: str = "") -> None:
        super().__init__(text)
        self.problem = Problem(code, text, hint)
