"""Detect known applications, such as Kafka or HBase, anywhere in the tree, and keep their status up to date.

A `Declaration` describes how to recognize an application. Each application that is found is reported as a `Group`.
Ephemerals that share a parent but match no declaration are reported as an *unrecognized* group.
An application is *nested* if it has members deeper than the children of its root znode.

This module decides when a group is evaluated: only after a znode that its declaration accessed has changed, and within
a CPU budget.
"""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from functools import lru_cache

from zkbridge.features.applications.brief_locks import GENERIC_LOCKS, NewContenders
from zkbridge.features.applications.budget import CpuBudget
from zkbridge.features.applications.declaration_index import DeclarationIndex, expand_pattern
from zkbridge.features.applications.declarations import Declaration, ReadContext
from zkbridge.features.applications.decoding import MAX_DECODED_BYTES
from zkbridge.features.applications.dependencies import DependencyTracker
from zkbridge.features.applications.failures import FailureLog
from zkbridge.features.applications.group_builder import GroupBuilder, mark_deferred
from zkbridge.features.applications.group_reader import GroupReader
from zkbridge.features.applications.interfaces import Interfaces
from zkbridge.features.applications.known import WHOLE_TREE, KnownApplications
from zkbridge.features.applications.ledger import ROLE, Ledger
from zkbridge.features.applications.matches import MatchIndex
from zkbridge.features.applications.members import HostNames
from zkbridge.features.applications.registry import DECLARATIONS
from zkbridge.features.applications.required_znodes import RequiredZnodes
from zkbridge.features.applications.tallies import Tallies
from zkbridge.mirror.tree import Tree, TreeReader
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.visibility import Revocation, with_ancestors
from zkbridge.model.znode import join, parent_of
from zkbridge.protocol.base import Ms
from zkbridge.protocol.groups import (
    Group,
    Groups,
    Member,
    WriteWarning,
    find_write_warning,
    get_application_root,
)
from zkbridge.protocol.prefixes import covers
from zkbridge.protocol.znodes import Change

# A group with at least this many znodes is not evaluated on every change, but after a delay that grows with its size.
_THROTTLE_THRESHOLD_ZNODES = 200
_THROTTLE_MS_PER_ZNODE = 0.25

# How long an application may wait for CPU time before its status is marked as incomplete.
MAX_DEFERRAL_MS = 1_000

# Applications that are deeper in the tree than this are not detected. Finding the application that contains a znode
# requires visiting each of its ancestors. Without a limit, a chain of locks inside locks would take quadratic time.
MAX_DEPTH_LEVELS = 64

# How long an unrecognized group is retained once it has fewer than two sessions.
UNRECOGNIZED_RETENTION_MS = 60_000

# How long an application is retained once none of its znodes match its patterns.
EMPTY_RETENTION_MS = 24 * 3_600_000

# How long a generic lock is retained after one slow holder. See `retain_lock`.
LOCK_RETENTION_MS = 60_000

_RESERVED_PREFIX = "/zookeeper/"

_build_index = lru_cache(4)(DeclarationIndex)


