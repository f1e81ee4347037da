"""Declarations of the bridge's commands and of the permissions that users can be granted.

A web process runs a command by sending a `zkbridge.protocol.frames.Call` to the bridge, which passes the call to the
registered handler. Both processes look up the command's requirements in `COMMANDS`.
"""

from dataclasses import dataclass
from typing import Any

from zkbridge.protocol import (
    alerts,
    application_tables,
    charts,
    classroom,
    editing,
    ensemble,
    events,
    history,
    lab,
    message_diagram,
    polling,
    problems,
    recording,
    restrictions,
    scenarios,
    search,
    sessions,
    tree_playback,
    usage,
    value_rules,
    workload,
)
from zkbridge.protocol.base import Message, Request
from zkbridge.protocol.value_rules import NO_VALUES, ValueRule

DEFAULT_TIMEOUT_SECONDS = 10.0
# For commands that may transfer a large value, or wait behind one. They fail sooner if the link makes no progress.
TRANSFER_TIMEOUT_SECONDS = 30.0

# The permission to view a cluster. It is a prerequisite for every other permission. An API token has this permission
# whenever its user does.
VIEW = "cluster.view"

# The permission to read values. The declaration of each command and topic says for which paths it is needed.
READ = "znode.read"

INVITE = "users.invite"

HEALTH_SECURITY = "health.security"

# The permission to read the earlier data of znodes that have become unreadable. It is also the audit log's action.
HISTORY_RESTRICTED = "history.restricted"

# The topics that require a permission in addition to `VIEW`. The web process checks these permissions.
TOPIC_PERMISSIONS = {"security": HEALTH_SECURITY, "missing_paths": "users.manage"}


@dataclass(frozen=True)
class Command[ParamsT: Request, ResultT: Message]:
    """The declaration of a bridge command.

    Attributes:
        name: The method name in a call. It is also the name of the action in the audit log.
        params: The type of the parameters. If the type has an ``actor`` field, the bridge fills in the calling user.
        result: The type of the response.
        values: What a user gets who may not read all values. There is no default, so that none can be forgotten.
        permission: The permission that the user needs. The web process checks it.
        mutates: Whether the command writes to ZooKeeper on a user's behalf, which requires ``--allow-changes``.
        timeout_seconds: How long the web process waits before it reports the outcome as unknown.
        is_broadcast: Whether every bridge of the cluster gets the command, because any of them may be the one that
            sends notifications.
        nothing_to_do_code: For a broadcast, the error that is no failure if another bridge had something to do.
    """

    name: str
    params: type[ParamsT]
    result: type[ResultT]
    values: ValueRule[ParamsT, ResultT]
    permission: str
    mutates: bool = False
    timeout_seconds: float = DEFAULT_TIMEOUT_SECONDS
    is_broadcast: bool = False
    nothing_to_do_code: str = ""


COMMANDS: dict[str, Command[Any, Any]] = {}


def _declare[ParamsT: Request, ResultT: Message](
    name: str,
    params: type[ParamsT],
    result: type[ResultT],
    values: ValueRule[Any, Any],
    permission: str = VIEW,
    *,
    mutates: bool = False,
    timeout_seconds: float = DEFAULT_TIMEOUT_SECONDS,
    is_broadcast: bool = False,
    nothing_to_do_code: str = "",
) -> Command[ParamsT, ResultT]:
    command = Command(
        name, params, result, values, permission, mutates, timeout_seconds, is_broadcast, nothing_to_do_code
    )
    COMMANDS[name] = command
    return command


