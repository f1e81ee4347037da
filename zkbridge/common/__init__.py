"""Code without I/O that both the bridge and the web process use, but that is not one of their messages.

- Configuration: `clusters`, `alert_rules` and `config_fields` parse it, and `connections` is the part that the Connect
  form edits.
- Untrusted input: `abbreviation` bounds text, `tree_content` tells what a text can quote, `patterns` compiles what
  users enter, and `protobuf` reads data without a schema.
- `backoff` spaces out retries, and `extras` names the optional dependencies.
"""

from collections.abc import Collection

# The demo creates this file in the web process's state directory, where the other commands see it too.
LAB_MARKER_FILE = "has-lab"


def format_too_old(subject: str) -> str:
    return f"{subject} is from before 1.0.0rc4. First follow 'zooscope docs upgrades' at commit 8799b745"


def is_old_schema(applied: Collection[tuple[str, str]]) -> bool:
    """Return whether a database is from before 1.0.0rc4, given the app and the name of each migration."""
    # A new database gets all migrations of `accounts` first, so an interrupted first run does not match.
    return ("jobs", "0001_initial") in applied and ("accounts", "0004_link_credentials") not in applied
