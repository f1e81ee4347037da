"""Select the events of an incident whose subject is one application of a Dubbo registry."""

import posixpath
import re
from collections.abc import Iterable, Iterator

from zkbridge.protocol.base import Ms
from zkbridge.protocol.events import ENSEMBLE_KINDS, ZOOSCOPE_KINDS, Event
from zkbridge.protocol.problems import Incident

# Dubbo registers a process's URLs and its instance in different sessions, which end within this time of each other.
_MAX_REPEAT_MS = 60_000
_ADDRESS = re.compile(r"[^\s(]+:\d+")


def select_own_events(incident: Incident, events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events of the ensemble, of the incident and of the application's providers, each process only once."""
    problem = incident.problem
    name = posixpath.basename(problem.subject)
    services = (problem.subject, posixpath.join(posixpath.dirname(problem.registry), "services", name))
    # By kind and address, the last event of a process that has been seen in only one of the two places.
    unpaired: dict[tuple[str, str], tuple[str, Ms]] = {}
    for event in events:
        if event.kind in ENSEMBLE_KINDS or event.kind in ZOOSCOPE_KINDS or event.incident == incident.id:
            yield event
        elif event.kind in ("member-joined", "member-left"):
            is_provider = event.application == problem.registry and event.name.startswith(f"provider of {name} (")
            if is_provider or event.application in services:
                address = _ADDRESS.search(event.name)
                key = (event.kind, address[0] if address else event.session)
                other_path, at = unpaired.pop(key, (event.application, 0))
                if other_path == event.application or event.at - at > _MAX_REPEAT_MS:
                    unpaired[key] = (event.application, event.at)
                    yield event
