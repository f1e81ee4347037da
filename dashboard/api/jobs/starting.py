"""The endpoints that start a job."""

import asyncio
import dataclasses
from typing import Annotated

import msgspec
from django.utils.crypto import salted_hmac
from msgspec.structs import asdict, replace

from dashboard.accounts import access_context, identity_rate_limit, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions
from dashboard.api.jobs.launch import format_cluster, format_title, get_dry_run, start_job, start_operation
from dashboard.api.jobs.reading import find_undoable_job, get_remote_subtree, load_parameters, load_report
from dashboard.api.jobs.schemas import (
    CopyRequest,
    DeleteRequest,
    DiffRequest,
    FilteredDeleteRequest,
    HistoryDiffRequest,
    ImportRequest,
    JobRequest,
    JobResponse,
    MoveRequest,
    Parameters,
    RecursiveAclRequest,
    RestoreRequest,
    UploadRequest,
)
from dashboard.api.point_in_time import (
    build_timed_error,
    check_not_set_aside,
    explain_reach,
    explain_set_aside,
    find_position,
    has_lost_data,
)
from dashboard.api.routing import Router
from dashboard.api.schemas import ZIP, ListAll
from dashboard.api.subtrees import reject_outage
from dashboard.api.uploads import UploadSpace
from dashboard.api.znodes import AclEntryRequest, find_topmost_creatable, parse_acl, read_existing_znode, validate_path
from dashboard.core import acl, clusters, errors
from dashboard.core.errors import RequestError
from dashboard.core.job_kinds import PERMISSIONS_BY_KIND, JobKind
from dashboard.jobs.formats.zip_file import starts_like_zip
from dashboard.jobs.operations.acls import AclChange
from dashboard.jobs.operations.copy import Transfer
from dashboard.jobs.operations.delete import Deletion
from dashboard.jobs.operations.diff import HistoryDiff, SubtreeDiff
from dashboard.jobs.operations.directory_diff import DirectoryDiff
from dashboard.jobs.operations.filtered_delete import DeleteFilter, FilteredDeletion, compile_name_pattern
from dashboard.jobs.operations.move import Move
from dashboard.jobs.operations.restore import Restore
from dashboard.jobs.operations.restore_policy import RestoreChoices
from dashboard.jobs.operations.undo import Undo
from dashboard.jobs.operations.undo_source import UndoSource
from dashboard.jobs.operations.upload import Upload, build_upload_rules
from dashboard.jobs.operations.zip_source import ZipSource
from dashboard.jobs.running import store
from dashboard.jobs.running.baseline_store import BaselineUndo, StoredBaseline
from dashboard.jobs.running.context import BridgeClient, JobContext, JobFailedError
from dashboard.jobs.sources import ExportableSource, FileSource, HistorySource, LiveSource, Source
from dashboard.jobs.subtree import relative_path
from dashboard.jobs.transfers.decisions import TransferRules
from dashboard.jobs.transfers.exclusions import Exclusions
from dashboard.jobs.transfers.policy import TransferOptions
from zkbridge.protocol import calls, prefixes
from zkbridge.protocol.base import AllowStale, ZnodePath
from zkbridge.protocol.editing import AclEntry, ReadZnode
from zkbridge.protocol.history import FindRestorePoint, FoundRestorePoint, RestorePoint
from zkbridge.protocol.status import Status
from zkbridge.protocol.timed_text import join_texts
from zkbridge.protocol.topics import InvalidTopicError

router = Router("jobs", "/jobs")

# The transfers that can leave znodes out.
SelectiveRequest = CopyRequest | ImportRequest | UploadRequest | RestoreRequest

# Any user can run a diff, so diffs have their own upload quota and cannot use up the quota for imports.
import_uploads = UploadSpace()
diff_uploads = UploadSpace()


