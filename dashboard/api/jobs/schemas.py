"""The requests and responses of /api/jobs."""

from __future__ import annotations

from typing import Annotated, Any, Literal
from uuid import UUID

import msgspec
from msgspec import Meta, Struct

from dashboard.api.point_in_time import (
    At,
)
from dashboard.api.znodes import (
    AclEntries,
)
from dashboard.core.job_kinds import JobKind
from dashboard.jobs.acls import Mode
from dashboard.jobs.report import Report
from dashboard.jobs.restore import UncertainAcls
from dashboard.jobs.transfer import ExistingAcls, FallbackAcl, TransferRules
from zkbridge.protocol.base import ErrorInfo, Message, Request, UnixMs, ZnodePath
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.history import ChangeId
from zkbridge.protocol.topics import MAX_PATH_DEPTH

MAX_EXCLUDED_PATHS = 1_000

JobState = Literal["running", "done", "failed", "canceled", "unknown"]
ExistingPolicy = Literal["fail", "skip", "overwrite"]
EphemeralPolicy = Literal["skip", "persistent"]
# The znodes at the destination that a job neither writes nor deletes. A final * matches any rest of a path.
Exclusions = Annotated[list[ZnodePath], Meta(max_length=MAX_EXCLUDED_PATHS)]
Count = Annotated[int, Meta(ge=1, lt=1 << 31)]


class Parameters(Message, frozen=True, forbid_unknown_fields=True):
    """What a job was asked to do. It has the fields of the request for its kind of job, without any secrets.

    A dry run approves only a job with the same parameters.
    """

    path: str | None = None
    dry_run: bool | None = None
    dry_run_id: str | None = None
    list_all: bool | None = None
    skip_acl_recording: bool | None = None
    include_changes: bool | None = None
    to: str | None = None
    # The time range of a diff with the past, as Unix time in ms.
    since: float | None = None
    until: float | None = None
    left: str | None = None
    right: str | None = None
    # The other cluster of a copy or a diff. A private cluster is not named, and only `cluster_id` tells it apart.
    cluster: str | None = None
    cluster_id: str | None = None
    # The size in bytes and the digest of an uploaded file.
    length: int | None = None
    sha256: str | None = None
    directory: str | None = None
    existing: ExistingPolicy | None = None
    ephemerals: EphemeralPolicy | None = None
    # Whether a transfer copies ACLs, or the entries of an ACL change, which are masked and identified by `acl_id`.
    acl: bool | list[AclEntry] | None = None
    acl_id: str | None = None
    mode: Mode | None = None
    force: bool | None = None
    fallback_acl: FallbackAcl | None = None
    existing_acls: ExistingAcls | None = None
    expose_data: bool | None = None
    parents: bool | None = None
    delete_extra: bool | None = None
    exclude: list[str] | None = None
    before: str | None = None
    at: float | None = None
    exclude_frequent: bool | None = None
    uncertain_acls: UncertainAcls | None = None
    pattern: str | None = None
    syntax: str | None = None
    older_than_seconds: int | None = None
    keep_newest: int | None = None
    depth: int | None = None
    recursive: bool | None = None
    include_ephemerals: bool | None = None


class Plan(Struct):
    """How to apply a dry run: post ``parameters`` to ``endpoint``.

    If ``needs_file`` is true, they are the query, and the body is the same file. Otherwise they are the body. Fill in
    ``confirm`` and the ``password`` of each ACL entry where they are present but empty.
    """

    endpoint: str
    parameters: dict[str, Any]
    needs_file: bool
    # Unix time in ms.
    expires_at: float
    # Why applying the plan would fail.
    obstacle: ErrorInfo | None


class Job(Message, frozen=True, kw_only=True):
    """A background job. Times are in ms since the Unix epoch."""

    id: UUID
    kind: JobKind
    user: str
    path: str
    parameters: Parameters
    state: JobState
    done: int
    total: int | None = None
    message: str
    problem: ErrorInfo | None = None
    report: Report | None = None
    # Set only by `GET /api/jobs/{id}`, for your own dry run, until it is used or expires.
    plan: Plan | None = None
    canceling: bool
    started_at: float
    ended_at: float | None = None


class JobResponse(Struct):
    job: Job


class Jobs(Struct):
    jobs: list[Job]


# Not validated as a UUID, so that a malformed ID gets the same response as an unknown one.
JobId = Annotated[str, Meta(extra_json_schema={"format": "uuid"})]


class JobRequest(Request, frozen=True, kw_only=True):
    path: ZnodePath
    # Save a plan and report what it would change.
    dry_run: bool = False
    # Apply the plan of this dry run, which must have the same parameters. Required unless `dry_run` is true.
    dry_run_id: str = ""
    # In on-demand mode, list even more than 100,000 children. The consent of a dry run also covers applying it.
    list_all: bool = False
    # Delete or replace ACLs without first recording those that the history lacks. It may differ from the dry run's.
    skip_acl_recording: bool = False


class DeleteRequest(JobRequest, frozen=True):
    # Must equal `path`, to confirm the deletion. Required unless `dry_run` is true.
    confirm: str = ""
    # Also delete the znodes that are created or changed after the dry run.
    include_changes: bool = False


