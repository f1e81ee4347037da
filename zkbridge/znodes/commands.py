"""Calls about one znode: create, set, delete, change its ACL, and read its current state."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from ipaddress import ip_address, ip_network
from itertools import islice
from typing import Any, TypeVar

import msgspec

from zkbridge.model.hidden import NOTHING, Hidden
from zkbridge.model.observations import hexadecimal
from zkbridge.model.transaction_size import close_session_bytes
from zkbridge.model.znode import Znode, name_of, parent_of, sequence_of, told, unpack
from zkbridge.protocol.base import Message, Path, Refused, Request
from zkbridge.protocol.editing import HIDDEN, OPEN, Ace, Create, Delete, Done, Look, Mark, Read, SetAcl, SetData, Whole
from zkbridge.protocol.topics import BadTopic, check_new, check_path
from zkbridge.protocol.znodes import Stat
from zkbridge.zookeeper import errors
from zkbridge.zookeeper.command_client import AFTER, PREPARE, SMALL_REQUEST, Answer, CommandClient
from zkbridge.zookeeper.error_messages import Change, FoundAfterwards, Identities, denied, explain, may_be_super, short
from zkbridge.zookeeper.requests import (
    KINDS,
    NO_AUTH,
    NO_NODE,
    PERMS,
    GetEphemerals,
    Make,
    Multi,
    ReadAcl,
    ReadData,
    ReadStat,
    Remove,
    Sent,
    Sync,
    WhoAmI,
    WriteAcl,
    WriteData,
    blamed,
)
from zkbridge.zookeeper.session import ZooKeeperError

Params = dict[str, Any]
Handler = Callable[[Params], Awaitable[Message]]
T = TypeVar("T", bound=Request)

MAX_TTL = (1 << 40) - 1
"""ms; EphemeralType.TTL has 40 bits for it."""

MOST_PARENTS = 64
"""Parents that can be created together with a znode."""


class Znodes:
    """``calls`` has its methods. Each returns a value, or raises `Refused`.

    Without ``allow_changes``, reads never send the request that tests whether the servers enforce ACLs.
    """

    def __init__(self, asker: CommandClient, hidden: Hidden = NOTHING, *, allow_changes: bool = False) -> None:
        self._allow_changes = allow_changes
        self._skips_acls_by_epoch: dict[int, bool] = {}
        self._skip_acl_lock = asyncio.Lock()
        self._asker, self._hidden = asker, hidden
        self._ephemeral_lock = asyncio.Lock()
        hosts = asker.session.hosts
        self._absolute, self._relative = hosts.absolute, hosts.relative
        self.calls: dict[str, Handler] = {
            "znode.create": self.create,
            "znode.set": self.set,
            "znode.delete": self.delete,
            "znode.acl": self.set_acl,
            "znode.read": self.read,
            "znode.mark": self.mark,
        }

    # ── changes ─────────────────────────────────────────────────────────────

    async def create(self, params: Params) -> Done:
        wanted = read_params(params, Create)
        _check_new(wanted)
        if wanted.kind != "ephemeral":
            return await self._create(wanted)
        async with self._ephemeral_lock:  # Concurrent requests must not share the same remaining capacity.
            await self._check_ephemeral_capacity(wanted)
            return await self._create(wanted)

    async def _check_ephemeral_capacity(self, request: Create) -> None:
        """Keep the bridge's own session safe to close. It closes without a check when the bridge exits or crashes."""
        self._asker.need_live()
        (reply,) = await self._asker.read(GetEphemerals())
        if not isinstance(reply, Answer):
            raise Refused(
                "failed", f"The server did not list Zooscope's ephemeral znodes: {errors.name_of(reply.code)}."
            )
        new_path = self._absolute(request.path) + ("0" * 10 if request.sequential else "")
        if close_session_bytes([*reply.value, new_path]) > SMALL_REQUEST:
            raise Refused(
                "too-large",
                f"The paths of the ephemeral znodes in Zooscope's session would exceed {SMALL_REQUEST:,} bytes. They "
                "are all deleted in one transaction, which must stay small enough for every server.",
                "Delete some of them first, or create a persistent znode.",
            )

    async def _create(self, wanted: Create) -> Done:
        missing = await self._missing(wanted) if wanted.parents else []
        make = self._make(wanted.path, wanted)
        if missing:
            return await self._create_all(wanted, missing, make)
        answer = await self._change(make, wanted)
        path, packed = answer.value
        return Done(self._relative(path) or path, told(unpack(packed)), hexadecimal(answer.zxid))

    def _make(self, path: Path, wanted: Create) -> Make:
        own = path == wanted.path
        acl = wanted.acl or OPEN
        if not own:
            return Make(self._absolute(path), b"", acl)
        return Make(self._absolute(path), wanted.data, acl, wanted.kind, wanted.sequential, wanted.ttl)

    async def _missing(self, wanted: Create) -> list[Path]:
        """Parents that are to be made, the topmost first."""
        self._asker.need_live()
        above = list(islice(_above(wanted.path), MOST_PARENTS + 1))
        stats = await self._fresh("/", *(ReadStat(self._absolute(path)) for path in above))
        exists = (isinstance(stat, Answer) or stat.code == NO_AUTH for stat in stats)
        there = next((place for place, one in enumerate(exists) if one), None)
        if there is None:
            text = f"More than {MOST_PARENTS} parents of {short(wanted.path)} do not exist."
            raise Refused(
                "bad-request", text, f"Create some of them first. Zooscope creates at most {MOST_PARENTS} at once."
            )
        missing = above[:there][::-1]
        if missing and wanted.highest and not f"{missing[0]}/".startswith(f"{wanted.highest}/"):
            text = f"{short(missing[0])} does not exist, and you do not have permission to create it."
            raise Refused("not-permitted", text, "Ask an administrator to create it.")
        return missing

    async def _create_all(self, wanted: Create, missing: list[Path], make: Make) -> Done:
        """In one transaction: all of it is made, or nothing."""
        paths = [*missing, wanted.path]
        answer = await self._change(Multi([*(self._make(path, wanted) for path in missing), make]), wanted)
        at = blamed(answer.value)
        if at is not None:
            raise explain(answer.value[at], wanted, paths[at], await self._afterwards(wanted))
        # The first in a parent that was just made has the number 0.
        path = wanted.path + f"{0:010d}" if wanted.sequential else wanted.path
        return Done(path, await self._stat(path), hexadecimal(answer.zxid), missing)

    async def _stat(self, path: Path) -> Stat | None:
        try:
            (stat,) = await self._asker.read(ReadStat(self._absolute(path)), deadline=AFTER)
        except Refused:
            return None
        return told(unpack(stat.value)) if isinstance(stat, Answer) else None

    async def set(self, params: Params) -> Done:
        wanted = read_params(params, SetData)
        check(wanted.path)
        answer = await self._change(WriteData(self._absolute(wanted.path), wanted.data, wanted.version), wanted)
        return Done(wanted.path, told(unpack(answer.value)), hexadecimal(answer.zxid))

    async def delete(self, params: Params) -> Done:
        wanted = read_params(params, Delete)
        check(wanted.path)
        if wanted.path == "/":
            raise Refused("bad-path", "The root znode cannot be deleted.", "Choose one of its descendants.")
        answer = await self._change(Remove(self._absolute(wanted.path), wanted.version), wanted)
        return Done(wanted.path, zxid=hexadecimal(answer.zxid))

    async def set_acl(self, params: Params) -> Done:
        wanted = read_params(params, SetAcl)
        check(wanted.path)
        check_acl(wanted.acl)
        if not wanted.acl:
            raise Refused("bad-acl", "An empty ACL would lock out all clients.", "Add at least one entry.")
        answer = await self._change(WriteAcl(self._absolute(wanted.path), wanted.acl, wanted.aversion), wanted)
        return Done(wanted.path, told(unpack(answer.value)), hexadecimal(answer.zxid))

    async def _change(self, request: Sent, wanted: Change) -> Answer:
        try:
            return await self._asker.change(request)
        except ZooKeeperError as refusal:
            raise explain(refusal.code, wanted, wanted.path, await self._afterwards(wanted)) from None

    async def _afterwards(self, wanted: Change) -> FoundAfterwards:
        """What there is now, as far as it can be read soon: for words, so nothing of it may fail."""
        paths = (wanted.path.rstrip("/") or "/", parent_of(wanted.path))
        stats = [ReadStat(self._absolute(path)) for path in paths]
        try:
            own, parent, who = await self._asker.read(*stats, WhoAmI(), deadline=AFTER)
        except Refused:
            return FoundAfterwards()
        return FoundAfterwards(
            unpack(own.value) if isinstance(own, Answer) else None,
            unpack(parent.value) if isinstance(parent, Answer) else None,
            who.value if isinstance(who, Answer) else None,
        )

    # ── reads ───────────────────────────────────────────────────────────────

    async def read(self, params: Params) -> Whole:
        path = read_params(params, Read).path
        check(path)
        name = self._absolute(path)
        data, acl, stat, who = await self._fresh(name, ReadData(name), ReadAcl(name), ReadStat(name), WhoAmI())
        zxid = hexadecimal(self._asker.session.zxid)
        znode = _znode(data, stat)
        if znode is None:
            return Whole(path, False, zxid=zxid)
        redacted = self._hidden.redacts(path)
        entries = acl.value[0] if isinstance(acl, Answer) else None
        identities = who.value if isinstance(who, Answer) else None
        fixed = entries is not None and not may_administer(entries, identities)
        unwritable = entries is not None and not may("w", entries, identities)
        if unwritable and await self._skips_acls(WriteData(name, b"", _wrong_version(znode.version))):
            fixed = unwritable = False
        elif fixed and await self._skips_acls(WriteAcl(name, entries or (), _wrong_version(znode.aversion))):
            fixed = False
        return Whole(
            path,
            True,
            znode.kind,
            sequence_of(name_of(path)) is not None,
            znode.locked and not redacted,
            znode.data,
            None if znode == Znode(locked=True) else told(znode),
            entries,
            zxid,
            redacted,
            denied("admin", path, identities).problem if fixed else None,
            denied("write", path, identities).problem if unwritable else None,
            identities,
        )

    async def _skips_acls(self, probe: Sent) -> bool:
        """Return whether the servers ignore ACLs (``skipACL=yes``), which no read reveals. Tested once per connection.

        Args:
            probe: A write that the znode's ACL denies and that has a wrong version, so it fails either way. The leader
                checks the ACL before the version (PrepRequestProcessor).
        """
        epoch = self._asker.session.epoch
        if self._allow_changes and epoch not in self._skips_acls_by_epoch:
            try:
                # Any viewer can trigger the probe, so concurrent reads share one.
                async with asyncio.timeout(PREPARE), self._skip_acl_lock:
                    if epoch not in self._skips_acls_by_epoch:
                        await self._asker.change(probe)
            except ZooKeeperError as error:
                if error.code in (NO_AUTH, errors.BAD_VERSION):
                    self._skips_acls_by_epoch = {epoch: error.code == errors.BAD_VERSION}
            except (Refused, TimeoutError):
                pass  # The read is still answered, from the ACL alone.
        return self._skips_acls_by_epoch.get(epoch, False)

    async def mark(self, params: Params) -> Mark:
        look = read_params(params, Look)
        check(look.path, sequential=look.sequential)
        self._asker.need_live()
        paths = ([] if look.sequential else [look.path]) + list(islice(_above(look.path), MOST_PARENTS + 1))
        found = [
            unpack(reply.value) if isinstance(reply, Answer) else None
            for reply in await self._fresh("/", *(ReadStat(self._absolute(path)) for path in paths))
        ]
        own = None if look.sequential else found[0]
        above = [(path, znode) for path, znode in zip(paths, found, strict=True) if znode and path != look.path]
        path, parent = above[0] if above else ("", None)
        session = self._asker.session
        return Mark(
            hexadecimal(session.zxid),
            hexadecimal(session.id),
            session.timeout,
            self._asker.clock(),
            told(own) if own else None,
            path,
            told(parent) if parent else None,
        )

    async def _fresh(self, name: str, *requests: Sent) -> list[Answer | ZooKeeperError]:
        """Replies of a server that has caught up with the ensemble's leader, where there is one."""
        if self._asker.session.read_only:
            return await self._asker.read(*requests)
        return (await self._asker.read(Sync(name), *requests))[1:]