@router.post("/delete", status=202, summary="Delete a subtree recursively")
async def delete(request: ApiRequest, body: DeleteRequest) -> JobResponse:
    """Requires `subtree.delete`."""
    _check_confirmation(body, body.confirm)
    await _check_permissions(request.auth, "subtree.delete", _validate_non_root_path(body.path))
    parameters = _extract_parameters(body)

    def create_work(context: JobContext) -> Deletion:
        return Deletion(context, body.path, include_changes=body.include_changes)

    # The browser starts the dry run as soon as the dialog opens.
    return await start_operation(request, "subtree.delete", body, parameters, create_work, audited=not body.dry_run)


@router.post("/delete-filtered", status=202, summary="Delete znodes by name, age or count")
async def delete_filtered(request: ApiRequest, body: FilteredDeleteRequest) -> JobResponse:
    """Requires `subtree.delete`. See `zooscope docs filtered-delete`."""
    _check_confirmation(body, body.confirm)
    await _check_permissions(request.auth, "subtree.delete-filtered", _validate_non_root_path(body.path))
    if not (body.pattern or body.older_than_seconds or body.keep_newest):
        hint = "Set pattern, older_than_seconds or keep_newest."
        raise RequestError(errors.make_error("bad-request", "The filter is empty.", hint))
    match_decoded = bool(body.match_decoded)
    pattern = None
    try:
        if body.pattern:
            pattern = await asyncio.to_thread(
                compile_name_pattern, body.pattern, body.syntax, match_decoded=match_decoded
            )
    except InvalidTopicError as error:
        raise RequestError(errors.make_error("bad-request", error.info.message, error.info.hint)) from None
    delete_filter = DeleteFilter(
        pattern,
        body.older_than_seconds,
        body.keep_newest or 0,
        body.depth,
        body.recursive,
        body.include_ephemerals,
        body.answers["undated"],
        match_decoded,
    )
    parameters = _extract_parameters(body)

    def create_work(context: JobContext) -> FilteredDeletion:
        return FilteredDeletion(context, body.path, delete_filter)

    return await start_operation(request, "subtree.delete-filtered", body, parameters, create_work)


@router.post("/copy", status=202, summary="Copy a subtree")
async def copy(request: ApiRequest, body: CopyRequest) -> JobResponse:
    """Requires `subtree.copy`, on the destination cluster if `cluster` is set, and `znode.read` at the source."""
    cluster = clusters.get_cluster(request)
    destination = None
    if body.cluster in ("", cluster.name):
        _check_disjoint(body.path, body.to)
    else:
        validate_path(body.path)
        destination = await get_remote_subtree(request, body.cluster, body.to)
    user = request.auth if destination is None else destination.user
    await _check_permissions(user, "subtree.copy", body.to, body.answers["delete_extra"])
    await permissions.check(request.auth, calls.READ, body.path)
    _check_exclusions(body.to, body)
    parameters = replace(_extract_parameters(body), cluster=None)
    if destination is not None:
        # Private clusters share one label, which must not let the dry run for one of them approve a copy to another.
        cluster_id = _hash_parameter("cluster", destination.cluster.name + body.to)[:16]
        parameters = replace(parameters, cluster=format_cluster(destination.cluster), cluster_id=cluster_id)
    topmost_parent = await _get_topmost_parent(user, "subtree.copy", body.to, body.parents)

    def create_work(context: JobContext) -> Transfer:
        # The job's own client is connected to the destination cluster.
        source_client = context.client if destination is None else BridgeClient(actions.get_hub(request))
        source_client.list_all = context.client.list_all
        source_client.job = context
        source_class = LiveSource if destination is None else ExportableSource
        options = dataclasses.replace(
            _build_options(
                body,
                source_class(source_client, body.path, is_partial=bool(clusters.get_restrictions(cluster).hidden)),
                body.to,
            ),
            include_changes=body.include_changes,
            topmost_parent=topmost_parent,
            cluster=format_title(destination.cluster) if destination else "",
        )
        return Transfer(context, options, "Copied")

    return await start_operation(request, "subtree.copy", body, parameters, create_work, destination=destination)


async def _check_permissions(
    user: access_context.AnyUser, kind: JobKind, path: str, delete_extra: bool = False
) -> None:
    """Raise `RequestError` unless the user may let this kind of job write the subtree at ``path``."""
    await permissions.check(user, PERMISSIONS_BY_KIND[kind], validate_path(path), recursive=True)
    if delete_extra:
        await permissions.check(user, "subtree.delete", path, recursive=True)


