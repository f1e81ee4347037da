"""Whether a client takes part in an election as it should. Pure.

A client is blamed for what it did: for its znode, and for the watches that it has. What it does not do is known only
with time, because a client may wait on purpose, or ask again and again in place of a watch. So it is blamed for that
only when it has sent nothing but pings for long, compared with the pauses that it has made before. Until then the
verdict is unknown, and says what is missing.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from zkbridge.model.seen_clients import ClientTrace, QueueActivity
from zkbridge.model.znode import name_of, parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.tracing import ElectionVerdict
from zkbridge.protocol.znodes import get_sequence_number

REST: Ms = 2_500
"""A client that asks for nothing in its election this long, though it is heard, has set the watches that it wants."""

TIDYING: Ms = 1_000
"""A client that came back, and then asks for nothing this long, does not delete its old znode."""

PATIENCE: Ms = 11_000
"""A client that asks for nothing there this long does not wait on purpose, if it has never made a longer pause. Many
that do wait choose 10 s or less."""

LONGEST_PAUSE: Ms = 30_000
"""Of two looks. Whoever looks less often learns too late of everything."""

LIBRARY = re.compile(r"_c_[0-9a-f-]{32,36}-|[0-9a-f]{32}__r?lock__")
"""Names of Curator and kazoo. Their recipes may wait for another znode than the one just ahead, as semaphores do, and
find their own znode again after a lost answer."""

_ELECTION = re.compile(
    r"elect(?!r)|leader(?!board)|latch|(?<![bc])lock|mutex|candidate|master|primary|chief", re.IGNORECASE
)
_READER = re.compile(r"(?:^|[^a-z])(?:read(?:er|lock)?|shared?|(?P<short>r))[^a-z]*$", re.IGNORECASE)
_OTHER = re.compile(
    r"queue|barrier|semaphore|permit|ticket|token|slot|lease|registry|member|service|instance|task|job|entr(?:y|ies)",
    re.I,
)


_UNSEEN = "Joined the election before tracing began."


class Place(NamedTuple):
    """A znode in line. ``session`` is its owner's, 0 if it is persistent."""

    path: Path
    session: int
    shares: bool = False
    """A reader: it waits only for writers."""


class Line:
    """All who stand in line, in order."""

    def __init__(self, places: Sequence[Place]) -> None:
        self.places = places
        self.at = {place.path: number for number, place in enumerate(places)}


class Judged(NamedTuple):
    verdict: ElectionVerdict
    says: str
    stays: bool = False
    """Whether it holds until the client does something there. What others do mends no mistake."""
    instead: str = ""
    """What the client should do instead, if it is wrong."""


HERD = "Watches all children, which causes a herd effect."

_ONE = "Watch only the predecessor."
_LOOK = "List the children again whenever a watch fires."
_NUMBERS = "Sort by the ten-digit sequence number."


def named(parent: Path, names: Collection[str]) -> bool | None:
    """Whether names tell that sequential znodes below ``parent`` are an election or a lock: None if they do not say."""
    nearest, other = name_of(parent), any(_OTHER.search(name) for name in names)
    if _ELECTION.search(nearest):
        return True
    if _OTHER.search(nearest):
        return False
    if _ELECTION.search(parent):
        return None if other else True
    if other or _OTHER.search(parent):
        return False
    return (
        True if names and all(re.match(r"[cn]_|candidate", name) or _ELECTION.search(name) for name in names) else None
    )


def reads(path: Path) -> bool:
    """Whether the name of a sequential znode tells that its client shares a lock with others of such names."""
    found = _READER.search(_kind(path))
    return found is not None and (not found["short"] or "lock" in parent_of(path).lower())


def waits(client: ClientTrace, path: Path) -> bool:
    """Whether it watches one znode beside its own, and that is ahead of it: that makes it an election or a lock,
    whatever the names are. Whoever watches several, or all of them, may only want to know who is there."""
    seen = client.queues.get(parent_of(path))
    if seen is None or seen.pending_requests or client.last_seen - seen.last_activity_at < REST:
        return False  # it may set more watches
    parent, own = parent_of(path), get_sequence_number(name_of(path))
    watched = [
        get_sequence_number(name_of(one)) for one in client.data_watches if parent_of(one) == parent and one != path
    ]
    return own is not None and len(watched) == 1 and watched[0] is not None and watched[0] < own


def woken_by(client: ClientTrace, path: Path) -> bool:
    """Whether the deletion of a znode would wake it."""
    return _watches(client, path) or _all_children(client, parent_of(path))


def doubt(judged: Judged | None, old: Collection[Path]) -> Judged | None:
    """The same if these znodes may have been its own before it crashed, which nothing proves."""
    if judged is None or judged.verdict != "right" or not old:
        return judged
    words = f"{judged.says} But {_names(old)} may be its own stale znode: a client at the same address disconnected"
    return Judged("unknown", f"{words} before this one connected.")


