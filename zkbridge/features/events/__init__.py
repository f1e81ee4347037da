"""The event log: what Zooscope has observed, one fact per event.

Any feature reports an event with ``context.event_observed``. This package stores it and renders it when it is read. It
also reports the changes of the tree, as change summaries.

`feature` sets it up, `log` stores the events, `templates` renders them, and `change_summaries` reports the tree.

Events are stored as data, and rendered when they are read. ``features/applications/history.py`` stores each group as it
was last seen. A change during a restart is therefore found by the same comparison as any other, and only has a longer
interval.
"""
