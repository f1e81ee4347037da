"""Quotas and fair scheduling for limited resources, such as WebSockets, searches, bridge calls and jobs.

Each use of a resource occupies a slot. `FairPool` limits how many slots are held at once, and `FairQueue` makes work
wait until a slot is free. Slots are allocated by these rules:

1. While there is capacity, every request gets a slot. A quarter of the slots is reserved for users who can write.
2. When the pool is full, a user who holds few slots takes one from the user who holds the most.
3. If all users hold about the same number, the slot is taken from a user at the IP address with the most users. This
   limits an attacker who signs in under many names. There is no fixed limit per address, because a whole class or
   organization may share one address.

Users who can write never lose a slot to users who cannot.

Viewers who open the invite link from one address within a few seconds may all be the same client, so they are put into
groups that each share one quota (see `dashboard.accounts.viewers`). When a group has reached its limit, a viewer who
holds few slots takes one from the viewer in that group who holds the most.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import count
from typing import Generic, TypeVar

Item = TypeVar("Item", bound=Hashable)


@dataclass(frozen=True)
class Claimant:
    """The user, or group of viewers, that a slot is counted against. Claimants are compared by name only.

    Attributes:
        address: The client's network, from `dashboard.core.addresses.get_client_network`.
        can_write: Whether the claimant may use the reserved capacity.
        login: The individual username, if several viewers share this claimant.
    """

    name: str
    address: str = field(default="", compare=False)
    can_write: bool = field(default=False, compare=False)
    login: str = field(default="", compare=False)


class CapacityError(Exception):
    """No slot is available, either because of the per-user limit or because of the overall limit."""

    def __init__(self, user_limit_reached: bool = False) -> None:
        super().__init__()
        self.user_limit_reached = user_limit_reached


def find_busiest_address(addresses: Iterable[str], own_address: str) -> str:
    """Return the most frequent of ``addresses``. A client there must give up a slot to the client at ``own_address``.

    Raises:
        CapacityError: ``own_address`` is about as frequent as the busiest address.
    """
    counts = Counter(addresses)
    busiest = max(counts, key=counts.__getitem__, default=own_address)
    if counts[busiest] <= counts[own_address] + 1:
        raise CapacityError
    return busiest


class FairPool(Generic[Item]):
    """A set of at most ``size`` items, each of which is counted against a claimant."""

    def __init__(self, size: int, max_per_user: int) -> None:
        self._size = size
        self._max_per_user = max_per_user
        # Overrides of max_per_user, by claimant name.
        self.user_limits: Mapping[str, int] = {}
        self._holders: dict[Item, Claimant] = {}
        self._counts: Counter[Claimant] = Counter()

    def __iter__(self) -> Iterator[Item]:
        return iter(self._holders)

    @property
    def counts(self) -> Mapping[Claimant, int]:
        """The number of items of each claimant that holds any."""
        return self._counts

    def count_held(self, claimant: Claimant) -> int:
        return self._counts[claimant]

    def get_holder(self, item: Item) -> Claimant | None:
        return self._holders.get(item)

    def has_capacity(self, claimant: Claimant) -> bool:
        """Return whether ``claimant`` can add an item without evicting another."""
        reserved = 0 if claimant.can_write else self._size // 4
        return not self._is_at_limit(claimant) and len(self._holders) < self._size - reserved

    def acquire(self, item: Item, claimant: Claimant) -> Item | None:
        """Add an item, and return the item that was evicted for it, if any.

        Raises:
            CapacityError: There is no capacity, and no other item qualifies for eviction.
        """
        evicted = None
        if self._is_at_limit(claimant):
            evicted = self._pick_shared_item(claimant)
        elif not self.has_capacity(claimant):
            victim = self._pick_claimant_to_evict(claimant)
            evicted = next(held for held, holder in reversed(self._holders.items()) if holder == victim)
        if evicted is not None:
            self.release(evicted)
        self.assign(item, claimant)
        return evicted

    def assign(self, item: Item, claimant: Claimant) -> None:
        """Count an item against ``claimant`` without checking any limits. This replaces the item's previous holder."""
        self.release(item)
        self._holders[item] = claimant
        self._counts[claimant] += 1

    def release(self, item: Item) -> None:
        """Remove an item if it is present."""
        claimant = self._holders.pop(item, None)
        if claimant is not None:
            self._counts[claimant] -= 1
            if not self._counts[claimant]:
                del self._counts[claimant]

    def trim(self) -> list[Item]:
        """Evict and return the items that exceed `user_limits`."""
        evicted = []
        for claimant in [holder for holder in self._counts if holder.name in self.user_limits]:
            while self._counts[claimant] > self.user_limits[claimant.name]:
                item = self._pick_shared_item(claimant, force=True)
                self.release(item)
                evicted.append(item)
        return evicted

    def _is_at_limit(self, claimant: Claimant) -> bool:
        return self._counts[claimant] >= self.user_limits.get(claimant.name, self._max_per_user)

    def _pick_shared_item(self, claimant: Claimant, force: bool = False) -> Item:
        """Among the users who share ``claimant``, find the one who holds the most items, and return their newest item.

        Raises:
            CapacityError: The requesting user holds about as many items as that user, and ``force`` is false.
        """
        login_by_item = {item: holder.login for item, holder in self._holders.items() if holder == claimant}
        counts = Counter(login_by_item.values())
        top_login = max(counts, key=counts.__getitem__, default="")
        if not force and counts[top_login] <= counts[claimant.login] + 1:
            raise CapacityError(user_limit_reached=True)
        return next(item for item in reversed(login_by_item) if login_by_item[item] == top_login)

    def _pick_claimant_to_evict(self, claimant: Claimant) -> Claimant:
        """Return the claimant that loses an item to ``claimant``, or raise `CapacityError`."""
        own_count = self._counts[claimant]
        candidates = [other for other in self._counts if claimant.can_write or not other.can_write]
        victim = max(candidates, key=self.count_held, default=claimant)
        # With a difference of one, an eviction would only swap the positions of the two claimants.
        if self._counts[victim] > own_count + 1:
            return victim
        address = find_busiest_address((other.address for other in candidates), claimant.address)
        victim = max((other for other in candidates if other.address == address), key=self.count_held)
        if self._counts[victim] > own_count:
            return victim
        raise CapacityError


