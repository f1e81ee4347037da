"""Look up the content-hashed file names of the front-end build."""

import json
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path


@dataclass(frozen=True)
class Assets:
    """The paths of a page's script and style sheet, relative to ``STATIC_URL``. Either path can be empty."""

    script: str = ""
    style: str = ""


class NotBuiltError(Exception):
    """The front-end build is missing or does not include the requested page."""


def load_assets(dist: Path, page: str) -> Assets:
    """Return the assets of ``page`` from its manifest in ``dist``, or raise `NotBuiltError`."""
    manifest = dist / f"{page}.json"
    try:
        return _read_manifest(manifest, manifest.stat().st_mtime_ns)
    except FileNotFoundError:
        raise NotBuiltError("The front end has not been built.") from None


@lru_cache(maxsize=8)
def _read_manifest(manifest: Path, modified_ns: int) -> Assets:
    """Parse a manifest. ``modified_ns`` is in the cache key so that a rebuild invalidates the cache."""
    try:
        (entry,) = (chunk for chunk in json.loads(manifest.read_text("utf-8")).values() if chunk.get("isEntry"))
        if entry["file"].endswith(".css"):
            return Assets(style=entry["file"])
        return Assets(entry["file"], *entry.get("css", []))
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise NotBuiltError(f"Cannot read the front-end build's {manifest.name}: {error}") from error
