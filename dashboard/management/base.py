"""The base class of all ``zooscope`` commands."""

import argparse
import getpass
import textwrap
from importlib.metadata import version
from typing import Any

from django.core.management.base import BaseCommand, CommandParser

HELP_WIDTH_CHARS = 78


class ZooscopeCommand(BaseCommand):
    """A command whose ``--help`` shows examples and hides Django's generic options."""

    examples: tuple[str, ...] = ()

    # Django's system checks load the whole API, which takes longer than most commands. The test suite runs them.
    requires_system_checks: list[str] = []
    suppressed_base_arguments = {
        "--force-color",
        "--no-color",
        "--pythonpath",
        "--settings",
        "--traceback",
        "--verbosity",
        "--version",
    }

    def get_version(self) -> str:
        return version("zooscope")

    def create_parser(self, prog_name: str, subcommand: str, **kwargs: Any) -> CommandParser:
        parser = super().create_parser(
            "zooscope",
            subcommand,
            epilog="\n  ".join(["examples:", *self.examples]),
            formatter_class=argparse.RawDescriptionHelpFormatter,
            **kwargs,
        )
        # This formatter keeps the line breaks of the examples, but it does not wrap the description.
        parser.description = textwrap.fill(self.help, HELP_WIDTH_CHARS, break_on_hyphens=False)
        return parser


def get_audit_actor() -> str:
    """Return the name under which the audit log records changes made from the command line."""
    return f"{getpass.getuser()} (CLI)"
