"""Carries out actions: permission, audit row, call, result. /api/actions gives the result of an action later.

A call is made once and never repeated. It continues even if the person disconnects.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal
from uuid import UUID

from asgiref.sync import sync_to_async
from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import audit_log, permissions
from dashboard.accounts.audit_log import Result
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallFailed
from dashboard.models import AuditEntry
from zkbridge.protocol.base import Problem
from zkbridge.protocol.calls import PATIENCE

WAIT_FOR_FIRST = 14.0
"""Seconds that a repeated request waits for the first one."""

router = Router(tags=["audit"])

logger = logging.getLogger(__name__)

_under_way: set[asyncio.Task[HttpResponse]] = set()


class EmptyRequest(Schema):
    """An empty object, for actions without parameters."""

    model_config = ConfigDict(extra="forbid")


@dataclass
class Command:
    """What to do when the permission has been checked. This one is a single call of the bridge."""

    method: str
    target: str
    parameters: dict[str, Any]

    @property
    def recorded(self) -> dict[str, Any]:
        """The parameters for the audit row, without data and secrets."""
        return self.parameters

    async def do(self, hub: Any, who: str) -> dict[str, Any]:
        """Do it once, and return its value. Raise `CallFailed`."""
        value: dict[str, Any] = await hub.call(self.method, self.parameters, who)
        return value

    async def beside(self, hub: Any, problem: Problem, row: int) -> dict[str, Any]:
        """What an answer has besides ``problem``. It is read for each answer and kept nowhere."""
        return {}

    def lost(self, hub: Any, row: AuditEntry) -> None:
        """The result is unknown, and the row says so. Make sure that somebody finds it out."""


async def act(
    request: HttpRequest,
    method: str,
    target: str = "",
    *,
    status: int = 200,
    permission: str = "",
    about: str = "",
    **more: Any,
) -> HttpResponse:
    """Call ``method`` of the bridge on ``target``, with the parameters in ``more``, for the person who sent
    ``request``. ``about`` is for the audit row, if there is not a single ``target``. The permission has the name of the
    method, unless another is given. Answers with the result and ``status``, or with the problem."""
    await permissions.require(request.auth, permission or method)
    parameters = {"id": target, **more} if target else more
    return await carry_out(request, Command(method, about or target, parameters), status)


async def carry_out(request: HttpRequest, command: Command, status: int = 200) -> HttpResponse:
    """Record the command, do it once, and answer with the result and ``status``, or with the problem. The caller must
    have checked the permission of the person who sent ``request``."""
    try:
        row = await written_down(request, command.method, command.target, command.recorded)
    except audit_log.DuplicateRequestError as repeated:
        return await _first_answer(request, command, repeated.entry)
    # A task of its own: Django cancels a view when its client disconnects, and the row must be closed all the same.
    task = asyncio.create_task(_do(request, command, row, status))
    _under_way.add(task)
    task.add_done_callback(_under_way.discard)
    return await asyncio.shield(task)


async def written_down(request: HttpRequest, method: str, target: str, recorded: dict[str, Any]) -> AuditEntry:
    """Write the audit row before the action. Raise as `writing` does."""
    row = audit_row(request, method, target, recorded)
    with writing(row):
        await sync_to_async(audit_log.open_entry)(row)
    return row


def audit_row(
    request: HttpRequest, method: str, target: str, recorded: dict[str, Any], other_cluster: str = ""
) -> AuditEntry:
    """A new row, not written yet. The request's key is for the row of its own cluster."""
    return AuditEntry(
        user=request.auth.get_username(),
        client_ip=request.META.get("REMOTE_ADDR") or "",
        api_token=permissions.get_token_label(request.auth),
        action=method,
        cluster=other_cluster or clusters.get_cluster(request).name,
        target=target,
        parameters=json.dumps(recorded),
        request_id=None if other_cluster else _key(request),
    )


@contextlib.contextmanager
def writing(row: AuditEntry) -> Iterator[None]:
    """While ``row`` is written. Raise if the same request was sent with the same key, and
    `RequestError` if the key was used for something else, or if the row cannot be written."""
    try:
        yield
    except audit_log.DuplicateRequestError as repeated:
        if _asked(repeated.entry) != _asked(row):
            raise RequestError(
                errors.make_problem("bad-request", "This X-Request-Id was already used for another action.")
            ) from None
        raise
    except Exception:
        logger.exception("Could not write the audit log entry for %s; the action was not run", row.action)
        raise RequestError(
            errors.make_problem(
                "failed",
                "The action was not run because it could not be written to the audit log.",
                "The web process log has the details.",
            )
        ) from None


