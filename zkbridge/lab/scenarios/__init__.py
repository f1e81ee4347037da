"""Scenarios: scripted demonstrations for teaching. They use only the commands and topics that are available to users.

- `engine` runs a scenario, and `restore` resets the lab afterward. Both also carry out "Reset lab".
- `audience` asks the students a scenario's questions.
- `script` and `driver` provide the API for writing scenarios.
- `elections`, `watcher` and `clients` contain shared helpers.

Each of the other modules defines one scenario.
"""
