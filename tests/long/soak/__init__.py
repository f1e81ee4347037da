"""The soak test: random writes and faults against a real stack, followed by checks of its invariants.

Writers make 250 changes per second on a real three-server ensemble and record what they committed. WebSocket clients
record what Zooscope sends. The test then injects these faults in sequence, and waits up to a minute for each reaction:

- Connections are reset, including during the initial load: The final checks pass.
- The connected server is partitioned in one or both directions, or paused with SIGSTOP: Its data is no longer shown as
  live.
- All servers are partitioned: The data is no longer shown as live. A new session is opened later.
- The leader is stopped or killed: It is no longer shown as the leader, and two leaders are never shown.
- Two of three servers are killed: Quorum loss is shown until the quorum returns.
- Another client closes Zooscope's session: A new session is opened.
- The clock jumps by an hour or two: The session survives, and the UI is live.
- The bridge is stopped or killed, including during the initial load: Clients are notified.
- The web process is killed: Clients recover.

The ``changes`` topic has only the newest 1,000 entries, so a client misses some while the web process restarts. For the
``change log`` check, each value of the topic must list exactly the newest entries, and the bridge copies its whole log
to a file. The file must agree with what the client received, and supplies the rest.

- A run is invalid if the writers' records disagree with the servers' logs, or if there were fewer than 30 changes per
  second while the ensemble had a leader.
- ZooKeeper 3.8 can lose committed transactions under these faults unless it syncs to disk (ZOOKEEPER-4646,
  ZOOKEEPER-4685). The soak test's servers sync; the demo's do not.
- A killed server can fail to restart (ZOOKEEPER-2354). The test then starts it with an empty data directory, as an
  operator would.
"""
