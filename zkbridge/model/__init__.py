"""Value types and I/O-free helpers that every other package may use.

`znode`, `transactions` and `observations` hold the data that the bridge collects. `quorum`, `members` and
`server_evidence` interpret it. `visibility` decides what viewers may see.
"""
