"""Find out whether this host's processor can run DuckDB.

The x86-64 wheels of DuckDB 2.0.1 use AVX2 without checking for it, so importing them can kill a process with SIGILL.
Only the history process and ``zooscope migrate`` may import DuckDB.
"""

import platform
import signal
import subprocess
import sys
from pathlib import Path

from zkbridge import ipc

NO_AVX2_REASON = "this host's processor lacks AVX2, which DuckDB needs"
NO_AVX2_HINT = "Use a processor with AVX2. For a virtual machine, set the CPU type to 'host' or 'x86-64-v3'."


def lacks_avx2() -> bool:
    """Return whether DuckDB dies of an illegal instruction on x86-64. This starts a process, and waits for it."""
    if platform.machine() != "x86_64":
        return False
    command = [sys.executable, "-P", "-c", "import duckdb; duckdb.connect()"]
    try:
        result = subprocess.run(command, env=ipc.build_child_environment(), capture_output=True, check=False)
    except OSError:  # The caller then reports its own error.
        return False
    return result.returncode == -signal.SIGILL


def has_duckdb_files(directory: Path) -> bool:
    """Return whether a cluster's directory has recorded znodes, including any that were set aside."""
    return any(directory.rglob("*.duckdb"))
