"""The lab: a ZooKeeper ensemble and application nodes that Zooscope starts and controls itself.

`demo` launches everything under the `supervisor`, which injects `faults` and routes traffic through the `relay`. The
bridge reaches the supervisor through `client`. The subpackages are `scenarios`, `classroom` and `workload`.
"""
