"""A live replica of the ensemble's tree.

`mirror` coordinates the other modules:

- `tree` stores the znodes, and `change_log` stores the recent changes.
- `source` defines the interface for a source of changes. `watch_source` and `stream_source` implement that interface.
- `reconcile` turns watch events into log entries, and `transactions` does the same for the transaction stream.
- `walk` reads the whole tree, and `batch` reads selected znodes. `reader` sends the requests for both.
- `policy` decides whether the tree is mirrored or read on demand. `memory` estimates its size.
- `waits` decides when the mirror disconnects for a while to protect the servers.
- `self_check` compares the replica with the ensemble in the background.
- `data_loss` detects that the ensemble has lost changes, for example because it was restored from a backup.
- `unlisted` hides the children of znodes that Zooscope is not allowed to read.
"""
