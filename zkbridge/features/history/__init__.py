"""The persistent history of a cluster: znode changes and time travel frames.

- Znode changes: `change_recorder` sends the changes to a child process (`process`), which stores them in DuckDB
  (`change_store`). `messages` defines the protocol between the two processes.
- The recorder's parts: `row_buffer` holds the unsent rows, `row_order` settles their zxids, `authors` attributes them,
  and `process_client` is the connection. `snapshot` sends the tree, `value_recorder` fetches missing values, and
  `change_queries` reads.
- ACLs: `acl_recorder` reads those that `missing_acls` finds to be lacking.
- The store's parts: `change_writer`, `reconciliation`, `retention` and `change_reader` (with `tree_at`, `aggregates`
  and `past_access`) share the files in `change_tables` and `values`. `lifetimes` is their index. `archive` and
  `fair_share` keep rare changes for longer than the others.
- Time travel: `frame_recorder` records topic values as frames in SQLite (`frame_store`). `markers` derives the markers
  on the time travel bar.
- Commands: `queries`, `point_in_time`, `session_activity` and `usage` read through `visible_history`, which applies the
  current ACLs. `tree_playback` provides the tree for saved recordings, and shares `past_znodes` with `tree_at`.
- Restore: `restore_points` finds the moment to go back to, with the queries in `restore_point_reader`.
"""
