"""Rate-limit password and token guessing. The counters are in the database, so all web processes share them.

Each `Limit` is a leaky bucket. Accounts are never locked, and an attacker cannot use up another user's attempts. A
browser that recently signed in to an account has its own bucket (`dashboard.core.devices`). For all other clients, a
few attempts per account and address are reserved: they are allowed even if the account-wide limit has been reached.

An attempt is counted before its credentials are verified, so that concurrent attempts cannot exceed the limit. If the
credentials are correct, the attempt is refunded.

Third-party rate limiters aren't suitable, because they lock accounts, require synchronous views, or count per process.
"""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta

from asgiref.sync import sync_to_async
from django.db import transaction
from django.utils import timezone

from dashboard.accounts.models import RateLimitBucket
from dashboard.core.addresses import get_client_network


@dataclass(frozen=True)
class Limit:
    """Allow ``burst`` failed attempts at once, and then one every ``interval_seconds``."""

    burst: int
    interval_seconds: float


# Per address, across all accounts.
ADDRESS_LIMIT = Limit(burst=30, interval_seconds=10)

# Per account and address, or per account and known browser.
ACCOUNT_CLIENT_LIMIT = Limit(burst=5, interval_seconds=15)

# Attempts per account and address that are exempt from ACCOUNT_LIMIT.
RESERVED_LIMIT = Limit(burst=3, interval_seconds=3_600)

# Per account, across all addresses that have used up their reserved attempts.
ACCOUNT_LIMIT = Limit(burst=50, interval_seconds=60)

# Invalid API tokens per address.
TOKEN_LIMIT = Limit(burst=30, interval_seconds=10)

# A bucket's row is deleted after this long without an attempt. This is long enough for any bucket to drain.
BUCKET_RETENTION = timedelta(days=1)

# How far the times of concurrent attempts can differ, also between web processes.
MAX_CLOCK_SKEW = timedelta(minutes=1)

# A (subject, limit) pair. The subject identifies the bucket's database row.
Bucket = tuple[str, Limit]


def password_buckets(name: str, address: str, device: str = "") -> list[Bucket]:
    """Return the buckets that limit attempts to sign in to the account ``name`` with a password.

    ``device`` identifies a browser that has signed in to the account before. Such a browser uses only its own bucket,
    which an attacker cannot fill.
    """
    account = _digest(name)
    network = get_client_network(address)
    if device:
        return [(f"device {account} {device}", ACCOUNT_CLIENT_LIMIT)]
    # For IPv6, reserve attempts per /48 rather than per /64, because one attacker can control a whole /48.
    reserved_subject = f"own {account} {get_client_network(address, 48)}"
    return [
        (f"address {network}", ADDRESS_LIMIT),
        (f"pair {account} {network}", ACCOUNT_CLIENT_LIMIT),
        (reserved_subject, RESERVED_LIMIT),
        (f"account {account}", ACCOUNT_LIMIT),
    ]


def token_buckets(address: str) -> list[Bucket]:
    return [(f"tokens {get_client_network(address)}", TOKEN_LIMIT)]


def identity_buckets(username: str, address: str, zookeeper_user: str) -> list[Bucket]:
    """Return the buckets for a ZooKeeper password attempt.

    These attempts are never refunded, because ZooKeeper does not report whether a password was correct.
    """
    client = f"{_digest(username)} {get_client_network(address)}"
    return [(f"identity {client}", ACCOUNT_CLIENT_LIMIT), (f"identity of {_digest(zookeeper_user)}", ACCOUNT_LIMIT)]


@sync_to_async
def count_attempt(buckets: Iterable[Bucket], now: datetime | None = None) -> float:
    """Count an attempt if the limits allow it.

    Returns:
        0 if the attempt can proceed, and otherwise the number of seconds to wait.
    """
    now = now or timezone.now()
    with transaction.atomic():
        _delete_expired(now)
        rows = [(_lock_row(subject, now), limit) for subject, limit in _select_buckets(buckets, now)]
        levels = [_current_level(row, limit, now) for row, limit in rows]
        waits = [
            (level + 1 - limit.burst) * limit.interval_seconds
            for level, (_, limit) in zip(levels, rows, strict=True)
            if level + 1 > limit.burst
        ]
        if waits:
            return max(waits)
        for level, (row, _) in zip(levels, rows, strict=True):
            row.level = level + 1
            row.at = now
            row.save(update_fields=["level", "at"])
    return 0.0


def refund_attempt(buckets: Iterable[Bucket]) -> None:
    """Refund an attempt that succeeded."""
    with transaction.atomic():
        for subject, _ in buckets:
            for row in RateLimitBucket.objects.select_for_update().filter(subject=subject, level__gt=0):
                row.level = max(0.0, row.level - 1)
                row.save(update_fields=["level"])


def _select_buckets(buckets: Iterable[Bucket], now: datetime) -> list[Bucket]:
    """Return the buckets that an attempt counts against.

    An attempt counts against the client's reserved bucket if that bucket has room, and against the account-wide bucket
    otherwise. All other buckets always apply.
    """
    candidates = list(buckets)
    reserved_subject = next((subject for subject, limit in candidates if limit is RESERVED_LIMIT), None)
    if reserved_subject is None:
        return candidates
    reserved_level = _current_level(_lock_row(reserved_subject, now), RESERVED_LIMIT, now)
    has_reserved_attempt = reserved_level + 1 <= RESERVED_LIMIT.burst
    skipped_limit = ACCOUNT_LIMIT if has_reserved_attempt else RESERVED_LIMIT
    return [(subject, limit) for subject, limit in candidates if limit is not skipped_limit]


def _lock_row(subject: str, now: datetime) -> RateLimitBucket:
    RateLimitBucket.objects.get_or_create(subject=subject, defaults={"at": now})
    # After the clock was set back, a full bucket would otherwise stay full for as long as the step.
    RateLimitBucket.objects.filter(subject=subject, at__gt=now + MAX_CLOCK_SKEW).update(at=now)
    return RateLimitBucket.objects.select_for_update().get(subject=subject)


def _current_level(row: RateLimitBucket, limit: Limit, now: datetime) -> float:
    leaked = max(0.0, (now - row.at).total_seconds()) / limit.interval_seconds  # The clock may have moved backward.
    return max(0.0, row.level - leaked)


def _delete_expired(now: datetime) -> None:
    RateLimitBucket.objects.filter(at__lt=now - BUCKET_RETENTION).delete()


def _digest(name: str) -> str:
    """Hash a username for storage. The name may be very long, or may be a password typed into the wrong field."""
    return hashlib.sha256(name.encode("utf-8", "surrogatepass")).hexdigest()[:32]
