"""What Zooscope says of a system, beside what the system says of itself."""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Callable
from typing import NamedTuple

from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.stack import LiveClient


class Told(NamedTuple):
    system: str
    name: str
    leader: str
    """A member's name; '' where nobody leads."""
    members: frozenset[str]


def told(page: LiveClient, path: str, called: Callable[[str], str]) -> Told | None:
    """What Zooscope says of the system at ``path``. ``called``: from its session the name of a member that does not
    write it into ZooKeeper."""
    group = page.values.get("groups", {}).get("groups", {}).get(path)
    if group is None:
        return None
    name = group["name"].rpartition("/")[2]  # before a common one, such as 'lock', stands its parent's
    names = {one["session"]: one.get("label") or called(one["session"]) for one in group["members"]}
    return Told(group["layout"], name, names.get(group.get("leader_session"), ""), frozenset(names.values()))


async def agree(
    page: LiveClient, path: str, truth: Callable[[], Told | None], called: Callable[[str], str] = str
) -> Told:
    """Wait until Zooscope says what ``truth`` does, which answers None until the system is as the test wants it."""
    deadline = time.monotonic() + 90 * TIMEOUT_SCALE
    while True:
        true = await asyncio.to_thread(truth)
        said = told(page, path, called)
        if true is not None and said == true:
            return true
        assert time.monotonic() < deadline, f"the system says {true}, Zooscope {said}"
        await asyncio.sleep(0.2)


async def says(page: LiveClient, path: str, pattern: str) -> None:
    """Wait until what is said of the system fits."""
    await _until(page, pattern, lambda: [page.values["groups"]["groups"][path]["message"]])


async def tells(page: LiveClient, pattern: str) -> None:
    """Wait until a chapter of the story fits."""

    def chapters() -> list[str]:
        story = page.values["summary"]
        return ["".join(part["text"] for part in story["entries"][one]["parts"]) for one in story["order"]]

    await _until(page, pattern, chapters)


async def _until(page: LiveClient, pattern: str, said: Callable[[], list[str]]) -> None:
    try:
        await page.until(f"{pattern!r} is said", lambda: any(re.fullmatch(pattern, one) for one in said()))
    except AssertionError as late:
        late.add_note("\n".join(["What is said:", *said()]))
        raise
