"""Monitor and administer the servers of the ensemble.

- `evidence` derives the role of each server from the results of polling, and `state` the state of the quorum.
- `terms`, `events` and `data_loss` record what has happened.
- `servers_topic`, `status_topic` and `time_series` compute topics.
- `reconfig` changes the ensemble's membership, as `reconfig_plan` has planned.
- `rolling_restart` guides a restart of the servers, one at a time.
"""
