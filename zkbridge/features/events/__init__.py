"""The event log: what Zooscope has observed, one fact per event.

Any feature reports an event with ``context.event_observed``. This package stores it and renders it when it is read. It
also reports the changes of the tree, as change summaries.

`feature` sets it up, `log` stores the events, `templates` renders them, and `change_summaries` reports the tree.
"""
