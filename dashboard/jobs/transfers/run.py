"""Apply the plan of a transfer.

A plan has no data, so applying it reads the source again, and compares each znode with its step.
"""

from collections.abc import AsyncIterator, Mapping
from contextlib import aclosing

from msgspec.structs import replace

from dashboard.jobs.plans.access_check import AccessCheck
from dashboard.jobs.plans.applier import Applier, ConflictError, Side, Write, find_change
from dashboard.jobs.running.context import JobContext, format_paths, format_size, format_znodes
from dashboard.jobs.running.saved_plan import Advance, Step
from dashboard.jobs.subtree import is_below, merge_by_path, with_next
from dashboard.jobs.transfers import wording
from dashboard.jobs.transfers.ancestors import read_ancestors
from dashboard.jobs.transfers.counter_run import CounterWriter
from dashboard.jobs.transfers.counter_tracker import CounterTracker
from dashboard.jobs.transfers.decisions import UNKNOWN_PARENT, Decision, Planner
from dashboard.jobs.transfers.policy import TransferPolicy
from dashboard.jobs.transfers.read_ahead import read_ahead
from dashboard.jobs.transfers.steps import add_row, build_writes, compute_checksum, iterate_pairs
from dashboard.jobs.transfers.tree_writer import TreeWriter
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.editing import AccessNeed