def _wrong_version(version: int) -> int:
    """Return a version that is at least 2**30 writes away, and never -1, which matches any."""
    return -2 if version >= 0 else 1 << 30


def may_administer(acl: Sequence[Ace], identities: Identities) -> bool:
    """False if the session that read ``acl`` certainly cannot change it. Servers show digests only to sessions that
    can."""
    digests = [ace.id for ace in acl if ace.scheme == "digest"]
    if digests:
        return not any(digest.endswith(HIDDEN) for digest in digests)
    return may("a", acl, identities)


def may(letter: str, acl: Sequence[Ace], identities: Identities) -> bool:
    """False if an ACL certainly does not give this permission to a session with these ``identities``."""
    return may_be_super(identities) or any(letter in ace.perms and _applies(ace, identities or ()) for ace in acl)


def _applies(ace: Ace, identities: Sequence[tuple[str, str]]) -> bool:
    """Whether an entry may be for one of these. Of a digest, servers tell only the user."""
    if ace.scheme == "ip":
        return _covers(ace.id, identities)
    names = [name.partition(":")[0] for scheme, name in identities if scheme == ace.scheme]
    if ace.scheme == "digest":
        return ace.id.partition(":")[0] in names
    return bool(names) or ace.scheme not in ("x509", "sasl")


