"""The visibility policy: what viewers may learn about a znode.

All code that shows znodes to users consults `Visibility`. The policy combines the hidden and redacted paths in the
cluster's configuration (`zkbridge.model.hidden`) with the ACLs that apply to Zooscope's own credentials. ZooKeeper uses
one permission, READ, for both getData and getChildren, so the descendants of an unreadable znode cannot be
listed either.

Zooscope cannot rely on the servers to enforce ACLs. The learner, the tracing proxy and the servers' watch lists all
bypass ACLs. This module is about the present. `zkbridge.features.history.past_access` decides about recorded changes.
"""

from collections.abc import Collection, Iterable, Iterator
from enum import Enum, auto
from typing import NamedTuple, Protocol

from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import Znode, parent_of
from zkbridge.protocol.base import Path


class Access(Enum):
    """How much of a znode may be shown."""

    # Nothing may be shown, because the configuration hides the znode.
    HIDDEN = auto()
    # Nothing may be shown, because Zooscope's credentials cannot list one of the znode's ancestors.
    UNLISTED = auto()
    # Only the name and the Stat may be shown, because Zooscope's credentials cannot read the znode.
    UNREADABLE = auto()
    # Everything except the data may be shown, because the configuration redacts the znode.
    REDACTED = auto()
    READABLE = auto()

    @property
    def shows_name(self) -> bool:
        return self not in (Access.HIDDEN, Access.UNLISTED)


class MirroredTree(Protocol):
    """The part of `zkbridge.mirror.tree.Tree` that the policy needs."""

    def get(self, path: Path) -> Znode | None: ...

    @property
    def unreadable(self) -> Collection[Path]: ...


class Visibility:
    """Decide what may be shown of a znode. Paths are relative to the chroot."""

    def __init__(self, configured: PathFilter, tree: MirroredTree) -> None:
        self.configured = configured
        self._tree = tree

    def access(self, path: Path) -> Access:
        if self.configured.hides(path):
            return Access.HIDDEN
        if self.unlistable_ancestor(path) is not None:
            return Access.UNLISTED
        if path in self._tree.unreadable:
            return Access.UNREADABLE
        return Access.REDACTED if self.configured.redacts(path) else Access.READABLE

    def shows_observed(self, path: Path) -> bool:
        """Return whether a path that was reported by the tracing proxy or in a server's watch list may be shown.

        The path is shown only if the mirror knows that its parent can be listed. An ancestor that is missing from the
        tree may be unreadable, because servers send no event when an unreadable znode is created.
        """
        return not self.configured.hides(path) and self.can_list_parent(path)

    def can_list_parent(self, path: Path) -> bool:
        """Return whether the mirror knows that the parent can be listed. A hidden parent counts as missing."""
        if path == "/":
            return True
        parent = parent_of(path)
        is_known = self._tree.get(parent) is not None and not self.configured.hides(parent)
        return is_known and self.unlistable_ancestor(path) is None

    def unlistable_ancestor(self, path: Path) -> Path | None:
        """Return the nearest unreadable ancestor that keeps ``path`` from being listed, or None."""
        if not self._tree.unreadable:
            return None
        child = path
        for ancestor in ancestors(path):
            # The mirror holds a child of an unreadable znode only if a user has opened it by its full path.
            if ancestor in self._tree.unreadable and self._tree.get(child) is None:
                return ancestor
            child = ancestor
        return None


class Revocation(NamedTuple):
    """The loss of read access to some znodes.

    Attributes:
        unreadable: The znodes that have become unreadable. Some of them may already have been deleted.
        pruned: Their descendants, which were removed from the tree without being recorded in the change log.
    """

    unreadable: Collection[Path]
    pruned: Collection[Path] = ()


def ancestors(path: Path) -> Iterator[Path]:
    """Yield the ancestors of ``path``, from its parent up to the root."""
    while path != "/":
        path = parent_of(path)
        yield path


def with_ancestors(paths: Iterable[Path]) -> set[Path]:
    """Return ``paths`` and all their ancestors. For efficiency, each shared ancestor is visited only once."""
    result: set[Path] = set()
    for path in paths:
        while path not in result:
            result.add(path)
            path = parent_of(path) if path != "/" else path
    return result