class FairQueue:
    """Limit concurrent work, and queue the rest fairly.

    Each piece of work is represented by a `Ticket`. Waiting tickets are ranked by three criteria, in this order: how
    many tickets the claimant already has, the size of the work, and how many tickets from the same address are waiting.
    Lower values are admitted first.

    One claimant can use at most half of the running slots and a tenth of the queue.
    """

    def __init__(self, max_running: int, max_waiting: int) -> None:
        self._running = FairPool[Ticket](max_running, max(1, max_running // 2))
        self._waiting = FairPool[Ticket](max_waiting, max(1, max_waiting // 10))
        self._sequence = count()

    def enqueue(self, claimant: Claimant, weight: int = 0) -> Ticket:
        """Queue work, and return its ticket. The caller must use the ticket in ``async with``, or release it.

        ``weight`` is the size of the work. Smaller work is admitted first.

        Raises:
            CapacityError: The queue is full.
        """
        own_count = self._running.count_held(claimant) + self._waiting.count_held(claimant)
        address_count = sum(ticket.claimant.address == claimant.address for ticket in self._waiting)
        rank = (own_count, weight, address_count, next(self._sequence))  # The lowest rank is admitted first.
        ticket = Ticket(self, claimant, rank)
        evicted = self._waiting.acquire(ticket, claimant)
        if evicted is not None:
            evicted.evict()
        self._admit_waiting()
        return ticket

    def release(self, ticket: Ticket) -> None:
        self._waiting.release(ticket)
        self._running.release(ticket)
        self._admit_waiting()

    def _admit_waiting(self) -> None:
        while eligible := [ticket for ticket in self._waiting if self._can_admit(ticket)]:
            ticket = min(eligible, key=lambda candidate: candidate.rank)
            self._waiting.release(ticket)
            self._running.assign(ticket, ticket.claimant)
            ticket.admitted.set_result(None)

    def _can_admit(self, ticket: Ticket) -> bool:
        return self._running.has_capacity(ticket.claimant) and not ticket.admitted.done()


class Ticket:
    """A position in a `FairQueue`.

    Entering the context waits for admission, and raises `CapacityError` if the ticket is evicted first. Leaving the
    context releases the slot.
    """

    def __init__(self, queue: FairQueue, claimant: Claimant, rank: tuple[int, ...]) -> None:
        self.claimant = claimant
        self.rank = rank
        self.admitted: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._queue = queue

    def evict(self) -> None:
        """Raise `CapacityError` in the task that is waiting for admission. Do nothing if the wait is already over."""
        if not self.admitted.done():
            self.admitted.set_exception(CapacityError())

    def release(self) -> None:
        self._queue.release(self)

    async def __aenter__(self) -> None:
        try:
            await self.admitted
        except BaseException:
            self.release()
            raise

    async def __aexit__(self, *_: object) -> None:
        self.release()
