"""Select the events of an incident whose subject is one application of a Dubbo registry, or all of them."""

import posixpath
import re
from collections.abc import Iterable, Iterator

from zkbridge.protocol.base import Ms
from zkbridge.protocol.events import ENSEMBLE_KINDS, ZOOSCOPE_KINDS, Event, EventKind
from zkbridge.protocol.prefixes import is_covered
from zkbridge.protocol.problems import Incident, Problem

MEMBER_KINDS: list[EventKind] = ["member-joined", "member-left"]

# Dubbo registers a process's URLs and its instance in different sessions, which end within this time of each other.
_MAX_REPEAT_MS = 60_000
_ADDRESS = re.compile(r"[^\s(]+:\d+")


def get_service_path(problem: Problem) -> str:
    """Return '/services/cart' for the subject '/dubbo/cart', and '/services' for '/dubbo'."""
    return posixpath.join(posixpath.dirname(problem.registry), "services") + problem.subject.removeprefix(
        problem.registry
    )


def select_own_events(incident: Incident, events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events of the ensemble, of the incident and of its subject's providers, each process only once."""
    problem = incident.problem
    services = (problem.subject, get_service_path(problem))
    provider = (
        "provider " if problem.subject == problem.registry else f"provider of {posixpath.basename(problem.subject)} ("
    )
    # By kind and address, the last event of a process that has been seen in only one of the two places.
    unpaired: dict[tuple[str, str], tuple[str, Ms]] = {}
    for event in events:
        if event.kind in ENSEMBLE_KINDS or event.kind in ZOOSCOPE_KINDS or event.incident == incident.id:
            yield event
        elif event.kind in MEMBER_KINDS:
            is_in_registry = event.application == problem.registry
            if event.name.startswith(provider) if is_in_registry else is_covered(services, event.application):
                address = _ADDRESS.search(event.name)
                key = (event.kind, address[0] if address else event.session)
                other_path, at = unpaired.pop(key, (event.application, 0))
                if other_path == event.application or event.at - at > _MAX_REPEAT_MS:
                    unpaired[key] = (event.application, event.at)
                    yield event
