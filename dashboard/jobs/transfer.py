"""Copy, import or restore a subtree.

A plan has no data, so applying it reads the source again, and compares each znode with its step.
Znodes that are already identical at the destination are skipped, so rerunning an interrupted job resumes it.
"""

from __future__ import annotations

import zlib
from collections import Counter
from collections.abc import AsyncIterator, Collection, Sequence
from typing import IO, Literal

import msgspec
from msgspec.structs import replace

from dashboard.core.acl import mask_digest
from dashboard.core.ages import format_age
from dashboard.jobs.applier import (
    MAX_BATCH_BYTES,
    MAX_BATCH_OPERATIONS,
    Change,
    Side,
    Write,
    estimate_size,
    find_change,
)
from dashboard.jobs.candidates import Candidate, SkipReason, format_skipped, open_spool
from dashboard.jobs.context import (
    JobContext,
    JobFailedError,
    format_size,
    format_uncopyable_acls,
    format_utc,
    format_with_verb,
    format_znodes,
    is_system_path,
    shorten,
)
from dashboard.jobs.new_acls import AclReview, Exposure, ParentAcl, find_exposures, may_remove_reader
from dashboard.jobs.operation import SubtreeOperation
from dashboard.jobs.plan import Step
from dashboard.jobs.sequence_counters import SequenceCounterCheck
from dashboard.jobs.sources import FileSource, LiveSource, Source
from dashboard.jobs.subtree import (
    ZnodeItem,
    has_hidden_digests,
    has_masked_digests,
    is_below,
    is_same_acl,
    is_unknown_acl,
    join_path,
    merge_by_path,
    parent_of,
    with_next,
)
from dashboard.jobs.tree_writer import TreeWriter
from dashboard.jobs.write_warnings import list_growth_warnings
from dashboard.live.bridge_connection import CallError
from zkbridge.common.abbreviation import abbreviate
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, AclEntry, Operation
from zkbridge.protocol.topics import InvalidTopicError, check_new_path
from zkbridge.protocol.znodes import MissingDataReason, ZnodeKind

# How a znode differs from the one at the destination, or why it is skipped. Three values concern password digests:
# - "secret": The servers hide the digests, so Zooscope cannot copy the ACL.
# - "withheld": The user is not allowed to export the digests.
# - "digests": The ACLs match except perhaps in their digests, which the user is not allowed to compare.
Difference = Literal[
    "data", "acl", "kind", "unreadable", "ephemeral", "secret", "withheld", "digests", "excluded", MissingDataReason
]

FallbackAcl = Literal["fail", "inherit", "open"]

ExistingAcls = Literal["fail", "apply", "keep"]

AclOrigin = Literal["source", "inherit", "open", "unchanged", "kept"]

UNKNOWN_PARENT = ParentAcl(list(UNKNOWN_ACL), ())

_NON_EPHEMERAL_KINDS: tuple[ZnodeKind, ...] = ("persistent", "container", "ttl")


CONFLICT_LABELS = {
    "kind": "exists at the destination with a different type, which cannot be changed",
    "unreadable": "exists at the destination, but Zooscope cannot read it",
    "secret": "has a different ACL with unknown password digests",
    "withheld": "has a different ACL, and you do not have permission to export its password digests",
    "data": "exists at the destination with different data",
    "acl": "exists at the destination with a different ACL",
    "digests": "has password digests that cannot be compared without the subtree.export permission at the destination",
}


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
        decision = replace(self._compare(replace(source, acl=acl), target), acl_origin=origin, parent=parent)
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
        kind: ZnodeKind = "persistent" if source.kind == "ephemeral" else source.kind
        return replace(source, kind=kind, owner="")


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


PLAN_STATUSES = ("create", "overwrite", "same", "skip", "conflict")

PLAN_VERBS = {
    "overwrite": "overwrites",
    "delete": "deletes",
    "create": "creates",
    "different": "keeps",
    "skip": "skips",
}

# A plan cannot be applied while any znode has one of these statuses. Each needs a choice by the user.
UNDECIDED_STATUSES = ("conflict", "no-acl", "wider-acl", "exposed")

EXPOSURE_HINTS: dict[Exposure, str] = {
    "wider-acl": "Choose whether existing znodes get the source's ACLs, or keep their current ACLs (existing_acls).",
    "exposed": "Choose to expose the data (expose_data), or leave those znodes out (exclude), except in a move. "
    "You can also give the destination a stricter ACL first, unless the source's ACL is unknown or the data is for "
    "admins only.",
}

FALLBACK_ACL_HINT = (
    "Choose a fallback ACL: inherit the parent's, which may be less strict than the original, or open, which lets any "
    "client read and modify the data."
)

