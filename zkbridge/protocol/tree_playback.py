"""The ``recording.tree`` command, which supplies the znodes for a shareable recording file."""

from __future__ import annotations

from zkbridge.protocol.base import Hex, Message, Ms, Path, Request, Sources
from zkbridge.protocol.history import PastChange


class ReadTree(Request, frozen=True):
    """Read the world-readable znodes, and the changes that were made to them between ``since`` and ``until``."""

    since: Ms
    until: Ms


class ExportScope(Message, frozen=True):
    """The znodes that a recording file may reveal. Anyone can read the file, so only `world:anyone` ACLs count."""

    paths: frozenset[Path] = frozenset()
    """Znodes whose names anyone could list. Znodes that are known to be protected by an ACL are excluded."""
    readable_paths: frozenset[Path] = frozenset()
    """The znodes in ``paths`` that are known to have been world-readable ever since the start of the time range.

    A deleted znode is included if it was world-readable until its deletion.
    """
    sessions: frozenset[Hex] = frozenset()
    """The sessions that own the ephemeral znodes in ``readable_paths``."""
    excluded_roots: frozenset[Path] = frozenset()
    """The roots of the subtrees that are left out."""

    def allows(self, sources: Sources | None) -> bool:
        """Return whether a record may be exported, given the znodes that it is derived from (``sources``).

        A record that declares no sources is never exported.
        """
        return (
            sources is not None
            and self.paths.issuperset(sources.paths)
            and self.readable_paths.issuperset(sources.data)
            and self.sessions.issuperset(sources.sessions)
        )

    def excludes_descendant_of(self, path: Path) -> bool:
        prefix = path.rstrip("/") + "/"
        return any(root.startswith(prefix) for root in self.excluded_roots)


class RecordedTree(Message, frozen=True):
    """The tree data of a recording file.

    Attributes:
        body: Gzipped JSON with the ``frames`` of the ``children``, ``znode`` and ``changes`` topics, as in a
            `zkbridge.protocol.recording.EncodedSegment`. Here, the ``children`` topic lists all children of a znode
            and omits the ``order`` field.
        log: The last change of each znode before the time range, followed by the changes within the range.
        scope: What the file is allowed to reveal.
    """

    body: bytes
    log: list[PastChange]
    scope: ExportScope
