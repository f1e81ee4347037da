"""/api/jobs: long work on subtrees."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Annotated, Any, Literal
from uuid import UUID

import msgspec
from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Query, Router, Schema
from pydantic import ConfigDict, Field

from dashboard import models
from dashboard.accounts import audit_log, identity_rate_limit, permissions
from dashboard.api import actions, schemas
from dashboard.api.auth import asking
from dashboard.api.schemas import NDJSON, ChangeId, ZnodePath, takes_file
from dashboard.api.uploads import UploadSpace
from dashboard.api.znodes import AclEntryRequest, existing, highest, sound, written
from dashboard.core import acl, clusters, errors
from dashboard.core.errors import RequestError
from dashboard.core.sharing import CapacityError
from dashboard.jobs import runner, store
from dashboard.jobs.acls import AclChange
from dashboard.jobs.compare import Comparison, Moments
from dashboard.jobs.context import Asking, JobContext, Stopped
from dashboard.jobs.delete import Deletion
from dashboard.jobs.move import Moving
from dashboard.jobs.runner import JobWork
from dashboard.jobs.sources import Export, Past, Subtree
from dashboard.jobs.transfer import Rules, Transfer
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Problem
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.editing import AclEntry

router = Router(tags=["jobs"])

MOST_SHOWN = 100

imported, compared = UploadSpace(), UploadSpace()
"""Two limits, because everybody can compare, but only few people can import."""

Existing = Literal["fail", "skip", "overwrite"]
Ephemerals = Literal["skip", "persistent"]
Count = Annotated[int, Field(ge=1, lt=1 << 31)]


class Difference(Schema):
    """``path`` is relative to the root of the subtree. ``differs`` lists what differs, or why the znode was skipped."""

    path: str
    status: str
    differs: list[str] = []


class CounterReset(Schema):
    """The next sequential child of ``path`` gets the number ``next``, although numbers up to ``highest`` were used.
    ``breaks_order``: it can sort before an existing child."""

    path: str
    next: int
    highest: int
    breaks_order: bool


class Report(Schema):
    """``truncated``: whether there are more differences than listed. ``counter_resets``: the first of the
    ``counter_reset_count`` parents whose sequence counter is not preserved."""

    counts: dict[str, int]
    differences: list[Difference]
    truncated: bool
    counter_resets: list[CounterReset] = []
    counter_reset_count: int = 0


class Job(Schema):
    """A background job. Times are in ms since the Unix epoch."""

    id: UUID
    kind: str
    user: str
    path: str
    parameters: dict[str, Any]
    state: Literal["running", "done", "failed", "cancelled", "unknown"]
    done: int
    total: int | None = None
    message: str
    problem: schemas.Problem | None = None
    report: Report | None = None
    cancelling: bool
    started_at: float
    ended_at: float | None = None


class JobResponse(Schema):
    job: Job


class Jobs(Schema):
    jobs: list[Job]


JobId = Annotated[str, Field(json_schema_extra={"format": "uuid"})]
"""A wrong id gets the same answer as an id that does not exist."""

BEGUN = {202: JobResponse}


class JobRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    path: ZnodePath


class DeleteRequest(JobRequest):
    confirm: ZnodePath
    """The path, typed again."""
    znodes: Count
    """The number of znodes that the person saw."""
    max_znodes: Count | None = None
    """Delete at most this many; by default as many as the person saw."""


class TransferRequest(JobRequest):
    ephemerals: Ephemerals = "skip"
    """Leave ephemeral znodes out, or make them persistent."""
    existing: Existing = "fail"
    """What to do with existing znodes that differ. Those that are the same are always left alone."""
    acl: bool = True
    """Whether to copy ACLs too. Without them, the new znodes are open to everybody."""

    @property
    def rules(self) -> Rules:
        return Rules(self.existing, self.ephemerals, self.acl)


class DestinationRequest(TransferRequest):
    to: ZnodePath
    """The new path."""
    parents: bool = False
    """Also create missing parents of ``to``, without data and with the ACL of the znode above them."""


class CopyRequest(DestinationRequest):
    cluster: str = ""
    """The name of another cluster of this Zooscope, to copy there."""
    dry_run: bool = False
    """Only say what would change."""


class MoveRequest(DestinationRequest):
    confirm: ZnodePath
    """The old path, typed again."""
    dry_run: bool = False
    """Only report what would be created at the new path."""


class RecursiveAclRequest(JobRequest):
    confirm: ZnodePath
    acl: Annotated[list[AclEntryRequest], Field(min_length=1, max_length=acl.MOST)]
    mode: Literal["replace", "add", "remove"]
    """Replace the ACL, or add or remove these permissions."""
    force: bool = False
    """Remove permissions even if nobody can change an ACL afterwards."""


class RestoreRequest(TransferRequest):
    before: Annotated[ChangeId, Field(min_length=1)]
    """The subtree comes back as it was just before this change."""
    dry_run: bool = False
    """Only say what would change."""


class HistoryDiffRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    path: ZnodePath
    since: Annotated[float, Field(alias="from", ge=0, le=1e15)]
    until: Annotated[float, Field(alias="to", ge=0, le=1e15)]
    """In ms since 1970."""


class DiffRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    left: ZnodePath
    right: ZnodePath


# What begins one. These addresses come before '/{id}', which would match them too.


@router.post("/delete", response=BEGUN, summary="Delete a subtree recursively")
async def delete(request: HttpRequest, body: DeleteRequest) -> HttpResponse:
    _confirmed(body.path, body.confirm)
    await permissions.check(request.auth, "subtree.delete", _not_root(body.path), recursive=True)
    cap = body.max_znodes or body.znodes
    parameters = {"path": body.path, "znodes": body.znodes, "max_znodes": cap}
    return await begin(
        request, "subtree.delete", body.path, parameters, lambda context: Deletion(context, body.path, cap)
    )


@router.post("/copy", response=BEGUN, summary="Copy a subtree")
async def copy(request: HttpRequest, body: CopyRequest) -> HttpResponse:
    there = None
    if body.cluster in ("", clusters.get_cluster(request).name):
        _apart(body.path, body.to)
    else:
        sound(body.path)
        there = await _other_cluster(request, body.cluster, body.to)
    user = request.auth if there is None else there.user
    await permissions.check(user, "subtree.copy", _not_root(body.to), recursive=True)
    parameters = {**_recorded(body), "dry_run": body.dry_run}
    if there is not None:
        parameters["cluster"] = _told(there.cluster)
    above = await _highest(user, "subtree.copy", body.to, body.parents)

    def make(context: JobContext) -> Transfer:
        reading = context.asking if there is None else Asking(actions.hub(request), request.auth.get_username())
        source = Subtree(reading, body.path, acl=body.acl)
        where = "" if there is None else _told(there.cluster)
        return Transfer(context, source, body.to, body.rules, "Copied", dry=body.dry_run, highest=above, cluster=where)

    return await begin(request, "subtree.copy", body.path, parameters, make, there=there)


@router.post("/move", response=BEGUN, summary="Move or rename a subtree")
async def move(request: HttpRequest, body: MoveRequest) -> HttpResponse:
    _confirmed(body.path, body.confirm)
    _apart(body.path, body.to)
    for path in (body.path, body.to):
        await permissions.check(request.auth, "subtree.move", _not_root(path), recursive=True)
    parameters = {**_recorded(body), **({"dry_run": True} if body.dry_run else {})}
    above = await _highest(request.auth, "subtree.move", body.to, body.parents)

    def make(context: JobContext) -> JobWork:
        if body.dry_run:
            source = Subtree(context.asking, body.path, acl=body.acl)
            return Transfer(context, source, body.to, body.rules, "Moved", dry=True, highest=above)
        return Moving(context, body.path, body.to, body.rules, above)

    return await begin(request, "subtree.move", body.path, parameters, make)


@router.post("/acl", response=BEGUN, summary="Set ACLs recursively")
async def change_acl(request: HttpRequest, body: RecursiveAclRequest) -> HttpResponse:
    _confirmed(body.path, body.confirm)
    await permissions.check(request.auth, "subtree.acl", sound(body.path), recursive=True)
    entries = written(body.acl)
    await identity_rate_limit.count_acl_attempts(
        request, body.path, entries
    )  # the job says how many znodes had them already
    if any(map(acl.is_masked, entries)):
        entries = await _unmasked(request, body.path, entries)
    told = [{**msgspec.to_builtins(ace), "id": acl.masked(ace).id} for ace in entries]
    parameters = {"path": body.path, "acl": told, "mode": body.mode, **({"force": True} if body.force else {})}

    def make(context: JobContext) -> AclChange:
        return AclChange(context, body.path, entries, body.mode, force=body.force)

    return await begin(request, "subtree.acl", body.path, parameters, make)


@router.post(
    "/import",
    response=BEGUN,
    summary="Import an export file",
    openapi_extra=takes_file(NDJSON),
)
async def import_(
    request: HttpRequest,
    path: ZnodePath | None = None,
    existing: Annotated[Existing, Query()] = "fail",
    ephemerals: Annotated[Ephemerals, Query()] = "skip",
    acl: bool = True,
    parents: bool = False,
    dry_run: bool = False,
) -> HttpResponse:
    """Without ``path``, znodes are imported at their original paths. See docs/reference/export-format.md."""
    if path is None:
        await permissions.require_anywhere(request.auth, "subtree.import")
    else:
        await permissions.check(request.auth, "subtree.import", sound(path), recursive=True)
    upload = await imported.receive(request)
    source = Export(upload.file, acl=acl)
    if path is None:
        path = await _origin(source)
        await permissions.check(request.auth, "subtree.import", sound(path), recursive=True)
    rules = Rules(existing, ephemerals, acl)
    parameters = {
        "path": path,
        **msgspec.structs.asdict(rules),
        "parents": parents,
        "dry_run": dry_run,
        **upload.described,
    }
    above = await _highest(request.auth, "subtree.import", path, parents)

    def make(context: JobContext) -> Transfer:
        return Transfer(context, source, path, rules, "Imported", dry=dry_run, highest=above)

    return await begin(request, "subtree.import", path, parameters, make)


async def _origin(source: Export) -> str:
    try:
        found = await source.origin()
    except Stopped as stopped:
        raise RequestError(stopped.problem) from None
    if not found:
        words = "This file does not record its original path."
        raise RequestError(errors.make_problem("bad-request", words, "Specify the path parameter."))
    return found


@router.post("/restore", response=BEGUN, summary="Restore a subtree from the history")
async def bring_back(request: HttpRequest, body: RestoreRequest) -> HttpResponse:
    """Equivalent to importing the result of `GET /api/export?before=`."""
    await permissions.check(request.auth, "subtree.export", sound(body.path))
    await permissions.check(request.auth, "subtree.import", body.path, recursive=True)

    def make(context: JobContext) -> Transfer:
        source = Past(context.asking, body.path, body.before, acl=body.acl)
        return Transfer(context, source, body.path, body.rules, "Restored", dry=body.dry_run)

    return await begin(request, "subtree.import", body.path, body.dict(), make, audited=not body.dry_run)


@router.post("/diff", response=BEGUN, summary="Diff two subtrees")
async def compare(request: HttpRequest, body: DiffRequest) -> HttpResponse:
    for path in (body.left, body.right):
        sound(path)

    def make(context: JobContext) -> Comparison:
        left, right = (Subtree(context.asking, path, acl=True) for path in (body.left, body.right))
        return Comparison(context, left, right)

    parameters = {"left": body.left, "right": body.right}
    return await begin(request, "subtree.diff", body.left, parameters, make, audited=False)


@router.post(
    "/diff-file",
    response=BEGUN,
    summary="Diff a subtree (left) against an export file (right)",
    openapi_extra=takes_file(NDJSON),
)
async def compare_file(request: HttpRequest, path: ZnodePath) -> HttpResponse:
    sound(path)
    upload = await compared.receive(request)

    def make(context: JobContext) -> Comparison:
        left, right = Subtree(context.asking, path, acl=True), Export(upload.file, acl=True)
        return Comparison(context, left, right)

    parameters = {"left": path, **upload.described}
    return await begin(request, "subtree.diff", path, parameters, make, audited=False)


@router.post("/diff-history", response=BEGUN, summary="Diff a subtree between two points in time")
async def compare_moments(request: HttpRequest, body: HistoryDiffRequest) -> HttpResponse:
    """`GET /api/history/diff` returns the same diff as a file that includes the data."""
    sound(body.path)
    parameters = {"left": body.path, "from": body.since, "to": body.until}

    def make(context: JobContext) -> Moments:
        return Moments(context, body.path, body.since, body.until)

    return await begin(request, "subtree.diff", body.path, parameters, make, audited=False)


async def _unmasked(request: HttpRequest, path: str, entries: list[AclEntry]) -> list[AclEntry]:
    """With the digests that the top has: all below it get them, and so does whoever may export there."""
    if not await permissions.allows(request.auth, "subtree.export", path):
        words = (
            f"You do not have the subtree.export permission at {path}, so Zooscope cannot copy its password "
            "digests to the descendants."
        )
        raise RequestError(errors.make_problem("not-permitted", words, "Provide the password instead."))
    found = await existing(request, path)
    try:
        return acl.unmasked(entries, found.acl or [])
    except acl.BadAcl as bad:
        raise RequestError(errors.make_problem("bad-acl", str(bad), "Nothing was changed.")) from None


def _recorded(body: DestinationRequest) -> dict[str, Any]:
    return {"path": body.path, "to": body.to, **msgspec.structs.asdict(body.rules), "parents": body.parents}


async def _highest(user: permissions.User, permission: str, path: str, parents: bool) -> str | None:
    """The topmost parent that the job may create; None if all parents must exist."""
    return await highest(user, permission, path) if parents else None


@dataclass(frozen=True)
class OtherCluster:
    """Where a job copies to, if this is another cluster than that of the request."""

    cluster: Cluster
    path: str
    user: permissions.User
    """The person who sent the request, for the other cluster."""
    hub: Any


async def _other_cluster(request: HttpRequest, name: str, path: str) -> OtherCluster:
    """Raise `RequestError` with the same answer if there is no such cluster, and if the person may not look at it."""
    for cluster, hub in clusters.get_other_hubs(request):
        if cluster.name == name and await permissions.get_visible_clusters(request.auth, [cluster]):
            return OtherCluster(cluster, path, permissions.copy_for_cluster(request.auth, cluster), hub)
    words = "The destination cluster does not exist, or you do not have access to it."
    raise RequestError(
        errors.make_problem("bad-request", words, "GET /api/me lists the clusters that you can copy to.")
    )


def _told(cluster: Cluster) -> str:
    """What the records of another cluster call it. People may read them who may not know of a private one."""
    return "a private cluster" if cluster.private else cluster.name


def _confirmed(path: str, confirm: str) -> None:
    if path != confirm:
        raise RequestError(
            errors.make_problem("bad-request", "The confirmation does not match the path.", "Type the path exactly.")
        )


def _not_root(path: str) -> str:
    if sound(path) == "/":
        raise RequestError(
            errors.make_problem(
                "bad-path", "This operation is not allowed on the root znode.", "Choose one of its descendants."
            )
        )
    return path


def _apart(path: str, to: str) -> None:
    """Raise `RequestError` where one lies in the other, or both are the same."""
    if prefixes.covers(sound(path), sound(to)):
        where = "is the same as the source" if path == to else "is inside the source subtree"
        raise RequestError(
            errors.make_problem("bad-path", f"{to} {where}.", "Choose a destination outside the source.")
        )
    if prefixes.covers(to, path):
        raise RequestError(
            errors.make_problem(
                "bad-path",
                f"{path} is inside {to}, so it would be overwritten.",
                "Choose a destination outside the source.",
            )
        )


# What becomes of it.


@router.get("", response=Jobs, summary="List your recent jobs (all users' jobs with audit.read)")
async def newest(request: HttpRequest) -> HttpResponse:
    await store.find_abandoned()
    who = None if await _sees_others(request) else request.auth.get_username()
    cluster = clusters.get_cluster(request)
    jobs = await store.newest(cluster.name, who, MOST_SHOWN)
    return JsonResponse({"jobs": [shown(job) for job in jobs if not store.is_withheld(job, cluster)]})


@router.get("/{id}", response=JobResponse, summary="Get a job's progress or result")
async def read(request: HttpRequest, id: JobId) -> HttpResponse:
    await store.find_abandoned()
    return JsonResponse({"job": shown(await _visible(request, id))})


@router.post("/{id}/cancel", response=JobResponse, summary="Cancel a job after its current step")
async def cancel(request: HttpRequest, id: JobId) -> HttpResponse:
    job = await _visible(request, id)
    if job.user != request.auth.get_username() and not await permissions.allows(request.auth, job.kind, job.path):
        raise RequestError(
            errors.make_problem(
                "not-permitted",
                "This job belongs to another user.",
                "To cancel it, you need the permission that the job required.",
            )
        )
    await store.cancelled(job.pk)
    return JsonResponse({"job": shown(await _visible(request, id))})


async def _visible(request: HttpRequest, id: str) -> models.Job:
    job = await _found(request, id)
    mine = job is not None and job.user == request.auth.get_username()
    if (
        job is None
        or store.is_withheld(job, clusters.get_cluster(request))
        or not (mine or await _sees_others(request))
    ):
        raise RequestError(
            errors.make_problem(
                "no-such-job", "This job does not exist, or you do not have access to it.", "See /api/jobs."
            )
        )
    return job


async def _found(request: HttpRequest, id: str) -> models.Job | None:
    try:
        return await store.read(UUID(id), clusters.get_cluster(request).name)
    except ValueError:
        return None


async def _sees_others(request: HttpRequest) -> bool:
    """Whether jobs of others are shown to who asks: their words may name what is hidden."""
    cluster = clusters.get_cluster(request)
    return not (cluster.hidden or cluster.redacted) and await permissions.allows(request.auth, "audit.read")


# How one begins: audit row, a row of its own, a task that goes on alone.

Make = Callable[[JobContext], JobWork]


async def begin(
    request: HttpRequest,
    kind: str,
    path: str,
    parameters: dict[str, Any],
    make: Make,
    *,
    audited: bool = True,
    there: OtherCluster | None = None,
) -> HttpResponse:
    """Start a job. If an earlier request with the same key has started one, answer with that one. The caller must have
    checked the permission. ``there``: the cluster that it changes, if this is another one. It gets an audit row too."""
    # A task of its own: Django cancels a view when its client disconnects, which must not leave half a job behind.
    try:
        return await asyncio.shield(asyncio.create_task(_begin(request, kind, path, parameters, make, audited, there)))
    except audit_log.DuplicateRequestError as repeated:
        return await _first(repeated.entry)


async def _begin(
    request: HttpRequest,
    kind: str,
    path: str,
    parameters: dict[str, Any],
    make: Make,
    audited: bool,
    there: OtherCluster | None,
) -> HttpResponse:
    job = models.Job(
        kind=kind,
        user=request.auth.get_username(),
        cluster=clusters.get_cluster(request).name,
        path=path,
        parameters=json.dumps(parameters),
        worker=runner.WORKER,
    )
    if there is not None:
        source = {**parameters, "from": _told(clusters.get_cluster(request))}
        job.target_audit_entry = actions.audit_row(request, kind, there.path, source, there.cluster.name)
    if audited:
        job.audit_entry = actions.audit_row(request, kind, path, parameters)
        with actions.writing(job.audit_entry):
            await store.opened(job)
    else:
        await store.opened(job)
    try:
        hub = actions.hub(request) if there is None else actions.PersonsHub(there.hub, there.user)
        turn = runner.turns.enqueue(asking(request, acts=audited))
    except CapacityError:
        raise await _refused(job, runner.CROWDED) from None
    except (CallFailed, RequestError) as failed:
        raise await _refused(job, failed.problem) from None
    runner.begin(job, Asking(hub, job.user), make, turn)
    return accepted(job)


def accepted(job: models.Job) -> HttpResponse:
    return JsonResponse({"job": shown(job)}, status=202)


def shown(job: models.Job) -> dict[str, Any]:
    """A job in the form of `GET /api/jobs/<id>`. Unknown values are left out."""
    found: dict[str, Any] = {
        "id": str(job.pk),
        "kind": job.kind,
        "user": job.user,
        "path": job.path,
        "parameters": json.loads(job.parameters),
        "state": job.state,
        "done": job.done,
        "message": job.message,
        "cancelling": job.cancelling,
        "started_at": job.started_at.timestamp() * 1000,
    }
    if job.total is not None:
        found["total"] = job.total
    if job.problem:
        found["problem"] = {"hint": "", **json.loads(job.problem)}
    if job.report:
        found["report"] = json.loads(job.report)
    if job.ended_at is not None:
        found["ended_at"] = job.ended_at.timestamp() * 1000
    return found


async def _first(row: audit_log.AuditEntry) -> HttpResponse:
    job = await store.of_row(row)
    if job is None:
        raise RequestError(
            errors.make_problem(
                "invalid-state",
                "The first request with this X-Request-Id did not start a job.",
                "Check /api/jobs, then send another request.",
            )
        )
    return accepted(job)


async def _refused(job: models.Job, problem: Problem) -> RequestError:
    """The rows in the audit log say why there is no job."""
    for row in job.audit_entries:
        await audit_log.close_entry(row, audit_log.Result.FAILED, {"problem": actions.as_dict(problem)}, problem.code)
    await job.adelete()
    return RequestError(problem)
