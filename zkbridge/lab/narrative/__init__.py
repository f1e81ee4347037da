"""Narrate what happens in the lab, where the cause of most events is known.

- `types` defines the events, `correlator` creates them and links them to their causes, and `log` stores them.
- `process` tracks the state of each process.
- `descriptions` and `sentence` render events as text, and `wording` the `chains` of events.
- `summary`, `timeline` and `diagram` build the topics, and `feature` connects everything to the bridge.
"""