NO_INHERITANCE_HINT = (
    "Create them with an ACL of your own first, or choose the fallback ACL open, which lets any client read and "
    "modify them."
)

RECOVERY_WARNING = (
    "A restarted application may have re-created the znodes that differ, and may fail until they have their old "
    "state, as Kafka does with a new cluster ID. Stop the application before you overwrite them."
)

# The reasons for skipping a znode.
SKIP_REASON_LABELS = {
    "ephemeral": "ephemeral",
    "excluded": "left out",
    "unreadable": "unreadable",
    "acl-denied": "unreadable",
    "redacted": "redacted",
    "not-cached": "missing from the last known state",
    "pending": "not fetched yet",
    "overwritten": "changed before Zooscope could read the value",
    "over-budget": "not recorded, for lack of space in the history",
    "expired": "expired by retention",
    "dropped": "dropped under load",
    "was-redacted": "redacted at the time",
    "was-unreadable": "unreadable at the time, so that any descendants are unknown too",
}


SOURCE_IS_INCOMPLETE = ErrorInfo(
    "invalid-state",
    "Zooscope does not see the whole source, so it cannot tell which znodes are extra. Nothing was changed.",
    "Use a source without hidden or unreadable znodes, or keep the extra znodes and delete them separately.",
)

# The number of paths of one status that a job's message names.
MAX_NAMED_ZNODES = 3
MAX_NAMED_PATH_CHARACTERS = 200


