"""``zooscope datadir open``: an extension that serves a data directory in place of a running cluster.

The extension first loads the tree as of the last transaction in the files, and then imports the history from
the transaction logs.

`extension` sets it up, `loader` reads the files, and `session` stands in for ZooKeeper. `history` converts transactions
to rows, which `importer` stores, and `timeline` builds the recording for time travel.

A data directory is an ``Extension`` of the bridge, like the lab. Its connection loads the tree from the files instead
of connecting, and a stand-in for the session answers reads from memory, so the features' commands work unchanged. Old
transactions are not sent as inputs, because the features would treat them as current events.
``datadir/offline/history.py`` converts them to rows, which ``datadir/offline/importer.py`` stores in place of the
recorder. ``Status.data_directory`` tells the front end to stop its clock at the last transaction.
"""
