"""The topics that browsers subscribe to in order to show the Overview page.

A group is a set of clients that coordinate through ZooKeeper, such as the candidates in a leader election.

- `summary` describes recent events in sentences, and `timeline` arranges them on a time axis.
- `groups_topic` lists the groups, and `diagram_topic` shows the members of one group.
- `leader_history` records who led each group and when, and `failover` measures how long a change of leader took.
- `previous_runs` adds what the bridge process observed before it was restarted.
"""
