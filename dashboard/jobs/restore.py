"""Restore a subtree to just before a change."""

from __future__ import annotations

from collections.abc import AsyncIterator, Collection
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

from msgspec.structs import replace
from typing_extensions import override

from dashboard.core.acl import mask_digest
from dashboard.core.ages import format_age
from dashboard.jobs.applier import Side
from dashboard.jobs.candidates import Candidate, SkipReason
from dashboard.jobs.context import JobContext, JobFailedError, format_utc, format_znodes
from dashboard.jobs.new_acls import Tally
from dashboard.jobs.plan import Step
from dashboard.jobs.sources import HistorySource
from dashboard.jobs.subtree import ZnodeItem, is_below, is_unknown_acl, join_path, name_of, parent_of
from dashboard.jobs.transfer import MAX_NAMED_PATH_CHARACTERS, Decision, Transfer, TransferRules, find_differences
from zkbridge.common.abbreviation import abbreviate
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.history import SHORT_LIFETIME_MS, FoundRestorePoint, FrequentChanges, RestorePoint
from zkbridge.protocol.znodes import get_sequence_number

UncertainAcls = Literal["fail", "apply", "ignore"]

RESTRICTED_DATA_WARNING = (
    "Some of this data is for admins only, because an ACL made it unreadable. That ACL is not restored, so other "
    "clients and users may be able to read the restored data. Set the ACL again afterward."
)

ARCHIVED_DATA_WARNING = (
    "This state is older than the complete history, and comes from the archive of rare changes. "
    "Some znodes may be missing from it, and periods without a recording may not be shown. If a znode is missing, "
    "look for it in the search for deleted znodes, and restore it separately."
)

LATER_WORK_WARNING = (
    "If the application in this subtree has kept running, this also undoes its later work. Restore the smallest "
    "subtree that contains the damage."
)

RESTORE_POINT_IS_AMBIGUOUS = ErrorInfo(
    "invalid-state",
    "Zooscope cannot tell which change to undo. Nothing was changed.",
    "Choose one of the listed bursts of changes, or a time.",
)

ACLS_ARE_UNCERTAIN = ErrorInfo(
    "bad-acl",
    "Some recorded ACLs were replaced at an unknown time, so they may be too open for the restored data.",
    "Review these ACLs, and then choose to apply or to ignore them.",
)

# The browser recognizes this code, and then plans again without `exclude_frequent`.
TOO_MANY_FREQUENT = ErrorInfo(
    "too-large",
    "Too many znodes change often to leave them out automatically.",
    "Leave them out by path, or restore a smaller subtree.",
)

DELETE_REFUSAL_HINT = "Restore without deleting, and then delete the unwanted znodes separately."


@dataclass
class DeleteConditions:
    """The facts that decide whether a restore may delete newer znodes. The dry run adds them as it learns them.

    Attributes:
        has_lost_data: Whether the ensemble lost transactions after the restore point.
        missing_value_path: The first znode whose past value the history lacks, or "".
        can_leave_out_missing: Whether leaving that znode out of the restore would allow the deletion.
    """

    is_archived: bool = False
    hides_paths: bool = False
    has_lost_data: bool = False
    is_in_place: bool = True
    is_in_gap: bool = False
    is_recording: bool = True
    missing_value_path: str = ""
    can_leave_out_missing: bool = False

    def add_znode(self, path: str, source: ZnodeItem, *, exists: bool, is_excluded: bool) -> None:
        """Note whether the history lacks the value of a past znode.

        For example, /a was moved to /b. If /a cannot be restored, the newer /b has the only copy of its value. The user
        can accept that by leaving the znode out, but only if it still exists, and was not unreadable: an unreadable
        znode may have had children that the history lacks.
        """
        lacks_value = source.unreadable and source.kind != "ephemeral"
        if self.missing_value_path or not lacks_value:
            return
        can_leave_out = exists and not source.is_child_count_unknown
        if not (is_excluded and can_leave_out):
            self.missing_value_path = abbreviate(path, MAX_NAMED_PATH_CHARACTERS)
            self.can_leave_out_missing = can_leave_out

    def find_refusal(self) -> str:
        """Return why nothing may be deleted, as a message for the user, or "" if deleting is allowed."""
        if self.is_archived:
            reason = "this time is older than the complete history"
        elif self.hides_paths:
            reason = "the cluster hides paths"
        elif self.has_lost_data:
            # After a loss, the ensemble can use zxids again, so a czxid no longer tells when a znode was created.
            reason = "the ensemble lost data after this time"
        elif not self.is_in_place:
            reason = "the subtree is restored to another path"
        elif self.is_in_gap:
            reason = "the history has a gap at this time. To delete them, choose a time just before the gap"
        elif not self.is_recording:
            reason = "this history is not being recorded"
        elif self.missing_value_path:
            reason = f"the history lacks the value of {self.missing_value_path}"
            if self.can_leave_out_missing:
                reason += ". To delete them anyway, leave that znode out of the restore"
        else:
            return ""
        return f"Newer znodes cannot be deleted, because {reason}."


