"""What the dry run and the run of a transfer must compute alike: the pairs of znodes, their steps and writes."""

import zlib
from collections.abc import AsyncIterator

import msgspec
from msgspec.structs import replace

from dashboard.core.acl import mask_digest
from dashboard.jobs.plans.applier import Side, Write
from dashboard.jobs.running.context import is_system_path
from dashboard.jobs.running.saved_plan import Step
from dashboard.jobs.sources import HistorySource, LiveSource
from dashboard.jobs.subtree import ZnodeItem, is_unknown_acl, join_path, merge_by_path
from dashboard.jobs.transfers.decisions import Decision
from dashboard.jobs.transfers.policy import Pair, TransferOptions, TransferPolicy
from zkbridge.protocol.editing import Operation


async def iterate_pairs(policy: TransferPolicy, *, is_dry_run: bool = False) -> AsyncIterator[Pair]:
    """Pair the source znodes with the destination znodes by path. Each call reads both subtrees again.

    If the destination does not exist, a dry run has nothing to compare the values with, and needs only their sizes.
    Each value is then replaced with as many zeros.
    """
    client, root, _ = policy.plan.target
    targets = client.iterate_items(root)
    first = await anext(targets, None)
    needs_values = first is not None or not is_dry_run
    async for source, target in merge_by_path(policy.options.source.items(data=needs_values), _prepend(first, targets)):
        if not needs_values and source is not None and source.unread_bytes:
            source = replace(source, data=bytes(source.unread_bytes))
        if source is None or root != "/" or not is_system_path(join_path("/", source.path)):
            pair = policy.adjust_pair(source, target)
            if pair[0] or pair[1]:
                yield pair


async def _prepend(first: ZnodeItem | None, others: AsyncIterator[ZnodeItem]) -> AsyncIterator[ZnodeItem]:
    if first is not None:
        yield first
        async for item in others:
            yield item


def build_step(options: TransferOptions, decision: Decision) -> Step:
    action = decision.action
    if action not in ("create", "overwrite", "same"):
        return Step("skip", decision.path)
    revision = decision.target.revision if decision.target else None
    if revision and not options.delete_extra:
        revision = replace(revision, pzxid=None)
    is_source_fixed = isinstance(options.source, LiveSource) and not options.include_changes
    source = decision.znode.revision if is_source_fixed else None
    return Step(action, decision.path, revision, source, checksum=compute_checksum(options, decision))


def compute_checksum(options: TransferOptions, decision: Decision) -> int:
    """Return a checksum of what a step depends on apart from its revisions. See `Step.checksum`."""
    state: list[object] = [*decision.parent.identity] if decision.acl_origin == "inherit" else []
    # A past znode can still change, if the history had not yet caught up with the restore point.
    if isinstance(options.source, HistorySource):
        acl = decision.znode.acl if decision.sets_acl else None
        # Mask the digests. The checksum is stored with the plan, and could otherwise be used to test guesses of a
        # password.
        state += [decision.znode.mzxid, *map(mask_digest, acl or ())]
    return zlib.crc32(msgspec.msgpack.encode(state)) if state else 0


def build_writes(target: Side, step: Step, decision: Decision) -> list[Write]:
    znode = decision.znode
    path = join_path(target.root, step.path)
    if decision.action == "create":
        op = Operation("create", path, znode.data, znode.kind, znode.ttl, znode.acl or [])
        return [Write(op, step, target, "create")]
    if decision.action != "overwrite":
        return []
    revision = step.revision
    assert revision is not None
    writes = []
    if "data" in decision.differs:
        op = Operation("set", path, znode.data, version=revision.version)
        writes.append(Write(op, step, target, "overwrite", decision.differs))
        # The write of the data changes the znode's version and mtime, so the ACL change that follows must expect
        # the new revision.
        step = replace(step, revision=replace(revision, version=decision.final_version, mtime=None))
    if "acl" in decision.differs:
        op = Operation("acl", path, acl=znode.acl or [], version=revision.aversion)
        writes.append(Write(op, step, target, "" if writes else "overwrite", decision.differs))
    return writes


def add_row(policy: TransferPolicy, decision: Decision, status: str) -> None:
    """List a znode in the report."""
    znode, target = decision.znode, decision.target
    mtimes = (znode.mtime_ms, target.mtime_ms) if target and policy.options.stale_since else ()
    # The value is certain to be in the history just after its write. The change that ended it can be dated too early.
    past_zxid = znode.mzxid + 1 if znode.past_zxid and znode.mzxid else znode.past_zxid
    if status in ("same", "skip", "rewritten"):
        policy.plan.report.add(
            status,
            znode.path,
            decision.differs,
            listed=status != "same",
            is_frequent=znode.is_frequent,
            is_changed_since=znode.is_changed_since,
            past_zxid=past_zxid,
            mtimes=mtimes,
        )
        return
    acl = znode.acl if target is None or "acl" in decision.differs else None
    policy.plan.report.add(
        status,
        znode.path,
        decision.differs,
        is_frequent=znode.is_frequent,
        is_changed_since=znode.is_changed_since,
        past_zxid=past_zxid,
        mtimes=mtimes,
        mtime_ms=target.mtime_ms if target and policy.shows_write_times else 0,
        revisions=[target.revision if target else None, znode.revision],
        acl=[] if status == "no-acl" or is_unknown_acl(acl) else acl,
    )