@contextlib.asynccontextmanager
async def sending(row: AuditEntry, words: Callable[[], str]) -> AsyncIterator[None]:
    """While a file is sent. Its audit row then says whether all of it was, and in ``words`` what is in it."""
    result, code = Result.FAILED, "interrupted"
    try:
        yield
        result, code = Result.OK, ""
    except (CallFailed, RequestError) as failed:
        code = failed.problem.code
        raise
    finally:
        await audit_log.close_entry(row, result, {"message": words()}, code)


def _asked(row: AuditEntry) -> tuple[object, ...]:
    return row.action, row.cluster, row.target, json.loads(row.parameters)


async def _do(request: HttpRequest, command: Command, row: AuditEntry, status: int) -> HttpResponse:
    result, answer, code = Result.UNKNOWN, {"problem": as_dict(_LOST)}, _LOST.code
    try:
        value = await command.do(hub(request), row.user)
        result, answer, code = Result.OK, {"result": "ok", **value}, ""
    except CallFailed as failed:
        code = failed.problem.code
        result = Result.UNKNOWN if code == "unknown" else Result.FAILED
        answer = {"problem": as_dict(failed.problem)}
    except Exception:
        logger.exception("Unexpected error in %s", row.action)
    finally:
        try:
            await audit_log.close_entry(row, result, {"status": status, **answer}, code)
            if result == Result.UNKNOWN:
                command.lost(hub(request).unasked, row)
        except Exception:
            logger.exception("Could not store the result of audit log entry %s: %s", row.pk, result)
    return await _answer(request, command, row, answer, status)


async def _first_answer(request: HttpRequest, command: Command, row: AuditEntry) -> HttpResponse:
    """What the first request with this key was answered, once it has been."""
    give_up = asyncio.get_running_loop().time() + max(WAIT_FOR_FIRST, PATIENCE.get(command.method, 0) + 4)
    while row.result == Result.PENDING:
        if asyncio.get_running_loop().time() > give_up:
            raise RequestError(_LOST)
        await asyncio.sleep(0.1)
        row = await audit_log.get_entry(row.pk)
    answer = json.loads(row.response)
    return await _answer(request, command, row, answer, answer.pop("status"))


async def _answer(
    request: HttpRequest, command: Command, row: AuditEntry, answer: dict[str, Any], status: int
) -> HttpResponse:
    if "problem" not in answer:
        return JsonResponse(answer, status=status)
    problem = Problem(**answer["problem"])
    try:
        more = await command.beside(hub(request), problem, row.pk)
    except (CallFailed, RequestError):
        more = {}
    return errors.json_response(problem, **more)


def hub(request: HttpRequest) -> PersonsHub:
    """The hub of the request's cluster, for the person who sent it. Raise `CallFailed` if there is none."""
    found = getattr(request, "scope", {}).get("hub")
    if found is None:
        raise CallFailed(
            errors.make_problem(
                "bridge-unavailable", "The bridge for this cluster is unavailable. Nothing was changed."
            )
        )
    return PersonsHub(found, request.auth)


class PersonsHub:
    """The hub, for the person who sent a request. It checks the permission again before each call.

    Everything that is done or read for a person goes through this, even long after the request.
    """

    def __init__(self, hub: Any, user: permissions.User, *, asks: bool = True) -> None:
        self._hub, self._user, self._asks = hub, user, asks

    async def call(self, method: str, params: dict[str, Any], by: str) -> dict[str, Any]:
        before = self._still if self._asks else None
        found: dict[str, Any] = await self._hub.call(method, params, by, before_send=before)
        return found

    async def shown(self, topics: Sequence[str], patience: float) -> dict[str, Any]:
        """Values of these topics, as pages get them. Topics that do not come in ``patience`` seconds are left out."""
        await self._still()
        found: dict[str, Any] = await self._hub.fetch_topics(topics, patience)
        return found

    async def exports(self, path: str) -> bool:
        """Whether the person may export ``path``, with the digests in its ACLs."""
        return await permissions.allows(self._user, "subtree.export", path)

    @property
    def unasked(self) -> PersonsHub:
        """For work that must be finished even if the person has lost the permission: finding out the result of a
        change, and closing what was open for a moment."""
        return PersonsHub(self._hub, self._user, asks=False)

    async def _still(self) -> None:
        try:
            await permissions.recheck(self._user)
        except RequestError as refused:
            raise CallFailed(refused.problem) from None


