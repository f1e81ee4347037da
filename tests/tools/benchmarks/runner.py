"""Run each benchmark for several rounds and report progress.

A benchmark, called a "part" here, is a generator function. It performs its setup and then yields a list of metrics for
each round. It cleans up when the runner closes the generator, which the runner also does on Ctrl-C and SIGTERM.
"""

from __future__ import annotations

import logging
import os
import signal
import sys
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import closing
from types import FrameType

from tests.tools.benchmarks.machine import describe_machine
from tests.tools.benchmarks.metrics import Metric, Summary, format_table, save_results, summarize

Rounds = Generator[list[Metric], None, None]
Part = Callable[[], Rounds]

DEFAULT_RUNS = 3


def main(parts: dict[str, Part]) -> None:
    """Run the parts, print the table and save the results. Exit with 1 after a regression or a failed part."""
    text = os.environ.get("RUNS", "").strip() or str(DEFAULT_RUNS)
    if not text.isdecimal() or not 1 <= (runs := int(text)) <= 99:
        raise SystemExit(f"RUNS must be an integer from 1 to 99, not {text!r}.")
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signal_number, handle_interrupt)
    logging.disable(logging.CRITICAL)  # kazoo logs every connection.
    machine = describe_machine()
    failures: dict[str, str] = {}
    print("\n".join(f"{key:<18} {value}" for key, value in machine.items()), end="\n\n", flush=True)
    summaries: list[Summary] = []
    interrupted = run_parts(parts, runs, summaries, failures)
    print(f"\n{format_table(summaries)}\n" if summaries else "")
    for name, reason in failures.items():
        print(f"FAILED  {name}: {reason}")
    missed_count = sum(not summary.meets_target for summary in summaries)
    regressed_count = sum(summary.has_regressed for summary in summaries)
    verdict = f"{missed_count} targets missed, {regressed_count} of them beyond their regression limit."
    path = save_results(summaries, machine, failures)
    print(f"{'Interrupted. ' * interrupted}{verdict} Medians of {runs}; written to {path}")
    if interrupted:
        raise SystemExit(128 + signal.SIGINT)
    raise SystemExit(1 if failures or regressed_count else 0)


def run_parts(parts: dict[str, Part], runs: int, summaries: list[Summary], failures: dict[str, str]) -> bool:
    """Run the parts, adding results to ``summaries`` and errors to ``failures``. Return True if interrupted."""
    start = time.monotonic()
    for part_number, (name, part) in enumerate(parts.items(), 1):
        rounds: list[Sequence[Metric]] = []
        try:
            with closing(part()) as generator:
                for round_number in range(1, runs + 1):
                    minutes, seconds = divmod(int(time.monotonic() - start), 60)
                    report_progress(
                        f"[{part_number}/{len(parts)}] {name}, round {round_number} of {runs}  ({minutes}:{seconds:02})"
                    )
                    metrics = next(generator, None)
                    if metrics is None:
                        break
                    rounds.append(metrics)
        except KeyboardInterrupt:
            report_progress(f"Interrupted during {name}; its processes were stopped.")
            return True
        except Exception as error:
            failures[name] = f"{type(error).__name__}: {error}"
            report_progress(f"  failed: {failures[name]}")
        finally:
            summaries += summarize(rounds)
    return False


def report_progress(message: str) -> None:
    print(message, file=sys.stderr, flush=True)


def handle_interrupt(signum: int, frame: FrameType | None) -> None:
    """Raise `KeyboardInterrupt` and ignore further signals, so that a second Ctrl-C cannot abort the cleanup."""
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signal_number, signal.SIG_IGN)
    raise KeyboardInterrupt
