"""The audit log.

`audit_log` writes it, and `search` and `export` read it. `triggers` provides tamper protection by making the table
append-only.
"""
