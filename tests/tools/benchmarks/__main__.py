"""Run the benchmarks, print a table and write the results to results/ as JSON.

Without arguments, the headline parts run. "all" runs every part, and any other argument runs the parts whose names
contain it. The RUNS environment variable sets the number of rounds.
"""

import sys
from functools import partial

from tests.tools.benchmarks import (
    backup,
    breadth,
    bulk_load,
    busy_cluster,
    capacity,
    cleanup,
    command_line,
    directories,
    ensemble_overhead,
    fairness,
    full_history,
    idle,
    initial_load,
    job_commands,
    large_tree,
    large_value,
    on_demand,
    plans,
    reactions,
    redis_fan_out,
    registry,
    screen_latency,
    scrolling,
    search,
    startup,
    viewers,
)
from tests.tools.benchmarks.runner import Part, main

HEADLINE_PARTS: dict[str, Part] = {
    "initial load of 100,000 znodes": initial_load.run_rounds,
    "change-to-screen latency": screen_latency.run_rounds,
    "bulk load": bulk_load.run_rounds,
    "200 viewers of a busy cluster": viewers.run_write_load_rounds,
    "command line: status": partial(command_line.run_rounds, "status"),
    "startup": startup.run_rounds,
    "Overview at rest": idle.run_overview_rounds,
    "jobs: rm and restore": job_commands.run_rounds,
    "jobs: rm with a delay": job_commands.run_delayed_rounds,
}

PARTS: dict[str, Part] = {
    **HEADLINE_PARTS,
    "initial load of large znodes": initial_load.run_large_znode_rounds,
    "a million znodes": large_tree.run_rounds,
    "on-demand browsing": on_demand.run_rounds,
    "busy cluster: CPU time": busy_cluster.run_cpu_rounds,
    "busy cluster: rules": busy_cluster.run_rule_rounds,
    "busy cluster: highest rate": busy_cluster.run_rate_rounds,
    "registry: traffic": registry.run_page_rounds,
    "registry: CPU time": registry.run_cpu_rounds,
    "cleanup of a leak": cleanup.run_rounds,
    "directories: diff and cp": directories.run_rounds,
    "breadth": breadth.run_rounds,
    "plan memory": plans.run_memory_rounds,
    "full history": full_history.run_rounds,
    "ensemble overhead": ensemble_overhead.run_rounds,
    "write latency during a backup": backup.run_rounds,
    "scrolling in the browser": scrolling.run_rounds,
    "a large value in the browser": large_value.run_rounds,
    "search of a million znodes": search.run_rounds,
    "reaction to failures": reactions.run_rounds,
    "200 viewers, half of them guests": partial(viewers.run_write_load_rounds, viewers.CLIENT_COUNT // 2),
    "200 viewers of one topic": viewers.run_fan_out_rounds,
    "redis": redis_fan_out.run_rounds,
    "capacity of one web process": capacity.run_rounds,
    **fairness.PARTS,
    "command line: get and ls": partial(command_line.run_rounds, "get /zookeeper/config", "ls /"),
    "command line: nearest zkCli commands": command_line.run_nearest_command_rounds,
    "idle demo": idle.run_rounds,
    "idle pages": idle.run_page_rounds,
}

if __name__ == "__main__":
    filters = sys.argv[1:]
    if not filters:
        main(HEADLINE_PARTS, only_headlines=True)
    elif "all" in filters:
        main(PARTS)
    else:
        for text in filters:
            if not any(text in name for name in PARTS):
                raise SystemExit(f"No benchmark name contains {text!r}. The names are: {'; '.join(PARTS)}.")
        main({name: part for name, part in PARTS.items() if any(text in name for text in filters)})
