"""Decode znode values for display.

`service` is the entry point. `layers` chains decoders, which implement `interface.Decoder` and are listed in `builtin`
or loaded by `plugins`. Plugins, and decoders that may need much time or memory, run in a `worker_process` that the
`worker_pool` can kill.
"""
