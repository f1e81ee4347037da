"""The lowest layer of the web process: what all of its other packages share.

A request passes through `proxies`, `static_files`, `handler` and `csrf`, and `clusters` finds its cluster. `errors`
builds error responses, `limits` bounds each user's work, and `database_threads` runs the synchronous code.
"""
