"""Generators of screenshots: `ui_states` for visual review, and `docs_images` for the documentation."""
