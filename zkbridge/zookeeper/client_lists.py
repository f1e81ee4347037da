"""Lists of sessions and watches from four-letter words. The answers are not trusted."""

from __future__ import annotations

import re

from zkbridge.model.observations import parse_hex
from zkbridge.zookeeper.admin_server import Connection
from zkbridge.zookeeper.four_letter_words import NoAnswer, not_allowed, refusal, send
from zkbridge.zookeeper.tls import TlsContext

MAX_ANSWER = 4 * 1024 * 1024

MOST = 100_000
"""Lines of an answer that are read."""

_CONNECTION = re.compile(r"^ ?/?(\[?[\w.:%-]{2,80}\]?:\d{1,5})\[\d+\]\((.{0,600})\)$")


class NotSaid(Exception):
    """Raised if the server did not give the list. The text says why. ``allowed`` is false if the server does not allow
    this word, or if its answer is not valid."""

    def __init__(self, why: str, *, allowed: bool = True) -> None:
        super().__init__(why)
        self.allowed = allowed


async def ask(host: str, port: int, word: str, deadline: float, tls: TlsContext | None = None) -> str:
    """The answer of the server to ``word``, at most 4 MB. Raise `NotSaid`."""
    try:
        answer = await send(host, port, word.encode(), deadline, MAX_ANSWER, tls=tls)
    except NoAnswer as error:
        raise NotSaid(f"'{word}' failed: {error}") from None
    refused = refusal(answer)
    if refused == "not allowed":
        raise NotSaid(not_allowed(word), allowed=False)
    if refused:
        raise NotSaid("the server is not serving requests because it has no leader")
    text = answer.decode(errors="replace")
    if not text.strip():
        raise NotSaid(f"empty response to '{word}'")
    return text


def connections(text: str) -> list[Connection]:
    """The client connections with a session, from the answer to ``cons``. Wrong lines are ignored. Raise `NotSaid` if
    there is no valid line, because our own connection must be there."""
    found, lines = [], 0
    for line in text.splitlines()[:MOST]:
        matched = _CONNECTION.match(line)
        if matched is None:
            continue
        lines += 1
        fields = dict(pair.split("=", 1) for pair in matched[2].split(",") if "=" in pair)
        session = parse_hex(fields.get("sid", ""))
        if session:
            heard, received = float(_number(fields.get("lresp", ""))), fields.get("recved")
            requests = None if received is None else _number(received)
            found.append(Connection(session, matched[1], _number(fields.get("to", "")), heard, requests))
    if not lines:
        raise NotSaid("invalid response to 'cons'", allowed=False)
    return found


def watchers(text: str) -> dict[str, list[int]]:
    """The sessions that watch each znode, from the answer to ``wchp``."""
    found: dict[str, list[int]] = {}
    path = ""
    for line in text.split("\n")[:MOST]:
        if line.startswith("\t"):
            session = parse_hex(line.strip())
            if path and session:
                found.setdefault(path, []).append(session)
        elif line.startswith("/"):
            path = line.rstrip("\r")
    return found


def _number(text: str) -> int:
    return int(text) if re.fullmatch(r"\d{1,15}", text) else 0
