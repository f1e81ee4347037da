"""List and expire client sessions.

`registry` tracks sessions and computes their topics, and `churn` counts those that end. `commands` expires a session,
`expiry_impact` previews the effect on elections and locks, and `watches_query` lists watches.
"""
