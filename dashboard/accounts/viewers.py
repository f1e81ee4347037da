"""People who came by the viewers' link.

Their whole session is in a signed cookie, and the database has no row for it. So however often the link is opened,
nothing fills up.

Such a session ends when its link is revoked, or `AFTER` the link has expired. After a logout, a copy of the cookie
still works; but with the link, its owner could join again anyway.
"""

import re
import secrets
import time
from datetime import timedelta
from typing import Any

from asgiref.sync import sync_to_async
from django.contrib.auth import BACKEND_SESSION_KEY, SESSION_KEY
from django.contrib.auth.backends import BaseBackend
from django.contrib.auth.models import AnonymousUser, Group
from django.contrib.sessions.backends import db
from django.core import signing
from django.http import HttpRequest
from django.middleware.csrf import rotate_token
from django.utils import timezone
from django.utils.crypto import salted_hmac

from dashboard.core.sharing import Person
from dashboard.models import AccessLink

VIEWERS = "viewers"
"""The group that gives them their permissions."""

AFTER = timedelta(days=7)
"""How long sessions continue after the link has expired, for people who have just joined."""

_LINK = "link"
"""Where their session names the link: its seed, which is no secret."""

_SALT = "dashboard.accounts.viewers"

PEOPLE, SECONDS = 32, 5
"""People who join from one address within this many seconds count as at most this many people when places are given
out.

So if somebody joins 2,000 times at once, this counts as 32 people. Over half a minute, it counts as about 200 people.
In a class of 300 who join at once, about ten share the places of one person, which is enough.
"""

NAME = re.compile(r"(viewer-[0-9a-f]{6})[0-9a-f]{6}")
"""The first part of the name says who shares places."""


class Viewer(AnonymousUser):
    """Has a name for the audit log and for `dashboard.core.sharing`, and the permissions of the group."""

    pk = 0
    """There is no such row, so searches for it find nothing."""
    is_active = is_authenticated = True
    is_anonymous = False

    def __init__(self, name: str) -> None:
        self.username = name

    @property
    def groups(self) -> Any:
        return Group.objects.filter(name=VIEWERS)

    def has_usable_password(self) -> bool:
        return False


class Backend(BaseBackend):
    """Tells Django the user of a viewer's session."""

    def get_user(self, user_id: int) -> Any:
        return Viewer(f"viewer-{user_id:012x}")

    async def aget_user(self, user_id: int) -> Any:
        return self.get_user(user_id)  # Django's own would change the thread for it


BACKEND = f"{__name__}.{Backend.__name__}"


class SessionStore(db.SessionStore):
    """Django's sessions in the database, except that a viewer's session is its own signed key."""

    def load(self) -> dict[str, Any]:
        key = self.session_key or ""
        if key.isalnum():  # no signed text is: there are colons in it
            return super().load()
        try:
            data: dict[str, Any] = signing.loads(key, salt=_SALT)
        except signing.BadSignature:
            data = {}
        lately = timezone.now() - AFTER
        if data and AccessLink.objects.filter(seed=data[_LINK], revoked_at=None, expires_at__gt=lately).exists():
            return data
        self._session_key = None
        return {}

    def save(self, must_create: bool = False) -> None:
        data = self._get_session(no_load=must_create)
        if data.get(BACKEND_SESSION_KEY) == BACKEND:
            self._session_key = signing.dumps(data, salt=_SALT)
        else:
            super().save(must_create)

    async def aload(self) -> dict[str, Any]:
        return await sync_to_async(self.load)()

    async def asave(self, must_create: bool = False) -> None:
        await sync_to_async(self.save)(must_create)


def person(name: str, address: str = "", acts: bool = False) -> Person:
    """Who it is when places are given out. ``address`` is from `dashboard.core.addresses.customer`."""
    by_link = NAME.fullmatch(name)
    return Person(by_link[1] if by_link else name, address, acts, login=name)


def new_name(address: str, now: float) -> str:
    """A new and unique name for somebody who joins from ``address`` at ``now``, in seconds."""
    group = f"{address} {now // SECONDS} {secrets.randbelow(PEOPLE)}"
    return f"viewer-{salted_hmac(_SALT, group).hexdigest()[:6]}{secrets.token_hex(3)}"


def sign_in(request: HttpRequest, link: AccessLink, address: str) -> str:
    """Start the session of a new viewer, who came by ``link`` from ``address``. Returns the name."""
    name = new_name(address, time.time())
    number = int(name.removeprefix("viewer-"), 16)
    request.session.flush()
    request.session.update({SESSION_KEY: str(number), BACKEND_SESSION_KEY: BACKEND, _LINK: link.seed})
    request.session.set_expiry(link.expires_at + AFTER)
    rotate_token(request)
    return name
