"""The fault test of real Patroni, Kafka and Solr. See docs/development/fault-tests.md.

The applications have their default timeouts. The truth has two sources: the application's own API, and a probe that
writes to each database, partition or shard once a second. A write fails if it takes more than 3 s. For Patroni and
Solr, it must fail on every member.

- Patroni has three members with ``synchronous_mode_strict``, and a session timeout of 30 s. Its members come from
  ``/cluster``, and its failovers from the primary's timeline.
- Kafka has three brokers, and a session timeout of 18 s. Three partitions with three replicas and
  ``min.insync.replicas=2`` are written with ``acks=all``. Its members come from the admin client, and its failovers
  from the controller epoch.
- Solr has two nodes, and a session timeout of 30 s. Two shards have two replicas, and one has a single replica. Its
  members come from ``OVERSEERSTATUS`` and ``CLUSTERSTATUS``. It records no failovers.

Faults last from 3 to 90 s. After each, the test waits until writes succeed and all replicas are back. These are the
kinds, each followed by its targets:

- ``kill``, ``freeze``, ``stop``: SIGKILL, SIGSTOP or SIGTERM. ``leader``, ``follower``, ``two`` (one of each), ``all``.
- ``freeze-postgres``: SIGSTOP for PostgreSQL, but not for Patroni. ``leader``, ``follower``.
- ``handover``: ``patronictl switchover``; new partition leaders and a new controller election; a new overseer and new
  shard leaders. ``leader``.
- ``break-replication``: The member refuses connections from the others, except from Kafka's controller. Clients still
  reach it. ``leader``.
- ``quorum-loss``: Kills two ZooKeeper servers. ``none``.
"""
