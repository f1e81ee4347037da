"""Store baselines in the database, take back a job's entries in its undo, and erase those of concealed paths."""

import hashlib
import logging
import secrets
from collections.abc import Iterable, Mapping, Sequence
from itertools import batched
from typing import Any, NamedTuple
from uuid import UUID

import msgspec
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection, transaction
from django.db.models import Model

from dashboard.core.clusters import get_restrictions
from dashboard.core.errors import DATABASE_ERRORS
from dashboard.jobs.baseline_models import BaselineChange, BaselineEntry, BaselineKey
from dashboard.jobs.running.baseline import Baseline
from dashboard.jobs.subtree import relative_path
from zkbridge.common.clusters import Cluster
from zkbridge.protocol.prefixes import covers, is_covered

# The number of rows that one statement names.
MAX_STATEMENT_ROWS = 500

PENDING_ID_PREFIX = "pending:"

logger = logging.getLogger(__name__)


class _Entry(NamedTuple):
    """The columns of a `BaselineEntry`. Without a digest, the entry is removed."""

    id: str
    cluster: str
    user: str
    path: str
    digest: str | None


class _Change(NamedTuple):
    """The columns of a `BaselineChange`, apart from its job."""

    entry_id: str
    cluster: str
    user: str
    path: str
    before: str | None
    after: str | None
    has_written: bool


class StoredBaseline:
    """The `BaselineStorage` of a job."""

    def __init__(self, cluster: Cluster, user: str, job_id: UUID | None) -> None:
        self._cluster = cluster
        self._user = user
        self._job_id = job_id

    async def load(self, root: str) -> Baseline:
        return await sync_to_async(self._load)(root)

    def _load(self, root: str) -> Baseline:
        key = BaselineKey.objects.get_or_create(pk=1, defaults={"key": secrets.token_hex(32)})[0].key
        concealed = get_restrictions(self._cluster).concealed
        rows = BaselineEntry.objects.filter(cluster=self._cluster.name, user=self._user, path__startswith=root)
        entries: dict[str, str] = {}
        pending: dict[str, str] = {}
        for entry_id, path, digest in rows.values_list("pk", "path", "digest"):
            if covers(root, path) and not is_covered(concealed, path):  # SQLite's LIKE ignores case.
                group = pending if entry_id.startswith(PENDING_ID_PREFIX) else entries
                group[relative_path(path, root)] = digest
        return Baseline(root, bytes.fromhex(key), entries, pending)

    def _save_pending(self, entries: Mapping[str, str | None]) -> None:
        cluster, user = self._cluster.name, self._user
        concealed = get_restrictions(self._cluster).concealed
        _set_entries(
            _Entry(_compute_pending_id(cluster, user, path), cluster, user, path, digest)
            for path, digest in entries.items()
            if digest is None or not is_covered(concealed, path)
        )

    async def save(
        self, written: Mapping[str, str | None], unwritten: Mapping[str, str | None], pending: Mapping[str, str | None]
    ) -> None:
        await sync_to_async(self._save)(written, unwritten, pending)

    @transaction.atomic
    def _save(
        self, written: Mapping[str, str | None], unwritten: Mapping[str, str | None], pending: Mapping[str, str | None]
    ) -> None:
        cluster, user = self._cluster.name, self._user
        concealed = get_restrictions(self._cluster).concealed
        digests = {path: digest for path, digest in {**unwritten, **written}.items() if not is_covered(concealed, path)}
        self._save_pending({**dict.fromkeys(digests), **pending})
        for paths in batched(digests, MAX_STATEMENT_ROWS, strict=False):
            paths_by_id = {_compute_id(cluster, user, path): path for path in paths}
            current = _read_digests(paths_by_id)
            changes = [
                _Change(entry_id, cluster, user, path, current.get(entry_id), digests[path], path in written)
                for entry_id, path in paths_by_id.items()
                if current.get(entry_id) != digests[path]
            ]
            _apply(self._job_id, changes)


