"""Hooks for schemathesis (SCHEMATHESIS_HOOKS): request bodies that are exports, requests that are valid, and a list of
answers.

Without them, hardly any made-up path would exist, and little of the API would be tested.
"""

from __future__ import annotations

import json
import os
import random
from pathlib import Path
from typing import Any

import schemathesis
from hypothesis import strategies as st

PATHS = ("/", "/app", "/app/a", "/app/b", "/app/b/c", "/copy", "/missing", "/zookeeper", "/zookeeper/config")
MAKING = "POST /api/znodes"
OPEN = [{"scheme": "world", "id": "anyone", "perms": "cdrwa"}]
SOUND: dict[str, Any] = {
    "acl": OPEN,
    "data": {"encoding": "text", "value": "x"},
    "version": -1,
    "aversion": -1,
    "znodes": 1_000,
    "name": "fuzz",
}
"""A random version is nearly never the current one, and ZooKeeper refuses nearly all random ACLs."""

ANSWERS = Path(os.environ["FUZZ_ANSWERS"])

_lines = st.fixed_dictionaries(
    {"path": st.sampled_from(["a", "a/b", "é", "../x", "", "a//b"])},
    optional={
        "acl": st.just(OPEN) | st.lists(st.dictionaries(st.text(max_size=5), st.text(max_size=5)), max_size=2),
        "text": st.text(max_size=20),
        "base64": st.sampled_from(["AP+A", "?", ""]),
        "kind": st.sampled_from(["persistent", "ephemeral", "container", "ttl", "sequential"]),
        "ttl": st.integers(),
        "locked": st.booleans(),
    },
)


@st.composite
def exports(draw: st.DrawFn) -> bytes:
    """Most exports look valid. In the others, some byte, line or field is wrong."""
    header = {
        "zooscope": "export",
        "format": 1,
        "path": "/app",
        "cluster": "demo",
        "at": "2026-11-26T10:00:00Z",
        "zxid": "0x1",
        "acl": draw(st.booleans()),
    }
    items = [{"path": "", "acl": OPEN}, *draw(st.lists(_lines, max_size=4, unique_by=lambda line: str(line["path"])))]
    end = {"end": True, "znodes": draw(st.sampled_from([len(items), len(items), 0, -1]))}
    text = b"".join(json.dumps(line).encode() + b"\n" for line in (header, *items, end))
    cut = draw(st.integers(0, len(text)))
    return draw(st.sampled_from([text, text, text, text[:cut], text[:cut] + b"\xff" + text[cut:]]))


schemathesis.openapi.media_type("application/x-ndjson", exports() | st.binary(max_size=200))


@schemathesis.hook
def before_call(context: Any, case: Any, kwargs: Any) -> None:
    """Change most requests so that they can succeed. The same request is always changed in the same way."""
    choose = random.Random(repr((case.query, case.body)))  # noqa: S311 - to repeat it is the point
    if choose.random() < 0.3:
        return
    new = (f"/app/new-{choose.randrange(1_000_000)}",) * len(PATHS) if case.operation.label == MAKING else ()
    for part in (case.query, case.body):
        if not isinstance(part, dict):
            continue
        for name in ("path", "to", "left", "right"):
            if isinstance(part.get(name), str) and choose.random() < 0.9:
                part[name] = choose.choice((*PATHS, *new))
        if "confirm" in part and choose.random() < 0.9:
            part["confirm"] = part.get("path")
        for name, sound in SOUND.items():
            if name in part and choose.random() < 0.7:
                part[name] = sound


@schemathesis.hook
def after_call(context: Any, case: Any, response: Any) -> None:
    with ANSWERS.open("a") as file:
        file.write(f"{case.operation.label} {response.status_code}\n")
