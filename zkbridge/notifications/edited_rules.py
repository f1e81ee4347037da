"""Store the rules that a user saved in the dashboard.

They are configuration, so unlike `zkbridge.storage.records`, they do not expire and are kept when the history is erased
or disabled.
"""

from __future__ import annotations

import logging

import msgspec

from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.base import Ms
from zkbridge.storage.database import Database, read_state, write_state

STATE_NAME = "rules"

logger = logging.getLogger(__name__)


class EditedRules(msgspec.Struct, frozen=True):
    rules: dict[str, Rule]
    user: str
    at: Ms


def read_rules(database: Database, hidden: PathFilter) -> EditedRules | None:
    """Return the saved rules, if any, and erase those about paths that are now hidden. Call it with `Database.call`."""
    with database.transaction() as connection:
        content = read_state(connection, STATE_NAME)
    try:
        stored: EditedRules | None = msgspec.json.decode(content or b"null", type=EditedRules | None)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        logger.warning("Cannot read the saved rules: %s. Using the configured rules.", error)
        return None
    if stored is None:
        return None
    rules = {name: rule for name, rule in stored.rules.items() if not (rule.path and hidden.hides(rule.path))}
    visible = msgspec.structs.replace(stored, rules=rules)
    if visible != stored:
        write_rules(database, visible)
        with database.transaction() as connection:  # Remove the paths from the write-ahead log too.
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
    return visible


def write_rules(database: Database, edited: EditedRules | None) -> None:
    """Save the rules, or None to use the configured ones. Call it with `Database.call`."""
    with database.transaction() as connection:
        write_state(connection, STATE_NAME, msgspec.json.encode(edited))
