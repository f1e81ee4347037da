"""The demo lab: a ZooKeeper ensemble and nodes that Zooscope starts and controls.

- `demo` launches the lab.
- `supervisor` runs the lab's processes and injects the faults that are defined in `faults`.
- `relay` forwards the lab's network traffic.
- `client` connects the bridge to the supervisor.
- `records` defines the process log, and `narrative` turns it into the summary and the timeline.
- `scenarios`, `classroom` and `workload` are subpackages with demonstrations that run in the lab.
"""