class FrequentZnodes:
    """Recognize the znodes that an application keeps changing, such as a heartbeat or the items of a queue.

    Paths are absolute, and refer to the subtree in the history, not to a different destination.
    Pass each parent to `includes` before its children.
    """

    def __init__(self, changes: FrequentChanges, restore_point_ms: float) -> None:
        self.is_truncated = changes.is_truncated
        self._written = frozenset(changes.written)
        self._families = frozenset(map(_get_family, changes.siblings))
        self._parents = frozenset(parent for parent, _ in self._families)
        self._deleted_parents: set[str] = set()
        self._restore_point_ms = restore_point_ms

    def includes(self, path: str, past: ZnodeItem | None, current: ZnodeItem | None) -> bool:
        if past and path in self._parents:
            is_same_znode = current is not None and current.czxid <= past.mzxid
            if not is_same_znode:
                self._deleted_parents.add(path)
        # A frequently written znode counts only if it still exists. If it was deleted, the restore must re-create it,
        # or the application cannot continue to write it.
        if current and path in self._written:
            return True
        if not self._families or _get_family(path) not in self._families:
            return False
        # The items of a deleted queue were lost, and not consumed. That is also so if the queue has been re-created.
        if past and parent_of(path) in self._deleted_parents:
            return current is not None and current.data == past.data
        if past is None or _is_sequential(path):
            return True
        # A parent whose children come and go can also have a lasting child, such as a configuration. So a child counts
        # only if it was written shortly before the restore point, and has not been overwritten since.
        is_short_lived = past.mtime_ms > self._restore_point_ms - SHORT_LIFETIME_MS
        return is_short_lived and (current is None or current.data == past.data)


def _get_family(path: str) -> tuple[str, bool]:
    """A parent's sequential children are one family, and its other children are another."""
    return parent_of(path), _is_sequential(path)


def _is_sequential(path: str) -> bool:
    return get_sequence_number(name_of(path)) is not None


