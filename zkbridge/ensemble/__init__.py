"""Monitor and administer the servers of the ensemble.

`state` derives server roles and the quorum from polling. `servers_topic`, `status_topic` and `time_series` compute the
other topics. `reconfig` changes the membership, and `rolling_restart` with `restart_commands` restarts servers in turn.
"""
