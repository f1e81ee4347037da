"""Restore a subtree to just before a change."""

from __future__ import annotations

from collections.abc import AsyncIterator, Collection
from typing import Literal

import msgspec
from msgspec.structs import replace

from dashboard.core.ages import format_age
from dashboard.jobs.context import JobContext, JobFailedError, format_utc, format_znodes
from dashboard.jobs.new_acls import Tally
from dashboard.jobs.plan import Step
from dashboard.jobs.sources import HistorySource
from dashboard.jobs.subtree import ZnodeItem, is_unknown_acl, join_path
from dashboard.jobs.transfer import Decision, Transfer, TransferRules
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.history import FoundRestorePoint, RestorePoint
from zkbridge.protocol.znodes import get_sequence_number

UncertainAcls = Literal["fail", "apply", "ignore"]

RESTRICTED_DATA_WARNING = (
    "Some of this data is for admins only, because an ACL made it unreadable. That ACL is not restored, so other "
    "clients and users may be able to read the restored data. Set the ACL again afterward."
)

ARCHIVED_DATA_WARNING = (
    "This state is older than the complete history, and comes from the archive of rare changes. "
    "Znodes and gaps may be missing. If the search for deleted znodes finds one, restore it separately."
)

RESTORE_POINT_IS_AMBIGUOUS = ErrorInfo(
    "invalid-state",
    "Zooscope cannot tell which change to undo. Nothing was changed.",
    "Choose one of the listed bursts of changes, or a time.",
)

ACLS_ARE_UNCERTAIN = ErrorInfo(
    "bad-acl",
    "Some recorded ACLs were replaced at an unknown time, so they may predate a secret.",
    "Review them, and then apply or ignore them.",
)