class ApplicationDetector:
    """Track the applications in ``tree``.

    Args:
        pinned: Maps paths to the applications that are known to be there. These are reported even without members.
        cpu_clock: Returns the thread's CPU time in seconds. If this argument is given, `refresh` defers any work that
            exceeds its time slice.
        lock_wait_ms: How long a contender must exist before a generic lock is examined.
        to_monotonic: Converts the current time for the throttles and the retention of empty groups.
        failures: Handles the exceptions that declarations raise. By default, they are logged.
    """

    _decode_budget_bytes = MAX_DECODED_BYTES

    def __init__(
        self,
        tree: TreeReader,
        pinned: Mapping[str, Declaration] | None = None,
        declarations: tuple[Declaration, ...] = DECLARATIONS,
        cpu_clock: Callable[[], float] | None = None,
        hidden: PathFilter = NO_FILTER,
        lock_wait_ms: float = 0,
        to_monotonic: Callable[[Ms], Ms] = lambda now: now,
        failures: FailureLog | None = None,
    ) -> None:
        self._tree = tree
        self._to_monotonic = to_monotonic
        self._index = _build_index(declarations)
        self._pinned = dict(pinned or {})
        self._groups: dict[str, Group] = {}
        # The paths of the groups that have to be evaluated again.
        self._dirty: set[str] = set()
        self._evaluated_at: dict[str, Ms] = {}
        self._evaluation_counts: dict[str, int] = {}
        # Maps each empty group to the time at which it became empty. See `_is_empty`.
        self._empty_since: dict[str, Ms] = {}
        self._deferred_since: dict[str, Ms] = {}
        self._monitored_paths: Set[str] = frozenset()
        # The znodes that have become unreadable during this run.
        self._revoked: set[str] = set()
        self._retained_locks: set[str] = set()

        self.required_znodes = RequiredZnodes()
        self.known = KnownApplications()
        self.ledger = Ledger()
        failures = failures or FailureLog()
        self._budget = CpuBudget(cpu_clock or (lambda: 0.0))
        self._host_names = HostNames()
        self._matches = MatchIndex(tree, self._index, hidden)
        self._new_contenders = NewContenders(tree, self._matches, lock_wait_ms)
        self._dependencies = DependencyTracker(tree, self._matches.ephemerals, hidden, self._decode_budget_bytes)
        self._tallies = Tallies(
            tree,
            self._index,
            dependencies=self._dependencies,
            required_znodes=self.required_znodes,
            budget=self._budget,
            failures=failures,
        )
        self._builder = GroupBuilder(
            tree,
            hidden,
            matches=self._matches,
            tallies=self._tallies,
            dependencies=self._dependencies,
            host_names=self._host_names,
            required_znodes=self.required_znodes,
            known=self.known,
            ledger=self.ledger,
        )
        self._reader = GroupReader(
            tree,
            self._index,
            hidden,
            pinned=self._pinned,
            matches=self._matches,
            tallies=self._tallies,
            dependencies=self._dependencies,
            host_names=self._host_names,
            builder=self._builder,
            known=self.known,
            failures=failures,
        )

    # Tree changes

    def rescan(self) -> None:
        """Rebuild all indexes after the whole tree was reread."""
        self._dirty = {*self._groups, *self._pinned, *self._retained_locks}
        for pattern in self._index.default_roots:
            self._dirty.update(expand_pattern(self._tree, "/", pattern))
        self._dirty |= self._matches.rescan()
        self._new_contenders.rescan()
        self._evaluated_at.clear()
        self._tallies.clear()
        self._builder.forget_faults()
        self._dependencies.reset()
        self._budget.extend_next_slice()

    def on_changes(self, changes: Iterable[Change]) -> None:
        """Process changes that were already applied to the tree."""
        for change in changes:
            if change.kind not in ("gap", "children"):
                self._on_change(change.path, is_data_change=change.kind == "data")

    def on_revocation(self, revocation: Revocation) -> None:
        """Process znodes that became unreadable or left the tree, which the change log does not report."""
        for path in (*revocation.pruned, *revocation.unreadable):
            self._on_change(path, is_data_change=False)
        self._revoked.update(revocation.unreadable)
        self._evaluated_at.clear()

    def on_clock_step(self, step_ms: float) -> None:
        self._builder.on_clock_step(step_ms)
        self.required_znodes.on_clock_step(step_ms)
        self.ledger.on_clock_step(step_ms)
        self._dirty.update(self._groups)  # The ages of their znodes have changed.

    def on_full_data(self, path: str, mzxid: int, data: bytes) -> None:
        """Store the full data of a znode, which the caller fetched because `next_fetches` asked for it."""
        self._dependencies.store_data(path, mzxid, data)
        self._invalidate(path)

    def name_members_by_host(self, get_host: Callable[[int], str]) -> None:
        """Name otherwise unnamed members after their host. A name does not change once it is assigned.

        Args:
            get_host: Returns the host of a session, or '' if it is unknown.
        """
        self._dirty |= self._host_names.assign(get_host, self._tree.owners)

    def set_monitored_paths(self, paths: Set[str]) -> None:
        """Examine the locks at these paths without waiting for a contender that lasts."""
        self._dirty |= paths ^ self._monitored_paths
        self._monitored_paths = paths

    def retain_lock(self, path: str) -> None:
        """Treat a lock that has had a long term like any other application, until it is gone."""
        self._retained_locks.add(path)

    def next_fetches(self, now: Ms, limit: int) -> list[str]:
        """Return the paths of the znodes whose full data is needed. Fetch that data and pass it to `on_full_data`."""
        return self._dependencies.next_fetches(self._to_monotonic(now), limit)

    def get_data_sources(self, path: str) -> set[str]:
        """Return the znodes whose data appears in the names and messages of the group at ``path``."""
        return self._reader.get_data_sources(path)

    def _on_change(self, path: str, *, is_data_change: bool) -> None:
        # Many members rewrite their data every few seconds, so a data change invalidates as little as possible.
        self._dependencies.evict_data(path)
        self._dirty |= self._matches.update_access(path)
        self._invalidate(path, is_data_change=is_data_change)
        was_member = self._matches.is_member(path)
        affected = self._matches.update(path, is_data_change=is_data_change)
        if self._new_contenders.update(path, was_member=was_member):
            affected = {group for group in affected if group in self._groups or group in self._monitored_paths}
        self._dirty |= affected
        if is_data_change:
            group_paths = self._matches.list_groups_of_member(path)
            self._dirty.update(group_path for group_path in group_paths if path in self.get_data_sources(group_path))
        else:
            self._invalidate(parent_of(path) + "/")
            if self._reader.get_declaration(path) is not None or path in self._groups:
                self._dirty.add(path)
            self._dirty.update(filter(self._index.find_by_default_root, (path, parent_of(path))))

    def _invalidate(self, path: str, *, is_data_change: bool = False) -> None:
        """Mark the groups and counts that depend on ``path`` as out of date.

        If only the znode's data has changed, groups that did not read that data are not affected.
        """
        for group_path, declaration, _ in self._index.match_counter(path):
            tallied = self._tallies.get_declaration(group_path)
            if tallied is declaration:
                self._tallies.invalidate(group_path, path)
            elif tallied is None and declaration in self._matches.get(group_path):
                # The declaration may have rejected this path only because there was nothing to count.
                self._dirty.add(group_path)
        for group_path, counted_path in self._dependencies.dependents(path):
            if counted_path:
                self._tallies.invalidate(group_path, counted_path)
            elif not is_data_change or path in self.get_data_sources(group_path):
                self._dirty.add(group_path)

    # Results

    def refresh(
        self, now: Ms, *, is_current: bool = True, is_lagging: bool = False
    ) -> dict[str, tuple[Group | None, Group | None]]:
        """Evaluate the applications whose znodes changed, and return an (old, new) pair for each group that changed.

        Evaluation is postponed to a later call if the CPU budget is used up. It is also postponed if an application has
        very many znodes and was evaluated recently. `is_pending` returns True while an evaluation is postponed.

        Args:
            is_current: False while the tree is not updated. What it shows has then not lasted any longer.
            is_lagging: True while the tree is updated, but with a delay.
        """
        previous: dict[str, Group | None] = {}
        monotonic_ms = self._to_monotonic(now)
        expired = {
            path for path, since in self._empty_since.items() if monotonic_ms - since >= self._get_retention_ms(path)
        }
        self._tallies.start_refresh()
        self._dirty |= expired
        if is_current:
            self._dirty |= self._builder.list_due(now)
        for contender in self._new_contenders.pop_lasting(now, is_live=is_current and not is_lagging):
            self._dirty.update(self._matches.list_groups_of_member(contender))
        due = self._dirty | self._tallies.unfinished
        if not due:
            self._dependencies.decoder.clear()
            return {}
        with self._budget.run_slice(monotonic_ms):
            while due:
                changed_roots = self._evaluate(due, expired, previous, now)
                # When an application appears or disappears, the znodes under it may belong to different groups than
                # before. Evaluate those groups again.
                candidates = {*self._matches.ephemerals, *self._groups} if changed_roots else set()
                due = {path for path in candidates if not _is_too_deep(path) and _has_ancestor_in(path, changed_roots)}
                self._dirty |= due
                for path in due:
                    self._evaluated_at.pop(path, None)
        if not self._tallies.unfinished:
            self._dependencies.decoder.clear()
        differences = {}
        for path, old_group in previous.items():
            new_group = self.get(path)
            if new_group != old_group:
                differences[path] = (old_group, new_group)
        return differences

    @property
    def is_settled(self) -> bool:
        """Whether all groups have been evaluated, with all the data that they need."""
        return not (self._dirty or self._tallies.unfinished or self._dependencies.is_waiting)

    @property
    def has_elections(self) -> bool:
        """Whether an application has no leader, but may have members that are choosing one."""
        return self._builder.has_elections

    @property
    def undecided_groups(self) -> list[str]:
        """The paths of the groups that had a fault at first sight, which may be old or may be about to end."""
        return self._builder.undecided_groups

    def may_have_problem(self, path: str, key: str) -> bool:
        """Return whether a group may have a problem that it does not list, for lack of data or of room."""
        return key in self._builder.unlisted_keys.get(path, ())

    def can_decide_by(self, time_ms: Ms) -> bool:
        """Return whether waiting until ``time_ms`` can turn a fault of the `undecided_groups` into a problem."""
        return not self._builder.list_due(time_ms).isdisjoint(self.undecided_groups)

    @property
    def pending_groups(self) -> Set[str]:
        """The paths of the groups whose evaluation was postponed."""
        return self._dirty

    def count_evaluations(self, path: str) -> int:
        """Return how often the group at ``path`` was evaluated. A busy one is pending again right after each time."""
        return self._evaluation_counts.get(path, 0)

    def is_pending(self, path: str) -> bool:
        """Return whether a znode may belong to a group that is waiting to be evaluated."""
        if not self._dirty:
            return False
        group_paths = {parent_of(path), *(group_path for group_path, _ in self._index.match_member(path, b""))}
        return not group_paths.isdisjoint(self._dirty)

    def is_brief_lock(self, path: str) -> bool:
        """Return whether there is a generic lock at ``path``, none of whose contenders has lasted yet."""
        return path not in self._monitored_paths and self._new_contenders.are_alone_at(path)

    def get_detection_delay_ms(self, path: str) -> float:
        """Return how long the group at ``path`` had to exist before it was reported."""
        has_waited = path not in self._monitored_paths and self.get_declaration(path) in GENERIC_LOCKS
        return self._new_contenders.wait_ms if has_waited else 0

    def get(self, path: str) -> Group | None:
        return self._groups.get(path)

    def find_lost(self, tree: Tree) -> dict[str, dict[str, str]]:
        """Return the layouts of the known applications that are now unreadable, by unreadable znode and by path.

        Known applications that are gone for another reason are forgotten.
        """
        if "/" not in tree:  # It has not been read yet.
            return {}
        if "/" not in tree.unreadable:
            self.known.remember(WHOLE_TREE, "")
        self._revoked = {path for path in self._revoked if path in tree.unreadable}
        lost: dict[str, dict[str, str]] = {}
        for path, layout in self.known.list_layouts().items():
            is_recognized = path == WHOLE_TREE or (path in self._groups and bool(self._groups[path].kind))
            obstacle = ""
            if tree.is_unreadable_at_or_above(path or "/"):
                obstacle = path or "/"
                while obstacle != "/" and obstacle not in tree:
                    obstacle = parent_of(obstacle)
            elif not is_recognized:  # It may have been recognized by the znodes in an unreadable subtree.
                obstacle = min(self._matches.list_denied(path, layout), default="")
            elif tree.unreadable and path != WHOLE_TREE and self._groups[path].incomplete:
                obstacle = self._find_lost_part(path, layout)
            if obstacle:
                lost.setdefault(obstacle, {})[path] = layout
            elif not (is_recognized or path in self._dirty or tree.is_reloading(get_application_root(path))):
                self.known.forget(path)
        return lost

    def _find_lost_part(self, path: str, layout: str) -> str:
        """Return the first znode that a recognized application's status needs and that was readable before, or ''."""
        denied = self._matches.list_denied(path, layout).union(self._dependencies.list_incomplete_paths(path))
        lost = (
            znode
            for znode in self._revoked | with_ancestors(self.known.get_readable(path))
            if znode in self._tree.unreadable and (znode in denied or self._dependencies.is_listed(znode, path))
        )
        if first := min(lost, default=""):
            self.known.add_readable(path, {first})  # So that the warning survives a restart.
        return first

    def forget_lost(self, path: str) -> None:
        """Accept that an application, or those parts of it that are unreadable now, can no longer be read."""
        root = get_application_root(path)
        self._revoked = {znode for znode in self._revoked if not covers(root, znode)}
        self.known.forget(path)
        if path in self._groups:
            self._dirty.add(path)  # What is still readable becomes known again.

    def dismiss_removed_containers(self, path: str, now: Ms) -> None:
        """Accept that the roles of an application whose containers ZooKeeper has removed have no members."""
        self.ledger.dismiss(ROLE, path, self.ledger.get(ROLE, path), now)
        self._evaluated_at.pop(path, None)
        self._dirty.add(path)

    def pop_shard_leaders(self) -> dict[str, Mapping[str, str]]:
        """Return `ApplicationStatus.shard_leaders` for each group that was evaluated since the last call."""
        return self._builder.pop_shard_leaders()

    @property
    def interfaces(self) -> Mapping[str, Interfaces]:
        """The interfaces of each Dubbo registry that has been read. An evaluation replaces its value."""
        return self._builder.interfaces

    def get_declaration(self, path: str) -> Declaration | None:
        return self._reader.get_declaration(path)

    def create_context(self, path: str = "") -> ReadContext:
        """Return a context for calling a declaration, with the fetched data and the past of the group at ``path``."""
        return self._builder.create_context(path)

    def group_for_children(self, parent: str) -> Group | None:
        """Return the group that the children of ``parent`` may belong to.

        This is the group at ``parent`` if there is one. Otherwise, it is the application that contains ``parent``.
        """
        return self._groups.get(parent) or self._groups.get(self.enclosing_application(parent))

    def enclosing_application(self, path: str) -> str:
        """Return the path of the application that owns ``path``, or '' if there is none."""
        ancestor = "/"
        for name in path.split("/", MAX_DEPTH_LEVELS + 1)[1:]:
            # An application whose root znode is '/' is shown under one of the root's children.
            group_paths = ["/", *self._index.root_children] if ancestor == "/" else [ancestor]
            for group_path in group_paths:
                declaration = self._get_owning_declaration(group_path)
                if declaration is None or group_path == path or declaration.root_path(group_path) != ancestor:
                    continue
                relative_path = path[len(ancestor.rstrip("/")) + 1 :]
                if declaration.owns_path(relative_path):
                    return group_path
            ancestor = join(ancestor, name)
        return ""

    def find_write_warning(self, path: str) -> WriteWarning | None:
        """Return what a user should know before changing the znode at ``path``, which need not exist."""
        return find_write_warning((warning for group in self.groups() for warning in group.write_warnings), path)

    def groups(self) -> Iterable[Group]:
        return self._groups.values()

    def value(self) -> Groups:
        return Groups(dict(sorted(self._groups.items())))

    def may_have_hidden_members(self, path: str, declaration: Declaration) -> bool:
        return self._builder.may_have_hidden_members(path, declaration)

    def count_ephemerals(self, path: str) -> int:
        """Return the number of children that are ephemeral, or instances of a service."""
        return len(self._matches.ephemerals.get(path, ()))

    def count_members(self, path: str) -> int:
        """Return the group's number of members, or the number of ephemerals and services if there is no group.

        The disabled instances of a service do not count.
        """
        group = self._groups.get(path)
        if group is None:
            return self.count_ephemerals(path)
        if group.is_service:
            enabled_count = sum(not member.note for member in group.members)
            return enabled_count and enabled_count + group.unlisted_count  # The unlisted ones were not read.
        if group.is_queue:
            return group.member_count - sum(not member.session for member in group.members)
        return group.member_count

    def main_group(self) -> str:
        """Return the path of the group that the diagram shows by default, or ''. Elections take precedence."""
        order = {"election": 0, "lock": 1, "membership": 2, "registry": 3, "": 4}
        ranked = sorted(
            self._groups.values(),
            key=lambda group: (
                order[group.kind],
                not group.is_layout_certain,
                not group.members,
                -group.member_count,
                group.path,
            ),
        )
        return ranked[0].path if ranked else ""

    # Evaluation

    def _evaluate(self, paths: set[str], expired: set[str], previous: dict[str, Group | None], now: Ms) -> set[str]:
        """Evaluate as many of ``paths`` as the CPU budget allows.

        The old state of each group is saved in ``previous`` before the group is evaluated.

        Returns:
            The root paths of the nested applications that appeared or disappeared.
        """
        changed_roots = set()
        existing = {path for path in paths if path in self._groups or path in self._index.root_children}
        expensive = {path for path in existing if self._budget.rank(path)}
        # Existing applications come first, so that the paths under them are not briefly reported as separate groups.
        # Expensive applications come last because they use up the time slice.
        for batch in (sorted(existing - expensive), sorted(paths - existing), sorted(expensive, key=self._budget.rank)):
            for path in batch:
                if not self._budget.admits(path):
                    if path not in existing:
                        break
                    self._defer(path, previous, self._to_monotonic(now))
                    continue
                self._deferred_since.pop(path, None)
                previous.setdefault(path, self._groups.get(path))
                old_declaration = self._get_owning_declaration(path)
                with self._budget.measure(path):
                    self._update(path, now, has_expired=path in expired)
                expired.discard(path)
                if path not in self._groups:
                    self._budget.forget(path)
                new_declaration = self._get_owning_declaration(path)
                if new_declaration != old_declaration and (declaration := new_declaration or old_declaration):
                    changed_roots.add(declaration.root_path(path))
        return changed_roots

    def _update(self, path: str, now: Ms, *, has_expired: bool) -> None:
        if path in self._tallies.unfinished:
            is_shown_as_incomplete = path in self._groups and self._groups[path].incomplete
            if self._tallies.count_pending(path, now) or not is_shown_as_incomplete:
                self._dirty.add(path)
        if has_expired:
            del self._empty_since[path]
            self._retained_locks.discard(path)
            self._reader.forget_declaration(path)
        elif path not in self._dirty or self._is_throttled(path, self._to_monotonic(now)):
            return
        self._dirty.discard(path)
        group = self._read_group(path, None if has_expired else self._groups.get(path), now)
        self._host_names.track(path, group)
        if group is not None:
            self._groups[path] = group
            self._evaluation_counts[path] = self.count_evaluations(path) + 1
            # Locks come and go all the time.
            if group.kind not in ("", "lock") and path not in self._tree.unreadable:
                self.known.remember(path, group.layout, has_members=bool(group.members))
                self.known.add_readable(path, {parent_of(member.path) for member in group.members} - {path})
        else:
            self._groups.pop(path, None)
            self._evaluation_counts.pop(path, None)
            self._retained_locks.discard(path)
            if self._tree.get(path) is None:
                self._evaluated_at.pop(path, None)
        if group is not None and self._is_empty(path, group):
            self._empty_since.setdefault(path, self._to_monotonic(now))
        else:
            self._empty_since.pop(path, None)

    def _read_group(self, path: str, previous_group: Group | None, now: Ms) -> Group | None:
        is_excluded = f"{path}/".startswith(_RESERVED_PREFIX) or _is_too_deep(path)
        is_excluded |= previous_group is None and path not in self._retained_locks and self.is_brief_lock(path)
        if is_excluded or self._tree.get(path) is None or self.enclosing_application(path):
            self._reader.forget(path, now)
            return None
        was_unrecognized = previous_group is not None and not previous_group.kind
        return self._reader.read(path, now, is_new=path not in self._groups, was_unrecognized=was_unrecognized)

    def _is_empty(self, path: str, group: Group) -> bool:
        """Return whether the znodes that identified the group are gone.

        Such a group is removed after `_get_retention_ms`.
        """
        if path in self._pinned:
            return False
        is_recognized = bool(group.kind)
        if is_recognized:
            return not self._matches.get(path) or self.is_brief_lock(path)
        return not _has_several_sessions(group)

    def _get_retention_ms(self, path: str) -> float:
        if self.get_detection_delay_ms(path) and path not in self._retained_locks:
            return LOCK_RETENTION_MS
        return EMPTY_RETENTION_MS if self._groups[path].kind else UNRECOGNIZED_RETENTION_MS

    def _defer(self, path: str, previous: dict[str, Group | None], now: Ms) -> None:
        """Mark a group as out of date if it has waited too long for CPU time."""
        group = self._groups.get(path)
        if group is None or group.incomplete:
            return
        deferred_since = self._deferred_since.setdefault(path, now)
        if now - deferred_since < MAX_DEFERRAL_MS:
            return
        previous.setdefault(path, group)
        self._dirty.add(path)
        self._groups[path] = mark_deferred(group)

    def _is_throttled(self, path: str, now: Ms) -> bool:
        elapsed_ms = now - self._evaluated_at.get(path, -math.inf)
        # The second count visits each listed znode, which is too slow to repeat while a large registry waits.
        is_large = False
        for count in (self._matches.count_znodes, self._dependencies.count_listed_children):
            if (size := count(path)) >= _THROTTLE_THRESHOLD_ZNODES:
                if elapsed_ms < size * _THROTTLE_MS_PER_ZNODE:
                    return True
                is_large = True
        if is_large:
            self._evaluated_at[path] = now
        return False

    def _get_owning_declaration(self, path: str) -> Declaration | None:
        """Return the declaration of the application at ``path`` if it owns more than the children of its root."""
        declaration = self._reader.get_declaration(path) if path in self._groups else None
        return declaration if declaration and (declaration.is_nested or declaration.owned_children) else None


