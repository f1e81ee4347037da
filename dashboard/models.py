"""The tables of the web process: links, permissions, tokens, jobs and the audit log."""

import uuid
from typing import Any, NoReturn

from django.conf import settings
from django.contrib.auth.models import Group
from django.db import models
from django.utils import timezone

from zkbridge.protocol.calls import PERMISSIONS, VIEW


class Action(models.Model):
    """Has no table. Django needs it for the permissions of actions."""

    class Meta:
        managed = False
        default_permissions = ()
        permissions = [(name, f"Can use {name}") for name in (*PERMISSIONS, VIEW)]


class AccessLink(models.Model):
    """A link to join. Only a digest is kept, so the database alone does not let anybody in."""

    class Role(models.TextChoices):
        OPERATOR = "operator"
        VIEWER = "viewer"

    digest = models.CharField(max_length=64, unique=True)
    role = models.CharField(max_length=8, choices=Role.choices)
    seed = models.CharField(max_length=32, blank=True)
    """For a viewers' link: its token is made from this and the secret key, so that the link can be shown again."""
    created_at = models.DateTimeField(default=timezone.now)
    expires_at = models.DateTimeField()
    last_used_at = models.DateTimeField(null=True)
    """When an operator used it, who can do so only once; or when a viewer last did, to the minute."""
    revoked_at = models.DateTimeField(null=True)


class Grant(models.Model):
    """A permission below one path, and with ``cluster`` only on that cluster. Permissions for everything are Django's
    own, of users and groups."""

    user = models.ForeignKey(settings.AUTH_USER_MODEL, models.CASCADE, null=True, related_name="grants")
    group = models.ForeignKey(Group, models.CASCADE, null=True, related_name="grants")
    permission = models.CharField(max_length=40)
    cluster = models.CharField(max_length=60, blank=True)
    prefix = models.TextField(default="/")
    """An absolute path. The grant holds there and below, by whole segments."""

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=models.Q(user=None, group__isnull=False) | models.Q(user__isnull=False, group=None),
                name="grant_has_user_or_group",
            )
        ]


class SsoGroupMembership(models.Model):
    """Somebody is in this group because the company's identity provider says so. See `dashboard.accounts.sign_on`."""

    user = models.ForeignKey(settings.AUTH_USER_MODEL, models.CASCADE, related_name="sso_memberships")
    group = models.ForeignKey(Group, models.CASCADE)
    assigned_manually = models.BooleanField()
    """An administrator had put the person into the group before. So the person stays in it."""

    class Meta:
        constraints = [models.UniqueConstraint(fields=["user", "group"], name="unique_sso_membership")]


class SsoAccount(models.Model):
    """The single sign-on method that owns an account. Single sign-on cannot claim an account without this row."""

    class Owner(models.TextChoices):
        UNCLAIMED = "unclaimed"  # Released by an administrator; the next sign-in with this name claims it.
        PROXY = "proxy"
        OIDC = "oidc"

    user = models.OneToOneField(settings.AUTH_USER_MODEL, models.CASCADE, primary_key=True)
    owner = models.CharField(max_length=9, choices=Owner.choices)


class Revision(models.Model):
    """One row that counts all changes of rights. See `dashboard.accounts.revision`."""

    number = models.BigIntegerField(default=0)


class ApiToken(models.Model):
    """A token for scripts. Only a digest is kept, and the token itself is shown once."""

    user = models.ForeignKey(settings.AUTH_USER_MODEL, models.CASCADE, related_name="api_tokens")
    name = models.CharField(max_length=60)
    digest = models.CharField(max_length=64, unique=True)
    prefix = models.CharField(max_length=12)
    """The first characters of the token, so that people recognise it."""
    scopes = models.TextField()
    """JSON: the permissions of the token. It never has more than its user."""
    created_at = models.DateTimeField(default=timezone.now)
    expires_at = models.DateTimeField()
    last_used_at = models.DateTimeField(null=True)
    """When it was last used, to the minute."""
    revoked_at = models.DateTimeField(null=True)
    link = models.BigIntegerField(null=True)
    """The number of the link by which its maker came. The token ends with the link."""


class RateLimitBucket(models.Model):
    """The number of recent wrong passwords or tokens of one address or account. See `dashboard.accounts.rate_limit`."""

    subject = models.CharField(max_length=120, unique=True)
    level = models.FloatField(default=0.0)
    """The wrong guesses that still count at ``at``."""
    at = models.DateTimeField(db_index=True)


class Immutable(TypeError):
    """Raised if code tries to change or remove a row of the audit log."""


