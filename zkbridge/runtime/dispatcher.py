"""Answers every call of the web process: finds its command, and lets it be done once.

Nothing is repeated automatically. If a result is not known, the code is 'unknown'.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Mapping
from typing import Any

import msgspec

from zkbridge.applications.detector import Lines
from zkbridge.ensemble.reconfig import ReconfigCommands
from zkbridge.history.change_recorder import ChangeRecorder
from zkbridge.history.frame_recorder import FrameRecorder
from zkbridge.history.playback_queries import PlaybackCommands
from zkbridge.history.point_in_time import PointInTimeCommands
from zkbridge.history.queries import ACL_CHECK_TIMEOUT_SECONDS, HistoryCommands, ValueAccess
from zkbridge.history.session_activity import SessionActivityCommands
from zkbridge.history.tree_playback import TreePlaybackCommands
from zkbridge.history.usage import UsageCommands
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.lab.bridge_commands import LabCommands, check_param_names, sanitize_username
from zkbridge.lab.client import LabError
from zkbridge.lab.workload.commands import WorkloadCommands
from zkbridge.mirror.tree import Tree, TreeReader
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import Member
from zkbridge.model.process_log import ProcessRecord
from zkbridge.model.visibility import Visibility
from zkbridge.protocol.base import CommandError, Hex, Message, Ms, Problem, Sources
from zkbridge.protocol.calls import ACCEPT, ALLOWED, BY, METHODS, PATIENCE
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.frames import Call, Result
from zkbridge.sessions.commands import SessionExpiryCommands
from zkbridge.sessions.registry import SessionTopics
from zkbridge.sessions.watches_query import WatchCommands
from zkbridge.znodes.batch_writes import BatchWriteCommands
from zkbridge.znodes.commands import Handler, ZnodeCommands
from zkbridge.znodes.impersonation import ImpersonationCommand
from zkbridge.znodes.search_query import SearchCommand
from zkbridge.znodes.subtree_reader import SubtreeReadCommands
from zkbridge.znodes.write_outcome import WriteOutcomeCommand
from zkbridge.zookeeper.auth import Identity
from zkbridge.zookeeper.command_client import ASKER, CommandClient
from zkbridge.zookeeper.tls import TlsContext
from zkbridge.zookeeper.watches import WatchReader

DEADLINE = 9.0
"""Seconds for one action. A web process waits longer."""

logger = logging.getLogger(__name__)

Calls = Mapping[str, Callable[[dict[str, Any]], Awaitable[Message]]]
"""Commands by method. Each gets the parameters of a call, and returns its value or raises `CommandError`."""

ScenarioCalls = Mapping[str, Callable[[Call], Awaitable[Message]]]
"""The same for commands that must know who asks."""


class Dependencies(msgspec.Struct, frozen=True):
    """What the commands need: the session, the state of the cluster, and how to connect to its servers."""

    asker: CommandClient
    shown: SessionTopics
    tree: Tree
    preview: int
    """How many bytes of each znode's data the tree has."""
    catch_up: Callable[[], Awaitable[None]]
    look: Callable[[Collection[str]], Awaitable[bool]]
    """Reads znodes again; see `Mirror.recheck`."""
    recorder: ChangeRecorder
    recording: FrameRecorder
    name_sources: Callable[[], Collection[str]]
    """Returns the znodes whose data names the members of groups."""
    lines: Callable[[TreeReader], Lines]
    """Finds elections and locks in a tree."""
    called: Callable[[Hex], str]
    """What a session is called; '' if nothing names it."""
    get_name_sources: Callable[[Hex], Sources]
    accept: Callable[[], bool]
    """Accepts an ensemble that has lost changes; False if it has not."""
    members: Callable[[], tuple[Member, ...]]
    ensemble: Callable[[], Ensemble]
    note: Callable[[ProcessRecord], None]
    clock: Callable[[], Ms]
    hidden: PathFilter
    tls: TlsContext | None
    identity: Identity | None
    lists: WatchReader
    lab: bool
    """Whether a lab started the cluster."""
    guarded: bool
    """Whether other users of the machine can only read the lab's znodes."""
    allow_changes: bool


