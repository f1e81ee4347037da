"""The log of events: each with its moment, whom and what it concerns, and the event that caused it. Pure, bounded."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterator

from zkbridge.events.types import BULK_EVENTS, Event
from zkbridge.protocol.base import Ms, Path

MOST = 300
"""Events in each of the two lists."""

_KEYS = 2_000

_LATE = 1_000
"""ms by which a cause may seem to be later than its effect. What comes later still is no cause of that."""

Key = tuple[str, str]
"""What an event is known by to those that follow from it: ('deleted', '/election/c_1')."""


class Log:
    """Events as they become known. A cause and its effect may come in either order.

    ``aside``: a group with a page of its own, '' for none. Its events push out no others, and the story leaves them
    out."""

    def __init__(self, aside: Path = "") -> None:
        self._aside = aside
        self.shelves: tuple[OrderedDict[int, Event], OrderedDict[int, Event]] = OrderedDict(), OrderedDict()
        self.new: list[Event] = []
        """Events that the story has not placed yet."""
        self.dropped: Callable[[Event], None] = lambda event: None
        """Is told of each event that makes room."""
        self.readers: list[Callable[[Event], None]] = []
        """Are told of each event as it comes."""
        self._known: OrderedDict[Key, Event] = OrderedDict()
        self._waiting: OrderedDict[Key, list[Event]] = OrderedDict()
        self._count = 0

    def add(self, event: Event, cause: Key | None = None, key: Key | None = None) -> Event:
        """``cause``: the key of the event that this one follows from; ``key``: its own."""
        self._count += 1
        event.id = self._count
        shelf = self.shelves[isinstance(event, BULK_EVENTS) or self.is_aside(event)]
        shelf[event.id] = event
        if len(shelf) > MOST:
            self.dropped(shelf.popitem(last=False)[1])
        self.new.append(event)
        if key is not None:
            self.know(event, key)
        if cause is not None and cause in self._known:
            follow(event, self._known[cause])
        elif cause is not None:
            event.waits = True
            self._waiting.setdefault(cause, []).append(event)
        for reader in self.readers:
            reader(event)
        for store in (self._known, self._waiting):
            while len(store) > _KEYS:
                store.popitem(last=False)
        return event

    def is_aside(self, event: Event) -> bool:
        """Whether it is about the group that has a page of its own."""
        return bool(self._aside) and (event.group == self._aside or f"{event.path}/".startswith(f"{self._aside}/"))

    def know(self, event: Event, key: Key) -> None:
        """Those that wait for ``key``, and those that come, follow from ``event``."""
        self._known[key] = event
        self._known.move_to_end(key)
        for effect in self._waiting.pop(key, ()):
            if event.at - effect.at < _LATE:
                follow(effect, event)

    def retain(self, is_visible: Callable[[Event], bool]) -> None:
        """Forget the events that may no longer be shown, also as causes of others."""
        for shelf in self.shelves:
            for event in list(shelf.values()):
                if not is_visible(event):
                    del shelf[event.id]
                elif not all(map(is_visible, causes(event))):
                    event.cause = None
        self.new = list(filter(is_visible, self.new))
        self._known = OrderedDict((key, event) for key, event in self._known.items() if is_visible(event))

    def get(self, key: Key) -> Event | None:
        return self._known.get(key)

    def events(self) -> list[Event]:
        """In the order of time, a cause before its effects."""
        return sorted((event for shelf in self.shelves for event in shelf.values()), key=when)


def when(event: Event) -> tuple[Ms, int, int]:
    """To sort by: the moment, and a cause before its effects."""
    return event.at, sum(one.at == event.at for one in causes(event)), event.id


def causes(event: Event) -> Iterator[Event]:
    """What led to it, the last first."""
    cause = event.cause
    while cause is not None:
        yield cause
        cause = cause.cause


def follow(effect: Event, cause: Event) -> None:
    """A cause is never later than its effect: what the bridge heard of after a client had acted on it is moved back,
    and what caused that too."""
    if cause is effect or effect in causes(cause):
        return
    effect.cause, effect.waits = cause, False
    for one in causes(effect):
        one.at = min(one.at, effect.at)
