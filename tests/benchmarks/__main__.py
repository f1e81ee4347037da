"""Run the benchmarks, print a table and write the results to results/ as JSON.

Arguments select the parts whose names contain them. The RUNS environment variable sets the number of rounds.
"""

from __future__ import annotations

import sys

from tests.benchmarks import (
    capacity,
    catchingup,
    coldread,
    costs,
    greed,
    history,
    idle,
    latency,
    learning,
    million,
    opening,
    page,
    phones,
    publishing,
    relay,
    scrolling,
    search,
    silence,
    standby,
    subtrees,
    viewers,
    wide,
    workload,
)
from tests.benchmarks.running import Part, main

PARTS: dict[str, Part] = {
    "initial load of 100,000 znodes": coldread.run_rounds,
    "initial load of large znodes": coldread.run_large_znode_rounds,
    "a million znodes": million.run_rounds,
    "bulk load": catchingup.run_rounds,
    "ensemble overhead": costs.run_rounds,
    "transaction stream": learning.run_rounds,
    "wide parent in the bridge": wide.run_rounds,
    "scrolling in the browser": scrolling.run_rounds,
    "search of a million znodes": search.run_rounds,
    "commit latency": latency.run_rounds,
    "200 viewers": viewers.run_rounds,
    "1,000 viewers": viewers.run_thousand_client_rounds,
    **capacity.PARTS,
    **opening.PARTS,
    **greed.PARTS,
    "Redis fan-out": publishing.run_rounds,
    "stalled clients": silence.run_rounds,
    "subtrees of 50,000 znodes": subtrees.run_rounds,
    "change history": history.run_rounds,
    "startup and leader failover": page.run_rounds,
    "standby bridge failover": standby.run_rounds,
    "idle demo": idle.run_rounds,
    "idle lab at maximum size": idle.run_largest_lab_rounds,
    "lab relay": relay.run_rounds,
    "workload throughput": workload.run_rounds,
    "classroom of 300 participants": phones.run_rounds,
}

filters = sys.argv[1:]
for text in filters:
    if not any(text in name for name in PARTS):
        raise SystemExit(f"No benchmark name contains {text!r}. The names are: {'; '.join(PARTS)}.")
main({name: part for name, part in PARTS.items() if not filters or any(text in name for text in filters)})
