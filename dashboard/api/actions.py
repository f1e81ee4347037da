"""Run audited actions: check the permission, open an audit log entry, call the bridge, record the result.

A bridge call is never retried, and it runs to completion even if the HTTP client disconnects.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar
from uuid import UUID

import msgspec
from asgiref.sync import sync_to_async
from django.http import HttpResponse, JsonResponse
from ninja import Schema
from pydantic import ConfigDict

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.audit import audit_log
from dashboard.audit.audit_log import Result
from dashboard.audit.models import AuditEntry
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.core.json_encoder import PortableJsonEncoder
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.base import ErrorInfo, Message
from zkbridge.protocol.calls import COMMANDS, get_timeout_seconds

# A duplicate request waits for the original to finish. It gives up after the command's timeout plus this margin.
DUPLICATE_WAIT_MARGIN_SECONDS = 4.0

SNAPSHOT_TIMEOUT_SECONDS = 5.0

TopicValue = TypeVar("TopicValue", bound=Message)


logger = logging.getLogger(__name__)

_command_tasks: set[asyncio.Task[HttpResponse]] = set()


class EmptyRequest(Schema):
    """An empty object, for actions without parameters."""

    model_config = ConfigDict(extra="forbid")


@dataclass
class Command:
    """An audited action that consists of one bridge call. Subclasses override the hooks below."""

    method: str
    target: str
    parameters: dict[str, Any]

    @property
    def audit_parameters(self) -> dict[str, Any]:
        """The parameters to record in the audit log, without znode data or secrets."""
        return self.parameters

    async def execute(self, hub: Any, username: str) -> dict[str, Any]:
        """Run the command once and return its result, or raise `CallError`."""
        value: dict[str, Any] = await hub.call(self.method, self.parameters, username)
        return value

    async def get_error_details(self, hub: Any, problem: ErrorInfo) -> dict[str, Any]:
        """Return extra fields for an error response. They are computed for each response and are not stored."""
        return {}


async def run_action(
    request: ApiRequest,
    method: str,
    target: str = "",
    *,
    status: int = 200,
    audit_target: str = "",
    **extra: Any,
) -> HttpResponse:
    """Check that the user has the required permission, call ``method`` on the bridge, and respond with the result.

    Args:
        target: The ID of the node or server to act on, if any.
        status: The HTTP status on success.
        audit_target: What the audit log records as the target. Defaults to ``target``.
        extra: Further parameters of the call.
    """
    await permissions.require(request.auth, COMMANDS[method].permission)
    parameters = {"id": target, **extra} if target else extra
    return await execute_command(request, Command(method, audit_target or target, parameters), status)


async def execute_command(request: ApiRequest, command: Command, status: int = 200) -> HttpResponse:
    """Audit and run a command, and respond with its result. The caller must have checked the permission."""
    try:
        entry = await open_audit_entry(request, command.method, command.target, command.audit_parameters)
    except audit_log.DuplicateRequestError as duplicate:
        return await _replay_response(request, command, duplicate.entry)
    # Django cancels a view when its client disconnects, so use a separate task to always record the result.
    task = asyncio.create_task(_execute_and_record(request, command, entry, status))
    _command_tasks.add(task)
    task.add_done_callback(_command_tasks.discard)
    return await asyncio.shield(task)


async def open_audit_entry(
    request: ApiRequest, method: str, target: str, audit_parameters: dict[str, Any]
) -> AuditEntry:
    """Write a pending audit log entry. See `handle_audit_errors` for the exceptions."""
    entry = build_audit_entry(request, method, target, audit_parameters)
    with handle_audit_errors(entry):
        await sync_to_async(audit_log.open_entry)(entry)
    return entry


def build_audit_entry(
    request: ApiRequest, method: str, target: str, audit_parameters: dict[str, Any], other_cluster: str = ""
) -> AuditEntry:
    """Build an unsaved audit log entry.

    An action that involves a second cluster also gets an entry for ``other_cluster``. That entry has no request ID.
    """
    return AuditEntry(
        user=request.auth.get_username(),
        client_ip=request.META.get("REMOTE_ADDR") or "",
        api_token=permissions.get_token_label(request.auth),
        action=method,
        cluster=other_cluster or clusters.get_cluster(request).name,
        target=target,
        parameters=audit_parameters,
        request_id=None if other_cluster else _get_request_id(request),
    )


@contextlib.contextmanager
def handle_audit_errors(entry: AuditEntry) -> Iterator[None]:
    """Convert the errors that occur while ``entry`` is being saved into the exceptions below.

    Raises:
        DuplicateRequestError: The same request was already sent with this request ID.
        RequestError: The request ID was used for a different request, or the entry could not be written.
    """
    try:
        yield
    except audit_log.DuplicateRequestError as duplicate:
        if _request_fingerprint(duplicate.entry) != _request_fingerprint(entry):
            raise RequestError(
                errors.make_problem("bad-request", "This X-Request-Id was already used for another action.")
            ) from None
        raise
    except RequestError:
        raise
    except Exception:
        logger.exception("Could not write the audit log entry for %s; the action was not run", entry.action)
        raise RequestError(
            errors.make_problem(
                "failed",
                "The action was not run because it could not be written to the audit log.",
                "The web process log has the details.",
            )
        ) from None


@contextlib.asynccontextmanager
async def audit_download(entry: AuditEntry, get_message: Callable[[], str]) -> AsyncIterator[None]:
    """When a download ends, record in ``entry`` whether the download completed, and the text from ``get_message``."""
    result = Result.FAILED  # These defaults are recorded if the download is interrupted.
    code = "interrupted"
    try:
        yield
        result = Result.OK
        code = ""
    except (CallError, RequestError) as error:
        code = error.problem.code
        raise
    finally:
        await audit_log.close_entry(entry, result, {"message": get_message()}, code)


def _request_fingerprint(entry: AuditEntry) -> tuple[object, ...]:
    """Return the fields that identify a request, in the form in which the database stores them."""
    return entry.action, entry.cluster, entry.target, json.loads(json.dumps(entry.parameters, cls=PortableJsonEncoder))


async def _execute_and_record(request: ApiRequest, command: Command, entry: AuditEntry, status: int) -> HttpResponse:
    result = Result.UNKNOWN  # These defaults are recorded after an unexpected error or a cancellation.
    payload: dict[str, Any] = {"problem": serialize_problem(_RESULT_LOST)}
    code = _RESULT_LOST.code
    try:
        value = await command.execute(get_hub(request), entry.user)
        result = Result.OK
        payload = {"result": "ok", **value}
        code = ""
    except CallError as error:
        code = error.problem.code
        result = Result.UNKNOWN if code == "unknown" else Result.FAILED
        payload = {"problem": serialize_problem(error.problem)}
    except Exception:
        logger.exception("Unexpected error in %s", entry.action)
    finally:
        try:
            await audit_log.close_entry(entry, result, {"status": status, **payload}, code)
        except Exception:
            logger.exception("Could not store the result of audit log entry %s: %s", entry.pk, result)
    return await _build_response(request, command, payload, status)


async def _replay_response(request: ApiRequest, command: Command, entry: AuditEntry) -> HttpResponse:
    """Wait for the original request with this request ID to finish, and repeat its response."""
    deadline = asyncio.get_running_loop().time() + get_timeout_seconds(command.method) + DUPLICATE_WAIT_MARGIN_SECONDS
    while entry.result == Result.PENDING:
        if asyncio.get_running_loop().time() > deadline:
            raise RequestError(_RESULT_LOST)
        await asyncio.sleep(0.1)
        entry = await audit_log.get_entry(entry.pk)
    payload = dict(entry.response or {})
    return await _build_response(request, command, payload, payload.pop("status"))


async def _build_response(request: ApiRequest, command: Command, payload: dict[str, Any], status: int) -> HttpResponse:
    if "problem" not in payload:
        return JsonResponse(payload, status=status)
    problem = ErrorInfo(**payload["problem"])
    try:
        extra = await command.get_error_details(get_hub(request), problem)
    except (CallError, RequestError):
        extra = {}
    return errors.json_response(problem, **extra)


def get_hub(request: ApiRequest) -> AuthorizedHub:
    """Return the hub of the request's cluster, wrapped to recheck the user's permissions.

    Raises:
        CallError: The cluster has no hub.
    """
    hub = getattr(request, "scope", {}).get("hub")
    if hub is None:
        raise CallError(
            errors.make_problem(
                "bridge-unavailable", "The bridge for this cluster is unavailable. Nothing was changed."
            )
        )
    return AuthorizedHub(hub, request.auth)


class AuthorizedHub:
    """Wrap a hub so that the user's permissions are rechecked before each call.

    Every bridge call on behalf of a user goes through this class, even one that is made long after the request.
    """

    def __init__(self, hub: Any, user: permissions.AnyUser, *, recheck: bool = True) -> None:
        self._hub = hub
        self._user = user
        self._should_recheck = recheck

    async def call(self, method: str, params: dict[str, Any], username: str) -> dict[str, Any]:
        before_send = self._recheck if self._should_recheck else None
        result: dict[str, Any] = await self._hub.call(method, params, username, before_send=before_send)
        return result

    async def get_snapshots(self, topics: Sequence[str], timeout_seconds: float) -> dict[str, Any]:
        """Return the current values of ``topics``, omitting those that do not arrive in time."""
        await self._recheck()
        snapshots: dict[str, Any] = await self._hub.fetch_topics(topics, timeout_seconds)
        return snapshots

    async def can_export(self, path: str) -> bool:
        """Return whether the user can export ``path``, and therefore read the password digests in its ACLs."""
        return await permissions.allows(self._user, "subtree.export", path)

    @property
    def unchecked(self) -> AuthorizedHub:
        """A hub for removing temporary ACL entries, which must finish even if the user has lost the permission."""
        return AuthorizedHub(self._hub, self._user, recheck=False)

    async def _recheck(self) -> None:
        try:
            await permissions.recheck(self._user)
        except RequestError as error:
            raise CallError(error.problem) from None


def _get_request_id(request: ApiRequest) -> UUID | None:
    text = request.headers.get("X-Request-Id")
    if text is None:
        return None
    try:
        return UUID(text)
    except ValueError:
        raise RequestError(errors.make_problem("bad-request", "X-Request-Id is not a UUID.")) from None


async def query_bridge(request: ApiRequest, method: str, parameters: dict[str, Any]) -> dict[str, Any]:
    """Make a read-only, unaudited call to the bridge. Raise `RequestError` if it fails."""
    try:
        return await get_hub(request).call(method, parameters, request.auth.get_username())
    except CallError as error:
        raise RequestError(_BRIDGE_UNRESPONSIVE if error.problem.code == "unknown" else error.problem) from None


async def read_topic(request: ApiRequest, topic: str, value_type: type[TopicValue]) -> TopicValue:
    """Return the current value of a topic, or raise `RequestError`. The caller must check `TOPIC_PERMISSIONS`."""
    try:
        snapshots = await get_hub(request).get_snapshots([topic], SNAPSHOT_TIMEOUT_SECONDS)
    except CallError as error:
        raise RequestError(error.problem) from None
    if topic not in snapshots:
        raise RequestError(_BRIDGE_UNRESPONSIVE)
    return msgspec.convert(snapshots[topic], value_type)


def serialize_problem(problem: ErrorInfo) -> dict[str, str]:
    return {"code": problem.code, "message": problem.message, "hint": problem.hint}


_RESULT_LOST = errors.make_problem(
    "unknown",
    "The result was lost: the action may or may not have happened.",
    "Check the current state before you try again.",
)
_BRIDGE_UNRESPONSIVE = errors.make_problem(
    "bridge-unavailable", "The bridge for this cluster did not respond.", "Try again shortly."
)
