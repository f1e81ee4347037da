"""Parse, describe and mask ACL entries for the API.

Password digests are never shown (CVE-2019-0201). They are replaced with a mask. If a client submits an entry that still
contains the mask, the entry keeps its existing digest.
"""

import base64
import re
from collections.abc import Iterable, Sequence

from kazoo.security import make_digest_acl_credential

from zkbridge.protocol.editing import AclEntry

MASK = "•••"
# Maps each permission letter to its description, in ZooKeeper's usual order.
PERMISSION_LABELS = {"c": "create children", "d": "delete children", "r": "read", "w": "write", "a": "administer"}

MAX_ENTRIES = 1_000

# JSON allows unpaired surrogates, but they cannot be encoded as UTF-8.
_SURROGATE = re.compile("[\ud800-\udfff]")

# The size of a SHA-1 digest. Servers can be configured to use a longer one.
MIN_DIGEST_BYTES = 20


class InvalidAclError(ValueError):
    """An ACL is invalid. The message names the entry, and contains no secrets."""


def mask_digest(ace: AclEntry) -> AclEntry:
    """Replace the entry's password digest with `MASK`.

    Everything after the first colon is masked, because ZooKeeper also accepts an ID with a trailing colon, such as
    "bob:DIGEST:".
    """
    if ace.scheme != "digest":
        return ace
    user, colon, _ = ace.id.partition(":")
    return AclEntry(ace.scheme, f"{user}:{MASK}" if colon else MASK, ace.perms)


def describe_entry(ace: AclEntry) -> str:
    """Return a sentence that describes the entry, such as "User bob (digest) can read and write"."""
    return f"{_describe_identity(ace)} {_describe_permissions(ace.perms)}."


def parse_entry(scheme: str, id: str, perms: str, user: str | None, password: str | None, position: int) -> AclEntry:
    """Validate an entry from a request, and replace its password with a digest.

    ``position`` is the entry's 1-based position in the ACL. It is used in error messages.

    Raises:
        InvalidAclError: The entry is invalid.
    """
    entry = f"ACL entry {position}"
    if not scheme or not scheme.isprintable() or len(scheme) > 60:
        raise InvalidAclError(
            f"{entry} has no scheme. ZooKeeper's own schemes are world, digest, ip, auth, x509 and sasl."
        )
    if any(_SURROGATE.search(text) for text in (id, user or "", password or "")):
        raise InvalidAclError(f"{entry} has an unpaired surrogate in its id, user or password.")
    unknown = set(perms) - PERMISSION_LABELS.keys()
    if unknown or not perms:
        raise InvalidAclError(f"{entry} needs permissions: letters from 'cdrwa' (create, delete, read, write, admin).")
    if scheme == "auth" and id:  # Many zkCli guides put user:password here, which would end up in the audit log.
        raise InvalidAclError(
            f"{entry} has an id, which ZooKeeper ignores: 'auth' stands for Zooscope's own identities. "
            "Leave the id empty, or use the scheme 'digest' for another user."
        )
    ordered_perms = "".join(letter for letter in PERMISSION_LABELS if letter in perms)
    if user is None and password is None:
        if scheme == "digest" and not (id.endswith(MASK) or has_valid_digest(id)):
            raise InvalidAclError(
                f"{entry} is not USER:DIGEST, with a hash in base64. With a password in place of the hash, no client "
                "could authenticate. Give the user and the password separately. On the command line, write "
                "digest:USER:PERMISSIONS to be asked for the password."
            )
        return AclEntry(scheme, id, ordered_perms)
    if scheme != "digest" or id or not user or password is None:
        raise InvalidAclError(
            f"{entry} is not valid: user and password must be given together, with the scheme 'digest' and "
            "without an id."
        )
    if ":" in user:
        raise InvalidAclError(
            f"{entry} has a username that contains ':', which ZooKeeper uses to separate the password."
        )
    return AclEntry(scheme, make_digest_acl_credential(user, password), ordered_perms)


def has_valid_digest(id: str) -> bool:
    try:
        return len(base64.b64decode(id.partition(":")[2], validate=True)) >= MIN_DIGEST_BYTES
    except ValueError:
        return False


def is_masked(ace: AclEntry) -> bool:
    return ace.scheme == "digest" and ace.id.endswith(MASK)


def restore_digests(acl: Sequence[AclEntry], current_acl: Iterable[AclEntry]) -> list[AclEntry]:
    """Replace each mask with the same user's digest in ``current_acl``.

    Raises:
        InvalidAclError: The digest is missing or ambiguous.
    """
    digests: dict[str, set[str]] = {}
    for ace in current_acl:
        if ace.scheme == "digest":
            digests.setdefault(mask_digest(ace).id, set()).add(ace.id)
    return [_restore_digest(ace, digests, position) if is_masked(ace) else ace for position, ace in enumerate(acl, 1)]


def _restore_digest(ace: AclEntry, digests: dict[str, set[str]], position: int) -> AclEntry:
    candidates = digests.get(ace.id, set())
    subject = f"ACL entry {position} has a masked digest"
    hint = "Provide the password instead."
    if not candidates:
        raise InvalidAclError(f"{subject} for a user who is not in the current ACL. {hint}")
    if len(candidates) > 1:
        raise InvalidAclError(f"{subject} for a user with several digests in the current ACL. {hint}")
    (digest_id,) = candidates
    if not has_valid_digest(digest_id):
        raise InvalidAclError(f"{subject} that ZooKeeper hides from Zooscope. {hint}")
    return AclEntry(ace.scheme, digest_id, ace.perms)


def _describe_identity(ace: AclEntry) -> str:
    if (ace.scheme, ace.id) == ("world", "anyone"):
        return "Anyone"
    if ace.scheme == "digest":
        user = mask_digest(ace).id.rpartition(":")[0]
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


def _describe_permissions(perms: str) -> str:
    if set(perms) == PERMISSION_LABELS.keys():
        return "has all permissions"
    labels = [PERMISSION_LABELS[letter] for letter in PERMISSION_LABELS if letter in perms]
    if not labels:
        return "has no permissions"
    if len(labels) == 1:
        return f"can {labels[0]}"
    return f"can {', '.join(labels[:-1])} and {labels[-1]}"
