"""``zooscope datadir open``: an extension that serves a data directory in place of a running cluster.

The extension first loads the tree as of the last transaction in the files, and then imports the history from
the transaction logs.

`extension` sets it up, `loader` reads the files, and `session` stands in for ZooKeeper. `history` converts transactions
to rows, which `importer` stores, and `timeline` builds the recording for time travel.
"""
