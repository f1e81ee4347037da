"""Reads along what clients ask of ZooKeeper, and judges how they take part in elections."""
