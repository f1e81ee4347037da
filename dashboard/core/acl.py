"""ACLs in the form that people read and write: with schemes in words, hidden digests, and passwords. Pure.

Nobody sees the digest of a password (CVE-2019-0201). There is a mask instead, and if somebody sends the mask back, the
existing digest stays.
"""

import re
from collections.abc import Iterable, Sequence

from zkbridge.protocol.editing import AclEntry, make_digest_id

MASK = "•••"
PERMS = {"c": "create children", "d": "delete children", "r": "read", "w": "write", "a": "administer"}
"""The letters in their usual order."""

MOST = 1_000
"""Entries that an ACL can have."""

_HALF = re.compile("[\ud800-\udfff]")
"""Of a character beyond U+FFFF: JSON can have it alone, and no encoding has."""

_DIGEST = re.compile(r"[A-Za-z0-9+/]{27}=")


class BadAcl(ValueError):
    """Raised for an ACL that is not valid. The text says where and why, and has no secrets."""


def masked(ace: AclEntry) -> AclEntry:
    """The same id without the digest of a password. ZooKeeper also accepts 'bob:DIGEST:', so only the first colon
    counts."""
    if ace.scheme != "digest":
        return ace
    user, colon, _ = ace.id.partition(":")
    return AclEntry(ace.scheme, f"{user}:{MASK}" if colon else MASK, ace.perms)


def words(ace: AclEntry) -> str:
    """One entry as a sentence: 'User bob, by password, may read and write.'"""
    return f"{_who(ace)} {_may(ace.perms)}."


def written(scheme: str, id: str, perms: str, user: str | None, password: str | None, place: int) -> AclEntry:
    """An entry from a person, with the digest instead of the password. Raise `BadAcl`. ``place`` counts from 1."""
    entry = f"ACL entry {place}"
    if not scheme or not scheme.isprintable() or len(scheme) > 60:
        raise BadAcl(f"{entry} has no scheme. ZooKeeper's own schemes are world, digest, ip, auth, x509 and sasl.")
    if any(_HALF.search(text) for text in (id, user or "", password or "")):
        raise BadAcl(f"{entry} has an unpaired surrogate in its id, user or password.")
    unknown = set(perms) - PERMS.keys()
    if unknown or not perms:
        raise BadAcl(f"{entry} needs permissions: letters from 'cdrwa' (create, delete, read, write, admin).")
    ordered = "".join(letter for letter in PERMS if letter in perms)
    if user is None and password is None:
        return AclEntry(scheme, id, ordered)
    if scheme != "digest" or id or not user or password is None:
        raise BadAcl(
            f"{entry} is not valid: user and password must be given together, with the scheme 'digest' and "
            "without an id."
        )
    if ":" in user:
        raise BadAcl(f"{entry} has a username that contains ':', which ZooKeeper uses to separate the password.")
    return AclEntry(scheme, make_digest_id(user, password), ordered)


def is_masked(ace: AclEntry) -> bool:
    return ace.scheme == "digest" and ace.id.endswith(MASK)


def unmasked(acl: Sequence[AclEntry], present: Iterable[AclEntry]) -> list[AclEntry]:
    """Replace each mask with the digest that the same user has in ``present``. Raise `BadAcl` if there is none."""
    digests: dict[str, set[str]] = {}
    for ace in present:
        if ace.scheme == "digest":
            digests.setdefault(masked(ace).id, set()).add(ace.id)
    return [_unmasked(ace, digests, place) if is_masked(ace) else ace for place, ace in enumerate(acl, 1)]


def _unmasked(ace: AclEntry, digests: dict[str, set[str]], place: int) -> AclEntry:
    found = digests.get(ace.id, set())
    entry = f"ACL entry {place} has a masked digest"
    if len(found) != 1:
        why = (
            "for a user with several digests in the current ACL"
            if found
            else "for a user who is not in the current ACL"
        )
        raise BadAcl(f"{entry} {why}. Provide the password instead.")
    (known,) = found
    if not _DIGEST.fullmatch(known.rpartition(":")[2]):
        raise BadAcl(f"{entry} that ZooKeeper hides from Zooscope. Provide the password instead.")
    return AclEntry(ace.scheme, known, ace.perms)


def _who(ace: AclEntry) -> str:
    if (ace.scheme, ace.id) == ("world", "anyone"):
        return "Anyone"
    if ace.scheme == "digest":
        user = masked(ace).id.rpartition(":")[0]
        return f"User {user} (digest)" if user else "A digest user"
    if ace.scheme == "ip":
        return f"Any client at {ace.id}"
    if ace.scheme == "auth":
        return "The creator of this ACL"
    if ace.scheme == "sasl":
        return f"User {ace.id} (SASL)"
    if ace.scheme == "x509":
        return f"Certificate {ace.id}"
    if ace.scheme == "super":
        return "The superuser"
    return f"{ace.id} ({ace.scheme})"


def _may(perms: str) -> str:
    if set(perms) == PERMS.keys():
        return "has all permissions"
    can = [PERMS[letter] for letter in PERMS if letter in perms]
    if not can:
        return "has no permissions"
    return f"can {' and '.join(filter(None, (', '.join(can[:-1]), can[-1])))}"
