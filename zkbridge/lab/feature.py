"""Set up the demo lab's topics: ``lab``, ``workload``, ``scenario`` and ``classroom``.

Browsers subscribe to these topics, and `zkbridge.lab.extension` supplies the data for them.
"""

from __future__ import annotations

from zkbridge.bridge import Features
from zkbridge.lab.description import LabInfo
from zkbridge.lab.ensemble_topic import add_lab_state, list_server_processes
from zkbridge.lab.faults_topic import LabTopicState
from zkbridge.lab.workload.topic import WorkloadView
from zkbridge.model.observations import ResourceUsage
from zkbridge.lab.records import ProcessRecord, server_id_of
from zkbridge.protocol.base import Ms
from zkbridge.protocol.classroom import Classroom
from zkbridge.protocol.scenarios import Scenarios
from zkbridge.runtime.signals import Phase, Signal


class LabFeature:
    """Register the lab's topics, and pass the lab's state on to the ensemble, events, overview and history features.

    Attributes:
        usage_measured: Sent when the resource usage of the lab's processes has been measured.
        scenarios_reported: Sent when the scenario engine publishes a new state.
        classroom_reported: Sent when the classroom process publishes a new state.
    """

    def __init__(self, features: Features, info: LabInfo) -> None:
        self._features = features
        context = features.context
        narrative = features.narrative
        ensemble = features.ensemble
        self._faults = LabTopicState(ensemble.state, narrative.correlator.processes, info)
        self.workload = WorkloadView(context.tree, narrative.correlator, context.profile.registry)
        self._scenarios = Scenarios({}, [])
        self._classroom = Classroom()
        self.usage_measured: Signal[[ResourceUsage]] = Signal()
        self.scenarios_reported: Signal[[Scenarios, Ms]] = Signal()
        self.classroom_reported: Signal[[Classroom]] = Signal()
        self._faults_changed: Signal[[]] = Signal()
        self._workload_changed: Signal[[]] = Signal()

        narrative.describe_links = self._faults.describe_links
        narrative.change_filters.append(self.workload.owns)
        features.applications.tree_reloaded.connect(self.workload.rescan)
        inputs = context.inputs
        # The workload must process each change early, before the change filter above calls `WorkloadView.owns`.
        inputs.changes.connect(lambda changes, now_ms: self.workload.apply_changes(changes), Phase.EARLY)
        inputs.changes.connect(lambda changes, now_ms: self._report_workload())
        inputs.record.connect(self._on_record)
        inputs.tick.connect(self._on_tick)
        self.usage_measured.connect(self._faults.set_usage)
        self.scenarios_reported.connect(self._on_scenarios)
        self.classroom_reported.connect(self._on_classroom)

        topics = context.topics
        topics.extend(
            "ensemble", lambda value, topic, now_ms: add_lab_state(value, narrative.correlator.processes, self._faults)
        )
        topics.register(
            "lab",
            lambda topic, now_ms: self._faults.value(now_ms),
            depends_on=[self._faults_changed, self.usage_measured, ensemble.roles_changed],
        )
        topics.register("workload", lambda topic, now_ms: self.workload.value(), depends_on=[self._workload_changed])
        topics.register("scenario", lambda topic, now_ms: self._scenarios, depends_on=[self.scenarios_reported])
        topics.register("classroom", lambda topic, now_ms: self._classroom, depends_on=[self.classroom_reported])

    def _on_record(self, record: ProcessRecord, now_ms: Ms) -> None:
        if server_id_of(record.process_id):
            self._features.ensemble.set_processes(list_server_processes(self._features.narrative.correlator.processes))
        if self._faults.apply_record(record):
            self._faults_changed.send()
            self._features.ensemble.changed.send()

    def _on_tick(self, now_ms: Ms) -> None:
        if self.workload.refresh(self._features.context.session.state == "live", now_ms):
            self._workload_changed.send()
        self._report_workload()

    def _report_workload(self) -> None:
        narrative = self._features.narrative
        for report in self.workload.drain_reports():
            narrative.correlator.on_workload(report, self._features.overview.diagram.leader, self.workload.worker_count)
            narrative.events_changed.send()

    def _on_scenarios(self, scenarios: Scenarios, now_ms: Ms) -> None:
        previous = self._scenarios.current
        run = scenarios.current
        self._scenarios = scenarios
        overview = self._features.overview
        overview.summary.on_scenario(run, now_ms)
        if run is None:
            return
        if previous is None or (previous.run, previous.state, previous.group) != (run.run, run.state, run.group):
            overview.diagram.on_scenario(run.group if run.state in ("running", "holding") else "", run.started_at)
            overview.layout_changed.send()

    def _on_classroom(self, classroom: Classroom) -> None:
        self._classroom = classroom
        self._features.history.markers.on_classroom(classroom)
        if self._features.overview.diagram.on_classroom(classroom):
            self._features.overview.diagram_changed.send()
