"""Show output in ``$PAGER`` if it does not fit the screen.

Output is held back until it has filled the screen, so short output never starts a pager. Warnings that precede the
result also appear at the top of the pager. Later ones are printed after it has closed, so quitting cannot hide them.
"""

import contextlib
import enum
import io
import os
import re
import subprocess
import sys
import time
from collections.abc import Buffer, Callable, Iterator
from typing import TextIO, override

lazy from rich.cells import cell_len

from dashboard.cli import terminal
from dashboard.cli.reporting import escape

# As in Git: keep the colors, and leave the text on the screen.
PAGER_DEFAULTS = {"LESS": "FRX", "LV": "-c"}

# Output is kept up to this size, to print it if the pager fails. A pipe buffers less, so a pager that takes more works.
MAX_RETAINED_BYTES = 2_000_000

# After the user has quit the pager, a command gets this long to finish with its own warnings and exit status.
FINISH_SECONDS = 1.0

_SHELL_SYNTAX = re.compile(r"""[|&;<>()$`\\"'*?\[#~=\n]""")
_COLOR = re.compile(r"\x1b\[[0-9;]*m")


class _State(enum.Enum):
    WAITING = enum.auto()
    """There is no result yet. Progress and questions reach the terminal."""
    HOLDING = enum.auto()
    PAGING = enum.auto()
    QUIT = enum.auto()
    DIRECT = enum.auto()
    """The output goes to the terminal, because it was short or the pager has failed."""


class _Stream(io.RawIOBase):
    """Stands in for a terminal, and passes what is written to a function."""

    def __init__(self, original: TextIO, receive: Callable[[bytes], None]) -> None:
        self._original = original
        self._receive = receive

    @override
    def writable(self) -> bool:
        return True

    @override
    def isatty(self) -> bool:
        return True

    @override
    def fileno(self) -> int:
        return self._original.fileno()

    @override
    def write(self, data: Buffer, /) -> int:
        if content := bytes(data):
            self._receive(content)
        return len(content)


def _replace(original: TextIO, receive: Callable[[bytes], None]) -> TextIO:
    stream = _Stream(original, receive)
    return io.TextIOWrapper(stream, original.encoding, original.errors, write_through=True)  # type: ignore[type-var]


class _Pager:
    def __init__(self, command: str, size: os.terminal_size) -> None:
        self._command = command
        self._size = size
        self._stdout, self._stderr = sys.stdout, sys.stderr
        self._state = _State.WAITING
        self._early_messages = bytearray()
        self._late_messages = bytearray()
        self._retained: list[tuple[TextIO, bytes]] = []
        self._retained_bytes = 0
        self._process: subprocess.Popen[bytes] | None = None
        self._quit_at = 0.0

    def write_result(self, data: bytes) -> None:
        if self._state is _State.DIRECT:
            _print(self._stdout, data)
        elif self._state is _State.QUIT:
            if time.monotonic() - self._quit_at > FINISH_SECONDS:
                raise BrokenPipeError
        elif self._state is _State.PAGING:
            self._keep(self._stdout, data)
            self._send(data)
        else:
            self._hold(self._stdout, data)

    def write_message(self, data: bytes) -> None:
        if self._state in (_State.WAITING, _State.DIRECT):
            self._early_messages += data
            _print(self._stderr, data)
        elif self._state is _State.HOLDING:
            self._hold(self._stderr, data)
        else:
            self._late_messages += data

    def close(self) -> None:
        """Wait until the user has quit the pager, and print what it has not shown."""
        try:
            if self._state is _State.HOLDING:
                self._print_retained()
            elif self._state is _State.PAGING:
                self._wait()
        finally:
            _print(self._stderr, _drop_progress(self._late_messages))

    def _keep(self, file: TextIO, data: bytes) -> None:
        self._retained.append((file, data))
        self._retained_bytes += len(data)

    def _hold(self, file: TextIO, data: bytes) -> None:
        self._state = _State.HOLDING
        self._keep(file, data)
        if not data.endswith(b"\n"):
            return
        text = _drop_progress(b"".join([self._early_messages, *(part for _, part in self._retained)]))
        if self._fills_screen(text):
            self._start(text)

    def _fills_screen(self, text: bytes) -> bool:
        """The shell's prompt needs the last line."""
        if text.count(b"\n") >= self._size.lines:
            return True
        lines = _COLOR.sub("", text.decode(self._stdout.encoding, "replace")).expandtabs().splitlines()
        return sum(max(1, -(-cell_len(line) // self._size.columns)) for line in lines) >= self._size.lines

    def _start(self, text: bytes) -> None:
        # A shell could die of a Ctrl-C that the pager survives, so one is used only if the command needs it.
        arguments = ["sh", "-c", self._command] if _SHELL_SYNTAX.search(self._command) else self._command.split()
        try:
            self._process = subprocess.Popen(arguments, 0, stdin=subprocess.PIPE, env=PAGER_DEFAULTS | os.environ)
        except OSError as error:
            self._print_retained()
            if "PAGER" in os.environ:  # A container may lack less.
                self._warn(f"cannot be run: {error.strerror}")
            return
        self._state = _State.PAGING
        self._send(text)

    def _send(self, data: bytes) -> None:
        assert self._process
        assert self._process.stdin
        rest = memoryview(data)
        try:
            while rest:
                rest = rest[self._process.stdin.write(rest) :]
        except BrokenPipeError:
            self._wait()
        if self._retained_bytes > MAX_RETAINED_BYTES:
            self._retained.clear()

    def _wait(self) -> None:
        """A pager such as less survives Ctrl-C. If we exited first, the shell would compete with it for keys."""
        assert self._process
        assert self._process.stdin
        self._process.stdin.close()
        is_interrupted = isinstance(sys.exception(), KeyboardInterrupt)
        while self._process.returncode is None:
            try:
                self._process.wait()
            except KeyboardInterrupt:
                is_interrupted = True
        self._state, self._quit_at = _State.QUIT, time.monotonic()
        if is_interrupted:
            raise KeyboardInterrupt
        if status := self._process.returncode:
            if sum(len(data) for _, data in self._retained) == self._retained_bytes:
                self._print_retained()
            self._warn(f"failed with exit status {status}" if status > 0 else f"was killed by signal {-status}")

    def _print_retained(self) -> None:
        self._state = _State.DIRECT
        for file, data in self._retained:
            _print(file, data)

    def _warn(self, problem: str) -> None:
        self._late_messages += escape(f"Warning: The pager {self._command!r} {problem}. Check PAGER.\n").encode()


def _print(file: TextIO, data: bytes) -> None:
    file.buffer.write(data)
    file.flush()


def _drop_progress(text: bytes | bytearray) -> bytes:
    """A progress line is erased with carriage returns, which are escaped in all other output."""
    return re.sub(rb"(?m)^.*\r", b"", text) if b"\r" in text else bytes(text)


@contextlib.contextmanager
def page() -> Iterator[None]:
    """Page what is printed in the block. Once it has printed a result, the block must not ask a question."""
    command = os.environ.get("PAGER", "less").strip()
    size = terminal.get_size(sys.stdout)
    if command in ("", "cat") or size is None or not terminal.is_capable(sys.stdout):
        yield
        return
    sys.stdout.flush()
    pager = _Pager(command, size)
    with (
        contextlib.closing(pager),
        contextlib.redirect_stdout(_replace(sys.stdout, pager.write_result)),
        contextlib.redirect_stderr(_replace(sys.stderr, pager.write_message) if sys.stderr.isatty() else sys.stderr),
    ):
        yield
