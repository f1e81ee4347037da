"""Hold the text that describes the result of a scenario step, and parse the markup in that text."""

from __future__ import annotations

import re

from zkbridge.lab.narrative.types import EVENT_TAGS
from zkbridge.lab.scenarios.driver import ScenarioError
from zkbridge.protocol.base import Ms
from zkbridge.protocol.scenarios import ResultSpan

# Matches ' [event subject]' or '<reference>'. `StepResult` describes the markup.
_MARKUP = re.compile(
    r" \[(?P<event>\w+) (?P<subject>[^]]+)\]"
    r"|<(?P<text>(?P<node>node-\d+)|[Ss]erver (?P<server>\d+)|(?P<znode>/[^<>]*)|(?P<other>[^<>]+))>"
)


class StepResult:
    """The outcome of a scenario step. The scenario describes the outcome by setting ``text``.

    Students see the text as a headline until the next result replaces it, so the text must make sense on its own.
    Write the last result of a scenario in the past tense, because it stays on screen after the lab is reset.

    The text can contain markup:

    - '<node-3>', '<server 2>' and '</election>' link to a lab node, a server and a znode.
    - '[process_killed node-3]' is shown as a numbered marker that links to an event. The brackets contain the event's
      tag, followed by a process or a path. '[watch_fired /election/c_1]' matches all watches on that znode, and
      '[client_suspended *]' matches all clients.
    """

    def __init__(self, at: Ms) -> None:
        self.at = at
        self.text = ""


def compile_result(markup: str) -> tuple[str, list[ResultSpan]]:
    """Compile the markup of a `StepResult` to plain text and structured spans.

    Raises:
        ScenarioError: The markup has an unknown event tag, which could never match an event.
    """
    spans = []
    position = 0
    for match in _MARKUP.finditer(markup):
        spans.append(ResultSpan(markup[position : match.start()]))
        position = match.end()
        if match["event"]:
            if match["event"] not in EVENT_TAGS:
                raise ScenarioError(f"A step's result has the unknown event tag {match['event']!r}.")
            spans.append(ResultSpan(kind="event", ref=match["subject"], event=match["event"]))
        elif match["other"]:  # Other names, such as that of a leader that is not a lab node, get no link.
            spans.append(ResultSpan(match["other"]))
        for kind in ("node", "server", "znode"):
            if match[kind]:
                spans.append(ResultSpan(match["text"], kind, match[kind]))
    spans.append(ResultSpan(markup[position:]))
    return "".join(span.text for span in spans), [span for span in spans if span.text or span.event]
