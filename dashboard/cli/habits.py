"""Name our way to do what a command or an option does in zkCli, etcdctl, kubectl or Git. These are not aliases."""

import click

_FOLLOW = "To follow the changes of a znode, use 'zooscope history /PATH --follow'."

_COMMANDS = {
    "cat": "To print the data of a znode, use 'zooscope get /PATH'.",
    "put": "To write a znode, use 'zooscope set /PATH VALUE', with --create if it may not exist.",
    "delete": "To delete a znode, use 'zooscope rm /PATH'.",
    "deleteall": "To delete a subtree, use 'zooscope rm --recursive /PATH'.",
    "log": "For the changes of a znode, use 'zooscope history /PATH'. For the servers, use 'zooscope events'.",
    "watch": _FOLLOW,
}

# The advice for an unknown option of a command.
_OPTIONS = {
    ("ls", "-R"): "To list a subtree, use 'zooscope tree /PATH', or 'zooscope find /PATH' for full paths.",
    ("ls", "-w"): "To follow the changes of the children, use 'zooscope history /PATH --recursive --follow'.",
    ("get", "-w"): _FOLLOW,
    ("stat", "-w"): _FOLLOW,
}

_SYNONYMS = {"del": "delete", "logs": "log", "-r": "-R", "--recursive": "-R", "--watch": "-w"}


def advise(error: click.UsageError) -> click.UsageError:
    """Return the error with advice in place of Click's guess from the spelling, or else the error itself."""
    if error.ctx is None:
        return error
    advice = None
    if isinstance(error, click.NoSuchCommand) and error.ctx.parent is None:
        advice = _COMMANDS.get(_SYNONYMS.get(error.command_name, error.command_name))
    elif isinstance(error, click.NoSuchOption):
        option = _SYNONYMS.get(error.option_name, error.option_name)
        advice = _OPTIONS.get((str(error.ctx.info_name), option))
        has_format = any("--format" in parameter.opts for parameter in error.ctx.command.params)
        if option in ("-o", "--output", "--json") and (has_format or error.ctx.parent is None):
            advice = "For JSON, add --format json after the command."
    return click.UsageError(f"{error.message} {advice}", error.ctx) if advice else error
