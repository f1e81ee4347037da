"""How a message spells the ``zooscope`` command, so that it runs as it is printed."""

import os
import shlex
import shutil
import sys


def find_cli_command(python: str) -> str:
    """Return the shortest shell word that runs the ``zooscope`` that is installed beside this interpreter."""
    program = os.path.join(os.path.dirname(python), "zooscope")
    if not os.path.exists(program):
        return "zooscope"
    for command in ("zooscope", ".venv/bin/zooscope"):
        if (found := shutil.which(command)) and os.path.samefile(found, program):
            return command
    return shlex.quote(program)


# The command that the CLI tells its own user to run. It is already quoted for a shell.
LOCAL_CLI_COMMAND = find_cli_command(sys.executable)
# The command on pages. Anonymous visitors see it, so it never reveals where Zooscope is installed.
CLI_COMMAND = LOCAL_CLI_COMMAND if LOCAL_CLI_COMMAND.startswith(".venv/") else "zooscope"
