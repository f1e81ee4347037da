"""Reword the errors of the API for the command line. The API knows no commands, and never repeats a request's path."""

import re
from collections.abc import Mapping

import click

# The codes of the problems that concern the znode or the subtree in a request.
_PATH_CODES = (
    *("no-znode", "exists", "not-empty", "wrong-version", "ephemeral-parent", "many-children", "too-large"),
    *("acl-denied", "protected", "not-permitted", "no-such-application"),
)

# What replaces a hint that names one of these endpoints or parameters.
_HINTS = {
    "/api/docs": "See '{command} --help'.",
    "/api/decoders": "See 'zooscope docs decoders'.",
    "/api/jobs": "Check 'zooscope jobs list', and then try again.",
    "/api/find": "Use 'zooscope find /PATH', which walks a subtree page by page.",
    "/api/applications": "'zooscope status' lists the applications.",
    "older_than_seconds": "Add --name, --older-than or --keep-newest.",
}

# The parameters that messages name, with their counterparts on the command line.
_PARAMETERS = {
    "include_changed requires undo_job or session.": "--include-changed needs --session, or 'zooscope jobs undo'.",
    "set destroy_unreadable": "add --destroy-unreadable",
    "choose to destroy it (destroy_unrecorded)": "add --destroy-unrecorded",
    "set allow_stale": "add --allow-stale",
}

_INVALID_PARAMETER = re.compile(r"The request is not valid: (?P<reason>.*) - at `\$\.(?P<name>\w+).*`\.")


def name_path(code: str, message: str, request: Mapping[str, object]) -> str:
    """Begin the message with the paths of the request, unless it names a path or is about something else."""
    paths = [str(request[name]) for name in ("path", "left", "right", "to") if str(request.get(name)).startswith("/")]
    if code not in _PATH_CODES or not paths or re.search(r"(?<![^\s'`(])/", message):
        return message
    return f"{' and '.join(paths)}: {message}"


def name_commands(message: str, hint: str) -> tuple[str, str]:
    """Return the message and the hint with commands and options in place of endpoints and parameters."""
    context = click.get_current_context(silent=True)
    if context is None:
        return message, hint
    if invalid := _INVALID_PARAMETER.fullmatch(message):
        flag = f"--{invalid['name'].replace('_', '-')}"
        for option in context.command.params:
            if isinstance(option, click.Option) and (flag in option.opts or option.name == invalid["name"]):
                reason = "" if "matching regex" in invalid["reason"] else f" {invalid['reason']}."
                message = f"The value of {max(option.opts, key=len)} is not valid.{reason}"
    for name, replacement in _HINTS.items():
        if re.search(rf"(?<!\S){name}(?![\w/-])", hint):
            hint = replacement.format(command=context.command_path)
    for text, replacement in _PARAMETERS.items():
        message, hint = message.replace(text, replacement), hint.replace(text, replacement)
    return message, hint