# Znodes
ZNODE_CREATE = _declare(
    "znode.create",
    editing.CreateZnode,
    editing.WriteResult,
    NO_VALUES,
    "znode.create",
    mutates=True,
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)
ZNODE_SET = _declare(
    "znode.set",
    editing.SetData,
    editing.WriteResult,
    NO_VALUES,
    "znode.set",
    mutates=True,
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)
ZNODE_DELETE = _declare(
    "znode.delete",
    editing.DeleteZnode,
    editing.WriteResult,
    NO_VALUES,
    "znode.delete",
    mutates=True,
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)
ZNODE_ACL = _declare(
    "znode.acl",
    editing.SetAcl,
    editing.WriteResult,
    NO_VALUES,
    "znode.acl",
    mutates=True,
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)
ZNODE_READ = _declare(
    "znode.read",
    editing.ReadZnode,
    editing.ZnodeContents,
    value_rules.ONE_ZNODE,
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)
ZNODE_POLL = _declare("znode.poll", polling.PollZnode, polling.PolledZnode, value_rules.POLLED_ZNODE)
IDENTITY_USE = _declare(
    "identity.use",
    editing.UseIdentity,
    editing.IdentityReadResult,
    value_rules.VALUES_AT_PATH,
    "identity.use",
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)
SEARCH_READ = _declare("search.read", search.ReadSearch, search.SearchResults, value_rules.SEARCH, timeout_seconds=35)

# The steps of subtree jobs. The web process checks the job's permission before the first step.
SUBTREE_COUNT = _declare("subtree.count", editing.CountSubtree, editing.SubtreeCount, NO_VALUES, timeout_seconds=60)
SUBTREE_PAGE = _declare(
    "subtree.page", editing.ReadSubtreePage, editing.SubtreePage, value_rules.PAGE, timeout_seconds=60
)
SUBTREE_REVISIONS = _declare(
    "subtree.revisions", editing.ReadRevisions, editing.Revisions, NO_VALUES, timeout_seconds=TRANSFER_TIMEOUT_SECONDS
)
SUBTREE_CHECK = _declare(
    "subtree.check", editing.ApplyBatch, editing.BatchResult, NO_VALUES, timeout_seconds=TRANSFER_TIMEOUT_SECONDS
)
SUBTREE_DIGESTS = _declare("subtree.digests", editing.CheckDigests, editing.CheckedDigests, NO_VALUES)
# It asks the servers with transactions that fail on purpose, which a read-only cluster must not get.
SUBTREE_ACCESS = _declare(
    "subtree.access", editing.CheckAccess, editing.Denials, NO_VALUES, mutates=True, timeout_seconds=60
)
SUBTREE_APPLY = _declare(
    "subtree.apply",
    editing.ApplyBatch,
    editing.BatchResult,
    NO_VALUES,
    mutates=True,
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)

# History
EVENTS_READ = _declare("events.read", events.ReadEvents, events.Events, NO_VALUES)
HISTORY_READ = _declare(
    "history.read", history.ReadHistory, history.History, value_rules.CHANGES, timeout_seconds=TRANSFER_TIMEOUT_SECONDS
)
HISTORY_SUBTREE = _declare(
    "history.subtree", history.ReadPastSubtree, history.PastSubtreePage, value_rules.PAST_PAGE, timeout_seconds=60
)
HISTORY_RESTORE_POINT = _declare(
    "history.restore.point", history.FindRestorePoint, history.FoundRestorePoint, NO_VALUES, timeout_seconds=60
)
HISTORY_SESSION_CHANGES = _declare(
    "history.session.changes", history.ReadSessionChanges, history.SessionChanges, NO_VALUES, timeout_seconds=60
)
HISTORY_LATER_CHANGES = _declare(
    "history.later.changes", history.ReadLaterChanges, history.LaterChanges, NO_VALUES, timeout_seconds=60
)
HISTORY_DIFF = _declare(
    "history.diff", history.ReadDiff, history.DiffPage, value_rules.VALUES_AT_PATH, timeout_seconds=60
)
HISTORY_ACLS = _declare("history.acls", history.RecordAcls, history.RecordedAcls, NO_VALUES, timeout_seconds=35)
HISTORY_RESTORABLE = _declare("history.restorable", history.CheckRestorable, history.Restorable, NO_VALUES)
HISTORY_TOPIC = _declare("history.topic", history.ReadTopic, history.PastTopic, value_rules.PAST_TOPIC)
RECORDING_READ = _declare("recording.read", recording.ReadSegment, recording.EncodedSegment, NO_VALUES)
RECORDING_OVERVIEW = _declare(
    "recording.overview", recording.ReadRecordingOverview, recording.RecordingOverview, NO_VALUES
)
RECORDING_TREE = _declare(
    "recording.tree", tree_playback.ReadTree, tree_playback.RecordedTree, value_rules.ALL_VALUES, timeout_seconds=120
)
USAGE_READ = _declare("usage.read", usage.ReadUsage, usage.Usage, NO_VALUES, timeout_seconds=60)
SESSION_ACTIVITY_LIST = _declare(
    "session.activity.list", usage.ListSessionActivity, usage.SessionActivityList, NO_VALUES, timeout_seconds=60
)
SESSION_ACTIVITY_READ = _declare(
    "session.activity.read", usage.ReadSessionActivity, usage.SessionActivityDetail, NO_VALUES, timeout_seconds=60
)

