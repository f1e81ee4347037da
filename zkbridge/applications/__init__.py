"""Who takes part in the systems that keep their state in ZooKeeper, who leads and who waits."""
