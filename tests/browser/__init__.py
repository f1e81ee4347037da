"""End-to-end tests that drive the UI in Chromium against a running demo (``make demo``).

The tests share one demo and depend on running order. The number in each file name sorts the read-only tests first and
the destructive tests last. `page` has the page object, and `conftest` has the fixtures.
"""
