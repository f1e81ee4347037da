"""Wire types that the bridge, the web process and the browser exchange: frames, commands and topic values.

The web process imports only this package, `zkbridge.common` and the modules in the layers below them.

`base` has the shared types, `frames` the envelopes, `calls` the table of commands, and `topics` the names of the
topics. Most other modules hold the messages of the feature that they are named after.
"""
