"""Recognize the applications that use ZooKeeper, and derive their members, leader and health from the tree.

A declaration describes the znodes of one application, such as Kafka, and how to interpret them.

- `declarations` defines the API for writing declarations, and `registry` lists all declarations. Plugins import
  that API from `zkbridge.recognizers`.
- `feature` connects `detector` to the bridge, which evaluates the declarations as the tree changes.
- `matches` and `declaration_index` find the paths at which a declaration may apply, and `group_reader` calls it there.
  `tallies` runs its counters, and `failures` logs its errors. `group_builder` and `members` turn its result into a
  group.
- `brief_locks` keeps locks that are held only briefly from being evaluated.
- `ledger` remembers what was in the tree, so that its absence can be a problem.
- `names` derives display names for clients.
- `dependencies` tracks the znodes that each evaluation read, so that it is repeated only when they change.
- `decoding` and `budget` limit the memory and CPU time of an evaluation.
- `tables` and `row_cache` provide the tables that show an application's details.

The remaining modules contain the declarations.
"""
