"""Find the services of a registry that have lost their last enabled instance.

A retirement, scaling to zero and a crash look the same, so this is only a warning. Short-lived services are not
reported at all.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Set
from functools import partial

import msgspec
from msgspec.structs import replace

from zkbridge.features.applications.detector import ApplicationDetector
from zkbridge.features.applications.recipes import SERVICE_DISCOVERY
from zkbridge.features.applications.required_znodes import ABSENCE_RETENTION_MS
from zkbridge.features.health.absences import Absence, is_concealed, is_undecided
from zkbridge.model.clock_steps import shift_fields
from zkbridge.model.znode import name_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import ApplicationProblem, Group
from zkbridge.protocol.topics import MAX_PATH_BYTES
from zkbridge.runtime.context import Context
from zkbridge.storage.records import Collection, Record, RecordStore

MIN_AGE_MS = 3_600_000
# A service that returns within this time keeps its age, although ZooKeeper may have removed its container.
NAME_RETENTION_MS = 3_600_000
# A service that leaves again this soon after its warning has not recovered, whatever its age.
MIN_RETURN_MS = 120_000
# This applies separately to those with a warning, so that short-lived services cannot displace them.
MAX_ABSENT_SERVICES = 5_000

_FINDING = ApplicationProblem(
    "The service has no enabled instance.",
    "Start or enable an instance. To be paged for this service, select Alert me… on Health or on its page. If it has "
    "been retired or scaled to zero, dismiss this on Health.",
    key="no-instance",
)


class _Service(msgspec.Struct, frozen=True):
    layout: str
    created_at_ms: Ms
    # When its last enabled instance left, or None while it has one.
    left_at_ms: Ms | None = None
    is_reported: bool = False
    # When it came back from a warning.
    returned_at_ms: Ms | None = None

    def shift(self, step_ms: float) -> _Service:
        return shift_fields(self, step_ms, "created_at_ms", "left_at_ms", "returned_at_ms")


class ServiceMemory:
    """Remember the age of each service, and since when it has had no enabled instance, also across restarts."""

    def __init__(self, context: Context, detector: ApplicationDetector) -> None:
        self._context = context
        self._detector = detector
        self._services: dict[Path, _Service] = {}

    def persist(self, records: RecordStore) -> None:
        def list_records() -> dict[str, Record[_Service]]:
            return {path: Record(None, service) for path, service in self._services.items()}

        def restore(saved: Mapping[Path, _Service], stopped_at: Ms) -> None:
            self._services = dict(saved) | self._services

        def get_version() -> object:
            return dict(self._services)

        records.register(Collection("services", _Service, list_records, restore, get_version, shift=_Service.shift))

    def on_clock_step(self, step_ms: float) -> None:
        self._services = {path: service.shift(step_ms) for path, service in self._services.items()}

    def update(self, groups: Mapping[Path, Group], now_ms: Ms, *, was_observed: bool) -> Iterator[Absence]:
        """Compare the services with a current tree, and yield those that are warnings.

        Args:
            was_observed: Whether the previous call was recent. Otherwise, it is not known when an instance left.
        """
        if not was_observed:
            self._services = {path: service for path, service in self._services.items() if service.left_at_ms}
        present = {path: group for path, group in groups.items() if group.is_service and group.members}
        enabled = {path for path, group in present.items() if not all(member.note for member in group.members)}
        for path, group in present.items():
            known = self._services.get(path)
            if len(path) <= MAX_PATH_BYTES and (known is None or (known.left_at_ms and path in enabled)):
                returned_at_ms = now_ms if known is not None and known.is_reported else None
                created_at_ms = self._find_creation(path, known, now_ms)
                self._services[path] = _Service(group.layout, created_at_ms, returned_at_ms=returned_at_ms)

        yield from self._follow_absent(present.keys(), enabled, now_ms)

    def _follow_absent(self, present: Set[Path], enabled: Set[Path], now_ms: Ms) -> Iterator[Absence]:
        absent = [(path, service) for path, service in self._services.items() if path not in enabled]
        counts: Counter[bool] = Counter()
        # Those that left first keep their room.
        for path, service in sorted(absent, key=lambda item: item[1].left_at_ms or now_ms):
            if service.left_at_ms is None:
                if self._is_unknown(path):
                    continue
                is_old = now_ms - service.created_at_ms >= MIN_AGE_MS
                has_relapsed = service.returned_at_ms is not None and now_ms - service.returned_at_ms < MIN_RETURN_MS
                service = replace(service, left_at_ms=now_ms, is_reported=is_old or has_relapsed)
            left_at_ms = service.left_at_ms or now_ms
            if service.is_reported and now_ms - left_at_ms >= ABSENCE_RETENTION_MS:
                service = replace(service, is_reported=False)
            counts[service.is_reported] += 1
            is_needed = service.is_reported or now_ms - left_at_ms < NAME_RETENTION_MS
            # Without its entry, a service that has only disabled instances would be reported anew.
            if path not in present and not (is_needed and counts[service.is_reported] <= MAX_ABSENT_SERVICES):
                del self._services[path]
                continue
            self._services[path] = service
            if service.is_reported:
                yield Absence(
                    path,
                    service.layout,
                    _FINDING,
                    evidence="It was at least an hour old when its last enabled instance left.",
                    impact="Clients cannot reach the service. ZooKeeper does not show whether any of them need it.",
                    forget=partial(self._dismiss, path),
                    closes_at=left_at_ms + ABSENCE_RETENTION_MS,
                    subject_name=name_of(path),
                    is_unchecked=self._is_unknown(path),
                )

    def _find_creation(self, path: Path, known: _Service | None, now_ms: Ms) -> Ms:
        znode = self._context.tree.get(path)
        created_at_ms = min(znode.ctime, now_ms) if znode is not None else now_ms
        if known is not None and now_ms - (known.left_at_ms or now_ms) < NAME_RETENTION_MS:
            return min(created_at_ms, known.created_at_ms)
        return created_at_ms

    def _is_unknown(self, path: Path) -> bool:
        """Return whether a service may have an enabled instance that its group does not list."""
        context, detector = self._context, self._detector
        group = detector.get(path)
        listed_count = len(group.members) if group is not None and group.is_service else 0
        return (
            detector.count_ephemerals(path) > listed_count
            or is_undecided(context, detector, path, SERVICE_DISCOVERY)
            or is_concealed(context, detector, path, SERVICE_DISCOVERY)
        )

    def _dismiss(self, path: Path) -> None:
        if path in self._services:
            self._services[path] = replace(self._services[path], is_reported=False)
