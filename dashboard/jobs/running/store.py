"""Store background jobs in the database.

The process that runs a job saves the job's progress periodically, and the outcome at the end. Each progress update
serves as a heartbeat. If the heartbeats stop, the process is assumed to have exited, and the next request that reads
jobs marks the job as abandoned.
"""

import contextlib
import time
from collections.abc import Callable, Generator, Iterable, Mapping
from datetime import datetime, timedelta
from itertools import islice
from typing import Any, cast
from uuid import UUID

import msgspec
from asgiref.sync import sync_to_async
from django.db import DatabaseError, transaction
from django.db.models import F, Q, QuerySet
from django.utils import timezone

from dashboard.audit import audit_log
from dashboard.audit.models import AuditEntry, ImmutableEntryError
from dashboard.core.clusters import reconfigured_at
from dashboard.core.errors import RequestError
from dashboard.core.job_kinds import DIFF_KINDS
from dashboard.jobs.interruption import format_interruption_hint
from dashboard.jobs.models import LISTED_REPORT_FIELDS, Job, PlanPage
from dashboard.jobs.running import claims
from dashboard.jobs.running.context import Outcome, shorten_parts
from dashboard.jobs.running.saved_plan import ABANDONED_REPORT_SECTION, CHANGES_SECTION
from zkbridge.common.clusters import Cluster
from zkbridge.protocol.base import ErrorInfo

# A running job counts as abandoned after this long without a heartbeat. Workers send one every three seconds.
HEARTBEAT_TIMEOUT = timedelta(seconds=20)

# How long finished jobs are kept, and how many per cluster. Diffs and dry runs have their own limits, so that they
# cannot displace a job that could be undone.
RETENTION = timedelta(days=30)
MAX_RETAINED_DIFFS = 200
MAX_RETAINED_DRY_RUNS = 1_000
MAX_RETAINED_APPLIED_JOBS = 1_000

# How long the plan of a dry run can be applied.
PLAN_EXPIRY_MINUTES = 60

# The name that replaces a private cluster's name in the jobs and audit logs of other clusters.
PRIVATE_CLUSTER = "a private cluster"

# When this process read the clusters' configuration.
CONFIGURED_AT = timezone.now()

ABANDONED = ErrorInfo(
    "unknown",
    "The job's web process exited or lost its database. Steps after the last progress update are unknown.",
)

DRY_RUN_USED = ErrorInfo(
    "invalid-state",
    "The dry run has already been used.",
    "This request changed nothing. Start another dry run and review its report.",
)

# `Job.is_applied` as a condition. Negating the comparison instead would drop the jobs that lack the parameter.
_IS_APPLIED = ~Q(kind__in=DIFF_KINDS) & (Q(parameters__dry_run__isnull=True) | Q(parameters__dry_run=False))


@sync_to_async
def create(job: Job) -> None:
    """Atomically save a new job and its audit log entries, and use up the dry run that its parameters name.

    Raises:
        DuplicateRequestError: The request is a repetition of an earlier one.
        RequestError: Another job has used the dry run, or is changing the same subtree.
    """
    with transaction.atomic():
        for entry in job.audit_entries:
            audit_log.open_entry(entry)
        dry_run_id = job.parameters.get("dry_run_id")
        # The update is conditional, so only one of several concurrent requests succeeds, even across web processes.
        if dry_run_id and not Job.objects.filter(pk=UUID(dry_run_id), is_used=False).update(is_used=True):
            raise RequestError(DRY_RUN_USED)
        job.save()
        if dry_run_id:
            claims.require_free(job)
            PlanPage.objects.filter(job=UUID(dry_run_id)).update(job=job)
        _delete_old_jobs(job.cluster)


@sync_to_async
@transaction.atomic
def delete_unstarted(job: Job) -> None:
    """Delete a job that could not start, and return its plan to the dry run, so that the request can be repeated."""
    dry_run_id = job.parameters.get("dry_run_id")
    if dry_run_id and Job.objects.filter(pk=UUID(dry_run_id)).update(is_used=False):
        PlanPage.objects.filter(job=job).update(job=UUID(dry_run_id))
    job.delete()