# Sessions
SESSIONS_LIST = _declare("sessions.list", sessions.ListSessions, sessions.SessionList, value_rules.SESSION_LIST)
SESSIONS_ENDED = _declare("sessions.ended", sessions.ReadEndedSessions, sessions.EndedSessions, NO_VALUES)
SESSION_PREVIEW = _declare("session.preview", sessions.PreviewExpiry, sessions.ExpiryPreview, NO_VALUES)
SESSION_EXPIRE = _declare(
    "session.expire", sessions.ExpireSession, sessions.ExpiredSession, NO_VALUES, "session.expire", mutates=True
)
WATCHES_READ = _declare(
    "watches.read",
    sessions.ReadWatches,
    sessions.Watches,
    NO_VALUES,
    "watches.read",
    timeout_seconds=TRANSFER_TIMEOUT_SECONDS,
)

# Ensemble
ENSEMBLE_PREVIEW = _declare(
    "ensemble.preview", ensemble.Reconfigure, ensemble.ReconfigPreview, NO_VALUES, "ensemble.reconfig"
)
ENSEMBLE_RECONFIG = _declare(
    "ensemble.reconfig",
    ensemble.Reconfigure,
    ensemble.Reconfigured,
    NO_VALUES,
    "ensemble.reconfig",
    mutates=True,
    timeout_seconds=20,
)
ENSEMBLE_RESTART = _declare(
    "ensemble.restart", ensemble.RestartServers, ensemble.RollingRestart, NO_VALUES, "ensemble.restart"
)
ENSEMBLE_ACCEPT = _declare(
    "ensemble.accept",
    ensemble.AcceptDataLoss,
    Message,
    NO_VALUES,
    "ensemble.accept",
    is_broadcast=True,
    nothing_to_do_code="invalid-state",
)
CHARTS_READ = _declare("charts.read", charts.ReadCharts, charts.Charts, NO_VALUES)

# Health checks
HEALTH_SILENCE = _declare(
    "health.silence", problems.StoreSilence, problems.Silence, NO_VALUES, "health.silence", is_broadcast=True
)
HEALTH_UNSILENCE = _declare(
    "health.unsilence",
    problems.EndSilence,
    Message,
    NO_VALUES,
    "health.silence",
    is_broadcast=True,
    nothing_to_do_code="no-such-silence",
)
HEALTH_DISMISS = _declare(
    "health.dismiss",
    problems.DismissProblem,
    problems.Dismissal,
    NO_VALUES,
    "health.silence",
    is_broadcast=True,
    nothing_to_do_code="no-such-problem",
)
HEALTH_SCAN = _declare("health.scan", problems.ScanRequest, problems.Scan, NO_VALUES, "health.scan")
HEALTH_SCAN_CANCEL = _declare("health.scan.cancel", problems.ScanRequest, problems.Scan, NO_VALUES, "health.scan")
RESTRICTION_CONFIRM = _declare(
    "restriction.confirm", restrictions.ConfirmPath, Message, NO_VALUES, "users.manage", is_broadcast=True
)
INCIDENTS_READ = _declare("incidents.read", problems.ReadIncidents, problems.Incidents, NO_VALUES)

