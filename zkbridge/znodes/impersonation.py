"""The call ``identity.use``: a znode as another identity of ZooKeeper sees it.

Each call has a session of its own, which ends with it. So nothing that the other identity may read comes into the
mirror, and the password is kept nowhere.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import Literal

import msgspec

from zkbridge.model.hidden import NOTHING, Hidden
from zkbridge.model.observations import WatchEvent
from zkbridge.model.znode import join
from zkbridge.protocol.base import Refused
from zkbridge.protocol.calls import IDENTITY
from zkbridge.protocol.editing import HIDDEN, Ace, Child, Seen, UseIdentity, digest_of
from zkbridge.znodes.commands import Handler, Params, Znodes, check, read_params
from zkbridge.zookeeper.auth import Digest
from zkbridge.zookeeper.command_client import Answer, CommandClient
from zkbridge.zookeeper.error_messages import Identities, may_be_super
from zkbridge.zookeeper.requests import MultiRead, ReadAcl, WhoAmI
from zkbridge.zookeeper.session import Session, ZooKeeperError
from zkbridge.zookeeper.tls import TlsContext

OPENING = 5.0
"""Seconds in which a server must open the session."""

AT_A_TIME = 4
"""Sessions that there can be at the same time. Others wait."""

MOST_CHILDREN = 200
"""Children that are named. All are sorted."""

EVERYTHING = "cdrwa"


class IdentityCommand:
    def __init__(self, asker: CommandClient, hidden: Hidden = NOTHING, tls: TlsContext | None = None) -> None:
        self._asker, self._hidden, self._tls = asker, hidden, tls
        self._places = asyncio.Semaphore(AT_A_TIME)
        self.calls: dict[str, Handler] = {IDENTITY: self.use}

    async def use(self, params: Params) -> Seen:
        wanted = read_params(params, UseIdentity)
        check(wanted.path)
        self._asker.need_live(reading=True)
        own = await Znodes(self._asker, self._hidden).read({"path": wanted.path})
        async with self._places, self._session(f"{wanted.user}:{wanted.password}") as asker:
            found = await Znodes(asker, self._hidden).read({"path": wanted.path})
            path = asker.session.hosts.absolute(wanted.path)
            listed, who = await asker.read(MultiRead(children=[path]), WhoAmI())
            names = listed.value[0] if isinstance(listed, Answer) else None
            names = sorted(names) if isinstance(names, list) else None
            shown = (names or [])[:MOST_CHILDREN]
            acls = await asker.read(*(ReadAcl(join(path, name)) for name in shown))
        identities = who.value if isinstance(who, Answer) else None
        digest = digest_of(wanted.user, wanted.password)

        def locked(acl: Answer | ZooKeeperError) -> bool:
            return isinstance(acl, ZooKeeperError) or "r" not in "".join(permitted(acl.value[0], digest, identities))

        # Servers show digests only to those who may change the ACL: one of the two may see more of them.
        known = [acl for acl in (own.acl, found.acl) if acl is not None]
        acl = min(known, key=lambda one: sum(ace.id.endswith(HIDDEN) for ace in one), default=None)
        may, perhaps = permitted(acl or [], digest, identities)
        reads = found.exists and not (found.locked or found.redacted)
        verdict = judge(acl or [], digest, identities, reads)
        if verdict == "right":
            may, perhaps = _ordered(may + perhaps), ""
        return Seen(
            msgspec.structs.replace(found, acl_problem=None, data_problem=None, identities=None),
            _ordered(may + "r") if reads else may,
            perhaps.replace("r", "") if reads else perhaps,
            verdict,
            acl is not None,
            reads and "r" not in may + perhaps,
            None if names is None else [Child(*one) for one in zip(shown, map(locked, acls), strict=True)],
            len(names or []) - len(shown),
        )

    @asynccontextmanager
    async def _session(self, digest: str) -> AsyncIterator[CommandClient]:
        """A client with this identity, and with no other. Raise `Refused` if no server lets it in."""
        ours = self._asker
        session = Session(ours.session.hosts, ours.clock, identity=Digest(digest), tls=self._tls, hidden=self._hidden)
        session.listener = heard = _Listener()
        trying = asyncio.create_task(session.step())
        try:
            async with asyncio.timeout(OPENING):
                await heard.ready.wait()
            if not session.connected:
                why = session.problem.message if session.problem is not None else ""
                raise Refused(
                    "acl-denied", f"No server accepted these credentials. {why}", "Check the username and password."
                )
            yield ours.on(session)
        except TimeoutError:
            raise Refused(
                "not-live", "Timed out opening a session for this identity.", "Try again in a few seconds."
            ) from None
        finally:
            await session.close()
            trying.cancel()
            await asyncio.wait([trying])


class _Listener:
    """Notices that a session is open, or that no server opens one."""

    def __init__(self) -> None:
        self.ready = asyncio.Event()

    def opened(self) -> None:
        self.ready.set()

    def troubled(self) -> None:
        self.ready.set()

    def event(self, event: WatchEvent) -> None: ...

    def closed(self, reason: str) -> None: ...


def permitted(acl: Sequence[Ace], digest: str, identities: Identities) -> tuple[str, str]:
    """What an ACL gives to this digest, and what it perhaps gives, because the servers hide the digest in the entry."""
    if identities is not None and may_be_super(identities):
        return EVERYTHING, ""
    user = digest.partition(":")[0]
    sure = "".join(ace.perms for ace in acl if (ace.scheme, ace.id) in (("world", "anyone"), ("digest", digest)))
    hidden = "".join(ace.perms for ace in acl if (ace.scheme, ace.id) == ("digest", user + HIDDEN))
    return _ordered(sure), "".join(letter for letter in _ordered(hidden) if letter not in sure)


def judge(acl: Sequence[Ace], digest: str, identities: Identities, reads: bool) -> Literal["right", "wrong", ""]:
    """Whether the password of this digest is right, as far as the ACL shows it. ``reads``: it could read the data."""
    user = digest.partition(":")[0]
    theirs = {ace.id for ace in acl if ace.scheme == "digest" and ace.id.partition(":")[0] == user}
    if digest in theirs or ("super", "") in (identities or ()):
        return "right"
    if user + HIDDEN not in theirs:
        return "wrong" if theirs else ""
    # Entries of other schemes could be for Zooscope's own address or certificate.
    readers = [ace for ace in acl if "r" in ace.perms]
    named = any((ace.scheme, ace.id) == ("digest", user + HIDDEN) for ace in readers)
    return "right" if reads and named and all(ace.scheme == "digest" for ace in readers) else ""


def _ordered(letters: str) -> str:
    return "".join(letter for letter in EVERYTHING if letter in letters)
