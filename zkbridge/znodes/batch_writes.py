"""Carries out one step of a job on a subtree: many changes, in one transaction or each by itself."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress

import msgspec

from zkbridge.model.observations import hexadecimal
from zkbridge.protocol.base import Refused
from zkbridge.protocol.editing import OPEN, Ace, Applied, Apply, Create, Delete, Failed, Op, SetAcl, SetData
from zkbridge.znodes.commands import Handler, Params, check, check_acl, read_params
from zkbridge.zookeeper.command_client import AFTER, Answer, CommandClient
from zkbridge.zookeeper.error_messages import Change, FoundAfterwards, explain
from zkbridge.zookeeper.requests import NO_AUTH, Check, Make, Multi, Remove, Sent, WhoAmI, WriteAcl, WriteData, blamed
from zkbridge.zookeeper.session import ZooKeeperError

MOST_OPS, MOST_BYTES = 1_000, 900_000

Errors = dict[int, int]
"""ZooKeeper's errors, by the number of the operation."""


class SubtreeStepCommand:
    """``calls``: the method that it carries out."""

    def __init__(self, asker: CommandClient) -> None:
        self._asker = asker
        self.calls: dict[str, Handler] = {"subtree.apply": self.apply, "subtree.check": self.check}

    async def check(self, params: Params) -> Applied:
        """Raise `Refused` if the servers would refuse this. Nothing is changed."""
        asked = read_params(params, Apply)
        await self._asker.need_room(Multi(requests_of(asked, self._asker.session.hosts.absolute)))
        return Applied(0)

    async def apply(self, params: Params) -> Applied:
        """Carry out the step, once."""
        asked = read_params(params, Apply)
        if any(op.keep for op in asked.ops):
            own = await self._own()
            asked = Apply([kept(op, own) if op.keep else op for op in asked.ops], asked.atomic)
        requests = requests_of(asked, self._asker.session.hosts.absolute)
        return await (self._together if asked.atomic else self._singly)(asked.ops, requests)

    async def _together(self, ops: Sequence[Op], requests: Sequence[Sent]) -> Applied:
        try:
            answer = await self._asker.change(Multi(requests))
        except ZooKeeperError as refusal:
            return Applied(0, failed=await self._explained(ops, {0: refusal.code}))
        except Refused as refused:
            if refused.problem.code == "unknown":
                return Applied(0, lost=len(ops))
            if refused.problem.code == "too-large":
                return Applied(0, failed=[Failed(0, refused.problem)])
            raise
        at = blamed(answer.value)
        if at is None:
            return Applied(len(ops), zxid=hexadecimal(answer.zxid))
        return Applied(0, failed=await self._explained(ops, {at: answer.value[at]}))

    async def _singly(self, ops: Sequence[Op], requests: Sequence[Sent]) -> Applied:
        """All are sent at once; the ensemble takes a session's requests in their order."""
        # A request that has to wait for its size check would be overtaken by later ones, so fill the caches first.
        for request in requests:
            with suppress(Refused):
                await self._asker.need_room(request)
        ends = await asyncio.gather(*map(self._asker.change, requests), return_exceptions=True)
        done = lost = zxid = 0
        refused: list[Failed] = []
        refusals: Errors = {}
        for at, end in enumerate(ends):
            if isinstance(end, Answer):
                done, zxid = done + 1, max(zxid, end.zxid)
            elif isinstance(end, ZooKeeperError):
                refusals[at] = end.code
            elif not isinstance(end, Refused):
                raise end
            elif end.problem.code == "unknown":
                lost += 1
            else:
                refused.append(Failed(at, end.problem))
        failed = [*refused, *await self._explained(ops, refusals)]
        return Applied(done, lost, failed, hexadecimal(zxid) if done else "")

    async def _own(self) -> list[Ace]:
        """What an ACL needs for the bridge's session to go on: of the identity that it proved, else of its address."""
        (who,) = await self._asker.read(WhoAmI())
        known = who.value if isinstance(who, Answer) else []
        if any(scheme != "ip" for scheme, _ in known):
            return [Ace("auth", "", "ca")]
        return [Ace(scheme, name, "ca") for scheme, name in known]

    async def _explained(self, ops: Sequence[Op], refusals: Errors) -> list[Failed]:
        now = FoundAfterwards()
        if NO_AUTH in refusals.values():
            try:
                (who,) = await self._asker.read(WhoAmI(), deadline=AFTER)
                now = FoundAfterwards(identities=who.value if isinstance(who, Answer) else None)
            except Refused:
                pass  # it was only for words
        return [
            Failed(at, explain(error, _change(ops[at]), ops[at].path, now).problem) for at, error in refusals.items()
        ]


def kept(op: Op, own: Sequence[Ace]) -> Op:
    return msgspec.structs.replace(op, acl=[*(op.acl or OPEN), *own])


def requests_of(asked: Apply, absolute: Callable[[str], str]) -> list[Sent]:
    """The requests for these operations. Raise `Refused` if one is not possible."""
    if not 0 < len(asked.ops) <= MOST_OPS:
        raise Refused("bad-request", f"A batch must have 1 to {MOST_OPS:,} operations, not {len(asked.ops):,}.")
    barred = "acl" if asked.atomic else "check"
    requests: list[Sent] = []
    weight = 0
    for op in asked.ops:
        check(op.path, new=op.do == "create")
        check_acl(op.acl)
        if op.do == barred or op.do == "create" and op.kind == "ephemeral" or op.do == "acl" and not op.acl:
            raise Refused("bad-request", f"Invalid operation for this batch: {op.do} {op.path[:80]}.")
        weight += len(op.path) + len(op.data or b"") + 100
        requests.append(_request(op, absolute(op.path)))
    if weight > MOST_BYTES and len(asked.ops) > 1:
        raise Refused("too-large", f"The batch has {weight:,} bytes. The limit is {MOST_BYTES:,}.")
    return requests


def _request(op: Op, path: str) -> Sent:
    if op.do == "create":
        return Make(path, op.data, op.acl or OPEN, op.kind, False, op.ttl)
    if op.do == "set":
        return WriteData(path, op.data, op.version)
    if op.do == "delete":
        return Remove(path, op.version)
    if op.do == "acl":
        return WriteAcl(path, op.acl, op.version)
    return Check(path, op.version)


def _change(op: Op) -> Change:
    """The same change as a request of its own, instead of a part of a transaction."""
    if op.do == "create":
        return Create(op.path, kind=op.kind)
    if op.do == "delete":
        return Delete(op.path, op.version)
    if op.do == "acl":
        return SetAcl(op.path, op.acl, op.version)
    return SetData(op.path, op.data or b"", op.version)
