"""Finds the files of the built front end, which have a hash in their names."""

import json
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path


@dataclass(frozen=True)
class Assets:
    """The files that a page loads; '' for none. Their names begin at the static address."""

    script: str = ""
    style: str = ""


class NotBuilt(Exception):
    """Raised if the front end, or this page, has not been built."""


def load_assets(dist: Path, page: str) -> Assets:
    """The current files of ``page`` in the build ``dist`` (static/build.js). Raise `NotBuilt` if there is none."""
    manifest = dist / f"{page}.json"
    try:
        return _load(manifest, manifest.stat().st_mtime_ns)
    except FileNotFoundError:
        raise NotBuilt("The front end has not been built.") from None


@lru_cache(maxsize=8)
def _load(manifest: Path, changed: int) -> Assets:
    try:
        (entry,) = (chunk for chunk in json.loads(manifest.read_text("utf-8")).values() if chunk.get("isEntry"))
        if entry["file"].endswith(".css"):
            return Assets(style=entry["file"])
        return Assets(entry["file"], *entry.get("css", []))
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise NotBuilt(f"Cannot read the front-end build's {manifest.name}: {error}") from error