class Restore(Transfer):
    """Write a past subtree under ``destination``.

    A znode is *newer* if the past subtree lacks it, and its czxid is at or after the zxid of the first change that the
    restore undoes. The czxid comes from the ensemble and not from the history. So if the history has missed an older
    znode, that znode is never deleted as a newer one.

    Args:
        found: For a dry run, the restore point of ``source``. If the user has not chosen one, the bursts to choose
            from.
        exclude_frequent: Also leave the znodes that change often as they are.
        delete_extra: Delete the newer znodes.
        hides_paths: Whether the cluster's configuration hides any path.
        has_lost_data: Whether the ensemble lost transactions after the restore point.
    """

    _source: HistorySource
    _missing_parent_hint = "Restore or create the parent first."
    _checks_all_counters = False

    def __init__(
        self,
        context: JobContext,
        source: HistorySource,
        destination: str,
        rules: TransferRules,
        found: FoundRestorePoint,
        *,
        excluded: Collection[str] = (),
        exclude_frequent: bool = False,
        uncertain_acls: UncertainAcls = "fail",
        delete_extra: bool = False,
        hides_paths: bool = False,
        has_lost_data: bool = False,
    ) -> None:
        super().__init__(context, source, destination, rules, "Restored", excluded=excluded, delete_extra=delete_extra)
        fields = self._report.fields
        fields.bursts = found.bursts
        fields.next_bursts = found.next_bursts
        fields.warnings = found.warnings
        fields.context = found.context
        self._summary.frequent = found.frequent
        # Copy the restore point now. The rest of the dry run's report is copied only when the job starts, but the job
        # can fail before that, while it is queued, and its message needs the restore point.
        fields.restore_point = (context.approved or found).restore_point
        self._applier.conflict_hint = "Review the restore again. You can then leave out the znodes that keep changing."
        self._is_in_place = destination == source.path
        self._exclude_frequent = exclude_frequent
        self._uncertain_acls = uncertain_acls
        # The remaining attributes are used only by the dry run.
        self._delete_conditions = DeleteConditions(
            hides_paths=hides_paths, has_lost_data=has_lost_data, is_in_place=self._is_in_place
        )
        self._reused_name_count = 0
        self._uncertain = Tally()
        self._unknown_acl_count = 0
        self._ephemeral_count = 0
        self._frequent_count = 0
        self._left_out_acl_count = 0
        self._newer_count = 0

    @property
    def _restore_point(self) -> RestorePoint:
        assert self._report.fields.restore_point is not None
        return self._report.fields.restore_point

    @cached_property
    def _frequent(self) -> FrequentZnodes:
        # In a restore to another path, no znode counts as frequently changed, because no application writes there.
        changes = self._summary.frequent if self._is_in_place else FrequentChanges()
        return FrequentZnodes(changes, self._restore_point.at)

    @override
    def format_progress(self) -> str:
        return super().format_progress() if self._report.fields.restore_point else "No time was chosen"

    @override
    async def _plan(self) -> str:
        # Keep the report even if the dry run fails, because it lists the other restore points that the user can choose.
        self._context.partial_report = self._report
        if self._report.fields.restore_point is None:
            raise JobFailedError(RESTORE_POINT_IS_AMBIGUOUS)
        source = self._source
        # Read every Stat first, so that Zooscope notices and records any ACL change now. If it noticed one only after
        # the dry run, the recorded ACLs of the past subtree would become uncertain, and no longer match the plan.
        async for _ in self._context.client.iterate_pages(source.path, data=False, acl=False, stat=True):
            self._context.raise_if_canceled()
        self._delete_conditions.is_in_gap = bool(self._restore_point.gaps)
        self._delete_conditions.is_recording = await self._context.client.count_unrestorable([]) is not None
        message = await super()._plan()
        if self._is_in_place and self._warnings.has_application(self._root):
            self._warnings.messages.append(LATER_WORK_WARNING)
        if source.has_restricted_data:
            self._warnings.messages.append(RESTRICTED_DATA_WARNING)
        if source.is_archived:
            self._warnings.messages.append(ARCHIVED_DATA_WARNING)
        if self._frequent.is_truncated and not self._exclude_frequent:
            self._warnings.messages.append(f"{TOO_MANY_FREQUENT.message} {TOO_MANY_FREQUENT.hint}")
        if self._reused_name_count:
            self._warnings.messages.append(
                f"This leaves out {format_znodes(self._reused_name_count)} whose name and sequence number now belong "
                "to a different, newer znode. To get the old data, restore to another path."
            )
        if self._left_out_acl_count:
            self._warnings.messages.append(
                f"The ACL of {format_znodes(self._left_out_acl_count)} that the restore leaves out has changed too, "
                "and will not be restored. If the current ACL is wrong, set it separately."
            )
        fields = self._report.fields
        fields.before_missed_write = source.before_missed_write
        fields.uncertain_acls = [f"{self._uncertain.format(key)} had {key}." for key in self._uncertain.counts]
        # With a count, the review would offer to leave these znodes out, which `_find_obstacle` refuses.
        fields.frequent_count = 0 if self._frequent.is_truncated else self._frequent_count
        fields.newer_count = self._newer_count
        fields.delete_refusal = self._delete_conditions.find_refusal()
        return f"This restores the state of {self._format_restore_point()}. {message}"

    @override
    async def _iterate_pairs(self) -> AsyncIterator[tuple[ZnodeItem | None, ZnodeItem | None]]:
        async for source, target in self._read_pairs():
            # The source knows this only once it has read a page.
            self._delete_conditions.is_archived = self._source.is_archived
            # If the past znode was ephemeral and the current one is not, treat the current one as a newer znode. For
            # example, a persistent /election/leader that was created by mistake blocks the election until it is
            # deleted.
            is_lasting = target is not None and target.path and target.kind != "ephemeral"
            if source and not (is_lasting and self._is_skipped_ephemeral(source)):
                yield self._apply_choices(source, target), target
            elif target:
                is_frequent = self._frequent.includes(join_path(self._root, target.path), None, target)
                yield None, replace(target, is_frequent=is_frequent)

    def _apply_choices(self, source: ZnodeItem, target: ZnodeItem | None) -> ZnodeItem:
        # Treat a sequential znode that vanished before its first value was read as ephemeral. Without the transaction
        # stream, a lock's znode is often gone before Zooscope can read its kind.
        was_never_read = source.missing_reason == "overwritten" and not source.version
        if was_never_read and target is None and _is_sequential(source.path):
            source = replace(source, kind="ephemeral")
        if self._is_skipped_ephemeral(source):
            return source
        path = join_path(self._root, source.path)
        source = replace(self._choose_acl(source, target), is_frequent=self._frequent.includes(path, source, target))
        is_excluded = self._is_excluded(source.path)
        if source.is_frequent and self._exclude_frequent:
            differences = find_differences(source, target, acl=self._rules.acl) if target else []
            if target is None or differences:
                is_excluded = True
            if "acl" in differences and not is_unknown_acl(source.acl):
                self._left_out_acl_count += 1
        # A re-created parent numbers its children from 0 again. So a newer /queue/item-0000000001 with different data
        # is an unrelated item that has the same name, and must not be overwritten.
        is_replaced = target and target.czxid > source.mzxid and target.data != source.data
        if is_replaced and self._is_in_place and _is_sequential(source.path) and not is_excluded:
            self._reused_name_count += 1
            is_excluded = True
        self._delete_conditions.add_znode(path, source, exists=target is not None, is_excluded=is_excluded)
        return ZnodeItem(source.path, is_excluded=True, is_frequent=source.is_frequent) if is_excluded else source

    def _is_skipped_ephemeral(self, source: ZnodeItem) -> bool:
        return source.kind == "ephemeral" and self._rules.ephemerals == "skip"

    def _choose_acl(self, source: ZnodeItem, target: ZnodeItem | None) -> ZnodeItem:
        is_same_znode = self._is_in_place and target is not None and 0 < target.czxid <= source.mzxid
        # Until the user chooses what to do with uncertain ACLs, the plan shows the recorded ACL as if it were applied.
        # `_find_obstacle` keeps that plan from being applied.
        if source.uncertain_acl and self._rules.acl and self._uncertain_acls != "ignore":
            # An uncertain ACL needs a choice because it may be too open for the restored data. If no data is written,
            # that risk does not exist. The ACL may still grant more than the current one, but `existing_acls` is a
            # separate choice for that.
            is_only_acl = is_same_znode and target and not target.unreadable and target.data == source.data
            return replace(
                source, acl=source.uncertain_acl, uncertain_acl=None if is_only_acl else source.uncertain_acl
            )
        # If this very znode existed at the restore point and its ACL version is still 0, its ACL has never changed. The
        # current ACL is then also the past one, even if the history lacks it.
        if is_same_znode and target and target.acl and target.aversion == 0 and is_unknown_acl(source.acl):
            return replace(source, acl=target.acl)
        return source

    @override
    async def _plan_znode(self, decision: Decision) -> None:
        znode = decision.znode
        if self._is_skipped_ephemeral(znode):
            self._source_count += 1
            self._ephemeral_count += 1
            await self._writes.add(self._build_step(decision))
            return
        if decision.action == "same" and decision.acl_origin == "unchanged" and znode.uncertain_acl:
            # The user has chosen to ignore the uncertain ACL, so the znode keeps an ACL that may differ from the past
            # one.
            decision = replace(decision, action="different", differs=["acl"])
        await super()._plan_znode(decision)
        if znode.is_frequent and decision.action != "same":
            self._frequent_count += 1
        if not self._rules.acl or decision.action in ("skip", "different"):
            return
        if znode.uncertain_acl:
            if decision.action != "same":
                self._uncertain.add_acl(znode.uncertain_acl, join_path(self._root, decision.path))
        elif decision.acl_origin == "unchanged":
            self._unknown_acl_count += 1
            self._report.fields.incomplete |= self._rules.fallback_acl == "fail"
            if decision.action == "same":
                self._report.counts["same"] -= 1
                self._report.add("unknown-acl", decision.path, is_frequent=znode.is_frequent)

    @override
    def _build_step(self, decision: Decision) -> Step:
        """Build a step that lets an application keep writing to a znode that needs no restore.

        For example, a heartbeat that is written after the dry run does not stop the job. A copy is stricter, because it
        promises that both subtrees are equal afterward.
        """
        if decision.znode.is_frequent and self._exclude_frequent:
            return Step("skip", decision.path)
        step = super()._build_step(decision)
        # Do not compare the pzxid, so that a new child, such as a lock's or a queue's, is not a conflict.
        revision = step.revision and replace(step.revision, pzxid=None)
        return replace(step, revision=revision, allows_new_data=decision.action == "same")

    @override
    def _get_shown_write_time(self, target: ZnodeItem | None) -> int:
        return target.mtime_ms if target else 0

    @override
    def _list_dependencies(self, decision: Decision) -> list[object]:
        """Add the past znode, which can still change if the history had not yet caught up with the restore point."""
        acl = decision.znode.acl if decision.sets_acl else None
        # Mask the digests. The checksum is stored with the plan, and could otherwise be used to test guesses of a
        # password.
        return [*super()._list_dependencies(decision), decision.znode.mzxid, *map(mask_digest, acl or ())]

    @override
    def _approve(self, source: Side, step: Step, decision: Decision) -> Decision:
        is_rewritten = step.allows_new_data and "data" in decision.differs
        if not is_rewritten or step.checksum != self._compute_checksum(decision):
            return super()._approve(source, step, decision)
        self._check_revisions(source, step, decision)
        was_listed_as_unknown_acl = self._rules.acl and decision.acl_origin == "unchanged"
        if not was_listed_as_unknown_acl:
            self._report.counts["same"] -= 1
        self._add_row(replace(decision, differs=["data"]), "rewritten")
        return replace(decision, action="skip")

    @override
    def _get_unrelated_source_warning(self) -> str:
        return ""  # A restore deletes only where its source is an earlier state of the destination.

    @override
    def _find_keep_reason(self, extra: ZnodeItem, subtree_path: str) -> SkipReason | None:
        # A sequential ancestor counts too. For example, the new item /queue/item-0000000001 can have the name of an old
        # item, and its children must then be kept with it.
        if any(map(_is_sequential, extra.path.split("/"))):
            return "sequential"
        if self._is_excluded(extra.path) or (extra.is_frequent and self._exclude_frequent):
            return "excluded"
        first_zxid = self._restore_point.first_zxid
        is_newer = first_zxid and extra.czxid >= int(first_zxid, 16)
        return None if is_newer else "older"

    @override
    async def _finish_extra(self) -> None:
        if (extra := self._extra) is None:
            return
        reason = None
        if self._is_in_place:
            reason = extra.find_skip_reason() or self._extra_keep_reason
        if reason == "ephemeral" and extra.size == 1:
            self._ephemeral_count += 1
            return
        if extra.has_frequent and reason in (None, "excluded"):
            self._frequent_count += extra.size
        if self._is_in_place and not reason:
            self._newer_count += extra.size
        may_delete = not reason and not self._delete_conditions.find_refusal()
        if self._delete_extra and may_delete:
            await self._plan_deletes(extra)
            return
        self._report.add(
            "extra",
            extra.path,
            [reason] if reason else [],
            is_frequent=extra.has_frequent,
            had_children=extra.is_drained,
        )
        self._report.counts["extra"] += extra.size - 1
        if reason and self._delete_extra:
            self._retained_extra_counts[reason] += extra.size

    async def _plan_deletes(self, extra: Candidate) -> None:
        previous_path = extra.path
        for step in extra.iterate_steps():
            revision = step.revision
            assert revision is not None
            # Children precede their parent, and a znode's pzxid equals its czxid until it gets its first child.
            is_leaf = not is_below(previous_path, step.path)
            had_children = is_leaf and (revision.pzxid or 0) > revision.czxid
            await self._plan_delete(
                self._target,
                step,
                is_frequent=extra.has_frequent,
                had_children=had_children,
                mtime_ms=revision.mtime or 0,
            )
            previous_path = step.path

    @override
    async def _finish_deletes(self) -> None:
        # A transfer deletes whatever its source lacks, so it refuses a source that may be incomplete, which the history
        # always is. A restore needs no such check, because it deletes a znode only if the czxid proves it to be newer.
        # `DeleteConditions` covers the cases in which that proof is not enough.
        await self._finish_extra()

    @override
    async def _apply(self) -> None:
        await super()._apply()
        if count := self._report.counts["rewritten"]:
            self._summary.notes += (
                f" This keeps the data that was written to {format_znodes(count)} after the dry run"
                f"{self._name_znodes('rewritten')}."
            )

    @override
    def _find_obstacle(self) -> ErrorInfo | None:
        if self._delete_extra and (refusal := self._delete_conditions.find_refusal()):
            return ErrorInfo("invalid-state", refusal, DELETE_REFUSAL_HINT)
        if self._exclude_frequent and self._frequent.is_truncated:
            return TOO_MANY_FREQUENT
        needs_choice = self._uncertain.counts and self._uncertain_acls == "fail"
        return ACLS_ARE_UNCERTAIN if needs_choice else super()._find_obstacle()

    def _format_restore_point(self) -> str:
        return f"{format_utc(self._restore_point.at)}, {format_age(self._restore_point.at)} ago"

    @override
    def _format_applied(self) -> str:
        counts = self._planned_counts
        if counts["delete"] and not (counts["create"] or counts["overwrite"]):
            applied = f"Deleted {self._report.counts['delete']:,} of {format_znodes(counts['delete'])} in {self._root}"
        else:
            applied = super()._format_applied()
        return f"{applied}, as of {self._format_restore_point()}"

    @override
    def _format_remarks(self) -> str:
        remarks = super()._format_remarks()
        if count := self._ephemeral_count:
            remarks += f" This ignores {count:,} ephemeral {'znode' if count == 1 else 'znodes'}."
            remarks += " A process whose ephemeral znode was deleted may have to restart to register again."
        if count := self._unknown_acl_count:
            remarks += f" The earlier ACL of {format_znodes(count)} is unknown, so the current one stays."
        return remarks

    @override
    def _format_notes(self) -> str:
        notes = super()._format_notes()
        for start_ms, end_ms in self._restore_point.gaps:
            notes += (
                f" Changes may be missing, because the history has a gap from {format_utc(start_ms)} to "
                f"{format_utc(end_ms)}."
            )
        return notes
