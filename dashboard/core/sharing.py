"""Who gets a place where there are fewer than people want. One rule for pages, topics, searches, calls, jobs and more.

1. While there is room, whoever asks gets a place. The last quarter is kept for people who may act.
2. Once there is none, the person with the most places gives one back to somebody with fewer.
3. Where all have about as few, somebody at the address with the most people gives way: one person can join many times.
   An address alone is no reason to refuse anybody, for a class or a whole company may be behind it.

Many who joined by the viewers' link from one address in the same seconds can be one and the same, so they share the
places of one person (`dashboard.accounts.viewers.person`). Once these are all taken, the login with the most of them
gives one back to a login with fewer.

People who may act never give way to others. Pure, but for `Turns`, which lets people wait.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import count
from typing import Generic, TypeVar

Place = TypeVar("Place", bound=Hashable)


@dataclass(frozen=True)
class Person:
    """Who asks, from which ``address`` (`dashboard.core.addresses.customer`), and whether the person ``acts``,
    that is, may
    change something. ``login``: which of the logins that count as this person."""

    name: str
    address: str = field(default="", compare=False)
    acts: bool = field(default=False, compare=False)
    login: str = field(default="", compare=False)


class Full(Exception):
    """Raised if there is no place for this person. ``own``: because the person already has as many as one person
    may."""

    def __init__(self, own: bool = False) -> None:
        super().__init__()
        self.own = own


def crowd(addresses: Iterable[str], own: str) -> str:
    """The address with the most people. One of them must make room for somebody at ``own``. Raise `Full` if the numbers
    are about equal."""
    people = Counter(addresses)
    most = max(people, key=people.__getitem__, default=own)
    if people[most] <= people[own] + 1:
        raise Full
    return most


class Pool(Generic[Place]):
    """``size`` places. One person can have ``each``, or the number in ``limits``, which is by names."""

    def __init__(self, size: int, each: int) -> None:
        self._size, self._each = size, each
        self.limits: Mapping[str, int] = {}
        self._places: dict[Place, Person] = {}
        self._held: Counter[Person] = Counter()

    def __iter__(self) -> Iterator[Place]:
        return iter(self._places)

    def held(self, person: Person) -> int:
        """The number of places of ``person``."""
        return self._held[person]

    @property
    def people(self) -> Mapping[Person, int]:
        """Everybody with a place, and how many places each of them has."""
        return self._held

    def holder(self, place: Place) -> Person | None:
        return self._places.get(place)

    def has_room(self, person: Person) -> bool:
        """Whether there is a free place for ``person``."""
        kept = 0 if person.acts else self._size // 4
        return not self._has_all(person) and len(self._places) < self._size - kept

    def take(self, place: Place, person: Person) -> Place | None:
        """Give ``person`` a free place. Returns the place that was taken from somebody else for this, if any. Raise
        `Full`."""
        gone = None
        if self._has_all(person):
            gone = self._of_own(person)
        elif not self.has_room(person):
            giver = self._giver(person)
            gone = next(one for one in reversed(self._places) if self._places[one] == giver)
        if gone is not None:
            self.leave(gone)
        self.give(place, person)
        return gone

    def give(self, place: Place, person: Person) -> None:
        """Give this place to ``person``, whoever had it."""
        self.leave(place)
        self._places[place] = person
        self._held[person] += 1

    def leave(self, place: Place) -> None:
        """Return a place. Does nothing if nobody has it."""
        person = self._places.pop(place, None)
        if person is not None:
            self._held[person] -= 1
            if not self._held[person]:
                del self._held[person]

    def trim(self) -> list[Place]:
        """Take back what people have beyond the ``limits``, and return it."""
        gone = []
        for person in [one for one in self._held if one.name in self.limits]:
            while self._held[person] > self.limits[person.name]:
                gone.append(self._of_own(person, give=True))
                self.leave(gone[-1])
        return gone

    def _has_all(self, person: Person) -> bool:
        """Whether ``person`` has as many places as one person may."""
        return self._held[person] >= self.limits.get(person.name, self._each)

    def _of_own(self, person: Person, give: bool = False) -> Place:
        """The newest place of the login that has the most places of ``person``. Without ``give``, raise `Full` if the
        login that asks has about as many."""
        logins = {place: holder.login for place, holder in self._places.items() if holder == person}
        held = Counter(logins.values())
        most = max(held, key=held.__getitem__, default="")
        if not give and held[most] <= held[person.login] + 1:
            raise Full(own=True)
        return next(place for place in reversed(logins) if logins[place] == most)

    def _giver(self, person: Person) -> Person:
        """Who gives a place back to ``person``. Raise `Full` where nobody has to."""
        own = self._held[person]
        others = {other: held for other, held in self._held.items() if person.acts or not other.acts}
        most = max(others, key=others.__getitem__, default=person)
        if self._held[most] > own + 1:
            return most
        where = crowd((other.address for other in others), person.address)
        most = max((other for other in others if other.address == where), key=others.__getitem__)
        if self._held[most] > own:
            return most
        raise Full


class Turns:
    """Lets people do something, ``size`` at a time, while up to ``waiting`` others wait.

    People with fewer turns that run or wait go first, then smaller work, then people from addresses where fewer wait.
    One person can have at most half of the places, and a tenth of the queue, so that nobody waits long because of
    somebody else.
    """

    def __init__(self, size: int, waiting: int) -> None:
        self._busy = Pool[Turn](size, max(1, size // 2))
        self._waiting = Pool[Turn](waiting, max(1, waiting // 10))
        self._numbers = count()

    def take(self, person: Person, weight: int = 0) -> Turn:
        """Wait in line with this much work. The caller must enter the turn or give it up. Raise `Full` if too many
        wait."""
        own = self._busy.held(person) + self._waiting.held(person)
        crowd = sum(turn.person.address == person.address for turn in self._waiting)
        turn = Turn(self, person, (own, weight, crowd, next(self._numbers)))
        gone = self._waiting.take(turn, person)
        if gone is not None:
            gone.give_up()
        self._go_on()
        return turn

    def leave(self, turn: Turn) -> None:
        self._waiting.leave(turn)
        self._busy.leave(turn)
        self._go_on()

    def _go_on(self) -> None:
        while able := [turn for turn in self._waiting if self._busy.has_room(turn.person) and not turn.begun.done()]:
            turn = min(able, key=lambda one: one.rank)
            self._waiting.leave(turn)
            self._busy.give(turn, turn.person)
            turn.begun.set_result(None)


class Turn:
    """One of `Turns`. Entering its context waits until it is time, and can raise `Full`. Leaving the context ends the
    turn."""

    def __init__(self, turns: Turns, person: Person, rank: tuple[int, ...]) -> None:
        self.person, self.rank = person, rank
        self.begun: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._turns = turns

    def give_up(self) -> None:
        """Stop waiting. Does nothing if the turn has begun."""
        if not self.begun.done():
            self.begun.set_exception(Full())

    async def __aenter__(self) -> None:
        try:
            await self.begun
        except BaseException:
            self.leave()
            raise

    async def __aexit__(self, *_: object) -> None:
        self.leave()

    def leave(self) -> None:
        self._turns.leave(self)