class Restore(Transfer):
    """Write a past subtree under ``destination``.

    Args:
        found: For a dry run, the moment of ``source``, or else the bursts from which the user must choose.
        excluded: The absolute paths at the destination to leave as they are. This does not cover their descendants,
            but a final * stands for any rest of a path.
    """

    _source: HistorySource

    def __init__(
        self,
        context: JobContext,
        source: HistorySource,
        destination: str,
        rules: TransferRules,
        found: FoundRestorePoint,
        *,
        excluded: Collection[str] = (),
        uncertain_acls: UncertainAcls = "fail",
    ) -> None:
        super().__init__(context, source, destination, rules, "Restored")
        self._report.fields |= msgspec.to_builtins(found)
        if context.approved is not None:  # The job can fail while it is queued, before it inherits this report.
            self._report.fields["restore_point"] = context.approved["restore_point"]
        self._applier.conflict_hint = "Review a new plan, which can leave out what keeps changing."
        self._excluded = frozenset(excluded)
        self._excluded_prefixes = tuple(path[:-1] for path in excluded if path.endswith("*"))
        self._reused_name_count = 0
        self._uncertain_acls = uncertain_acls
        self._uncertain = Tally()
        self._unknown_acl_count = 0

    @property
    def _restore_point(self) -> RestorePoint:
        return msgspec.convert(self._report.fields["restore_point"], RestorePoint)

    def format_progress(self) -> str:
        return super().format_progress() if "restore_point" in self._report.fields else "No moment was specified"

    async def _plan(self) -> str:
        self._context.partial_report = self._report  # A dry run that fails still offers other moments.
        if "restore_point" not in self._report.fields:
            raise JobFailedError(RESTORE_POINT_IS_AMBIGUOUS)
        source = self._source
        # The Stats reveal ACL changes. One that was noticed only later would alter the past subtree under the plan.
        async for _ in self._context.client.iterate_pages(source.path, data=False, acl=False, stat=True):
            self._context.raise_if_canceled()
        message = await super()._plan()
        if source.has_restricted_data:
            self._warnings.messages.append(RESTRICTED_DATA_WARNING)
        if source.is_archived:
            self._warnings.messages.append(ARCHIVED_DATA_WARNING)
        if self._reused_name_count:
            self._warnings.messages.append(
                f"This leaves out {format_znodes(self._reused_name_count)} whose sequence number now belongs to a "
                "newer znode. To get the old data, restore to another path."
            )
        if source.before_missed_write:
            self._report.fields["before_missed_write"] = source.before_missed_write
        if uncertain := [f"{self._uncertain.format(key)} had {key}." for key in self._uncertain.counts]:
            self._report.fields["uncertain_acls"] = uncertain
        return f"This restores the state of {self._format_restore_point()}. {message}"

    async def _iterate_pairs(self) -> AsyncIterator[tuple[ZnodeItem | None, ZnodeItem | None]]:
        async for source, target in super()._iterate_pairs():
            yield source and self._apply_choices(source, target), target

    def _apply_choices(self, source: ZnodeItem, target: ZnodeItem | None) -> ZnodeItem:
        path = join_path(self._root, source.path)
        if path in self._excluded or path.startswith(self._excluded_prefixes):
            return ZnodeItem(source.path, is_excluded=True)
        # A re-created parent numbers its children from 0 again, so this is an unrelated item and no placeholder.
        is_newer = target and target.czxid > source.mzxid and target.data != source.data
        if is_newer and self._root == self._source.path and get_sequence_number(source.path) is not None:
            self._reused_name_count += 1
            return ZnodeItem(source.path, is_excluded=True)
        if source.uncertain_acl and self._rules.acl and self._uncertain_acls != "ignore":
            return replace(source, acl=source.uncertain_acl) if self._uncertain_acls == "apply" else source
        if not (target and target.acl and is_unknown_acl(source.acl)):
            return source
        # A znode that has existed since then, and whose ACL has never changed, needs no record of it.
        if target.aversion == 0 and 0 < target.czxid <= source.mzxid and self._root == self._source.path:
            return replace(source, acl=target.acl)
        return source

    async def _plan_znode(self, decision: Decision) -> None:
        await super()._plan_znode(decision)
        if not self._rules.acl or decision.action in ("skip", "different"):
            return
        if acl := decision.znode.uncertain_acl:
            self._uncertain.add_acl(acl, join_path(self._root, decision.path))
        if decision.acl_origin == "unchanged":
            self._unknown_acl_count += 1
            is_accepted = self._uncertain_acls == "ignore" if acl else self._rules.fallback_acl != "fail"
            self._report.is_incomplete |= not is_accepted
            if decision.action == "same":
                self._report.counts["same"] -= 1
                self._report.add("unknown-acl", decision.path)

    def _build_step(self, decision: Decision) -> Step:
        """Let an application keep writing to what needs no restore. A copy, however, promises equal subtrees."""
        return replace(super()._build_step(decision), allows_new_data=decision.action == "same")

    async def _apply(self) -> None:
        await super()._apply()
        if count := self._report.counts["rewritten"]:
            self._summary.notes += (
                f" This keeps the data that was written to {format_znodes(count)} after the preview"
                f"{self._name_znodes('rewritten')}."
            )

    def _find_obstacle(self) -> ErrorInfo | None:
        needs_choice = self._uncertain.counts and self._uncertain_acls == "fail"
        return ACLS_ARE_UNCERTAIN if needs_choice else super()._find_obstacle()

    def _format_restore_point(self) -> str:
        return f"{format_utc(self._restore_point.at)}, {format_age(self._restore_point.at)} ago"

    def _format_applied(self) -> str:
        return f"{super()._format_applied()}, as of {self._format_restore_point()}"

    def _format_remarks(self) -> str:
        remarks = super()._format_remarks()
        if count := self._unknown_acl_count:
            remarks += f" The earlier ACL of {format_znodes(count)} is unknown, so the current one stays."
        return remarks

    def _format_notes(self) -> str:
        notes = super()._format_notes()
        for start_ms, end_ms in self._restore_point.gaps:
            notes += (
                f" The state may have changed unseen in the gap from {format_utc(start_ms)} to {format_utc(end_ms)}."
            )
        return notes
