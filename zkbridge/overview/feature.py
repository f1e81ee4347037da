"""Set up the Overview page.

This module registers the ``diagram``, ``timeline``, ``groups``, ``summary`` and ``activity`` topics, and the
``node.dismiss`` command. A node is a client process that appears in the diagram. A group is an application, an
election, a lock or a registry that was detected in the tree.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

from zkbridge.applications.feature import ApplicationsFeature
from zkbridge.applications.zooscope import ZOOSCOPE
from zkbridge.ensemble.feature import EnsembleFeature
from zkbridge.lab.narrative.feature import NarrativeFeature, is_event_visible
from zkbridge.lab.narrative.summary import InitialState, SummaryBuilder
from zkbridge.lab.narrative.timeline import TimelineBuilder
from zkbridge.lab.narrative.types import Event, GroupRemoved
from zkbridge.mirror.unlisted import Revocation, RevocationFilter
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import parent_of
from zkbridge.overview.activity import BurstTracker
from zkbridge.overview.commands import DismissCommand
from zkbridge.overview.diagram_topic import DiagramTopic
from zkbridge.overview.groups_topic import truncate_groups
from zkbridge.overview.leader_history import AbsenceTracker, LeaderHistory
from zkbridge.overview.previous_runs import PreviousRuns, Scoped
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import Groups, Leadership, Node
from zkbridge.protocol.narrative import Activity, Burst, Span, Summary, SummaryEntry, Timeline, TimelineEvent
from zkbridge.protocol.topics import Topic, parse_topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase, Signal
from zkbridge.sessions.feature import SessionsFeature
from zkbridge.storage.records import Collection, Record, RecordStore
from zkbridge.tracing.feature import TracingFeature

T = TypeVar("T")


class OverviewFeature:
    """Hold the state from which the Overview page's topics are computed, and update it from the bridge's inputs.

    Attributes:
        diagram_changed: Sent when only the appearance of a node has changed.
        layout_changed: Sent when the diagram and the timeline must show different nodes or a different group.
    """

    def __init__(
        self,
        context: Context,
        applications: ApplicationsFeature,
        narrative: NarrativeFeature,
        ensemble: EnsembleFeature,
        sessions: SessionsFeature,
        tracing: TracingFeature,
    ) -> None:
        self._context = context
        self._correlator = narrative.correlator
        self._detector = applications.detector
        self._ensemble_state = ensemble.state
        self._leader_history = LeaderHistory(narrative.correlator)
        self._absences = AbsenceTracker(narrative.correlator)
        self._initial_state = InitialState(context.name, znode_count=len(context.tree))
        self.summary = SummaryBuilder(narrative.correlator, self._initial_state)
        self._timeline = TimelineBuilder(narrative.correlator)
        self._activity = BurstTracker(self._is_own_znode, applications.get_session_name, applications.get_name_sources)
        self._previous_runs = PreviousRuns(context.started_at)
        self.diagram = DiagramTopic(
            context.tree,
            narrative.correlator,
            applications.detector,
            context.profile.election,
            sessions.registry,
            # Look the function up on each call, because an extension can replace it later.
            lambda name: narrative.describe_links(name),
            tracing.topic,
        )
        self.diagram_changed: Signal[[]] = Signal()
        self.layout_changed: Signal[[]] = Signal()
        self._summary_changed: Signal[[]] = Signal()
        self._activity_changed: Signal[[]] = Signal()
        self._previous_runs_changed: Signal[[]] = Signal()
        self._summary_version = 0

        inputs = context.inputs
        narrative.list_main_members = self.diagram.present_members
        applications.add_missing_members = self._absences.annotate
        narrative.correlator.log.listeners.append(self._on_event)
        applications.groups_changed.connect(self.diagram.on_groups)
        narrative.node_reported.connect(self.diagram.on_record)
        narrative.quorum_reported.connect(self._on_events_complete)
        inputs.changes.connect(self._on_changes)
        inputs.revocation.connect(self._on_revocation)
        inputs.session.connect(self._on_session)
        inputs.watches.connect(self.diagram.on_listed_watches)
        inputs.tick.connect(self._on_tick, Phase.LATE)

        topics = context.topics
        group_dependencies = (inputs.changes, inputs.revocation, applications.groups_changed, narrative.events_changed)
        node_dependencies = (*group_dependencies, inputs.record, self.layout_changed)
        topics.register(
            "diagram",
            lambda topic, now_ms: self.diagram.value(topic.parameters.get("group", ""), now_ms),
            depends_on=[
                *node_dependencies,
                inputs.probes,
                ensemble.changed,
                inputs.watches,
                tracing.client_traced,
                tracing.changed,
                self.diagram_changed,
            ],
            reveals=applications.get_data_sources,
        )
        topics.register(
            "timeline",
            self._build_timeline,
            depends_on=[*node_dependencies, inputs.session, ensemble.roles_changed, self._previous_runs_changed],
            reveals=applications.get_data_sources,
        )
        topics.register(
            "groups",
            self._build_groups,
            depends_on=[*group_dependencies, narrative.losses_changed, self._previous_runs_changed],
            reveals=applications.get_data_sources,
        )
        topics.register(
            "summary",
            self._build_summary,
            depends_on=[inputs.revocation, self._summary_changed, self._previous_runs_changed],
            reveals=applications.get_data_sources,
        )
        topics.register(
            "activity",
            lambda topic, now_ms: Activity(self._previous_runs.extend_bursts(self._activity.bursts)),
            depends_on=[inputs.revocation, self._activity_changed, self._previous_runs_changed],
            reveals=applications.get_data_sources,
        )

    def attach(self, services: Services, records: RecordStore) -> None:
        self.persist(records, services.clock)
        DismissCommand(
            lambda node_id: self.find_node(node_id, services.clock()),
            self.dismiss,
            services.connection.write_record,
            services.clock,
        ).register(services.dispatcher)

    def persist(self, records: RecordStore, clock: Callable[[], Ms]) -> None:
        """Save the summary, the bursts of changes, the timeline and each group's leader history across restarts."""
        if self._context.profile.is_managed:
            return  # In the lab, this state is rebuilt from the process log, which also covers the bridge's downtime.
        previous = self._previous_runs
        initial = self._initial_state

        def register(
            name: str,
            topic_name: str,
            value_type: type[T],
            list_records: Callable[[], Mapping[str, Record[T]]],
            restore: Callable[[Mapping[str, T], Ms], None],
        ) -> None:
            def restore_visible(values: Mapping[str, T], ended_at: Ms) -> None:
                restore(values, ended_at)
                self._filter_previous_runs()

            topic = parse_topic(topic_name)
            records.register(
                Collection(
                    name, value_type, list_records, restore_visible, lambda: self._context.topics.revision(topic)
                )
            )

        register(
            "summary",
            "summary",
            SummaryEntry,
            lambda: previous.list_entries(self.summary.value(clock())),
            previous.restore_entries,
        )
        register(
            "bursts", "activity", Burst, lambda: previous.list_bursts(self._activity.bursts), previous.restore_bursts
        )
        register(
            "timeline-events",
            "timeline",
            Scoped[TimelineEvent],
            lambda: previous.list_events(self._timeline.list_events(clock()), clock()),
            previous.restore_events,
        )
        register(
            "timeline-spans",
            "timeline",
            Scoped[Span],
            lambda: previous.list_spans(self._timeline.list_spans(self._get_server_ids()), initial.live_since, clock()),
            previous.restore_spans,
        )
        register(
            "group-terms",
            "groups",
            Scoped[Leadership],
            lambda: previous.list_terms(self._leader_history.value(clock()), initial.live_since, clock()),
            previous.restore_terms,
        )

    def get_group_of(self, node_id: str) -> Path:
        """Return the path of the election that a node has reported joining, or else that of the main group."""
        return self._correlator.get_process(node_id).election or self.diagram.main_group

    def find_node(self, node_id: str, now_ms: Ms) -> Node | None:
        return self.diagram.value(self.get_group_of(node_id), now_ms).nodes.get(node_id)

    def dismiss(self, node_id: str) -> bool:
        """Remove a dead node from the diagram, and return whether the node was being shown."""
        was_shown = self.diagram.dismiss(node_id)
        self.layout_changed.send()
        return was_shown

    def _get_server_ids(self) -> set[str]:
        return {probe.member.id for probe in self._ensemble_state.probes}

    def _is_own_znode(self, path: Path) -> bool:
        """Return whether the znode belongs to Zooscope's own election, which decides which bridge sends alerts."""
        application = self._correlator.get_application(parent_of(path))
        return application is not None and application.layout == ZOOSCOPE.title

    def _build_summary(self, topic: Topic, now_ms: Ms) -> Summary:
        return self._previous_runs.extend_summary(self.summary.value(now_ms))

    def _build_timeline(self, topic: Topic, now_ms: Ms) -> Timeline:
        lanes, group = self.diagram.lanes(topic.parameters.get("group", ""), now_ms)
        timeline = self._timeline.value(lanes, group, self._get_server_ids(), now_ms)
        return self._previous_runs.extend_timeline(timeline, group, self._initial_state.live_since, now_ms)

    def _build_groups(self, topic: Topic, now_ms: Ms) -> Groups:
        groups = {path: self._absences.annotate(group, now_ms) for path, group in self._detector.value().groups.items()}
        if self._context.profile.is_data_directory:  # A data directory has no observed leader history.
            return truncate_groups(groups, {})
        current_terms = self._leader_history.value(now_ms)
        terms = self._previous_runs.extend_terms(current_terms, self._initial_state.live_since, now_ms)
        histories = {path: history for path, history in terms.items() if path in groups and not groups[path].failed}
        return truncate_groups(groups, histories)

    def _filter_previous_runs(self) -> None:
        """Drop the restored records that reveal unreadable znodes. No records are dropped until the tree is loaded."""
        if self._initial_state.live_since is not None:
            visible = RevocationFilter(self._context.tree, Revocation(protected=(), pruned=()))
            self._previous_runs.retain(visible.allows)
        self._previous_runs_changed.send()

    def _on_event(self, event: Event) -> None:
        if isinstance(event, GroupRemoved):
            self._previous_runs.forget_group(event.group)

    def _on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        if not self._context.profile.is_detailed:
            self._activity.add(changes)
        if any(change.overloaded for change in changes):
            self.summary.note_skipped_changes(now_ms - max(change.gap_ms or 0 for change in changes), now_ms)

    def _on_revocation(self, revocation: Revocation, now_ms: Ms) -> None:
        visible = RevocationFilter(self._context.tree, revocation)
        self.summary.retain(visible.allows, lambda event: is_event_visible(visible, event))
        self._activity.retain(visible.allows)
        self.diagram.retain(visible.allows)
        self._absences.retain(visible.allows_group)
        if self._initial_state.live_since is not None:
            self._previous_runs.retain(visible.allows)

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        self._initial_state.problem = status.problem.message if status.problem is not None else ""
        if status.is_serving and self._initial_state.live_since is None:
            self._initial_state.live_since = now_ms
            self._filter_previous_runs()

    def _on_events_complete(self) -> None:
        self._initial_state.znode_count = len(self._context.tree)
        if self._correlator.log.unsummarized:
            self._summary_changed.send()

    def _on_tick(self, now_ms: Ms) -> None:
        if self.diagram.is_time_dependent(now_ms):
            self.diagram_changed.send()
        if self._activity.update(now_ms):
            self._activity_changed.send()
        self.summary.refresh(now_ms)
        if self.summary.version != self._summary_version:
            self._summary_version = self.summary.version
            self._summary_changed.send()
