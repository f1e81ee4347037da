"""Find the hubs that a request can use, and call a bridge on behalf of a user."""

from collections.abc import Awaitable, Callable, Sequence
from posixpath import commonpath
from typing import Any

import msgspec
from asgiref.sync import sync_to_async
from django.http import HttpRequest

from dashboard.accounts import access_context, permissions, refusals
from dashboard.accounts.viewers import has_current_invite
from dashboard.audit import audit_log
from dashboard.core.clusters import bindings, get_cluster, is_named_in_url
from dashboard.core.errors import DATABASE_ERRORS, RequestError, explain_exception, make_error
from dashboard.live import masking
from dashboard.live.bridge_connection import CallError
from dashboard.live.hub import Hub
from zkbridge.common.clusters import Cluster
from zkbridge.protocol.base import Message, Request
from zkbridge.protocol.calls import HISTORY_RESTRICTED, Command
from zkbridge.protocol.frames import Binding
from zkbridge.protocol.history import PastValues
from zkbridge.protocol.patch import Json
from zkbridge.protocol.prefixes import EVERYWHERE, Readable, is_covered
from zkbridge.protocol.topics import InvalidTopicError, add_limit, parse_topic, remove_limit

BINDING_TIMEOUT_SECONDS = 10.0

MAX_AUDITED_PATHS = 20


def get_hubs(request: HttpRequest) -> Sequence[tuple[Cluster, Hub]]:
    """Return every cluster with its hub. For a request under ``/c/NAME``, return only the cluster NAME."""
    scope = getattr(request, "scope", {})
    own_hub: Any = [(get_cluster(request), scope.get("hub"))]
    return tuple(own_hub if is_named_in_url(request) else scope.get("hubs", own_hub))


def get_other_hubs(request: HttpRequest) -> Sequence[tuple[Cluster, Hub]]:
    """Return each cluster with its hub, omitting the cluster that the request is for."""
    own_name = get_cluster(request).name
    hubs = getattr(request, "scope", {}).get("hubs", ())
    return [(cluster, hub) for cluster, hub in hubs if cluster.name != own_name]


def find_hub(request: HttpRequest, cluster: Cluster | None = None) -> Hub | None:
    """Return the hub of ``cluster``, which defaults to the request's cluster, or None if it has no hub."""
    if cluster is None or cluster.name == get_cluster(request).name:
        hub: Hub | None = getattr(request, "scope", {}).get("hub")
        return hub
    return next((hub for other, hub in get_other_hubs(request) if other.name == cluster.name), None)


async def wait_for_binding(request: HttpRequest, cluster: Cluster | None = None) -> Binding | None:
    """Return what the bridge of ``cluster`` last reported, or None if none has connected. See `find_hub`."""
    name = (cluster or get_cluster(request)).name
    if name not in bindings and isinstance(hub := find_hub(request, cluster), Hub):
        await hub.wait_for_bridge_state(BINDING_TIMEOUT_SECONDS)
    return bindings.get(name)