@router.post("/move", status=202, summary="Move or rename a subtree")
async def move(request: ApiRequest, body: MoveRequest) -> JobResponse:
    """Requires `subtree.move`, and `znode.read` at the source.

    Up to 400 znodes are moved in one transaction. A larger subtree is copied, verified and then deleted. Znodes that
    differ at `to` and are skipped remain at `path`, with their ancestors.
    """
    _check_confirmation(body, body.confirm)
    _check_disjoint(body.path, body.to)
    for path in (body.path, body.to):
        await _check_permissions(request.auth, "subtree.move", _validate_non_root_path(path))
    await permissions.check(request.auth, calls.READ, body.path)
    parameters = _extract_parameters(body)
    topmost_parent = await _get_topmost_parent(request.auth, "subtree.move", body.to, body.parents)

    def create_work(context: JobContext) -> Move:
        return Move(context, _build_options(body, LiveSource(context.client, body.path), body.to, topmost_parent))

    return await start_operation(request, "subtree.move", body, parameters, create_work)


@router.post("/acl", status=202, summary="Set ACLs recursively")
async def set_acl(request: ApiRequest, body: RecursiveAclRequest) -> JobResponse:
    """Requires `subtree.acl`."""
    _check_confirmation(body, body.confirm)
    await _check_permissions(request.auth, "subtree.acl", body.path)
    entries = parse_acl(body.acl)
    # The job reports how many znodes already had these entries. That reveals whether a password is correct, so count
    # each password against the rate limit for guesses.
    if body.dry_run:
        await identity_rate_limit.count_acl_attempts(request, body.path, entries)
    if any(map(acl.is_masked, entries)):
        entries = await _unmask_digests(request, body.path, entries)
    parameters = Parameters(
        path=body.path,
        acl=list(map(acl.mask_digest, entries)),
        # The masked entries would let a dry run approve another password.
        acl_id=_hash_parameter("acl", msgspec.json.encode([request.auth.get_username(), entries])),
        mode=body.mode,
        force=body.force or None,
    )

    def create_work(context: JobContext) -> AclChange:
        return AclChange(context, body.path, entries, body.mode, force=body.force)

    body = replace(body, acl=list(map(_omit_password, body.acl)))
    return await start_operation(request, "subtree.acl", body, parameters, create_work)


def _omit_password(entry: AclEntryRequest) -> AclEntryRequest:
    """Return the entry as a plan stores it. Its author must supply a new password again."""
    if entry.scheme != "digest" or entry.id.endswith(acl.MASK):
        return entry
    return AclEntryRequest("digest", entry.perms, user=entry.user or entry.id.partition(":")[0], password="")


@router.post("/import", status=202, summary="Import an export file")
async def import_(request: ApiRequest, query: ImportRequest) -> JobResponse:
    """Requires `subtree.import`. Send the same file for the dry run and to apply it.

    The body is an export of up to 1 GB, optionally gzipped, or a file of zkui or ZooNavigator.
    See `zooscope docs export-format`.
    """
    path = query.path
    if path is None:
        await permissions.require_anywhere(request.auth, PERMISSIONS_BY_KIND["subtree.import"])
    else:
        await _check_permissions(request.auth, "subtree.import", path, query.answers["delete_extra"])
    async with import_uploads.receive(request) as upload:
        source = FileSource(upload.file, acl=query.acl, destination=path or "")
        if path is None:
            path = await _get_original_path(source)
            await _check_permissions(request.auth, "subtree.import", path, query.answers["delete_extra"])
        _check_exclusions(path, query)
        parameters = replace(_extract_parameters(query), path=path, length=upload.length, sha256=upload.sha256)
        topmost_parent = await _get_topmost_parent(request.auth, "subtree.import", path, query.parents)

        def create_work(context: JobContext) -> Transfer:
            return Transfer(context, _build_options(query, source, path, topmost_parent), "Imported")

        return await start_operation(request, "subtree.import", query, parameters, create_work, path=path)


