"""Trace the requests of ZooKeeper clients, and check whether they implement leader election correctly.

`proxy` forwards client connections in a separate process. `parser` decodes their frames, and `client` tracks each
session's watches and znodes. `feed` sends the results to the bridge, where `verdict` assesses them for `topic`.
"""
