"""Remote procedure calls from the bridge to the lab's supervisor and classroom processes.

Each call uses its own connection.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Any

import msgspec

from zkbridge import ipc
from zkbridge.protocol.base import CommandError, ErrorInfo

logger = logging.getLogger(__name__)


class Request(msgspec.Struct, frozen=True):
    """A call. The handler of ``method`` validates ``params``."""

    method: str
    params: dict[str, Any] = {}


class Response(msgspec.Struct, frozen=True):
    """The result of a call, or the reason why it failed."""

    result: dict[str, Any] = {}
    problem: ErrorInfo | None = None


request_decoder = msgspec.msgpack.Decoder(Request)
response_decoder = msgspec.msgpack.Decoder(Response)


async def respond(
    writer: asyncio.StreamWriter,
    request: Request,
    execute: Callable[[str, dict[str, Any]], Awaitable[object]],
    process_name: str,
) -> None:
    """Run ``execute(method, params)``, and send its result or error. ``process_name`` appears in error messages."""
    try:
        response = Response(msgspec.to_builtins(await execute(request.method, request.params)))
    except CommandError as error:
        response = Response(problem=error.problem)
    except ValueError as error:
        response = Response(problem=ErrorInfo("bad-request", f"Invalid {process_name} request: {error}."))
    except Exception as error:
        logger.exception("The command %s failed", request.method)
        response = Response(problem=ErrorInfo("failed", f"The lab's {process_name} failed: {error}."))
    await ipc.send(writer, response)
