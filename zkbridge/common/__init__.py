"""Code without I/O that both the bridge and the web process use, but that is not one of their messages.

- Configuration: `clusters` declares it, and `cluster_parsing`, `alert_rules` and `config_fields` parse it.
  `connections` is the part that the Connect form edits.
- Untrusted input: `abbreviation` bounds text, `tree_content` tells what a text can quote, `patterns` compiles what
  users enter, and `protobuf` reads data without a schema.
- `durations` formats times, `backoff` spaces out retries, and `extras` names the optional dependencies.
"""

# The demo creates this file in the web process's state directory, where the other commands see it too.
LAB_MARKER_FILE = "has-lab"
