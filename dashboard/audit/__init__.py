"""The audit log.

`audit_log` writes entries, and `search` and `export` read them. `triggers` protects against tampering by making the
database table append-only.
"""
