"""Rules of alerts in the configuration: ``[clusters.NAME.alerts.RULE]``. Pure, and strict."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, get_args

import msgspec

from zkbridge.protocol.alerts import RuleKind, Severity
from zkbridge.protocol.topics import BadTopic, check_path

MOST = 50
"""Rules that a cluster can have."""

LONGEST_TEXT = 500
"""Characters of a rule's own text."""

WEBHOOK = "webhook"
"""The name of the receiver that is a webhook."""

RECEIVER = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,59}")

LONGEST = 86_400
"""The longest time in a rule, in seconds."""

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9 ._-]{0,59}")
_COMMON = ("kind", "severity", "for", "clear_for", "to", "text")
_KEYS: dict[str, tuple[str, ...]] = {
    "no-quorum": (),
    "no-fault-tolerance": (),
    "server-down": (),
    "stale": (),
    "application": (),
    "outside-quorum": (),
    "separate-installations": (),
    "lag": ("above", "clear"),
    "latency": ("above", "clear"),
    "sessions": ("above", "clear"),
    "members": ("path", "below", "clear"),
}
"""What rules of each kind have besides. 'clear' may be left out."""


class Rule(msgspec.Struct, frozen=True, omit_defaults=True):
    """Fires when its condition has been true for ``hold`` seconds, and ends when it has been over for ``clear_for``
    seconds.

    ``lag`` (transactions), ``latency`` (ms) and ``sessions`` (ended within a minute) fire ``above`` a value and are
    over at ``clear`` or less. ``members`` of the group at ``path`` fires ``below`` a count, and is over from
    ``clear`` on.
    """

    kind: RuleKind
    severity: Severity = "warning"
    hold: float = msgspec.field(name="for", default=10)
    clear_for: float = 10
    above: float | None = None
    clear: float | None = None
    path: str = ""
    below: int | None = None
    to: tuple[str, ...] = ()
    """The receivers of its alerts, by name; all of them if it is empty."""
    text: str = ""
    """What messages say besides, such as what to do."""

    @property
    def over(self) -> float:
        """The value at which the condition is over."""
        if self.clear is not None:
            return self.clear
        return float(self.below or 0) if self.kind == "members" else (self.above or 0) * 0.8


DEFAULTS: dict[str, Rule] = {
    "no-quorum": Rule("no-quorum", "critical", hold=3, clear_for=3),
    "server-down": Rule("server-down", hold=5, clear_for=5),
    "lag": Rule("lag", hold=30, clear_for=30, above=1_000, clear=100),
    "stale": Rule("stale", hold=15, clear_for=5),
    # Shards are also without a leader for a few seconds during an election, and while a collection is created.
    "application": Rule("application", "critical", hold=15, clear_for=5),
    "outside-quorum": Rule("outside-quorum", hold=30, clear_for=5),
    "separate-installations": Rule("separate-installations", "critical", hold=3, clear_for=5),
}
"""The rules if the configuration has none."""


class BadRule(ValueError):
    """Raised for a rule that is not valid. ``words`` say what is wrong with ``key`` of the rule ``name``."""

    def __init__(self, words: str, name: str = "", key: str = "") -> None:
        super().__init__(words)
        self.words, self.name, self.key = words, name, key


def parse(tables: Any) -> dict[str, Rule]:
    """Read the tables of all rules, by name. Raise `BadRule`."""
    if not isinstance(tables, dict):
        raise BadRule("must be tables [clusters.NAME.alerts.RULE].")
    if len(tables) > MOST:
        raise BadRule(f"has {len(tables)} rules, but the limit is {MOST}.")
    return {name: _rule(name, table) for name, table in tables.items()}


def _rule(name: str, table: Any) -> Rule:
    if not _NAME.fullmatch(name):
        words = "the name must be 1 to 60 letters, digits, spaces, '.', '_' or '-', starting with a letter or digit."
        raise BadRule(words, name[:60])
    if not isinstance(table, dict):
        raise BadRule("must be a table.", name)
    kind = _chosen(name, table, "kind", get_args(RuleKind))
    if "severity" in table:
        _chosen(name, table, "severity", get_args(Severity))
    known = (*_COMMON, *_KEYS[kind])
    for key in table:
        if key not in known:
            raise BadRule(f"unknown key for the kind {kind}. Valid keys: {', '.join(known)}.", name, str(key)[:60])
    for key in _KEYS[kind]:
        if key not in table and key != "clear":
            raise BadRule(f"is required for the kind {kind}.", name, key)
    _check(name, kind, table)
    _check_message(name, table)
    try:
        return msgspec.convert(table, Rule)
    except msgspec.ValidationError:
        raise BadRule("is not valid.", name) from None


def _chosen(name: str, table: Mapping[str, Any], key: str, allowed: tuple[str, ...]) -> str:
    value = table.get(key)
    if value is None or not isinstance(value, str) or value not in allowed:
        what = "is required and must be" if key not in table else "must be"
        raise BadRule(f"{what} one of {', '.join(allowed)}.", name, key)
    return value


def _check(name: str, kind: str, table: Mapping[str, Any]) -> None:
    for key in ("for", "clear_for"):
        if key in table and not (_is_number(table[key]) and 0 <= table[key] <= LONGEST):
            raise BadRule(f"must be a number of seconds from 0 to {LONGEST:,}.", name, key)
    for key in ("above", "clear"):
        if key in table and not (_is_number(table[key]) and 0 <= table[key] < 1e15):
            raise BadRule("must be a non-negative number.", name, key)
    if "below" in table and not (type(table["below"]) is int and 1 <= table["below"] <= 100_000):
        raise BadRule("must be an integer from 1 to 100,000.", name, "below")
    if "path" in table:
        try:
            check_path(table["path"] if isinstance(table["path"], str) else "")
        except BadTopic as bad:
            raise BadRule(f"must be the path of a group. {bad.problem.message}", name, "path") from None
    if "clear" in table and "above" in table and table["clear"] > table["above"]:
        raise BadRule("must not exceed the value of above.", name, "clear")
    if "clear" in table and kind == "members" and table["clear"] < table["below"]:
        raise BadRule("must be at least the value of below.", name, "clear")


def _check_message(name: str, table: Mapping[str, Any]) -> None:
    to, text = table.get("to", []), table.get("text", "")
    if not isinstance(to, list) or not all(isinstance(one, str) and RECEIVER.fullmatch(one) for one in to):
        raise BadRule("must be a list of receiver names.", name, "to")
    if not isinstance(text, str) or len(text) > LONGEST_TEXT or not text.isprintable():
        raise BadRule(f"must be at most {LONGEST_TEXT} printable characters.", name, "text")


def _is_number(value: Any) -> bool:
    return type(value) in (int, float) and value == value
