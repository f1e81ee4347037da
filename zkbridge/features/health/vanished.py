"""Find the applications that have vanished, instead of failing visibly.

The znodes of a running application can be deleted by mistake. ZooKeeper also removes an empty container within a minute
after its last member has left. Either way, nothing is left in the tree to show the outage.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from functools import partial

from msgspec.structs import replace

from zkbridge.features.applications.declarations import Declaration
from zkbridge.features.applications.detector import ApplicationDetector
from zkbridge.features.applications.known import Expected
from zkbridge.features.applications.registry import DECLARATIONS
from zkbridge.features.applications.required_znodes import ABSENCE_RETENTION_MS
from zkbridge.features.health.absences import Absence, is_concealed, is_undecided
from zkbridge.model.znode import join, name_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import ApplicationProblem
from zkbridge.protocol.problems import Problem
from zkbridge.runtime.context import Context

# How long an application must still exist after its last member has left, unless it is reported as down.
MAX_EMPTY_MS = 60_000
# After this long without members, an application's problem already describes a complete outage.
MIN_DOWN_MS = 15_000
# The applications that Zooscope has known the longest come first, so a flood of new ones cannot displace a Kafka.
MAX_VANISHED = 2_000

# The only member of a vanished application's problem. Silences and notifications treat it as a further failure.
ALL_MEMBERS = "all members"

CRITICAL_IMPACT = "The application, or some of its data, is probably unavailable to its clients."

_MESSAGE = "Its znodes have vanished, and no member has returned."
_REMEDY = (
    "If they were containers, which ZooKeeper removes once the last member has stopped, start the members. If the "
    "application has been retired or moved, dismiss this on Health."
)

_DECLARATIONS_BY_TITLE = {declaration.title: declaration for declaration in DECLARATIONS if declaration.must_exist}


def find_vanished(
    context: Context,
    detector: ApplicationDetector,
    unreadable: Container[Path],
    outages: Mapping[Path, Problem],
    now_ms: Ms,
    *,
    was_observed: bool,
) -> Iterator[Absence]:
    """Yield the expected applications that are gone, and stop expecting those that may go. The tree must be current.

    An application stays gone until it has a member. For example, a Kafka broker that is restarted after the deletion
    creates empty znodes, and exits.

    Args:
        unreadable: The applications that Zooscope can no longer read.
        outages: By application, its active critical problem without a key.
        was_observed: Whether the previous call was recent.
    """
    expectations = detector.known.expected
    count = 0
    for path, expected in list(expectations.items()):
        group = detector.get(path)
        is_recognized = group is not None and bool(group.kind)
        if is_recognized and expected.emptied_at_ms is None and expected.vanished_at_ms is None:
            continue
        declaration = _DECLARATIONS_BY_TITLE.get(expected.layout)
        is_new = expected.vanished_at_ms is None
        if declaration is None or (is_new and not was_observed) or path in unreadable or context.profile.is_managed:
            del expectations[path]
        elif is_new and is_undecided(context, detector, path, declaration):
            continue
        elif is_concealed(context, detector, path, declaration):
            del expectations[path]
        elif not is_new or _is_gone(context, path, declaration, is_recognized=is_recognized):
            vanished_at_ms = expected.vanished_at_ms or now_ms
            works_without_members = not is_new and group is not None and group.state == "detected"
            has_expired = now_ms - vanished_at_ms >= ABSENCE_RETENTION_MS
            if works_without_members or has_expired or (is_new and count >= MAX_VANISHED):
                del expectations[path]
                continue
            count += 1
            expectations[path] = replace(expected, vanished_at_ms=vanished_at_ms)
            members = _list_members(expected, outages.get(path), vanished_at_ms)
            yield Absence(
                path,
                declaration.title,
                ApplicationProblem(_MESSAGE, _REMEDY, "critical", subjects=members),
                evidence="Zooscope has seen it with members.",
                impact=CRITICAL_IMPACT,
                forget=partial(expectations.pop, path, None),
                closes_at=vanished_at_ms + ABSENCE_RETENTION_MS,
                subject_name=name_of(path),
                vanished=declaration,
            )
        elif expected.emptied_at_ms is None or (now_ms - expected.emptied_at_ms > MAX_EMPTY_MS and path not in outages):
            del expectations[path]


def _is_gone(context: Context, path: Path, declaration: Declaration, *, is_recognized: bool) -> bool:
    if declaration.lasting_child:
        return join(declaration.root_path(path), declaration.lasting_child) not in context.tree
    return not is_recognized


def _list_members(expected: Expected, outage: Problem | None, vanished_at_ms: Ms) -> list[str]:
    """Nothing gets worse if the application was already reported as down, so its problem keeps its members."""
    was_down = outage is not None and vanished_at_ms - (expected.emptied_at_ms or vanished_at_ms) >= MIN_DOWN_MS
    return list(outage.members) if outage is not None and was_down else [ALL_MEMBERS]
