"""Mask the secrets in znodes whose name is a URL, such as Dubbo's ``dubbo%3A%2F%2Fhost%3Fpassword%3DSECRET``.

This is for what leaves Zooscope without values: notifications, and recording files without data.
`zkbridge.common.name_masks` builds on it for users who may not read all values.
"""

import hmac
import re
import secrets
from collections.abc import Callable
from typing import Any
from urllib.parse import quote, unquote

import msgspec

SECRET_PARAMETER_NAME = (
    r"(?:(?<!by)pass(?:w(?:or)?d|phrase)?|pwd|auth|secret|token|credentials?"  # noqa: S105
    r"|(?:api|access|account|secret)[_-]?key)"
)


def _compile_secret(character: str) -> re.Pattern[str]:
    """Match the value of a secret parameter, or the user and the password before a host, at any depth of encoding.

    A parameter can follow a semicolon, as in JDBC. Only ``&`` ends its value, because a password can have a semicolon.
    """
    return re.compile(
        rf"((?:[?&;]|%(?:25)*(?:3F|26|3B))[\w.-]{{0,100}}?{SECRET_PARAMETER_NAME}(?:=|%(?:25)*3D))((?:(?!&|%26){character})+)"
        rf"|(%(?P<depth>(?:25)*)2F%(?P=depth)2F)((?:(?!%(?P=depth)[23]F){character}){{1,1000}})(?=%(?P=depth)40|@)",
        re.IGNORECASE,
    )


_SECRET = _compile_secret(r"""[^/\s"`]""")
_SECRET_IN_PATH = _compile_secret("[^/]")  # A space ends a name only in a sentence.
# Matches wherever `_SECRET` can, also inside a link or in JSON.
_SIGN_OF_SECRET = re.compile(rf"{SECRET_PARAMETER_NAME}(?:=|%(?:25)*3D)|%(?:25)*2F%(?:25)*2F", re.IGNORECASE)
_QUERY_VALUE = re.compile(r"(?<==)[^&]+")

# With a known key, a mask would confirm guesses. Masks therefore differ after a restart.
_KEY = secrets.token_bytes(32)

MASK_PREFIX = "masked-"
CODE_CHARS = 12


def may_have_secret(text: str) -> bool:
    """Return False if there is nothing to mask. This is much quicker than decoding and walking JSON."""
    return ("%" in text or "?" in text or "&" in text or ";" in text) and _SIGN_OF_SECRET.search(text) is not None


def replace_secrets(text: str, get_mask: Callable[[str, int], str], *, is_path: bool = False) -> str:
    """Replace each secret with the result of ``get_mask``, which gets the secret and the position of its end."""

    def replace(match: re.Match[str]) -> str:
        start, secret = match.group(1, 2) if match[1] else match.group(3, 5)
        return start + get_mask(secret, match.end())

    pattern = _SECRET_IN_PATH if is_path else _SECRET
    return pattern.sub(replace, text) if "%" in text or "=" in text else text


def mask_secrets(text: str, mask: str = "") -> str:
    """Replace each secret with ``mask``. By default, each gets its own mask, so that distinct paths stay distinct."""
    return replace_secrets(text, lambda secret, end: mask or _derive_mask(secret))


def _derive_mask(secret: str) -> str:
    return MASK_PREFIX + hmac.digest(_KEY, secret.encode(errors="replace"), "sha256").hex()[:CODE_CHARS]


def mask_query(url: str, mask: Callable[[str], str] = mask_secrets) -> str:
    """Apply ``mask`` to the parameters of a link or of a topic's key, which encode a path once more."""

    def replace(match: re.Match[str]) -> str:
        masked = mask(value := unquote(match[0]))
        return match[0] if masked == value else quote(masked, safe="")

    return _QUERY_VALUE.sub(replace, url)


def mask_json(value: Any) -> Any:
    """Mask all keys and strings of a JSON value. The fields ``topic`` and ``link`` are masked with `mask_query`."""
    if isinstance(value, dict):
        return {
            mask_secrets(key): mask_query(item)
            if key in ("topic", "link") and isinstance(item, str)
            else mask_json(item)
            for key, item in value.items()
        }
    if isinstance(value, list | tuple):
        return list(map(mask_json, value))
    return mask_secrets(value) if isinstance(value, str) else value


def mask_encoded_json(text: bytes) -> bytes:
    """Like `mask_json`, but quick for the usual text without a URL, which is returned as it is."""
    return msgspec.json.encode(mask_json(msgspec.json.decode(text))) if may_have_secret(text.decode()) else text
