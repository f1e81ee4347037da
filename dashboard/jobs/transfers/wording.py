"""The sentences in the results of a transfer and of its dry run."""

from collections import Counter
from collections.abc import Sequence

from dashboard.core.ages import format_age
from dashboard.jobs.choices import format_hint
from dashboard.jobs.plans.candidates import SkipReason, describe_skipped
from dashboard.jobs.plans.new_acls import AclReview
from dashboard.jobs.plans.plan import JobPlan
from dashboard.jobs.running.context import (
    MAX_NAMED_PATH_CHARACTERS,
    MAX_NAMED_ZNODES,
    NamedZnodes,
    format_uncopyable_acls,
    format_with_verb,
    format_znodes,
)
from dashboard.jobs.subtree import join_path
from dashboard.jobs.transfers.decisions import Decision
from dashboard.jobs.transfers.policy import TransferOptions
from zkbridge.common.abbreviation import abbreviate
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import Operation
from zkbridge.protocol.timed_text import TimedText

CONFLICT_LABELS = {
    "kind": "exists at the destination with a different type, which cannot be changed",
    "unreadable": "exists at the destination, but Zooscope cannot read it",
    "secret": "has a different ACL with unknown password digests",
    "withheld": "has a different ACL, and you do not have permission to export its password digests",
    "data": "exists at the destination with different data",
    "acl": "exists at the destination with a different ACL",
    "digests": "has password digests that cannot be compared without the subtree.export permission at the destination",
}


PLAN_VERBS = {
    "overwrite": "overwrites",
    "delete": "deletes",
    "create": "creates",
    "different": "keeps",
    "skip": "skips",
}

# A plan cannot be applied while any znode has one of these statuses. Each needs a choice by the user.
UNDECIDED_STATUSES = ("conflict", "no-acl", "wider-acl", "exposed")

EXPOSURE_ADVICE = (
    "To avoid that, leave those znodes out, except in a move. You can also give the destination a stricter ACL first, "
    "unless the source's ACL is unknown or the data is for admins only."
)

NO_OVERWRITE_NOTE = "A job never overwrites such a znode. Keep it or leave it out, and then change it by itself."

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
    "unrecorded": "whose earlier version the history lacks",
    "deleted": "deleted since, so that its descendants have no parent",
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


def name_znodes(plan: JobPlan, status: str) -> str:
    """Return the first paths that the report lists with ``status``, as ": /a, /b, …"."""
    paths = plan.report.list_paths(status)
    names = [
        abbreviate(join_path(plan.target.root, path), MAX_NAMED_PATH_CHARACTERS) for path in paths[:MAX_NAMED_ZNODES]
    ]
    if len(paths) > MAX_NAMED_ZNODES:
        names.append("…")
    return f": {', '.join(names)}" if names else ""


def format_written(options: TransferOptions, plan: JobPlan, verb: str) -> str:
    """Describe the progress, for example "Copied 412 of 500 znodes to /b"."""
    counts = plan.report.counts
    done = counts["create"] + counts["overwrite"]
    total = format_znodes(
        max(done, plan.planned_counts["create"] + plan.planned_counts["overwrite"]) + counts["not-restored"]
    )
    overwrites = f" ({counts['overwrite']:,} overwritten)" if counts["overwrite"] else ""
    return f"{verb} {done:,} of {total} to {options.location}{overwrites}"


def format_applied(options: TransferOptions, plan: JobPlan, verb: str) -> str:
    deleted_count = plan.report.counts["delete"]
    return format_written(options, plan, verb) + (f" and deleted {deleted_count:,}" if deleted_count else "")


def format_restored(options: TransferOptions, plan: JobPlan) -> str:
    counts = plan.planned_counts
    if counts["delete"] and not (counts["create"] or counts["overwrite"]):
        return f"Deleted {plan.report.counts['delete']:,} of {format_znodes(counts['delete'])} in {options.destination}"
    return format_applied(options, plan, "Restored")


def describe_exposure(counts: Counter[str], acls: AclReview) -> ErrorInfo | None:
    if counts["wider-acl"]:
        return ErrorInfo("bad-acl", acls.describe("wider-acl"), format_hint("existing_acls"))
    if counts["exposed"]:
        return ErrorInfo("bad-acl", acls.describe("exposed"), f"{format_hint('expose_data')} {EXPOSURE_ADVICE}")
    return None


def format_conflict(options: TransferOptions, counts: Counter[str], first: Decision) -> str:
    others = counts["conflict"] - 1
    others_note = f", and {format_with_verb(others, 'more is', 'more are')} in conflict" if others else ""
    return f"{join_path(options.destination, first.path)} {CONFLICT_LABELS[first.differs[-1]]}{others_note}."


