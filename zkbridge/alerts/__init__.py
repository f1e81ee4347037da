"""Alert rules and notifications.

`evaluator` samples the cluster once a second. `topic` evaluates the `rules` and tracks each alert's `state`. `notifier`
passes the transitions through `deduplication`, saves them in the `store`, and delivers them by `webhook` and `apprise`.
When several bridges watch one cluster, `sender_election` chooses the one that sends. `commands` edits and tests rules.
"""
