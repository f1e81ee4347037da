"""Monitor and administer the servers of the ensemble.

- `state` derives the server roles and the state of the quorum from the results of polling the servers.
- `servers_topic`, `status_topic` and `time_series` compute topics that browsers subscribe to.
- `reconfig` changes the ensemble's membership.
- `rolling_restart` and `restart_commands` restart the servers one at a time.
"""
