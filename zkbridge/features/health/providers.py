"""Find the Dubbo interfaces that have lost their providers, and the applications that they belonged to.

Consumers can register for an interface that nobody has ever provided, so a missing provider is an outage only if
Zooscope remembers it. `zkbridge.features.applications.declarations.Interfaces` describes the keys.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from itertools import islice

import msgspec
from msgspec.structs import replace

from zkbridge.features.applications.declarations import Interfaces
from zkbridge.features.applications.detector import ApplicationDetector
from zkbridge.features.applications.dubbo import REGISTRY, get_interface_key
from zkbridge.features.applications.required_znodes import ABSENCE_RETENTION_MS
from zkbridge.features.health.absences import Absence
from zkbridge.model.clock_steps import shift_fields, shift_values
from zkbridge.model.text import format_count, format_names, sanitize_name
from zkbridge.model.znode import join, parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import ApplicationProblem
from zkbridge.protocol.topics import MAX_PATH_BYTES
from zkbridge.storage.records import Collection, Record, RecordStore

# An application registers and removes its interfaces one at a time. One that it lacks for longer has been dropped.
MIN_DROPPED_MS = 30_000
# The same after an outage, when the application may still be starting, or crashing again.
MIN_DROPPED_AFTER_OUTAGE_MS = 300_000
# If all providers and all consumers leave within this time, they have probably failed together.
MAX_JOINT_FAILURE_MS = 60_000
# For each registry, this limits the departed providers, and separately the dismissed interfaces.
MAX_REMEMBERED_KEYS = 20_000
MAX_DELETED_REGISTRIES = 10
_DISMISSAL_RENEWAL_MS = 3_600_000

_IMPACT = "Calls fail, and consumers that check for a provider fail to start."
_EVIDENCE = "Zooscope has seen a provider, and the registry had consumers when it left, or since."
_RETIRED = "has been retired, dismiss this on Health."


class _Departure(msgspec.Struct, frozen=True):
    """The last provider of a key.

    Attributes:
        running_since_ms: Since when the application has been providing other interfaces, but not this one.
        needed_key: What consumers ask for in vain, or '' if none does.
        is_held: Whether it stays a problem if the consumers leave, because they may have failed for lack of it.
    """

    application: str
    left_at_ms: Ms
    running_since_ms: Ms | None = None
    needed_key: str = ""
    is_held: bool = False
    is_dropped: bool = False

    def get_problem_key(self, key: str) -> str:
        """Return the key of the problem that this is a part of, or '' if there is none."""
        if not self.needed_key:
            return ""
        if self.is_dropped:
            return f"dropped:{sanitize_name(key)}"
        is_down = self.running_since_ms is None or self.is_held
        return f"no-provider:{sanitize_name(self.application)}" if is_down else ""


class _Registry(msgspec.Struct, frozen=True):
    """The memory of one registry.

    Attributes:
        providers: The application of each key that had a provider when Zooscope last looked.
        dismissed: For each key whose lack of a provider was dismissed, about when it last had consumers.
        consumed: The keys that had consumers when Zooscope last looked.
        consumers_left_at_ms: When each key that had consumers within the last minute lost them.
    """

    providers: dict[str, str] = {}
    departures: dict[str, _Departure] = {}
    dismissed: dict[str, Ms] = {}
    consumed: frozenset[str] = frozenset()
    consumers_left_at_ms: dict[str, Ms] = {}

    def shift(self, step_ms: float) -> _Registry:
        fields = ("left_at_ms", "running_since_ms")
        departures = {key: shift_fields(departure, step_ms, *fields) for key, departure in self.departures.items()}
        shifted = replace(self, departures=departures, dismissed=shift_values(self.dismissed, step_ms))
        return replace(shifted, consumers_left_at_ms=shift_values(self.consumers_left_at_ms, step_ms))


class ProviderMemory:
    """Remember the providers of each Dubbo registry for a day after they have left, also across restarts.

    Args:
        is_active: Returns whether the registry at a path has an active problem with a key.

    Attributes:
        unrecovered: The path and key of each active problem from which the last update has removed an interface that
            still has no provider. If the problem ends now, that is no recovery. For example, the interface has become
            a problem of its own, or the consumers of a replaced version have left.
    """

    def __init__(self, detector: ApplicationDetector, is_active: Callable[[Path, str], bool]) -> None:
        self._is_active = is_active
        self._detector = detector
        self._registries: dict[Path, _Registry] = {}
        self.unrecovered: set[tuple[Path, str]] = set()

    def persist(self, records: RecordStore) -> None:
        def list_records() -> dict[str, Record[_Registry]]:
            return {path: Record(None, item) for path, item in self._registries.items() if len(path) <= MAX_PATH_BYTES}

        def restore(saved: Mapping[Path, _Registry], stopped_at: Ms) -> None:
            self._registries = dict(saved) | self._registries

        def get_version() -> object:
            return dict(self._registries)

        records.register(Collection("providers", _Registry, list_records, restore, get_version, shift=_Registry.shift))

    def on_clock_step(self, step_ms: float) -> None:
        self._registries = {path: registry.shift(step_ms) for path, registry in self._registries.items()}

    def update(self, now_ms: Ms, unobserved_ms: float) -> Iterator[Absence]:
        """Compare the providers with a current tree, and yield the problems.

        Args:
            unobserved_ms: The time since the previous call. A missing provider may have left that long ago.
        """
        detector = self._detector
        deleted_count = 0
        self.unrecovered = set()
        for path in dict.fromkeys([*self._registries, *detector.interfaces]):
            registry = self._registries.get(path, _Registry())
            if unobserved_ms >= ABSENCE_RETENTION_MS:
                registry = replace(registry, providers={})
            is_active = partial(self._is_active, path)
            interfaces = detector.interfaces.get(path)
            if interfaces is not None:
                before, registry = registry.departures, _follow(registry, interfaces, is_active, now_ms)
                for key in before.keys() & registry.departures.keys():
                    problem_key = before[key].get_problem_key(key)
                    if problem_key != registry.departures[key].get_problem_key(key) and is_active(problem_key):
                        self.unrecovered.add((path, problem_key))
            elif detector.get_declaration(path) is not REGISTRY and path not in detector.pending_groups:
                # The registry's deletion is a problem of its own. Only the outages that were reported before remain.
                interfaces = Interfaces()
                departures = _follow(registry, interfaces, is_active, now_ms).departures.items()
                registry = _Registry(
                    departures={k: item for k, item in departures if is_active(item.get_problem_key(k))}
                )
                deleted_count += bool(registry.departures)
                if not registry.departures or deleted_count > MAX_DELETED_REGISTRIES:
                    self._registries.pop(path, None)
                    continue
            self._registries[path] = registry
            yield from self._list_outages(path, interfaces, now_ms)
            if interfaces is not None:
                yield from self._list_unexplained(path, interfaces, now_ms)

    def _list_outages(self, path: Path, interfaces: Interfaces | None, now_ms: Ms) -> Iterator[Absence]:
        """Yield a problem for each application that is down, and for each interface that a running one has dropped."""
        outages: defaultdict[str, dict[str, _Departure]] = defaultdict(dict)
        for key, departure in self._registries[path].departures.items():
            if problem_key := departure.get_problem_key(key):
                outages[problem_key][key] = departure
        for problem_key, departures in outages.items():
            keys = sorted({departure.needed_key for departure in departures.values()})
            first = next(iter(departures.values()))
            application = first.application
            name = f"The application {sanitize_name(application)}" if application else "An application without a name"
            if first.is_dropped:
                message = f"{keys[0]} has no provider. {name} has been running without it."
                remedy = f"Deploy a version that provides the interface. If it {_RETIRED}"
            else:
                state = "has no provider" if first.running_since_ms is None else "has returned only in part"
                message = f"{name} {state}. Consumers lack {_format_interfaces(keys)}."
                remedy = f"Start the application, and read its logs. If it {_RETIRED}"
            services = (join(path, application), join(join(parent_of(path), "services"), application))
            yield Absence(
                path,
                REGISTRY.title,
                ApplicationProblem(message, remedy, "critical", problem_key),
                evidence=_EVIDENCE,
                impact=_IMPACT,
                forget=partial(self._dismiss, path, [*departures, *keys], now_ms),
                closes_at=max(departure.left_at_ms for departure in departures.values()) + ABSENCE_RETENTION_MS,
                subject_name=keys[0] if first.is_dropped else application,
                is_unchecked=interfaces is None or departures.keys() <= interfaces.unknown,
                effects=() if first.is_dropped else services,
            )

    def _list_unexplained(self, path: Path, interfaces: Interfaces, now_ms: Ms) -> Iterator[Absence]:
        """Yield one warning for the interfaces that once had a provider, which Zooscope does not remember."""
        registry = self._registries[path]
        keys = sorted(
            key
            for key in interfaces.once_provided - registry.dismissed.keys() - registry.departures.keys()
            if interfaces.unprovided[key] not in registry.departures
        )
        if keys:
            message = f"Consumers have no provider for {_format_interfaces(keys)}."
            remedy = f"Start a provider with the same version and group. If the provider {_RETIRED}"
            yield Absence(
                path,
                REGISTRY.title,
                ApplicationProblem(message, remedy, key="unprovided", subjects=keys),
                evidence="The znodes show that there once was a provider, but Zooscope remembers none.",
                impact="Calls fail, if the consumers still make any.",
                forget=partial(self._dismiss, path, keys, now_ms),
            )

    def _dismiss(self, path: Path, keys: Iterable[str], now_ms: Ms) -> None:
        if (registry := self._registries.get(path)) is None:
            return
        dismissed = dict.fromkeys(keys, now_ms)
        self._registries[path] = replace(
            registry,
            departures={key: departure for key, departure in registry.departures.items() if key not in dismissed},
            dismissed=dict(islice((dismissed | registry.dismissed).items(), MAX_REMEMBERED_KEYS)),
        )


def _format_interfaces(keys: list[str]) -> str:
    return f"{format_count(len(keys), 'interface')}: {format_names(keys)}"


def _follow(registry: _Registry, interfaces: Interfaces, is_active: Callable[[str], bool], now_ms: Ms) -> _Registry:
    """Return the memory after one more look at the registry."""
    providers = dict(interfaces.providers)
    departures = dict(registry.departures)
    for key in sorted(registry.providers.keys() - providers.keys()):
        if key in interfaces.unknown:
            providers[key] = registry.providers[key]
        elif len(departures) < MAX_REMEMBERED_KEYS:
            departures[key] = _Departure(registry.providers[key], now_ms)
    departures = {
        key: departure
        for key, departure in departures.items()
        if key not in interfaces.provided and now_ms - departure.left_at_ms < ABSENCE_RETENTION_MS
    }
    dismissed = {
        key: now_ms if key in interfaces.unprovided and now_ms - at_ms > _DISMISSAL_RENEWAL_MS else at_ms
        for key, at_ms in registry.dismissed.items()
        if key not in interfaces.provided and (key in interfaces.unprovided or now_ms - at_ms < ABSENCE_RETENTION_MS)
    }
    # Consumers lack the provider of their own version and group if there was one, and otherwise the instances.
    needed = {
        key if key in departures else any_key: key
        for key, any_key in interfaces.unprovided.items()
        if key not in dismissed
    }
    consumers_left_at_ms = {
        key: at_ms for key, at_ms in registry.consumers_left_at_ms.items() if now_ms - at_ms < MAX_JOINT_FAILURE_MS
    } | dict.fromkeys(registry.consumed - interfaces.consumed, now_ms)
    is_deserted = not (providers or interfaces.consumed)
    for key, departure in departures.items():
        if key in interfaces.unknown:
            continue
        departure = _follow_application(departure, departure.application in interfaces.applications, now_ms)
        is_down = departure.running_since_ms is None
        has_left_together = key in consumers_left_at_ms and now_ms - departure.left_at_ms < MAX_JOINT_FAILURE_MS
        if is_deserted and (departure.needed_key or has_left_together):
            needed[key] = departure.needed_key or key
        if key in needed:
            # A consumer that starts after the provider has left may exit at once, long before a problem is active.
            was_missing = (is_down or departure.is_dropped) and key in registry.departures
            is_new_consumer = was_missing and not (departure.needed_key or is_deserted)
            departure = replace(departure, needed_key=needed[key])
            if is_new_consumer or is_active(departure.get_problem_key(key)):
                departure = replace(departure, is_held=True)
        if not (is_down or key in needed) and get_interface_key(key) in interfaces.provided:
            departure = replace(departure, is_held=False)  # The consumers of a replaced version are meant to leave.
        if not (departure.is_held or key in needed):
            departure = replace(departure, needed_key="")
        departures[key] = departure
    return _Registry(providers, departures, dismissed, frozenset(interfaces.consumed), consumers_left_at_ms)


def _follow_application(departure: _Departure, is_running: bool, now_ms: Ms) -> _Departure:
    """A dropped interface stays dropped, so that it does not become a part of its application's later outage."""
    if departure.is_dropped:
        return departure
    if not is_running:
        return replace(departure, running_since_ms=None)
    since_ms = departure.running_since_ms or now_ms
    limit_ms = MIN_DROPPED_AFTER_OUTAGE_MS if departure.is_held else MIN_DROPPED_MS
    return replace(departure, running_since_ms=since_ms, is_dropped=now_ms - since_ms >= limit_ms)
