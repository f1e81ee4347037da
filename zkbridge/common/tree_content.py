"""Tell which subtree the text of a problem or an event can quote.

A new ``hidden`` or ``redacted`` path in that subtree erases the record.
Each function returns '' for a record that has nothing from the tree, and '/' if it can be from anywhere, as a client's
name can. Problems and events are passed as JSON, because earlier releases may have recorded them.
"""

from __future__ import annotations

import re

from zkbridge.protocol.base import Path
from zkbridge.protocol.groups import get_application_root
from zkbridge.protocol.patch import Json

# A check that names a client other than its subject also gives the session.
_SESSION = re.compile(r"[Ss]ession 0x")
_PATH = re.compile(r"(?:^|[\s`])/")


def find_problem_subtree(problem: Json) -> Path:
    text = f"{problem['message']} {problem.get('evidence', '')}"
    return _find_check_subtree(problem["check"], problem["subject_kind"], problem["subject"], text)


def find_event_subtree(event: Json) -> Path:
    path: Path = event.get("path", "")
    application: Path = event.get("application", "")
    if event["source"] == "check":
        kind = "znode" if path else "application" if application else "session" if event.get("session") else ""
        check = event.get("problem", "").partition(":")[0]
        return _find_check_subtree(check, kind, path or application, event.get("detail", ""))
    if event["kind"] in ("member-joined", "member-left", "shard-leader-elected"):
        return get_application_root(application) or "/"
    if event.get("name") or (event["source"] == "tree" and event.get("detail")):
        return "/"
    return path or get_application_root(application)


def _find_check_subtree(check: str, subject_kind: str, subject: str, text: str) -> Path:
    if subject_kind == "application":
        return get_application_root(subject)
    if subject_kind == "session" or check == "quota" or _SESSION.search(text):  # Quotas are stored under /zookeeper.
        return "/"
    if subject_kind == "znode":
        return get_application_root(subject)  # A notification does not say whether its path is an application's.
    return "/" if _PATH.search(text) else ""