class PlanPages:
    """The `PlanStorage` of a job. Any web process can apply a plan that is in the database."""

    def __init__(self, job_id: UUID) -> None:
        self._job_id = job_id

    async def save(self, section: str, pages: Mapping[int, bytes]) -> None:
        await PlanPage.objects.abulk_create(
            [PlanPage(job_id=self._job_id, section=section, number=number, content=pages[number]) for number in pages],
            update_conflicts=True,
            unique_fields=("job", "section", "number"),
            update_fields=("content",),
        )

    async def remove(self, section: str, number: int) -> None:
        await PlanPage.objects.filter(job=self._job_id, section=section, number=number).adelete()

    async def load(self, section: str, number: int) -> bytes:
        return bytes((await PlanPage.objects.aget(job=self._job_id, section=section, number=number)).content)

    async def count_pages(self, section: str) -> int:
        return await PlanPage.objects.filter(job=self._job_id, section=section).acount()

    async def discard(self) -> None:
        with contextlib.suppress(DatabaseError):  # This must not hide the job's outcome, and the pages expire anyway.
            await PlanPage.objects.filter(job=self._job_id).exclude(section=CHANGES_SECTION).adelete()


def build_audit_response(job: Job, entry: AuditEntry, message: str) -> dict[str, Any]:
    """Return the response to store in an audit entry of a job.

    For a copy to or from a private cluster, the other cluster's entry omits the job's message, because that message can
    name znodes of both clusters.
    """
    other_cluster = entry.parameters.get("from") or entry.parameters.get("cluster")
    return {"job": str(job.pk)} if other_cluster == PRIVATE_CLUSTER else {"job": str(job.pk), "message": message}


def _delete_old_jobs(cluster: str) -> None:
    Job.objects.filter(ended_at__lt=timezone.now() - RETENTION).only("pk").delete()
    expired = PlanPage.objects.filter(job__ended_at__lt=timezone.now() - timedelta(minutes=PLAN_EXPIRY_MINUTES))
    expired.exclude(section=CHANGES_SECTION).delete()
    finished = Job.objects.filter(cluster=cluster, ended_at__isnull=False).order_by("-ended_at")
    for jobs, limit in (
        (finished.filter(kind__in=DIFF_KINDS), MAX_RETAINED_DIFFS),
        (finished.filter(parameters__dry_run=True), MAX_RETAINED_DRY_RUNS),
        (finished.filter(_IS_APPLIED), MAX_RETAINED_APPLIED_JOBS),
    ):
        # Leave room for the new job.
        Job.objects.filter(pk__in=jobs.values("pk")[limit - 1 :]).only("pk").delete()


@sync_to_async
def save_progress(pk: UUID, done: int, total: int | None, message: str) -> None:
    """Save a job's progress, which also serves as the worker's heartbeat."""
    Job.objects.filter(pk=pk, state=Job.State.RUNNING).update(
        done=done, total=total, message=message, last_seen_at=timezone.now()
    )


async def should_stop(pk: UUID) -> bool:
    """Return whether the job was canceled or marked as abandoned."""
    return not await Job.objects.filter(pk=pk, state=Job.State.RUNNING, canceling=False).aexists()


@sync_to_async
def save_outcome(pk: UUID, outcome: Outcome, done: int, total: int | None) -> bool:
    """Save a job's outcome. Return False if the job was already marked as abandoned."""
    now = timezone.now()
    running = Job.objects.filter(pk=pk, state=Job.State.RUNNING)
    updated_count = running.update(
        state=outcome.state,
        message=outcome.message,
        problem=msgspec.to_builtins(outcome.error),
        done=done,
        total=total,
        report=outcome.report | {"sentences": list(map(shorten_parts, outcome.sentences))} if outcome.report else None,
        last_seen_at=now,
        ended_at=now,
    )
    return updated_count == 1


class _ClockWatch:
    """Notice when the wall clock jumps forward.

    After such a jump, the heartbeats of running jobs look old until they are renewed. Those jobs must not be marked as
    abandoned.
    """

    def __init__(self) -> None:
        self._offset_seconds = time.time() - time.monotonic()
        self._steady_at = 0.0

    def has_just_stepped(self) -> bool:
        previous, self._offset_seconds = self._offset_seconds, time.time() - time.monotonic()
        if self._offset_seconds - previous > HEARTBEAT_TIMEOUT.total_seconds() / 2:
            self._steady_at = time.monotonic() + HEARTBEAT_TIMEOUT.total_seconds()
        return time.monotonic() < self._steady_at


_clock_watch = _ClockWatch()


async def close_abandoned() -> None:
    """Find the jobs whose process has exited, set their state to 'unknown', and close their audit log entries."""
    if _clock_watch.has_just_stepped():
        return
    for job in await _mark_abandoned_jobs():
        for entry in job.audit_entries:
            response = build_audit_response(job, entry, job.message) | {"problem": _describe_abandonment(job)}
            with contextlib.suppress(ImmutableEntryError):  # The worker closed the entry before it exited.
                await audit_log.close_entry(entry, audit_log.Result.UNKNOWN, response, ABANDONED.code)