class TransferRun:
    """`run` applies the whole plan. A move uses the other public methods, to put its own steps between them.

    Attributes:
        parent_writes: The writes that create the missing ancestors. Valid after `check_writes`.
    """

    def __init__(self, context: JobContext, policy: TransferPolicy, applier: Applier) -> None:
        self.parent_writes: list[Write] = []
        self._context = context
        self._policy = policy
        self._applier = applier
        self._options = policy.options
        self._plan = policy.plan
        self._report = policy.plan.report
        self._target = policy.plan.target
        self._live_source = policy.options.live_source
        self._writer = TreeWriter(applier)
        self._parent = UNKNOWN_PARENT
        self._has_locked_parents = False

    async def run(self) -> None:
        await self.check_writes()
        await self._applier.check_all(self._target, self._plan.deletes)
        self._applier.raise_if_conflicts()
        await self.write()
        await self._applier.delete(self._target, self._plan.deletes)
        if count := self._report.counts["rewritten"]:
            self._plan.summary.notes.append(
                f"This keeps the data that was written to {format_znodes(count)} after the dry run"
                f"{wording.name_znodes(self._plan, 'rewritten')}."
            )

    async def check_writes(self) -> None:
        await self._check_ancestors()
        new_root: str | None = None
        async for steps in self._plan.writes.iterate_pages():
            targets = []
            for step in steps:
                # Nothing can exist under a znode that is still missing.
                if step.action != "skip" and (new_root is None or not is_below(step.path, new_root)):
                    targets.append((step, step.revision))
                    new_root = step.path if step.action == "create" else None
            await self._applier.check(self._target, targets)
            if self._live_source is not None:
                await self._applier.check(self._live_source, [(step, step.source) for step in steps if step.source])

    async def write(self) -> None:
        await self._applier.write(self.parent_writes)
        advances = {advance.path: advance async for advance in self._plan.advances}
        counters = await self._start_counters(advances)
        unprotected = [path for path, advance in advances.items() if not advance.opening_bytes]
        try:
            await self._write_approved(counters)
        except Exception:
            await self._explain_locked_parents()
            if unprotected:  # All znodes may have been written, so the job can look complete.
                parents = format_paths(unprotected, len(unprotected))
                self._context.partial_notes.append(f"The sequence counter of {parents} may still be too low.")
                self._context.partial_notes.append("Keep the clients stopped, and run the job again.")
            raise

    async def _explain_locked_parents(self) -> None:
        """Say how to resume if the final ACL of an unfinished parent keeps Zooscope from creating its children."""
        paths = [path for path in self._writer.unfinished_parents if path not in self._applier.temporary_acls]
        try:
            denied = await AccessCheck(self._target.client).list_denied([AccessNeed(path, "c") for path in paths])
            paths = [need.path for need in denied]
        except CallError:  # Advice that may be unnecessary is better than none.
            pass
        if paths:
            self._has_locked_parents = True
            self._context.partial_notes += [
                f"The ACL of {format_paths(paths, len(paths))} does not let Zooscope create the missing children.",
                "To resume, have a client with 'admin' there, or the superuser, grant it 'create' and 'admin'.",
                "Then run the job again and overwrite what differs, which sets the final ACL.",
            ]

    async def _write_approved(self, counters: CounterWriter | None) -> None:
        async with self._writer, aclosing(read_ahead(self.iterate_approved(), _measure_values)) as approved:
            async for (step, decision), following in with_next(approved):
                has_children = following is not None and is_below(following[0].path, step.path)
                writes = build_writes(self._target, step, decision)
                if not writes:
                    await self._applier.flush_if_idle()
                if counters is None:
                    await self._writer.add(
                        step.path, writes, has_children=has_children, acl_first=decision.sets_acl_first
                    )
                else:
                    await counters.add(decision, writes, has_children=has_children)
            if counters is not None:
                await counters.finish()

    async def _start_counters(self, advances: Mapping[str, Advance]) -> CounterWriter | None:
        """Return None if no sequence counter can need an advance."""
        options = self._options
        if options.counters == "keep" or not (advances or options.include_changes):
            return None
        tracker = await CounterTracker.start(self._target.client, options)
        return CounterWriter(self._writer, self._target, options, tracker, advances)

    async def _check_ancestors(self) -> None:
        self._parent, operations = await read_ancestors(
            self._target.client, self._target.root, self._options.topmost_parent, self._policy.missing_parent_hint
        )
        # A queue that was created again has lost its counter.
        queue_czxid = self._plan.summary.queue_czxid
        if len(operations) > self._plan.summary.parent_count or (
            queue_czxid and queue_czxid != self._parent.identity[0]
        ):
            raise ConflictError(self._target, "", "parent-deleted")
        if self._plan.summary.inherited_from not in ((), self._parent.identity):
            raise ConflictError(self._target, "", "parent-acl-changed")
        self.parent_writes = [Write(op, Step("create", ""), self._target, "") for op in operations]
        self._plan.changed_root = operations[0].path if operations else self._target.root

    async def iterate_approved(self) -> AsyncIterator[tuple[Step, Decision]]:
        """Pair each step with the decision for the source's current znode.

        Raise `ConflictError` at the first znode that no longer matches the plan.
        """
        source = self._live_source or self._target
        start_zxid = int(await source.client.read_zxid(source.root), 16) if self._options.include_changes else 0
        async for step, decision in merge_by_path(aiter(self._plan.writes), self.iterate_decisions()):
            if step is None:
                assert decision is not None
                if decision.target is None and decision.action == "skip" and not decision.znode.unreadable:
                    continue
                if not self._options.include_changes or decision.action != "create":
                    raise ConflictError(source, decision.path, "created")
                # Copy only the znodes that existed when the job started. If two clusters are really the same ensemble,
                # the destination can be inside the source, and the job would otherwise keep copying its own copies.
                if decision.znode.czxid <= start_zxid:
                    yield Step("create", decision.path), decision
            elif step.action == "skip":
                if decision is not None:
                    yield step, replace(decision, action="skip")
            elif decision is not None:
                yield step, self._approve(source, step, decision)
            elif not (self._options.include_changes and step.path):
                raise ConflictError(source, step.path, "deleted")

    def _approve(self, source: Side, step: Step, decision: Decision) -> Decision:
        """Return what to do for ``step``. Raise `ConflictError` if the current ``decision`` no longer matches it."""
        self._check_revisions(source, step, decision)
        is_included = self._options.include_changes and decision.action in ("overwrite", "same")
        is_same_state = step.checksum == compute_checksum(self._options, decision)
        if is_same_state and step.allows_new_data and "data" in decision.differs:
            return self._keep_new_data(decision)
        if not is_same_state and decision.acl_origin == "inherit":
            raise ConflictError(self._target, step.path, "parent-acl-changed")
        if not is_same_state or (decision.action != step.action and not is_included):
            raise ConflictError(source, step.path, "changed")
        # With `include_changes`, a znode may have become identical since the dry run, or stopped being so.
        if step.action == "same":
            self._report.counts["same"] -= 1
        if decision.action == "same":
            self._report.counts["same"] += 1
        return decision

    def _keep_new_data(self, decision: Decision) -> Decision:
        was_listed_as_unknown_acl = self._options.rules.acl and decision.acl_origin == "unchanged"
        if not was_listed_as_unknown_acl:
            self._report.counts["same"] -= 1
        add_row(self._policy, replace(decision, differs=["data"]), "rewritten")
        return replace(decision, action="skip")

    def _check_revisions(self, source: Side, step: Step, decision: Decision) -> None:
        current = decision.target.revision if decision.target else None
        if change := find_change(step.revision, current, allows_new_data=step.allows_new_data):
            raise ConflictError(self._target, step.path, change)
        if step.source and (change := find_change(step.source, decision.znode.revision)):
            raise ConflictError(source, step.path, change)

    async def iterate_decisions(self) -> AsyncIterator[Decision]:
        planner = Planner(self._options.rules, self._parent)
        async for source, target in iterate_pairs(self._policy):
            self._context.raise_if_canceled()
            if source is not None:
                yield planner.decide(source, target)

    async def describe_current_state(self) -> list[str]:
        current_count = format_size(await self._target.client.count(self._target.root))
        state = f"{self._options.location} now has {current_count}."
        return [state] if self._has_locked_parents else [state, "Run the job again to resume."]


def _measure_values(approved: tuple[Step, Decision]) -> int:
    _, decision = approved
    return len(decision.znode.data or b"") + len((decision.target and decision.target.data) or b"")