# Alerts
ALERTS_READ = _declare("alerts.read", Request, alerts.AlertRules, NO_VALUES, "alerts.change")
ALERTS_CREATE = _declare("alerts.create", alerts.CreateRule, alerts.SavedRule, NO_VALUES, "alerts.change")
ALERTS_UPDATE = _declare("alerts.update", alerts.UpdateRule, alerts.SavedRule, NO_VALUES, "alerts.change")
ALERTS_DELETE = _declare("alerts.delete", alerts.DeleteRule, Message, NO_VALUES, "alerts.change")
ALERTS_TEST = _declare(
    "alerts.test", alerts.EvaluateRule, alerts.RuleTestResult, NO_VALUES, "alerts.change", timeout_seconds=65
)
ALERTS_RELOAD = _declare(
    "alerts.reload", Request, alerts.AlertRules, NO_VALUES, "alerts.change"
)  # Only the launcher calls it.
ALERTS_NOTIFY = _declare(
    "alerts.notify", alerts.NotifyReceiver, alerts.ReceiverTestResult, NO_VALUES, "alerts.change", timeout_seconds=65
)

# Overview
NODE_DISMISS = _declare("node.dismiss", lab.Target, Message, NO_VALUES, "node.dismiss")
APPLICATION_POLL = _declare("application.poll", polling.PollLeader, polling.PolledLeader, NO_VALUES)
APPLICATION_TABLE = _declare(
    "application.table",
    application_tables.ReadTable,
    application_tables.ApplicationTable,
    value_rules.TABLE,
    timeout_seconds=35,
)

