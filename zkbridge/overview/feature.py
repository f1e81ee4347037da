"""Wire the ``diagram``, ``timeline``, ``groups`` and ``summary`` topics, and the ``node.dismiss`` command."""

from __future__ import annotations

from collections.abc import Sequence

from zkbridge.ensemble.feature import EnsembleFeature
from zkbridge.events.feature import EventsFeature, RevocationFilter
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.observations import SessionStatus
from zkbridge.overview.commands import DismissCommand
from zkbridge.overview.diagram_topic import DiagramTopic
from zkbridge.overview.groups_topic import truncate_groups
from zkbridge.overview.leader_history import AbsenceTracker, LeaderHistory
from zkbridge.overview.summary import InitialState, SummaryBuilder
from zkbridge.overview.timeline import TimelineBuilder
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.events import Timeline
from zkbridge.protocol.groups import Groups, Node
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase, Signal
from zkbridge.sessions.feature import SessionsFeature
from zkbridge.tracing.feature import TracingFeature


class OverviewFeature:
    """Present groups and events.

    Attributes:
        diagram_changed: Sent when only the appearance of a node has changed.
        layout_changed: Sent when the nodes or the group that the diagram and the timeline show have changed.
    """

    def __init__(
        self,
        context: Context,
        events: EventsFeature,
        ensemble: EnsembleFeature,
        sessions: SessionsFeature,
        tracing: TracingFeature,
    ) -> None:
        self._context = context
        self._correlator = events.correlator
        self._detector = events.detector
        self._ensemble_state = ensemble.state
        self._leader_history = LeaderHistory(events.correlator)
        self._absences = AbsenceTracker(events.correlator)
        self._initial_state = InitialState(context.name, znode_count=len(context.tree))
        self.summary = SummaryBuilder(events.correlator, self._initial_state)
        self._timeline = TimelineBuilder(events.correlator)
        self.diagram = DiagramTopic(
            context.tree,
            events.correlator,
            events.detector,
            context.profile.election,
            sessions.registry,
            # An extension can replace the function later.
            lambda name: ensemble.describe_links(name),
            tracing.topic,
        )
        self.diagram_changed: Signal[[]] = Signal()
        self.layout_changed: Signal[[]] = Signal()
        self._summary_changed: Signal[[]] = Signal()
        self._summary_version = 0

        inputs = context.inputs
        events.list_main_members = self.diagram.present_members
        events.groups_detected.connect(self.diagram.on_groups)
        events.node_reported.connect(self.diagram.on_record)
        ensemble.quorum_reported.connect(self._on_events_complete)
        inputs.changes.connect(self._on_changes)
        inputs.revocation.connect(self._on_revocation)
        inputs.session.connect(self._on_session)
        inputs.watches.connect(self.diagram.on_listed_watches)
        inputs.tick.connect(self._on_tick, Phase.LATE)

        topics = context.topics
        group_dependencies = (inputs.changes, inputs.revocation, events.groups_changed)
        node_dependencies = (*group_dependencies, inputs.record, events.events_changed, self.layout_changed)
        topics.register(
            "diagram",
            lambda topic, now_ms: self.diagram.value(topic.parameters.get("group", ""), now_ms),
            depends_on=[
                *node_dependencies,
                inputs.probes,
                inputs.watches,
                tracing.client_traced,
                tracing.changed,
                self.diagram_changed,
            ],
            reveals=events.get_data_sources,
        )
        topics.register(
            "timeline",
            self._build_timeline,
            depends_on=[*node_dependencies, inputs.session, ensemble.roles_changed],
            reveals=events.get_data_sources,
        )
        topics.register(
            "groups",
            self._build_groups,
            depends_on=[*group_dependencies, events.losses_changed],
            reveals=events.get_data_sources,
        )
        topics.register(
            "summary",
            lambda topic, now_ms: self.summary.value(now_ms),
            depends_on=[inputs.revocation, self._summary_changed],
            reveals=events.get_data_sources,
        )

    def attach(self, services: Services) -> None:
        DismissCommand(
            lambda node_id: self.find_node(node_id, services.clock()),
            self.dismiss,
            services.connection.write_record,
            services.clock,
        ).register(services.dispatcher)

    def get_group_of(self, node_id: str) -> Path:
        """Return the election that a node has reported, or else the main group."""
        return self._correlator.get_process(node_id).election or self.diagram.main_group

    def find_node(self, node_id: str, now_ms: Ms) -> Node | None:
        return self.diagram.value(self.get_group_of(node_id), now_ms).nodes.get(node_id)

    def dismiss(self, node_id: str) -> bool:
        """Remove a dead node from the diagram, and return whether it was there."""
        was_shown = self.diagram.dismiss(node_id)
        self.layout_changed.send()
        return was_shown

    def _build_timeline(self, topic: Topic, now_ms: Ms) -> Timeline:
        lanes, group = self.diagram.lanes(topic.parameters.get("group", ""), now_ms)
        server_ids = {probe.member.id for probe in self._ensemble_state.probes}
        return self._timeline.value(lanes, group, server_ids, now_ms)

    def _build_groups(self, topic: Topic, now_ms: Ms) -> Groups:
        groups = {path: self._absences.annotate(group, now_ms) for path, group in self._detector.value().groups.items()}
        histories = {
            path: history
            for path, history in self._leader_history.value(now_ms).items()
            if path in groups and not groups[path].failed
        }
        return truncate_groups(groups, histories)

    def _on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        if any(change.overloaded for change in changes):
            self.summary.note_skipped_changes(now_ms - max(change.gap_ms or 0 for change in changes), now_ms)

    def _on_revocation(self, revocation: Revocation, now_ms: Ms) -> None:
        visible = RevocationFilter(self._context.tree, revocation)
        self.summary.retain(visible.allows, visible.allows_event)
        self.diagram.retain(visible.allows)
        self._absences.retain(visible.allows_group)

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        self._initial_state.problem = status.problem.message if status.problem is not None else ""
        if status.is_serving and self._initial_state.live_since is None:
            self._initial_state.live_since = now_ms

    def _on_events_complete(self) -> None:
        self._initial_state.znode_count = len(self._context.tree)
        if self._correlator.log.unsummarized:
            self._summary_changed.send()

    def _on_tick(self, now_ms: Ms) -> None:
        if self.diagram.is_time_dependent(now_ms):
            self.diagram_changed.send()
        self.summary.refresh(now_ms)
        if self.summary.version != self._summary_version:
            self._summary_version = self.summary.version
            self._summary_changed.send()
