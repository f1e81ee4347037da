"""Runs schemathesis, which makes requests from the API's description, in its own process."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.stack import ROOT

CHECKS = (
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
    "unsupported_method",
)
"""`ignored_auth` is left out. It sends wrong tokens until these are limited, and does not expect the status 429."""

TOOL = Path(sys.executable).with_name("schemathesis")


EXAMPLES = 2
"""Random requests for each route, in addition to those from the description, if no time is given."""


def fuzz(origin: str, headers: dict[str, str], folder: Path, seed: int, seconds: int, *more: str) -> Counter[str]:
    """How often each operation was answered with each status: 'GET /api/me 200'. Fails if a check fails.

    ``headers`` identify the user. They are passed in a file that only its owner can read. With ``seconds`` 0, there are
    only `EXAMPLES` requests.
    """
    bound = ("--max-time", str(seconds)) if seconds else ("--max-examples", str(EXAMPLES))
    folder.mkdir(mode=0o700)
    settings, report, answers = folder / "schemathesis.toml", folder / "report.json", folder / "answers"
    lines = "\n".join(f"{json.dumps(name)} = {json.dumps(value)}" for name, value in headers.items())
    # With a session's cookie, it would also send made-up tokens, and be limited like somebody who guesses.
    settings.write_text(f"[headers]\n{lines}\n[generation]\nwith-security-parameters = false\n")
    done = subprocess.run(
        [
            TOOL,
            "--config-file",
            settings,
            "run",
            f"{origin}/api/openapi.json",
            "--no-color",
            "--continue-on-failure",
            "--seed",
            str(seed),
            "--checks",
            ",".join(CHECKS),
            "--report",
            "json",
            "--report-json-path",
            report,
            "--warnings",
            "off",
            *bound,
            *more,
        ],
        cwd=folder,
        env={
            **os.environ,
            "PYTHONPATH": str(ROOT),
            "SCHEMATHESIS_HOOKS": "tests.support.fuzzhooks",
            "FUZZ_ANSWERS": str(answers),
        },
        capture_output=True,
        text=True,
        timeout=(2 * seconds + 120) * TIMEOUT_SCALE,
        check=False,
    )
    assert report.exists(), f"schemathesis did not run:\n{done.stdout}\n{done.stderr}"
    told: dict[str, Any] = json.loads(report.read_text())
    wrong = told["failures"] or told["errors"] or told["operations"]["errored"]
    assert not wrong and done.returncode == 0, f"seed {seed}:\n{done.stdout[-20_000:]}"
    return Counter(answers.read_text().splitlines())
