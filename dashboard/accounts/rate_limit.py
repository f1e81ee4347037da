"""Slows down attempts to guess passwords or tokens. All web processes share the counts, in the database.

Each `Limit` is a bucket that leaks: some wrong guesses are possible at once, and then one at a time. Nobody is ever
locked out, and nobody can lock out somebody else. A browser in which an account has logged in recently has its own
bucket (`dashboard.core.devices`), and any other address has a few attempts for the account.

A guess is counted before it is checked, so that many at once are all counted. If it was right, it is given back.

Existing packages lock accounts, need synchronous views, or count in one process only, so this is our own table.
"""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta

from asgiref.sync import sync_to_async
from django.db import transaction
from django.utils import timezone

from dashboard.core.addresses import customer
from dashboard.models import RateLimitBucket


@dataclass(frozen=True)
class Limit:
    """``most`` wrong guesses at once, and then one every ``every`` seconds."""

    most: int
    every: float


ADDRESS = Limit(30, 10)
"""From one address."""

PAIR = Limit(5, 15)
"""For one account, from one address or from one browser in which it has logged in."""

OWN = Limit(3, 3_600)
"""For one account, from one address, before `ACCOUNT` counts."""

ACCOUNT = Limit(50, 60)
"""For one account, from all addresses that have used up `OWN`."""

TOKENS = Limit(30, 10)
"""For wrong tokens from one address."""

FORGOTTEN = timedelta(days=1)
"""After this time every bucket is empty."""

Bucket = tuple[str, Limit]


def of_password(name: str, address: str, device: str = "") -> list[Bucket]:
    """The buckets that a guess at the password of ``name`` goes into: `ACCOUNT` only where `OWN` is full.

    From a ``device`` that the account was signed in with it is its own and no other. A guesser has none.
    """
    who, where = _digest(name), customer(address)
    if device:
        return [(f"device {who} {device}", PAIR)]
    # A site of IPv6 has 65,536 networks: each would bring guesses of its own.
    own = f"own {who} {customer(address, 48)}"
    return [(f"address {where}", ADDRESS), (f"pair {who} {where}", PAIR), (own, OWN), (f"account {who}", ACCOUNT)]


def of_token(address: str) -> list[Bucket]:
    return [(f"tokens {customer(address)}", TOKENS)]


def of_identity(who: str, address: str, user: str) -> list[Bucket]:
    """For a password of ``user`` in an ensemble, which ``who`` tries. ZooKeeper does not say whether it is right."""
    mine = f"{_digest(who)} {customer(address)}"
    return [(f"identity {mine}", PAIR), (f"identity of {_digest(user)}", ACCOUNT)]


@sync_to_async
def take(buckets: Iterable[Bucket], now: datetime | None = None) -> float:
    """Count a guess. Returns 0 if it may be checked, and otherwise the seconds to wait. Then it is not counted."""
    now = now or timezone.now()
    with transaction.atomic():
        _forget(now)
        rows = [(_row(subject, now), limit) for subject, limit in _due(buckets, now)]
        levels = [_left(row, limit, now) for row, limit in rows]
        waits = [
            (level + 1 - limit.most) * limit.every
            for level, (_, limit) in zip(levels, rows, strict=True)
            if level + 1 > limit.most
        ]
        if waits:
            return max(waits)
        for level, (row, _) in zip(levels, rows, strict=True):
            row.level, row.at = level + 1, now
            row.save(update_fields=["level", "at"])
    return 0.0


@sync_to_async
def forgive(buckets: Iterable[Bucket]) -> None:
    """The guess was right, so it does not count."""
    with transaction.atomic():
        for subject, _ in buckets:
            for row in RateLimitBucket.objects.select_for_update().filter(subject=subject, level__gt=0):
                row.level = max(0.0, row.level - 1)
                row.save(update_fields=["level"])


def _due(buckets: Iterable[Bucket], now: datetime) -> list[Bucket]:
    """Those that count: one of `OWN` and `ACCOUNT`."""
    wanted = list(buckets)
    own = next((subject for subject, limit in wanted if limit is OWN), None)
    if own is None:
        return wanted
    spared = ACCOUNT if _left(_row(own, now), OWN, now) + 1 <= OWN.most else OWN
    return [(subject, limit) for subject, limit in wanted if limit is not spared]


def _row(subject: str, now: datetime) -> RateLimitBucket:
    RateLimitBucket.objects.get_or_create(subject=subject, defaults={"at": now})
    return RateLimitBucket.objects.select_for_update().get(subject=subject)


def _left(row: RateLimitBucket, limit: Limit, now: datetime) -> float:
    leaked = max(0.0, (now - row.at).total_seconds()) / limit.every  # the clock may have been set back
    return max(0.0, row.level - leaked)


def _forget(now: datetime) -> None:
    RateLimitBucket.objects.filter(at__lt=now - FORGOTTEN).delete()


def _digest(name: str) -> str:
    """Of a name that may be long, or somebody's password in the wrong field."""
    return hashlib.sha256(name.encode("utf-8", "surrogatepass")).hexdigest()[:32]