class BaselineUndo:
    """The `WriteObserver` of an undo. It takes back the entries of the job's account, even if another user runs it.

    An entry goes back together with its znode. If the undo leaves a znode out, its entry must stay: otherwise a revert
    in Git would look like no change of the file. The undo records its own changes, so that it can be undone too.
    """

    def __init__(self, undone_id: UUID, job_id: UUID | None) -> None:
        self._changes = BaselineChange.objects.filter(job=undone_id)
        self._job_id = job_id

    async def on_sending(self, paths: Sequence[str]) -> None:
        """An entry that a lost batch of an undo leaves behind hides no later change of its file."""

    async def on_rejected(self, paths: Sequence[str]) -> None:
        pass

    async def on_written(self, paths: Sequence[str]) -> None:
        await sync_to_async(self._take_back_written)(paths)

    async def flush(self) -> None:
        pass

    async def on_completed(self) -> None:
        await sync_to_async(self._take_back_unwritten)()

    @transaction.atomic
    def _take_back_written(self, paths: Sequence[str]) -> None:
        if first := self._changes.first():  # All changes of a job belong to one account.
            for page in batched(paths, MAX_STATEMENT_ROWS, strict=False):
                ids = [_compute_id(first.cluster, first.user, path) for path in page]
                self._take_back(list(self._changes.filter(entry_id__in=ids)))

    @transaction.atomic
    def _take_back_unwritten(self) -> None:
        """Take back the entries of the files that were identical, unless a part of the job remains."""
        for page in batched(self._changes.filter(has_written=True), MAX_STATEMENT_ROWS, strict=False):
            current = _read_digests(change.entry_id for change in page)
            if any(current.get(change.entry_id) != change.before for change in page):
                return
        for page in batched(self._changes.filter(has_written=False), MAX_STATEMENT_ROWS, strict=False):
            self._take_back(page)

    def _take_back(self, changes: Sequence[BaselineChange]) -> None:
        """An entry that a later upload has replaced stays."""
        current = _read_digests(change.entry_id for change in changes)
        reversals = [
            _Change(
                change.entry_id,
                change.cluster,
                change.user,
                change.path,
                change.after,
                change.before,
                change.has_written,
            )
            for change in changes
            if current.get(change.entry_id) == change.after
        ]
        _apply(self._job_id, reversals)


def _compute_id(cluster: str, user: str, path: str) -> str:
    return hashlib.sha256(msgspec.json.encode([cluster, user, path])).hexdigest()


def _compute_pending_id(cluster: str, user: str, path: str) -> str:
    return PENDING_ID_PREFIX + _compute_id(cluster, user, path)[len(PENDING_ID_PREFIX) :]


def _read_digests(entry_ids: Iterable[str]) -> dict[str, str]:
    return dict(BaselineEntry.objects.filter(pk__in=list(entry_ids)).values_list("pk", "digest"))


def _apply(job_id: UUID | None, changes: Sequence[_Change]) -> None:
    _set_entries(_Entry(change.entry_id, change.cluster, change.user, change.path, change.after) for change in changes)
    job = BaselineChange._meta.get_field("job").get_db_prep_save(job_id, connection)  # noqa: SLF001
    _insert(BaselineChange, ("job_id", *_Change._fields), [(job, *change) for change in changes])


def _set_entries(entries: Iterable[_Entry]) -> None:
    entries = list(entries)
    with connection.cursor() as cursor:
        delete = f"DELETE FROM {BaselineEntry._meta.db_table} WHERE id = %s"  # noqa: S608, SLF001
        cursor.executemany(delete, [(entry.id,) for entry in entries])
    _insert(BaselineEntry, _Entry._fields, [entry for entry in entries if entry.digest is not None])


def _insert(model: type[Model], columns: Sequence[str], rows: Sequence[tuple[Any, ...]]) -> None:
    """An upload stores three rows for each file. With ``bulk_create``, that took longer than the rest of the job."""
    names, placeholders = ", ".join(map(connection.ops.quote_name, columns)), ", ".join(["%s"] * len(columns))
    with connection.cursor() as cursor:
        cursor.executemany(f"INSERT INTO {model._meta.db_table} ({names}) VALUES ({placeholders})", rows)  # noqa: S608, SLF001


def erase_concealed() -> None:
    """Erase the digests of hidden and redacted paths. A failure is only logged, because `load` omits them anyway."""
    try:
        for cluster in settings.CLUSTERS:
            for prefix in get_restrictions(cluster).concealed:
                for model in (BaselineEntry, BaselineChange):
                    rows = model.objects.filter(cluster=cluster.name, path__startswith=prefix).values_list("pk", "path")
                    ids = [pk for pk, path in rows if covers(prefix, path)]
                    for page in batched(ids, MAX_STATEMENT_ROWS, strict=False):
                        model.objects.filter(pk__in=page).delete()
    except DATABASE_ERRORS as error:
        logger.warning("Cannot erase the digests of uploaded files at hidden or redacted paths: %s", error)
