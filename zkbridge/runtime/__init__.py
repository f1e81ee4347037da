"""Sends topics to web processes."""