class OrderedGroupDetector(ApplicationDetector):
    """Report only ordered groups, which can be recognized from the children of a single znode.

    Use this for a partial tree, which may lack the znodes that other applications keep elsewhere.
    """

    # Callers need a complete result from a single `refresh`, so that call runs without a time limit. To keep the call
    # fast, only small JSON documents are decoded.
    _decode_budget_bytes = 0

    def get(self, path: str) -> Group | None:
        group = super().get(path)
        return group if group is not None and group.is_queue else None

    def group_for_children(self, parent: str) -> Group | None:
        return self.get(parent)


def _is_too_deep(path: str) -> bool:
    return path.count("/") > MAX_DEPTH_LEVELS


def _has_ancestor_in(path: str, ancestors: set[str]) -> bool:
    end = path.rfind("/")
    while end > 0 and path[:end] not in ancestors:
        end = path.rfind("/", 0, end)
    return end > 0 or (path != "/" and "/" in ancestors)


def _has_several_sessions(group: Group) -> bool:
    return len({member.session for member in group.members}) > 1


def has_role(group: Group) -> bool:
    """Return whether the application has its own term for the leader."""
    return group.kind == "election" and bool(group.leader_title)


def is_succession_order(members: Sequence[Member], leader: str) -> bool:
    """Return whether the order of the members determines the successor.

    The order does not matter if the lock is shared, or if the leader is not the first member.
    """
    if any(member.is_reader for member in members):
        return False
    return not leader or (bool(members) and leader == members[0].path)
