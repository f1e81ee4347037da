"""Route calls from web processes to the bridge's command handlers.

A call is never retried. If it is unclear whether a call took effect, the call fails with the problem code 'unknown'.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Any

import msgspec

from zkbridge.common.abbreviation import abbreviate_json
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, ErrorInfo, Message, Request
from zkbridge.protocol.calls import COMMANDS, DEFAULT_TIMEOUT_SECONDS, Command
from zkbridge.protocol.frames import Call, Result
from zkbridge.protocol.status import explain_needs_mirror
from zkbridge.runtime.command_helpers import parse_params
from zkbridge.zookeeper.command_client import CURRENT_USER

# The bridge times out this much earlier than the web process, so that the bridge's response arrives in time.
TIMEOUT_MARGIN_SECONDS = 1.0

MAX_USERNAME_LENGTH = 150

# These results list paths only for display, as topics do. Other results must be exact, or have limits of their own.
_ABBREVIATED_COMMANDS = frozenset(
    command.name
    for command in (
        calls.APPLICATION_TABLE,
        calls.SEARCH_READ,
        calls.SESSIONS_LIST,
        calls.SESSION_PREVIEW,
        calls.USAGE_READ,
    )
)

logger = logging.getLogger(__name__)


class Dispatcher:
    """Validate calls against the definitions in `COMMANDS`, and run their handlers.

    Args:
        allow_changes: Whether commands that mutate the cluster are allowed. The web process checks this too.
        is_on_demand: Returns whether on-demand mode is active.
    """

    def __init__(self, *, allow_changes: bool, is_on_demand: Callable[[], bool] = lambda: False) -> None:
        self.allow_changes = allow_changes
        self.handlers: dict[str, Callable[[Any], Awaitable[Any]]] = {}
        self._is_on_demand = is_on_demand
        self._on_demand_handlers: dict[str, Callable[[Any], Awaitable[Any]]] = {}

    def register[ParamsT: Request, ResultT: Message](
        self, command: Command[ParamsT, ResultT], handler: Callable[[ParamsT], Awaitable[ResultT]]
    ) -> None:
        """Register a command's handler. The handler receives validated parameters and may raise `CommandError`."""
        if command.name in self.handlers:
            raise ValueError(f"The command {command.name} already has a handler.")
        self.handlers[command.name] = handler

    def register_on_demand[ParamsT: Request, ResultT: Message](
        self, command: Command[ParamsT, ResultT], handler: Callable[[ParamsT], Awaitable[ResultT]]
    ) -> None:
        """Register the handler that replaces the usual one in on-demand mode."""
        self._on_demand_handlers[command.name] = handler

    async def dispatch(self, call: Call) -> Result:
        """Run a call within its timeout. Failures are returned in the result instead of being raised."""
        command = COMMANDS.get(call.method)
        timeout_seconds = (command.timeout_seconds if command else DEFAULT_TIMEOUT_SECONDS) - TIMEOUT_MARGIN_SECONDS
        username = _sanitize(call.actor)
        CURRENT_USER.set(username)
        try:
            async with asyncio.timeout(timeout_seconds):
                value = msgspec.to_builtins(await self.execute(call.method, call.params, username))
            return Result(call.id, abbreviate_json(value) if call.method in _ABBREVIATED_COMMANDS else value)
        except CommandError as error:
            error_info = error.info
        except TimeoutError:
            error_info = ErrorInfo(
                "unknown",
                f"No response within {timeout_seconds:g} s: the action may or may not have happened.",
                "Check the current state before you try again.",
            )
        except Exception:
            logger.exception("%s failed", call.method)
            error_info = ErrorInfo(
                "unknown",
                "Internal error: the action may or may not have happened.",
                "See the Zooscope log for details.",
            )
        logger.info("%s by %s: %s", _sanitize(call.method), username, error_info.code)
        return Result(call.id, problem=error_info)

    async def execute(self, method: str, params: dict[str, Any], username: str = "") -> Any:
        """Validate a call, run its handler and return the result struct.

        Raises:
            CommandError: The command is unknown, unavailable or not allowed, its parameters are invalid, or it failed.
        """
        command = COMMANDS.get(method)
        if command is None:
            raise CommandError(
                "no-such-method", f"Unknown action {method[:80]!r}.", f"Available actions: {', '.join(self.handlers)}."
            )
        if command.mutates and not self.allow_changes:
            raise CommandError(
                "not-permitted",
                "This cluster is read-only because Zooscope was started without --allow-changes.",
                "An administrator can restart it with --allow-changes.",
            )
        if method not in self.handlers:
            raise CommandError("no-lab", "This action is available only in a lab.", "Start one with 'zooscope demo'.")
        if "actor" in command.params.__struct_fields__:
            params = {**params, "actor": username}
        handler = self.handlers[method]
        if self._is_on_demand():
            if feature := calls.NEEDS_MIRROR.get(command):
                error = explain_needs_mirror(feature)
                raise CommandError(error.code, error.message, error.hint)
            handler = self._on_demand_handlers.get(method, handler)
        return await handler(parse_params(params, command.params))


def _sanitize(text: str) -> str:
    """Make untrusted text safe to log."""
    return "".join(character for character in text[:MAX_USERNAME_LENGTH] if character.isprintable())