class Commands:
    """All commands but those on the lab and its scenarios: ``calls``, by method."""

    def __init__(self, dependencies: Dependencies) -> None:
        asker, hidden, catch_up = dependencies.asker, dependencies.hidden, dependencies.catch_up
        self.members = ReconfigCommands(asker, dependencies.ensemble, dependencies.tls)
        self.ordering = WorkloadCommands(asker, dependencies.lab, dependencies.guarded, hidden)
        ending = SessionExpiryCommands(
            asker,
            dependencies.shown,
            dependencies.tree,
            dependencies.note,
            catch_up,
            dependencies.members,
            hidden=hidden,
            tls=dependencies.tls,
            identity=dependencies.identity,
        )
        rights = ValueAccess(dependencies.tree, hidden, dependencies.look)
        visibility = Visibility(hidden, dependencies.tree)
        history = VisibleHistory(
            dependencies.recorder, dependencies.tree, visibility, dependencies.look, dependencies.called
        )
        subtrees = SubtreeReadCommands(asker, dependencies.tree, catch_up, hidden)
        self.calls = {
            **ZnodeCommands(asker, hidden, allow_changes=dependencies.allow_changes).calls,
            **ImpersonationCommand(asker, hidden, dependencies.tls).calls,
            **WriteOutcomeCommand(asker).calls,
            **subtrees.calls,
            **SearchCommand(asker, dependencies.tree, dependencies.preview, subtrees.catch_up).calls,
            **BatchWriteCommands(asker).calls,
            **self.members.calls,
            **self.ordering.calls,
            **ending.calls,
            **HistoryCommands(history, rights).calls,
            **PointInTimeCommands(history, rights, dependencies.lines, dependencies.called).calls,
            **TreePlaybackCommands(
                dependencies.recorder,
                asker,
                hidden,
                dependencies.lines,
                dependencies.called,
                dependencies.get_name_sources,
            ).calls,
            **PlaybackCommands(
                dependencies.recording, lambda: rights.refresh(dependencies.name_sources(), ACL_CHECK_TIMEOUT_SECONDS)
            ).calls,
            **UsageCommands(
                history,
                dependencies.tree,
                hidden,
                dependencies.clock,
                dependencies.shown.known_sessions,
                asker.session.hosts.chroot,
            ).calls,
            **SessionActivityCommands(history, dependencies.shown, hidden).calls,
            **WatchCommands(asker, dependencies.lists, dependencies.shown, visibility).calls,
            ACCEPT: _accepting(dependencies.accept),
        }


def _accepting(accept: Callable[[], bool]) -> Handler:
    async def answer(asked: dict[str, Any]) -> Message:
        check_param_names(asked)
        if not accept():
            words = "There is nothing to accept: Zooscope has not detected any lost changes."
            raise CommandError("invalid-state", words)
        return Message()

    return answer


class Dispatcher:
    """``calls``: `Commands`. ``scenarios``: those that start and stop them. ``allowed`` says whether the cluster may be
    changed at all; the web process has checked this too."""

    def __init__(self, lab: LabCommands, calls: Calls, scenarios: ScenarioCalls, allowed: bool) -> None:
        self._lab, self._calls, self._scenarios, self._allowed = lab, calls, scenarios, allowed

    async def answer(self, call: Call) -> Result:
        """Carry out one call. It never raises; every problem is in the result."""
        deadline = PATIENCE[call.method] - 1 if call.method in PATIENCE else DEADLINE
        ASKER.set(sanitize_username(call.by))
        try:
            async with asyncio.timeout(deadline):
                return Result(call.id, await self._do(call))
        except (CommandError, LabError) as refused:
            problem = refused.problem
        except TimeoutError:
            words = f"No response within {deadline:g} s: the action may or may not have happened."
            problem = Problem("unknown", words, "Check the current state before you try again.")
        except Exception:
            logger.exception("%s failed", call.method)
            problem = Problem(
                "unknown",
                "Internal error: the action may or may not have happened.",
                "See the Zooscope log for details.",
            )
        logger.info("%s by %s: %s", sanitize_username(call.method), sanitize_username(call.by), problem.code)
        return Result(call.id, problem=problem)

    async def _do(self, call: Call) -> dict[str, Any]:
        if call.method in ALLOWED and not self._allowed:
            raise CommandError(
                "not-permitted",
                "This cluster is read-only because Zooscope was started without --allow-changes.",
                "An administrator can restart it with --allow-changes.",
            )
        if call.method in self._calls:
            params = {**call.params, "by": sanitize_username(call.by)} if call.method in BY else call.params
            value: dict[str, Any] = msgspec.to_builtins(await self._calls[call.method](params))
            return value
        if call.method in self._scenarios:
            begun: dict[str, Any] = msgspec.to_builtins(await self._scenarios[call.method](call))
            return begun
        if call.method not in METHODS:
            known = ", ".join((*METHODS, *self._calls, *self._scenarios))
            raise CommandError(
                "no-such-method", f"Unknown action {call.method[:80]!r}.", f"Available actions: {known}."
            )
        return await self._lab.execute(call)
