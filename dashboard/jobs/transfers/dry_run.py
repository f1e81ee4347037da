"""The dry run of a transfer: compare the source with the destination, and fill in the plan."""

from collections import Counter
from collections.abc import Sequence
from typing import IO

from dashboard.jobs.plans.applier import MAX_BATCH_BYTES, estimate_size
from dashboard.jobs.plans.candidates import Candidate, SkipReason, open_spool
from dashboard.jobs.plans.new_acls import AclReview
from dashboard.jobs.plans.write_warnings import list_growth_warnings
from dashboard.jobs.running.context import (
    JobContext,
    JobFailedError,
    NamedZnodes,
    format_paths,
    format_znodes,
    shorten,
    shorten_parts,
)
from dashboard.jobs.running.saved_plan import Step
from dashboard.jobs.subtree import ZnodeItem, is_below, join_path, name_of, parent_of
from dashboard.jobs.transfers import wording
from dashboard.jobs.transfers.access import TransferAccess
from dashboard.jobs.transfers.ancestors import read_ancestors
from dashboard.jobs.transfers.counter_dry_run import CounterPlan
from dashboard.jobs.transfers.counter_tracker import CounterTracker
from dashboard.jobs.transfers.decisions import UNKNOWN_PARENT, Decision, Planner
from dashboard.jobs.transfers.policy import Findings, TransferPolicy
from dashboard.jobs.transfers.steps import add_row, build_step, build_writes, iterate_pairs
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import Operation
from zkbridge.protocol.timed_text import TimedText, format_text, join_texts
from zkbridge.protocol.topics import InvalidTopicError, check_new_path
from zkbridge.protocol.znodes import get_sequence_number