# The remaining commands have a handler only in the lab.
NODE_ADD = _declare("node.add", lab.AddNodes, lab.AddedNodes, NO_VALUES, "node.add")
NODE_STOP = _declare("node.stop", lab.Target, Message, NO_VALUES, "node.stop")
NODE_KILL = _declare("node.kill", lab.Target, Message, NO_VALUES, "node.kill")
NODE_PAUSE = _declare("node.pause", lab.PauseNode, Message, NO_VALUES, "node.pause")
NODE_RESUME = _declare("node.resume", lab.Target, Message, NO_VALUES, "node.resume")
NODE_START = _declare("node.start", lab.Target, Message, NO_VALUES, "node.start")
SERVER_ADD = _declare("server.add", lab.AddServer, lab.AddedServer, NO_VALUES, "server.add", timeout_seconds=50)
SERVER_STOP = _declare("server.stop", lab.TakeDownServer, Message, NO_VALUES, "server.stop")
SERVER_KILL = _declare("server.kill", lab.TakeDownServer, Message, NO_VALUES, "server.kill")
SERVER_PAUSE = _declare("server.pause", lab.TakeDownServer, Message, NO_VALUES, "server.pause")
SERVER_RESUME = _declare("server.resume", lab.Target, Message, NO_VALUES, "server.resume")
SERVER_START = _declare("server.start", lab.Target, Message, NO_VALUES, "server.start")
SERVER_REMOVE = _declare("server.remove", lab.Target, lab.RemovedServer, NO_VALUES, "server.remove", timeout_seconds=25)
SERVER_WIPE = _declare("server.wipe", lab.WipeServer, lab.WipedServer, NO_VALUES, "server.wipe", timeout_seconds=50)
LINK_CUT = _declare("link.cut", lab.PartitionLink, lab.InjectedFault, NO_VALUES, "link.cut")
LINK_SLOW = _declare("link.slow", lab.SlowLink, lab.InjectedFault, NO_VALUES, "link.slow")
LINK_HEAL = _declare("link.heal", lab.LinkTarget, Message, NO_VALUES, "link.heal")
LAB_MESSAGES = _declare("lab.messages", message_diagram.ReadMessages, message_diagram.RecentMessages, NO_VALUES)
LAB_HEAL = _declare("lab.heal", lab.HealAll, lab.HealedFaults, NO_VALUES, "lab.heal")
LAB_RESET = _declare("lab.reset", scenarios.ResetLab, Message, NO_VALUES, "scenario.run")
SCENARIO_RUN = _declare("scenario.run", scenarios.RunScenario, scenarios.RunReference, NO_VALUES, "scenario.run")
SCENARIO_STEP = _declare("scenario.step", scenarios.ShowStep, scenarios.RunReference, NO_VALUES, "scenario.run")
SCENARIO_RESET = _declare("scenario.reset", scenarios.ScenarioTarget, scenarios.RunReference, NO_VALUES, "scenario.run")
WORKLOAD_START = _declare("workload.start", workload.StartWorkload, workload.WorkloadStarted, NO_VALUES, "workload.run")
WORKLOAD_STOP = _declare("workload.stop", workload.StopWorkload, workload.WorkloadStopped, NO_VALUES, "workload.run")
WORKLOAD_CLEAR = _declare("workload.clear", workload.StopWorkload, workload.WorkloadStopped, NO_VALUES, "workload.run")
PARTICIPANT_JOIN = _declare("participant.join", classroom.ParticipantRequest, classroom.ParticipantIdentity, NO_VALUES)
PARTICIPANT_LEAVE = _declare(
    "participant.leave", classroom.ParticipantRequest, classroom.ParticipantIdentity, NO_VALUES
)
PARTICIPANT_CRASH = _declare(
    "participant.crash", classroom.ParticipantRequest, classroom.ParticipantIdentity, NO_VALUES
)
PARTICIPANT_HEARTBEAT = _declare("participant.heartbeat", classroom.ParticipantHeartbeat, Message, NO_VALUES)
PARTICIPANT_ANSWER = _declare("participant.answer", classroom.AnswerQuestion, classroom.ParticipantIdentity, NO_VALUES)
PARTICIPANT_READ = _declare("participant.read", classroom.ParticipantRequest, classroom.ParticipantIdentity, NO_VALUES)
CLASSROOM_OPEN = _declare("classroom.open", Request, Message, NO_VALUES, "scenario.run")
CLASSROOM_CLOSE = _declare("classroom.close", Request, Message, NO_VALUES, "scenario.run")
CLASSROOM_END = _declare("classroom.end", Request, Message, NO_VALUES, "scenario.run")
CLASSROOM_SHOW = _declare("classroom.show", classroom.ShowPage, Message, NO_VALUES, "scenario.run")
CLASSROOM_QUESTION = _declare(
    "classroom.question", classroom.AskQuestion, classroom.QuestionOpened, NO_VALUES, "scenario.run"
)
CLASSROOM_QUESTION_CLOSE = _declare(
    "classroom.question.close", classroom.CloseVoting, Message, NO_VALUES, "scenario.run"
)
CLASSROOM_QUESTION_SKIP = _declare(
    "classroom.question.skip", classroom.SkipQuestion, Message, NO_VALUES, "scenario.run"
)

# The commands that fail in on-demand mode, each with the name of its feature for the error message.
NEEDS_MIRROR: dict[Command[Any, Any], str] = {
    **dict.fromkeys((HISTORY_READ, HISTORY_SUBTREE, HISTORY_RESTORE_POINT, HISTORY_DIFF), "The history"),
    HISTORY_LATER_CHANGES: "The history",
    **dict.fromkeys((HISTORY_SESSION_CHANGES, SESSION_ACTIVITY_LIST, SESSION_ACTIVITY_READ), "The history"),
    **dict.fromkeys((HISTORY_TOPIC, RECORDING_READ, RECORDING_OVERVIEW, RECORDING_TREE), "Time travel"),
    **dict.fromkeys((SESSION_PREVIEW, SESSION_EXPIRE), "Expiring a session"),
    **dict.fromkeys((APPLICATION_POLL, APPLICATION_TABLE), "Application monitoring"),
    HEALTH_SCAN: "This scan",
}