class FilteredDeleteRequest(JobRequest, frozen=True):
    # Selects znodes by name. The pattern must match the whole name.
    pattern: Annotated[str, Meta(max_length=1_000)] = ""
    syntax: Literal["glob", "regex"] = "glob"
    # The minimum time since the last write to the znode or any of its descendants.
    older_than_seconds: Count | None = None
    # Under each parent, keep this many of the most recently created znodes that match the pattern.
    keep_newest: Count | None = None
    # The filter applies to znodes this many levels below `path`. 1 selects the children of `path`.
    depth: Annotated[int, Meta(ge=1, le=MAX_PATH_DEPTH)] = 1
    # Delete matching znodes together with their descendants. By default, a znode that has children is skipped.
    recursive: bool = False
    include_ephemerals: bool = False
    # Must equal `path`, to confirm the deletion. Required unless `dry_run` is true.
    confirm: str = ""


class TransferRequest(JobRequest, frozen=True):
    # Skip ephemeral znodes, or create them as persistent ones.
    ephemerals: EphemeralPolicy = "skip"
    # What to do if a destination znode already exists and differs from its source. Identical znodes are left alone.
    existing: ExistingPolicy = "fail"
    # Whether to copy ACLs. If false, new znodes inherit their parent's, unless `fallback_acl` is 'open'.
    acl: bool = True
    # What a new znode gets if its ACL cannot be copied. With 'open', any client can read and modify it.
    fallback_acl: FallbackAcl = "fail"
    # Whether existing znodes get the source's ACL or keep theirs. By default they get it, but none may grant more.
    existing_acls: ExistingAcls = "fail"
    # Allow writing private data under an ACL that has more readers than the source's.
    expose_data: bool = False

    @property
    def rules(self) -> TransferRules:
        return TransferRules(
            self.existing, self.ephemerals, self.acl, self.fallback_acl, self.existing_acls, self.expose_data
        )


class DestinationRequest(TransferRequest, frozen=True, kw_only=True):
    # The destination path.
    to: ZnodePath
    # Also create any missing ancestors of `to`. They have no data, and get the ACL of the nearest existing ancestor.
    parents: bool = False


class CopyRequest(DestinationRequest, frozen=True, kw_only=True):
    # The destination cluster. Defaults to the current one.
    cluster: str = ""
    # Delete the znodes at the destination that are not in the source. By default, they are only reported.
    delete_extra: bool = False
    # Copy the source as it is when the plan is applied. By default, a changed source is a conflict.
    include_changes: bool = False
    exclude: Exclusions = []


class MoveRequest(DestinationRequest, frozen=True, kw_only=True):
    # Must equal `path`, to confirm the move. Required unless `dry_run` is true.
    confirm: str = ""


class ImportRequest(TransferRequest, frozen=True, kw_only=True):
    path: ZnodePath | None = None  # type: ignore[assignment]
    parents: bool = False
    delete_extra: bool = False
    exclude: Exclusions = []


class UploadRequest(JobRequest, frozen=True, kw_only=True):
    directory: Annotated[str, Meta(max_length=1_000)] = ""
    fallback_acl: Literal["inherit", "open"] = "inherit"
    delete_extra: bool = False
    exclude: Exclusions = []


class RecursiveAclRequest(JobRequest, frozen=True, kw_only=True):
    # Must equal `path`, to confirm the change. Required unless `dry_run` is true.
    confirm: str = ""
    acl: AclEntries
    # 'replace' overwrites each ACL with `acl`. 'add' and 'remove' grant or revoke the permissions listed in `acl`.
    mode: Mode
    # Allow removing the last ADMIN permission, after which nobody can change the ACL.
    force: bool = False


class RestoreRequest(TransferRequest, frozen=True, kw_only=True):
    # The subtree is restored to its state just before this change. Optional after a clean deletion of `path`.
    before: ChangeId = ""
    # Instead of `before`, restore the state at this time.
    at: At = None
    # Restore to this path instead of `path`.
    to: ZnodePath | None = None
    # Leave these znodes at the destination as they are. Their descendants are restored if they have a parent.
    exclude: Exclusions = []
    # Also leave the znodes that change often as they are, such as a heartbeat or the items of a queue.
    exclude_frequent: bool = False
    # Delete the znodes that were created after the restored state. By default, they are only reported.
    delete_extra: bool = False
    # Without `before` and `at`, list the bursts that precede the one with this `before`.
    bursts_before: ChangeId = ""
    # Without `before` and `at`, list the bursts even after a clean deletion.
    list_bursts: bool = False
    # What to do with recorded ACLs that were replaced at an unknown time. 'ignore' treats them as unknown.
    uncertain_acls: UncertainAcls = "fail"


class HistoryDiffRequest(Request, frozen=True):
    path: ZnodePath
    # The time range, as Unix time in ms.
    since: UnixMs = msgspec.field(name="from")
    until: UnixMs = msgspec.field(name="to")


class DiffRequest(Request, frozen=True):
    left: ZnodePath
    right: ZnodePath
    # The cluster of `right`. Defaults to the current one.
    cluster: str = ""
    # In on-demand mode, list even more than 100,000 children.
    list_all: bool = False
