"""The encoder for JSON columns that hold text from users or from ZooKeeper."""

import json
import re
from typing import Any

# Matches U+0000 and surrogates in JSON text. It also consumes each escaped backslash, so that the second backslash of
# the pair is not mistaken for the start of an escape sequence.
_UNSTORABLE_PATTERN = re.compile(r"(?P<backslash>\\\\)|\\u0000|[\ud800-\udfff]")


class PortableJsonEncoder(json.JSONEncoder):
    """Encode JSON so that SQLite and PostgreSQL store the same strings.

    PostgreSQL rejects U+0000 and unpaired surrogates, so they are replaced with U+FFFD. Non-ASCII characters are not
    escaped: PostgreSQL would decode the escapes but SQLite would not, so a text search would give different results.
    """

    def encode(self, value: Any) -> str:
        text = json.dumps(value, ensure_ascii=False)
        return _UNSTORABLE_PATTERN.sub(lambda match: match["backslash"] or "\N{REPLACEMENT CHARACTER}", text)
