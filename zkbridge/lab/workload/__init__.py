"""The lab's master-worker workload.

`model` defines its znodes, `commands` creates the tasks, and `worker` runs in the nodes. `topic` reports the progress,
and `invariant` checks that no task is lost.
"""
