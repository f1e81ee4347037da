"""The contract of every job that changes a subtree: a dry run saves a plan, and a second job applies it."""

import asyncio
import contextlib
import time
from abc import ABC, abstractmethod
from collections.abc import AsyncGenerator

import msgspec

from dashboard.jobs.choices import format_hint
from dashboard.jobs.plans.applier import Applier, ConflictError, Side
from dashboard.jobs.plans.history_check import HistoryCheck
from dashboard.jobs.plans.plan import WRITE_STATUSES, JobPlan
from dashboard.jobs.plans.write_warnings import UNCHECKED_WARNING, WriteWarningCheck
from dashboard.jobs.running.change_journal import ChangeJournal
from dashboard.jobs.running.context import (
    MAX_REQUEST_PATH_CHARACTERS,
    READ_RETRY_DELAY_SECONDS,
    JobContext,
    JobFailedError,
    Outcome,
    format_size,
    shorten,
    shorten_parts,
)
from dashboard.jobs.running.report import ReportBuilder, StoredReport
from dashboard.jobs.running.saved_plan import ABANDONED_REPORT_SECTION
from dashboard.jobs.subtree import join_path
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import SubtreeCount
from zkbridge.protocol.history import RecordAcls
from zkbridge.protocol.status import ACLS_NOT_RECORDED_NOTE
from zkbridge.protocol.timed_text import TimedText, format_text, join_texts

ACL_STALL_TIMEOUT_SECONDS = 30
ACL_RECORDING_STALLED = ErrorInfo(
    "not-recorded",
    f"Zooscope could not record any of the remaining ACLs for {ACL_STALL_TIMEOUT_SECONDS} s, so nothing was changed.",
    "Check the cluster's health, and try again. If you cannot wait, skip the ACL recording (--skip-acl-recording). "
    "A restore may then lack some ACLs.",
)


