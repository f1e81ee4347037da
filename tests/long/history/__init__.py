"""Compare the past trees with what racing clients really left. Run with ``make test-history``."""
