"""The framework that the bridge's features plug into.

- `context`, `signals` and `topics`: the shared state, the inputs and the topic registry. These perform no I/O.
- `services`, `connection` and `dispatcher`: background tasks, the connection to ZooKeeper, and command dispatch.
- `server`, `writer`, `subscriptions` and `channel_layer`: publishing topics to web processes.
"""