def judge(
    client: ClientTrace,
    path: Path,
    line: Line,
    left: Collection[Path] = (),
    *,
    waited: bool = True,
    helped: Callable[[Path], bool] = lambda ahead: False,
) -> Judged | None:
    """The verdict on one znode of a client. ``line`` has ``path``. ``left`` are znodes there that it
    had before it crashed. ``waited``: whether anybody has watched the one ahead there. ``helped``: whether another
    session may watch this znode for it. None while it cannot be known: then the last verdict holds.
    """
    parent = parent_of(path)
    seen = client.queues.get(parent)
    if seen is None:
        found = _judge(client, QueueActivity(), path, line, (), waited, helped)
        return found if found is not None and found.verdict == "right" else Judged("unknown", _UNSEEN)
    found = _judge(client, seen, path, line, left, waited or named(parent, ()) is True, helped)
    if found is None or found.verdict != "wrong":
        return found
    if LIBRARY.match(name_of(path)):
        return Judged("unknown", found.says)
    return found._replace(says=f"{found.says} {found.instead}")


def _judge(
    client: ClientTrace,
    seen: QueueActivity,
    path: Path,
    line: Line,
    left: Collection[Path],
    sure: bool,
    helped: Callable[[Path], bool],
) -> Judged | None:
    if seen.own_znodes.get(path) == "persistent":
        if not sure and not any(place.session for place in line.places):
            return Judged("unknown", "Creates persistent znodes, which is correct for a queue but not for an election.")
        words = "Created a persistent znode: if the client crashes, its successor waits forever."
        return Judged("wrong", words, instead="Make it ephemeral.")
    parent = parent_of(path)
    watched = [one for one in client.data_watches | client.child_watches if parent_of(one) == parent]
    if any(one not in line.at and get_sequence_number(name_of(one)) is not None for one in watched):
        return None  # an event is on its way to it
    if left:
        if seen.pending_requests or client.last_seen - seen.last_activity_at < TIDYING:
            return None
        words = f"Reconnected or restarted, and left its stale znode {_names(left)} in the election."
        return Judged("wrong", words, instead="Check for an existing znode before creating another.")
    ahead = _ahead(path, line)
    near = ahead if line.places[line.at[path]].shares else ahead[-1:]
    waits_for = next((place for place in reversed(near) if _watches(client, place.path)), None)
    all_children = _all_children(client, parent)
    if all_children and not (seen.listed_without_watch and (waits_for or not ahead)):
        lasts = waits_for is not None or client.last_seen - max(seen.last_direct_activity_at, seen.last_create_at) >= (
            PATIENCE if seen.listed_without_watch else REST
        )
        return Judged("wrong", HERD, True, _ONE) if lasts else None
    also = " It also watches all children, so it is notified of every change." if all_children else ""
    if not ahead:
        if line.at[path]:
            return Judged("right", "Shares the lock with its predecessors.")
        return _judge_first(client, seen, also, helped(path))
    if waits_for is not None:
        words = f"Watches its predecessor, {name_of(waits_for.path)}."
        if not waits_for.session:
            words += " That znode is not ephemeral, so it stays until it is deleted."
        return Judged("right", words + also)
    if (seen.pending_requests or client.last_seen - seen.last_activity_at < REST) and not _polls(seen):
        return None
    return _judge_resting(client, seen, path, line, ahead, sure, helped)


def _judge_first(client: ClientTrace, seen: QueueActivity, also: str, helped: bool) -> Judged | None:
    """Of who is first in line: whether it can know that. ``also``: what else it does."""
    if seen.last_read_at and not seen.deleted_sibling and seen.predecessor_count <= 0:
        return Judged("right", f"Has the lowest sequence number, so it leads.{also}")
    if seen.pending_requests or client.last_seen - seen.last_activity_at < REST:
        return None
    if not seen.last_read_at:
        return Judged("unknown", "Is first in line but has not listed the candidates.")
    if seen.deleted_sibling and seen.predecessor_count <= 0:
        words = f"Took over when {name_of(seen.deleted_sibling)} was deleted, without listing the candidates again."
        return Judged("unknown", f"{words} That is correct if it had seen no other candidate ahead.")
    if helped or _is_patient(client, seen):
        return Judged("unknown", "Is first in line but has not checked yet.")
    if seen.deleted_sibling:
        words = f"Took over when {name_of(seen.deleted_sibling)} was deleted, without listing the candidates again"
        return Judged("wrong", f"{words}, although it had seen others ahead.", True, _LOOK)
    return Judged("wrong", "Has no watch, so it does not know that it is first in line.", True, "List the candidates.")


