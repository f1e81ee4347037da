"""Explains errors of ZooKeeper to people: what was refused, where, and what to do. Pure."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from zkbridge.model.observations import format_hex
from zkbridge.model.znode import Znode, parent_of, version_distance
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import CreateZnode, DeleteZnode, SetAcl, SetData
from zkbridge.zookeeper import errors
from zkbridge.zookeeper.errors import (
    BAD_ARGUMENTS,
    BAD_VERSION,
    EPHEMERAL_ON_LOCAL_SESSION,
    INVALID_ACL,
    NO_CHILDREN_FOR_EPHEMERALS,
    NODE_EXISTS,
    NOT_EMPTY,
    NOT_READ_ONLY,
    QUOTA_EXCEEDED,
    SESSION_EXPIRED,
    SESSION_MOVED,
    THROTTLED_OP,
)
from zkbridge.zookeeper.requests import NO_AUTH, NO_NODE, NOT_HERE, UNIMPLEMENTED

Change = CreateZnode | SetData | DeleteZnode | SetAcl

Identities = Sequence[tuple[str, str]] | None
"""The identities of a session, each with scheme and name. None if the servers do not report them."""

NEEDS = {CreateZnode: "create", SetData: "write", DeleteZnode: "delete", SetAcl: "admin"}
"""The ACL permission that each change needs. To create or delete a znode, the parent must give it."""

ZOO_CFG = "Or set extendedTypesEnabled=true in zoo.cfg (-Dzookeeper.extendedTypesEnabled=true) of every server."


class FoundAfterwards(msgspec.Struct, frozen=True):
    """What was read after the error; None if it could not be read."""

    znode: Znode | None = None
    parent: Znode | None = None
    identities: Identities = None
    """The identities of the bridge's session."""


def explain(error: int, change: Change, path: str, now: FoundAfterwards) -> CommandError:
    """``path`` is the path that ZooKeeper complains about. It can be a parent that was to be created too."""
    parent = parent_of(path)
    where = short(path)
    if error == NO_AUTH:
        return _denied(change, path, now.identities)
    if error == BAD_VERSION:
        return _wrong_version(change, where, now.znode)
    if error == NODE_EXISTS:
        if path != change.path:
            return CommandError("exists", f"Another client just created {where}. Nothing was changed.", "Try again.")
        return CommandError("exists", f"{where} already exists.", "Choose another name, or edit the existing znode.")
    if error == NO_NODE:
        if isinstance(change, CreateZnode):
            return CommandError(
                "no-znode",
                f"The parent {short(parent)} does not exist.",
                "Check the path, or create the missing parents too.",
            )
        return CommandError("no-znode", f"{where} does not exist.", "It may have been deleted. Check the tree.")
    if error == NOT_EMPTY:
        count = now.znode.num_children if now.znode is not None else 0
        has = f"{count:,} {'child' if count == 1 else 'children'}" if count else "children"
        return CommandError(
            "not-empty",
            f"{where} has {has}, and ZooKeeper deletes only znodes without children.",
            "Delete its children first, or delete the whole subtree.",
        )
    if error == NO_CHILDREN_FOR_EPHEMERALS:
        owner = f" of session {format_hex(now.parent.owner)}" if now.parent is not None else ""
        return CommandError(
            "ephemeral-parent",
            f"{short(parent)} is an ephemeral znode{owner}, and ephemeral znodes cannot have children.",
            "Choose a parent that is not ephemeral.",
        )
    if error == INVALID_ACL:
        return CommandError(
            "bad-acl",
            f"ZooKeeper rejected the ACL for {where} as invalid.",
            "Each entry needs a scheme that the servers support (world, auth, digest, ip, x509, sasl) and a "
            "valid id for that scheme. 'auth' requires an authenticated session.",
        )
    if error == NOT_HERE:
        return CommandError("not-permitted", f"{where} cannot be created through Zooscope.", "Choose another path.")
    if error == UNIMPLEMENTED and isinstance(change, CreateZnode):
        return _unsupported(change)
    return _refused(error, where)


