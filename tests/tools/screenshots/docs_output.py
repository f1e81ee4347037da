"""Run the commands in the documentation's ``console`` blocks, and replace their output.

An example that needs more than the sample cluster, such as a faulty client, is a ``shell-session`` block instead.
"""

import contextlib
import os
import pty
import re
import signal
import subprocess
import sys
import textwrap
from collections.abc import Mapping
from pathlib import Path

from tests import ROOT
from tests.support.cli import Client

CONSOLE_BLOCK = re.compile(r"^(?P<indent> *)```console\n(?P<body>.*?)^ *```$", re.MULTILINE | re.DOTALL)
MAX_LINES = 24


def run_on_terminal(command: str, directory: Path, environment: Mapping[str, str]) -> str:
    """Return what remains on the screen. Tables have headers only on a terminal."""
    reader, writer = pty.openpty()
    output = b""
    with subprocess.Popen(
        ["bash", "-o", "pipefail", "-c", command],
        cwd=directory,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=writer,
        stderr=writer,
    ) as process:
        os.close(writer)
        with contextlib.suppress(OSError):  # Linux reports the end of a terminal's output as an error.
            while chunk := os.read(reader, 65_536):
                output += chunk
    os.close(reader)
    # Exit code 1 can be a result, such as a difference. The reader of a pipe can stop early.
    is_result = process.returncode in (1, 128 + signal.SIGPIPE) and output and b"Traceback" not in output
    if process.returncode and not is_result:
        raise subprocess.CalledProcessError(process.returncode, command, output.decode())
    text = re.sub(r"\x1b\[[0-9;]*m", "", output.decode()).rstrip()
    lines = [line.rpartition("\r")[2].rstrip() for line in text.split("\r\n")] if text else []
    return "".join(f"{line}\n" for line in (lines if len(lines) <= MAX_LINES else [*lines[: MAX_LINES - 1], "…"]))


def update_pages(client: Client, directory: Path, stand_ins: Mapping[str, str]) -> None:
    """Update all pages, in alphabetical order. Exit afterward if a command has failed.

    Args:
        stand_ins: Maps each address or directory that the pages show to the real one of this run.
    """
    environment = client.environment | {
        "TZ": "UTC",
        "LOGNAME": "ann",
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
    }
    failures = []

    def run(command: str) -> str:
        for shown, real in stand_ins.items():
            command = command.replace(shown, real)
        output = run_on_terminal(command, directory, environment)
        for shown, real in stand_ins.items():
            # Two spaces end a table's cell, which must keep its width.
            output = output.replace(f"  {real}  ", f"  {shown.ljust(len(real))}  ").replace(real, shown)
        return output

    def update_block(block: re.Match[str]) -> str:
        commands = re.findall(r"^ *\$ (.+)", block["body"], re.MULTILINE)
        try:
            body = "".join(f"$ {command}\n{run(command)}" for command in commands)
        except subprocess.CalledProcessError as error:
            failures.append(f"$ {error.cmd}\n{error.output}")
            return block[0]
        return textwrap.indent(f"```console\n{body}```", block["indent"])

    for page in sorted(ROOT.glob("docs/**/*.md")):
        page.write_text(CONSOLE_BLOCK.sub(update_block, page.read_text()))
    if failures:
        raise SystemExit("\n".join(failures))
