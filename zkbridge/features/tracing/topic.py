"""The ``tracing`` topic, which lists the clients that are connected through the tracing proxy.

Each client gets a verdict on whether it implements leader election correctly. A "candidate" is a sequential znode that
takes part in an election or a lock.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from functools import partial

import msgspec

from zkbridge.features.applications.detector import ApplicationDetector
from zkbridge.features.applications.names import ClientNames, put_bounded
from zkbridge.features.tracing import verdict
from zkbridge.features.tracing.client import MAX_STEP_PATH_CHARS, NO_NODE_NAME
from zkbridge.features.tracing.verdict import Assessment
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import format_hex
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.model.visibility import Visibility, ancestors
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.status import explain_needs_mirror
from zkbridge.protocol.tracing import FiredWatch, TracedClient, Tracing, WatchKind
from zkbridge.protocol.znodes import Change, get_sequence_number

MAX_SHOWN_CLIENTS = 200
MAX_SHOWN_PATHS = 100
MAX_SHOWN_FIRED_WATCHES = 20
MAX_CLIENTS = 1_000

MAX_WITHHELD_PATHS = 50_000

# Elections with more candidates than this are not assessed.
MAX_CANDIDATES = 5_000

_NO_ELECTION = Assessment("unknown", "Is not in an election.")
_NOT_AN_ELECTION = Assessment("unknown", "Has sequential znodes, but they do not look like an election.")
_MAYBE_HERD = Assessment(
    "unknown", f"{verdict.HERD_MESSAGE} That is a mistake in an election, but this may not be one."
)
_ON_DEMAND = Assessment("unknown", explain_needs_mirror("Checking a client").message)
_UNREADABLE = Assessment("unknown", "Zooscope may no longer read its znodes.")
_JUST_CONNECTED = Assessment("unknown", "Has just connected.")
_JUST_JOINED = Assessment("unknown", "Has just joined.")

# Curator sorts all children by the text after these. kazoo does with ``extra_lock_patterns``.
_RECIPE_MARKER = re.compile("lock-|latch-")

# The key holds the arguments of `TracingTopic._build_ranking`.
_Rankings = dict[tuple[Path, bool], verdict.Ranking | None]


class _ClientResult(msgspec.Struct):
    """The latest assessment of a client."""

    assessment: Assessment
    group: Path = ""
    position: int | None = None
    # When the client last acted in the election, as of the time of this assessment.
    last_activity_at: Ms = 0
    # The znode that the verdict is about.
    path: Path = ""
    # Whether the assessment is an earlier one that the current state of the election would not yield.
    is_outdated: bool = False


class TracingTopic:
    """Collect the traced clients. Call `assess_clients` after the clients or the tree have changed."""

    def __init__(
        self,
        tree: TreeReader,
        names: ClientNames,
        detector: ApplicationDetector,
        visibility: Visibility,
        started_at: Ms,
    ) -> None:
        self._tree = tree
        self._names = names
        # The proxy resends old requests. The bridge does not know which ACLs applied to those before this time.
        self._acls_known_since = started_at
        self._detector = detector
        self._visibility = visibility
        self.is_on_demand = False
        # Traced paths that Zooscope was not allowed to list. They must stay hidden even if their parent is recreated.
        self._withheld: dict[Path, None] = {}
        self._deleted_at: dict[Path, Ms] = {}
        self.address = ""
        # The key is (session ID, ''), or (0, address) if the session ID is unknown.
        self.clients: dict[tuple[int, str], ClientTrace] = {}
        self._results: dict[tuple[int, str], _ClientResult] = {}
        # Parent znodes that are known to be elections, because a client has watched its predecessor there.
        self._elections: set[Path] = set()
        # Maps each disconnected session that still owns ephemeral znodes to the time when it disconnected.
        self._disconnected_at: dict[int, Ms] = {}
        # Sessions whose predecessor is watched by a second session on the same host. See `_has_helper`.
        self._helped_sessions: dict[int, None] = {}

    def reset(self, address: str) -> None:
        """Forget all clients, because the proxy at ``address`` is about to resend the full list."""
        self.address = address
        self.clients = {}

    def on_client(self, client: ClientTrace) -> None:
        key = (client.session, "" if client.session else client.address)
        if previous := self.clients.pop(key, None):
            self._withhold_paths(previous)
        self.clients[key] = client
        self._withhold_paths(client)
        if len(self.clients) > MAX_CLIENTS:
            oldest = next(iter(self.clients))
            del self.clients[oldest]
            self._results.pop(oldest, None)

    def set_on_demand(self, is_on_demand: bool, now_ms: Ms) -> None:
        """Enter or leave on-demand mode, in which no ACL is known, so that no path is shown."""
        self.is_on_demand = is_on_demand
        self._acls_known_since = now_ms
        self._results.clear()

    def on_revocation(self, now_ms: Ms) -> None:
        self._acls_known_since = now_ms

    def on_clock_step(self, step_ms: float) -> None:
        """Withhold the earlier requests if the clock was set back, because they would seem to follow a revocation."""
        if step_ms < 0:
            for path in {step.path for client in self.clients.values() for step in client.steps if step.path}:
                put_bounded(self._withheld, path, None, MAX_WITHHELD_PATHS)

    def on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        if self.address:
            for change in changes:
                if change.kind == "deleted" and len(change.path) < MAX_STEP_PATH_CHARS:
                    put_bounded(self._deleted_at, change.path, now_ms, MAX_WITHHELD_PATHS)

    def _withhold_paths(self, client: ClientTrace) -> None:
        # A trace can arrive after an ancestor was recreated. Its new ACL says nothing about the earlier requests.
        for step in client.steps:
            if step.path and (
                step.at < self._acls_known_since
                or self._visibility.unlistable_ancestor(step.path)
                or any(step.at <= self._deleted_at.get(ancestor, 0) for ancestor in ancestors(step.path))
            ):
                put_bounded(self._withheld, step.path, None, MAX_WITHHELD_PATHS)

    def get_trace(self, session: int) -> ClientTrace | None:
        return self.clients.get((session, ""))

    def describe_mistake(self, session: int, group: Path) -> str:
        """Describe the client's mistake in the election at the path ``group``. Return '' if no mistake is known."""
        result = self._results.get((session, ""))
        if result is None or result.group != group or result.assessment.verdict != "wrong":
            return ""
        return result.assessment.message

    def assess_clients(self) -> bool:
        """Assess all clients against the tree, and return whether any result changed. The tree must be up to date."""
        rankings: _Rankings = {}
        self._disconnected_at = {
            client.session: client.disconnected_at
            for client in self.clients.values()
            if client.disconnected_at and not client.is_closed and self._tree.owners.get(client.session)
        }
        self._elections = {parent for parent in self._elections if self._tree.get(parent) is not None}
        previous = {key: msgspec.structs.astuple(result) for key, result in self._results.items()}
        for key in self._results.keys() - self.clients.keys():
            del self._results[key]
        for key, client in self.clients.items():
            if not client.disconnected_at:
                self._results[key] = self._assess_client(client, self._results.get(key), rankings)
            elif (result := self._results.get(key)) and self._visibility.unlistable_ancestor(result.path or "/"):
                self._results[key] = _ClientResult(_UNREADABLE)  # Its last verdict names the group and its candidates.
        return previous != {key: msgspec.structs.astuple(result) for key, result in self._results.items()}

    def value(self) -> Tracing:
        by_priority = sorted(
            self.clients.items(), key=lambda item: (bool(item[1].disconnected_at), -item[1].first_connected_at)
        )
        shown = [
            self._render_client(
                client, self._results.get(key, _ClientResult(_ON_DEMAND if self.is_on_demand else _JUST_CONNECTED))
            )
            for key, client in by_priority[:MAX_SHOWN_CLIENTS]
        ]
        # With a key for each client, a request patches only that client. A list would be sent again as a whole.
        clients = {client.session or client.address: client for client in shown}
        return Tracing(self.address, clients, len(by_priority) - len(shown))

    def _render_client(self, client: ClientTrace, result: _ClientResult) -> TracedClient:
        session = format_hex(client.session) if client.session else ""
        is_withheld = self.is_on_demand and any(
            (*_group_watches(client).values(), client.fired_data_watches, client.fired_child_watches)
        )
        client = self._redact(client)
        by_kind = _group_watches(client)
        watched = sorted(set[Path]().union(*by_kind.values()))
        shown = watched[:MAX_SHOWN_PATHS]
        kinds = {path: [kind for kind, paths in by_kind.items() if path in paths] for path in shown}
        unrenewed = self._list_unrenewed(client)
        is_cut = len(watched) > MAX_SHOWN_PATHS or len(unrenewed) > MAX_SHOWN_FIRED_WATCHES
        child_watches = client.child_watches | client.persistent_watches | client.recursive_watches
        return TracedClient(
            session=session,
            znodes=[] if self.is_on_demand else sorted(self._own_paths(client))[:MAX_SHOWN_PATHS],
            watches=shown,
            verdict=result.assessment.verdict,
            message=result.assessment.message,
            child_watches=sorted(child_watches)[:MAX_SHOWN_PATHS],
            name=self._names.get(session),
            address=client.address,
            since=client.first_connected_at,
            timeout_ms=client.timeout_ms,
            disconnected_at=client.disconnected_at or None,
            ended=bool(client.disconnected_at)
            and (client.is_closed or not (self.is_on_demand or self._tree.owners.get(client.session))),
            group=result.group,
            position=result.position,
            verdict_at=result.last_activity_at,
            is_outdated=result.is_outdated or bool(client.disconnected_at),
            steps=client.steps,
            unrenewed_watches=unrenewed[-MAX_SHOWN_FIRED_WATCHES:],
            watch_kinds={path: kinds[path] for path in shown if kinds[path] != ["data"]},
            has_unlisted_watches=is_cut or is_withheld or client.has_dropped_fired_watches,
        )

    def _list_unrenewed(self, client: ClientTrace) -> list[FiredWatch]:
        watches = [
            FiredWatch(path, at, is_child_watch)
            for is_child_watch, fired in ((False, client.fired_data_watches), (True, client.fired_child_watches))
            for path, at in fired.items()
            if self._tree.get(path) is not None
            and at > self._deleted_at.get(path, 0)
            and path not in client.persistent_watches
            and client.recursive_watches.isdisjoint((path, *ancestors(path)))
        ]
        return sorted(watches, key=lambda watch: watch.at)

    def _redact(self, client: ClientTrace) -> ClientTrace:
        """Return a copy of the trace without the paths that Zooscope's credentials cannot list.

        A trace is redacted each time it is shown, because ACLs can change after the trace was received.
        """
        self._withhold_paths(client)
        # Requests often fail because a parent is missing. Their paths are safe to show, since the znodes do not exist.
        absent = client.exists_watches | {step.path for step in client.steps if step.error == NO_NODE_NAME}
        visibility = self._visibility

        def show(path: Path) -> Path | None:
            if self.is_on_demand or (path in self._withheld and self._tree.get(path) is None):
                return None
            is_visible = visibility.access(path).shows_name if path in absent else visibility.shows_observed(path)
            return path if is_visible else None

        return client.map_paths(show)

    def _assess_client(self, client: ClientTrace, previous: _ClientResult | None, rankings: _Rankings) -> _ClientResult:
        if client.untraceable_reason:
            return _ClientResult(Assessment("unknown", f"It {client.untraceable_reason}."))
        own_paths = [path for path in self._own_paths(client) if get_sequence_number(name_of(path)) is not None]
        results: list[_ClientResult] = []
        for path in sorted(own_paths, key=_sequence_key, reverse=True):
            parent = parent_of(path)
            key = (parent, bool(verdict.LIBRARY_ZNODE_NAME.match(name_of(path))))
            if key not in rankings:
                rankings[key] = self._build_ranking(*key)
            ranking = rankings[key]
            if ranking is None or path not in ranking.positions:
                results.append(_ClientResult(_MAYBE_HERD if parent in client.child_watches else _NOT_AN_ELECTION))
                continue
            activity = client.queues.get(parent)
            last_activity_at = activity.last_activity_at if activity is not None else 0.0
            stale_paths, suspects = self._find_stale_znodes(client, path, ranking)
            is_known_election = parent in self._elections
            has_helper = partial(self._has_helper, client)
            assessment = verdict.assess(
                client, path, ranking, stale_paths, is_known_election=is_known_election, has_helper=has_helper
            )
            assessment = verdict.downgrade_if_stale_znodes_suspected(assessment, suspects)
            is_outdated = False
            if previous is not None and previous.path == path:
                still_applies = previous.assessment.is_sticky and previous.last_activity_at == last_activity_at
                if assessment is None or still_applies:
                    is_outdated = previous.assessment not in (assessment, _JUST_JOINED)
                    assessment = previous.assessment
                    last_activity_at = previous.last_activity_at
            position = ranking.positions[path] + 1
            results.append(
                _ClientResult(assessment or _JUST_JOINED, parent, position, last_activity_at, path, is_outdated)
            )
        for preferred in ("wrong", "right"):
            for result in results:
                if result.assessment.verdict == preferred:
                    return result
        return results[0] if results else _ClientResult(_NO_ELECTION)

    def _own_paths(self, client: ClientTrace) -> set[Path]:
        """Return the paths of the client's ephemeral znodes and of the persistent candidates that the client created.

        A persistent candidate is excluded if another session now has an ephemeral znode at its path.
        """
        own_paths = set(self._tree.owners.get(client.session, ())) if client.session else set[Path]()
        for activity in client.queues.values():
            for path, kind in activity.own_znodes.items():
                if kind != "ephemeral" and self._tree.get(path) is not None and not self._owner(path):
                    own_paths.add(path)
        return own_paths

    def _build_ranking(self, parent: Path, is_for_library: bool) -> verdict.Ranking | None:
        """Return the candidates under ``parent``, or None if ``parent`` is not a known election or lock.

        The recipes of Curator and kazoo wait for another program's candidate only if it is named like theirs.
        """
        names: Collection[str] = self._tree.names(parent)
        if len(names) > MAX_CANDIDATES:
            return None
        if is_for_library:
            names = [name for name in names if verdict.LIBRARY_ZNODE_NAME.match(name) or _RECIPE_MARKER.search(name)]
        omits_others = any(get_sequence_number(name) is not None for name in {*self._tree.names(parent)} - {*names})
        group = self._detector.get(parent)
        reader_paths = (
            {member.path for member in group.members if member.is_reader} if group is not None else set[Path]()
        )
        paths = sorted(
            (join(parent, name) for name in names if get_sequence_number(name) is not None), key=_sequence_key
        )
        candidates = [verdict.Candidate(path, self._owner(path), path in reader_paths) for path in paths]
        if parent not in self._elections and any(
            verdict.watches_one_predecessor(client, path) for client, path in self._traced_candidates(candidates)
        ):
            self._elections.add(parent)
        if group is not None and group.is_queue:
            ranking = verdict.Ranking(candidates, group.first_by_name, omits_others=omits_others)
            return ranking if group.kind in ("election", "lock") else None
        is_election = None
        if group is None or not group.kind:
            is_election = verdict.is_election_by_name(parent, [name_of(path) for path in paths])
        if is_election is None:
            is_election = parent in self._elections
        if not is_election:
            return None
        return verdict.Ranking(
            [candidate._replace(is_reader=verdict.is_reader_name(candidate.path)) for candidate in candidates]
        )

    def _owner(self, path: Path) -> int:
        znode = self._tree.get(path)
        return znode.owner if znode is not None and znode.kind == "ephemeral" else 0

    def _traced_candidates(self, candidates: Sequence[verdict.Candidate]) -> Iterable[tuple[ClientTrace, Path]]:
        for candidate in candidates:
            client = self.clients.get((candidate.session, "")) if candidate.session else None
            if client is not None:
                yield client, candidate.path

    def _has_helper(self, client: ClientTrace, predecessor: Path) -> bool:
        """Return whether a session on the same host watches the predecessor without being a candidate itself."""
        if client.session in self._helped_sessions:
            return True
        parent = parent_of(predecessor)
        host = _host(client)
        for other in self.clients.values():
            if (
                predecessor in other.data_watches
                and not other.disconnected_at
                and parent not in other.queues
                and _host(other) == host
            ):
                self._helped_sessions[client.session] = None
                if len(self._helped_sessions) > MAX_CLIENTS:
                    del self._helped_sessions[next(iter(self._helped_sessions))]
                return True
        return False

    def _find_stale_znodes(
        self, client: ClientTrace, path: Path, ranking: verdict.Ranking
    ) -> tuple[list[Path], list[Path]]:
        """Find the candidates ahead of ``path`` that the same client created earlier and then abandoned.

        A candidate from an earlier session is attributed to this client only if the candidate's data identifies the
        client. That requires the data to equal the data at ``path``, and no other live candidate from the same host to
        have that data.

        Returns:
            The candidates that the client certainly abandoned, and those that it may have abandoned.
        """
        if verdict.LIBRARY_ZNODE_NAME.match(name_of(path)):
            return [], []
        activity = client.queues.get(parent_of(path))
        stale_paths = list[Path]()
        if activity is not None and activity.created_after_reconnect and not activity.has_multiple_znodes:
            stale_paths = [
                znode
                for znode in self._candidates_ahead(client.session, path, ranking)
                if not self._is_still_in_use(client, znode, ranking)
            ]
        suspects = [
            znode
            for session, lost_at in self._disconnected_at.items()
            if lost_at <= client.first_connected_at
            for znode in self._candidates_ahead(session, path, ranking)
            if self._looks_like_same_client(client, path, ranking.candidates[ranking.positions[znode]])
        ]
        own_znode = self._tree.get(path)
        if not suspects or own_znode is None or not own_znode.data:
            return stale_paths, suspects
        is_ambiguous = any(
            candidate.path not in suspects and self._looks_like_same_client(client, path, candidate)
            for candidate in ranking.candidates
        )
        return (stale_paths, suspects) if is_ambiguous else (stale_paths + suspects, [])

    def _candidates_ahead(self, session: int, path: Path, ranking: verdict.Ranking) -> list[Path]:
        """Return the session's candidates that are ahead of ``path``."""
        own_position = ranking.positions[path]
        owned = self._tree.owners.get(session, ())
        return [znode for znode in owned if znode in ranking.positions and ranking.positions[znode] < own_position]

    def _is_still_in_use(self, client: ClientTrace, own_path: Path, ranking: verdict.Ranking) -> bool:
        """Return whether the client still uses ``own_path``. The evidence is a watch on that znode's predecessor."""
        position = ranking.positions[own_path]
        return position > 0 and verdict.is_notified_of_deletion(client, ranking.candidates[position - 1].path)

    def _looks_like_same_client(self, client: ClientTrace, path: Path, candidate: verdict.Candidate) -> bool:
        """Return whether another session's candidate has the same data, name prefix and host as the one at ``path``."""
        other = self.clients.get((candidate.session, "")) if candidate.session else None
        own_znode = self._tree.get(path)
        other_znode = self._tree.get(candidate.path)
        return (
            other is not None
            and own_znode is not None
            and other_znode is not None
            and candidate.session != client.session
            and _host(other) == _host(client)
            and verdict.name_prefix(candidate.path) == verdict.name_prefix(path)
            and other_znode.data == own_znode.data
        )


def _group_watches(client: ClientTrace) -> dict[WatchKind, set[Path]]:
    return {
        "data": client.data_watches | client.exists_watches,
        "children": client.child_watches,
        "persistent": client.persistent_watches,
        "recursive": client.recursive_watches,
    }


def _host(client: ClientTrace) -> str:
    return client.address.rpartition(":")[0]


def _sequence_key(path: Path) -> tuple[int, str]:
    return get_sequence_number(name_of(path)) or 0, path
