"""Finds the running Zooscope for commands that people type beside it."""

import os
import sys
from typing import Any

from django.conf import settings
from django.core.management.base import CommandError

from dashboard.management.base import ZooscopeCommand
from zkbridge.launcher.run_dir import find_web_dirs


class RunCommand(ZooscopeCommand):
    """Uses the run in ZOOSCOPE_STATE_DIR, or the only one in ZOOSCOPE_HOME that is running or kept."""

    # These commands do not see the file given to `serve --config`, so they cannot tell which variables it refers to.
    checks_environment = False

    def execute(self, *arguments: Any, **options: Any) -> str | None:
        if "ZOOSCOPE_STATE_DIR" not in os.environ:
            found, running = find_web_dirs(settings.HOME)
            if len(found) > 1:
                listed = "\n".join(f"  ZOOSCOPE_STATE_DIR={path}" for path in found)
                state = "running" if running else "stopped"
                raise CommandError(f"Found several {state} Zooscope instances. Select one by setting:\n{listed}")
            if found:
                # Settings are read once, so this starts again with the right ones.
                environment = {**os.environ, "ZOOSCOPE_STATE_DIR": str(found[0])}
                os.execve(sys.executable, [sys.executable, *sys.orig_argv[1:]], environment)  # noqa: S606
        return super().execute(*arguments, **options)