def describe_conflict(options: TransferOptions, counts: Counter[str], first: Decision | None) -> ErrorInfo | None:
    if first is None:
        return None
    hint = format_hint("existing")
    if "unreadable" in first.differs or options.rules.existing == "overwrite":
        hint = NO_OVERWRITE_NOTE
    return ErrorInfo("exists", f"{format_conflict(options, counts, first)} Nothing was changed.", hint)


def describe_missing_acls(options: TransferOptions, counts: Counter[str], first: Decision | None) -> ErrorInfo | None:
    if first is None:
        message = "The file lacks the ACLs of the missing parents."
        hint = "Create them first, or choose the fallback ACL inherit, which may let any client read and modify them."
        return ErrorInfo("bad-acl", message, hint) if counts["no-acl"] else None
    is_hidden = first.differs[-1] == "secret"
    code = "bad-acl" if is_hidden else "not-permitted"
    count = counts["no-acl"]
    permission_reason = "copying password digests requires the subtree.export permission, and that scope for a token"
    if first.acl_origin == "inherit":
        reason = "Zooscope cannot fully read it" if is_hidden else permission_reason
        message = f"{format_znodes(count)} cannot inherit the parent's ACL, because {reason}."
        return ErrorInfo(code, message, NO_INHERITANCE_HINT)
    reason = (
        options.source.hidden_acl_reason
        if is_hidden
        else f"{permission_reason}, at the source. To copy Zooscope's own digest to another cluster, you need that "
        "permission on /"
    )
    return ErrorInfo(code, format_uncopyable_acls(count, reason), format_hint("fallback_acl"))


def format_summary(options: TransferOptions, plan: JobPlan) -> str:
    """Describe the plan in one sentence, such as "Overwrites 4 znodes and skips 1 in /config"."""
    counts = plan.report.counts
    location = f"in {options.location}"
    deletes_source = plan.deleted_side.is_source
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
        clauses.append(f"deletes {subject} in {plan.deleted_side.root}")
    if count := undecided_count:
        subject = f"{count:,}" if clauses else f"{format_znodes(count)} {location}"
        clauses.append(f"{subject} {'needs' if count == 1 else 'need'} a choice")
    idle = "only advances sequence counters" if plan.report.fields.advanced_counter_count else "changes nothing"
    sentence = ", and ".join(clauses) or f"{idle} {location}"
    return f"{sentence[0].upper()}{sentence[1:]}."


def list_plan_remarks(
    options: TransferOptions, counts: Counter[str], parent_operations: Sequence[Operation]
) -> list[TimedText]:
    """Say what the rows do not show, and what matters only before the plan is applied."""
    remarks: list[TimedText] = []
    if same_count := counts["same"]:
        remarks.append(f"{format_znodes(same_count, 'is', 'are')} identical.")
    if (since := options.stale_since) is not None:
        remarks.append(["The file has the state of ", since, f", {format_age(since)} ago."])
    if options.include_changes:
        extent = ", even over identical znodes" if options.rules.existing == "overwrite" else ""
        remarks.append(f"Later changes to the source would be copied too{extent}.")
    if parent_operations:
        remarks.append(f"Missing parents would also be created: {', '.join(op.path for op in parent_operations)}.")
    return remarks


def describe_batches(*, may_lock_parent: bool) -> list[TimedText]:
    advice = "its new ACLs may have to be changed before it can resume" if may_lock_parent else "run it again to resume"
    return ["This takes several batches.", f"If the job stops early, {advice}."]


def list_notes(plan: JobPlan, skip_counts: Counter[str], retained_extra_counts: Counter[SkipReason]) -> list[TimedText]:
    """Summarize the znodes that are not written. These sentences end the messages of the dry run and of the job."""
    notes: list[TimedText] = []
    if reasons := [f"{skip_counts[key]:,} {label}" for key, label in SKIP_REASON_LABELS.items() if skip_counts[key]]:
        notes.append(f"{format_znodes(skip_counts.total(), 'is', 'are')} skipped ({', '.join(reasons)}).")
    if different_count := plan.report.counts["different"]:
        subject = format_znodes(different_count, "remains", "remain")
        notes.append(f"{subject} different from the source{name_znodes(plan, 'different')}.")
    if extra_count := plan.report.counts["extra"]:
        subject = format_znodes(extra_count, "that is", "that are")
        notes.append(f"This keeps {subject} not in the source{name_znodes(plan, 'extra')}.")
    return notes + describe_skipped(retained_extra_counts)


def describe_empty_containers(containers: NamedZnodes) -> list[str]:
    fate = "which ZooKeeper 3.10 and newer delete after five minutes unless they get a child"
    return [f"This includes empty containers ({containers}), {fate}."] if containers else []


def describe_unlisted(count: int) -> list[TimedText]:
    return [f"This omits {format_znodes(count)} that Zooscope cannot list."] if count else []