class SubtreeOperation(ABC):
    """A job that changes the subtree at ``root``. It is a dry run unless `JobContext.approved` is set.

    Args:
        statuses: The statuses that the report always counts.
        skips_conflicts: See `Applier`.
    """

    def __init__(
        self, context: JobContext, root: str, statuses: tuple[str, ...], *, skips_conflicts: bool = False
    ) -> None:
        self._context = context
        self._root = root
        self._target = Side(context.client, root)
        self._plan = JobPlan(context.plan_storage, self._target, statuses, context.request)
        self._report = self._plan.report
        self._applier = Applier(context, self._report, skips_conflicts=skips_conflicts, on_progress=self._on_applied)
        self._statuses = statuses
        # Whether znodes are deleted even if they have changed since the dry run.
        self._deletes_changed = False

    @abstractmethod
    async def _build_plan(self) -> list[TimedText]:
        """Add the steps, fill in the report, and return the sentences of a summary. Write nothing."""

    @abstractmethod
    async def _apply(self) -> None:
        """Check the steps against the tree, and then pass their writes to the `Applier`."""

    @abstractmethod
    def _format_applied(self) -> TimedText:
        """Describe the writes so far, without a final period."""

    async def run(self) -> Outcome:
        approved = self._context.approved
        try:
            if approved is None:
                return await self._run_dry()
            outcome = await self._run_approved(approved)
        except Exception:
            self._offer_undo()
            self._name_restore()
            await self._context.plan_storage.discard()
            raise
        await self._context.plan_storage.discard()
        return outcome

    async def _save_abandoned_report(self) -> None:
        """Save what an undo needs if the web process exits."""
        abandoned = ReportBuilder()
        abandoned.fields.undo_path = self._plan.changed_root
        abandoned.fields.undo_before = self._report.fields.undo_before
        content = msgspec.json.encode(abandoned.serialize(*self._statuses))
        await self._context.plan_storage.save(ABANDONED_REPORT_SECTION, {0: content})

    def _offer_undo(self) -> None:
        if (journal := self._applier.journal) is not None and journal.page_count:
            self._report.fields.undo_path = self._plan.changed_root

    def _name_restore(self) -> None:
        """If a job without an undo stops after a deletion, say how to get those znodes back."""
        fields = self._report.fields
        if fields.undo_path or not fields.undo_before:
            return
        advice = f"restore {self._plan.deleted_side.root} to before {fields.undo_before}."
        if self._report.counts["delete"]:
            self._context.partial_notes.insert(0, f"To undo the deletions, {advice}")
        elif fields.unconfirmed_deletions:
            self._context.partial_notes.insert(0, f"If the last batch has deleted znodes that you want back, {advice}")

    def format_progress(self) -> TimedText:
        is_dry_run = self._context.approved is None
        return self._context.format_checked() if is_dry_run else self._format_applied()

    async def describe_current_state(self) -> list[str]:
        subtree_count = await self._context.client.count(self._root)
        return [f"{self._root} now has {format_size(subtree_count)}, including itself."]

    def close(self) -> None:  # noqa: B027
        pass

    async def _run_dry(self) -> Outcome:
        self._plan.warnings = WriteWarningCheck(await self._context.client.list_write_warnings())
        sentences = await self._build_plan()
        await self._plan.writes.flush()
        await self._plan.deletes.flush()
        await self._plan.acl_changes.flush()
        await self._plan.advances.flush()
        await self._plan.replaced.flush()
        await self._ask_about_unrecorded()
        if self._context.client.is_on_demand and any(self._report.counts[status] for status in WRITE_STATUSES):
            self._plan.warnings.messages.append(UNCHECKED_WARNING)
        summary = self._plan.summary
        summary.request = self._context.request
        summary.write_pages = self._plan.writes.page_count
        summary.delete_pages = self._plan.deletes.page_count
        summary.acl_pages = self._plan.acl_changes.page_count
        summary.advance_pages = self._plan.advances.page_count
        summary.replaced_pages = self._plan.replaced.page_count
        summary.obstacle = summary.obstacle or await self._plan.access.find_refusal() or self._find_open_question()
        summary.notes = list(map(shorten_parts, summary.notes))
        if obstacle := summary.obstacle:
            summary.obstacle = msgspec.structs.replace(obstacle, message=shorten(obstacle.message))
        self._report.warnings = self._plan.warnings.messages or self._report.warnings
        report = self._report.serialize(plan=summary)
        return Outcome("done", [*sentences, *summary.notes, "Nothing was changed."], report=report)

    def _find_open_question(self) -> ErrorInfo | None:
        if (question := next((each for each in self._report.fields.questions if each.is_open), None)) is None:
            return None
        message = question.text or f"{question.title}."
        return ErrorInfo("needs-choice", message, format_hint(question.parameter, question.answers))

    async def _run_approved(self, approved: StoredReport) -> Outcome:
        assert approved.plan is not None
        self._plan.summary = approved.plan
        if approved.plan.joined_notes:
            approved.plan.notes = [approved.plan.joined_notes.strip()]
        self._plan.writes.page_count = self._plan.summary.write_pages
        self._plan.deletes.page_count = self._plan.summary.delete_pages
        self._plan.acl_changes.page_count = self._plan.summary.acl_pages
        self._plan.advances.page_count = self._plan.summary.advance_pages
        self._plan.replaced.page_count = self._plan.summary.replaced_pages
        self._plan.planned_counts = {status: approved.counts.get(status, 0) for status in WRITE_STATUSES}
        self._context.total = sum(self._plan.planned_counts.values())
        self._report.inherit(approved, without=WRITE_STATUSES)
        self._context.partial_report = self._report
        if self._plan.summary.obstacle is not None:
            raise JobFailedError(self._plan.summary.obstacle)
        fields = self._report.fields
        fields.zxid = await self._context.client.read_zxid(self._root)
        self._applier.last_zxid = int(fields.zxid, 16)
        if not self._context.client.is_on_demand:
            fields.undo_before = hex(int(fields.zxid, 16) + 1)
            # Undoing a move could remove the only copy of a znode.
            if not self._plan.deleted_side.is_source:
                self._applier.journal = ChangeJournal(self._context.plan_storage, self._save_abandoned_report)
        await self._require_history()
        # Record all ACLs before the first write, instead of batch by batch. The history falls behind during a large
        # job, so each later batch would have to wait for it.
        recorded_count = 0
        for side, section in ((self._target, self._plan.acl_changes), (self._plan.deleted_side, self._plan.deletes)):
            async for steps in section.iterate_pages():
                paths = [step.path for step in steps]
                await self._record_acls(
                    side, paths, may_have_changed=self._deletes_changed, recorded_count=recorded_count
                )
                recorded_count += len(steps)
        if recorded_count:  # That can take minutes.
            await self._require_history()
        self._context.message = "Checking for changes since the dry run"
        await self._context.announce_writes(int(fields.zxid, 16) + 1)
        try:
            await self._apply()
        except ConflictError as error:
            self._applier.add_conflict(*error.conflict)
        finally:
            await self._applier.flush()
        self._applier.raise_if_conflicts()
        self._offer_undo()
        if observer := self._context.write_observer:
            await observer.on_completed()
        applied = join_texts([self._format_applied(), "."], "")
        fields.summary = shorten(format_text(applied))
        return Outcome("done", [applied, *self._plan.summary.notes], report=self._report.serialize())

    async def _iterate_destroyed(self) -> AsyncGenerator[list[str]]:
        """Yield pages of the paths whose values the plan destroys. A move keeps those of its source."""
        for section in (self._plan.replaced, *(() if self._plan.deleted_side.is_source else (self._plan.deletes,))):
            async for steps in section.iterate_pages():
                yield [join_path(self._root, step.path) for step in steps]

    async def _ask_about_unrecorded(self) -> None:
        check = HistoryCheck(self._context.raise_if_canceled, waits=not self._plan.get_answer("destroy_unrecorded"))
        checked_count = 0
        async for paths in self._iterate_destroyed():
            self._context.message = f"Checking the history: {checked_count:,} done"
            checked_count += len(paths)
            await check.add(self._target.client, paths)
        if loss := check.describe_loss():
            self._plan.ask("destroy_unrecorded", loss)

    async def _require_history(self) -> None:
        """The dry run has checked every znode, so one is enough to show that the history still works."""
        if self._plan.get_answer("destroy_unrecorded"):
            return
        check = HistoryCheck(self._context.raise_if_canceled)
        async with contextlib.aclosing(self._iterate_destroyed()) as pages:
            if paths := await anext(pages, None):
                await check.add(self._target.client, paths[-1:])
        if loss := check.describe_loss():
            raise JobFailedError(ErrorInfo("needs-choice", f"{loss} Nothing was changed.", "Start another dry run."))

    async def _record_acls(
        self, side: Side, paths: list[str], *, may_have_changed: bool, recorded_count: int | None = None
    ) -> None:
        """Let the history record the ACLs of a page of znodes, for as long as they keep arriving.

        Args:
            paths: Relative to the root of ``side``.
            recorded_count: The number of znodes on the earlier pages, or None to show no progress.

        Raises:
            JobFailedError: No ACL has arrived for `ACL_STALL_TIMEOUT_SECONDS`, and the job has changed nothing yet.
        """
        client, root, _ = side
        if client.is_on_demand or self._context.skips_acl_recording:
            return
        pending = [join_path(root, path) for path in paths]
        max_count = 1 + MAX_REQUEST_PATH_CHARACTERS // len(root)  # The page limits only the relative paths.
        deadline = time.monotonic() + ACL_STALL_TIMEOUT_SECONDS
        while pending:
            if recorded_count is not None:
                total = self._plan.planned_counts["delete"] + self._report.fields.acl_change_count
                progress = f"{recorded_count + len(paths) - len(pending):,} of {total:,}"
                self._context.message = f"Recording ACLs: {progress}"
            timeout_seconds = 0 if client.has_written else max(1, int(deadline - time.monotonic()))
            request = RecordAcls(pending[:max_count], may_have_changed, timeout_seconds, self._context.plan_id)
            recorded = await self._context.run_cancelable(client.record_acls(request))
            if not recorded.is_complete:
                self._warn_of_unrecorded_acls()
            pending[:max_count] = recorded.pending
            if len(recorded.pending) < len(request.paths):
                deadline = time.monotonic() + ACL_STALL_TIMEOUT_SECONDS
            elif client.has_written:  # A subtree that is half deleted is worse than a missing ACL.
                self._warn_of_unrecorded_acls()
                return
            elif time.monotonic() < deadline:
                await asyncio.sleep(READ_RETRY_DELAY_SECONDS)
            else:
                raise JobFailedError(ACL_RECORDING_STALLED)

    def _warn_of_unrecorded_acls(self) -> None:
        """Add the warning now, so that a job that is canceled or fails has it too."""
        if ACLS_NOT_RECORDED_NOTE not in self._report.warnings:
            self._report.warnings.append(ACLS_NOT_RECORDED_NOTE)
            self._context.partial_notes.append(ACLS_NOT_RECORDED_NOTE)
            self._plan.summary.notes.append(ACLS_NOT_RECORDED_NOTE)

    async def _count_root(self) -> SubtreeCount:
        """Count the subtree, as the total of the dry run's progress. Raise `JobFailedError` if it does not exist."""
        subtree_count = await self._context.client.count(self._root)
        if not subtree_count.exists:
            raise JobFailedError(ErrorInfo("no-znode", f"{self._root} does not exist.", "It may have been deleted."))
        self._context.total = None if subtree_count.is_lower_bound else subtree_count.znodes
        return subtree_count

    def _on_applied(self) -> None:
        self._context.done = sum(self._report.counts[status] for status in WRITE_STATUSES)
        steps = self._applier.advanced_steps
        progress = format_text(self.format_progress())
        self._context.message = progress + (f"; advanced sequence counters by {steps:,}" if steps else "")