class AuditEntryQuerySet(models.QuerySet["AuditEntry"]):
    """Rows can only be added and read."""

    def _refuse(self, *arguments: Any, **options: Any) -> NoReturn:
        raise Immutable("Audit log entries cannot be modified or deleted.")

    update = delete = bulk_update = update_or_create = _update = _raw_delete = _refuse  # type: ignore[assignment]

    def bulk_create(self, rows: Any, *arguments: Any, **options: Any) -> Any:
        if options.get("update_conflicts") or len(arguments) > 2:
            self._refuse()
        return super().bulk_create(rows, *arguments, **options)


class AuditEntry(models.Model):
    """One action of a person. It is written before the call, and closed once with the result. See
    `dashboard.accounts.audit_log`."""

    class Result(models.TextChoices):
        PENDING = "pending"
        OK = "ok"
        FAILED = "failed"
        UNKNOWN = "unknown"

    class Verdict(models.TextChoices):
        NONE = ""
        APPLIED = "applied"
        NOT_APPLIED = "not-applied"
        UNDETERMINED = "undetermined"

    at = models.DateTimeField(default=timezone.now)
    user = models.CharField(max_length=150)
    client_ip = models.CharField(max_length=45)
    """The client's IP address."""
    api_token = models.CharField(max_length=80, blank=True)
    """The API token that was used, by its beginning and name; '' for a page."""
    action = models.CharField(max_length=40)
    cluster = models.CharField(max_length=60, blank=True)
    target = models.TextField(blank=True)
    """The id of the node or server, or the path of the znode; '' if the action creates one."""
    parameters = models.TextField()
    """JSON, like ``response``. Django's JSONField would open the database at the start of every command. For data of
    znodes, there is only the length and a digest."""
    request_id = models.UUIDField(null=True)
    """The page's key for this request. A second request with the same key is answered from this row."""
    result = models.CharField(max_length=8, choices=Result.choices, default=Result.PENDING)
    """'pending' while the call is running, or if the web process ended before the result came."""
    code = models.CharField(max_length=40, blank=True)
    """The code of the problem, if there was one."""
    response = models.TextField(blank=True)
    ended_at = models.DateTimeField(null=True)
    verdict = models.CharField(max_length=12, choices=Verdict.choices, default=Verdict.NONE)
    """What an unknown result turned out to be, from the later state of the ensemble. It is written once."""
    verdict_message = models.TextField(blank=True)
    """The explanation of the verdict."""

    objects = AuditEntryQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        base_manager_name = "objects"
        constraints = [models.UniqueConstraint(fields=["user", "request_id"], name="unique_audit_request_id")]

    def save(self, *arguments: Any, **options: Any) -> None:
        if not self._state.adding:
            raise Immutable("Audit log entries cannot be modified.")
        super().save(*arguments, **options)

    def delete(self, *arguments: Any, **options: Any) -> NoReturn:
        raise Immutable("Audit log entries cannot be deleted.")


class Job(models.Model):
    """Long work on a subtree: its parameters, progress and result. See `dashboard.jobs`."""

    class State(models.TextChoices):
        RUNNING = "running"
        DONE = "done"
        FAILED = "failed"
        CANCELLED = "cancelled"
        UNKNOWN = "unknown"
        """The result of a step was lost, or the web process ended while the job was running."""

    id = models.UUIDField(primary_key=True, default=uuid.uuid4)
    kind = models.CharField(max_length=40)
    """The permission that it needed: 'subtree.delete' …, or 'subtree.diff', which needs none."""
    user = models.CharField(max_length=150)
    cluster = models.CharField(max_length=60, blank=True)
    path = models.TextField()
    parameters = models.TextField()
    """JSON, like ``report``."""
    audit_entry = models.ForeignKey(AuditEntry, models.PROTECT, null=True)
    """Its row in the audit log. A job that only reads has none."""
    target_audit_entry = models.ForeignKey(AuditEntry, models.PROTECT, null=True, related_name="+")
    """The one of the other cluster, if it copies to another."""
    state = models.CharField(max_length=9, choices=State.choices, default=State.RUNNING)
    done = models.BigIntegerField(default=0)
    total = models.BigIntegerField(null=True)
    message = models.TextField(blank=True)
    """What it is doing, and later what it did: 'Removed 412 of 500 znodes.'"""
    problem = models.TextField(blank=True)
    """The problem that ended it, as JSON."""
    report = models.TextField(blank=True)
    cancelling = models.BooleanField(default=False)
    """Somebody has cancelled it. It ends after the current step."""
    worker = models.CharField(max_length=40, blank=True)
    """The web process that runs it."""
    started_at = models.DateTimeField(default=timezone.now)
    last_seen_at = models.DateTimeField(default=timezone.now)
    """When its worker last updated the row."""
    ended_at = models.DateTimeField(null=True)

    class Meta:
        ordering = ["-started_at"]

    @property
    def rows(self) -> list[AuditEntry]:
        """Those in the audit log."""
        return [row for row in (self.audit_entry, self.target_audit_entry) if row is not None]
