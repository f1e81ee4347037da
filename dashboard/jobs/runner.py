"""Runs jobs in this process, each in its own task, and keeps its row in the database up to date."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Protocol
from uuid import uuid4

from dashboard.accounts import audit_log
from dashboard.accounts.audit_log import Result
from dashboard.core.sharing import CapacityError, FairQueue, Ticket
from dashboard.jobs.context import Asking, Cancelled, JobContext, Lost, Outcome, Stopped
from dashboard.jobs.store import ended, to_stop, touched
from dashboard.live.bridge_connection import CallFailed
from dashboard.models import AuditEntry, Job
from zkbridge.protocol.base import Problem

PACE = 0.25
"""Seconds between two updates of a job's row."""

ALIVE = 3.0
"""Seconds after which the row is updated even if nothing has changed."""

WORKER = uuid4().hex
"""The id of this process."""

turns = FairQueue(10, 80)
"""Jobs of this process that can run at a time, and that can wait."""

CROWDED = Problem("too-many", "The job queue is full. Nothing was changed.", "Try again when a job has finished.")

logger = logging.getLogger(__name__)

_under_way: set[asyncio.Task[None]] = set()


class JobWork(Protocol):
    """The work of a job. `told` says what has been done so far, also after `run` was interrupted."""

    async def run(self) -> Outcome: ...
    def told(self) -> str: ...
    async def look(self) -> str: ...
    def close(self) -> None: ...


def begin(job: Job, asking: Asking, make: Callable[[JobContext], JobWork], turn: Ticket) -> None:
    """Run a job whose row exists, when it is its turn. It continues if the person disconnects."""
    task = asyncio.create_task(_carry_out(job, JobContext(asking), make, turn))
    _under_way.add(task)
    task.add_done_callback(_under_way.discard)


async def _carry_out(job: Job, context: JobContext, make: Callable[[JobContext], JobWork], turn: Ticket) -> None:
    task = make(context)
    pacing = asyncio.create_task(_pace(job, context, turn))
    try:
        outcome = await _outcome(job, task, context, turn)
    finally:
        pacing.cancel()
        task.close()
    try:
        for row in job.audit_entries:  # first, so that whoever sees the end of the job finds its rows closed
            await _close(row, job, outcome)
        await ended(job.pk, outcome, context.done, context.total)
    except Exception:
        logger.exception("Could not save the result of job %s (%s): %s", job.pk, outcome.state, outcome.words)


async def _outcome(job: Job, task: JobWork, context: JobContext, turn: Ticket) -> Outcome:
    try:
        context.words = "" if turn.admitted.done() else "Queued"
        async with turn:
            context.words = ""
            return await task.run()
    except CapacityError:
        if context.cancelling:
            return Outcome("cancelled", "Canceled before it started. Nothing was changed.")
        return Outcome("failed", "Nothing was changed.", CROWDED)
    except Cancelled:
        return Outcome("cancelled", f"{task.told()} before the job was canceled.")
    except (Stopped, CallFailed) as stopped:
        return Outcome("failed", f"{task.told()}.", stopped.problem)
    except Lost as lost:
        words = f"{task.told()}. The outcome for {lost.size:,} more is unknown. {await _looked(task)}"
        hint = "Check the current state before you retry."
        return Outcome("unknown", words, Problem("unknown", "The response to a batch was lost.", hint))
    except Exception:
        logger.exception("Job %s (%s) failed unexpectedly", job.pk, job.kind)
        hint = "See the web process log for details."
        return Outcome("unknown", f"{task.told()}.", Problem("unknown", "The job failed with an internal error.", hint))


async def _looked(task: JobWork) -> str:
    try:
        return await task.look()
    except CallFailed:
        return "The current state is unknown because the cluster is unreachable."


async def _pace(job: Job, context: JobContext, turn: Ticket) -> None:
    """Write how far the job is, hear whether it is to stop."""
    shown: tuple[int, int | None, str] | None = None
    at = 0.0
    loop = asyncio.get_running_loop()
    while True:
        now = (context.done, context.total, context.words)
        try:
            if now != shown or loop.time() - at >= ALIVE:
                shown, at = now, loop.time()
                await touched(job.pk, *now)
            if await to_stop(job.pk):
                context.cancelling = True
                turn.evict()
        except Exception:
            logger.exception("Could not save the progress of job %s", job.pk)
        await asyncio.sleep(PACE)


async def _close(row: AuditEntry, job: Job, outcome: Outcome) -> None:
    result = {"done": Result.OK, "unknown": Result.UNKNOWN}.get(outcome.state, Result.FAILED)
    code = outcome.problem.code if outcome.problem is not None else outcome.state if outcome.state != "done" else ""
    await audit_log.close_entry(row, result, {"job": str(job.pk), "message": outcome.words}, code)
