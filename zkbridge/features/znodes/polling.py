"""Handle ``znode.poll`` and ``application.poll``. Neither answers from a state that may be outdated."""

import asyncio
import contextlib

from zkbridge.features.applications.detector import ApplicationDetector
from zkbridge.features.znodes.on_demand.reader import Reader, send
from zkbridge.features.znodes.subtree_reader import CatchUp
from zkbridge.model.observations import format_hex
from zkbridge.model.znode import join, unpack
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Path
from zkbridge.protocol.polling import PolledLeader, PolledZnode, PollLeader, PollZnode
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.context import Context
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper.error_messages import shorten_path
from zkbridge.zookeeper.errors import NO_AUTH, NO_NODE
from zkbridge.zookeeper.requests import ExistsRequest, GetDataRequest

# The detector postpones the evaluation of a large application. A check waits this long for it.
EVALUATION_TIMEOUT_SECONDS = 3.0
EVALUATION_POLL_SECONDS = 0.05


class PollCommands:
    def __init__(self, context: Context, reader: Reader, detector: ApplicationDetector, catch_up: CatchUp) -> None:
        self._context = context
        self._reader = reader
        self._detector = detector
        self._catch_up = catch_up

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.ZNODE_POLL, self.poll_znode)
        dispatcher.register(calls.APPLICATION_POLL, self.poll_leader)

    async def poll_znode(self, request: PollZnode) -> PolledZnode:
        """Ask a server rather than the mirror, which can lag, lacks long values, and is absent in on-demand mode."""
        path, reader = request.path, self._reader
        validate_path(path)
        if request.data_length is not None and self._context.hidden.redacts(path):
            raise CommandError("not-permitted", f"The data of {shorten_path(path)} is redacted on this cluster.")
        self._require_quorum()
        if request.sync:
            await reader.sync()
        reply = await send(reader.client, ExistsRequest(reader.to_absolute(path)))
        # Before ZooKeeper 3.8.4, only a read of the data shows that the ACL denies it. A call that syncs checks that.
        needs_data = (
            isinstance(reply, bytes)
            and request.data_length is not None
            and (request.sync or unpack(reply).data_length == request.data_length)
        )
        if needs_data:
            reply = await send(reader.client, GetDataRequest(reader.to_absolute(path)))
        self._require_quorum()
        if reply == NO_NODE:
            return PolledZnode(exists=False)
        if reply == NO_AUTH:
            if request.data_length is not None:
                message = f"The ACL of {shorten_path(path)} does not grant Zooscope the 'read' permission."
                raise CommandError("acl-denied", message, "Ask the znode's owner to grant it.")
            return PolledZnode(exists=True)
        znode = unpack(reply)
        reader.count_bytes(len(znode.data))
        return PolledZnode(
            True, znode.num_children, znode.data if len(znode.data) == request.data_length and needs_data else None
        )

    async def poll_leader(self, request: PollLeader) -> PolledLeader:
        validate_path(request.path)
        if request.sync:
            await self._catch_up(request.path)
        is_examined = await self._wait_for_evaluation(request.path)
        self._require_quorum()
        if self._context.session.state == "catching-up":
            return PolledLeader(reason="Zooscope is still catching up with the servers.")
        return self._find_leader(request.path, is_examined=is_examined)

    async def _wait_for_evaluation(self, path: Path) -> bool:
        """Return whether the group at ``path`` reflects the changes from before this call."""
        detector = self._detector
        count = detector.count_evaluations(path)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(EVALUATION_TIMEOUT_SECONDS):
                while path in detector.pending_groups and detector.count_evaluations(path) == count:  # noqa: ASYNC110
                    await asyncio.sleep(EVALUATION_POLL_SECONDS)
                return True
        return False

    def _require_quorum(self) -> None:
        self._reader.client.require_connection(reading=True)
        if self._context.session.state == "read-only":
            raise CommandError("read-only", "Zooscope's server has no quorum, so its data may be outdated.")

    def _find_leader(self, path: Path, *, is_examined: bool) -> PolledLeader:
        tree, detector = self._context.tree, self._detector
        shown_path = shorten_path(path)
        if tree.is_unreadable_at_or_above(path):
            return PolledLeader(reason=f"Zooscope may not read {shown_path}.")
        # A lock, which kazoo's elections use too, is reported as an application only after some seconds.
        if path in tree and detector.is_brief_lock(path):
            contenders = (tree.get(join(path, name)) for name in tree.names(path))
            if all(contender is not None and contender.kind == "ephemeral" for contender in contenders):
                return PolledLeader(True)
        group = detector.get(path)
        if group is None and (application := detector.enclosing_application(path)):
            return PolledLeader(reason=f"{shown_path} is part of an application. Use {shorten_path(application)}.")
        if (znode := tree.get(path)) is None:
            return PolledLeader(False)
        outdated = PolledLeader(reason=f"Zooscope has not examined the latest changes under {shown_path} yet.")
        if not is_examined:
            return outdated
        if group is not None and group.leader:
            if (leader := tree.get(group.leader)) is None:
                return outdated
            owner = format_hex(leader.session) if leader.session else ""
            return PolledLeader(True) if owner == group.leader_session else outdated
        if znode.kind == "ephemeral":
            return PolledLeader(reason=f"{shown_path} is an ephemeral znode, not an application or a lock.")
        if not tree.count_children(path):
            return PolledLeader(False)
        if group is None or group.kind not in ("election", "lock"):
            reason = f"Zooscope recognizes no application with a leader at {shown_path}."
            return PolledLeader(reason=f"{reason} 'zooscope status' lists the paths of the applications.")
        declaration = detector.get_declaration(path)
        if group.incomplete or (declaration is not None and detector.may_have_hidden_members(path, declaration)):
            return PolledLeader(reason=f"Zooscope cannot see all members of the application at {shown_path}.")
        return PolledLeader(False)
