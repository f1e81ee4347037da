"""The znodes that one author has changed, and the state of each just before. The author is a job or a session."""

import math
from collections.abc import AsyncIterator, Iterable, Iterator

from msgspec.structs import replace

from dashboard.jobs.operations.touched_znodes import Touched, add_job_change
from dashboard.jobs.plans.child_activity import NO_HISTORY_CODES
from dashboard.jobs.running.context import MAX_REQUEST_PATH_CHARACTERS, BridgeClient
from dashboard.jobs.running.saved_plan import CHANGES_SECTION, JobChange, PlanStorage, Steps
from dashboard.jobs.sources import HistorySource
from dashboard.jobs.subtree import ZnodeItem, join_path, parent_of, relative_path, sort_key
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.editing import MAX_REVISION_PATHS, UNKNOWN_ACL, Revision, RevisionResult
from zkbridge.protocol.history import ReadLaterChanges, ReadSessionChanges


class UndoSource(HistorySource):
    """Yields the znodes that the author has overwritten or deleted, and a blank item for each of their ancestors.

    A znode whose earlier state the history lacks is ``unreadable``. Call one of the two ``load`` methods first.

    Attributes:
        acls_only: Whether the author is a job that has changed only ACLs. Its znodes are then read without their data,
            because the job may have made them unreadable.
        current: With ``acls_only``, the yielded znodes whose revision could be read. A walk of the tree misses those
            under an unreadable parent.
        touched: By relative path.
        last_zxid: The author's last known transaction.
    """

    def __init__(self, client: BridgeClient, path: str, before: str, *, acl: bool, acls_only: bool = False) -> None:
        super().__init__(client, path, before, acl=acl)
        self.acls_only = acls_only
        self.current: dict[str, ZnodeItem] = {}
        self.touched: dict[str, Touched] = {}
        self.last_zxid = 0
        self.has_unknown_authors = False
        # By absolute path, the latest pzxid that a job's unconfirmed writes can have given to a parent.
        self._unconfirmed_pzxids: dict[str, float] = {}

    async def load_job(self, storage: PlanStorage) -> None:
        pages = Steps(storage, CHANGES_SECTION, JobChange)
        pages.page_count = await storage.count_pages(CHANGES_SECTION)
        async for page in pages.iterate_pages():
            confirmed = [change for change in page if change.last_zxid]
            unconfirmed = [change for change in page if not change.last_zxid]
            for change in confirmed + await self._omit_unapplied(unconfirmed):
                self.last_zxid = max(self.last_zxid, change.last_zxid)
                if change.action != "advance":
                    path = relative_path(change.path, self.path)
                    self.touched[path] = add_job_change(self.touched.get(path), change)
        await self._read_later_changes()

    async def _omit_unapplied(self, batch: list[JobChange]) -> list[JobChange]:
        """Return the unconfirmed writes of one batch that may have been applied."""
        pairs = list(zip(batch, await self._client.read_revisions([change.path for change in batch]), strict=True))
        if any(change.is_atomic and _is_unapplied(change, current) for change, current in pairs):
            return []
        pzxids = self._unconfirmed_pzxids
        for change, current in pairs:
            if change.action == "advance":
                pzxids[change.path] = math.inf
            elif change.action == "create" and current is not None:
                parent = parent_of(change.path) or "/"
                czxid = current.czxid if isinstance(current, Revision) else math.inf
                pzxids[parent] = max(pzxids.get(parent, 0), czxid)
        return [change for change, current in pairs if not _is_unapplied(change, current)]

    async def _read_later_changes(self, session: str = "") -> None:
        for paths in self._split(self.touched):
            changes = [self.touched[path].change for path in paths]
            points = [
                (change.path, change.first_zxid if session else max(change.first_zxid - 1, change.last_zxid))
                for change in changes
            ]
            try:
                later = await self._client.read_later_changes(ReadLaterChanges(points, session))
            except CallError as error:
                if error.info.code not in NO_HISTORY_CODES:
                    raise
                return  # The undo of a job's creations needs no history.
            for path, change in zip(paths, changes, strict=True):
                self.touched[path].later = later.znodes.get(change.path)
                self.touched[path].later_child = later.children.get(change.path)

    def has_new_user(self, created: ZnodeItem) -> bool:
        """Return whether a client has changed the children since. It then uses the znode, even if it has none now.

        Changes through Zooscope do not count, such as a later job and its undo.
        """
        touched = self.touched[created.path]
        if created.pzxid <= max(created.czxid, self.last_zxid, self._unconfirmed_pzxids.get(touched.change.path, 0)):
            return False
        child = touched.later_child
        return child is None or not child.via_zooscope or child.zxid < created.pzxid

    async def load_session(self, session: str, until_zxid: int) -> int:
        """Load the changes up to ``until_zxid``, or all of them if that is 0. Return the bound that was used."""
        request = ReadSessionChanges(self.path, session, self._before, until_zxid)
        while True:
            page = await self._client.read_session_changes(request)
            self.has_unknown_authors |= page.has_unknown_authors
            for znode in page.znodes:
                self.touched[relative_path(znode.path, self.path)] = Touched(znode)
                self.last_zxid = max(self.last_zxid, znode.last_zxid)
            if not page.next:
                self._keep_needed_parents()
                await self._read_later_changes(session)
                return page.last_zxid
            request = replace(request, last_zxid=page.last_zxid, after=page.next)

    def _keep_needed_parents(self) -> None:
        """Bring back a parent that the session has both created and deleted only for another client's child."""
        for path in list(filter(self.has_earlier_state, self.touched)):
            while path:
                parent = self.touched.get(path := parent_of(path))
                if parent and parent.change.was_created and parent.change.is_deleted:
                    change = parent.change
                    parent.change = replace(change, first_zxid=change.last_zxid, was_created=False)
        self.touched = {
            path: each
            for path, each in self.touched.items()
            if not (each.change.was_created and each.change.is_deleted)
        }

    def has_earlier_state(self, path: str) -> bool:
        return path in self.touched and not self.touched[path].change.was_created

    async def items(self, *, data: bool = True) -> AsyncIterator[ZnodeItem]:
        for paths in self._iterate_batches():
            points = [self.touched[path].point for path in paths if self.has_earlier_state(path)]
            items = self._client.iterate_past_znodes(
                self.path, self._before, points, acls_only=self.acls_only, data=data
            )
            past = {item.path: item async for item in items}
            if self.acls_only:
                await self._read_current([point.path for point in points])
            for path in paths:
                yield self._choose_state(path, past.get(path)) if self.has_earlier_state(path) else ZnodeItem(path)

    async def _read_current(self, paths: list[str]) -> None:
        for absolute, revision in zip(paths, await self._client.read_revisions(paths), strict=True):
            self.current.pop(path := relative_path(absolute, self.path), None)
            if isinstance(revision, Revision):
                self.current[path] = ZnodeItem(
                    path,
                    data=None,
                    acl=list(UNKNOWN_ACL),
                    version=revision.version,
                    aversion=revision.aversion,
                    czxid=revision.czxid,
                    mzxid=revision.czxid,
                    mtime_ms=revision.mtime or 0,
                )

    def _iterate_batches(self) -> Iterator[list[str]]:
        paths: set[str] = set()
        for path in filter(self.has_earlier_state, self.touched):
            while path not in paths:
                paths.add(path)
                path = parent_of(path)
        return self._split(sorted(paths, key=sort_key))

    def _split(self, paths: Iterable[str]) -> Iterator[list[str]]:
        batch: list[str] = []
        characters = 0
        for path in paths:
            batch.append(path)
            characters += len(join_path(self.path, path))
            if len(batch) == MAX_REVISION_PATHS or characters > MAX_REQUEST_PATH_CHARACTERS:
                yield batch
                batch, characters = [], 0
        if batch:
            yield batch

    def _choose_state(self, path: str, past: ZnodeItem | None) -> ZnodeItem:
        touched = self.touched[path]
        if past is None or not (past.kind == "ephemeral" or past.unreadable or touched.is_earlier_state(past)):
            return ZnodeItem(path, data=None, unreadable=True)
        # For example, an earlier undo has brought back a queue's item, and a consumer has taken it.
        was_used = past.is_changed_since and not (touched.later and touched.later.via_zooscope)
        if was_used and touched.after is not None and touched.change.is_deleted:
            touched.change = replace(touched.change, has_other_changes=True)
        self.has_restricted_data |= past.is_restricted and not past.unreadable
        if touched.counter:
            past = replace(past, sequence_counter=max(past.sequence_counter, touched.counter), is_counter_exact=True)
        return replace(past, past_zxid=touched.change.first_zxid, is_changed_since=False)


def _is_unapplied(change: JobChange, current: RevisionResult) -> bool:
    """Return whether a znode proves that an unconfirmed write was not applied. A creation cannot be disproved."""
    before = change.before
    if before is None or not isinstance(current, Revision) or current.czxid != before.czxid:
        return False
    if change.action == "set":
        return current.version == before.version
    if change.action == "acl":
        return current.aversion == before.aversion
    return change.action == "delete"
