"""Run each job in its own task, and keep its database row up to date."""

import asyncio
import logging
import re
from collections.abc import Callable
from functools import partial
from itertools import islice
from typing import NamedTuple, Protocol
from uuid import uuid4

from msgspec.structs import replace

from dashboard.audit import audit_log, origins
from dashboard.audit.audit_log import Result
from dashboard.audit.models import AuditEntry
from dashboard.core.errors import DATABASE_ERRORS, explain_exception
from dashboard.core.limits import Ticket, WorkQueue
from dashboard.jobs.interruption import TEMPORARY_ACL_ENTRY, format_interruption_hint
from dashboard.jobs.models import Job
from dashboard.jobs.running import claims
from dashboard.jobs.running.context import (
    BridgeClient,
    JobCanceledError,
    JobContext,
    JobFailedError,
    Outcome,
    ResultLostError,
    format_znodes,
    shorten,
)
from dashboard.jobs.running.store import PlanPages, build_audit_response, save_outcome, save_progress, should_stop
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.timed_text import TimedText, join_texts

PROGRESS_INTERVAL_SECONDS = 0.25

HEARTBEAT_INTERVAL_SECONDS = 3.0

MAX_RUNNING_JOBS = 10
MAX_QUEUED_JOBS = 80
# The ID of this web process, which is stored with the jobs that it runs.
WORKER_ID = uuid4().hex

# Limits the number of running and queued jobs in this process.
job_slots = WorkQueue(MAX_RUNNING_JOBS, MAX_QUEUED_JOBS)

QUEUE_FULL = ErrorInfo("too-many", "The job queue is full. Nothing was changed.", "Try again when a job has finished.")

WAITING_FOR_CLUSTER = "Waiting for the cluster to become available"

MAX_NAMED_TEMPORARY_ACLS = 10

# Many error messages say that nothing was changed. That is true of the request that failed, but not of a job whose
# earlier requests have written something, so `_account_for_writes` removes these words.
_NOTHING_WAS_DONE = re.compile(r"(?:, so|:) nothing was (?:done|changed)| ?Nothing was (?:done|changed)\.")

logger = logging.getLogger(__name__)


class _RunningJob(NamedTuple):
    job: Job
    context: JobContext
    slot: Ticket


_job_tasks: dict[asyncio.Task[None], _RunningJob] = {}
_stopping = asyncio.Event()


class JobWork(Protocol):
    """The interface that each kind of job implements."""

    async def run(self) -> Outcome: ...

    def format_progress(self) -> TimedText:
        """Describe what has been done so far. This is also called after `run` has failed.

        The text must not end with a period.
        """

    async def describe_current_state(self) -> list[str]:
        """Read and describe the affected subtrees. This is called when the response to a batch was lost."""

    def close(self) -> None: ...


class _CanceledInQueueError(Exception):
    """The job was canceled while it was waiting for a slot."""


def start(job: Job, client: BridgeClient, create_work: Callable[[JobContext], JobWork], slot: Ticket) -> None:
    """Run a saved job in the background once it gets a slot. The job continues if the client disconnects."""
    context = JobContext(client, PlanPages(job.pk), partial(_open_written_ranges, job))
    context.job_id = job.pk
    if "dry_run" in job.parameters:
        context.plan_id = job.parameters.get("dry_run_id") or str(job.pk)
    task = asyncio.create_task(_run_job(job, context, create_work, slot))
    _job_tasks[task] = _RunningJob(job, context, slot)
    task.add_done_callback(_job_tasks.pop)
    if _stopping.is_set():
        _cancel(context, slot)


async def _open_written_ranges(job: Job, first_zxid: int) -> None:
    if entry := job.target_audit_entry or job.audit_entry:
        for path in claims.list_written_paths(job):
            await origins.open_range(entry, job.pk, path, first_zxid)


async def stop(timeout_seconds: float) -> bool:
    """Cancel the jobs of this process, and wait until they have cleaned up and saved a result.

    A job that starts after this call is canceled too. A job that does not stop in time is logged, and later marked as
    abandoned. A job can add a temporary entry to a restrictive ACL to give Zooscope access, so the log message names
    the znodes that may still have such an entry.

    Returns:
        Whether any job was running or queued.
    """
    _stopping.set()
    if not _job_tasks:
        return False
    for _, context, slot in _job_tasks.values():
        _cancel(context, slot)
    _, unfinished = await asyncio.wait(_job_tasks, timeout=timeout_seconds)
    for task in unfinished:
        job, context, _ = _job_tasks[task]
        advice = _describe_temporary_acls(context) or "Check it with 'zooscope jobs list'."
        logger.warning("Job %s (%s) did not stop in time. %s", job.pk, job.kind, shorten(advice))
    return True


def _cancel(context: JobContext, slot: Ticket) -> None:
    context.canceling = True
    slot.abort_wait(_CanceledInQueueError())


async def _run_job(job: Job, context: JobContext, create_work: Callable[[JobContext], JobWork], slot: Ticket) -> None:
    work = create_work(context)
    progress_task = asyncio.create_task(_report_progress(job, context, slot))
    try:
        outcome = _shorten_error(_account_for_writes(await _run_work(job, work, context, slot), context))
    finally:
        progress_task.cancel()
        work.close()
    if not outcome.report and context.partial_report is not None:
        outcome = replace(outcome, report=context.partial_report.serialize())
    try:
        last_zxid = context.client.last_write.zxid
        if job.is_applied and last_zxid is not None and (written_entry := job.target_audit_entry or job.audit_entry):
            await origins.close_ranges(written_entry, last_zxid)
        # Close the audit log entries first, so that they are closed by the time a client sees the job finish.
        for entry in job.audit_entries:
            await _close_audit_entry(entry, job, outcome)
        await save_outcome(job.pk, outcome, context.done, context.total)
    except Exception:
        logger.exception("Could not save the result of job %s (%s): %s", job.pk, outcome.state, outcome.message)


