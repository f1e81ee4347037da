"""Turn observations of the cluster into one log of causally linked events.

`correlator` creates the events that `types` defines and stores them in `log`. `descriptions` and `sentence` render them
as text. `process`, `names` and `member_slots` track processes, client names and diagram positions, and `detection`
determines how a leader was lost.
"""
