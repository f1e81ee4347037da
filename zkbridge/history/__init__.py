"""The persistent history of a cluster: znode changes and time travel frames.

- Znode changes: `change_recorder` sends them to a child `process`, which stores them in DuckDB (`change_store`,
  `tree_at`, `aggregates`, `values`). `messages` defines the protocol between the recorder and the process.
- Time travel: `frame_recorder` records topic values and `markers` in SQLite (`frame_store`).
- Commands: `queries`, `point_in_time`, `session_activity` and `usage` read through `visible_history`, which applies the
  current ACLs. `playback_queries` and `tree_playback` serve time travel and recording files.
"""
