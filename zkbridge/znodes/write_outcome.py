"""Finds out what happened to a change whose result was lost, from the current state of the ensemble. Pure.

Everything that the change did has a higher zxid than its `Mark`. A znode is the same one as long as its czxid is the
same, and then each write raises its version by one. If the state would look the same with and without the change, the
answer is that it cannot be known.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from zkbridge.model.observations import hexadecimal, signed
from zkbridge.model.znode import Znode, ahead, next_number, parent_of, unpack
from zkbridge.protocol.base import Path, Refused
from zkbridge.protocol.editing import Ace, Create, Delete, Judge, Mark, SetAcl, SetData, Verdict
from zkbridge.protocol.znodes import Stat
from zkbridge.znodes.commands import Handler, Params, check, read_params
from zkbridge.zookeeper.command_client import Answer, CommandClient
from zkbridge.zookeeper.error_messages import Change, short
from zkbridge.zookeeper.errors import name_of
from zkbridge.zookeeper.requests import NO_AUTH, NO_NODE, ReadAcl, ReadData, ReadStat, Sent, Sync
from zkbridge.zookeeper.session import ZooKeeperError

MOST_NUMBERS = 200
"""Sequential znodes created since the mark that are checked."""


class Evidence(msgspec.Struct, frozen=True):
    """The current state. ``znode`` has all of its data. ``parent`` is the parent of the path, and ``above`` is the
    znode that the mark has as ``above``."""

    znode: Znode | None = None
    acl: list[Ace] | None = None
    parent: Znode | None = None
    above: Znode | None = None
    numbered: Mapping[Path, Znode | None] = {}
    """For a sequential creation: the znode at each `candidates` path."""


def judge(change: Change, mark: Mark, now: Evidence) -> Verdict:
    """``mark`` is the state just before the change, and ``now`` the current one. While the change may still happen,
    only the verdict 'applied' is certain."""
    if isinstance(change, Create):
        return _sequential(change, mark, now) if change.sequential else _create(change, mark, now)
    if isinstance(change, Delete):
        return _delete(change, mark, now)
    where, znode = short(change.path), now.znode
    if znode is None or mark.stat is None or not _same(znode, mark.stat):
        if znode is None and mark.stat is None and made_since(change.path, mark, now) == 0:
            return _not(f"{where} did not exist before, and does not exist now.")
        return _open(f"{where} was deleted or created after the request, so the outcome cannot be determined.")
    return _set(change, mark, znode) if isinstance(change, SetData) else _acl(change, mark.stat, znode, now.acl)


def candidates(change: Create, mark: Mark, parent: Znode | None) -> list[Path] | None:
    """The paths that a sequential creation may have got; None if there are too many or if they cannot be known."""
    if parent is None:
        return None
    first, last = _first(change.path, mark, parent), next_number(parent.cversion, parent.num_children)
    if not 0 <= first <= last <= first + MOST_NUMBERS:
        return None
    return [f"{change.path}{number:010d}" for number in range(first, last)]


def made_since(path: Path, mark: Mark, now: Evidence) -> int | None:
    """How many znodes were created beside ``path`` since the mark; None if that cannot be known."""
    if now.parent is not None:
        return next_number(now.parent.cversion, now.parent.num_children) - _first(path, mark, now.parent)
    if mark.above == parent_of(path) or now.above is None or mark.parent is None or not _same(now.above, mark.parent):
        return None
    # Its parent was not there and is not: it never was, where nothing was made higher up either.
    before = next_number(mark.parent.cversion, mark.parent.children)
    return 0 if next_number(now.above.cversion, now.above.num_children) == before else None


def _set(change: SetData, mark: Mark, znode: Znode) -> Verdict:
    assert mark.stat is not None
    where, before = short(change.path), mark.stat.version
    expected = before if change.version == -1 else change.version
    if znode.mzxid <= int(mark.zxid, 16):
        return _not(f"{where} has not been written since the request. It is at version {znode.version}.")
    writes = ahead(znode.version, expected)
    if ahead(before, expected) > 0 or writes <= 0:
        return _not(
            f"{where} is at version {znode.version}, and no write was applied to version {expected} after the request."
        )
    if writes > 1:
        return _open(
            f"{where} was written {writes} times after version {expected}. The first of these writes may "
            "have been this one."
        )
    if znode.locked:
        return _open(f"{where} was written once after version {expected}, but Zooscope cannot read it.")
    if znode.data == change.data:
        return _yes(f"{where} is at version {znode.version} and contains the new data.")
    return _not(f"{where} is at version {znode.version}, but contains different data.")


def _acl(change: SetAcl, before: Stat, znode: Znode, acl: list[Ace] | None) -> Verdict:
    where = short(change.path)
    expected = before.aversion if change.aversion == -1 else change.aversion
    changes = ahead(znode.aversion, expected)
    if ahead(before.aversion, expected) > 0 or changes <= 0:
        return _not(
            f"The ACL of {where} is at version {znode.aversion}, and no change was applied to version "
            f"{expected} after the request."
        )
    if changes > 1:
        return _open(
            f"The ACL of {where} was changed {changes} times after version {expected}. The first of these "
            "changes may have been this one."
        )
    if acl is None or any(ace.scheme == "auth" for ace in change.acl):
        return _open(
            f"The ACL of {where} was changed once after version {expected}, but Zooscope cannot compare "
            "it with the ACL that was sent."
        )
    if _entries(acl) == _entries(change.acl):
        return _yes(f"The ACL of {where} is at version {znode.aversion} and matches the request.")
    return _not(f"The ACL of {where} is at version {znode.aversion}, but does not match the request.")


def _delete(change: Delete, mark: Mark, now: Evidence) -> Verdict:
    where, before, znode = short(change.path), mark.stat, now.znode
    made = made_since(change.path, mark, now)
    if before is None:
        if znode is None and made == 0:
            return _not(f"{where} did not exist before, and does not exist now.")
        return _open(f"{where} did not exist before the request. It may have been created and deleted since.")
    if znode is not None and _same(znode, before):
        return _not(f"{where} still exists.")
    if change.version not in (-1, before.version):
        if ahead(before.version, change.version) > 0 and made == 0:
            return _not(
                f"{where} was already at version {before.version} before the request, so another client deleted it."
            )
        return _open(
            f"{where} was deleted, but it was at version {before.version} before the request, so other clients "
            "also changed it."
        )
    if int(before.owner, 16):
        return _open(f"{where} was deleted, but it was ephemeral and may have been removed with its session.")
    again = " (and has since been re-created)" if znode is not None else ""
    return _yes(f"{where} was deleted{again}, either by this request or concurrently by another client.")


def _create(change: Create, mark: Mark, now: Evidence) -> Verdict:
    where, znode = short(change.path), now.znode
    if znode is None:
        if made_since(change.path, mark, now) == 0:
            return _not(f"{where} does not exist, and nothing was created under its parent after the request.")
        return _open(
            f"{where} does not exist, but siblings were created after the request, so it may have existed briefly."
        )
    if znode.czxid <= int(mark.zxid, 16):
        return _not(f"{where} existed before the request.")
    other = "it has a different owner" if znode.owner != _owner(change, mark) else ""
    if not other and znode.version:
        return _open(f"{where} was created and then modified after the request, so its initial data is unknown.")
    if not other and not _may_hold(znode, change.data):
        other = "it contains different data"
    if other and made_since(change.path, mark, now) == 1:
        return _not(f"Another client created {where} after the request: {other}.")
    if other:
        return _open(
            f"Another client created {where} after the request: {other}. This request may have created it first."
        )
    if znode.locked:
        return _open(f"{where} was created after the request, but Zooscope cannot read it.")
    return _yes(f"{where} exists and contains the data that was sent.")


def _sequential(change: Create, mark: Mark, now: Evidence) -> Verdict:
    where = f"{short(change.path)}…"
    paths = candidates(change, mark, now.parent)
    if paths is None:
        if now.parent is None and made_since(change.path, mark, now) == 0:
            return _not(f"The parent {short(parent_of(change.path))} does not exist.")
        return _open(f"Too many siblings of {where} changed after the request to identify it.")
    zxid, owner = int(mark.zxid, 16), _owner(change, mark)
    sure: list[Path] = []
    maybe: list[Path] = []
    others = 0
    for path in paths:
        znode = now.numbered.get(path)
        if znode is None:
            continue
        if znode.czxid <= zxid or znode.owner != owner or (not znode.version and not _may_hold(znode, change.data)):
            others += 1
        else:
            (maybe if znode.version or znode.locked else sure).append(path)
    if len(sure) == 1 and not maybe:
        return _yes(f"The request created {short(sure[0])}.")
    if sure or maybe:
        return _open(f"The request may have created {short((sure + maybe)[0])}. {len(sure + maybe)} znodes match it.")
    if others == len(paths):
        return _not(
            f"{len(paths)} znodes with the prefix {where} were created after the request, and none matches it."
            if paths
            else f"No znode with the prefix {where} was created after the request."
        )
    return _open(
        f"Some siblings of {where} that were created after the request have been deleted or have a different prefix."
    )


def _may_hold(znode: Znode, data: bytes) -> bool:
    return znode.data_length == len(data) and (znode.locked or znode.data == data)


def _same(znode: Znode, stat: Stat) -> bool:
    return znode.czxid == int(stat.czxid, 16)


def _first(path: Path, mark: Mark, parent: Znode) -> int:
    """The number of the first znode that can have been made in ``parent`` since the mark."""
    if mark.parent is None or mark.above != parent_of(path) or not _same(parent, mark.parent):
        return 0
    return next_number(mark.parent.cversion, mark.parent.children)


def _entries(acl: list[Ace]) -> set[tuple[str, str, frozenset[str]]]:
    return {(ace.scheme, ace.id, frozenset(ace.perms)) for ace in acl}


def _owner(change: Create, mark: Mark) -> int:
    """As servers tell it: 0 for containers and TTL znodes too."""
    if change.kind != "ephemeral":
        return 0
    return signed(mark.session)


def _yes(words: str) -> Verdict:
    return Verdict("applied", words)


def _not(words: str) -> Verdict:
    return Verdict("not-applied", words)


def _open(words: str) -> Verdict:
    return Verdict("undetermined", words)


KINDS: dict[str, type[Change]] = {
    "znode.create": Create,
    "znode.set": SetData,
    "znode.delete": Delete,
    "znode.acl": SetAcl,
}

IN_FLIGHT = 10_000.0
"""ms after its mark at which a call has left the bridge at the latest, because the web process did not wait longer."""

MOST_LIKELY = 5
"""Sequential znodes whose data are read because they have the right size. If there are more, none is read."""


class OutcomeCommand:
    """The call ``znode.verdict``: judges a lost change from the current state of the ensemble. While the change may
    still take effect, the only possible verdict is 'applied'. ``calls`` has its method."""

    def __init__(self, asker: CommandClient) -> None:
        self._asker = asker
        self._absolute = asker.session.hosts.absolute
        self.calls: dict[str, Handler] = {"znode.verdict": self.verdict}

    async def verdict(self, params: Params) -> Verdict:
        asked = read_params(params, Judge)
        change: Change = read_params(asked.params, KINDS[asked.method])
        check(change.path, sequential=isinstance(change, Create) and change.sequential)
        self._asker.need_live()
        found = judge(change, asked.mark, await self._evidence(change, asked.mark))
        if found.verdict != "applied":
            self._must_be_over(asked.mark)
        return found

    def _must_be_over(self, mark: Mark) -> None:
        """Raise `Refused` while the change may yet take effect.

        Over the same session it cannot: what is asked now comes after it. Another session's request may still lie in a
        server until that session has ended, at the latest two timeouts after it was sent.
        """
        session = self._asker.session
        if mark.session == hexadecimal(session.id):
            return
        left = mark.at + IN_FLIGHT + 2 * mark.timeout - self._asker.clock()
        if left > 0:
            raise Refused(
                "invalid-state",
                "The session that sent this change may still be alive, so the change may still be applied.",
                f"Try again in {left / 1000:.0f} s.",
            )

    async def _evidence(self, change: Change, mark: Mark) -> Evidence:
        parent = self._absolute(parent_of(change.path))
        above = self._absolute(mark.above or "/")
        requests: list[Sent] = [ReadStat(parent), ReadStat(above)]
        if isinstance(change, Create) and change.sequential:
            stats = [_stat(reply) for reply in await self._read(*requests)]
            return Evidence(parent=stats[0], above=stats[1], numbered=await self._numbered(change, mark, stats[0]))
        own = self._absolute(change.path)
        requests.append(ReadStat(own))
        if isinstance(change, Create | SetData):
            requests.append(ReadData(own))
        elif isinstance(change, SetAcl):
            requests.append(ReadAcl(own))
        replies = await self._read(*requests)
        stat_of_parent, stat_of_above, znode = (_stat(reply) for reply in replies[:3])
        acl: list[Ace] | None = None
        if isinstance(change, Create | SetData):
            znode = _whole(replies[3], znode)
        elif isinstance(change, SetAcl) and isinstance(replies[3], Answer):
            acl, packed = replies[3].value
            znode = unpack(packed)
        return Evidence(znode, acl, stat_of_parent, stat_of_above)

    async def _numbered(self, change: Create, mark: Mark, parent: Znode | None) -> dict[Path, Znode | None]:
        """What stands where a sequential creation can have put it; with data where it may be the one."""
        paths = candidates(change, mark, parent) or []
        stats = await self._read(*(ReadStat(self._absolute(path)) for path in paths))
        found = dict(zip(paths, map(_stat, stats), strict=True))
        likely = [path for path, znode in found.items() if znode and znode.data_length == len(change.data)]
        if len(likely) <= MOST_LIKELY:
            data = await self._read(*(ReadData(self._absolute(path)) for path in likely))
            found |= {path: _whole(reply, found[path]) for path, reply in zip(likely, data, strict=True)}
        else:
            found |= {path: _locked(found[path]) for path in likely}
        return found

    async def _read(self, *requests: Sent) -> list[Any]:
        return (await self._asker.read(Sync(self._absolute("/")), *requests))[1:]


def _stat(reply: Answer | ZooKeeperError) -> Znode | None:
    """From the reply to a `ReadStat`; None where there is no such znode. Raise `Refused` if the server does not say."""
    return unpack(_answer(reply).value) if _exists(reply) else None


def _whole(reply: Answer | ZooKeeperError, stat: Znode | None) -> Znode | None:
    """From the reply to a `ReadData`: with data where they may be read."""
    if isinstance(reply, ZooKeeperError) and reply.code == NO_AUTH:
        return _locked(stat)
    return unpack(_answer(reply).value) if _exists(reply) else None


def _exists(reply: Answer | ZooKeeperError) -> bool:
    return not (isinstance(reply, ZooKeeperError) and reply.code == NO_NODE)


def _answer(reply: Answer | ZooKeeperError) -> Answer:
    """A server that refuses to tell says nothing of what there is."""
    if isinstance(reply, ZooKeeperError):
        raise Refused("invalid-state", f"The verification read failed: {name_of(reply.code)}.", "Try again.")
    return reply


def _locked(znode: Znode | None) -> Znode | None:
    """The same, of which the data are not known."""
    return msgspec.structs.replace(znode, locked=True) if znode is not None else None
