"""Decide what a transfer does with each znode. This module does no I/O."""

from collections.abc import Sequence
from typing import Literal

import msgspec
from msgspec.structs import replace

from dashboard.jobs.plans.new_acls import Exposure, ParentAcl, find_exposures, may_remove_reader
from dashboard.jobs.subtree import ZnodeItem, has_hidden_digests, has_masked_digests, is_same_acl, is_unknown_acl
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, AclEntry
from zkbridge.protocol.znodes import MissingDataReason, ZnodeKind

# How a znode differs from the one at the destination, or why it is skipped. Three values concern password digests:
# - "secret": The servers hide the digests, so Zooscope cannot copy the ACL.
# - "withheld": The user is not allowed to export the digests.
# - "digests": The ACLs match except perhaps in their digests, which the user is not allowed to compare.
# An undo skips a znode as "unrecorded" if the history lacks its earlier version, and a parent as "deleted".
Difference = Literal[
    "data",
    "acl",
    "kind",
    "unreadable",
    "ephemeral",
    "secret",
    "withheld",
    "digests",
    "excluded",
    "unrecorded",
    "deleted",
    MissingDataReason,
]

FallbackAcl = Literal["fail", "inherit", "open"]

ExistingAcls = Literal["fail", "apply", "keep"]

AclOrigin = Literal["source", "inherit", "open", "unchanged", "kept"]

UNKNOWN_PARENT = ParentAcl(list(UNKNOWN_ACL), ())

_NON_EPHEMERAL_KINDS: tuple[ZnodeKind, ...] = ("persistent", "container", "ttl")


class TransferRules(msgspec.Struct, frozen=True):
    """The user's options for a transfer.

    Attributes:
        existing: How to handle existing znodes that differ.
        ephemerals: Ephemeral znodes belong to other sessions, so they can only be skipped or made persistent.
        acl: Whether to copy ACLs. If false, the source's ACLs are only used to detect that private data would be
            exposed.
        fallback_acl: The ACL that a new znode gets if the source's ACL cannot be copied. If the source never has ACLs,
            as with a zip file, or if ``acl`` is false, "fail" has the effect of "inherit".
        existing_acls: Whether existing znodes get the source's ACL. With "fail", they get it, but the plan is refused
            if any new ACL may grant more than the current one.
        expose_data: Whether private data may be written under a wider ACL.
    """

    existing: Literal["fail", "skip", "overwrite"] = "fail"
    ephemerals: Literal["skip", "persistent"] = "skip"
    acl: bool = True
    fallback_acl: FallbackAcl = "fail"
    existing_acls: ExistingAcls = "fail"
    expose_data: bool = False


class Decision(msgspec.Struct, frozen=True):
    """What to do with one znode, and how it differs from the existing one.

    The action "no-acl" means that the znode cannot be written because its ACL is not fully known. "different" means
    that an existing znode differs, and is kept as it is. "wider-acl" and "exposed" are writes with an `Exposure` that
    the user has not chosen.

    Attributes:
        acl_origin: Where the ACL of ``znode`` comes from. An existing znode's ACL is "unchanged" if the source's is
            unavailable, and "kept" if the user chose that.
    """

    action: Literal["create", "overwrite", "same", "skip", "different", "conflict", "no-acl", "wider-acl", "exposed"]
    znode: ZnodeItem
    target: ZnodeItem | None
    differs: list[Difference] = []
    acl_origin: AclOrigin = "source"
    parent: ParentAcl = UNKNOWN_PARENT
    exposures: list[Exposure] = []

    @property
    def sets_acl(self) -> bool:
        return self.action == "create" or (self.action == "overwrite" and "acl" in self.differs)

    @property
    def sets_acl_first(self) -> bool:
        """Whether the new ACL must be set before the data and the children are written.

        That is the case if the current ACL may allow a reader whom the new ACL excludes.
        """
        return self.target is not None and self.sets_acl and may_remove_reader(self.target.acl, self.znode.acl or ())

    @property
    def path(self) -> str:
        return self.znode.path

    @property
    def final_version(self) -> int:
        """The version of the destination once it has been written. This 32-bit integer wraps around."""
        if self.target is None:
            return 0
        version = self.target.version
        if "data" in self.differs:
            version += 1
        return (version + 2**31) % 2**32 - 2**31


