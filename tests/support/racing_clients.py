"""Clients that race on a few paths of a real ensemble, and a copy of what they have left."""

from __future__ import annotations

import contextlib
import itertools
import random
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError, NoNodeError, NotEmptyError
from kazoo.security import ACL, OPEN_ACL_UNSAFE, make_acl

from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble, connected
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.model.znode import join

ROOT = "/race"

# Every ACL in this branch lets anyone read. In the other one, they change between public and private.
OPEN_BRANCH = f"{ROOT}/open"
MIXED_BRANCH = f"{ROOT}/mixed"

# These znodes are always private. Their values and their children's names contain the marker.
VAULT_NAME = "vault"
VAULT_MARKER = "top-secret"

CLIENT_COUNT = 4
PRIVATE_CREATION_RATIO = 0.05
PRIVATE_ACL_CHANGE_RATIO = 0.25

# This is more than the mirror keeps of a value, so that a reconciliation leaves it to the backfill.
LARGE_VALUE_BYTES = 2_000


class CopiedZnode(NamedTuple):
    """A znode as a client with every permission read it.

    Attributes:
        acl_tag: The user name that identifies its ACL.
        is_readable: Whether an anonymous client can read it, and list all of its ancestors.
    """

    data: bytes
    czxid: int
    acl_tag: str
    is_readable: bool


def get_acl_tag(ids: list[str]) -> str:
    """Return the tag among the IDs of an ACL's entries, or ''."""
    return next((name for acl_id in ids if (name := acl_id.partition(":")[0]).startswith("tag-")), "")


class RacingClients:
    """Change the tree under `ROOT` from several threads. Each value and each ACL is unique.

    Attributes:
        acl_owners: Maps the tag of each ACL to the path and the czxid of the znode that had it.
    """

    def __init__(self, ensemble: RunningEnsemble, seed: int) -> None:
        self.acl_owners: dict[str, tuple[str, int]] = {}
        self._stack = contextlib.ExitStack()
        addresses = itertools.cycle(ensemble.hosts.split(","))
        self._copier, *clients = (
            self._stack.enter_context(connected(next(addresses), auth_data=[("digest", BOB_CREDENTIALS)]))
            for _ in range(CLIENT_COUNT + 1)
        )
        self._racers = [_Racer(client, f"{seed}-{index}", self.acl_owners) for index, client in enumerate(clients)]
        self._threads = self._stack.enter_context(ThreadPoolExecutor(CLIENT_COUNT))
        for branch in (OPEN_BRANCH, MIXED_BRANCH):
            self._copier.ensure_path(branch)

    def close(self) -> None:
        self._stack.close()

    @contextlib.contextmanager
    def racing(self) -> Iterator[None]:
        stopping = threading.Event()
        results = [self._threads.submit(racer.run, stopping) for racer in self._racers]
        try:
            yield
        finally:
            stopping.set()
            for result in results:
                result.result(TIMEOUT_SECONDS)

    def copy(self) -> tuple[int, dict[str, CopiedZnode]]:
        """Return the last zxid, and the znodes. The clients must be paused."""
        client = self._copier
        client.sync(ROOT)
        znodes: dict[str, CopiedZnode] = {}
        level = [(ROOT, True)]
        while level:
            reads = [
                (client.get_async(path), client.get_acls_async(path), client.get_children_async(path))
                for path, _ in level
            ]
            below = []
            for (path, is_listable), requests in zip(level, reads, strict=True):
                (data, stat), (acl, _), names = (request.get(TIMEOUT_SECONDS) for request in requests)
                is_readable = is_listable and OPEN_ACL_UNSAFE[0] in acl
                znodes[path] = CopiedZnode(data, stat.czxid, get_acl_tag([entry.id.id for entry in acl]), is_readable)
                below += [(join(path, name), is_readable) for name in names]
            level = below
        return client.last_zxid, znodes


class _Racer:
    def __init__(self, client: KazooClient, name: str, acl_owners: dict[str, tuple[str, int]]) -> None:
        self._client = client
        self._random = random.Random(name)
        self._acl_owners = acl_owners
        self._labels = (f"{name}-{number}" for number in itertools.count())

    def run(self, stopping: threading.Event) -> None:
        weights: dict[Callable[[str], object], float] = {
            self._create: 6,
            self._write: 4,
            self._delete: 1,
            self._recreate: 3,
            self._recreate_subtree: 1,
            self._commit_multi: 3,
            self._change_acl: 2,
            self._replace_vault: 0.2,
        }
        while not stopping.is_set():
            path = self._random.choice([OPEN_BRANCH, MIXED_BRANCH])
            for _ in range(self._random.randint(1, 3)):
                path = join(path, self._random.choice("ab"))
            (operation,) = self._random.choices(list(weights), list(weights.values()))
            with contextlib.suppress(NoNodeError, NodeExistsError, NotEmptyError):
                operation(path)

    def _make_value(self) -> bytes:
        return next(self._labels).encode().ljust(LARGE_VALUE_BYTES if self._random.random() < 0.1 else 0)

    def _make_acl(self, path: str, private_ratio: float) -> tuple[str, list[ACL]]:
        tag = f"tag-{next(self._labels)}"
        is_private = path.startswith(MIXED_BRANCH) and self._random.random() < private_ratio
        return tag, [*(BOB_ONLY_ACL if is_private else OPEN_ACL_UNSAFE), make_acl("digest", f"{tag}:hash", read=True)]

    def _create(self, path: str) -> None:
        tag, acl = self._make_acl(path, PRIVATE_CREATION_RATIO)
        _, stat = self._client.create(path, self._make_value(), acl, include_data=True)
        self._acl_owners[tag] = path, stat.czxid

    def _write(self, path: str) -> None:
        self._client.set(path, self._make_value())

    def _delete(self, path: str) -> None:
        self._client.delete(path, recursive=True)

    def _recreate(self, path: str) -> None:
        self._client.delete_async(path)
        self._create(path)

    def _recreate_subtree(self, path: str) -> None:
        self._delete(path)
        for target in (path, join(path, "a"), join(path, "b")):
            self._create(target)

    def _commit_multi(self, path: str) -> None:
        child = join(path, "a")
        steps = self._random.choice(
            [
                [("delete", path), ("create", path)],
                [("write", path), ("delete", path), ("create", path), ("write", path)],
                [("create", path), ("create", child)],
                [("create", path), ("delete", path), ("create", path)],
                [("delete", child), ("delete", path), ("create", path), ("create", child)],
            ]
        )
        transaction: Any = self._client.transaction()
        created = {}
        for step, target in steps:
            if step == "create":
                tag, acl = self._make_acl(target, PRIVATE_CREATION_RATIO)
                transaction.create(target, self._make_value(), acl)
                created[tag] = target
            elif step == "write":
                transaction.set_data(target, self._make_value())
            else:
                transaction.delete(target)
        if not any(isinstance(result, Exception) for result in transaction.commit()):
            self._acl_owners.update({tag: (target, self._client.last_zxid) for tag, target in created.items()})

    def _change_acl(self, path: str) -> None:
        tag, acl = self._make_acl(path, PRIVATE_ACL_CHANGE_RATIO)
        self._acl_owners[tag] = path, self._client.set_acls(path, acl).czxid

    def _replace_vault(self, path: str) -> None:
        if path.startswith(MIXED_BRANCH):
            vault = join(path, VAULT_NAME)
            self._delete(vault)
            self._client.create(vault, VAULT_MARKER.encode(), BOB_ONLY_ACL)
            self._client.create(join(vault, VAULT_MARKER), VAULT_MARKER.encode())