class TransferDryRun:
    def __init__(self, context: JobContext, policy: TransferPolicy) -> None:
        self._context = context
        self._policy = policy
        self._options = policy.options
        self._plan = policy.plan
        self._report = policy.plan.report
        self._root = policy.options.destination
        self._parent = UNKNOWN_PARENT
        self._acls = AclReview()
        self._largest_op: tuple[int, Operation | None] = (0, None)
        self._added_bytes = 0
        self._request_bytes = 0
        self._source_count = 0
        # The first decision for each action. Error messages cite it as an example.
        self._first_decisions: dict[str, Decision] = {}
        self._skip_counts: Counter[str] = Counter()
        self._unlisted_count = 0
        self._empty_containers = NamedZnodes()
        # The znode that was created last, if it is a container. Its first child would be the next one.
        self._last_container: str | None = None
        # The latest subtree that exists only at the destination, and why it must be kept.
        self._extra: Candidate | None = None
        self._extra_keep_reason: SkipReason | None = None

    async def run(self) -> list[TimedText]:
        """Add the steps, fill in the report, and return the sentences of a summary."""
        client, options = self._context.client, self._options
        self._parent, parent_operations = await read_ancestors(
            client, self._root, options.topmost_parent, self._policy.missing_parent_hint
        )
        for op in parent_operations:
            self._acls.add_inherited(op.path, op.acl)
            self._plan.summary.inherited_from = self._parent.identity
        self._plan.summary.parent_count = len(parent_operations)
        if not parent_operations and get_sequence_number(name_of(self._root)) is not None:
            self._plan.summary.queue_czxid = self._parent.identity[0]
        ancestor = parent_of(parent_operations[0].path if parent_operations else self._root) or "/"
        access = TransferAccess(self._plan.access, self._root, ancestor, deletes=options.delete_extra)
        counters = CounterPlan(self._policy, await CounterTracker.start(client, options), access)
        await self._compare(access, counters)
        self._ask_about_exclusions()
        await counters.finish()
        self._request_bytes += counters.added_bytes
        if (
            options.stale_since is not None
            and options.rules.acl
            and options.rules.fallback_acl == "fail"
            and parent_operations
        ):
            # The file is a last known state, so this is a recovery from a data loss. The missing parents were lost too,
            # and the file lacks their ACLs. They must not silently inherit the ACL of an empty ensemble's root, which
            # is open to everyone.
            self._report.counts["no-acl"] += len(parent_operations)
        if not options.has_fixed_rules:
            self._ask_about_existing()
            self._ask_about_acls()
        await self._add_warnings()
        findings = self._collect_findings()
        findings.remarks += counters.describe_advances() + wording.describe_empty_containers(self._empty_containers)
        await self._policy.conclude(findings)
        if self._plan.warnings.may_change_clickhouse:  # A move adds its last deletions when it concludes.
            text = "This changes ClickHouse's znodes. If a running server uses them, its replicas can lose parts."
            self._plan.ask("clickhouse_stopped", text)
        if largest_op := self._largest_op[1]:
            await self._check_operation_size(largest_op)
        self._plan.summary.obstacle = findings.obstacle
        self._plan.summary.notes = [*findings.notes, *findings.remarks, *counters.describe_resets()]
        return self._summarize(parent_operations, findings, may_lock_parent=access.may_lock_parent)

    async def _compare(self, access: TransferAccess, counters: CounterPlan) -> None:
        planner = Planner(self._options.rules, self._parent)
        exclusions = self._options.exclusions
        with open_spool() as spool:
            async for source, target in iterate_pairs(self._policy, is_dry_run=True):
                self._context.count_checked(1)
                if exclusions.has_unmatched and (item := source or target):
                    exclusions.note_existing(join_path(self._root, item.path))
                if source is not None:
                    decision = planner.decide(source, target)
                    earlier_bytes = self._request_bytes
                    self._source_count += 1
                    if reviewed := await self._policy.review(decision):
                        await self._add_znode(reviewed)
                    else:
                        await self._plan.writes.add(Step("skip", decision.path))
                    await access.add(decision)
                    await counters.add(decision, self._request_bytes - earlier_bytes)
                elif target is not None:
                    await self._add_extra(target, spool)
            if not (self._source_count or self._policy.allows_empty_source):
                raise JobFailedError(ErrorInfo("no-znode", "The source does not exist."))
            await self._finish_extra()
        self._finish_container()

    async def _add_znode(self, decision: Decision) -> None:
        znode, options = decision.znode, self._options
        if decision.action == "create":
            self._check_path_length(znode.path)
            self._finish_container(next_path=znode.path)
            self._last_container = znode.path if znode.kind == "container" else None
        if decision.action == "skip":
            self._skip_counts[decision.differs[0] if len(decision.differs) == 1 else ""] += 1
        elif decision.target and decision.differs:
            self._policy.differing_count += 1
        if znode.kind == "ephemeral" and (live_source := options.live_source):
            self._plan.warnings.add_live_ephemeral(join_path(live_source.root, znode.path))
        self._unlisted_count += znode.unlisted
        if znode.unlisted or (znode.unreadable and znode.kind != "ephemeral"):
            self._report.fields.incomplete = True
        add_row(self._policy, decision, decision.action)
        if decision.action in ("create", "overwrite", "same") or decision.exposures:
            self._review_acl(decision)
        if decision.action in ("create", "overwrite"):
            self._added_bytes += len(znode.data or b"")
            if decision.target:
                self._added_bytes -= len(decision.target.data or b"")
        self._first_decisions.setdefault(decision.action, decision)
        step = self._policy.adjust_step(build_step(options, decision), decision)
        for write in build_writes(self._plan.target, step, decision):
            self._plan.warnings.add(write.op.path)
            self._request_bytes += (size_bytes := estimate_size(write.op))
            if size_bytes > self._largest_op[0]:
                self._largest_op = (size_bytes, write.op)
        await self._plan.writes.add(step)
        # With `include_changes`, a znode that is identical now may differ by the time the job runs.
        may_differ_later = options.include_changes and options.rules.existing == "overwrite"
        has_data = step.revision and decision.target and decision.target.data
        if has_data and ("data" in decision.differs or may_differ_later):
            await self._plan.replaced.add(Step("overwrite", step.path))
        if step.revision and (decision.sets_acl or (may_differ_later and znode.acl is not None)):
            await self._plan.add_acl_change(step.path)

    def _finish_container(self, next_path: str | None = None) -> None:
        if self._last_container is not None and (next_path is None or parent_of(next_path) != self._last_container):
            self._empty_containers.add(join_path(self._root, self._last_container))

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
                self._plan.summary.inherited_from = self._parent.identity
        elif decision.acl_origin in ("open", "unchanged"):
            self._acls.add_concern(decision.acl_origin, path)
        elif decision.sets_acl:
            self._acls.check_digests(path, acl)
            if self._options.live_source is None:
                self._acls.add_recorded(acl)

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
        reason = self._policy.find_keep_reason(item, self._extra.path)
        self._extra_keep_reason = reason or self._extra_keep_reason
        root, path = join_path(self._root, self._extra.path), join_path(self._root, item.path)
        if self._extra_keep_reason is None and self._options.exclusions.keeps_whole_subtree(root, path):
            self._extra_keep_reason = "excluded"

    async def _finish_extra(self) -> None:
        if self._extra is not None:
            await self._policy.plan_extra(self._extra, self._extra_keep_reason)

    def _ask_about_exclusions(self) -> None:
        if unmatched := self._options.exclusions.list_unmatched():
            text = (
                f"No znode on either side matches the exclusion {format_paths(unmatched, len(unmatched))}. After a "
                "typo, the znode that was meant would be written or deleted."
            )
            self._plan.ask("ignore_unmatched", text)

    def _ask_about_existing(self) -> None:
        """List the question for every znode that differs, even if it is left out, so that the answer can be changed."""
        count, first = self._policy.differing_count, self._first_decisions.get("conflict")
        title = format_znodes(count, "differs", "differ") if count else ""
        if first and self._options.rules.existing == "overwrite":
            text = f"{wording.format_conflict(self._options, self._report.counts, first)} {wording.NO_OVERWRITE_NOTE}"
            self._plan.ask("existing", text, title=title, without=["overwrite"])
        elif count or self._options.include_changes:
            self._plan.ask("existing", title=title, is_required=first is not None)

    def _ask_about_acls(self) -> None:
        """A znode has one of these statuses only without an answer. List the answered questions too."""
        plan, counts, rules = self._plan, self._report.counts, self._options.rules
        if error := self._describe_missing_acls():
            first = self._first_decisions.get("no-acl")
            cannot_inherit = first is not None and first.acl_origin == "inherit"
            plan.ask("fallback_acl", error.message, without=["inherit"] if cannot_inherit else [])
        elif rules.fallback_acl != "fail":
            plan.ask("fallback_acl")
        if count := counts["wider-acl"]:
            plan.ask("existing_acls", title=f"The new ACL of {format_znodes(count)} may grant more access")
        elif rules.existing_acls != "fail":
            plan.ask("existing_acls")
        if count := counts["exposed"]:
            title = f"More clients may be able to read the private data of {format_znodes(count)}"
            plan.ask("expose_data", wording.EXPOSURE_ADVICE, title=title)
        elif rules.expose_data:
            plan.ask("expose_data")

    async def _add_warnings(self) -> None:
        counts, messages = self._report.counts, self._plan.warnings.messages
        if self._options.stale_since is not None and (counts["different"] or counts["overwrite"]):
            messages.append(wording.RECOVERY_WARNING)
        messages += self._options.source.warnings
        messages += await self._acls.list_warnings(self._context.client)
        messages += await list_growth_warnings(self._context.client, self._added_bytes)

    def _collect_findings(self) -> Findings:
        counts = self._report.counts
        # The root itself does not count, because it is common to any source and destination.
        common_count = self._source_count - counts["create"] - 1
        return Findings(
            source_count=self._source_count,
            is_unrelated=not common_count and self._extra is not None,
            obstacle=wording.describe_conflict(self._options, counts, self._first_decisions.get("conflict"))
            or self._describe_missing_acls()
            or wording.describe_exposure(counts, self._acls),
            notes=wording.list_notes(self._plan, self._skip_counts, self._policy.retained_extra_counts),
            remarks=wording.describe_unlisted(self._unlisted_count),
        )

    def _describe_missing_acls(self) -> ErrorInfo | None:
        return wording.describe_missing_acls(self._options, self._report.counts, self._first_decisions.get("no-acl"))

    def _summarize(
        self, parent_operations: Sequence[Operation], findings: Findings, *, may_lock_parent: bool
    ) -> list[TimedText]:
        counts, fields = self._report.counts, self._report.fields
        write_count = counts["create"] + counts["overwrite"]
        is_atomic = write_count <= self._policy.max_atomic_znodes and self._request_bytes <= MAX_BATCH_BYTES
        summary = wording.format_summary(self._options, self._plan)
        remarks = wording.list_plan_remarks(self._options, counts, parent_operations)
        if not is_atomic:
            remarks += wording.describe_batches(may_lock_parent=may_lock_parent)
        fields.summary = shorten(summary)
        all_remarks = join_texts(remarks + findings.remarks)
        fields.remarks = shorten(format_text(all_remarks))
        fields.timed_remarks = "" if isinstance(all_remarks, str) else shorten_parts(all_remarks)
        fields.inherited_acls = self._acls.list_inherited()
        return [summary, *remarks]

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