def _key(request: HttpRequest) -> UUID | None:
    text = request.headers.get("X-Request-Id")
    if text is None:
        return None
    try:
        return UUID(text)
    except ValueError:
        raise RequestError(errors.make_problem("bad-request", "X-Request-Id is not a UUID.")) from None


async def ask(request: HttpRequest, method: str, parameters: dict[str, Any]) -> dict[str, Any]:
    """The bridge's answer to a question that changes nothing. Raise `RequestError`."""
    try:
        return await hub(request).call(method, parameters, request.auth.get_username())
    except CallFailed as failed:
        raise RequestError(_NO_ANSWER if failed.problem.code == "unknown" else failed.problem) from None


def as_dict(problem: Problem) -> dict[str, str]:
    return {"code": problem.code, "message": problem.message, "hint": problem.hint}


_LOST = errors.make_problem(
    "unknown",
    "The result was lost: the action may or may not have happened.",
    "Check the current state before you try again.",
)
_NO_ANSWER = errors.make_problem(
    "bridge-unavailable", "The bridge for this cluster did not respond.", "Try again shortly."
)


class ActionStatus(Schema):
    result: Literal["pending", "ok", "failed", "unknown"]
    verdict: Literal["", "applied", "not-applied", "undetermined"]
    """What an unknown result turned out to be; '' until that is known."""
    verdict_message: str
    """The explanation of the verdict."""


@router.get("/{int:audit_id}", response=ActionStatus, summary="Get the outcome of one of your actions")
async def read(request: HttpRequest, audit_id: int) -> ActionStatus:
    found = await audit_log.get_user_entry(request.auth.get_username(), audit_id)
    if found is None:
        raise RequestError(errors.make_problem("no-such-action"))
    return ActionStatus(result=found.result, verdict=found.verdict, verdict_message=found.verdict_message)


PAUSES = (0.5, 1.0, 2.0, 4.0, 8.0)
"""Seconds between two questions. The last pause is repeated."""

LONGEST = 280.0
"""Seconds after which nobody asks any more. A page waits longer for the verdict."""


_verdicts_under_way: set[asyncio.Task[None]] = set()


def find_verdict(hub: Any, row: AuditEntry, question: dict[str, Any], method: str = "znode.verdict") -> None:
    """Find out in the background what became of a change whose result was lost, and write it into its row, once.

    ``question``: the parameters of ``method``, which is asked until there is an answer. Only questions are repeated,
    never a change. When this process ends before the ensemble has answered, the row stays
    'unknown', without a verdict.
    """
    task = asyncio.create_task(_find_verdict(hub, row, question, method))
    _verdicts_under_way.add(task)
    task.add_done_callback(_verdicts_under_way.discard)


async def _find_verdict(hub: Any, row: AuditEntry, question: dict[str, Any], method: str = "znode.verdict") -> None:
    """Ask until there is an answer, or too much time has passed; write the verdict."""
    give_up = asyncio.get_running_loop().time() + LONGEST
    verdict = {"verdict": "undetermined", "words": f"The ensemble did not respond for {LONGEST / 60:.0f} minutes."}
    turn = 0
    while asyncio.get_running_loop().time() < give_up:
        await asyncio.sleep(PAUSES[min(turn, len(PAUSES) - 1)])
        turn += 1
        try:
            verdict = await hub.call(method, question, row.user)
            break
        except CallFailed as failed:
            logger.info("The outcome of audit log entry %s is still unknown: %s", row.pk, failed.problem.code)
            if failed.problem.code in ("bad-request", "no-such-method"):
                verdict = {"verdict": "undetermined", "words": failed.problem.message}
                break
    try:
        await audit_log.record_verdict(row, verdict["verdict"], verdict["words"])
    except Exception:
        logger.exception("Could not store the verdict of audit log entry %s: %s", row.pk, verdict["verdict"])
