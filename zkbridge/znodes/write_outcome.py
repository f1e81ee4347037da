"""When the reply to a write is lost, inspect the ensemble to determine whether the write was applied.

The current state is compared with a *baseline* (`WriteBaseline`) that was recorded just before the write. The
comparison relies on three facts: the write has a higher zxid than the baseline, a znode keeps its czxid until it is
deleted, and each write increments the znode's version by one. If the current state could have arisen either with or
without the write, the outcome is undetermined.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from zkbridge.model.observations import format_hex, parse_hex
from zkbridge.model.znode import Znode, next_sequence_number, parent_of, unpack, version_distance
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Path
from zkbridge.protocol.editing import (
    AclEntry,
    CreateZnode,
    DeleteZnode,
    ResolveOutcome,
    SetAcl,
    SetData,
    WriteBaseline,
    WriteOutcome,
)
from zkbridge.protocol.znodes import Stat
from zkbridge.runtime.command_helpers import parse_params, validate_path
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper.command_client import CommandClient, Reply
from zkbridge.zookeeper.error_messages import Change, shorten_path
from zkbridge.zookeeper.errors import NO_AUTH, NO_NODE, format_error_code
from zkbridge.zookeeper.requests import ExistsRequest, GetAclRequest, GetDataRequest, Sync, ZooKeeperRequest
from zkbridge.zookeeper.session import ZooKeeperError

MAX_SEQUENTIAL_CANDIDATES = 200


class CurrentState(msgspec.Struct, frozen=True):
    """The state of the ensemble some time after the write.

    Attributes:
        znode: The target of the write, with its full data.
        acl: The ACL of the target.
        parent: The parent of the target.
        ancestor: The target's nearest ancestor that existed when the baseline was taken (``WriteBaseline.ancestor``).
        sequential_znodes: For a sequential create, the znode at each of the `candidate_paths`.
    """

    znode: Znode | None = None
    acl: list[AclEntry] | None = None
    parent: Znode | None = None
    ancestor: Znode | None = None
    sequential_znodes: Mapping[Path, Znode | None] = {}


def determine_outcome(change: Change, baseline: WriteBaseline, current: CurrentState) -> WriteOutcome:
    """Compare the state just before a write (``baseline``) with the current state.

    As long as the write can still take effect, only the verdict 'applied' is final. The other verdicts can change.
    """
    if isinstance(change, CreateZnode):
        if change.sequential:
            return _sequential_create_outcome(change, baseline, current)
        return _create_outcome(change, baseline, current)
    if isinstance(change, DeleteZnode):
        return _delete_outcome(change, baseline, current)
    label = shorten_path(change.path)
    znode = current.znode
    if znode is None or baseline.stat is None or not _is_same_znode(znode, baseline.stat):
        if znode is None and baseline.stat is None and count_siblings_created(change.path, baseline, current) == 0:
            return _not_applied(f"{label} did not exist before, and does not exist now.")
        return _undetermined(f"{label} was deleted or created after the request, so the outcome cannot be determined.")
    if isinstance(change, SetData):
        return _set_data_outcome(change, baseline, znode)
    return _set_acl_outcome(change, baseline.stat, znode, current.acl)


def candidate_paths(change: CreateZnode, baseline: WriteBaseline, parent: Znode | None) -> list[Path] | None:
    """Return every path that the server may have assigned to a sequential create.

    Return None if the paths cannot be determined or there are too many.
    """
    if parent is None:
        return None
    first = _first_sequence_number(change.path, baseline, parent)
    last = next_sequence_number(parent.cversion, parent.num_children)
    if not 0 <= first <= last <= first + MAX_SEQUENTIAL_CANDIDATES:
        return None
    return [f"{change.path}{number:010d}" for number in range(first, last)]


def count_siblings_created(path: Path, baseline: WriteBaseline, current: CurrentState) -> int | None:
    """Return how many znodes were created under the parent of ``path`` since the baseline, or None if unknown."""
    if current.parent is not None:
        next_number = next_sequence_number(current.parent.cversion, current.parent.num_children)
        return next_number - _first_sequence_number(path, baseline, current.parent)
    if (
        baseline.ancestor == parent_of(path)
        or current.ancestor is None
        or baseline.parent is None
        or not _is_same_znode(current.ancestor, baseline.parent)
    ):
        return None
    # The parent did not exist before the write and does not exist now. If no child has been created under the ancestor,
    # the parent cannot have existed in between either.
    before = next_sequence_number(baseline.parent.cversion, baseline.parent.children)
    return 0 if next_sequence_number(current.ancestor.cversion, current.ancestor.num_children) == before else None


def _set_data_outcome(change: SetData, baseline: WriteBaseline, znode: Znode) -> WriteOutcome:
    assert baseline.stat is not None
    label = shorten_path(change.path)
    version_before = baseline.stat.version
    expected = version_before if change.version == -1 else change.version
    if znode.mzxid <= int(baseline.zxid, 16):
        return _not_applied(f"{label} has not been written since the request. It is at version {znode.version}.")
    writes = version_distance(znode.version, expected)
    if version_distance(version_before, expected) > 0 or writes <= 0:
        return _not_applied(
            f"{label} is at version {znode.version}. This request expected version {expected}, and cannot have "
            "produced the current version."
        )
    if writes > 1:
        return _undetermined(
            f"{label} was written {writes} times after version {expected}. The first of these writes may "
            "have been this one."
        )
    if znode.is_unreadable:
        return _undetermined(f"{label} was written once after version {expected}, but Zooscope cannot read it.")
    if znode.data == change.data:
        return _applied(f"{label} is at version {znode.version} and contains the new data.")
    return _not_applied(f"{label} is at version {znode.version}, but contains different data.")


def _set_acl_outcome(change: SetAcl, before: Stat, znode: Znode, acl: list[AclEntry] | None) -> WriteOutcome:
    label = shorten_path(change.path)
    expected = before.aversion if change.aversion == -1 else change.aversion
    changes = version_distance(znode.aversion, expected)
    if version_distance(before.aversion, expected) > 0 or changes <= 0:
        return _not_applied(
            f"The ACL of {label} is at version {znode.aversion}. This request expected version {expected}, and cannot "
            "have produced the current version."
        )
    if changes > 1:
        return _undetermined(
            f"The ACL of {label} was changed {changes} times after version {expected}. The first of these "
            "changes may have been this one."
        )
    if acl is None or any(ace.scheme == "auth" for ace in change.acl):
        return _undetermined(
            f"The ACL of {label} was changed once after version {expected}, but Zooscope cannot compare "
            "it with the ACL that was sent."
        )
    if _normalize_acl(acl) == _normalize_acl(change.acl):
        return _applied(f"The ACL of {label} is at version {znode.aversion} and matches the request.")
    return _not_applied(f"The ACL of {label} is at version {znode.aversion}, but does not match the request.")


def _delete_outcome(change: DeleteZnode, baseline: WriteBaseline, current: CurrentState) -> WriteOutcome:
    label = shorten_path(change.path)
    before = baseline.stat
    znode = current.znode
    created_count = count_siblings_created(change.path, baseline, current)
    if before is None:
        if znode is None and created_count == 0:
            return _not_applied(f"{label} did not exist before, and does not exist now.")
        return _undetermined(f"{label} did not exist before the request. It may have been created and deleted since.")
    if znode is not None and _is_same_znode(znode, before):
        return _not_applied(f"{label} still exists.")
    if change.version not in (-1, before.version):
        if version_distance(before.version, change.version) > 0 and created_count == 0:
            return _not_applied(
                f"{label} was already at version {before.version} before the request, so another client deleted it."
            )
        return _undetermined(
            f"{label} was deleted, but it was at version {before.version} before the request, so other clients "
            "also changed it."
        )
    if int(before.owner, 16):
        return _undetermined(f"{label} was deleted, but it was ephemeral and may have been removed with its session.")
    recreated_note = " (and has since been re-created)" if znode is not None else ""
    return _applied(f"{label} was deleted{recreated_note}, either by this request or concurrently by another client.")


def _create_outcome(change: CreateZnode, baseline: WriteBaseline, current: CurrentState) -> WriteOutcome:
    label = shorten_path(change.path)
    znode = current.znode
    if znode is None:
        if count_siblings_created(change.path, baseline, current) == 0:
            return _not_applied(f"{label} does not exist, and nothing was created under its parent after the request.")
        return _undetermined(
            f"{label} does not exist, but siblings were created after the request, so it may have existed briefly."
        )
    if znode.czxid <= int(baseline.zxid, 16):
        return _not_applied(f"{label} existed before the request.")
    mismatch = "it has a different owner" if znode.owner != _expected_owner(change, baseline) else ""
    if not mismatch and znode.version:
        return _undetermined(
            f"{label} was created and then modified after the request, so its initial data is unknown."
        )
    if not mismatch and not _data_may_match(znode, change.data):
        mismatch = "it contains different data"
    if mismatch and count_siblings_created(change.path, baseline, current) == 1:
        return _not_applied(f"Another client created {label} after the request: {mismatch}.")
    if mismatch:
        return _undetermined(
            f"Another client created {label} after the request: {mismatch}. This request may have created an earlier "
            "znode at that path, which was then deleted."
        )
    if znode.is_unreadable:
        return _undetermined(f"{label} was created after the request, but Zooscope cannot read it.")
    return _applied(f"{label} exists and contains the data that was sent.")


def _sequential_create_outcome(change: CreateZnode, baseline: WriteBaseline, current: CurrentState) -> WriteOutcome:
    label = f"{shorten_path(change.path)}…"
    paths = candidate_paths(change, baseline, current.parent)
    if paths is None:
        if current.parent is None and count_siblings_created(change.path, baseline, current) == 0:
            return _not_applied(f"The parent {shorten_path(parent_of(change.path))} does not exist.")
        return _undetermined(
            f"Cannot identify {label}, because too many of its siblings have changed since the request."
        )
    baseline_zxid = int(baseline.zxid, 16)
    owner = _expected_owner(change, baseline)
    matches: list[Path] = []
    possible_matches: list[Path] = []
    mismatch_count = 0
    for path in paths:
        znode = current.sequential_znodes.get(path)
        if znode is None:
            continue
        # The data can be compared only if the znode has not been modified since its creation.
        has_different_data = znode.version == 0 and not _data_may_match(znode, change.data)
        if znode.czxid <= baseline_zxid or znode.owner != owner or has_different_data:
            mismatch_count += 1
        elif znode.version or znode.is_unreadable:
            possible_matches.append(path)
        else:
            matches.append(path)
    if len(matches) == 1 and not possible_matches:
        return _applied(f"The request created {shorten_path(matches[0])}.")
    if all_matches := matches + possible_matches:
        return _undetermined(
            f"The request may have created {shorten_path(all_matches[0])}. {len(all_matches)} znodes match it."
        )
    if not paths:
        return _not_applied(f"No znode with the prefix {label} was created after the request.")
    if mismatch_count == len(paths):
        return _not_applied(
            f"{len(paths)} znodes with the prefix {label} were created after the request, and none matches it."
        )
    return _undetermined(
        f"Some siblings of {label} that were created after the request have been deleted or have a different prefix."
    )


def _data_may_match(znode: Znode, data: bytes) -> bool:
    return znode.data_length == len(data) and (znode.is_unreadable or znode.data == data)


def _is_same_znode(znode: Znode, stat: Stat) -> bool:
    return znode.czxid == int(stat.czxid, 16)


def _first_sequence_number(path: Path, baseline: WriteBaseline, parent: Znode) -> int:
    """Return the lowest sequence number that could have been assigned under ``parent`` since the baseline."""
    if baseline.parent is None or baseline.ancestor != parent_of(path) or not _is_same_znode(parent, baseline.parent):
        return 0
    return next_sequence_number(baseline.parent.cversion, baseline.parent.children)


def _normalize_acl(acl: list[AclEntry]) -> set[tuple[str, str, frozenset[str]]]:
    return {(ace.scheme, ace.id, frozenset(ace.perms)) for ace in acl}


def _expected_owner(change: CreateZnode, baseline: WriteBaseline) -> int:
    """Return the ephemeralOwner that servers would report. It is 0 for container and TTL znodes."""
    if change.kind != "ephemeral":
        return 0
    return parse_hex(baseline.session)


def _applied(reason: str) -> WriteOutcome:
    return WriteOutcome("applied", reason)


def _not_applied(reason: str) -> WriteOutcome:
    return WriteOutcome("not-applied", reason)


def _undetermined(reason: str) -> WriteOutcome:
    return WriteOutcome("undetermined", reason)


PARAMS_TYPE_BY_METHOD: dict[str, type[Change]] = {
    "znode.create": CreateZnode,
    "znode.set": SetData,
    "znode.delete": DeleteZnode,
    "znode.acl": SetAcl,
}

# The maximum delay between recording a baseline and sending the write. After this long, the web process has timed out.
MAX_WRITE_SEND_DELAY_MS = 10_000.0

# The maximum number of sequential znodes whose data is read for comparison. If more znodes than this have the expected
# data length, none of them is read, and they are treated as unreadable.
MAX_CANDIDATE_DATA_READS = 5


class WriteOutcomeCommand:
    """Handle ``znode.outcome``, which reports whether a write with a lost reply was applied."""

    def __init__(self, client: CommandClient) -> None:
        self._client = client
        self._absolute = client.session.hosts.to_absolute

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.ZNODE_OUTCOME, self.resolve_outcome)

    async def resolve_outcome(self, request: ResolveOutcome) -> WriteOutcome:
        change: Change = parse_params(request.params, PARAMS_TYPE_BY_METHOD[request.method])
        validate_path(change.path, sequential=isinstance(change, CreateZnode) and change.sequential)
        self._client.require_connection()
        outcome = determine_outcome(change, request.baseline, await self._read_current_state(change, request.baseline))
        if outcome.verdict != "applied":
            self._require_settled(request.baseline)
        return outcome

    def _require_settled(self, baseline: WriteBaseline) -> None:
        """Raise `CommandError` while the write may still take effect.

        ZooKeeper processes a session's requests in order, so a write from the current session has already been
        processed. A write from an earlier session may remain queued in a server until that session expires, which
        happens at most two session timeouts after the write was sent.
        """
        session = self._client.session
        if baseline.session == format_hex(session.id):
            return
        remaining_ms = baseline.at + MAX_WRITE_SEND_DELAY_MS + 2 * baseline.timeout - self._client.clock()
        if remaining_ms > 0:
            raise CommandError(
                "invalid-state",
                "The session that sent this change may still be alive, so the change may still be applied.",
                f"Try again in {remaining_ms / 1000:.0f} s.",
            )

    async def _read_current_state(self, change: Change, baseline: WriteBaseline) -> CurrentState:
        parent = self._absolute(parent_of(change.path))
        ancestor = self._absolute(baseline.ancestor or "/")
        requests: list[ZooKeeperRequest] = [ExistsRequest(parent), ExistsRequest(ancestor)]
        if isinstance(change, CreateZnode) and change.sequential:
            parent_stat, ancestor_stat = map(_parse_stat, await self._synced_read(*requests))
            sequential_znodes = await self._read_candidates(change, baseline, parent_stat)
            return CurrentState(parent=parent_stat, ancestor=ancestor_stat, sequential_znodes=sequential_znodes)
        absolute_path = self._absolute(change.path)
        requests.append(ExistsRequest(absolute_path))
        if isinstance(change, CreateZnode | SetData):
            requests.append(GetDataRequest(absolute_path))
        elif isinstance(change, SetAcl):
            requests.append(GetAclRequest(absolute_path))
        replies = await self._synced_read(*requests)
        parent_stat, ancestor_stat, znode = (_parse_stat(reply) for reply in replies[:3])
        acl: list[AclEntry] | None = None
        if isinstance(change, CreateZnode | SetData):
            znode = _parse_data(replies[3], znode)
        elif isinstance(change, SetAcl) and isinstance(replies[3], Reply):
            acl, packed = replies[3].value
            znode = unpack(packed)
        return CurrentState(znode, acl, parent_stat, ancestor_stat)

    async def _read_candidates(
        self, change: CreateZnode, baseline: WriteBaseline, parent: Znode | None
    ) -> dict[Path, Znode | None]:
        """Read the Stat at each candidate path. Also read the data if it has the same length as ``change.data``."""
        paths = candidate_paths(change, baseline, parent) or []
        stats = await self._synced_read(*(ExistsRequest(self._absolute(path)) for path in paths))
        znodes = dict(zip(paths, map(_parse_stat, stats), strict=True))
        same_size_paths = [path for path, znode in znodes.items() if znode and znode.data_length == len(change.data)]
        if len(same_size_paths) <= MAX_CANDIDATE_DATA_READS:
            data = await self._synced_read(*(GetDataRequest(self._absolute(path)) for path in same_size_paths))
            znodes |= {
                path: _parse_data(reply, znodes[path]) for path, reply in zip(same_size_paths, data, strict=True)
            }
        else:
            znodes |= {path: _as_unreadable(znodes[path]) for path in same_size_paths}
        return znodes

    async def _synced_read(self, *requests: ZooKeeperRequest) -> list[Any]:
        _, *replies = await self._client.read(Sync(self._absolute("/")), *requests)
        return replies


def _parse_stat(reply: Reply | ZooKeeperError) -> Znode | None:
    """Parse an exists reply. Return None for a missing znode, and raise `CommandError` for other errors."""
    return unpack(_require_success(reply).value) if _exists(reply) else None


def _parse_data(reply: Reply | ZooKeeperError, stat: Znode | None) -> Znode | None:
    """Parse the reply to a getData request, falling back to ``stat`` if the ACL denies the read."""
    if isinstance(reply, ZooKeeperError) and reply.code == NO_AUTH:
        return _as_unreadable(stat)
    return unpack(_require_success(reply).value) if _exists(reply) else None


def _exists(reply: Reply | ZooKeeperError) -> bool:
    return not (isinstance(reply, ZooKeeperError) and reply.code == NO_NODE)


def _require_success(reply: Reply | ZooKeeperError) -> Reply:
    """Return ``reply``, or raise `CommandError` if it is an error. A failed read reveals nothing about the write."""
    if isinstance(reply, ZooKeeperError):
        raise CommandError(
            "invalid-state", f"The verification read failed: {format_error_code(reply.code)}.", "Try again."
        )
    return reply


def _as_unreadable(znode: Znode | None) -> Znode | None:
    return msgspec.structs.replace(znode, is_unreadable=True) if znode is not None else None
