"""Prints the files in which a test failed, so that they run again. Whole files: tests of the page need earlier ones."""

from __future__ import annotations

import json
import sys
from pathlib import Path

FAILED = Path(".pytest_cache/v/cache/lastfailed")

if __name__ == "__main__":
    tests = json.loads(FAILED.read_text()) if FAILED.exists() else {}
    files = {file for test in tests if Path(file := test.partition("::")[0]).exists()}
    print(*sorted(files))
    sys.exit(0 if files else "The tests ended, but none of them failed.")
