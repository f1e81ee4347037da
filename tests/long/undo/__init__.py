"""Undo random accidents through the command line. Run with ``make test-undo``."""
