"""Everything that talks to ZooKeeper servers.

- The client protocol: `session`, `connection`, `requests`, `auth`, `filter` and `command_client`.
- Monitoring through four-letter words and AdminServer: `probes`, `server_metrics`, `watches` and `discovery`.
- The transaction stream from the leader's quorum port: `learner` and `transactions`.
- Explanations of failures: `diagnosis` and `error_messages`.
"""