def _wrong_version(change: Change, where: str, now: Znode | None) -> CommandError:
    if isinstance(change, SetAcl):
        versions = _versions(change.aversion, None if now is None else now.aversion)
        return CommandError(
            "wrong-version",
            f"The ACL of {where} {versions}. Nothing was changed.",
            "Check the current ACL, then try again.",
        )
    version = -1 if isinstance(change, CreateZnode) else change.version
    versions = _versions(version, None if now is None else now.version)
    return CommandError(
        "wrong-version", f"{where} {versions}. Nothing was changed.", "Check the current data, then try again."
    )


def _versions(asked: int, now: int | None) -> str:
    """It may never have been at the version that somebody named."""
    if now is None:
        return f"is not at version {asked}"
    if version_distance(now, asked) < 0:
        return f"is not at version {asked}: it is at version {now}"
    return f"is no longer at version {asked}: it is at version {now}"


def _denied(change: Change, path: str, identities: Identities) -> CommandError:
    missing = NEEDS[type(change)]
    holder = parent_of(path) if isinstance(change, CreateZnode | DeleteZnode) else path
    return denied(missing, holder, identities)


def denied(missing: str, path: str, identities: Identities) -> CommandError:
    """Says that the ACL of ``path`` does not give the bridge the permission ``missing``."""
    text = f"The ACL of {short(path)} does not grant Zooscope the '{missing}' permission. {identity(identities)}"
    hint = (
        "Use a client that has this permission, or configure credentials for Zooscope (see "
        "docs/operations/clusters.md)."
    )
    return CommandError("acl-denied", text, hint)


def may_be_super(identities: Identities) -> bool:
    """Whether the bridge may be ZooKeeper's super user, who ignores all ACLs."""
    return identities is None or any("super" in identity for identity in identities)


def identity(identities: Identities) -> str:
    """A sentence with the identities of the bridge. Of digests only the user is shown."""
    if identities is None:
        return "ZooKeeper versions before 3.7 do not report Zooscope's identity."
    known = [f"{scheme}:{name.partition(':')[0] if scheme == 'digest' else name}" for scheme, name in identities]
    return f"Zooscope is authenticated as {' and '.join(known[:8]) or 'anonymous'}."


def _unsupported(change: CreateZnode) -> CommandError:
    if change.kind == "ttl":
        text = "TTL znodes are disabled on this ensemble (zookeeper.extendedTypesEnabled)."
        return CommandError("unsupported", text, f"Choose another type. {ZOO_CFG}")
    return CommandError(
        "unsupported",
        f"The server does not support znodes of type '{change.kind}'.",
        "Containers need ZooKeeper 3.5.1 or newer, and TTL znodes need 3.5.4.",
    )


def _refused(error: int, where: str) -> CommandError:
    name = errors.name_of(error)
    if error in (SESSION_EXPIRED, SESSION_MOVED):
        return CommandError(
            "not-live",
            f"Zooscope's session expired or moved to another server ({name}). Nothing was changed.",
            "Try again when Zooscope has reconnected.",
        )
    if error == NOT_READ_ONLY:
        return CommandError(
            "read-only",
            "The server has lost quorum and is read-only. Nothing was changed.",
            "Try again when the ensemble has a quorum.",
        )
    if error == QUOTA_EXCEEDED:
        return CommandError(
            "invalid-state",
            f"A quota on an ancestor of {where} is exceeded ({name}). Nothing was changed.",
            "Delete znodes under the quota path, or raise the quota.",
        )
    if error == THROTTLED_OP:
        return CommandError(
            "invalid-state", f"The server is overloaded ({name}). Nothing was changed.", "Try again later."
        )
    if error == EPHEMERAL_ON_LOCAL_SESSION:
        return CommandError(
            "unsupported",
            f"Zooscope's session is a local session, and local sessions cannot own ephemeral znodes ({name}).",
            "Choose another type, or set localSessionsUpgradingEnabled=true on the servers.",
        )
    if error == BAD_ARGUMENTS:
        return CommandError(
            "bad-request",
            f"The server rejected the arguments for {where} ({name}).",
            "Check the path, type and TTL.",
        )
    return CommandError(
        "failed",
        f"ZooKeeper rejected the change to {where}: {name}. Nothing was changed.",
        "Check the server logs.",
    )


def short(path: str) -> str:
    """A path for a sentence. A long one is cut in the middle."""
    return path if len(path) <= 120 else f"{path[:60]}…{path[-50:]}"
