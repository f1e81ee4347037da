"""A live replica of the ensemble's tree.

`mirror` coordinates the other modules. `tree` stores the znodes and `change_log` the recent changes. `walk` reads the
whole tree, `batch` and `reconcile` handle watch events, `transactions` applies the transaction stream, and `self_check`
compares the replica with the ensemble in the background.
"""
