"""Value types and I/O-free helpers that every other package may use.

`znode`, `transactions` and `observations` define the data that the bridge process collects from ZooKeeper. `quorum`
and `members` interpret that data. `visibility` decides what users are allowed to see.
"""
