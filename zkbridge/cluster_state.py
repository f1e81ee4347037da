"""The cluster state: everything that topics are made from, and their values. Pure.

Facts come in through the ``on_…`` methods, in any order, and `tick` says that time passes. Nothing here reads a clock,
and no method blocks.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial

import msgspec

from zkbridge.alerts.evaluator import AlertMonitor, get_invalidation_key
from zkbridge.applications import course
from zkbridge.applications.detector import ApplicationDetector, OrderedGroupDetector
from zkbridge.ensemble import status_topic
from zkbridge.ensemble.rolling_restart import RestartPlan
from zkbridge.ensemble.servers_topic import ServerDetails
from zkbridge.ensemble.state import EnsembleState
from zkbridge.ensemble.status_topic import ChangeRates, OverheadMeter
from zkbridge.events.correlator import EventCorrelator
from zkbridge.events.log import EventLog
from zkbridge.events.names import ClientNames
from zkbridge.events.types import Event, MemberAbsent
from zkbridge.history.markers import MarkerCollector
from zkbridge.lab.faults_topic import LabTopicState
from zkbridge.lab.workload.topic import WorkloadView
from zkbridge.mirror.tree import LogReader, TreeReader
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import (
    LabInfo,
    ListedWatches,
    Member,
    MirrorOverhead,
    Probe,
    ResourceUsage,
    ServerMetricsReport,
    SessionStatus,
    format_address,
    format_hex,
    parse_hex,
)
from zkbridge.model.process_log import ProcessRecord, is_node
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.model.visibility import Visibility, with_ancestors
from zkbridge.model.znode import parent_of
from zkbridge.overview.diagram_topic import DiagramTopic
from zkbridge.overview.groups_topic import truncate_groups
from zkbridge.overview.leader_history import AbsenceTracker, LeaderHistory
from zkbridge.overview.summary import InitialState, SummaryBuilder
from zkbridge.overview.timeline import TimelineBuilder
from zkbridge.protocol.alert_rules import DEFAULT_RULES, Rule
from zkbridge.protocol.alerts import Alert, Delivery, Sender
from zkbridge.protocol.base import Hex, Message, Ms, Path, Problem, Sources
from zkbridge.protocol.classroom import CLASSROOM_PATH, Classroom
from zkbridge.protocol.ensemble import Role
from zkbridge.protocol.events import Timeline
from zkbridge.protocol.groups import Groups, Node
from zkbridge.protocol.scenarios import Scenarios
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.invalidation import Stamps
from zkbridge.sessions.registry import OWN_SESSION_NAME, SessionRegistry, SessionTopics
from zkbridge.tracing.topic import TracingTopic
from zkbridge.znodes import changes_topic as changes_view
from zkbridge.znodes import znode_topic as znode
from zkbridge.znodes.children_topic import ChildrenTopic

_SYSTEM = "/zookeeper/"

_MOST_DELAYED = 5_000


class ClusterState:
    """``tree`` and ``log`` belong to the mirror. They must already be in the new state when `on_changes` is called.
    ``rules`` are the rules for alerts, by name. ``cpu_clock`` limits the work on applications: see `ApplicationDetector`."""

    def __init__(
        self,
        tree: TreeReader,
        log: LogReader,
        cluster: str,
        lab: LabInfo | None,
        now: Ms,
        rules: Mapping[str, Rule] = DEFAULT_RULES,
        cpu_clock: Callable[[], float] | None = None,
        *,
        chroot: str = "",
        has_hidden_paths: bool = False,
    ) -> None:
        self._tree, self._log, self._cluster, self._lab = tree, log, cluster, lab
        self._chroot = chroot
        self._facts = SessionStatus("connecting", now)
        self._rates, self._meter = ChangeRates(), OverheadMeter()
        self._stamps = Stamps()
        # Hidden and redacted znodes are filtered before they get here, which leaves the ACLs.
        self._visibility = Visibility(NO_FILTER, tree)
        self._authors = changes_view.ChangeAuthors()

        def owned(session: Hex) -> Collection[Path]:
            return tree.owners.get(parse_hex(session), ())

        self._known = {lab.election: course.ELECTION, lab.registry: course.REGISTRY} if lab else {}
        self._finder = ApplicationDetector(tree, self._known, cpu_clock=cpu_clock)
        self._chronicle = EventCorrelator(
            EventLog(CLASSROOM_PATH if lab else ""),
            now,
            owned,
            ClientNames(owned),
            None if lab else self._finder.enclosing_application,
        )
        self._ensemble_state = EnsembleState(lab.tick_ms if lab else 0, self._chronicle.processes)
        self._server_details = ServerDetails(self._ensemble_state, now)
        self.restart_plan = RestartPlan(lab=lab is not None)
        self._faults = LabTopicState(self._ensemble_state, self._chronicle.processes, lab)
        self._children = ChildrenTopic(tree, log, self._finder, self._chronicle.name_of_session)
        self._leaderships, self._absences = LeaderHistory(self._chronicle), AbsenceTracker(self._chronicle)
        self._opening = InitialState(cluster)
        self._story, self._lanes = SummaryBuilder(self._chronicle, self._opening), TimelineBuilder(self._chronicle)
        self._story_stamp = 0
        self._delayed: list[Change] = []
        self._sessions = sessions = SessionRegistry(self._ensemble_state, self._chronicle)
        self.alert_monitor = AlertMonitor(
            rules,
            self._count_members,
            self._finder.groups,
            self._ensemble_state.latencies.without_totals,
            self._ensemble_state.provisional_ids,
            self.restart_plan.restarting,
        )
        self.marks = MarkerCollector(self._chronicle, self.alert_monitor.alerts)
        self.session_topics = SessionTopics(
            tree, sessions, self._chronicle, self._finder, self._stamps, chroot, has_hidden_paths
        )
        self._lens = TracingTopic(tree, self._chronicle, self._finder, self._visibility)
        self._stages = DiagramTopic(
            tree, self._chronicle, self._finder, lab, sessions, self._faults.describe_links, self._lens
        )
        self._workload = WorkloadView(tree, self._chronicle, lab.registry if lab else "")
        self._scenarios = Scenarios({}, [])
        self._class = Classroom()
        self._second = 0
        self._unrecorded: Problem | None = None
        self._settle(now)

    # ---- facts in ----

    def on_changes(self, changes: Sequence[Change], now: Ms) -> None:
        """The mirror has these ``changes``. Changes that were ``found`` after a gap count in no second's rate, because
        their time is not known."""
        self._finder.on_changes(changes)
        self._workload.apply_changes(changes)
        seen = (change for change in changes if not change.inferred and change.kind not in ("gap", "children"))
        self._rates.add(sum(change.writes for change in seen), now)
        held = any(change.overloaded for change in changes)
        if held:
            self._reread(now)
            self._story.note_skipped_changes(now - max(change.gap_ms or 0 for change in changes), now)
        for change in changes:
            if change.kind == "gap":
                continue
            self._touch(change)
        told = [
            one
            for one in changes
            if not (one.overloaded or self._workload.owns(one) or f"{one.path}/".startswith(_SYSTEM))
        ]
        groups = self._stages.refresh(now)
        self._chronicle.on_tree_changes(self._ready([] if held else told), groups, now)
        self._tell_tasks()
        self._stamps.touch("status", "changes", "timeline", "diagram", "groups", "tracing")
        self._settle(now)

    def on_protected(self, revocation: Revocation, now: Ms) -> None:
        """Forget everything that was derived from znodes that have become unreadable."""
        protected_until = revocation.protected_until
        is_allowed = partial(self._visibility.allows, protected_until=protected_until)
        lineage = with_ancestors(revocation.protected)

        def is_unaffected(group: Path) -> bool:
            return group not in lineage and is_allowed(Sources.of([group]))

        def is_visible(event: Event) -> bool:
            if isinstance(event, MemberAbsent):
                return is_unaffected(event.group)
            return is_allowed(Sources.of([event.path, event.group]))

        self._finder.on_changes(Change(0, now, "deleted", path) for path in revocation.pruned)
        self._finder.on_changes(Change(0, now, "acl", path) for path in revocation.protected)
        self._chronicle.on_tree_changes((), self._stages.refresh(now), now)
        self._delayed = [change for change in self._delayed if is_allowed(Sources([change.path]))]
        self._chronicle.names.retain(is_allowed)
        self._chronicle.log.retain(is_visible)
        self._story.retain(is_allowed, is_visible)
        self._stages.retain(is_allowed)
        self._absences.retain(is_unaffected)
        self.marks.retain(is_visible, is_allowed)
        self.alert_monitor.alerts.retain(is_allowed, now)
        self._lens.on_protected(protected_until)
        self._children.clear_deleted()
        self._children.clear_cache()
        self.session_topics.on_change()
        self._stamps.touch_all_paths()
        self._stamps.touch("status", "changes", "groups", "diagram", "summary", "timeline", "tracing", "alerts")
        self._settle(now)

    def on_session(self, facts: SessionStatus, now: Ms) -> None:
        """The state of the bridge's own session, its zxid, or its progress has changed."""
        before, self._facts = self._facts, facts
        self._opening.problem = facts.problem.message if facts.problem is not None else ""
        if facts.epoch or (facts.problem is not None and facts.problem.code == "no-quorum"):
            self._answered(facts.since)
        served, was_served = facts.is_serving, before.is_serving
        first = served and self._opening.live_since is None
        if served and (not was_served or before.epoch != facts.epoch):
            self._reread(now, first=first)
            self._chronicle.on_connected(facts.since, self._stages.present_members(), is_initial=first)
        elif was_served and not served:
            self._chronicle.on_disconnected(facts.since)
        if first:
            self._opening.live_since = now
        vouched = facts.state in ("live", "catching-up")
        if self._ensemble_state.has_writable_session != vouched:
            self._ensemble_state.has_writable_session = vouched
            self._roles(self._ensemble_state.update_roles(now), now)
            self._stamps.touch("ensemble", "servers")
        if facts.uses_transaction_stream != before.uses_transaction_stream:
            self._stamps.touch_all_paths()  # the kinds of all znodes are known now
        self.session_topics.on_session(facts)
        self.session_topics.churn.set_streaming(facts.uses_transaction_stream and facts.is_serving, now)
        self._stamps.touch("status", "timeline")
        self._settle(now)

    def on_probes(self, probes: tuple[Probe, ...], now: Ms) -> None:
        """The answers of all servers in one round."""
        differ = self._ensemble_state.add_probes(probes, now)
        if self._ensemble_state.has_responded:
            self._answered(now)
        if self._ensemble_state.membership_change is not None:
            at = max((probe.at for probe in probes), default=now)
            self._chronicle.on_reconfiguration(self._ensemble_state.membership_change, at)
        self._roles(differ, now)
        self._server_details.on_round(now)
        leader_sessions = (group.leader_session for group in self._chronicle.groups.values() if group.leader_session)
        self._chronicle.losses.add_probes(probes, leader_sessions)
        self.session_topics.on_probes(probes, now)
        if self._lab is None:
            self._finder.name_members_by_host(self._sessions.host)
        ensemble = self._ensemble_state.value(now)
        if self.restart_plan.update(ensemble, now) and (restart := self.restart_plan.value) is not None:
            restarted = [ident for ident, server in restart.servers.items() if server.state == "restarted"]
            self._chronicle.on_rolling_restart(restarted, restart.user, now)
        touched = self.alert_monitor.on_probe_round(ensemble, now)
        self._stamps.touch("ensemble", "servers", "diagram", "status", *touched)
        if differ:
            self._stamps.touch("lab")
        self._settle(now)

    @property
    def doubted(self) -> list[Member]:
        """Servers that follow a leader which does not answer."""
        return self._ensemble_state.followers_of_unresponsive_leader()

    @property
    def used(self) -> Collection[Path]:
        """Znodes whose data names of clients, and what is said of systems, are made of."""
        return self._finder.data_sources

    @property
    def traced_parents(self) -> Collection[Path]:
        """Parents of the znodes that traced clients have used."""
        return self._lens.parents

    def list_sources(self) -> set[Path]:
        """Return the znodes whose data or child names the groups and the sessions currently show."""
        paths = {*self.used, *self._finder.member_parents, *(group.path for group in self._finder.groups())}
        # Nothing is shown of an unreadable znode. Listing it would restrict the recording after every restart.
        return {path for path in paths if path not in self._tree.unreadable}

    def wanted(self, now: Ms, most: int) -> list[str]:
        """Up to this many znodes whose whole data a system needs. Call `on_data` for each one that was read."""
        return self._finder.next_fetches(now, most)

    def on_data(self, path: str, mzxid: int, data: bytes, now: Ms) -> None:
        """The data of such a znode were read. ``mzxid`` is the transaction that wrote them."""
        self._finder.on_full_data(path, mzxid, data)
        self._regroup(now)
        self._settle(now)

    def on_pulse(self, agrees: bool, now: Ms) -> None:
        """Whether a test has just shown that the servers can agree on something."""
        self._ensemble_state.record_commit_test(agrees)
        self._roles(self._ensemble_state.update_roles(now), now)
        self._stamps.touch("ensemble", "servers", "status")
        self._settle(now)

    def on_details(self, details: ServerMetricsReport, now: Ms) -> None:
        """What one server reports besides ``srvr``."""
        self._server_details.add_details(details)
        self.session_topics.churn.add_counters(details)
        self._ensemble_state.add_leader_report(details)
        self._stamps.touch("servers", "ensemble")

    def on_foreign_addresses(self, addresses: Sequence[tuple[str, int]]) -> None:
        """Record which addresses of the connect string lead to other installations."""
        foreign = [format_address(*address) for address in addresses]
        if foreign != self._ensemble_state.foreign_addresses:
            self._ensemble_state.foreign_addresses = foreign
            self._stamps.touch("ensemble", "servers", "status")

    def on_watches(self, lists: ListedWatches) -> None:
        """Servers listed who watches what."""
        self._stages.on_listed_watches(lists)
        self._stamps.touch("diagram")

    @property
    def strangers(self) -> bool:
        """Whether the stage shows somebody who does not report its own watches."""
        return self._stages.needs_watch_lists

    def on_transactions(self, heard: Sequence[Transaction | TransactionGap], chroot: Path, now: Ms) -> None:
        """The leader told these. Their paths have the ``chroot``."""
        self._authors.add_transactions(heard, chroot)
        self._chronicle.losses.add_transactions(heard)
        self.session_topics.churn.add_transactions(heard, now)
        self._stamps.touch("changes")

    def on_learner(self, problem: Problem | None) -> None:
        """Why the leader tells no transactions; None if it does."""
        self._authors.problem = problem
        self._stamps.touch("changes")

    def on_lens(self, address: str) -> None:
        """Clients can connect at this address, and all of them will be told."""
        self._lens.reset(address)
        self._stamps.touch("tracing")

    def on_client(self, client: ClientTrace) -> None:
        """What a client does that connects there."""
        self._lens.on_client(client)
        self._stamps.touch("tracing", "diagram")

    def on_node(self, client: ClientTrace) -> None:
        """The same of a node of the lab."""
        self._lens.on_lab_node(client)
        self._stamps.touch("diagram")

    def on_costs(self, costs: MirrorOverhead, now: Ms) -> None:
        """What the mirror has asked of the ensemble so far."""
        if self._meter.update(costs, now):
            self._stamps.touch("status")

    def on_record(self, record: ProcessRecord, now: Ms) -> None:
        """A record of the lab, in the order of the file. Older records only set the initial state."""
        self._chronicle.on_record(record)
        self.session_topics.on_change()
        if self._faults.apply_record(record):
            self._stamps.touch("lab", "ensemble")
        node = record.to if record.kind in ("fault", "healed") and is_node(record.to) else record.who
        if is_node(node):
            self._stages.on_record(msgspec.structs.replace(record, who=node))
            for path in self._tree.owners.get(parse_hex(self._chronicle.get_process(node).session), ()):
                self._stamps.touch_path(path, 1)
        else:
            self._stamps.touch("ensemble", "servers")
        self._stamps.touch("diagram", "timeline")
        self._settle(now)

    def find_node(self, node_id: str, now: Ms) -> Node | None:
        return self._stages.value(self.group_of(node_id), now).nodes.get(node_id)

    def group_of(self, node_id: str) -> str:
        """The path of a node's election. Of a client that is no node of the lab: the main group, or '' without one."""
        return self._chronicle.get_process(node_id).election or self._stages.main_group

    def on_scenarios(self, scenarios: Scenarios, now: Ms) -> None:
        """The scenarios of the lab, and the progress of the current run."""
        before, play = self._scenarios.current, scenarios.current
        self._scenarios = scenarios
        self._story.on_scenario(play, now)
        if play is not None and (
            before is None or (before.run, before.state, before.group) != (play.run, play.state, play.group)
        ):
            shown = play.group if play.state in ("running", "holding") else ""
            self._stages.on_scenario(shown, play.started_at)
            self._stamps.touch("diagram", "timeline")
        self._stamps.touch("scenario")

    def on_class(self, value: Classroom) -> None:
        """What the process with the phones of a class says."""
        self._class = value
        self.marks.on_classroom(value)
        self._stamps.touch("classroom", *(["diagram"] if self._stages.on_classroom(value) else []))

    def on_usage(self, usage: ResourceUsage) -> None:
        """What the lab's processes need of the machine."""
        self._faults.set_usage(usage)
        self._stamps.touch("lab")

    def dismiss(self, node_id: str, now: Ms) -> bool:
        """Remove a tombstone from the stage; False if there is none with this id."""
        dismissed = self._stages.dismiss(node_id)
        self._stamps.touch("diagram", "timeline")
        return dismissed

    def _timeline(self, group: Path, now: Ms) -> Timeline:
        servers = {probe.member.id for probe in self._ensemble_state.probes}
        return self._lanes.value(*self._stages.lanes(group, now), servers, now)

    def tick(self, now: Ms) -> None:
        """Time passes. Call this a few times a second."""
        for parent in self._children.expire_deleted(now):
            self._stamps.touch_path(parent)
        if roles := self._ensemble_state.update_roles(now):
            self._roles(roles, now)
            self._stamps.touch("ensemble", "servers", "status")
        self._regroup(now)
        if self._chronicle.losses.update(now):
            self._stamps.touch("groups")
        self.session_topics.tick(now)
        if self._workload.refresh(self._facts.state == "live", now):
            self._stamps.touch("workload")
        self._tell_tasks()
        if self._stages.is_time_dependent(now):
            self._stamps.touch("diagram")
        if self._facts.state == "live" and self._lens.assess_clients():
            self._stamps.touch("tracing", "diagram")
        second = int(now // 1000)
        if second != self._second:
            self._second = second
            self._watch(now)
            if self._rates.recent_counts(now) or self._facts.znodes_read:
                self._stamps.touch("status")
        self._settle(now)
        self._story.refresh(now)
        if self._story.version != self._story_stamp:
            self._story_stamp = self._story.version
            self._stamps.touch("summary")

    def delivers(self, delivery: Delivery) -> None:
        """The state of the webhook."""
        if self.alert_monitor.alerts.set_webhook_delivery(delivery):
            self._stamps.touch("alerts")

    def notifies(self, delivery: Delivery) -> None:
        """How the addresses for notices do."""
        if self.alert_monitor.alerts.set_apprise_delivery(delivery):
            self._stamps.touch("alerts")

    def sent_by(self, sender: Sender) -> None:
        """Which Zooscope sends alerts."""
        if self.alert_monitor.alerts.set_sender(sender):
            self._stamps.touch("alerts")

    def use_rules(self, rules: Mapping[str, Rule], changed: Ms | None, now: Ms) -> None:
        """The rules of alerts from now on. ``changed``: when somebody changed them on the page."""
        self.alert_monitor.alerts.set_rules(rules, now, changed)
        self._stamps.touch("alerts")

    def restore(self, alerts: Sequence[Alert], now: Ms) -> None:
        """Alerts that fired in an earlier run of the bridge."""
        self.alert_monitor.alerts.restore(alerts, now)
        rules = self.alert_monitor.alerts.rules
        for alert in alerts:
            if alert.rule in rules and rules[alert.rule].kind == "no-quorum":
                self._ensemble_state.resume_loss(alert.since)
        self._stamps.touch("alerts")

    def recorded(self, problem: Problem | None) -> None:
        """Why changes cannot be recorded; None if they are."""
        self._unrecorded = problem
        self._stamps.touch("status")

    @property
    def unseen(self) -> Collection[Path]:
        """Znodes that went before this process began. Call `recalled` for each one of which the history says when."""
        return self._chronicle.undated_deletions

    def recalled(self, path: Path, at: Ms, zxid: Hex) -> None:
        self._chronicle.date_deletion(path, at, zxid)
        self._stamps.touch("diagram", "timeline")

    def lines(self, tree: TreeReader) -> OrderedGroupDetector:
        """Finds elections and locks in another tree of this cluster."""
        return OrderedGroupDetector(tree, self._known)

    def called(self, session: Hex) -> str:
        """What a session is called on all pages; '' if nothing names it."""
        return self._chronicle.name_of_subject(self._chronicle.subject_of(session))

    def get_name_sources(self, session: Hex) -> Sources:
        """Return the znodes that the result of `called` is derived from."""
        return self._chronicle.names.sources(self._chronicle.subject_of(session))

    def client(self, session: int) -> tuple[str, str]:
        """The address of a session's client, and the person who asked for its end; each is '' if it is not known."""
        known = self._sessions.sessions.get(session)
        return known.client if known is not None else "", self._chronicle.expiry_requested_by(format_hex(session))

    def kept(self, problem: Problem | None) -> None:
        """Why plots cannot be kept on disk; None if they are."""
        self._stamps.touch(*self.alert_monitor.set_storage_problem(problem))

    # ---- values out ----

    def value(self, topic: Topic, now: Ms, data: bytes | None = None) -> Message:
        """The value of the topic. ``data`` is for the topic ``znode``, if more was read than the tree keeps. Raises
        `zkbridge.protocol.topics.BadTopic` if the parameters are wrong."""
        name = topic.name
        if name == "status":
            quorum = self._ensemble_state.quorum() if self._ensemble_state.has_probes else None
            lab, znodes = self._lab is not None, len(self._tree)
            value = status_topic.build_status(
                self._facts,
                quorum,
                self._ensemble_state.quorum_lost_at,
                self._cluster,
                lab,
                znodes,
                self._rates,
                self._meter.value,
                now,
            )
            problem = status_topic.add_foreign_addresses(value.problem, self._ensemble_state.foreign_addresses)
            return msgspec.structs.replace(value, chroot=self._chroot, problem=problem or self._unrecorded)
        plain: dict[str, Callable[[], Message]] = {
            "ensemble": lambda: self._ensemble_state.value(
                now, self._faults.describe_links, self._faults.get_fault_start
            ),
            "servers": lambda: msgspec.structs.replace(
                self._server_details.value(now), restart=self.restart_plan.value
            ),
            "lab": lambda: self._faults.value(now),
            "diagram": lambda: self._stages.value(topic.parameters.get("group", ""), now),
            "groups": lambda: self._groups(now),
            "summary": lambda: self._story.value(now),
            "children": lambda: self._children.value(topic),
            "timeline": lambda: self._timeline(topic.parameters.get("group", ""), now),
            "workload": self._workload.value,
            "classroom": lambda: self._class,
            "charts": lambda: self.alert_monitor.value(topic),
            "alerts": lambda: self.alert_monitor.value(topic),
            "sessions": lambda: self.session_topics.value(topic),
            "session": lambda: self.session_topics.value(topic),
            "scenario": lambda: self._scenarios,
            "tracing": self._lens.value,
            "changes": lambda: changes_view.build_changes(topic, self._log, self._tree, self._authors, self._called),
        }
        if name in plain:
            return plain[name]()
        return znode.build_znode(
            topic.parameters["path"], data, self._tree, self._finder, self._chronicle.name_of_session
        )

    def stamp(self, topic: Topic) -> int:
        """Rises when the value of the topic may have changed."""
        if topic.name in ("children", "znode"):
            return self._stamps.path(topic.parameters.get("path", "/"))
        return self._stamps.topic(get_invalidation_key(topic))

    # ---- inside ----

    def _count_members(self, path: Path) -> int | None:
        """Return the size of the group at ``path``, or None if an ACL keeps Zooscope from listing it."""
        nearest = path
        while nearest != "/" and self._tree.get(nearest) is None:
            nearest = parent_of(nearest)
        znode = self._tree.get(nearest)
        return None if znode is not None and znode.is_unreadable else self._finder.count_members(path)

    def _called(self, session: int) -> str:
        """'' where nothing names it."""
        return (
            OWN_SESSION_NAME if session and session == self._facts.session else self._chronicle.name_of_session(session)
        )

    def _regroup(self, now: Ms) -> None:
        """Tell of groups that are to be read again though no znode changed."""
        differ = self._stages.refresh(now)
        changes = self._ready(())
        if differ or changes:
            self._chronicle.on_tree_changes(changes, differ, now)
            self._stamps.touch("groups", "diagram", "timeline")

    def _ready(self, changes: Sequence[Change]) -> list[Change]:
        """``changes``, and earlier ones, without those of large groups that are not read again yet: who came there is
        not known."""
        ready, delayed = list[Change](), list[Change]()
        for change in (*self._delayed, *changes):
            (delayed if self._finder.is_pending(change.path) else ready).append(change)
        self._delayed = delayed[-_MOST_DELAYED:]
        return ready

    def _groups(self, now: Ms) -> Groups:
        groups = {path: self._absences.annotate(group, now) for path, group in self._finder.value().groups.items()}
        led = self._leaderships.value(now)
        return truncate_groups(
            groups, {path: known for path, known in led.items() if path in groups and not groups[path].failed}
        )

    def _watch(self, now: Ms) -> None:
        """A second is over: measure, and look whether anything is wrong."""
        ensemble = self._ensemble_state.value(now) if self._ensemble_state.has_probes else None
        lost = self._ensemble_state.quorum_lost_at is not None
        servers = ensemble.servers.values() if ensemble is not None else ()
        churn = self.session_topics.churn
        # The "sessions" topic picks up the new value with the next round of probes.
        churn.update([server.id for server in servers if server.role not in ("down", "looking")], now)
        rate = self._rates.last_second(now)
        self._stamps.touch(*self.alert_monitor.on_tick(self._facts, ensemble, lost, rate, churn.value, now))

    def _tell_tasks(self) -> None:
        """What is new of the workload, for the story."""
        for report in self._workload.drain_reports():
            self._chronicle.on_workload(report, self._stages.leader, self._workload.worker_count)
            self._stamps.touch("timeline")

    def _touch(self, change: Change) -> None:
        self.session_topics.on_change(change.owner)
        self._stamps.touch_path(change.path, 2 if change.kind in ("created", "deleted") else 1)
        self._children.on_change(change)

    def _reread(self, now: Ms, *, first: bool = False) -> None:
        """The whole tree was read anew, and what came and went meanwhile was not seen."""
        self._children.clear_cache()
        self._delayed = []
        self._chronicle.on_tree_changes((), self._stages.rescan(now), now, is_initial=first)
        self.session_topics.on_change()
        self._workload.rescan()
        self._stamps.touch_all_paths()
        self._stamps.touch("groups", "diagram", "changes")

    def _answered(self, at: Ms) -> None:
        """A server answered as ZooKeeper: the ensemble's lane begins."""
        self._ensemble_state.has_responded = True
        self._chronicle.on_server_response(at)

    def _roles(self, differ: list[tuple[str, Role, Role]], now: Ms) -> None:
        if not differ or not self._ensemble_state.has_responded:
            return
        self._chronicle.on_role_changes(differ, self._ensemble_state.probes, self._ensemble_state.epoch(), now)
        self._stamps.touch("timeline")

    def _settle(self, now: Ms) -> None:
        """Take in how the ensemble stands. What is new is told when somebody reads the story, or at the next `tick`."""
        ensemble_state = self._ensemble_state
        quorum, leader, epoch = ensemble_state.quorum(), ensemble_state.leader, ensemble_state.epoch()
        self._chronicle.on_quorum(quorum, leader, epoch, ensemble_state.quorum_lost_at, now)
        self._opening.znode_count = len(self._tree)
        if self._chronicle.log.unsummarized:
            self._stamps.touch("summary")
