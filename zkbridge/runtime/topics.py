"""Where the publisher gets the values of topics from."""

from __future__ import annotations

from typing import Protocol

from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.topics import Topic


class TopicSource(Protocol):
    """Where values come from: the cluster state, or something in front of it."""

    def value(self, topic: Topic, now: Ms) -> Message:
        """The topic's value at ``now``."""

    def stamp(self, topic: Topic) -> int:
        """Rises when the value of the topic may have changed."""
