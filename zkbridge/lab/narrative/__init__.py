"""Turn observations of the cluster into an event log, in which events are linked to their causes.

- `types` defines the events, `correlator` creates them, and `log` stores them.
- `descriptions` and `sentence` render events as text.
- `process` tracks the state of each process.
- `member_slots` assigns positions in the diagram.
- `detection` determines whether an application's leader crashed or resigned.
"""