def _judge_resting(
    client: ClientTrace,
    seen: QueueActivity,
    path: Path,
    line: Line,
    ahead: Sequence[Place],
    sure: bool,
    helped: Callable[[Path], bool],
) -> Judged | None:
    """Of who is not first, does not watch the one just ahead, and asks for nothing, or again and again. ``sure``: that
    this is an election or a lock, whoever takes part."""
    first, nearest = name_of(ahead[0].path), ahead[-1].path
    patient = _is_patient(client, seen)
    polls = patient and _polls(seen)
    if seen.deleted_sibling:
        if patient:
            return Judged(
                "unknown",
                f"Was notified that {name_of(seen.deleted_sibling)} was deleted, "
                "but has not listed the candidates yet.",
            )
        words = f"Took over when {name_of(seen.deleted_sibling)} was deleted, without listing the candidates again"
        return Judged("wrong", f"{words}, although {first} is still ahead of it.", True, _LOOK)
    watched = [place.path for place in line.places if place.path != path and _watches(client, place.path)]
    if watched:
        words = f"Watches {_names(watched)} instead of its predecessor, {name_of(nearest)}."
        if polls:
            return Judged("unknown", f"{words} However, it also polls.")
        if patient and not seen.watches_sibling:
            return Judged("unknown", f"{words} However, it has not set a watch since it last listed the candidates.")
        if _may_share(path, watched, ahead):
            return Judged("unknown", f"{words} That is correct if it shares a lock with the candidates in between.")
        if any(one in watched for one in _ahead_as_text(path, line)):
            words = f"Sorts names as text, not by sequence number: {words[0].lower()}{words[1:]}"
            return Judged("wrong", words, True, _NUMBERS)
        return Judged("wrong", words, True, _ONE)
    if polls:
        words = f"Polls instead of watching, so it will be slow to notice when {name_of(nearest)} is deleted."
        return Judged("unknown", words)
    if helped(nearest):
        words = f"Has no watch, but another session from the same host watches {name_of(nearest)}"
        return Judged("unknown", f"{words} and may belong to the same program.")
    if patient:
        return Judged(
            "unknown", f"Has no watch. Unless it polls, it will not notice when {name_of(nearest)} is deleted."
        )
    if not seen.last_read_at and not sure:
        return Judged("unknown", "Has no watch and never listed the candidates. It may not be running an election.")
    own = [one for one in (path, parent_of(path)) if _watches(client, one)]
    words = f"Watches only {_names(own)}" if own else "Has no watch"
    words += f", so it will never notice when {name_of(nearest)} is deleted."
    if seen.last_read_at and None in _ahead_as_text(path, line):
        words += " It may be sorting names as text, which would put it first."
        return Judged("wrong", words, True, _NUMBERS)
    return Judged("wrong", f"{words} It must not act as the leader: {first} is first in line.", True, _ONE)


def _is_patient(client: ClientTrace, seen: QueueActivity) -> bool:
    """Whether it may still look again by itself."""
    return client.last_seen - seen.last_activity_at < max(PATIENCE, 2 * min(seen.max_read_interval_ms, LONGEST_PAUSE))


def _polls(seen: QueueActivity) -> bool:
    """Whether it has looked again though nothing had woken it."""
    return seen.read_count > 1 and seen.last_read_at - seen.reads_since >= REST


def _may_share(path: Path, watched: Collection[Path], ahead: Sequence[Place]) -> bool:
    """Whether all between it and the one that it watches are called as itself is, and that one is not: so readers wait
    for a writer."""
    kinds = [_kind(place.path) for place in ahead]
    last = max((number for number, kind in enumerate(kinds) if kind != _kind(path)), default=-1)
    return last >= 0 and ahead[last].path in watched


def _kind(path: Path) -> str:
    """A sequential name without its number."""
    return name_of(path)[:-10]


def _ahead_as_text(path: Path, line: Line) -> list[Path | None]:
    """Who would be just ahead if names were compared as text: whole, or their numbers without zeros. None: nobody."""
    found: list[Path | None] = []
    for text in (name_of, lambda one: str(get_sequence_number(name_of(one)))):
        before = [place.path for place in line.places if text(place.path) < text(path)]
        found.append(max(before, key=text, default=None))
    return found


def _ahead(path: Path, line: Line) -> Sequence[Place]:
    """Those that it has to wait for."""
    at = line.at[path]
    before = line.places[:at]
    return [place for place in before if not place.shares] if line.places[at].shares else before


def _watches(client: ClientTrace, path: Path) -> bool:
    """Whether it watches this znode itself. A watch for its children also tells of its deletion."""
    return any(
        path in paths
        for paths in (client.data_watches, client.child_watches, client.persistent_watches, client.recursive_watches)
    )


def _all_children(client: ClientTrace, parent: Path) -> bool:
    return (
        parent in client.child_watches
        or parent in client.persistent_watches
        or _covers(client.recursive_watches, parent)
    )


def _covers(roots: Collection[Path], path: Path) -> bool:
    return any(root == "/" or path == root or path.startswith(root + "/") for root in roots)


def _names(paths: Collection[Path]) -> str:
    names = sorted(map(name_of, paths))
    return ", ".join(names[:3]) + (" …" if len(names) > 3 else "")
