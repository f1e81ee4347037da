"""Rerun the tests that failed in the last pytest run, and report them as flaky if they now pass.

This script is meant for CI, where timing-sensitive tests can miss their deadlines because the machine is shared.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

LAST_FAILED_FILE = Path(".pytest_cache/v/cache/lastfailed")


def main() -> int:
    last_failed = json.loads(LAST_FAILED_FILE.read_text()) if LAST_FAILED_FILE.exists() else {}
    test_ids = sorted(test_id for test_id in last_failed if Path(test_id.partition("::")[0]).exists())
    if not test_ids:
        sys.exit("pytest failed without a failing test, so there is nothing to rerun.")

    # Whole files are rerun, because the tests of a file can share servers.
    files = sorted({test_id.partition("::")[0] for test_id in test_ids})
    exit_code = subprocess.call([sys.executable, "-m", "pytest", "--maxfail=3", "--tb=short", *files])
    if exit_code == 0:
        for test_id in test_ids:
            print(f"FLAKY {test_id}")
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
