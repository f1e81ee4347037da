"""Helpers for command handlers: parse parameters, validate paths, and record requests."""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Any

import msgspec

from zkbridge.lab.records import ProcessRecord
from zkbridge.protocol.base import CommandError, Path
from zkbridge.protocol.calls import ParamsT
from zkbridge.protocol.topics import InvalidTopicError, check_new_path, check_path

logger = logging.getLogger(__name__)


def parse_params(params: dict[str, Any], params_type: type[ParamsT]) -> ParamsT:
    """Convert a call's parameters to ``params_type``. Raise `CommandError` if any is invalid or unknown."""
    try:
        return msgspec.convert(params, params_type)
    except (msgspec.ValidationError, ValueError) as error:
        raise CommandError("bad-request", f"The parameters are not valid: {error}.") from None


def validate_path(path: Path, *, sequential: bool = False, new: bool = False) -> None:
    """Raise `CommandError` if ``path`` is invalid.

    Args:
        path: The path to validate.
        sequential: The server will append a sequence number, so the path may end with '/'.
        new: Apply the stricter rules for a znode that is about to be created.
    """
    check = check_new_path if new else check_path
    sequence_suffix = "0" * 10 if sequential else ""
    try:
        check(path + sequence_suffix)
    except InvalidTopicError as error:
        raise CommandError("bad-path", error.problem.message, error.problem.hint or "Paths look like /a/b.") from None


def record_request(write_record: Callable[[ProcessRecord], None], record: ProcessRecord) -> None:
    """Record a user's request in the process log before the request is carried out.

    If the record cannot be written, raise `CommandError`, which aborts the request.
    """
    try:
        write_record(record)
    except OSError as error:
        raise CommandError(
            "failed", f"This action cannot be recorded, so nothing was done: {error.strerror}."
        ) from error
    logger.info("%s %s by %s", record.action, record.process_id, record.actor)