async def _get_original_path(source: FileSource) -> str:
    try:
        original_path = await source.get_original_path()
    except JobFailedError as error:
        raise RequestError(error.info) from None
    if not original_path:
        message = "This file does not record its original path."
        raise RequestError(errors.make_error("bad-request", message, "Specify the path parameter."))
    return original_path


@router.post("/upload", status=202, summary="Upload a zip of files")
async def upload_zip(request: ApiRequest, query: UploadRequest) -> JobResponse:
    """Requires `subtree.import`. Send the same file for the dry run and to apply it.

    Writes each file to a znode under `path`, like `solr zk upconfig`. See `zooscope docs directories`.
    """
    await _check_permissions(request.auth, "subtree.upload", query.path, query.answers["delete_extra"])
    if query.answers["delete_extra"]:
        _validate_non_root_path(query.path)
    _check_exclusions(query.path, query)
    topmost_parent = await _get_topmost_parent(request.auth, "subtree.upload", query.path, parents=True)
    async with import_uploads.receive(request) as upload:
        parameters = replace(_extract_parameters(query), length=upload.length, sha256=upload.sha256)

        def create_work(context: JobContext) -> Transfer:
            source = ZipSource(upload.file, query.directory)
            options = _build_options(query, source, query.path, topmost_parent)
            return Upload(context, options, _get_baseline(request, context))

        return await start_operation(request, "subtree.upload", query, parameters, create_work)


def _get_baseline(request: ApiRequest, context: JobContext) -> StoredBaseline:
    return StoredBaseline(clusters.get_cluster(request), request.auth.get_username(), context.job_id)


@router.post("/restore", status=202, summary="Restore a subtree from the history")
async def restore(request: ApiRequest, body: RestoreRequest) -> JobResponse:
    """Requires `subtree.import`, and `subtree.export` unless it is the undo of a job.

    Like an import of `GET /api/export?before=`, but it also reads the archive, and deletes only newer znodes.
    """
    job = await find_undoable_job(request, body.undo_job, body.path) if body.undo_job else None
    # An undo only puts values back where they were, whereas a restore can copy them elsewhere.
    await permissions.check(request.auth, calls.READ if job else "subtree.export", validate_path(body.path))
    to = validate_path(body.to or body.path)
    await _check_permissions(request.auth, "subtree.restore", to, body.answers["delete_extra"])
    _check_exclusions(to, body)
    subtrees = _parse_subtrees(body)
    body = _complete_undo(body, is_own_job=job is not None and job.user == request.auth.get_username())
    # Such an undo also opens znodes that are unreadable, which an import cannot do.
    if acls_only := job is not None and job.kind == "subtree.acl":
        await _check_permissions(request.auth, "subtree.acl", to)
    if job is not None:
        before = load_report(job).undo_before
        found = FoundRestorePoint(RestorePoint(before, job.started_at.timestamp() * 1000, first_zxid=before))
    elif body.dry_run:
        found = await _find_restore_point(request, body)
        before = found.restore_point.before if found.restore_point else ""
    else:  # Restore the state that was reviewed, even after another deletion.
        found = FoundRestorePoint()
        reviewed = load_parameters(await get_dry_run(request, body.dry_run_id)).before or ""
        before = body.before if body.before and body.at is None else reviewed
    is_before_loss = found.restore_point is not None and await has_lost_data(request, found.restore_point.at)
    parameters = replace(_extract_parameters(body), before=before)

    def create_work(context: JobContext) -> Restore | Undo:
        if job is not None:
            context.write_observer = BaselineUndo(job.pk, context.job_id)
        if job is not None or body.session:
            return Undo(
                context,
                _build_options(
                    body, UndoSource(context.client, body.path, before, acl=body.acl, acls_only=acls_only), to
                ),
                body.session if job is None else store.PlanPages(job.pk),
                found.restore_point,
                included=body.include_changed,
                may_lack_changes=job is not None and load_report(job).may_lack_changes,
                hides_paths=bool(clusters.get_cluster(request).hidden),
                has_lost_data=is_before_loss,
            )
        source = HistorySource(context.client, body.path, before, acl=body.acl)
        return Restore(
            context,
            _build_options(body, source, to),
            found,
            RestoreChoices(body.answers["exclude_frequent"], body.answers["uncertain_acls"], subtrees),
            hides_paths=bool(clusters.get_cluster(request).hidden),
            has_lost_data=is_before_loss,
        )

    return await start_operation(
        request, "subtree.restore", body, parameters, create_work, path=to, audited=not body.dry_run
    )