class AuthorizedHub:
    """Wrap a hub so that the user's permissions are rechecked before each call.

    Every bridge call on behalf of a user goes through this class, even one that is made long after the request. It
    is also the one place that keeps values, and the secrets in names, from users who may not read them.
    """

    def __init__(
        self,
        hub: Hub,
        user: access_context.AnyUser,
        client_ip: str = "",
        *,
        recheck: bool = True,
        internal_paths: tuple[str, ...] = (),
    ) -> None:
        self._hub = hub
        self._user = user
        self._client_ip = client_ip
        self._should_recheck = recheck
        self._internal_paths = internal_paths

    async def call[ParamsT: Request, ResultT: Message](
        self,
        command: Command[ParamsT, ResultT],
        params: ParamsT,
        *,
        before_send: Callable[[], Awaitable[None]] | None = None,
        allows_partial: bool = False,
    ) -> ResultT:
        """Run a command. Raise `CallError` if it fails. ``before_send`` is awaited after the permission check.

        If the history has withheld values that this user may read, they are read again, and that is audited. For
        ``allows_partial``, see `zkbridge.protocol.value_rules.ValueRule.withhold`.
        """
        result = await self._call(command, params, allows_partial, before_send)
        if _list_restricted(result) and await permissions.allows(self._user, HISTORY_RESTRICTED):
            result = await self._call(command, msgspec.structs.replace(params, include_restricted=True), allows_partial)
            if paths := _list_restricted(result):
                await self._audit_restricted(command.name, paths)
        return result

    async def _audit_restricted(self, command: str, paths: Sequence[str]) -> None:
        user = self._user
        actor = audit_log.Actor(user.get_username(), self._client_ip, access_context.get_token_label(user))
        parameters = {"command": command, "znodes": len(paths), "paths": paths[:MAX_AUDITED_PATHS]}
        try:
            await sync_to_async(audit_log.record)(
                actor, HISTORY_RESTRICTED, commonpath(paths), parameters, access_context.get_cluster(user).name
            )
        except DATABASE_ERRORS as error:
            message = "These values are not shown, because the access could not be written to the audit log."
            raise CallError(make_error("database-unavailable", message, explain_exception(error).message)) from error

    async def _call[ParamsT: Request, ResultT: Message](
        self,
        command: Command[ParamsT, ResultT],
        params: ParamsT,
        allows_partial: bool,
        before_send: Callable[[], Awaitable[None]] | None = None,
    ) -> ResultT:
        rule = command.values
        try:
            if self._needs_masks(readable := await self._get_readable_paths()):
                params = masking.check_request(params, readable)
            if rule.limit_request is not None:
                params = rule.limit_request(params, readable)
            is_waived = allows_partial and rule.withhold is not None
            required_paths = () if rule.list_required_paths is None or is_waived else rule.list_required_paths(params)
        except InvalidTopicError as error:
            raise CallError(make_error("bad-request", error.info.message, error.info.hint)) from None

        async def check() -> None:
            if self._should_recheck:
                await self.recheck()
            await self._require_readable(required_paths)
            if before_send is not None:
                await before_send()

        try:
            result = await self._hub.call(command, params, self._user.get_username(), before_send=check)
        except CallError as error:
            if self._needs_masks(readable):
                error.info = masking.mask_error(error.info, readable)
            raise
        readable = await self._get_readable_paths()
        if readable == EVERYWHERE:
            return result
        # The grant may have been revoked during the call. A job would take the withheld values for null ones.
        await self._require_readable(() if command.mutates else required_paths)
        if isinstance(result, PastValues):
            restricted = [path for path in result.restricted if is_covered(readable, path)]
            result = msgspec.structs.replace(result, restricted=restricted)
        if rule.withhold is not None:
            result = rule.withhold(result, readable)
        return await masking.mask_result(result, params, readable) if self._needs_masks(readable) else result

    def _needs_masks(self, readable: Readable) -> bool:
        """Return False for `unchecked`, which must find the znodes that it cleans up, whatever their names."""
        return readable != EVERYWHERE and self._should_recheck

    def reading_internally(self, path: str) -> AuthorizedHub:
        """Return a hub that can also read the values under ``path``. The caller must not pass them on to the user."""
        return AuthorizedHub(self._hub, self._user, self._client_ip, internal_paths=(path,))

    async def _get_readable_paths(self) -> tuple[str, ...]:
        return (*await permissions.get_readable_paths(self._user), *self._internal_paths)

    async def _require_readable(self, paths: Sequence[str]) -> None:
        readable = await self._get_readable_paths()
        if not all(is_covered(readable, path) for path in paths):
            raise CallError(refusals.unreadable_error(readable, "the values at this path"))

    async def get_snapshots(self, topics: Sequence[str], timeout_seconds: float) -> dict[str, Json]:
        """Return the current values of ``topics``, omitting those that do not arrive in time.

        Raises:
            CallError: The user has lost their access.
        """
        await self.recheck()
        readable = await self._get_readable_paths()
        for key in topics:
            if error := masking.check_topic(parse_topic(key), readable):
                raise CallError(error)
        snapshots = await self._hub.fetch_topics([add_limit(key, readable) for key in topics], timeout_seconds)
        if not has_current_invite(self._user):  # The bridge may have connected only now.
            raise CallError(make_error("not-authenticated"))
        return masking.mask_topics({remove_limit(key): value for key, value in snapshots.items()}, readable)

    async def can_export(self, path: str) -> bool:
        """Return whether the user can export ``path``, and therefore read the password digests in its ACLs."""
        return await permissions.allows(self._user, "subtree.export", path)

    @property
    def unchecked(self) -> AuthorizedHub:
        """A hub for removing temporary ACL entries, which must finish even if the user has lost the permission."""
        return AuthorizedHub(self._hub, self._user, self._client_ip, recheck=False)

    async def recheck(self) -> None:
        """Raise `CallError` if the user has lost their access, or a permission that the request relies on."""
        try:
            await permissions.recheck(self._user)
        except RequestError as error:
            raise CallError(error.info) from None


def _list_restricted(result: object) -> list[str]:
    return result.restricted if isinstance(result, PastValues) else []
