"""Tests with large inputs or long simulations. They start no servers, but are too slow for ``make test``."""
