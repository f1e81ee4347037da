"""Decode znode values for display.

- `service` is the entry point.
- `layers` applies decoders in sequence, for example to decode JSON inside gzip.
- `interface` defines the `Decoder` interface. `builtin` lists the built-in decoders, and `plugins` loads others.
- `worker_process` runs plugins and potentially expensive decoders. `worker_pool` kills a worker that times out.
"""
