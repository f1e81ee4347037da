"""A temporary ZooKeeper ensemble for benchmarks."""

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.support.ensemble import RunningEnsemble

# With these settings, the servers list their watches.
WATCH_LISTING = {"4lw.commands.whitelist": "srvr,mntr,cons,ruok,conf,wchs,wchp"}


@contextlib.contextmanager
def temporary_ensemble(size: int, heap_mb: int = 512, **settings: str) -> Iterator[RunningEnsemble]:
    """Run an ensemble of ``size`` servers, and delete its data on exit."""
    with (
        tempfile.TemporaryDirectory(prefix="zs") as directory,
        RunningEnsemble(Path(directory), size, heap_mb, **settings) as ensemble,
    ):
        yield ensemble
