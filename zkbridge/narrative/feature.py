"""Set up the application detector and the event correlator, which the other features depend on.

The detector finds groups in the tree. A group is an application, an election, a lock or a registry. The correlator
turns znode changes and process log records into events. A node is a client process of the lab.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence

import msgspec

from zkbridge.applications import course
from zkbridge.applications.detector import ApplicationDetector, OrderedGroupDetector
from zkbridge.mirror.tree import TreeReader
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import Probe, SessionStatus, parse_hex
from zkbridge.model.process_log import ProcessRecord, is_node
from zkbridge.model.visibility import Visibility, with_ancestors
from zkbridge.narrative.correlator import EventCorrelator
from zkbridge.narrative.log import EventLog
from zkbridge.narrative.names import ClientNames
from zkbridge.narrative.types import Event, MemberAbsent
from zkbridge.protocol.base import Hex, Ms, Path, Sources
from zkbridge.protocol.groups import Group
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.context import Context
from zkbridge.runtime.data_fetcher import DataFetcher
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Signal

MAX_DEFERRED_CHANGES = 5_000
MAX_CONCURRENT_FETCHES = 8


class RevocationFilter:
    """Decide what may still be shown after znodes have become unreadable."""

    def __init__(self, tree: TreeReader, revocation: Revocation) -> None:
        # Hidden and redacted znodes never reach the features, so only ACLs matter here.
        self._visibility = Visibility(NO_FILTER, tree)
        self._protected_until = revocation.protected_until
        self._protected_with_ancestors = with_ancestors(revocation.protected)

    def allows(self, sources: Sources) -> bool:
        return self._visibility.allows(sources, self._protected_until)

    def allows_group(self, group: Path) -> bool:
        return group not in self._protected_with_ancestors and self.allows(Sources.of([group]))

    def allows_event(self, event: Event) -> bool:
        if isinstance(event, MemberAbsent):
            return self.allows_group(event.group)
        return self.allows(Sources.of([event.path, event.group]))


class EventsFeature:
    """Detect groups in the tree, and pass changes to the correlator.

    Attributes:
        change_filters: Predicates for changes to ignore. A change that matches any of them creates no event.
        list_main_members: Returns the IDs of the current members of the main group (see `DiagramTopic.main_group`).
        add_missing_members: Returns the given group, annotated with its missing members as in the ``groups`` topic.
        groups_detected: Sent with the changed groups before the correlator sees them. A removed group maps to None.
        groups_changed: Sent when groups may have changed without a notification from the ``changes`` input.
        tree_reloaded: Sent after the whole tree has been reread. Individual changes may have been missed.
        events_changed: Sent by a feature after it adds or amends an event, if no other signal would update the
            timeline.
        losses_changed: Sent when the cause of a leadership loss has become known.
        node_reported: Sent with each process log record about a node. The record's ``process_id`` identifies the node.
        server_reported: Sent after each process log record that is not about a node.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        profile = context.profile
        self._layouts = (
            {} if profile.election is None else {profile.election: course.ELECTION, profile.registry: course.REGISTRY}
        )
        self.detector = ApplicationDetector(
            context.tree, self._layouts, cpu_clock=context.cpu_clock, hidden=context.hidden
        )
        self.correlator = EventCorrelator(
            EventLog(profile.separate_group),
            context.started_at,
            self._get_ephemerals,
            ClientNames(self._get_ephemerals),
            None if profile.is_detailed else self.detector.enclosing_application,
        )
        self.change_filters: list[Callable[[Change], bool]] = []
        self.list_main_members: Callable[[], set[str]] = set
        self.add_missing_members: Callable[[Group, Ms], Group] = lambda group, now_ms: group
        self.groups_detected: Signal[[Mapping[Path, Group | None], Ms]] = Signal()
        self.groups_changed: Signal[[]] = Signal()
        self.tree_reloaded: Signal[[]] = Signal()
        self.events_changed: Signal[[]] = Signal()
        self.losses_changed: Signal[[]] = Signal()
        self.node_reported: Signal[[ProcessRecord]] = Signal()
        self.server_reported: Signal[[]] = Signal()
        self._deferred_changes: list[Change] = []
        self._previous_session = context.session
        self._has_connected = False

        inputs = context.inputs
        inputs.changes.connect(self._on_changes)
        inputs.revocation.connect(self._on_read_access_lost)
        inputs.session.connect(self._on_session)
        inputs.probes.connect(self._on_probes)
        inputs.transactions.connect(lambda transactions, *_: self.correlator.losses.add_transactions(transactions))
        inputs.record.connect(self._on_record)
        inputs.tick.connect(self._on_tick)

    def attach(self, services: Services) -> None:
        """Fetch the znodes whose full data the detector needs, a few at a time."""

        def on_data(path: Path, mzxid: int, data: bytes) -> None:
            self.detector.on_full_data(path, mzxid, data)
            self._refresh_groups(services.clock())

        def fetch_more(*_: object) -> None:
            for path in self.detector.next_fetches(services.clock(), MAX_CONCURRENT_FETCHES - len(fetcher.in_flight)):
                fetcher.request(path)

        fetcher = DataFetcher(services, on_data)
        fetcher.finished.connect(fetch_more)
        self._context.inputs.changes.connect(fetch_more)
        self._context.inputs.tick.connect(fetch_more)

    def get_data_sources(self, topic: Topic) -> Collection[Path]:
        """Return the paths of the znodes whose data is used for client names and application details.

        A topic that shows those names or details reveals the data of these znodes.
        """
        return self.detector.data_sources

    def get_session_name(self, session: Hex) -> str:
        """Return a session's display name, or '' if it has none."""
        return self.correlator.name_of_subject(self.correlator.subject_of(session))

    def get_name_sources(self, session: Hex) -> Sources:
        """Return the znodes that a session's display name is derived from."""
        return self.correlator.names.sources(self.correlator.subject_of(session))

    def create_detector(self, tree: TreeReader) -> OrderedGroupDetector:
        """Return a detector that finds elections and locks in ``tree``, such as a past state of this cluster."""
        return OrderedGroupDetector(tree, self._layouts)

    def date_deletion(self, path: Path, deleted_at: Ms, zxid: Hex) -> None:
        """Set the time and zxid of the event for a deletion that happened before this bridge started."""
        self.correlator.date_deletion(path, deleted_at, zxid)
        self.events_changed.send()

    def _get_ephemerals(self, session: Hex) -> Collection[Path]:
        return self._context.tree.owners.get(parse_hex(session), ())

    def _on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        self.detector.on_changes(changes)
        if any(change.overloaded for change in changes):
            self._reload(now_ms)
            reportable = []
        else:
            reportable = [change for change in changes if not self._is_ignored(change)]
        groups = self._detect_groups(now_ms)
        self.correlator.on_tree_changes(self._take_ready_changes(reportable), groups, now_ms)

    def _is_ignored(self, change: Change) -> bool:
        is_system_znode = f"{change.path}/".startswith("/zookeeper/")
        return is_system_znode or any(matches(change) for matches in self.change_filters)

    def _on_read_access_lost(self, revocation: Revocation, now_ms: Ms) -> None:
        visible = RevocationFilter(self._context.tree, revocation)
        self.detector.on_changes(Change(0, now_ms, "deleted", path) for path in revocation.pruned)
        self.detector.on_changes(Change(0, now_ms, "acl", path) for path in revocation.protected)
        self.correlator.on_tree_changes((), self._detect_groups(now_ms), now_ms)
        self._deferred_changes = [change for change in self._deferred_changes if visible.allows(Sources([change.path]))]
        self.correlator.names.retain(visible.allows)
        self.correlator.log.retain(visible.allows_event)

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        previous = self._previous_session
        self._previous_session = status
        if status.is_serving and (not previous.is_serving or previous.epoch != status.epoch):
            is_initial = not self._has_connected
            self._has_connected = True
            self._reload(now_ms, is_initial=is_initial)
            self.correlator.on_connected(status.since, self.list_main_members(), is_initial=is_initial)
        elif previous.is_serving and not status.is_serving:
            self.correlator.on_disconnected(status.since)

    def _on_probes(self, probes: tuple[Probe, ...], now_ms: Ms) -> None:
        leader_sessions = (group.leader_session for group in self.correlator.groups.values() if group.leader_session)
        self.correlator.losses.add_probes(probes, leader_sessions)

    def _on_record(self, record: ProcessRecord, now_ms: Ms) -> None:
        self.correlator.on_record(record)
        subject = record.to if record.kind in ("fault", "healed") and is_node(record.to) else record.process_id
        if is_node(subject):
            self.node_reported.send(msgspec.structs.replace(record, process_id=subject))
        else:
            self.server_reported.send()

    def _on_tick(self, now_ms: Ms) -> None:
        self._refresh_groups(now_ms)
        if self.correlator.losses.update(now_ms):
            self.losses_changed.send()

    def _detect_groups(self, now_ms: Ms) -> dict[Path, Group | None]:
        groups = {path: group for path, (_, group) in self.detector.refresh(now_ms).items()}
        self.groups_detected.send(groups, now_ms)
        return groups

    def _refresh_groups(self, now_ms: Ms) -> None:
        """Process the groups whose detection was postponed, or whose missing data has arrived."""
        groups = self._detect_groups(now_ms)
        changes = self._take_ready_changes(())
        if groups or changes:
            self.correlator.on_tree_changes(changes, groups, now_ms)
            self.groups_changed.send()

    def _reload(self, now_ms: Ms, *, is_initial: bool = False) -> None:
        self._deferred_changes = []
        self.detector.rescan()
        self.correlator.on_tree_changes((), self._detect_groups(now_ms), now_ms, is_initial=is_initial)
        self.tree_reloaded.send()
        self.groups_changed.send()

    def _take_ready_changes(self, changes: Sequence[Change]) -> list[Change]:
        """Return the changes that can be passed to the correlator now, including previously deferred ones.

        A change is deferred as long as the members of its group are unknown.
        """
        ready: list[Change] = []
        deferred: list[Change] = []
        for change in (*self._deferred_changes, *changes):
            if self.detector.is_pending(change.path):
                deferred.append(change)
            else:
                ready.append(change)
        self._deferred_changes = deferred[-MAX_DEFERRED_CHANGES:]
        return ready
