"""The identity of a lab.

Every local user can reach the lab's ports. So each run draws a password, and keeps it in a file that only its owner can
read. It is the password of ZooKeeper's super user, who ignores all ACLs; the bridge and the nodes use it. Others can
read what nodes create. They can also create znodes in the shared places, and so take part in the election.

The same password admits servers to the ensemble, and signs messages between nodes and to the storage.
"""

from __future__ import annotations

import hashlib
import hmac
import logging
import os
import secrets
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from kazoo.client import KazooClient
from kazoo.security import ACL, make_acl

from zkbridge.protocol.editing import make_digest_id
from zkbridge.zookeeper.sasl import DigestMd5

NAME = "identity"
"""The file in the run directory. It has user:password, like the ``digest_file`` of a cluster."""

OWN = [make_acl("world", "anyone", read=True)]
"""The ACL of a znode that nobody else may change."""

PLACE = [make_acl("world", "anyone", read=True, create=True)]
"""The ACL of a znode below which others may create znodes. ZooKeeper asks the parent who may delete, so only their
sessions or the super user delete these."""

ROOT = [make_acl("world", "anyone", read=True, create=True, delete=True)]
"""The ACL of '/': others may create and delete below it, but cannot lock anybody out."""

SIGNATURE = "Signature"
"""The header with the signature of a request between the lab's processes."""

PATIENCE = 20.0
"""Seconds that a connection may take. The servers already answer."""


class SuperUser(NamedTuple):
    """Servers are started with ``digest``, which does not reveal the ``password``."""

    password: str
    digest: str

    @property
    def credentials(self) -> str:
        """As a client sends them with ZooKeeper's scheme 'digest'."""
        return f"super:{self.password}"


def draw() -> SuperUser:
    password = secrets.token_urlsafe(32)
    return SuperUser(password, make_digest_id("super", password))


def write(folder: Path, user: SuperUser) -> Path:
    """Write the file so that only its owner can read it."""
    path = folder / NAME
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        file.write(f"{user.credentials}\n")
    return path


def read(path: Path) -> str:
    """The credentials from the file."""
    return path.read_text().strip()


def server_login(path: Path) -> DigestMd5:
    """How a server of the lab logs in at the others."""
    return DigestMd5("server", read(path).partition(":")[2], "zookeeper-quorum", "zk-quorum-sasl-md5")


def set_acl(hosts: str, user: SuperUser, path: str, acl: Sequence[ACL]) -> None:
    """Set the ACL of a znode, as the super user. This blocks for up to `PATIENCE`."""
    # Without this, kazoo's messages appear on the demo's terminal.
    quiet = logging.getLogger(__name__)
    quiet.setLevel(logging.WARNING)
    client = KazooClient(hosts, auth_data=[("digest", user.credentials)], logger=quiet)
    try:
        client.start(PATIENCE)
        client.retry(client.set_acls, path, acl)
    finally:
        client.stop()
        client.close()


def keep(client: KazooClient, path: str) -> None:
    """Make sure that ``path`` exists and has the ACL `PLACE`. While it is empty, anybody can delete it and create
    another one, and a client without credentials would make it open to everybody."""
    if not client.auth_data:
        client.ensure_path(path)
        return
    client.ensure_path(path, PLACE)
    found, stat = client.get_acls(path)
    if stat.ephemeralOwner:  # an ephemeral znode could have no children
        client.delete(path)
        client.ensure_path(path, PLACE)
    elif found != PLACE:
        client.set_acls(path, PLACE)


def sign(secret: str, to: str, body: bytes) -> str:
    """A signature that shows the receiver ``to`` (host:port) that ``body`` is from a process of the lab. It does not
    reveal the secret, and no other receiver accepts it."""
    return hmac.new(secret.encode(), f"{to}\n".encode() + body, hashlib.sha256).hexdigest()


def signed(secret: str, to: str, body: bytes, signature: str | None) -> bool:
    """Whether ``signature`` is correct."""
    return hmac.compare_digest(sign(secret, to, body).encode(), (signature or "").encode())
