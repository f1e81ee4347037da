"""Compare the protocol and API references with the code: every message, field, topic, parameter, action and code."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import msgspec
import pytest

from dashboard.core.errors import HTTP_STATUS
from dashboard.live import consumer, hub, open_page
from zkbridge.protocol import topics
from zkbridge.protocol.calls import METHODS
from zkbridge.protocol.frames import (
    MAX_BROWSER_FRAME_BYTES,
    Call,
    ClientFrame,
    Delta,
    ErrorFrame,
    Heartbeat,
    Hello,
    Result,
    Snapshot,
)
from zkbridge.protocol.patch import apply_patch
from zkbridge.protocol.schema import build_schema

ROOT = Path(__file__).resolve().parents[2]
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(ROOT.glob("docs/**/*.md"))]


def sections(name: str) -> dict[str, str]:
    text = ROOT.joinpath("docs", name).read_text()
    found = re.finditer(r"^###? ([^\n]+)\n(.*?)(?=^###? |\Z)", text, re.MULTILINE | re.DOTALL)
    return {match.group(1): match.group(2) for match in found}


SECTIONS = sections("reference/protocol.md")
API = sections("reference/api.md")
DEFINITIONS: dict[str, Any] = build_schema()["definitions"]


@pytest.mark.parametrize("name", DEFINITIONS)
def test_every_message_has_its_section_with_every_field_and_no_other(name: str) -> None:
    assert name in SECTIONS, f"docs/reference/protocol.md has no section {name!r}"
    told = set(re.findall(r"^\| `(\w+)` \|", SECTIONS[name], re.MULTILINE))
    assert told == DEFINITIONS[name]["properties"].keys() - {"op", "type"}


@pytest.mark.parametrize("name", DEFINITIONS)
def test_every_value_of_a_choice_and_every_default_is_told(name: str) -> None:
    for field, what in DEFINITIONS[name]["properties"].items():
        row = re.search(rf"^\| `{field}` \|.*$", SECTIONS[name], re.MULTILINE)
        if row is None:
            assert field in ("op", "type")
            continue
        for value in what.get("enum", []):
            assert f"`{value}`" in row.group() or value == "", f"{name}.{field} may be {value!r}"
        if "default" in what and what["default"] not in ([], {}):
            assert f"`{msgspec.json.encode(what['default']).decode()}`" in row.group(), f"default of {name}.{field}"
        assert ("| always |" in row.group()) == (field in DEFINITIONS[name].get("required", [])), f"{name}.{field}"


@pytest.mark.parametrize("frame", [Call, Result])
def test_the_frames_of_hubs(frame: type) -> None:
    for field in frame.__struct_fields__:  # type: ignore[attr-defined]
        assert f"`{field}`" in SECTIONS[frame.__name__] or f'"{field}"' in SECTIONS[frame.__name__]


def test_every_topic_and_parameter() -> None:
    rows = dict(re.findall(r"^\| `(\w+)` \|(.*)\| \[", SECTIONS["Topics"], re.MULTILINE))
    assert rows.keys() == topics.TOPIC_PARAMETERS.keys()
    for name, parameters in topics.TOPIC_PARAMETERS.items():
        told = set(re.findall(r"`(\w+)`", rows[name])) & set().union(*topics.TOPIC_PARAMETERS.values())
        assert parameters <= told, name


def test_every_action() -> None:
    for method in METHODS:
        assert f"`{method}`" in API["Actions"]


def test_every_code_with_its_status() -> None:
    told = dict(re.findall(r"^\| `([a-z-]+)` \| (\d+) \|", API["Errors"], re.MULTILINE))
    assert told == {code: str(status) for code, status in HTTP_STATUS.items()}


def test_close_codes_and_limits() -> None:
    for code in (
        consumer.CLOSE_NOT_AUTHENTICATED,
        consumer.CLOSE_MALFORMED_FRAMES,
        consumer.CLOSE_FRAME_TOO_LARGE,
        consumer.CLOSE_CONNECTION_LIMIT,
        consumer.CLOSE_RATE_LIMITED,
        hub.CLOSE_TOO_SLOW,
    ):
        assert re.search(rf"^\| {code} \|", SECTIONS["Codes"], re.MULTILINE), code
    rules = SECTIONS["Rules"]
    assert f"{MAX_BROWSER_FRAME_BYTES:,} bytes" in rules
    assert f"more than {open_page.MAX_UNACKED_FRAMES} frames or {open_page.MAX_UNACKED_BYTES // 1024} KiB" in rules
    assert f"all but {open_page.CAUGHT_UP_FRAMES} frames" in rules and f"After {hub.ACK_TIMEOUT_SECONDS:g} s" in rules
    for most, each, what in (
        (hub.MAX_CONNECTIONS, hub.MAX_USER_CONNECTIONS, "connections"),
        (hub.MAX_TOPICS, hub.MAX_USER_TOPICS, "topics with parameters"),
        (hub.MAX_SEARCHES, hub.MAX_USER_SEARCHES, "searches"),
    ):
        assert f"{each} {what} per user, {most:,} per web process" in rules
    assert consumer.MAX_MALFORMED_FRAMES + 1 == 9 and "ninth malformed frame" in rules


def test_the_example_is_a_possible_conversation() -> None:
    """Each frame is one, each delta follows on its snapshot, each ack counts what was received."""
    received = 0
    values: dict[str, tuple[int, int, Any]] = {}
    for line in re.search(r"```text\n(.*?)```", SECTIONS["Example session"], re.DOTALL).group(1).splitlines():  # type: ignore[union-attr]
        if line.startswith("> "):
            frame = msgspec.json.decode(line[2:], type=ClientFrame)
            if hasattr(frame, "n"):
                assert frame.n == received
            continue
        received += 1
        strict = msgspec.json.decode(line[2:], type=Hello | Heartbeat | Snapshot | Delta | ErrorFrame)
        if isinstance(strict, Snapshot):
            values[strict.topic] = (strict.epoch, strict.seq, strict.data)
        elif isinstance(strict, Delta):
            epoch, seq, value = values[strict.topic]
            assert (strict.epoch, strict.seq) == (epoch, seq + 1)
            values[strict.topic] = (epoch, strict.seq, apply_patch(value, strict.patch))  # type: ignore[arg-type]
    assert received == 9 and values["children?path=%2F"][2]["order"] == []


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_the_links_lead_somewhere(page: Path) -> None:
    """To a file that there is, and to a heading in it."""
    for target, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", page.read_text()):
        there = page.parent / target if target else page
        assert there.exists(), target
        if anchor:
            headings = re.findall(r"^#+ (.+)$", there.read_text(), re.MULTILINE)
            assert anchor in {re.sub(r"[^\w -]", "", name).lower().replace(" ", "-") for name in headings}, anchor


def test_the_client_can_be_read() -> None:
    code = re.search(r"```python\n(.*?)```", SECTIONS["Example client"], re.DOTALL).group(1)  # type: ignore[union-attr]
    scope: dict[str, Any] = {"__name__": "client"}
    exec(compile(code, "client.py", "exec"), scope)  # noqa: S102 - our own document
    assert scope["merge"]({"a": 1, "b": {"c": 2, "d": 3}}, {"a": None, "b": {"c": 4}, "e": [5]}) == {
        "b": {"c": 4, "d": 3},
        "e": [5],
    }
