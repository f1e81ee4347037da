"""Building blocks for jobs: the bridge client, progress and cancellation."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Collection, Coroutine, Sequence
from functools import partial
from typing import Any, Literal, Protocol
from uuid import UUID

import msgspec

from dashboard.core.clusters import list_own_digest_prefixes
from dashboard.jobs import subtree
from dashboard.jobs.running.report import ReportBuilder, StoredReport
from dashboard.jobs.running.saved_plan import PlanStorage
from dashboard.jobs.subtree import ZnodeItem, has_parent
from dashboard.live.bridge_connection import BRIDGE_UNRESPONSIVE, CallError
from zkbridge.common.abbreviation import abbreviate
from zkbridge.protocol import calls
from zkbridge.protocol.base import ErrorInfo, Message, Request
from zkbridge.protocol.calls import Command
from zkbridge.protocol.editing import (
    MAX_REVISION_PATHS,
    AccessNeed,
    ApplyBatch,
    BatchResult,
    CheckAccess,
    CheckDigests,
    CountSubtree,
    Denials,
    Operation,
    ReadRevisions,
    ReadSubtreePage,
    RevisionResult,
    SubtreeCount,
    SubtreePage,
)
from zkbridge.protocol.groups import Groups, WriteWarning
from zkbridge.protocol.history import (
    CheckRestorable,
    DiffPage,
    History,
    LaterChanges,
    PastChange,
    PastPoint,
    PastSubtreePage,
    ReadDiff,
    ReadHistory,
    ReadLaterChanges,
    ReadPastSubtree,
    ReadSessionChanges,
    RecordAcls,
    RecordedAcls,
    Restorable,
    SessionChanges,
)
from zkbridge.protocol.timed_text import TimedText, format_text, join_texts
lazy from dashboard.live.access import AuthorizedHub

# How long reads are retried. This is long enough to give up on a silent server, to elect a leader, and to reload.
READ_RETRY_TIMEOUT_SECONDS = 60.0

GROUPS_TIMEOUT_SECONDS = 5.0

MAX_REQUEST_PATH_CHARACTERS = 400_000

READ_RETRY_DELAY_SECONDS = 0.5
# Reads are retried after these errors.
_REJECTED_CODES = frozenset({"not-live", "no-quorum"})
_TRANSIENT_CODES = _REJECTED_CODES | {"bridge-unavailable"}


class LastWrite:
    """The ``zxid`` of the latest batch. It is 0 before the first one, and None once a response has been lost."""

    def __init__(self) -> None:
        self.zxid: int | None = 0

    def add(self, result: BatchResult) -> None:
        if self.zxid is not None:
            self.zxid = None if result.lost else max(self.zxid, int(result.zxid or "0", 16))


class BridgeClient:
    """Read and modify subtrees through the bridge on behalf of one user.

    Reads are retried after transient errors, and writes are never retried. All methods can raise `CallError`.

    Attributes:
        allows_stale: Whether reads may return the last known state of the tree while the ensemble is unavailable. A job
            that writes must not set this.
        stale_since: The time at which the stale data was last known to be current, in Unix milliseconds. It is None
            until a stale page has been read.
        is_on_demand: Whether the latest page was read in on-demand mode.
        list_all: Whether the user has consented to lists of more than 100,000 children.
        has_written: Whether a write has been applied, or may have been.
        job: The job that uses this client, if any. It shows that a read is being retried, and can cancel the read.
    """

    def __init__(self, hub: AuthorizedHub, *, list_all: bool = False) -> None:
        self.list_all = list_all
        self.allows_stale = False
        self.stale_since: float | None = None
        self.is_on_demand = False
        self.has_written = False
        self.last_write = LastWrite()
        self.job: JobContext | None = None
        self._hub = hub

    def reading_internally(self, path: str) -> BridgeClient:
        """Return a client for values that a job needs, but does not show. See `AuthorizedHub.reading_internally`."""
        client = BridgeClient(self._hub.reading_internally(path), list_all=self.list_all)
        client.job = self.job
        return client

    @property
    def unchecked(self) -> BridgeClient:
        """A client that does not check the user's permissions, for cleaning up. See `AuthorizedHub.unchecked`."""
        client = BridgeClient(self._hub.unchecked)
        client.last_write = self.last_write
        return client

    async def read_zxid(self, path: str) -> str:
        """Return the zxid of the last transaction."""
        return (await self._read_page(ReadSubtreePage(path, data=False, acl=False, depth=0))).zxid

    async def read_revisions(self, paths: Sequence[str]) -> list[RevisionResult]:
        if not paths:
            return []
        is_too_large = len(paths) > MAX_REVISION_PATHS or sum(map(len, paths)) > MAX_REQUEST_PATH_CHARACTERS
        if is_too_large and (half := len(paths) // 2):
            return await self.read_revisions(paths[:half]) + await self.read_revisions(paths[half:])
        return (await self._read(calls.SUBTREE_REVISIONS, ReadRevisions(list(paths)))).revisions

    async def count(self, path: str) -> SubtreeCount:
        return await self._read(calls.SUBTREE_COUNT, CountSubtree(path, self.allows_stale))

    async def get_znode(self, path: str, *, acl: bool = False) -> ZnodeItem | None:
        """Return a znode without its data, or None if it does not exist.

        Password digests in the ACL are not masked, because callers use the ACL only to create a sibling or a child.
        """
        request = ReadSubtreePage(path, data=False, acl=acl, depth=0)
        entries = (await self._read(calls.SUBTREE_PAGE, request)).entries
        return subtree.from_entry(entries[0], path) if entries and entries[0].path == path else None

    async def read_znode(self, path: str) -> ZnodeItem | None:
        """Return a znode with its data and unmasked ACL, or None. A user is waiting, so this is not retried."""
        page = await self._read_once(calls.SUBTREE_PAGE, ReadSubtreePage(path, depth=0, allow_stale=self.allows_stale))
        return next((subtree.from_entry(entry, path) for entry in page.entries if entry.path == path), None)

    async def read_past_znode(self, root: str, before: str, path: str) -> ZnodeItem | None:
        """Like `read_znode`, but return what a restore of ``root`` would find at the relative ``path``."""
        request = ReadPastSubtree(root, before, include_archive=True, only=subtree.join_path(root, path))
        page = await self._read_once(calls.HISTORY_SUBTREE, request)
        return next((subtree.from_entry(entry, root) for entry in page.entries), None)

    async def list_write_warnings(self) -> list[WriteWarning]:
        """Return the warnings of all applications. The list is empty if the bridge does not respond in time."""
        snapshots = await self._hub.get_snapshots(("groups",), GROUPS_TIMEOUT_SECONDS)
        groups = msgspec.convert(snapshots.get("groups", {"groups": {}}), Groups).groups
        return [warning for group in groups.values() for warning in group.write_warnings]

    async def record_acls(self, request: RecordAcls) -> RecordedAcls:
        """Let the history record ACLs that are about to be deleted or replaced. This does not raise."""
        try:
            return await self._read_once(calls.HISTORY_ACLS, request)
        except CallError as error:
            if error.info.code in (*_TRANSIENT_CODES, "too-many"):
                return RecordedAcls(is_complete=True, pending=request.paths)
            # If the error also prevents the deletion, the deletion will fail and report it.
            return RecordedAcls(is_complete=False)

    async def check_restorable(self, paths: Sequence[str]) -> Restorable:
        """Ask whether the history has the current values of these znodes. This does not raise."""
        try:
            return await self._hub.call(calls.HISTORY_RESTORABLE, CheckRestorable(list(paths)))
        except CallError:
            return Restorable("interrupted")

    async def is_recording(self) -> bool:
        return (await self.check_restorable([])).state == "recording"

    async def has_outdated_digest(self, ids: Collection[str]) -> bool:
        return (await self._read(calls.SUBTREE_DIGESTS, CheckDigests(list(ids)))).has_outdated

    async def check_access(self, needs: Sequence[AccessNeed]) -> Denials:
        return await self._read(calls.SUBTREE_ACCESS, CheckAccess(list(needs)))

    async def read_changes(self, request: ReadHistory) -> History:
        return await self._read(calls.HISTORY_READ, request)

    async def read_changes_once(self, request: ReadHistory) -> list[PastChange]:
        """Like `read_changes`, for a detail that is not worth waiting for."""
        return (await self._read_once(calls.HISTORY_READ, request)).changes

    async def recheck_access(self) -> None:
        await self._hub.recheck()

    async def can_export(self, path: str) -> bool:
        return await self._hub.can_export(path)

    async def list_withheld_digests(self) -> tuple[str, ...]:
        """Return the prefixes of the digest IDs that the user may not export, even from a subtree that they may export.

        These are the IDs of Zooscope's own ZooKeeper users. A user who can write to any subtree could set an ACL with
        the ``auth`` scheme there. The server replaces that with Zooscope's password digest, which the user could then
        export.

        Call this after a read, because a bridge reports its ZooKeeper user only once it has connected.
        """
        return () if await self.can_export("/") else list_own_digest_prefixes()

    async def iterate_pages(
        self,
        path: str,
        *,
        data: bool = True,
        acl: bool = True,
        stat: bool = False,
        depth: int | None = None,
        leaves_first: bool = False,
        in_place: bool = False,
        after: str = "",
    ) -> AsyncGenerator[tuple[list[ZnodeItem], SubtreePage]]:
        """Yield the pages of a subtree in order, excluding /zookeeper when ``path`` is the root.

        Args:
            in_place: Whether the caller will write the ACLs back to the same znodes. If so, password digests are left
                unmasked even if the user lacks the export permission.

        Raises:
            CallError: If a znode that was yielded as readable becomes unreadable before its children have been read.
        """
        request = ReadSubtreePage(
            path, after, leaves_first, data, acl, depth=depth, stat=stat, list_all=self.list_all, is_job=True
        )
        request = msgspec.structs.replace(request, plan_id=self.job.plan_id if self.job else "")
        page = await self._read_page(request)
        readable_branch: list[str] = []
        needs_export = acl and not in_place
        while True:
            if not leaves_first:
                readable_branch = _advance_readable_branch(readable_branch, page)
            request = msgspec.structs.replace(request, after=page.next)
            next_page = await _prefetch(partial(self._read_page, request)) if page.next else None
            try:
                entries = [entry for entry in page.entries if path != "/" or not is_system_path(entry.path)]
                # The empty prefix matches every ID, so all digests are masked.
                withheld = ("",) if needs_export and not await self.can_export(path) else ()
                yield [subtree.withhold_digests(subtree.from_entry(entry, path), withheld) for entry in entries], page
                if next_page is None:
                    return
                page = await next_page
            finally:
                if next_page is not None:
                    next_page.cancel()

    async def iterate_items(self, path: str, *, acl: bool = True, data: bool = True) -> AsyncIterator[ZnodeItem]:
        async for items, _ in self.iterate_pages(path, data=data, acl=acl, stat=True):
            for item in items:
                yield item

    async def iterate_past_pages(
        self, path: str, before: str, *, include_archive: bool = False, data: bool = True
    ) -> AsyncGenerator[tuple[list[ZnodeItem], PastSubtreePage]]:
        """Yield the pages of a subtree as it was just before a change. See `ReadPastSubtree`."""
        last_path = None
        request = ReadPastSubtree(path, before, include_archive=include_archive, data=data)
        page = await self._read(calls.HISTORY_SUBTREE, request)
        while True:
            request = msgspec.structs.replace(request, after=page.next)
            next_page = await _prefetch(partial(self._read, calls.HISTORY_SUBTREE, request)) if page.next else None
            items = list[ZnodeItem]()
            entries = [entry for entry in page.entries if path != "/" or not is_system_path(entry.path)]
            restricted = set(page.restricted)
            for entry in entries:
                item = msgspec.structs.replace(subtree.from_entry(entry, path), is_restricted=entry.path in restricted)
                # When the order of changes is uncertain, a znode can appear to outlive its parent. Skip such orphans.
                is_attached = item.path == "" if last_path is None else has_parent(item.path, last_path)
                if is_attached:
                    items.append(item)
                    last_path = item.path
            try:
                yield items, page
                if next_page is None:
                    return
                page = await next_page
            finally:
                if next_page is not None:
                    next_page.cancel()

    async def iterate_past_znodes(
        self, root: str, before: str, points: Sequence[PastPoint], *, acls_only: bool = False, data: bool = True
    ) -> AsyncIterator[ZnodeItem]:
        """Yield the znodes at sorted absolute paths, each at its own point, if the history has it.

        A znode ``is_changed_since`` if another one was created at its path later.
        """
        while points:
            request = ReadPastSubtree(
                root, before, include_archive=True, points=list(points), acls_only=acls_only, data=data
            )
            page = await self._read(calls.HISTORY_SUBTREE, request)
            restricted, recreated = set(page.restricted), set(page.recreated)
            for entry in page.entries:
                yield msgspec.structs.replace(
                    subtree.from_entry(entry, root),
                    is_restricted=entry.path in restricted,
                    is_changed_since=entry.path in recreated,
                )
            last_key = subtree.sort_key(page.next)
            points = [point for point in points if page.next and subtree.sort_key(point.path) > last_key]

    async def read_session_changes(self, request: ReadSessionChanges) -> SessionChanges:
        return await self._read(calls.HISTORY_SESSION_CHANGES, request)

    async def read_later_changes(self, request: ReadLaterChanges) -> LaterChanges:
        return await self._read(calls.HISTORY_LATER_CHANGES, request)

    async def iterate_diff_pages(
        self, path: str, since: float, until: float
    ) -> AsyncIterator[tuple[list[tuple[ZnodeItem | None, ZnodeItem | None]], DiffPage]]:
        """Yield pages of (before, after) pairs for the znodes that changed between two points in time."""
        after = ""
        while True:
            request = ReadDiff(path, since, until, after)
            page = await self._read(calls.HISTORY_DIFF, request)
            changes = [pair for pair in page.pairs if path != "/" or not is_system_path(pair.path)]
            # The empty prefix matches every ID, so a user who may not export the subtree sees no digest.
            withheld = await self.list_withheld_digests() if await self.can_export(path) else ("",)
            item_pairs = [
                (
                    subtree.withhold_digests(subtree.from_entry(pair.before, path), withheld) if pair.before else None,
                    subtree.withhold_digests(subtree.from_entry(pair.after, path), withheld) if pair.after else None,
                )
                for pair in changes
            ]
            yield item_pairs, page
            after = page.next
            if not after:
                return

    async def _read_page(
        self, request: ReadSubtreePage, before_send: Callable[[], Awaitable[None]] | None = None
    ) -> SubtreePage:
        request = msgspec.structs.replace(request, allow_stale=self.allows_stale)
        page = await self._read(calls.SUBTREE_PAGE, request, before_send)
        self.stale_since = page.stale_since or self.stale_since
        self.is_on_demand = page.is_on_demand
        return page

    async def check_size(self, op: Operation) -> None:
        """Raise `CallError` with the code "too-large" if a server would reject this operation. Nothing is changed."""
        await self._read(calls.SUBTREE_CHECK, ApplyBatch([op], atomic=op.action != "acl"))

    async def apply(self, ops: Sequence[Operation], *, atomic: bool) -> BatchResult:
        """Apply a batch once. If the response is lost, the result reports every operation as lost."""
        try:
            result = await self._hub.call(calls.SUBTREE_APPLY, ApplyBatch(list(ops), atomic))
        except CallError as error:
            if error.info.code != "unknown":
                raise
            result = BatchResult(0, lost=len(ops))
        self.has_written |= bool(result.done or result.lost)
        self.last_write.add(result)
        return result

    async def _read_once[ParamsT: Request, ResultT: Message](
        self,
        command: Command[ParamsT, ResultT],
        params: ParamsT,
        before_send: Callable[[], Awaitable[None]] | None = None,
    ) -> ResultT:
        try:
            return await self._hub.call(command, params, before_send=before_send)
        except CallError as error:
            # A read changes nothing, so its outcome is never unknown.
            if error.info.code == "unknown":
                raise CallError(BRIDGE_UNRESPONSIVE) from None
            raise

    async def _read[ParamsT: Request, ResultT: Message](
        self,
        command: Command[ParamsT, ResultT],
        params: ParamsT,
        before_send: Callable[[], Awaitable[None]] | None = None,
    ) -> ResultT:
        deadline = asyncio.get_running_loop().time() + READ_RETRY_TIMEOUT_SECONDS
        # With `list_all`, a read can list a huge number of children. If its reply was lost, the read may have exhausted
        # the server's heap, and a retry would do the same to the next server. So retry only if it was rejected.
        retried_codes = _REJECTED_CODES if isinstance(params, ReadSubtreePage) and params.list_all else _TRANSIENT_CODES
        while True:
            try:
                return await self._read_once(command, params, before_send)
            except CallError as error:
                if error.info.code not in retried_codes or asyncio.get_running_loop().time() > deadline:
                    raise
            if self.job is None:
                await asyncio.sleep(READ_RETRY_DELAY_SECONDS)
            else:
                await self.job.wait_before_retry()


async def _prefetch[ResultT: Message](
    read: Callable[[Callable[[], Awaitable[None]]], Coroutine[Any, Any, ResultT]],
) -> asyncio.Task[ResultT]:
    """Start reading a page, and wait until the request is sent.

    Processing a page occupies the event loop, so the bridge would otherwise get the request only afterward.
    """
    is_checked = asyncio.Event()

    async def before_send() -> None:
        is_checked.set()

    task = asyncio.create_task(read(before_send))
    task.add_done_callback(lambda _: is_checked.set())
    try:
        await is_checked.wait()
        # Let the connection's own task run, which sends the request.
        await asyncio.sleep(0)
    except asyncio.CancelledError:
        task.cancel()
        raise
    return task


def _advance_readable_branch(branch: list[str], page: SubtreePage) -> list[str]:
    """Return the readable parents whose children are still being read after this page.

    ``branch`` is the result for the previous page. Raise `CallError` if one of its znodes has become unreadable,
    because the rest of that znode's children would then be missing without notice.
    """
    for path in page.unreadable_branch:
        if path in branch:
            message = f"{shorten(path)} became unreadable while Zooscope was reading its children."
            raise CallError(ErrorInfo("acl-denied", message, "Check its ACL, then try again."))
    readable = branch + [entry.path for entry in page.entries if entry.children and not entry.unreadable]
    return [path for path in readable if f"{page.next}/".startswith(f"{path.rstrip('/')}/")]


def is_system_path(path: str) -> bool:
    return path == "/zookeeper" or path.startswith("/zookeeper/")


class Outcome(msgspec.Struct, frozen=True):
    """The result of a job. ``sentences`` say what was done. ``error`` says why the job did not complete.

    ``report`` is a `StoredReport` that has been serialized for the database.
    """

    state: Literal["done", "failed", "canceled", "unknown"]
    sentences: list[TimedText]
    error: ErrorInfo | None = None
    report: dict[str, Any] = {}

    @property
    def message(self) -> str:
        return shorten(format_text(join_texts(self.sentences)))


class JobCanceledError(Exception):
    """Raised inside a job after a user, or the stopping web process, has canceled it."""


class JobFailedError(Exception):
    """Raised if a job cannot continue because of ``info``. Completed batches are not rolled back."""

    def __init__(self, info: ErrorInfo) -> None:
        super().__init__(info.message)
        self.info = info


class ResultLostError(Exception):
    """Raised if the result of a batch of ``size`` operations is unknown."""

    def __init__(self, size: int) -> None:
        super().__init__(f"the result of {size} operations was lost")
        self.size = size


class WriteObserver(Protocol):
    """Keeps a record in step with the writes of a job."""

    async def on_sending(self, paths: Sequence[str]) -> None:
        """Called before each batch. If its result is lost, neither of the next two methods gets these paths."""

    async def on_rejected(self, paths: Sequence[str]) -> None:
        """Called with the paths of a batch that have certainly not been written."""

    async def on_written(self, paths: Sequence[str]) -> None:
        """Called after each batch, with the absolute paths that it has created, overwritten or deleted."""

    async def flush(self) -> None:
        """Called after the last batch, even of a job that fails. `on_written` can thus wait for the next commit."""

    async def on_completed(self) -> None: ...


class JobContext:
    """The state shared by a job and its runner.

    The job updates ``done``, ``total`` and ``message``, which are shown to the user. The runner sets ``canceling``,
    and ``access_error`` once the user may no longer run the job.

    Attributes:
        approved: The report of the dry run that the job applies, if any.
        plan_id: See `ReadSubtreePage.plan_id`. Empty for a job that reads each ACL only once.
        request: For a dry run, what to save as `dashboard.jobs.running.saved_plan.PlanSummary.request`.
        skips_acl_recording: Whether to delete or replace ACLs without first recording those that the history lacks.
        partial_report: What to report if the job stops early.
        partial_notes: Sentences to add to the message if the job stops early, but after a write.
        temporary_acl_paths: The znodes that may have a temporary ACL entry at this moment.
        waiting_read_count: How many reads are waiting to be retried because a cluster is unavailable.
    """

    def __init__(
        self, client: BridgeClient, plan_storage: PlanStorage, on_start: Callable[[int], Awaitable[None]] | None = None
    ) -> None:
        self._on_start = on_start
        self.client = client
        self.plan_storage = plan_storage
        self.approved: StoredReport | None = None
        self.job_id: UUID | None = None
        self.write_observer: WriteObserver | None = None
        self.plan_id = ""
        self.request: dict[str, Any] = {}
        self.skips_acl_recording = False
        self.partial_report: ReportBuilder | None = None
        self.partial_notes: list[str] = []
        self.temporary_acl_paths: Collection[str] = ()
        self.done = 0
        self.total: int | None = None
        self.message = ""
        self.canceling = False
        self.access_error: CallError | None = None
        self.waiting_read_count = 0
        client.job = self

    def raise_if_canceled(self) -> None:
        """Raise `JobCanceledError` if cancellation was requested, or ``access_error``. Call this before each batch."""
        if self.access_error is not None:
            raise self.access_error
        if self.canceling:
            raise JobCanceledError

    async def announce_writes(self, first_zxid: int) -> None:
        """Tell the runner that the job is about to write, in transactions from ``first_zxid`` on."""
        if self._on_start is not None:
            await self._on_start(first_zxid)

    def count_checked(self, count: int) -> None:
        """Report the progress of a dry run, or raise like `raise_if_canceled`."""
        self.raise_if_canceled()
        self.done += count
        self.message = self.format_checked()

    def format_checked(self) -> str:
        return f"Checked {format_znodes(self.done)}"

    async def run_cancelable[ResultT: Message](self, read: Coroutine[Any, Any, ResultT]) -> ResultT:
        """Await a slow read, but abandon it as soon as `raise_if_canceled` raises."""
        task = asyncio.create_task(read)
        try:
            while not task.done():
                await asyncio.wait([task], timeout=READ_RETRY_DELAY_SECONDS)
                self.raise_if_canceled()
            return task.result()
        finally:
            task.cancel()

    async def wait_before_retry(self) -> None:
        """Wait between two attempts of a read, or raise like `raise_if_canceled` if the job has written nothing.

        After a write, the read may be part of the cleanup, which a cancellation must not interrupt.
        """
        if not self.client.has_written:
            self.raise_if_canceled()
        self.waiting_read_count += 1
        try:
            await asyncio.sleep(READ_RETRY_DELAY_SECONDS)
        finally:
            self.waiting_read_count -= 1


MAX_TEXT_LENGTH = 2_000

# The number of paths of one kind that a job's message names.
MAX_NAMED_ZNODES = 3
MAX_NAMED_PATH_CHARACTERS = 200


def shorten(text: str) -> str:
    """Limit text that can quote a znode's path or an uploaded file. The end is kept, because warnings come last."""
    return abbreviate(text, MAX_TEXT_LENGTH)


def shorten_parts(text: TimedText) -> TimedText:
    return shorten(text) if isinstance(text, str) else [shorten(p) if isinstance(p, str) else p for p in text]


def format_znodes(count: int, singular: str = "", plural: str = "") -> str:
    """Format "1 znode" or "1,204 znodes", optionally with a verb: "1 znode is", "2 znodes are"."""
    noun = "znode" if count == 1 else "znodes"
    verb = singular if count == 1 else plural
    return f"{count:,} {noun} {verb}" if verb else f"{count:,} {noun}"


def format_paths(paths: Sequence[str], count: int) -> str:
    """Name the first of ``count`` znodes: "/a, /b, /c and 12 more"."""
    names = [abbreviate(path, MAX_NAMED_PATH_CHARACTERS) for path in paths[:MAX_NAMED_ZNODES]]
    return ", ".join(names) + (f" and {count - len(names):,} more" if count > len(names) else "")


class NamedZnodes:
    """Count znodes, and remember as many paths as `format_paths` names."""

    def __init__(self) -> None:
        self.count = 0
        self._paths: list[str] = []

    def add(self, path: str) -> None:
        self.count += 1
        if len(self._paths) < MAX_NAMED_ZNODES:
            self._paths.append(path)

    def __bool__(self) -> bool:
        return self.count > 0

    def __str__(self) -> str:
        return format_paths(self._paths, self.count)


def format_size(count: SubtreeCount) -> str:
    return f"{'at least ' if count.is_lower_bound else ''}{format_znodes(count.znodes)}"


def format_with_verb(count: int, singular: str, plural: str) -> str:
    """Format a count with a verb that agrees with it: "1 is", "2 are"."""
    return f"{count:,} {singular if count == 1 else plural}"


def format_uncopyable_acls(count: int, reason: str) -> str:
    return f"The ACL of {format_znodes(count)} cannot be copied, because {reason}."