def _parse_subtrees(body: RestoreRequest) -> frozenset[str]:
    """Return the relative paths of the subtrees to which a restore is limited."""
    if body.subtrees and (body.undo_job or body.session):
        raise RequestError(errors.make_error("bad-request", "subtrees cannot be combined with undo_job or session."))
    for path in body.subtrees:
        if not prefixes.covers(body.path, validate_path(path)):
            raise RequestError(errors.make_error("bad-path", f"{path} is not in {body.path}.", "Give its full path."))
    return frozenset(relative_path(path, body.path) for path in body.subtrees)


def _complete_undo(body: RestoreRequest, *, is_own_job: bool) -> RestoreRequest:
    """Check the request for an undo, and fill in the answers that an undo implies. Other restores stay as they are."""
    problem = ""
    if not (body.undo_job or body.session):
        problem = "include_changed requires undo_job or session." if body.include_changed else ""
    elif body.to not in (None, body.path):
        problem = "An undo cannot write to another path."
    elif body.undo_job and (body.session or body.at is not None):
        problem = "undo_job cannot be combined with session or at."
    elif body.session and not body.before and body.at is None:
        problem = "To undo a session's changes, say since when, with before or at."
    else:
        # Only the job's user has seen the ACLs that it replaced. Nobody has seen those that a client replaced.
        implied = {"existing": "overwrite"} | ({"existing_acls": "apply"} if is_own_job else {})
        body = replace(body, **{name: value for name, value in implied.items() if body.answers[name] == "fail"})
    if problem:
        raise RequestError(errors.make_error("bad-request", problem))
    return body


async def _find_restore_point(request: ApiRequest, body: RestoreRequest) -> FoundRestorePoint:
    """Return a moment or some bursts. Raise `RequestError` if the history has neither."""
    try:
        before = body.before if body.at is None else await find_position(request, body.at)
    except RequestError as error:
        if error.info.code == "no-recording":
            archived = await actions.query_bridge(
                request, calls.HISTORY_RESTORE_POINT, FindRestorePoint(body.path, at=body.at)
            )
            if archived.restore_point:
                return archived
        raise
    found = await actions.query_bridge(
        request,
        calls.HISTORY_RESTORE_POINT,
        FindRestorePoint(
            body.path, before, body.at, body.bursts_before, body.list_bursts, body.answers["exclude_frequent"] is False
        ),
    )
    if found.restore_point or found.bursts or found.next_bursts:
        return found
    if body.bursts_before:
        message = f"Zooscope found no earlier burst of changes in {body.path}."
        raise build_timed_error("invalid-state", message, join_texts(found.warnings))
    if found.warnings:
        message = f"Zooscope cannot tell which change to undo in {body.path}."
        raise build_timed_error("invalid-state", message, join_texts(found.warnings))
    advice = "Check the path, or specify a time. To undo the creation of this znode, restore its parent."
    hint = join_texts([await explain_reach(request), advice, await explain_set_aside(request)])
    raise build_timed_error("no-znode", f"Zooscope found no change to undo in {body.path}.", hint)


