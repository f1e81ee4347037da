"""The rules for the structure of the source code. ``make check`` runs them."""
