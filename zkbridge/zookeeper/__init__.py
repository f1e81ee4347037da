"""Everything that talks to ZooKeeper servers.

- The client protocol: `session`, `connection`, `requests`, `auth`, `filter` and `command_client`.
- Limits on what a session makes its server hold: `bulk_read` and `event_backlog`.
- Monitoring through four-letter words and AdminServer: `probes`, `session_lists`, `server_metrics`, `watches` and
  `discovery`. `poll_cost` and `poll_deadlines` adapt their intervals and timeouts.
- The transaction stream from the leader's quorum port: `learner`, `learner_backlog` and `transactions`.
- Explanations of failures: `diagnosis` and `error_messages`.
"""
