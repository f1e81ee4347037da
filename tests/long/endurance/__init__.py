"""The endurance test: Zooscope must stop growing beside a busy cluster. See docs/development/fault-tests.md.

The test runs ``serve`` beside ``tests/support/busy_workload.py``: locks, a queue, short sessions, Kafka topics and
more, under names that never repeat. A tab is open on each main page, and renders once a second. At the start, in the
middle and at the end, the test pauses the workload and releases its locks, collects garbage, and counts each process's
Python objects and open files, and each tab's DOM nodes and JS heap. It fails if one of them grows in the second half by
more than the tolerance in ``tests/long/endurance/growth.py``, and names the attributes that hold the new objects.

The first half lets bounded caches fill, so a much shorter run can fail without a leak. RSS and the browser's compiled
code are only reported, and so are the ``SLOW_CACHES``, which need up to a day or more to reach their limits.
"""
