"""The demo lab: a ZooKeeper ensemble and nodes that Zooscope starts and controls.

- `demo` launches the lab.
- `supervisor` runs the lab's processes and injects the faults that are defined in `faults`.
- `relay` forwards the lab's network traffic.
- `client` connects the bridge to the supervisor.
- `records` defines the process log, and `narrative` turns it into the summary and the timeline.
- `scenarios`, `classroom` and `workload` are subpackages with demonstrations that run in the lab.

The lab implements ``Extension`` in ``bridge.py``. It supplies a ``ClusterProfile`` with what is known in advance,
subclasses the connection to follow its process log (``lab/records.py``), and registers topics, commands and tasks like
a feature. Without it, its commands fail with ``no-lab``, its topics are empty, and the web process has none of its
routes and permissions (``settings.HAS_LAB``). Its wire types are in ``protocol/``, because the web process needs them.
Only the lab reads process records. It passes what it learns down as plain facts: a client's name and timeout
(``ManagedClient``), the state of a server's process (``ServerProcess``), and time travel markers. It also replaces the
``diagram`` and ``ensemble`` topics with versions that show its processes, and the frame recorder with one that records
every value.

``lab/narrative/`` links events to their causes, and joins them into the sentences of the summary and the lanes of the
timeline. That is sound only in the lab, which injects the faults itself and receives every node's reports. It takes the
roles, the quorum and the elections from ``features/ensemble/``, and draws no conclusions of its own about them.

``lab/messages/`` draws the message diagram. The relay parses the servers' traffic into a bounded capture, which the
bridge fetches only when a scenario or a viewer asks for it. ``replay.py`` derives the roles and logs from the packets,
because polling is too slow to order them. ``static/src/features/messages`` does the layout.
"""
