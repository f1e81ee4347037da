"""The bridge: one process per cluster, which mirrors ZooKeeper's tree and publishes topics to the web processes.

`bridge` assembles the `features` on top of `runtime`, `mirror` and `zookeeper`. The packages above it are the other
programs that need no Django: `launcher`, `lab`, `datadir` and `doctor`. The web process imports only `protocol`,
`common`, `ipc`, `files`, `trust` and `trust_adapter`. See docs/development/architecture.md.
"""