class Transfer(SubtreeOperation):
    """Write the znodes of a source under ``destination``.

    Args:
        verb: The first word of progress messages: "Copied", "Imported", "Restored" or "Wrote".
        excluded: The absolute paths at the destination to leave as they are. A path does not include its descendants,
            but one that ends in * matches every path that begins with the text before the *.
        delete_extra: After all writes have succeeded, delete the znodes that are not in the source.
        include_changes: Take a live source as it is when the plan is applied. The destination must still not change.
        topmost_parent: The topmost missing ancestor that the job can create, or None if all ancestors must exist.
        cluster: The title of the destination cluster, for messages. Empty if it is also the source cluster.
    """

    _missing_parent_hint = 'Create it first, or send "parents": true.'
    # A copy can be meant to replace its source, so it also warns about a sequence counter that was already too low.
    _checks_all_counters = True
    _max_atomic_znodes = MAX_BATCH_OPERATIONS

    def __init__(
        self,
        context: JobContext,
        source: Source,
        destination: str,
        rules: TransferRules,
        verb: str,
        *,
        excluded: Collection[str] = (),
        delete_extra: bool = False,
        include_changes: bool = False,
        topmost_parent: str | None = None,
        cluster: str = "",
    ) -> None:
        super().__init__(context, destination, (*PLAN_STATUSES, "delete") if delete_extra else PLAN_STATUSES)
        self._source = source
        self._live_source = Side(source.client, source.path, is_source=True) if isinstance(source, LiveSource) else None
        self._rules = rules
        self._verb = verb
        self._excluded = frozenset(excluded)
        self._excluded_prefixes = tuple(path[:-1] for path in excluded if path.endswith("*"))
        self._delete_extra = delete_extra
        self._include_changes = include_changes
        self._topmost_parent = topmost_parent
        self._cluster_suffix = f" on {cluster}" if cluster else ""
        self._writer = TreeWriter(self._applier)
        self._parent = UNKNOWN_PARENT
        self._parent_writes: list[Write] = []
        # The remaining attributes are used only by the dry run.
        self._acls = AclReview()
        self._differing_count = 0
        self._unused_exclusions = set(excluded)
        self._unused_prefixes = self._excluded_prefixes
        self._largest_op: tuple[int, Operation | None] = (0, None)
        self._added_bytes = 0
        self._request_bytes = 0
        self._source_count = 0
        self._source_root: ZnodeItem | None = None
        # The first decision for each action. Error messages cite it as an example.
        self._first_decisions: dict[str, Decision] = {}
        self._skip_counts: Counter[str] = Counter()
        self._unlisted_count = 0
        # The latest subtree that exists only at the destination, and why it must be kept.
        self._extra: Candidate | None = None
        self._extra_keep_reason: SkipReason | None = None
        self._retained_extra_counts: Counter[SkipReason] = Counter()

    @property
    def _stale_since(self) -> float | None:
        return self._source.stale_since if isinstance(self._source, FileSource) else None

    async def _plan(self) -> str:
        parent_operations = await self._read_ancestors()
        for op in parent_operations:
            self._acls.add_inherited(op.path, op.acl)
            self._summary.inherited_from = self._parent.identity
        parent_path = parent_of(self._root) or "/"
        parent = await self._context.client.get_znode(parent_path)
        counters = SequenceCounterCheck(
            parent_path, parent.sequence_counter if parent else 0, only_affected=not self._checks_all_counters
        )
        planner = Planner(self._rules, self._parent)
        with open_spool() as spool:
            async for source, target in self._iterate_pairs():
                self._on_checked(1)
                if self._unused_exclusions and (item := source or target):
                    self._note_used_exclusions(join_path(self._root, item.path))
                if source is not None:
                    decision = planner.decide(source, target)
                    is_created = decision.action in ("create", "no-acl", "exposed") and target is None
                    counters.add(join_path(self._root, source.path), decision.znode, target, is_created=is_created)
                    await self._plan_znode(decision)
                elif target is not None:
                    await self._add_extra(target, spool)
            if not self._source_count:
                raise JobFailedError(ErrorInfo("no-znode", "The znode does not exist."))
            await self._finish_deletes()
        counters.finish()
        if (
            parent_operations
            and self._stale_since is not None
            and self._rules.acl
            and self._rules.fallback_acl == "fail"
        ):
            # The file is a last known state, so this is a recovery from a data loss. The missing parents were lost too,
            # and the file lacks their ACLs. They must not silently inherit the ACL of an empty ensemble's root, which
            # is open to everyone.
            self._report.counts["no-acl"] += len(parent_operations)
        if self._stale_since is not None and (self._report.counts["different"] or self._report.counts["overwrite"]):
            self._warnings.messages.append(RECOVERY_WARNING)
        self._warnings.messages += self._source.warnings
        if unused := self._unused_exclusions:  # After a typo, the znode that was meant is written or deleted.
            self._warnings.messages.append(shorten(f"No znode matches these exclusions: {', '.join(sorted(unused))}."))
        self._warnings.messages += await self._acls.list_warnings(self._context.client)
        self._warnings.messages += await list_growth_warnings(self._context.client, self._added_bytes)
        fields = self._report.fields
        fields.inherited_acls = self._acls.list_inherited()
        if largest_op := self._largest_op[1]:
            await self._check_operation_size(largest_op)
        fields.counter_resets = counters.resets
        fields.counter_reset_count = counters.reset_count
        self._summary.parent_count = len(parent_operations)
        self._summary.obstacle = self._find_obstacle()
        self._summary.notes = self._format_notes() + self._format_remarks() + counters.format_warning()
        # The root itself does not count, because it is common to any source and destination.
        common_count = self._source_count - self._report.counts["create"] - 1
        if not common_count and self._extra is not None and (warning := self._get_unrelated_source_warning()):
            self._warnings.messages.append(warning)
        summary = self._format_summary()
        remarks = self._format_plan_remarks(parent_operations)
        fields.summary = shorten(summary)
        fields.remarks = shorten(remarks + self._format_remarks()).strip()
        fields.differing_count = self._differing_count
        error = self._get_acl_error()
        return summary + remarks + (f" {error.message} {error.hint}" if error else "")

    def _get_unrelated_source_warning(self) -> str:
        """Return the warning, if any, for a source that shares no path with a destination that has children."""
        if not (self._delete_extra and self._report.counts["delete"]):
            return ""
        return (
            f"The source has nothing in common with {self._root}, so it would replace the contents. Check both paths."
        )

    async def _plan_znode(self, decision: Decision) -> None:
        znode = decision.znode
        self._source_count += 1
        self._source_root = self._source_root or znode
        if decision.action == "create":
            self._check_path_length(znode.path)
        if decision.action == "skip":
            self._skip_counts[decision.differs[0] if len(decision.differs) == 1 else ""] += 1
        elif decision.target and decision.differs:
            self._differing_count += 1
        self._unlisted_count += znode.unlisted
        if znode.unlisted or (znode.unreadable and znode.kind != "ephemeral"):
            self._report.fields.incomplete = True
        self._add_row(decision, decision.action)
        if decision.action in ("create", "overwrite", "same") or decision.exposures:
            self._review_acl(decision)
        if decision.action in ("create", "overwrite"):
            self._added_bytes += len(znode.data or b"")
            if decision.target:
                self._added_bytes -= len(decision.target.data or b"")
        self._first_decisions.setdefault(decision.action, decision)
        step = self._build_step(decision)
        for write in self._build_writes(step, decision):
            self._warnings.add(write.op.path)
            self._request_bytes += (size_bytes := estimate_size(write.op))
            if size_bytes > self._largest_op[0]:
                self._largest_op = (size_bytes, write.op)
        await self._writes.add(step)
        # With `include_changes`, an ACL that is identical now may differ by the time the job runs.
        may_differ_later = self._include_changes and self._rules.existing == "overwrite" and znode.acl is not None
        if step.revision and (decision.sets_acl or may_differ_later):
            await self._plan_acl_change(step.path)

    def _add_row(self, decision: Decision, status: str) -> None:
        znode, target = decision.znode, decision.target
        mtimes = (znode.mtime_ms, target.mtime_ms) if target and self._stale_since else ()
        if status in ("same", "skip", "rewritten"):
            self._report.add(
                status,
                znode.path,
                decision.differs,
                listed=status != "same",
                is_frequent=znode.is_frequent,
                mtimes=mtimes,
            )
            return
        acl = znode.acl if target is None or "acl" in decision.differs else None
        self._report.add(
            status,
            znode.path,
            decision.differs,
            is_frequent=znode.is_frequent,
            mtimes=mtimes,
            mtime_ms=self._get_shown_write_time(target),
            revisions=[target.revision if target else None, znode.revision],
            acl=[] if status == "no-acl" or is_unknown_acl(acl) else acl,
        )

    def _get_shown_write_time(self, target: ZnodeItem | None) -> int:
        """Return the `Difference.mtime` of a row, in Unix ms, or 0 for none."""
        return 0

    def _name_znodes(self, status: str) -> str:
        """Return the first paths that the report lists with ``status``, as ": /a, /b, …"."""
        paths = self._report.list_paths(status)
        names = [
            abbreviate(join_path(self._root, path), MAX_NAMED_PATH_CHARACTERS) for path in paths[:MAX_NAMED_ZNODES]
        ]
        if len(paths) > MAX_NAMED_ZNODES:
            names.append("…")
        return f": {', '.join(names)}" if names else ""

    def _review_acl(self, decision: Decision) -> None:
        path = join_path(self._root, decision.path)
        acl = decision.znode.acl or []
        if not acl and decision.target:
            acl = decision.target.acl or []
        # The fallback ACL "open" gets its own, stronger warning below.
        if decision.acl_origin != "open":
            for exposure in decision.exposures:
                self._acls.add_concern(exposure, path, acl)
        if decision.acl_origin == "inherit":
            self._acls.add_inherited(path, decision.parent.acl)
            if decision.parent is self._parent:
                self._summary.inherited_from = self._parent.identity
        elif decision.acl_origin in ("open", "unchanged"):
            self._acls.add_concern(decision.acl_origin, path)
        elif decision.sets_acl:
            self._acls.check_digests(path, acl)
            if self._live_source is None:
                self._acls.add_recorded(acl)

    def _build_step(self, decision: Decision) -> Step:
        action = decision.action
        if action not in ("create", "overwrite", "same"):
            return Step("skip", decision.path)
        revision = decision.target.revision if decision.target else None
        if revision and not self._delete_extra:
            revision = replace(revision, pzxid=None)
        is_source_fixed = self._live_source is not None and not self._include_changes
        source = decision.znode.revision if is_source_fixed else None
        return Step(action, decision.path, revision, source, checksum=self._compute_checksum(decision))

    def _compute_checksum(self, decision: Decision) -> int:
        state = self._list_dependencies(decision)
        return zlib.crc32(msgspec.msgpack.encode(state)) if state else 0

    def _list_dependencies(self, decision: Decision) -> list[object]:
        """Return what a step depends on apart from its revisions: the ACL that the znode would inherit."""
        return [*decision.parent.identity] if decision.acl_origin == "inherit" else []

    def _build_writes(self, step: Step, decision: Decision) -> list[Write]:
        znode = decision.znode
        path = join_path(self._root, step.path)
        if decision.action == "create":
            op = Operation("create", path, znode.data, znode.kind, znode.ttl, znode.acl or [])
            return [Write(op, step, self._target, "create")]
        if decision.action != "overwrite":
            return []
        revision = step.revision
        assert revision is not None
        writes = []
        if "data" in decision.differs:
            op = Operation("set", path, znode.data, version=revision.version)
            writes.append(Write(op, step, self._target, "overwrite", decision.differs))
            # The write of the data changes the znode's version and mtime, so the ACL change that follows must expect
            # the new revision.
            step = replace(step, revision=replace(revision, version=decision.final_version, mtime=None))
        if "acl" in decision.differs:
            op = Operation("acl", path, acl=znode.acl or [], version=revision.aversion)
            writes.append(Write(op, step, self._target, "" if writes else "overwrite", decision.differs))
        return writes

    async def _add_extra(self, item: ZnodeItem, spool: IO[bytes]) -> None:
        """Add a znode that exists only at the destination.

        If there is a reason to keep this znode, the whole extra subtree that contains it is kept.
        """
        if self._extra is not None and is_below(item.path, self._extra.path):
            self._extra.add(item)
        else:
            await self._finish_extra()
            self._extra = Candidate(item, spool)
            self._extra_keep_reason = None
        reason = self._find_keep_reason(item, self._extra.path)
        self._extra_keep_reason = reason or self._extra_keep_reason
        if self._extra_keep_reason is None and self._is_excluded(item.path):
            self._extra_keep_reason = "excluded"

    async def _finish_extra(self) -> None:
        if (extra := self._extra) is None:
            return
        if not self._delete_extra:
            self._report.add("extra", extra.path)
            self._report.counts["extra"] += extra.size - 1
        elif self._extra_keep_reason == "excluded":
            # List the same znodes as for a deletion, so that the rows of a review stay when one is left out.
            self._retained_extra_counts["excluded"] += extra.size
            for step in extra.iterate_steps():
                self._report.add("extra", step.path, ["excluded"])
        elif reason := self._extra_keep_reason or extra.find_skip_reason():
            self._retained_extra_counts[reason] += 1
            self._report.add("skip", extra.path, [reason])
        else:
            for step in extra.iterate_steps():
                await self._plan_delete(self._target, step)

    async def _finish_deletes(self) -> None:
        # Refuse to delete if the source may be incomplete. That includes any unreadable znode in the source: it may
        # have children even if its Stat shows none, because that Stat can be unknown or outdated.
        if self._delete_extra and (self._source.is_partial or self._report.fields.incomplete):
            raise JobFailedError(SOURCE_IS_INCOMPLETE)
        await self._finish_extra()

    async def _apply(self) -> None:
        await self._check_writes()
        await self._applier.check_all(self._target, self._deletes)
        self._applier.raise_if_conflicts()
        await self._write()
        await self._applier.delete(self._target, self._deletes)

    async def _check_writes(self) -> None:
        await self._check_ancestors()
        new_root: str | None = None
        async for steps in self._writes.iterate_pages():
            targets = []
            for step in steps:
                # Nothing can exist under a znode that is still missing.
                if step.action != "skip" and (new_root is None or not is_below(step.path, new_root)):
                    targets.append((step, step.revision))
                    new_root = step.path if step.action == "create" else None
            await self._applier.check(self._target, targets)
            if self._live_source is not None:
                await self._applier.check(self._live_source, [(step, step.source) for step in steps if step.source])

    async def _write(self) -> None:
        await self._applier.write(self._parent_writes)
        async with self._writer:
            async for (step, decision), following in with_next(self._iterate_approved()):
                has_children = following is not None and is_below(following[0].path, step.path)
                writes = self._build_writes(step, decision)
                await self._writer.add(step.path, writes, has_children=has_children, acl_first=decision.sets_acl_first)

    async def _check_ancestors(self) -> None:
        operations = await self._read_ancestors()
        if len(operations) > self._summary.parent_count:
            self._stop(self._target, "", "parent-deleted")
        if self._summary.inherited_from not in ((), self._parent.identity):
            self._stop(self._target, "", "parent-acl-changed")
        self._parent_writes = [Write(op, Step("create", ""), self._target, "") for op in operations]

    async def _iterate_approved(self) -> AsyncIterator[tuple[Step, Decision]]:
        """Pair each step with the decision for the source's current znode.

        Raise `JobFailedError` at the first znode that no longer matches the plan.
        """
        source = self._live_source or self._target
        start_zxid = int(await source.client.read_zxid(source.root), 16) if self._include_changes else 0
        async for step, decision in merge_by_path(aiter(self._writes), self._iterate_decisions()):
            if step is None:
                assert decision is not None
                if decision.target is None and decision.action == "skip" and not decision.znode.unreadable:
                    continue
                if not self._include_changes or decision.action != "create":
                    self._stop(source, decision.path, "created")
                # Copy only the znodes that existed when the job started. If two clusters are really the same ensemble,
                # the destination can be inside the source, and the job would otherwise keep copying its own copies.
                if decision.znode.czxid <= start_zxid:
                    yield Step("create", decision.path), decision
            elif step.action == "skip":
                if decision is not None:
                    yield step, replace(decision, action="skip")
            elif decision is not None:
                yield step, self._approve(source, step, decision)
            elif not (self._include_changes and step.path):
                self._stop(source, step.path, "deleted")

    def _approve(self, source: Side, step: Step, decision: Decision) -> Decision:
        """Return what to do for ``step``. Raise `JobFailedError` if the current ``decision`` no longer matches it."""
        self._check_revisions(source, step, decision)
        is_included = self._include_changes and decision.action in ("overwrite", "same")
        is_same_state = step.checksum == self._compute_checksum(decision)
        if not is_same_state and decision.acl_origin == "inherit":
            self._stop(self._target, step.path, "parent-acl-changed")
        if not is_same_state or (decision.action != step.action and not is_included):
            self._stop(source, step.path, "changed")
        # With `include_changes`, a znode may have become identical since the dry run, or stopped being so.
        if step.action == "same":
            self._report.counts["same"] -= 1
        if decision.action == "same":
            self._report.counts["same"] += 1
        return decision

    def _check_revisions(self, source: Side, step: Step, decision: Decision) -> None:
        current = decision.target.revision if decision.target else None
        if change := find_change(step.revision, current, allows_new_data=step.allows_new_data):
            self._stop(self._target, step.path, change)
        if step.source and (change := find_change(step.source, decision.znode.revision)):
            self._stop(source, step.path, change)

    def _stop(self, side: Side, path: str, change: Change) -> None:
        self._applier.add_conflict(side, path, change)
        self._applier.raise_if_conflicts()

    def _format_written(self) -> str:
        """Describe the progress, for example "Copied 412 of 500 znodes to /b"."""
        done = self._report.counts["create"] + self._report.counts["overwrite"]
        total = format_znodes(max(done, self._planned_counts["create"] + self._planned_counts["overwrite"]))
        overwrites = f" ({count:,} overwritten)" if (count := self._report.counts["overwrite"]) else ""
        return f"{self._verb} {done:,} of {total} to {self._root}{self._cluster_suffix}{overwrites}"

    def _format_applied(self) -> str:
        deleted_count = self._report.counts["delete"]
        return self._format_written() + (f" and deleted {deleted_count:,}" if deleted_count else "")

    async def describe_current_state(self) -> str:
        current_count = format_size(await self._context.client.count(self._root))
        message = f"{self._root}{self._cluster_suffix} now has {current_count}."
        if self._writer.has_unfinished_parents:
            return f"{message} Delete them before you retry."
        return f"{message} Run the job again to resume."

    def close(self) -> None:
        self._source.close()

    def _is_excluded(self, relative_path: str) -> bool:
        path = join_path(self._root, relative_path)
        return path in self._excluded or path.startswith(self._excluded_prefixes)

    def _note_used_exclusions(self, path: str) -> None:
        self._unused_exclusions.discard(path)
        if path.startswith(self._unused_prefixes):
            self._unused_exclusions -= {f"{prefix}*" for prefix in self._unused_prefixes if path.startswith(prefix)}
            self._unused_prefixes = tuple(prefix for prefix in self._unused_prefixes if not path.startswith(prefix))

    async def _iterate_pairs(self) -> AsyncIterator[tuple[ZnodeItem | None, ZnodeItem | None]]:
        """Like `_read_pairs`, but apply the user's choices to the source."""
        async for source, target in self._read_pairs():
            if source is not None and self._is_excluded(source.path):
                if target is not None and find_differences(source, target, acl=self._rules.acl):
                    self._differing_count += 1
                # The other fields stay. An unreadable znode can hide children even if it is left out, and their copies
                # must not be deleted as extra.
                source = replace(source, is_excluded=True)
            yield source, target

    async def _read_pairs(self) -> AsyncIterator[tuple[ZnodeItem | None, ZnodeItem | None]]:
        """Pair the source znodes with the destination znodes by path. Each call reads both subtrees again."""
        target_items = self._context.client.iterate_items(self._root)
        async for source, target in merge_by_path(self._source.items(), target_items):
            if source is None or self._root != "/" or not is_system_path(join_path("/", source.path)):
                yield source, target

    async def _iterate_decisions(self) -> AsyncIterator[Decision]:
        planner = Planner(self._rules, self._parent)
        async for source, target in self._iterate_pairs():
            self._context.raise_if_canceled()
            if source is not None:
                yield planner.decide(source, target)

    def _find_keep_reason(self, extra: ZnodeItem, subtree_path: str) -> SkipReason | None:
        """Return why a znode in the extra subtree at ``subtree_path`` must not be deleted, or None."""
        # Two clusters can be one ensemble with different chroots, so the destination can contain the source.
        root = self._source_root
        is_source = root is not None and (root.czxid, root.mtime_ms) == (extra.czxid, extra.mtime_ms)
        return "source" if is_source else None

    async def _read_ancestors(self) -> list[Operation]:
        """Read the ACL of the destination's nearest existing ancestor.

        Return the operations that create the missing ancestors with that ACL.
        """
        if self._root == "/":  # A missing chroot is created like any other znode, but cannot inherit an ACL.
            return []
        missing: list[str] = []
        ancestor_path = parent_of(self._root) or "/"
        while (ancestor := await self._context.client.get_znode(ancestor_path, acl=True)) is None:
            self._check_can_create_parent(ancestor_path)
            missing.insert(0, ancestor_path)
            ancestor_path = parent_of(ancestor_path) or "/"
        if ancestor.kind == "ephemeral":
            raise JobFailedError(
                ErrorInfo(
                    "ephemeral-parent", f"{ancestor_path} is ephemeral, and ephemeral znodes cannot have children."
                )
            )
        if missing and (not ancestor.acl or has_hidden_digests(ancestor.acl)):
            message = (
                f"The parent {missing[0]} does not exist and would inherit the ACL of {ancestor_path}, which Zooscope "
                "cannot fully read."
            )
            raise JobFailedError(ErrorInfo("bad-acl", message, "Create it first."))
        acl = ancestor.acl or list(UNKNOWN_ACL)
        # Mask the digests unless the user can export the ancestor. Otherwise they would be copied to the destination,
        # where the user may be able to read them.
        if ancestor.acl and not await self._context.client.can_export(ancestor_path):
            acl = [mask_digest(ace) for ace in acl]
        if missing and has_masked_digests(acl):
            message = (
                f"The parent {missing[0]} does not exist and would inherit the password digests of {ancestor_path}, "
                "which requires the subtree.export permission there."
            )
            raise JobFailedError(ErrorInfo("not-permitted", message, "Create it first."))
        self._parent = ParentAcl(acl, (ancestor.czxid, ancestor.aversion))
        return [Operation("create", path, acl=acl) for path in missing]

    def _check_can_create_parent(self, path: str) -> None:
        """Raise `JobFailedError` unless the job is allowed to create this missing ancestor."""
        message = f"The parent {path} does not exist"
        if path == "/":
            hint = "Restore or import / instead, which creates it with its recorded ACL, or create it with zkCli.sh."
            raise JobFailedError(ErrorInfo("no-znode", "The chroot does not exist.", hint))
        if self._topmost_parent is None:
            raise JobFailedError(ErrorInfo("no-znode", f"{message}.", self._missing_parent_hint))
        if not prefixes.covers(self._topmost_parent, path):
            raise JobFailedError(
                ErrorInfo(
                    "not-permitted",
                    f"{message}, and you do not have permission to create it.",
                    "Ask an administrator to create it.",
                )
            )

    def _check_path_length(self, path: str) -> None:
        try:
            check_new_path(join_path(self._root, path))
        except InvalidTopicError as error:
            message = f"{error.info.message} Nothing was changed."
            raise JobFailedError(ErrorInfo(error.info.code, message, "Choose a shorter path.")) from None

    async def _check_operation_size(self, op: Operation) -> None:
        try:
            await self._context.client.check_size(op)
        except CallError as error:
            if error.info.code != "too-large":
                raise
            message = f"{op.path} is too large for this cluster. {error.info.message} Nothing was changed."
            raise JobFailedError(ErrorInfo("too-large", message, error.info.hint)) from None

    def _find_obstacle(self) -> ErrorInfo | None:
        return self._get_conflict_error() or self._get_acl_error() or self._get_exposure_error()

    def _get_exposure_error(self) -> ErrorInfo | None:
        for exposure, hint in EXPOSURE_HINTS.items():
            if self._report.counts[exposure]:
                return ErrorInfo("bad-acl", self._acls.describe(exposure), hint)
        return None

    def _get_conflict_error(self) -> ErrorInfo | None:
        if (first := self._first_decisions.get("conflict")) is None:
            return None
        others = self._report.counts["conflict"] - 1
        path = join_path(self._root, first.znode.path)
        others_note = f", and {format_with_verb(others, 'more is', 'more are')} in conflict" if others else ""
        message = f"{path} {CONFLICT_LABELS[first.differs[-1]]}{others_note}. Nothing was changed."
        choices = "overwrite them, or to keep them" if self._rules.existing == "fail" else "keep the existing znodes"
        return ErrorInfo("exists", message, f"Review the differences, then choose to {choices}.")

    def _get_acl_error(self) -> ErrorInfo | None:
        if (first := self._first_decisions.get("no-acl")) is None:
            message = "The file lacks the ACLs of the missing parents."
            hint = (
                "Create them first, or choose the fallback ACL inherit, which may let any client read and modify them."
            )
            return ErrorInfo("bad-acl", message, hint) if self._report.counts["no-acl"] else None
        is_hidden = first.differs[-1] == "secret"
        code = "bad-acl" if is_hidden else "not-permitted"
        count = self._report.counts["no-acl"]
        permission_reason = "copying password digests requires the subtree.export permission"
        if first.acl_origin == "inherit":
            reason = "Zooscope cannot fully read it" if is_hidden else permission_reason
            message = f"{format_znodes(count)} cannot inherit the parent's ACL, because {reason}."
            return ErrorInfo(code, message, NO_INHERITANCE_HINT)
        reason = (
            self._source.hidden_acl_reason
            if is_hidden
            else f"{permission_reason} at the source. To copy Zooscope's own digest to another cluster, you need that "
            "permission on /"
        )
        return ErrorInfo(code, format_uncopyable_acls(count, reason), FALLBACK_ACL_HINT)

    def _format_summary(self) -> str:
        """Describe the plan in one sentence, such as "Overwrites 4 znodes and skips 1 in /config"."""
        counts = self._report.counts
        location = f"in {self._root}{self._cluster_suffix}"
        deletes_source = self._deleted_side.is_source
        verbs = {status: verb for status, verb in PLAN_VERBS.items() if counts[status]}
        if deletes_source:
            verbs.pop("delete", None)
        undecided_count = sum(counts[status] for status in UNDECIDED_STATUSES)
        # If the only action is to skip znodes, leave it out, so that the sentence begins with the znodes that need a
        # choice.
        if undecided_count and list(verbs) == ["skip"]:
            verbs = {}
        phrases = [
            f"{verb} {f'{counts[status]:,}' if index else format_znodes(counts[status])}"
            for index, (status, verb) in enumerate(verbs.items())
        ]
        listed = " and ".join(filter(None, [", ".join(phrases[:-1]), *phrases[-1:]]))
        clauses = [f"{listed} {location}"] if phrases else []
        if deletes_source and counts["delete"]:
            subject = f"{counts['delete']:,}" if clauses else format_znodes(counts["delete"])
            clauses.append(f"deletes {subject} in {self._deleted_side.root}")
        if count := undecided_count:
            subject = f"{count:,}" if clauses else f"{format_znodes(count)} {location}"
            clauses.append(f"{subject} {'needs' if count == 1 else 'need'} a choice")
        sentence = ", and ".join(clauses) or f"changes nothing {location}"
        return f"{sentence[0].upper()}{sentence[1:]}."

    def _format_plan_remarks(self, parent_operations: Sequence[Operation]) -> str:
        """Like `_format_remarks`, but only for the dry run."""
        remarks = ""
        if same_count := self._report.counts["same"]:
            remarks += f" {format_znodes(same_count, 'is', 'are')} identical."
        if (since := self._stale_since) is not None:
            remarks += f" The file has the state of {format_utc(since)}, {format_age(since)} ago."
        if self._include_changes:
            remarks += " Later changes to the source would be copied too"
            remarks += ", even over identical znodes." if self._rules.existing == "overwrite" else "."
        if parent_operations:
            remarks += f" Missing parents would also be created: {', '.join(op.path for op in parent_operations)}."
        write_count = self._report.counts["create"] + self._report.counts["overwrite"]
        if write_count > self._max_atomic_znodes or self._request_bytes > MAX_BATCH_BYTES:
            remarks += " This takes several batches. If the job stops early, run it again to resume."
        return remarks

    def _format_notes(self) -> str:
        """Summarize the znodes that are not written. The text ends the messages of the dry run and of the job."""
        counts = self._skip_counts
        reasons = [f"{counts[reason]:,} {label}" for reason, label in SKIP_REASON_LABELS.items() if counts[reason]]
        notes = f" {format_znodes(counts.total(), 'is', 'are')} skipped ({', '.join(reasons)})." if reasons else ""
        if different_count := self._report.counts["different"]:
            subject = format_znodes(different_count, "remains", "remain")
            notes += f" {subject} different from the source{self._name_znodes('different')}."
        if extra_count := self._report.counts["extra"]:
            subject = format_znodes(extra_count, "that is", "that are")
            notes += f" This keeps {subject} not in the source{self._name_znodes('extra')}."
        return notes + format_skipped(self._retained_extra_counts)

    def _format_remarks(self) -> str:
        """Say what the rows of the report do not show. The text ends the messages of the dry run and of the job."""
        count = self._unlisted_count
        return f" This omits {format_znodes(count)} that Zooscope cannot list." if count else ""