@sync_to_async
def _mark_abandoned_jobs() -> list[Job]:
    stale = Job.objects.filter(
        state=Job.State.RUNNING, last_seen_at__lt=timezone.now() - HEARTBEAT_TIMEOUT
    ).select_related("audit_entry", "target_audit_entry")
    return [job for job in stale if _try_mark_abandoned(job)]


def _try_mark_abandoned(job: Job) -> bool:
    """Mark a job as abandoned, unless it has finished or sent a heartbeat since it was loaded."""
    unchanged = Job.objects.filter(pk=job.pk, state=Job.State.RUNNING, last_seen_at=job.last_seen_at)
    page = PlanPage.objects.filter(job=job, section=ABANDONED_REPORT_SECTION).first()
    updated_count = unchanged.update(
        state=Job.State.UNKNOWN,
        problem=_describe_abandonment(job),
        report=msgspec.json.decode(bytes(page.content)) if page else None,
        ended_at=timezone.now(),
    )
    return updated_count == 1


def _describe_abandonment(job: Job) -> Any:
    hint = format_interruption_hint(job.kind, job.parameters)
    return msgspec.to_builtins(msgspec.structs.replace(ABANDONED, hint=hint))


@sync_to_async
def request_cancel(pk: UUID) -> None:
    """Set the flag that is used to cancel a job. The job stops at its next `JobContext.raise_if_canceled` call."""
    Job.objects.filter(pk=pk, state=Job.State.RUNNING).update(canceling=True)


def _select(cluster: str) -> QuerySet[Job]:
    """Select the jobs of a cluster, and the copies from other clusters that write to it."""
    jobs = Job.objects.filter(Q(cluster=cluster) | (Q(target_audit_entry__cluster=cluster) & _IS_APPLIED))
    return jobs.select_related("target_audit_entry")


async def get(pk: UUID, cluster: str) -> Job | None:
    return await _select(cluster).filter(pk=pk).afirst()


async def has_running_job(cluster: str) -> bool:
    """Return whether a job is running on a cluster, or copying to it."""
    await close_abandoned()
    on_cluster = Q(cluster=cluster) | Q(target_audit_entry__cluster=cluster)
    return await Job.objects.filter(on_cluster, state=Job.State.RUNNING).aexists()


async def get_by_audit_entry(entry: AuditEntry) -> Job | None:
    return await _select(entry.cluster).filter(audit_entry=entry).afirst()


def map_audit_entries(entry_ids: list[int]) -> dict[int, UUID]:
    """Return the ID of each entry's job, if the entry has one that is still stored."""
    job_ids: dict[int, UUID] = {}
    for field in ("audit_entry", "target_audit_entry"):
        job_ids.update(Job.objects.filter(**{f"{field}__in": entry_ids}).values_list(field, "pk"))
    return job_ids


def load_without_reports(cluster: str, job_ids: Iterable[UUID]) -> list[Job]:
    """Return these jobs, newest first. A report can take hundreds of kilobytes."""
    parts = {f"listed_{name}": F(f"report__{name}") for name in LISTED_REPORT_FIELDS}
    return list(_select(cluster).filter(pk__in=list(job_ids)).defer("report").annotate(**parts))


@sync_to_async
def list_recent(
    cluster: str,
    *,
    username: str | None,
    only_changes: bool,
    before: datetime | None,
    is_visible: Callable[[Job], bool],
    limit: int,
) -> list[Job]:
    """Return the latest jobs of one user, or of all if ``username`` is None. See `load_without_reports`.

    Args:
        only_changes: Whether to list the jobs that wrote or are running, including copies from other clusters, instead
            of all jobs that were started on this cluster.
    """
    jobs = _select(cluster)
    if only_changes:
        may_have_written = _IS_APPLIED & (Q(done__gt=0) | Q(state=Job.State.UNKNOWN))
        jobs = jobs.filter(may_have_written | Q(state=Job.State.RUNNING))
    else:
        jobs = jobs.filter(cluster=cluster)
    if username is not None:
        jobs = jobs.filter(user=username)
    if before is not None:
        jobs = jobs.filter(started_at__lt=before)
    with contextlib.closing(cast(Generator[Job], jobs.defer("report").iterator(limit))) as candidates:
        job_ids = [job.pk for job in islice(filter(is_visible, candidates), limit)]
    return load_without_reports(cluster, job_ids)


def predates_configuration(job: Job, cluster: Cluster) -> bool:
    """Return whether a path that is hidden or redacted now may still have been visible when the job ran."""
    return job.started_at < reconfigured_at.get(cluster.name, CONFIGURED_AT)
