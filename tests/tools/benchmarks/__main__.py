"""Run the benchmarks, print a table and write the results to results/ as JSON.

If arguments are given, only the benchmarks whose names contain one of the arguments are run. The RUNS environment
variable sets the number of rounds.
"""

from __future__ import annotations

import sys

from tests.tools.benchmarks import (
    application_tables,
    bridge_failover,
    bulk_load,
    capacity,
    classroom,
    data_directory,
    data_directory_open,
    ensemble_overhead,
    fairness,
    health,
    history,
    idle,
    initial_load,
    large_tree,
    latency,
    page_load,
    redis_fan_out,
    relay,
    screen_latency,
    scrolling,
    search,
    stalled_clients,
    startup_and_failover,
    subtrees,
    transaction_stream,
    viewers,
    wide_parent,
    workload,
)
from tests.tools.benchmarks.runner import Part, main

PARTS: dict[str, Part] = {
    "initial load of 100,000 znodes": initial_load.run_rounds,
    "initial load of large znodes": initial_load.run_large_znode_rounds,
    "a million znodes": large_tree.run_rounds,
    "bulk load": bulk_load.run_rounds,
    "ensemble overhead": ensemble_overhead.run_rounds,
    "transaction stream": transaction_stream.run_rounds,
    "wide parent in the bridge": wide_parent.run_rounds,
    "scrolling in the browser": scrolling.run_rounds,
    "search of a million znodes": search.run_rounds,
    "application tables": application_tables.run_rounds,
    "commit latency": latency.run_rounds,
    "change-to-screen latency": screen_latency.run_rounds,
    "200 viewers": viewers.run_rounds,
    "1,000 viewers": viewers.run_thousand_client_rounds,
    **capacity.PARTS,
    **page_load.PARTS,
    **fairness.PARTS,
    "Redis fan-out": redis_fan_out.run_rounds,
    "stalled clients": stalled_clients.run_rounds,
    "subtrees of 50,000 znodes": subtrees.run_rounds,
    "change history": history.run_rounds,
    "health checks": health.run_rounds,
    "data directory check": data_directory.run_rounds,
    "opening a data directory": data_directory_open.run_rounds,
    "startup and leader failover": startup_and_failover.run_rounds,
    "standby bridge failover": bridge_failover.run_rounds,
    "idle demo": idle.run_rounds,
    "idle lab at maximum size": idle.run_largest_lab_rounds,
    "lab relay": relay.run_rounds,
    "workload throughput": workload.run_rounds,
    "classroom of 300 participants": classroom.run_rounds,
}

filters = sys.argv[1:]
for text in filters:
    if not any(text in name for name in PARTS):
        raise SystemExit(f"No benchmark name contains {text!r}. The names are: {'; '.join(PARTS)}.")
main({name: part for name, part in PARTS.items() if not filters or any(text in name for text in filters)})
