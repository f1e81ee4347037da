"""Alert rules and notifications.

- `evaluator` samples the cluster once a second.
- `topic` evaluates the `rules` and tracks the `state` of each alert.
- `notifier` sends a notification when an alert changes state. It relies on `deduplication` to avoid repeats, on `store`
  for persistence, and on `webhook` and `apprise` for delivery.
- `sender_election` chooses which bridge sends the notifications when several bridges watch the same cluster.
- `commands` implements the commands that edit and test rules.
"""
