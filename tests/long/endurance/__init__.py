"""The endurance test: Zooscope must stop growing beside a busy cluster. See docs/development/testing.md."""
