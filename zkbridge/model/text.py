"""Format numbers, durations and names for display."""

import re
from collections.abc import Sequence

from zkbridge.common.abbreviation import MAX_NAME_CHARS, abbreviate, escape_invisible
from zkbridge.common.url_secrets import SECRET_PARAMETER_NAME, mask_secrets

# Matches the random prefix of a znode name: "_c_<UUID>-" for Curator, or 32 hexadecimal digits for kazoo. A name that
# consists of only those 32 digits does not match.
_RANDOM_PREFIX = re.compile(r"^(_c_[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}-|[0-9a-f]{32}(?=.))")

_MAX_LISTED_NAME_CHARS = 60

_MAX_SEARCHED_CHARS = 1_000
# Passwords often contain an unescaped "@" or "/", so these patterns reach to the last "@" before the next URL.
_USERINFO_IN_SENTENCE = re.compile(r"://(?![^:@/]*/)(?:(?!://)\S){0,1000}@")
_USERINFO = re.compile(
    r"(?<=://)(?:[^/:]*:(?!//)(?:(?!://).)*|[^/\s]*)@"
    r"|(?<=%2F%2F)(?:(?!%2F).)*(?:%40|@)"  # In a znode's name, a URL is percent-encoded.
    r"|(?<!\S)[^\s:]*:(?!//|%2F%2F|\d{1,5}@)(?:(?!://)\S)*@",  # user:password@host, but not worker:1@host
    re.IGNORECASE | re.DOTALL,
)
# A colon that no port follows, in a URL whose "@" may have been cut off.
_UNFINISHED_USERINFO = re.compile(r"(?<=://)[^/:\[]*:(?!\d{1,5}(?:[/,;?\s]|$)).*", re.DOTALL)
# Before a colon, only a name that means a secret counts: "svc-auth: host:80" and "compass: node-1" are members' names.
_SECRET_PARAMETER = re.compile(
    rf"({SECRET_PARAMETER_NAME}(?: *= *|%3D)"
    r"|(?:auth|authorization|token): +(?:Bearer|Basic) +"
    r"|(?:(?<![a-z-])(?:pass|auth)|passw(?:or)?d|passphrase|pwd|secret|token|credentials?"
    r"|(?:api|access|account|secret)[_-]?key): +)"
    r"""(?:'[^']*'|"[^"]*"|\{[^}]*}|[^&;\s]+)""",
    re.IGNORECASE,
)


def remove_credentials(name: str, *, is_truncated: bool = False) -> str:
    """Return the start of a name, without a URL's user and password, or the value of a parameter like ``password``.

    Call this before the name is shortened or split, which can make them unrecognizable.
    """
    text = name[:_MAX_SEARCHED_CHARS]
    if "=" in text or "%" in text or ": " in text:
        text = _SECRET_PARAMETER.sub(r"\1…", text)
    if "@" in text or "%40" in text:
        text = _USERINFO.sub("", text)
    is_shortened = is_truncated or len(name) > _MAX_SEARCHED_CHARS or "…" in text
    return _UNFINISHED_USERINFO.sub("…", text) if is_shortened else text


def sanitize_name(name: str, max_length: int = MAX_NAME_CHARS) -> str:
    """Make an untrusted name safe to display by escaping invisible characters and limiting its length.

    It also loses the secrets of any URL. That comes first, because the abbreviation would keep a password at the end.
    """
    name = mask_secrets(name, "…")
    name = _USERINFO_IN_SENTENCE.sub("://", name) if "@" in name else name
    return abbreviate(escape_invisible(abbreviate(name, 2 * max_length)), max_length)


def shorten_name(name: str) -> str:
    """Replace the random prefix that Curator and kazoo add to a name with an ellipsis, as in '…latch-0000000003'."""
    return sanitize_name(_RANDOM_PREFIX.sub("…", name))


def format_timeout(ms: float) -> str:
    """Format a configured duration without trailing zeros: '4 s', '2.5 s'."""
    return f"{ms / 1000:g} s"


def format_bytes(size: float) -> str:
    """Format a size, for example as '512 bytes', '1.5 KiB' or '2.4 MiB'."""
    for unit, unit_bytes in (("GiB", 2**30), ("MiB", 2**20), ("KiB", 2**10)):
        if size >= unit_bytes:
            return f"{size / unit_bytes:,.1f} {unit}"
    return format_count(round(size), "byte")


def format_ordinal(number: int) -> str:
    """Format an ordinal number, such as '1st', '2nd' or '11th'."""
    if number % 100 in (11, 12, 13):
        return f"{number}th"
    suffix = {1: "st", 2: "nd", 3: "rd"}.get(number % 10, "th")
    return f"{number}{suffix}"


def format_count(number: int, singular: str, plural: str = "") -> str:
    """Format a number with a singular or plural noun, such as '1 server' or '12,345 znodes'."""
    noun = singular if number == 1 else (plural or f"{singular}s")
    return f"{number:,} {noun}"


def format_list(items: Sequence[str], conjunction: str = "and") -> str:
    """Join items into an English list, such as 'a and b' or 'a, b and c'."""
    return f" {conjunction} ".join([", ".join(items[:-1]), items[-1]] if len(items) > 1 else items)


def format_names(names: Sequence[str], limit: int = 3) -> str:
    """List untrusted names within a bounded length, as in 'a, b, c and 7 more'."""
    listed = [sanitize_name(name, _MAX_LISTED_NAME_CHARS) for name in names[:limit]]
    return format_list([*listed, f"{len(names) - limit:,} more"] if len(names) > limit else listed)


def capitalize_name(name: str) -> str:
    """Capitalize a name such as 'broker 2' to start a sentence. An ID, such as 'pg1' or 'nn1 (host)', is unchanged."""
    return name[:1].upper() + name[1:] if " " in name.partition(" (")[0] else name
