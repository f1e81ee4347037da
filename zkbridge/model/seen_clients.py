"""The state of a client, as the tracing proxy derives it from the client's requests."""

from collections.abc import Callable

import msgspec

from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.tracing import ClientStep
from zkbridge.protocol.znodes import ZnodeKind


class QueueActivity(msgspec.Struct, omit_defaults=True):
    """One client's activity under a parent znode, starting with its first attempt to create a sequential child.

    Elections and locks both work as a queue of sequential children. A *read* is a listing of the children or a read of
    another client's child.
    """

    # The sequential children that the client has created and not deleted, oldest first.
    own_znodes: dict[Path, ZnodeKind] = {}
    last_create_at: Ms = 0  # The time of the last attempt to create a child, even if it failed.
    last_activity_at: Ms = 0  # The time of the last request, reply or watch event.
    # Like `last_activity_at`, but ignores listings that set a child watch, and the events from such watches.
    last_direct_activity_at: Ms = 0
    pending_requests: int = 0
    # The last sibling that the client found to be deleted. The next read clears this field.
    deleted_sibling: Path = ""
    reads_since: Ms = 0  # The time of the latest create, watch event or connection.
    read_count: int = 0  # The number of reads since `reads_since`.
    last_read_at: Ms = 0  # 0 if there has been no read since the last create.
    max_read_interval_ms: float = 0
    # The number of predecessors that the client has listed, minus those that it knows to be deleted; -1 if unknown.
    predecessor_count: int = -1
    # Whether the client has set a watch on a sibling since its last listing.
    watches_sibling: bool = False
    # Whether the client has listed the children without setting a watch. If so, any child watch that the client has is
    # assumed to be unrelated to the queue.
    listed_without_watch: bool = False
    # Whether the client created a second child after a connection loss.
    created_after_reconnect: bool = False
    # Whether the client has owned several children at once on purpose, rather than as a result of a connection loss.
    has_multiple_znodes: bool = False


class ClientTrace(msgspec.Struct, omit_defaults=True):
    """One traced session. Times are on the bridge's clock."""

    session: int  # 0 if the client's handshake could not be parsed.
    address: str  # The client's host:port.
    first_connected_at: Ms
    connected_at: Ms
    last_seen: Ms = 0
    timeout_ms: int = 0
    disconnected_at: Ms = 0  # 0 while connected.
    is_closed: bool = False  # Whether the client closed its session.
    # Why the client's requests cannot be traced. The text completes a sentence that begins with "It".
    untraceable_reason: str = ""
    data_watches: set[Path] = set()
    exists_watches: set[Path] = set()  # Watches on znodes that did not exist when the watch was set.
    child_watches: set[Path] = set()
    persistent_watches: set[Path] = set()
    recursive_watches: set[Path] = set()
    # When each watch fired that the client has not set again, oldest first.
    fired_data_watches: dict[Path, Ms] = {}
    fired_child_watches: dict[Path, Ms] = {}
    has_dropped_fired_watches: bool = False  # Whether there were too many to keep, or a path was too long.
    queues: dict[Path, QueueActivity] = {}  # Maps each parent path to the client's activity under it.
    steps: list[ClientStep] = []  # The most recent requests, watch events and connection changes, oldest first.

    def map_paths(self, translate: Callable[[Path], Path | None]) -> ClientTrace:
        """Return a copy with every path translated. Paths for which ``translate`` returns None are dropped."""

        def map_set(paths: set[Path]) -> set[Path]:
            return {path for path in map(translate, paths) if path is not None}

        def map_path(path: Path) -> Path:
            return (translate(path) or "") if path else ""

        def map_keys(times: dict[Path, Ms]) -> dict[Path, Ms]:
            return {map_path(path): at for path, at in times.items() if map_path(path)}

        queues = {}
        for parent, queue in self.queues.items():
            own_znodes = {map_path(path): kind for path, kind in queue.own_znodes.items() if map_path(path)}
            if map_path(parent):
                queues[map_path(parent)] = msgspec.structs.replace(
                    queue, own_znodes=own_znodes, deleted_sibling=map_path(queue.deleted_sibling)
                )
        steps = [
            msgspec.structs.replace(step, path=map_path(step.path))
            for step in self.steps
            if map_path(step.path) or not step.path
        ]
        return msgspec.structs.replace(
            self,
            data_watches=map_set(self.data_watches),
            exists_watches=map_set(self.exists_watches),
            child_watches=map_set(self.child_watches),
            persistent_watches=map_set(self.persistent_watches),
            recursive_watches=map_set(self.recursive_watches),
            fired_data_watches=map_keys(self.fired_data_watches),
            fired_child_watches=map_keys(self.fired_child_watches),
            queues=queues,
            steps=steps,
        )
