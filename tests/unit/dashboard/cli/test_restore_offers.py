"""Test that a shell understands the commands that a restore prints."""

from __future__ import annotations

import subprocess
from types import SimpleNamespace

import pytest

from dashboard.cli.reporting import escape
from dashboard.cli.restore_offers import format_command


@pytest.mark.parametrize("path", ["/it's $(odd)", "/it's\u200cinvisible"])
def test_printed_path_survives_the_shell(path: str) -> None:
    job = {"parameters": {"path": path, "exclude": [], "acl": True, "expose_data": False}}
    arguments = escape(format_command(SimpleNamespace(cluster=""), job)).partition(" restore ")[2]
    assert subprocess.check_output(["/usr/bin/env", "bash", "-c", f"printf %s {arguments}"]).decode() == path