async def _run_work(job: Job, work: JobWork, context: JobContext, slot: Ticket) -> Outcome:
    def describe_progress(ending: str = ".") -> TimedText:
        return join_texts([work.format_progress(), ending], "")

    def describe_writes() -> list[TimedText]:
        """How far a dry run or a diff has read would only distract from its error."""
        return [] if context.approved is None else [describe_progress()]

    try:
        context.message = "" if slot.admitted.done() else "Queued"
        async with slot:
            context.message = ""
            return await work.run()
    except _CanceledInQueueError:
        return _build_cancellation("Canceled before it started.", "Nothing was changed.")
    except JobCanceledError:
        return _build_cancellation(describe_progress(" before the job was canceled."))
    except (JobFailedError, CallError) as error:
        return Outcome("failed", describe_writes(), error.info)
    except ResultLostError as error:
        sentences = [describe_progress(), f"The outcome for {error.size:,} more is unknown."]
        sentences += await _describe_current_state(work)
        hint = "Check the current state before you retry."
        return Outcome("unknown", sentences, ErrorInfo("unknown", "The response to a batch was lost.", hint))
    except DATABASE_ERRORS as error:  # A job reads its plan and checks its user's access between batches.
        logger.warning("Job %s (%s) has lost the database: %s", job.pk, job.kind, error)
        hint = f"The job stopped. Wait for the database. {format_interruption_hint(job.kind, job.parameters)}"
        return Outcome("failed", describe_writes(), replace(explain_exception(error), hint=hint))
    except Exception:
        logger.exception("Job %s (%s) failed unexpectedly", job.pk, job.kind)
        info = ErrorInfo("unknown", "The job failed with an internal error.", "See the web process log for details.")
        return Outcome("unknown", describe_writes(), info)


def _build_cancellation(*sentences: TimedText) -> Outcome:
    return Outcome("canceled", [*sentences, "Zooscope was stopping."] if _stopping.is_set() else [*sentences])


def _account_for_writes(outcome: Outcome, context: JobContext) -> Outcome:
    """Correct the outcome of a job that has stopped after it began to write."""
    if (error := outcome.error) and context.client.has_written:
        message, hint = (_NOTHING_WAS_DONE.sub("", text).strip() for text in (error.message, error.hint))
        outcome = replace(outcome, error=replace(error, message=message, hint=hint))
    if outcome.state != "done" and context.client.has_written:
        outcome.sentences.extend(context.partial_notes)
    if note := _describe_temporary_acls(context):
        outcome.sentences.append(note)
    return outcome


def _describe_temporary_acls(context: JobContext) -> str:
    if not (count := len(context.temporary_acl_paths)):
        return ""
    paths = ", ".join(islice(context.temporary_acl_paths, MAX_NAMED_TEMPORARY_ACLS))
    others = f" and {count - MAX_NAMED_TEMPORARY_ACLS:,} more" if count > MAX_NAMED_TEMPORARY_ACLS else ""
    return f"{format_znodes(count)} may still have {TEMPORARY_ACL_ENTRY}: {paths}{others}."


def _shorten_error(outcome: Outcome) -> Outcome:
    if (error := outcome.error) is None:
        return outcome
    return replace(outcome, error=replace(error, message=shorten(error.message), hint=shorten(error.hint)))


async def _describe_current_state(work: JobWork) -> list[str]:
    try:
        return await work.describe_current_state()
    except CallError:
        return ["The current state is unknown because the cluster is unreachable."]


async def _report_progress(job: Job, context: JobContext, slot: Ticket) -> None:
    """Periodically save the job's progress, and check whether it was canceled or its user has lost access."""
    saved_progress: tuple[int, int | None, str] | None = None
    saved_at = 0.0
    loop = asyncio.get_running_loop()
    while True:
        message = WAITING_FOR_CLUSTER if context.waiting_read_count else shorten(context.message)
        progress = (context.done, context.total, message)
        try:
            if progress != saved_progress or loop.time() - saved_at >= HEARTBEAT_INTERVAL_SECONDS:
                saved_progress = progress
                saved_at = loop.time()
                await save_progress(job.pk, *progress)
            if await should_stop(job.pk):
                _cancel(context, slot)
            # Check that the user may still run the job. Every call to the bridge checks that too, but a job makes no
            # calls while it is queued or is reading a file.
            await context.client.recheck_access()
        except CallError as error:
            context.access_error = error
            slot.abort_wait(error)
        except Exception:
            logger.exception("Could not save the progress of job %s", job.pk)
        await asyncio.sleep(PROGRESS_INTERVAL_SECONDS)


async def _close_audit_entry(entry: AuditEntry, job: Job, outcome: Outcome) -> None:
    result = {"done": Result.OK, "unknown": Result.UNKNOWN}.get(outcome.state, Result.FAILED)
    if outcome.error is not None:
        code = outcome.error.code
    elif outcome.state == "done":
        code = ""
    else:
        code = outcome.state
    await audit_log.close_entry(entry, result, build_audit_response(job, entry, outcome.message), code)
