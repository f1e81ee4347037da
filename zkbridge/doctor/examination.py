"""Implement ``zooscope doctor``, which runs the health checks once.

The command uses the same monitoring code as the bridge, but it does not read or write the bridge's stored data.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence

from zkbridge.applications.feature import ApplicationsFeature
from zkbridge.ensemble.feature import EnsembleFeature
from zkbridge.health.feature import HealthFeature
from zkbridge.health.report import INTERNAL_ERROR_REASON, build_report
from zkbridge.health.scan_commands import SCAN_TITLES, create_scanners
from zkbridge.model.hidden import PathFilter
from zkbridge.model.limits import ServerLimits
from zkbridge.protocol.base import CommandError, ErrorInfo, Ms
from zkbridge.protocol.health import Health, ScanName
from zkbridge.runtime.connection import Connection, ConnectionConfig
from zkbridge.runtime.context import Context
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.runtime.services import Services
from zkbridge.sessions.feature import SessionsFeature
from zkbridge.zookeeper.diagnosis import HINTS, PRECISE_CODES

POLL_INTERVAL_SECONDS = 0.02

# How long to keep retrying when the servers are unreachable. This is longer than a typical leader election. After this
# period, the command makes one more round of connection attempts before it gives up.
RETRY_MS = 3_000

# Give up if no further znodes have been read for this long, for example because the connection keeps breaking.
STALL_TIMEOUT_MS = 60_000

# Called with a description of the current step, the number of znodes read, and the expected total (0 if unknown).
ProgressCallback = Callable[[str, int, int], None]


def _read_clock() -> Ms:
    return time.time() * 1000


class Doctor:
    """One read-only examination of a cluster. Construct it inside the event loop."""

    def __init__(
        self, config: ConnectionConfig, hidden: PathFilter, limits: ServerLimits, on_progress: ProgressCallback
    ) -> None:
        self.context = Context("", _read_clock(), hidden=hidden, chroot=config.hosts.chroot, limits=limits)
        self._on_progress = on_progress
        applications = ApplicationsFeature(self.context)
        ensemble = EnsembleFeature(self.context)
        sessions = SessionsFeature(self.context, applications, ensemble)
        self._health = HealthFeature(self.context, applications, ensemble, sessions)
        self._connection = Connection(self.context, config, _read_clock)
        self._services = Services(self._connection, Dispatcher(allow_changes=False))
        applications.attach(self._services)

    async def run(self, scans: Sequence[ScanName] = ()) -> Health:
        """Return the results of all checks, including the security checks.

        Raises:
            CommandError: The cluster could not be examined.
        """
        stopping = asyncio.Event()
        examination = asyncio.create_task(self._examine(scans))
        examination.add_done_callback(lambda task: stopping.set())
        try:
            await self._services.run_until(stopping)
            return examination.result()
        finally:
            examination.cancel()
            await asyncio.wait([examination])

    async def _examine(self, scans: Sequence[ScanName]) -> Health:
        await self._wait_for_tree()
        await self._connection.poll_servers()
        for name in scans:
            await self._scan(name)
        await self._wait_for_tree()
        await self._health.finish_indexing()
        self._health.evaluate(_read_clock())
        results = self._health.results
        if any(result.skip_reason == INTERNAL_ERROR_REASON for result in results):
            raise CommandError("failed", "A health check failed with an internal error.", "See the traceback above.")
        return build_report(results, since={}, silences={})

    async def _wait_for_tree(self) -> None:
        session = self._connection.session
        znodes_read = 0
        advanced_at = _read_clock()
        while not self.context.session.is_serving:
            if self.context.session.znodes_read > znodes_read:
                znodes_read = self.context.session.znodes_read
                advanced_at = _read_clock()
                self._on_progress("Reading the tree", znodes_read, 0)
            is_unreachable = session.failed_round_started_at - advanced_at > RETRY_MS
            is_stalled = _read_clock() - advanced_at > STALL_TIMEOUT_MS
            is_permanent = session.problem is not None and session.problem.code in PRECISE_CODES
            if is_unreachable or is_stalled or (is_permanent and not session.connected):
                raise _to_error(session.problem or ErrorInfo("failed", "The servers stopped sending the tree."))
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
        if session.read_only:
            message = f"{session.server} has no quorum and is in read-only mode, so its tree may be outdated."
            raise _to_error(ErrorInfo("no-quorum", message, HINTS["no-quorum"]))
        if "/" not in self.context.tree:
            raise CommandError("no-chroot", f"The chroot {self.context.chroot} does not exist.", "Check the spelling.")
        # A server accepts any digest password, so a wrong password goes unnoticed until an ACL denies access.
        if "/" in self.context.tree.unreadable:
            message = f"The ACL of {self.context.chroot or '/'} does not allow Zooscope to read it."
            raise CommandError("acl-denied", message, HINTS["auth-refused"])

    async def _scan(self, name: ScanName) -> None:
        read_count = 0

        def add_progress(count: int) -> None:
            nonlocal read_count
            read_count += count
            self._on_progress(f"Running the {SCAN_TITLES[name]}", read_count, len(self.context.tree))

        await create_scanners(self.context, self._connection, self._health.scan_monitor)[name](add_progress)


def _to_error(problem: ErrorInfo) -> CommandError:
    """Convert a connection problem to a `CommandError`.

    The problem's hint may say that Zooscope keeps retrying. That sentence is removed, because this command exits.
    """
    hint = problem.hint.removesuffix("Zooscope keeps retrying.").removesuffix("Zooscope is trying all servers.")
    return CommandError(problem.code, problem.message, hint.strip())
