"""Tests that deliver notifications to local HTTP servers. Each delivery through Apprise starts a process."""
