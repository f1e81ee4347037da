"""Erase from the SQLite database what may come from a path that has been added to ``hidden`` or ``redacted``.

This works on the stored JSON, before any feature reads it. A collection that `_Filter` does not know is erased.
"""

import hashlib
import logging
import sqlite3
from collections import Counter
from collections.abc import Sequence

import msgspec

from zkbridge.common.tree_content import find_event_subtree, find_problem_subtree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.text import format_count, format_list
from zkbridge.model.visibility import with_ancestors
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.events import Event
from zkbridge.protocol.groups import get_application_root
from zkbridge.protocol.patch import Json
from zkbridge.protocol.prefixes import get_prefixes_under, is_covered

# Each recorded segment mixes all topics, and what was set aside cannot be examined.
_ERASED_TABLES = ("segments", "chunks", "counts", "marks", "set_aside")

_NOUNS = {"events": "event", "incidents": "incident", "silences": "silence", "ended-sessions": "ended session"}

_UNRELATED_PATH = "/\0"  # No znode can have it.

_ERASED_MESSAGE = "The details were erased, because a path has been hidden or redacted."

# `zooscope serve` prints this logger's warnings on the terminal.
logger = logging.getLogger(__name__)


def encode_paths(paths: PathFilter) -> bytes:
    """Return the settings' fingerprint. It has hashes, because the file must not name a hidden path."""
    return msgspec.json.encode([sorted(map(_hash, paths.hidden)), sorted(map(_hash, paths.redacted))])


def find_added_paths(stored: bytes, current: PathFilter) -> list[Path]:
    """Return the paths that conceal more than the ``stored`` result of `encode_paths` did."""
    try:
        hidden, redacted = msgspec.json.decode(stored, type=tuple[set[str], set[str]])
    except msgspec.DecodeError, UnicodeDecodeError:  # It is not known which paths were applied.
        return [*current.hidden, *current.redacted]
    return [
        path
        for paths, applied in ((current.hidden, hidden), (current.redacted, hidden | redacted))
        for path in paths
        if applied.isdisjoint(map(_hash, with_ancestors([path])))
    ]


def _hash(path: Path) -> str:
    return hashlib.sha256(path.encode()).hexdigest()


def erase(connection: sqlite3.Connection, added: Sequence[Path], now_ms: Ms, *, no_purge_reason: str = "") -> None:
    """Erase what may come from the ``added`` paths, and store an event that says so, in one transaction.

    Args:
        no_purge_reason: Why the history process will not purge the recorded znodes, or '' if it will.
    """
    keep = _Filter(added).keep
    counts: Counter[str] = Counter()
    with connection:
        for table in _ERASED_TABLES:
            connection.execute(f"DELETE FROM {table}")
        for row in connection.execute("SELECT rowid, collection, key, value FROM records").fetchall():
            row_id, collection, key, content = row
            try:
                retained = keep(collection, key, msgspec.json.decode(content, type=dict))
            except ValueError, LookupError, TypeError, AttributeError, msgspec.DecodeError:  # The record is damaged.
                retained = None
            if retained is None:
                counts[_NOUNS.get(collection, "other record")] += 1
                connection.execute("DELETE FROM records WHERE rowid = ?", [row_id])
            else:
                connection.execute(
                    "UPDATE records SET value = ? WHERE rowid = ?", [msgspec.json.encode(retained), row_id]
                )
        counted = (format_count(counts[noun], noun) for noun in (*_NOUNS.values(), "other record") if counts[noun])
        detail = format_list(
            [*(() if no_purge_reason else ["their recorded data"]), "the time travel recording", *counted]
        )
        if no_purge_reason:
            detail += f". Their recorded znodes remain on disk, and do not expire, because {no_purge_reason}"
        event = Event("records-erased", now_ms, "zooscope", id=f"erased-{now_ms:.0f}", detail=detail)
        connection.execute(
            "REPLACE INTO records VALUES ('events', ?, ?, ?)", [event.id, now_ms, msgspec.json.encode(event)]
        )
    logger.warning("Paths are newly hidden or redacted: %s. Erased %s.", ", ".join(added), detail)


def is_about(paths: Sequence[Path], collection: str, key: str, content: bytes) -> bool:
    """Return whether a record may quote one of ``paths``, without being one that can quote any znode."""

    def is_erased(added: Sequence[Path]) -> bool:
        return _Filter(added).keep(collection, key, msgspec.json.decode(content)) is None

    return is_erased(paths) and not is_erased([_UNRELATED_PATH])


def scrub_alert(alert: Json, paths: Sequence[Path], message: str) -> Json:
    """Return a stored alert with ``message`` in place of any text that may come from ``paths``."""
    return _Filter(paths).scrub_alert(alert, message)


class _Filter:
    def __init__(self, added: Sequence[Path]) -> None:
        self._added = added

    def keep(self, collection: str, key: str, value: Json) -> Json | None:
        """Return what may remain of a record, or None."""
        subtree = "/"
        if collection.startswith("ensemble-") or collection in ("data-loss", "oversized-sessions"):
            subtree = ""
        elif collection == "events":
            subtree = find_event_subtree(value)
        elif collection == "problems":
            subtree = find_problem_subtree(value)
            value.pop("expected_effects", None)
        elif collection == "incidents":
            subtree = find_problem_subtree(value["problem"])
            value["problem"].pop("expected_effects", None)
            value["related"] = [
                problem for problem in value.get("related", ()) if not self._overlaps(find_problem_subtree(problem))
            ]
        elif collection in ("groups", "missing_znodes", "known_applications"):
            subtree = get_application_root(key)
        elif collection in ("absences", "watched-paths", "watched-leaders"):
            subtree = get_application_root(key.partition(":")[2])
        elif collection == "ended-sessions":
            subtree = "/" if value.get("name") else value.get("application", "")
        elif collection == "silences":
            is_quoted = any(path in f"{key} {value['reason']} {value.get('problem')}" for path in self._added)
            subtree = "/" if is_quoted else get_application_root(value.get("subject", ""))
        elif collection == "checkpoint":
            return value | {
                "znodes": {path: stat for path, stat in value["znodes"].items() if not self._overlaps(path)}
            }
        elif collection.startswith("charts-"):
            cells = zip(value["lines"], value["text"].split(" "), strict=False)
            retained = [(line, cell) for line, cell in cells if not self._overlaps(line[1])]
            return value | {"lines": [line for line, _ in retained], "text": " ".join(cell for _, cell in retained)}
        elif collection.startswith("notified-"):  # Without this record, the receiver's alert would never be closed.
            return self.scrub_alert(value, _ERASED_MESSAGE)
        return None if self._overlaps(subtree) else value

    def scrub_alert(self, alert: Json, message: str) -> Json:
        return alert | {name: self._scrub(alert[name], message) for name in ("firing", "resolution") if alert.get(name)}

    def _scrub(self, notification: Json, message: str) -> Json:
        check, subject = notification["alert"], notification["subject"]
        notification = notification | {"subject_name": "", "further_names": []}  # A group has other subjects too.
        kind = "application" if check == "application" else "znode" if subject.startswith("/") else ""
        if not self._overlaps(find_problem_subtree(notification | {"check": check, "subject_kind": kind})):
            return notification
        return notification | {
            "subject": "",
            "registry": "",
            "message": message,
            "evidence": "",
            "remedy": "",
            "url": "",
        }

    def _overlaps(self, subtree: str) -> bool:
        """Return whether ``subtree`` is a path at, under or above an added one."""
        return subtree.startswith("/") and bool(
            is_covered(self._added, subtree) or get_prefixes_under(self._added, subtree)
        )
