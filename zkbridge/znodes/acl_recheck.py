"""Checks again and again whether pages may show what they show, because no event says that an ACL has changed. Pure.

It is between the cluster state and the stream. A new topic waits until its znodes have been read again. Later they are
read every few seconds while somebody has the topic, once for all people.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

import msgspec

from zkbridge.protocol.base import Message, Ms, Path
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Znode
from zkbridge.runtime.topics import TopicSource

AGAIN = 3_000.0
"""ms between two reads. With the time for the answer, everything on pages was allowed at most 5 s ago."""


class AccessCheck:
    """Gives topics that are `ready`. Call `release` when nobody has a topic any more. ``shown`` gives the znodes of a
    topic. ``begun`` is called when a topic waits. Then read the paths from `due`, and give them to `answered`."""

    def __init__(
        self, source: TopicSource, shown: Callable[[Topic], Collection[Path]], begun: Callable[[], None] = lambda: None
    ) -> None:
        self._source, self._shown, self._begun = source, shown, begun
        self._topics: dict[str, Topic] = {}
        self._waiting: dict[str, Topic] = {}
        self._asked: list[str] = []
        self._read: set[Path] = set()
        """What was read lately. Without a connection it stays as it is, and so does what pages show."""
        self._read_at: Ms = -AGAIN
        self._answers = 0

    def ready(self, topic: Topic) -> bool:
        """Whether a topic can be shown now."""
        if topic.key not in self._topics:
            self._topics[topic.key] = topic
            if not self._read.issuperset(self._shown(topic)):
                self._waiting[topic.key] = topic
                self._begun()
        return topic.key not in self._waiting

    def release(self, topic: Topic) -> None:
        self._topics.pop(topic.key, None)
        self._waiting.pop(topic.key, None)

    def due(self, now: Ms) -> set[Path]:
        """The paths to read now: those of waiting topics, and every few seconds all."""
        self._asked = list(self._waiting)
        if 0 <= now - self._read_at < AGAIN:
            paths = {path for topic in self._waiting.values() for path in self._shown(topic)} - self._read
        else:
            self._read_at = now
            paths = {path for topic in self._topics.values() for path in self._shown(topic)}
            self._read &= paths
        if not paths:
            self._waiting.clear()  # what they waited for was read for another topic, or is gone
        return paths

    def answered(self, paths: set[Path], *, read: bool) -> None:
        """The paths from `due` were read. If there is no connection, waiting topics are shown without data."""
        if read:
            self._answers += not self._read.issuperset(paths)
            self._read |= paths
        for key in self._asked:
            self._waiting.pop(key, None)

    def stamp(self, topic: Topic) -> int:
        stamp = self._source.stamp(topic)
        return stamp + self._answers if topic.name == "znode" else stamp

    def value(self, topic: Topic, now: Ms) -> Message:
        value = self._source.value(topic, now)
        if isinstance(value, Znode) and value.preview and not self._read.issuperset(self._shown(topic)):
            return msgspec.structs.replace(value, data="", preview=0)
        return value
