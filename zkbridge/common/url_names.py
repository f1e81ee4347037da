"""Znode names that are encoded URLs, as in Dubbo. The dashboard shows them decoded, so its filters match both forms."""

from __future__ import annotations

import re
from urllib.parse import unquote

# The front end has the same pattern, in format/names.ts.
URL_SCHEME_PATTERN = r"[a-z][a-z0-9+.-]{0,30}(?::|%3A)%2F%2F"
_ENCODED_URL = re.compile(URL_SCHEME_PATTERN, re.IGNORECASE)


def decode_url_name(name: str) -> str:
    return unquote(name) if "%" in name and _ENCODED_URL.match(name) else name


def name_contains(name: str, text: str) -> bool:
    """Return whether the stored or the decoded name contains ``text``."""
    return text in name or ("%" in name and text in decode_url_name(name))