@router.post("/diff", status=202, summary="Diff two subtrees", needs_cluster=False)
async def diff(request: ApiRequest, body: DiffRequest) -> JobResponse:
    """Requires `znode.read` on both sides, each on its own cluster."""
    for path in (body.left, body.right):
        _validate_diff_path(path)
    parameters = Parameters(left=body.left, right=body.right)
    places = (f"in {body.left}", f"in {body.right}")
    other = None
    if body.cluster not in ("", clusters.get_cluster(request).name):
        other = await get_remote_subtree(request, body.cluster, body.right)
        parameters = replace(parameters, cluster=format_cluster(other.cluster))
        own = clusters.get_cluster(request)
        places = (f"on {own.title or own.name}", f"on {format_title(other.cluster)}")
    await permissions.check(request.auth, calls.READ, body.left)
    await permissions.check(other.user if other else request.auth, calls.READ, body.right)
    if not body.allow_stale:
        await reject_outage(request, body.left)

    def create_work(context: JobContext) -> SubtreeDiff:
        # Two clusters are compared only while both are available, because a report has room for only one outage.
        context.client.allows_stale = body.allow_stale and other is None
        left = ExportableSource(context.client, body.left, acl=body.acl)
        right_client = context.client if other is None else other.connect(body.list_all)
        right_client.job = context
        right = ExportableSource(right_client, body.right, acl=body.acl)
        return SubtreeDiff(context, left, right, places, acl=body.acl)

    return await start_job(
        request, "subtree.diff", body.left, parameters, create_work, audited=False, list_all=body.list_all
    )


@router.post(
    "/diff-file",
    status=202,
    summary="Diff a subtree (left) against an export file or a zip (right)",
    needs_cluster=False,
)
async def diff_file(
    request: ApiRequest,
    path: ZnodePath,
    acl: Annotated[bool, msgspec.Meta(description="Whether to compare the ACLs.")] = True,
    allow_stale: AllowStale = False,
    list_all: ListAll = False,
    directory: Annotated[
        str, msgspec.Meta(max_length=1_000, description="Compare with only this directory or subtree of the file.")
    ] = "",
) -> JobResponse:
    """Requires `znode.read`. For what differs from a zip of files, see `zooscope docs directories`."""
    _validate_diff_path(path)
    await permissions.check(request.auth, calls.READ, path)
    async with diff_uploads.receive(request) as upload:
        if not allow_stale:
            await reject_outage(request, path)
        is_zip = request.content_type == ZIP or starts_like_zip(upload.file)

        def create_work(context: JobContext) -> SubtreeDiff:
            context.client.allows_stale = allow_stale
            if is_zip:
                return DirectoryDiff(context, path, ZipSource(upload.file, directory), _get_baseline(request, context))
            left = ExportableSource(context.client, path, acl=acl)
            right = FileSource(upload.file, acl=True, destination=path, directory=directory)
            return SubtreeDiff(context, left, right, (f"in {path}", "in the file"), acl=acl)

        parameters = Parameters(left=path, length=upload.length, sha256=upload.sha256, directory=directory or None)
        return await start_job(
            request, "subtree.diff-file", path, parameters, create_work, audited=False, list_all=list_all
        )


@router.post("/diff-history", status=202, summary="Diff a subtree between two points in time", needs_cluster=False)
async def diff_history(request: ApiRequest, body: HistoryDiffRequest) -> JobResponse:
    """To download the diff as a file that also includes the znode data, use `GET /api/history/diff`."""
    _validate_diff_path(body.path)
    await permissions.check(request.auth, calls.READ, body.path)
    parameters = Parameters(left=body.path, since=body.since, until=body.until)
    status = await actions.read_topic(request, "status", Status)
    await check_not_set_aside(request, body.since)

    def create_work(context: JobContext) -> HistoryDiff:
        return HistoryDiff(context, body.path, body.since, body.until, status.stale_since, acl=body.acl)

    return await start_job(request, "subtree.diff-history", body.path, parameters, create_work, audited=False)


async def _unmask_digests(request: ApiRequest, path: str, entries: list[AclEntry]) -> list[AclEntry]:
    """Replace each masked password digest with the real digest from the ACL of ``path``.

    The user must have the ``subtree.export`` permission at ``path``, because the job copies the digests to all
    descendants. Without this check, a user who can export only a descendant could obtain the digests from that export.
    """
    if not await permissions.allows(request.auth, "subtree.export", path):
        message = (
            f"You do not have the subtree.export permission at {path}, so Zooscope cannot copy its password "
            "digests to the descendants."
        )
        raise RequestError(errors.make_error("not-permitted", message, "Provide the password instead."))
    znode = await read_existing_znode(request, ReadZnode(path))
    try:
        return acl.restore_digests(entries, znode.acl or [])
    except acl.InvalidAclError as error:
        raise RequestError(errors.make_error("bad-acl", str(error), "Nothing was changed.")) from None


