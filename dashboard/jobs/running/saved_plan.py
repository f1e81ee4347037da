"""The plan that a dry run saves: what to do with each znode, and the revision that the znode had.

A plan contains no data and no ACLs. It is written and read one page at a time, so its size does not affect memory use.
"""

import zlib
from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Any, Literal, Protocol

import msgspec

from dashboard.jobs.subtree import HasPath
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import MAX_REVISION_PATHS, Revision
from zkbridge.protocol.history import FrequentChanges
from zkbridge.protocol.timed_text import TimedText

# Each page of deletions costs three scans of the history.
MAX_PAGE_STEPS = MAX_REVISION_PATHS
MAX_PAGE_PATH_CHARACTERS = 200_000

Action = Literal["create", "overwrite", "delete", "same", "skip"]


class Step(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """What a plan does with one znode.

    Attributes:
        path: Relative to the root of the subtree.
        revision: The znode as the dry run saw it. None if it did not exist, or is skipped.
        source: The revision of the znode that it is copied from, if that must not change.
        group: Steps with the same number are skipped together after a conflict. Numbers start at 0.
        checksum: Detects two changes that the revisions cannot show. One is a different source znode from the history,
            which has no revision. The other is a change of the ACL that the znode would inherit.
        copy_version: For the deletion of a moved znode, the version that its copy must have.
        allows_new_data: Whether another client may write the znode after the dry run without causing a conflict. The
            job then keeps that new data.
        is_idle_leaf: Whether the znode is deleted as an unused one without children. A child that has come and gone
            since the dry run, as under a lock, is then a conflict.
        counter: For a recursive deletion, the znode's sequence counter, which an undo needs.
    """

    action: Action
    path: str
    revision: Revision | None = None
    source: Revision | None = None
    group: int = 0
    checksum: int = 0
    copy_version: int = -1
    allows_new_data: bool = False
    is_idle_leaf: bool = False
    counter: int = 0


class JobChange(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """One write that a job has sent. Unlike the plan, these are kept as long as the job, so that it can be undone.

    They are stored by users, so add only fields with a default, at the end.

    Attributes:
        path: Absolute.
        first_zxid: A lower bound for the zxid of the write, which is exact if that was part of a transaction.
        last_zxid: An upper bound, or 0 if the write is *unconfirmed*: the job has not seen a response.
        before: The revision that the znode had. None if the job created it, or could not read it.
        acl_writes: By how much the write has raised the ACL version. A temporary entry takes one more.
        counter: For a deletion, the znode's sequence counter if the job knew it, and otherwise 0.
        data_digest: Identifies the data that was written. Empty if there is none, or the job is of an earlier release.
        acl_digest: The same for the ACL. See `dashboard.jobs.running.change_journal.digest_acl`.
        is_atomic: For an unconfirmed write, whether all writes on its page were sent as one transaction.
    """

    path: str
    action: Literal["create", "set", "delete", "acl", "advance"]
    first_zxid: int
    last_zxid: int
    before: Revision | None = None
    acl_writes: int = 0
    counter: int = 0
    data_digest: bytes = b""
    acl_digest: bytes = b""
    is_atomic: bool = False


CHANGES_SECTION = "changes"

# Its only page is the JSON of the report that a job gets if its web process exits.
ABANDONED_REPORT_SECTION = "abandoned"


class Advance(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """How a plan raises the sequence counter of the parent at the absolute ``path`` to ``counter``.

    Attributes:
        steps: How far the counter is from that value once the job has created the children.
        opening_bytes: The size of the transaction that both creates the parent and advances it, or 0 if there is none.
    """

    path: str
    counter: int
    steps: int
    opening_bytes: int = 0


class PlanSummary(msgspec.Struct):
    """What a job needs from its dry run besides the steps. It is stored in the dry run's report, under "plan".

    Attributes:
        notes: Sentences to append to the message of the dry run, and of the job that applies it.
        joined_notes: The same as one string, in a plan of an earlier release.
        obstacle: Why the plan cannot be applied.
        parent_count: The number of missing ancestors to create.
        inherited_from: The czxid and aversion of the nearest existing ancestor, if new znodes inherit its ACL.
        queue_czxid: If the destination is named like an item of a queue, the czxid of its existing parent.
        frequent: For a restore, the znodes that the dry run found to change often.
        last_zxid: For the undo of a session, the last transaction that the dry run has considered.
        request: The body or the query that applies the plan. Only the user who started the dry run may see it.
    """

    write_pages: int = 0
    delete_pages: int = 0
    acl_pages: int = 0
    advance_pages: int = 0
    replaced_pages: int = 0
    notes: list[TimedText] = msgspec.field(default_factory=list, name="sentences")
    joined_notes: str = msgspec.field(default="", name="notes")
    obstacle: ErrorInfo | None = None
    parent_count: int = 0
    inherited_from: tuple[int, ...] = ()
    queue_czxid: int = 0
    frequent: FrequentChanges = FrequentChanges()
    last_zxid: int = 0
    request: dict[str, Any] = {}


class PlanStorage(Protocol):
    """Holds the encoded pages of one plan."""

    async def save(self, section: str, pages: Mapping[int, bytes]) -> None:
        """Add or replace pages by their numbers, in one transaction."""

    async def remove(self, section: str, number: int) -> None: ...

    async def load(self, section: str, number: int) -> bytes: ...

    async def count_pages(self, section: str) -> int: ...

    async def discard(self) -> None:
        """Remove all sections but `CHANGES_SECTION`."""


def encode_page(steps: Sequence[HasPath]) -> bytes:
    return zlib.compress(msgspec.msgpack.encode(steps), level=1)


class Steps[StepT: HasPath]:
    """One section of a plan. Call `add` for each step, in the order of application, and then `flush`."""

    def __init__(self, storage: PlanStorage, section: str, step_type: type[StepT]) -> None:
        self.page_count = 0
        self._decoder = msgspec.msgpack.Decoder(list[step_type])  # type: ignore[valid-type]
        self._storage = storage
        self._section = section
        self._pending: list[StepT] = []
        self._pending_characters = 0

    async def add(self, step: StepT) -> None:
        self._pending.append(step)
        self._pending_characters += len(step.path)
        if len(self._pending) >= MAX_PAGE_STEPS or self._pending_characters > MAX_PAGE_PATH_CHARACTERS:
            await self.flush()

    async def flush(self) -> None:
        if self._pending:
            await self._storage.save(self._section, {self.page_count: encode_page(self._pending)})
            self.page_count += 1
            self._pending = []
            self._pending_characters = 0

    async def iterate_pages(self) -> AsyncIterator[list[StepT]]:
        for number in range(self.page_count):
            content = await self._storage.load(self._section, number)
            yield self._decoder.decode(zlib.decompress(content))

    async def __aiter__(self) -> AsyncIterator[StepT]:
        async for steps in self.iterate_pages():
            for step in steps:
                yield step