class Planner:
    """Decide what to do with each source znode. Znodes must be passed in traversal order.

    If a skipped znode is missing at the destination, its descendants are skipped too.

    If the user is not allowed to export an ACL's password digests, the ACL always counts as different. Otherwise, the
    plan would reveal whether the digests match.
    """

    def __init__(self, rules: TransferRules, parent: ParentAcl) -> None:
        self._rules = rules
        self._skipped_root: str | None = None
        # The ACL that each ancestor of the current znode will have, starting with the parent of the destination.
        self._parents = [parent]

    def decide(self, source: ZnodeItem, target: ZnodeItem | None) -> Decision:
        depth = source.path.count("/") + 1 if source.path else 0
        del self._parents[depth + 1 :]
        parent = self._parents[-1]
        origin, acl = self._choose_acl(source, target, parent)
        znode = source if acl is source.acl else replace(source, acl=acl)
        decision = replace(self._compare(znode, target), acl_origin=origin, parent=parent)
        current_acl = (target.acl if target else None) or list(UNKNOWN_ACL)
        is_comparable = origin in ("unchanged", "kept") and not is_unknown_acl(source.acl)
        if decision.action == "same" and is_comparable and not is_same_acl(source.acl or [], current_acl):
            decision = replace(decision, action="different", differs=["acl"])
        if target is not None and not decision.sets_acl:
            self._parents.append(ParentAcl(current_acl, (target.czxid, target.aversion)))
        else:
            self._parents.append(parent if origin == "inherit" else ParentAcl(acl or list(UNKNOWN_ACL), ()))
        return self._check_exposure(source, decision) if decision.action in ("create", "overwrite") else decision

    def _check_exposure(self, source: ZnodeItem, decision: Decision) -> Decision:
        """Block a write that exposes more than the user has chosen to."""
        rules = self._rules
        new_acl = decision.znode.acl if decision.sets_acl else None
        writes_data = decision.action == "create" or "data" in decision.differs
        exposures = find_exposures(source, decision.target, new_acl, decision.parent.acl, writes_data=writes_data)
        has_chosen_acl = decision.acl_origin == rules.fallback_acl
        action = decision.action
        if "wider-acl" in exposures and rules.existing_acls != "apply":
            action = "wider-acl"
        elif "exposed" in exposures and not (rules.expose_data or has_chosen_acl):
            action = "exposed"
        return replace(decision, action=action, exposures=exposures)

    def _choose_acl(
        self, source: ZnodeItem, target: ZnodeItem | None, parent: ParentAcl
    ) -> tuple[AclOrigin, list[AclEntry] | None]:
        """Return the ACL that the znode should have, or None to leave an existing one alone."""
        fallback = self._rules.fallback_acl
        if self._rules.acl and source.acl is not None:
            acl = source.acl or list(UNKNOWN_ACL)
            if target is not None and self._rules.existing_acls == "keep":
                return "kept", None
            if not _find_digest_problems(acl):
                return "source", acl
            if target is not None and (fallback != "fail" or is_unknown_acl(acl)):
                return "unchanged", None
            if fallback == "fail":
                return "source", acl
        elif target is not None:
            return "source", None
        return ("open", list(OPEN_ACL)) if fallback == "open" else ("inherit", parent.acl)

    def _compare(self, source: ZnodeItem, target: ZnodeItem | None) -> Decision:
        znode = self._build_desired(source)
        is_under_skipped = self._is_under_skipped_root(source.path)
        if znode is None or is_under_skipped:
            if target is None and not is_under_skipped:
                self._skipped_root = source.path
            return Decision("skip", source, target, self._get_skip_reasons(source))
        self._skipped_root = None
        acl = znode.acl or []
        digest_problems = _find_digest_problems(acl)
        if target is None:
            return (
                Decision("no-acl", znode, target, digest_problems)
                if digest_problems
                else Decision("create", znode, target)
            )
        differs = find_differences(znode, target, acl=self._rules.acl)
        has_withheld_digests = has_masked_digests(acl) or has_masked_digests(target.acl or [])
        if acl and has_withheld_digests and "acl" not in differs:
            differs += ["acl", "digests"]
        if not differs:
            return Decision("same", znode, target)
        if self._rules.existing == "skip":
            return Decision("different", znode, target, differs)
        if "acl" in differs:
            differs += digest_problems
        if self._rules.existing == "fail" or {"kind", "unreadable"}.intersection(differs):
            return Decision("conflict", znode, target, differs)
        if {"secret", "withheld"}.intersection(differs):
            return Decision("no-acl", znode, target, differs)
        return Decision("overwrite", znode, target, differs)

    def _is_under_skipped_root(self, path: str) -> bool:
        if self._skipped_root is None:
            return False
        return self._skipped_root == "" or path.startswith(self._skipped_root + "/")

    def _get_skip_reasons(self, source: ZnodeItem) -> list[Difference]:
        """Return why a znode is skipped, or an empty list if the only reason is a skipped ancestor."""
        if source.unreadable:
            return [source.missing_reason or "unreadable"]
        if source.is_excluded:
            return ["excluded"]
        return ["ephemeral"] if self._build_desired(source) is None else []

    def _build_desired(self, source: ZnodeItem) -> ZnodeItem | None:
        """Return the znode as it should exist at the destination, or None if it is skipped."""
        if source.unreadable or source.is_excluded or (source.kind == "ephemeral" and self._rules.ephemerals == "skip"):
            return None
        return replace(source, kind="persistent", owner="") if source.kind == "ephemeral" else source


def _find_digest_problems(acl: Sequence[AclEntry]) -> list[Difference]:
    """Return the reason, if any, why the ACL's password digests cannot be copied."""
    if has_masked_digests(acl):
        return ["withheld"]
    if has_hidden_digests(acl):
        return ["secret"]
    return []


def find_differences(left: ZnodeItem, right: ZnodeItem, *, acl: bool) -> list[Difference]:
    """Return how two znodes differ, ignoring what the user is not allowed to see."""
    if left.unreadable or right.unreadable:
        return ["unreadable"]
    unspecified = {left.unspecified, right.unspecified}
    if "all" in unspecified:
        return []
    differences: list[Difference] = []
    if not _is_same_kind(left, right):
        differences.append("kind")
    # Some import formats do not distinguish null data from empty data.
    is_null_or_empty = "null" in unspecified and not left.data and not right.data
    if left.data != right.data and not is_null_or_empty:
        differences.append("data")
    if acl and left.acl is not None and (right.acl is None or not is_same_acl(left.acl, right.acl)):
        differences.append("acl")
    return differences


def _is_same_kind(left: ZnodeItem, right: ZnodeItem) -> bool:
    """Compare kinds, allowing for the fact that container and TTL znodes can appear as persistent."""
    if "persistent" in (left.kind, right.kind):
        return left.kind in _NON_EPHEMERAL_KINDS and right.kind in _NON_EPHEMERAL_KINDS
    return (left.kind, left.ttl) == (right.kind, right.ttl)