def _extract_parameters(body: JobRequest) -> Parameters:
    """Return the fields that the request for a dry run has in common with the request that applies it."""
    varying = {"dry_run", "dry_run_id", "confirm", "message", "list_all", "skip_acl_recording"}
    varying |= {"bursts_before", "list_bursts"}
    return Parameters(**{name: value for name, value in asdict(body).items() if name not in varying})


async def _get_topmost_parent(user: access_context.AnyUser, kind: JobKind, path: str, parents: bool) -> str | None:
    """Return the topmost ancestor that the job is allowed to create, or None if ``parents`` is false."""
    return await find_topmost_creatable(user, PERMISSIONS_BY_KIND[kind], path) if parents else None


def _check_confirmation(body: JobRequest, confirm: str) -> None:
    if not body.dry_run and body.path != confirm:
        raise RequestError(
            errors.make_error("bad-request", "The confirmation does not match the path.", "Type the path exactly.")
        )


def _validate_diff_path(path: str) -> None:
    """Apply the length limit of new znodes, because any viewer can start a diff, and its paths are stored."""
    validate_path(path, new=True)


def _validate_non_root_path(path: str) -> str:
    if validate_path(path) == "/":
        raise RequestError(
            errors.make_error(
                "bad-path", "This operation is not allowed on the root znode.", "Choose one of its descendants."
            )
        )
    return path


def _build_options(
    body: SelectiveRequest | MoveRequest, source: Source, destination: str, topmost_parent: str | None = None
) -> TransferOptions:
    if isinstance(body, UploadRequest):
        rules = build_upload_rules(body.fallback_acl)
    else:
        rules = TransferRules(**{name: getattr(body, name) for name in TransferRules.__struct_fields__})
    if body.answers.get("outdated_acls") == "inherit":
        rules = replace(rules, acl=False)
    options = TransferOptions(
        source,
        destination,
        rules,
        topmost_parent=topmost_parent,
        has_fixed_rules=isinstance(body, UploadRequest),
        counters=body.answers["counters"],
        clients_stopped=body.answers["clients_stopped"],
    )
    if isinstance(body, MoveRequest):
        return options
    return dataclasses.replace(
        options,
        exclusions=Exclusions(
            body.exclude, body.exclude_znodes, body.only if body.exclude_others else None, body.include_znodes
        ),
        delete_extra=body.answers["delete_extra"],
    )


def _check_exclusions(destination: str, body: SelectiveRequest) -> None:
    if body.only and not body.exclude_others:
        raise RequestError(errors.make_error("bad-request", "The parameter only requires exclude_others."))
    for path in (*body.exclude, *body.exclude_znodes, *body.include_znodes, *body.only):
        if not prefixes.covers(destination, validate_path(path)):
            message = f"The excluded znode {path} is not in {destination}."
            raise RequestError(errors.make_error("bad-path", message, "Give its full path at the destination."))


def _check_disjoint(path: str, to: str) -> None:
    """Raise `RequestError` if the paths are equal or one is inside the other."""
    if prefixes.covers(validate_path(path), validate_path(to)):
        relation = "is the same as the source" if path == to else "is inside the source subtree"
        hint = "Choose a destination outside the source."
        if path != to:
            hint += " Or export the source to a file with 'zooscope cp /PATH file:NAME', and then copy that file."
        raise RequestError(errors.make_error("bad-path", f"{to} {relation}.", hint))
    if prefixes.covers(to, path):
        raise RequestError(
            errors.make_error(
                "bad-path",
                f"{path} is inside {to}, so it would be overwritten.",
                "Choose a destination outside the source.",
            )
        )


def _hash_parameter(salt: str, value: str | bytes) -> str:
    # Jobs store the result. With another algorithm, a dry run from before an upgrade would not approve its job.
    return salted_hmac(salt, value, algorithm="sha1").hexdigest()
