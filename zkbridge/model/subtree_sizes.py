"""Adds up what is in a tree, and finds the places that hold most of it. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from zkbridge.model.znode import parent_of
from zkbridge.protocol.base import Path

PART = 0.01
"""A place is heavy if it holds this part of everything, besides the heavy places below it."""

SLICE = 5_000
"""Places that are added up before other work has its turn."""


class Weights:
    """`add` what each place holds by itself, and then `fold` once. After that, ``whole`` has what each place holds
    together with all below it."""

    def __init__(self) -> None:
        self.whole: dict[Path, int] = {}
        self.heavy: list[Path] = []
        """At most 100 places, as long as no weight is negative."""

    def add(self, path: Path, weight: int) -> None:
        self.whole[path] = self.whole.get(path, 0) + weight

    def fold(self) -> Iterator[None]:
        """Go through all of it. It yields now and then, so that other work can have its turn."""
        whole, rest = self.whole, dict(self.whole)
        least = max(1.0, sum(weight for weight in rest.values() if weight > 0) * PART)
        levels: dict[int, list[Path]] = {}
        for path in rest:
            levels.setdefault(_depth(path), []).append(path)
        seen = 0
        for depth in range(max(levels, default=0), -1, -1):
            for path in levels.get(depth, ()):
                seen += 1
                if seen % SLICE == 0:
                    yield
                heavy = rest[path] >= least
                if heavy:
                    self.heavy.append(path)
                if not depth:
                    continue
                above = parent_of(path)
                if above not in whole:
                    whole[above] = rest[above] = 0
                    levels.setdefault(depth - 1, []).append(above)
                whole[above] += whole[path]
                rest[above] += 0 if heavy else rest[path]


def _depth(path: Path) -> int:
    return 0 if path == "/" else path.count("/")
