"""What the terminal knows of its own end."""

import io
import os
import pty

from zkbridge.launcher.terminal import Terminal


def test_a_terminal_that_was_closed_is_gone() -> None:
    ours, theirs = pty.openpty()
    with open(theirs, "w") as out:
        terminal = Terminal(out)
        assert not terminal.is_closed()
        os.close(ours)
        assert terminal.is_closed()


def test_what_is_no_terminal_never_goes() -> None:
    assert not Terminal(io.StringIO()).is_closed()