# These reads can load the ensemble for many seconds, so they stop when their HTTP client disconnects.
CANCELABLE_METHODS = frozenset({SEARCH_READ.name, SUBTREE_COUNT.name, USAGE_READ.name})

MUTATING_METHODS = frozenset(name for name, command in COMMANDS.items() if command.mutates)

SCENARIO_CONTROL_METHODS = (SCENARIO_STEP.name, SCENARIO_RESET.name, LAB_RESET.name)
WORKLOAD_METHODS = (WORKLOAD_START.name, WORKLOAD_STOP.name, WORKLOAD_CLEAR.name)

NODE_ACTIONS = ("stop", "kill", "pause", "resume", "start", "dismiss")
SERVER_ACTIONS = ("stop", "kill", "pause", "resume", "start", "remove", "wipe")
LINK_ACTIONS = ("cut", "slow", "heal")

# Actions on the lab's nodes, servers and links. Each has a permission of the same name.
LAB_METHODS: tuple[str, ...] = (
    "node.add",
    "server.add",
    *(f"node.{action}" for action in NODE_ACTIONS),
    *(f"server.{action}" for action in SERVER_ACTIONS),
    *(f"link.{action}" for action in LINK_ACTIONS),
    "lab.heal",
)

# Writes to a single znode. Each has a permission of the same name.
ZNODE_WRITE_METHODS: tuple[str, ...] = ("znode.create", "znode.set", "znode.delete", "znode.acl")

# The permissions for subtree jobs, which the web process runs in steps.
JOB_PERMISSIONS: tuple[str, ...] = ("subtree.delete", "subtree.copy", "subtree.move", "subtree.import", "subtree.acl")

# The permissions that only the demo offers.
LAB_PERMISSIONS: tuple[str, ...] = (*LAB_METHODS, "scenario.run", "workload.run")

# All other permissions except `VIEW`, in the order in which the UI lists them.
PERMISSIONS: tuple[str, ...] = (
    "session.expire",
    "watches.read",
    IDENTITY_USE.name,
    READ,
    *ZNODE_WRITE_METHODS,
    *JOB_PERMISSIONS,
    "subtree.export",
    "metrics.read",
    "audit.read",
    HEALTH_SECURITY,
    HEALTH_SILENCE.name,
    HEALTH_SCAN.name,
    ENSEMBLE_ACCEPT.name,
    "ensemble.restart",
    HISTORY_RESTRICTED,
    "alerts.change",
    INVITE,
    "users.manage",
    "ensemble.reconfig",
)

# The HTTP status for each problem code.
PROBLEM_STATUS: dict[str, int] = {
    "bad-request": 400,
    "not-authenticated": 401,
    "not-permitted": 403,
    "no-such-node": 404,
    "no-such-server": 404,
    "no-such-method": 404,
    "no-such-job": 404,
    "no-such-token": 404,
    "no-such-session": 404,
    "no-such-problem": 404,
    "no-such-silence": 404,
    "no-such-application": 404,
    "no-recording": 404,
    "bad-path": 400,
    "bad-acl": 400,
    "acl-denied": 403,
    "protected": 403,
    "no-znode": 404,
    "exists": 409,
    "wrong-version": 409,
    "not-empty": 409,
    "ephemeral-parent": 409,
    "unsupported": 409,
    "invalid-state": 409,
    "too-many": 409,
    "many-children": 409,
    "on-demand": 409,
    "too-large": 413,
    "no-lab": 409,
    "would-lose-quorum": 409,
    "not-recorded": 503,
    "history-loading": 503,
    "not-live": 503,
    "no-tree": 503,
    "read-only": 503,
    "no-quorum": 503,
    "bridge-unavailable": 503,
    "unknown": 504,
    "failed": 500,
}
