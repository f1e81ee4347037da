"""Background jobs on subtrees: recursive delete, copy, move, import, restore, ACL change and diff.

Each job is stored as a database row (see `store`) and runs as a task in the web process (see `runner`). A job reads
pages of znodes and sends batches of operations through the bridge (see `context`). It can be canceled between batches.
A batch is never retried. If the reply to a batch is lost, the job ends with the status "unknown" and reports the
current state of the znodes.

A job that writes applies the plan of a dry run. See `operation`, `plan` and `applier`.

A *transfer* is any job that writes the znodes of a source to a destination: a copy, move, import, upload or restore.
Each compares both sides through `transfer_steps`, lets the `planner` decide about each znode, and has a
`transfer_dry_run` and a `transfer_run`. What sets one kind apart from a copy is in its `transfer_policy`.

The jobs are implemented in `delete`, `filtered_delete`, `transfer`, `restore`, `undo`, `upload`, `move`, `acls`,
`compare` and `directory_diff`. `sources` reads their input. The file formats are implemented in `export_format`,
`other_formats` and `zip_format`.

``operation.py`` runs a ``SubtreeOperation`` either as a dry run, which saves its steps in pages (``plan.py``), or to
apply them. ``applier.py`` compares each batch with the plan just before it writes it. docs/operations/data-safety.md
states the rule, and ``tests/integration/dashboard/test_plans.py`` checks it against another client's writes. Add each
new operation to that test.
"""
