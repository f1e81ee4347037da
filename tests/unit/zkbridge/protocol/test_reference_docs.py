"""Test that the reference documentation for the WebSocket protocol and the REST API matches the source code."""

import re
from pathlib import Path
from typing import Any

import msgspec
import pytest

from dashboard.core.errors import HTTP_STATUS
from dashboard.live import browser_connection, consumer, hub
from tests import ROOT
from zkbridge.protocol.frames import (
    MAX_BROWSER_FRAME_BYTES,
    ClientFrame,
    Delta,
    ErrorFrame,
    Heartbeat,
    Hello,
    Snapshot,
)
from zkbridge.protocol.patch import apply_patch
from zkbridge.protocol.schema import TOPIC_VALUES, build_schema
from zkbridge.protocol.topics import TOPICS

PAGES = [*sorted(ROOT.glob("*.md")), *sorted(ROOT.glob("docs/**/*.md"))]


def read_sections(name: str) -> dict[str, str]:
    text = ROOT.joinpath("docs", name).read_text()
    matches = re.finditer(r"^###? ([^\n]+)\n(.*?)(?=^###? |\Z)", text, re.MULTILINE | re.DOTALL)
    return {match.group(1): match.group(2) for match in matches}


SECTIONS = read_sections("reference/protocol.md")
API = read_sections("reference/api.md")


def test_reference_lists_every_connection_state() -> None:
    states = re.findall(r"^\| `([a-z-]+)` \|", SECTIONS["Connection states"], re.MULTILINE)
    assert sorted(states) == sorted(build_schema()["definitions"]["Status"]["properties"]["state"]["enum"])


def test_reference_lists_every_topic_and_parameter() -> None:
    rows = dict(re.findall(r"^\| `(\w+)` \|(.*)\| `\w+` \|$", SECTIONS["Topics"], re.MULTILINE))
    assert rows.keys() == TOPICS.keys()
    all_parameters = {parameter for topic in TOPICS.values() for parameter in topic.parameters}
    for name, topic in TOPICS.items():
        documented = set(re.findall(r"`(\w+)`", rows[name])) & all_parameters
        assert set(topic.parameters) <= documented, name


def test_reference_lists_every_error_code_with_its_status() -> None:
    documented = dict(re.findall(r"^\| `([a-z-]+)` \| (\d+) \|", API["Errors"], re.MULTILINE))
    assert documented == {code: str(status) for code, status in HTTP_STATUS.items()}


def test_reference_matches_close_codes_and_limits() -> None:
    for code in (
        consumer.CLOSE_NOT_AUTHENTICATED,
        consumer.CLOSE_MALFORMED_FRAMES,
        consumer.CLOSE_FRAME_TOO_LARGE,
        consumer.CLOSE_CONNECTION_LIMIT,
        consumer.CLOSE_RATE_LIMITED,
        hub.CLOSE_TOO_SLOW,
    ):
        assert re.search(rf"^\| {code} \|", SECTIONS["Codes"], re.MULTILINE), code
    numbers = {int(text.replace(",", "")) for text in re.findall(r"\d[\d,]*", SECTIONS["Rules"])}
    assert numbers >= {
        MAX_BROWSER_FRAME_BYTES,
        browser_connection.MAX_UNACKED_FRAMES,
        browser_connection.MAX_UNACKED_BYTES // 1024,
        browser_connection.CAUGHT_UP_FRAMES,
        hub.ACK_TIMEOUT_SECONDS,
        hub.MAX_CONNECTIONS,
        hub.MAX_USER_CONNECTIONS,
        hub.MAX_TOPICS,
        hub.MAX_USER_TOPICS,
        hub.MAX_SEARCHES,
        hub.MAX_USER_SEARCHES,
    }


def test_example_session_follows_the_protocol() -> None:
    """Every frame must decode, deltas must be numbered consecutively, and each ack must count the frames received."""
    received = 0
    values: dict[str, tuple[int, int, Any]] = {}
    for line in re.search(r"```text\n(.*?)```", SECTIONS["Example session"], re.DOTALL).group(1).splitlines():  # type: ignore[union-attr]
        if line.startswith("> "):
            frame = msgspec.json.decode(line[2:], type=ClientFrame)
            if hasattr(frame, "processed"):
                assert frame.processed == received
            continue
        received += 1
        server_frame = msgspec.json.decode(line[2:], type=Hello | Heartbeat | Snapshot | Delta | ErrorFrame)
        if isinstance(server_frame, Snapshot):
            values[server_frame.topic] = (server_frame.epoch, server_frame.seq, server_frame.data)
        elif isinstance(server_frame, Delta):
            epoch, seq, value = values[server_frame.topic]
            assert (server_frame.epoch, server_frame.seq) == (epoch, seq + 1)
            values[server_frame.topic] = (epoch, server_frame.seq, apply_patch(value, server_frame.patch))  # type: ignore[arg-type]
    assert received == 9
    assert values["children?path=%2F"][2]["order"] == []


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_links_point_to_existing_files_and_headings(page: Path) -> None:
    for target, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", page.read_text()):
        target_file = page.parent / target if target else page
        assert target_file.exists(), target
        if anchor:
            headings = re.findall(r"^#+ (.+)$", target_file.read_text(), re.MULTILINE)
            assert anchor in {re.sub(r"[^\w -]", "", name).lower().replace(" ", "-") for name in headings}, anchor


def test_example_client_applies_merge_patches() -> None:
    code = re.search(r"```python\n(.*?)```", SECTIONS["Example client"], re.DOTALL).group(1)  # type: ignore[union-attr]
    scope: dict[str, Any] = {"__name__": "client"}
    exec(compile(code, "client.py", "exec"), scope)  # noqa: S102 - The code comes from this project's documentation.
    assert scope["merge"]({"a": 1, "b": {"c": 2, "d": 3}}, {"a": None, "b": {"c": 4}, "e": [5]}) == {
        "b": {"c": 4, "d": 3},
        "e": [5],
    }


def test_every_topic_has_a_value_type() -> None:
    assert TOPIC_VALUES.keys() == TOPICS.keys()