def _covers(network: str, identities: Identities) -> bool:
    """Whether a client with these ``identities`` comes from there; True where that cannot be told."""
    try:
        known = [ip_address(name) for scheme, name in identities or () if scheme == "ip"]
        return not known or any(address in ip_network(network, strict=False) for address in known)
    except ValueError:
        return True


def _znode(data: Answer | ZooKeeperError, stat: Answer | ZooKeeperError) -> Znode | None:
    """None where there is none; locked where only the Stat may be read. Raise `Refused` for any other error."""
    if isinstance(data, Answer):
        return unpack(data.value)
    if data.code == NO_AUTH and isinstance(stat, Answer):
        return unpack(stat.value, locked=True)
    if isinstance(stat, ZooKeeperError) and stat.code == data.code == NO_AUTH:  # since ZooKeeper 3.8.4
        return Znode(locked=True)
    if data.code in (NO_AUTH, NO_NODE):
        return None
    raise Refused("failed", f"The verification read failed: {errors.name_of(data.code)}.")


def _above(path: Path) -> Iterator[Path]:
    """The znodes above it, the nearest first."""
    while path != "/":
        path = parent_of(path)
        yield path


def read_params(params: Params, kind: type[T]) -> T:
    """The parameters of a call. Raise `Refused` if one is wrong or unknown."""
    try:
        return msgspec.convert(params, kind)
    except (msgspec.ValidationError, ValueError) as error:
        raise Refused("bad-request", f"The parameters are not valid: {error}.") from None


