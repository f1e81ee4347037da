"""Health checks, which warn before the ensemble fails.

`feature` runs the monitors, each of which evaluates some of the checks that `check` declares:

- The servers: `quorum`, `restarts`, `server_faults`, `server_resources` and `server_configuration`. They use
  `server_reports`, `server_names`, `load_source` and the table in `releases`.
- The tree: `tree_monitor` evaluates `tree_checks` with `tree_index`, `quotas`, `growth` and `oversized_sessions`.
- The clients and Zooscope itself: `applications`, `credentials`, `session_churn` and `zooscope`. `applications` also
  reports the `absences` that `services`, `providers`, `mass_failures` and `vanished` find.
- The users' rules: `rules`, `rule_kinds`, `rule_base` and `occurrences`.
- The scans on request: `scan_commands` starts them, and `scans` holds the results of `acls`, `replica_scan` and
  `replicas`.

`thresholds` and `trend` turn measurements into severities and forecasts. `tracker` follows each resulting problem from
pending to resolved, and `holds` keeps it open while a recovery is unproven. `incidents` and `silences` are stored
beside the problems, `subjects` resolves the names in a silence, and `report` combines everything into what users see.

Problems are ranked once, in ``report``, which also derives the status. Lists are cut only after ranking, and
notifications receive the whole list.

A problem resolves only if its check observes a recovery. ``holds.py`` delays that after a data loss or a split brain. A
dismissed or expired problem is *closed* instead: it leaves the list without being resolved. ``silences.py`` only marks
problems, so it affects neither the status nor the incidents.

The check of applications observes an absence like any other condition, so it is never unconfirmed for being gone.
"""
