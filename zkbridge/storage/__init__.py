"""Manage each cluster's storage directory, including its retention policy and its SQLite database.

    <cluster>/  state.sqlite  state.lock             Written by the bridge, through `database`.
                changes.duckdb  values.sqlite  lock  Written by the history process. See `zkbridge.features.history`.

To keep a small collection across restarts, such as chart rows or leader terms, a feature registers the collection with
the `records` module. These collections are stored in state.sqlite. The frames of the playback recording and the edited
rules have their own tables in the same database. `file_format` versions and migrates all three files. `ownership`
decides which directory is whose.

- **DuckDB** holds the znode changes. A child process owns it (``features/history/process.py``), together with the
  overflow file for large values.
- **SQLite** holds everything else. ``storage/database.py`` owns the schema and the only thread that uses it. A call
  fails after 10 s, and later calls fail at once until the disk responds. The size limit is met by deleting playback
  frames, because the rest is small and bounded.

Each file has a version and a list of migrations (``storage/file_format.py``). The process that opens a file migrates
it, so a bridge never depends on ``zooscope migrate``. A file that does not match is refused, and left as it is.
``CONTRIBUTING.md`` explains how to change a stored format.

A bridge claims its directory when it starts (``storage/ownership.py``). The directory's name says whose it is, so each
change of ownership is one rename, and only ``zooscope adopt`` requests one between clusters.

A feature keeps in-memory state across restarts by registering a ``Collection`` with ``storage/records.py``, which
restores it before the bridge accepts connections and saves its differences every 2 s. Edited rules are saved directly
instead, because they are configuration.
"""
