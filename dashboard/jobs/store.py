"""The rows of jobs in the database. The process that runs a job updates its row, and writes the result once.

If a row says 'running' and was not updated for a while, its process has ended. Whoever looks next writes this down.
"""

from __future__ import annotations

import contextlib
import json
from datetime import timedelta
from uuid import UUID

import msgspec
from asgiref.sync import sync_to_async
from django.db import transaction
from django.utils import timezone

from dashboard.accounts import audit_log
from dashboard.jobs.context import Outcome
from dashboard.models import AuditEntry, Job
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Problem
from zkbridge.protocol.clusters import Cluster

LOST_AFTER = timedelta(seconds=20)
"""If a row was not updated for this long, its worker is gone. A worker updates it every three seconds."""

CONFIGURED_AT = timezone.now()
"""When this process read the clusters' configuration."""

ABANDONED = Problem(
    "unknown",
    "The web process exited while this job was running. Steps after the last progress update are unknown.",
    "Check the current state before you retry.",
)


@sync_to_async
def opened(job: Job) -> None:
    """Write a new job together with its new rows in the audit log. Raise `audit_log.Repeated`."""
    with transaction.atomic():
        for row in job.audit_entries:
            audit_log.open_entry(row)
        job.save()


@sync_to_async
def touched(pk: UUID, done: int, total: int | None, words: str) -> None:
    """Write the progress of a job, which also shows that its worker is alive."""
    Job.objects.filter(pk=pk, state=Job.State.RUNNING).update(
        done=done, total=total, message=words, last_seen_at=timezone.now()
    )


async def to_stop(pk: UUID) -> bool:
    """Whether somebody has cancelled the job, or believes that its worker is gone."""
    return not await Job.objects.filter(pk=pk, state=Job.State.RUNNING, cancelling=False).aexists()


@sync_to_async
def ended(pk: UUID, outcome: Outcome, done: int, total: int | None) -> bool:
    """Write the result, once. False if somebody else has already written that it is not known."""
    now = timezone.now()
    running = Job.objects.filter(pk=pk, state=Job.State.RUNNING)
    return (
        running.update(
            state=outcome.state,
            message=outcome.words,
            problem=problem_text(outcome.problem),
            done=done,
            total=total,
            report=json.dumps(outcome.report) if outcome.report else "",
            last_seen_at=now,
            ended_at=now,
        )
        == 1
    )


async def find_abandoned() -> None:
    """Mark jobs whose process has ended: their result is not known."""
    for job in await _abandon():
        answer = {"job": str(job.pk), "message": job.message, "problem": msgspec.to_builtins(ABANDONED)}
        for row in job.audit_entries:
            with contextlib.suppress(audit_log.ImmutableEntryError):  # its worker had come as far as that
                await audit_log.close_entry(row, audit_log.Result.UNKNOWN, answer, ABANDONED.code)


@sync_to_async
def _abandon() -> list[Job]:
    late = Job.objects.filter(state=Job.State.RUNNING, last_seen_at__lt=timezone.now() - LOST_AFTER).select_related(
        "audit_entry", "target_audit_entry"
    )
    return [job for job in late if _abandoned(job)]


def _abandoned(job: Job) -> bool:
    now = timezone.now()
    return (
        Job.objects.filter(pk=job.pk, state=Job.State.RUNNING, last_seen_at=job.last_seen_at).update(
            state=Job.State.UNKNOWN, problem=problem_text(ABANDONED), ended_at=now
        )
        == 1
    )


@sync_to_async
def cancelled(pk: UUID) -> None:
    Job.objects.filter(pk=pk, state=Job.State.RUNNING).update(cancelling=True)


async def read(pk: UUID, cluster: str) -> Job | None:
    """The job with this id, if it belongs to this cluster."""
    return await Job.objects.filter(pk=pk, cluster=cluster).afirst()


async def of_row(row: AuditEntry) -> Job | None:
    """The job of an audit row."""
    return await Job.objects.filter(audit_entry=row).afirst()


@sync_to_async
def newest(cluster: str, who: str | None, limit: int) -> list[Job]:
    """The latest jobs on a cluster, of one person or of all."""
    jobs = Job.objects.filter(cluster=cluster)
    return list((jobs if who is None else jobs.filter(user=who))[:limit])


def is_withheld(job: Job, cluster: Cluster) -> bool:
    """Return whether a job may have reported on a path before that path was hidden or redacted."""
    restricted = (*cluster.hidden, *cluster.redacted)
    if not restricted or job.started_at >= CONFIGURED_AT:
        return False
    values = (job.path, *json.loads(job.parameters or "{}").values())
    paths = [value for value in values if isinstance(value, str) and value.startswith("/")]
    return any(prefixes.is_covered(restricted, path) or prefixes.get_prefixes_under(restricted, path) for path in paths)


def problem_text(problem: Problem | None) -> str:
    return "" if problem is None else msgspec.json.encode(problem).decode()