def check(path: Path, *, sequential: bool = False, new: bool = False) -> None:
    """Raise `Refused` if this is not a valid path, or not valid for a new znode. The path of a ``sequential`` one may
    end with '/', because the number is added."""
    try:
        (check_new if new else check_path)(path + "0" * 10 if sequential else path)
    except BadTopic as bad:
        raise Refused("bad-path", bad.problem.message, bad.problem.hint or "Paths look like /a/b.") from None


def check_acl(acl: list[Ace]) -> None:
    for ace in acl:
        if not ace.scheme or set(ace.perms) - PERMS.keys():
            raise Refused(
                "bad-acl",
                f"Invalid ACL entry: scheme {ace.scheme[:40]!r}, permissions {ace.perms[:20]!r}.",
                "Permissions are letters from 'cdrwa'.",
            )


def _check_new(wanted: Create) -> None:
    check(wanted.path, sequential=wanted.sequential, new=True)
    check_acl(wanted.acl)
    if (wanted.kind, wanted.sequential) not in KINDS:
        raise Refused(
            "unsupported",
            "ZooKeeper cannot create sequential containers.",
            "Choose either a container or a sequential znode.",
        )
    if wanted.kind == "ttl" and not 0 < wanted.ttl <= MAX_TTL:
        raise Refused("bad-request", f"A TTL must be from 1 to {MAX_TTL} ms.", "Specify 'ttl' in milliseconds.")
    if wanted.kind != "ttl" and wanted.ttl:
        raise Refused(
            "bad-request", "Only a znode of kind 'ttl' can have a 'ttl'.", "Choose kind 'ttl', or omit 'ttl'."
        )
