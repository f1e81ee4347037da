"""CI runs neither the long suites nor the tools, so check that a refactoring has not removed what they use."""

import subprocess
import sys

from tests import ROOT

# Their suites install Pillow and Selenium only when they run.
SCRIPT = """
import importlib, sys
from unittest.mock import MagicMock
import pytest

for name in "PIL selenium selenium.webdriver selenium.webdriver.common.by selenium.webdriver.remote.webdriver".split():
    sys.modules[name] = MagicMock()
status = pytest.main(["--setup-plan", "--quiet", "-m", "", "tests/long"])
for name in sys.argv[1:]:
    importlib.import_module(name)
sys.exit(status)
"""


def test_long_suites_are_collected_and_tools_are_imported():
    files = [file for name in ("long", "tools") for file in (ROOT / "tests" / name).rglob("*.py")]
    modules = [
        ".".join(file.relative_to(ROOT).with_suffix("").parts)
        for file in files
        if file.with_name("__init__.py").exists()
    ]
    result = subprocess.run([sys.executable, "-c", SCRIPT, *modules], cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr
