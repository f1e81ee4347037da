"""Changes the members of the ensemble: the preview, what is refused, the change, and the result of a change whose
answer was lost."""

from __future__ import annotations

import asyncio
import ipaddress
import logging
import re
from collections.abc import Callable, Collection, Iterator, Mapping

import msgspec

from zkbridge.model.dynamic_config import Configuration, read, spell, told, with_role
from zkbridge.model.observations import spell_address
from zkbridge.model.znode import unpack
from zkbridge.protocol.base import Problem, Refused
from zkbridge.protocol.editing import Verdict
from zkbridge.protocol.ensemble import (
    Ensemble,
    JudgeMembers,
    MemberStatus,
    Preview,
    Quorum,
    Reconfigure,
    Reconfigured,
    ServerSpec,
)
from zkbridge.znodes.commands import Handler, Params, read_params
from zkbridge.zookeeper import errors
from zkbridge.zookeeper.command_client import AFTER, UNSURE, Answer, CommandClient
from zkbridge.zookeeper.error_messages import Identities, identity, may_be_super
from zkbridge.zookeeper.four_letter_words import NoAnswer
from zkbridge.zookeeper.requests import CONFIG, NO_AUTH, UNIMPLEMENTED, ReadAcl, ReadConfig, Reconfig, Sync, WhoAmI
from zkbridge.zookeeper.session import ZooKeeperError
from zkbridge.zookeeper.srvr import ask
from zkbridge.zookeeper.tls import TlsContext

HIGHEST = 255
"""The highest id of a server, because it is the first byte of its sessions' ids."""

MOST = 50
"""Servers that can be added or removed at once."""

LAG = 1_000
"""A server counts as in sync if it is at most this many transactions behind the leader."""

_ID = re.compile(r"[1-9]\d{0,2}", re.ASCII)
_VOTES = ("leading", "following", "standalone")
_NAME = re.compile(r"(?=.{1,253}$)[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,62})(?:\.[A-Za-z0-9_][A-Za-z0-9_-]{0,62})*\.?")


class ImpossibleChange(Exception):
    """Raised for a change that is not possible, or that would lose the quorum."""

    def __init__(self, code: str, text: str, hint: str = "") -> None:
        super().__init__(text)
        self.problem = Problem(code, text, hint)


class JoiningServer(msgspec.Struct, frozen=True):
    """The answer of a new server to ``srvr``. If there was none, ``mode`` is '' and ``reason`` says why."""

    mode: str = ""
    zxid: int | None = None
    reason: str = ""


class MembershipChange(msgspec.Struct, frozen=True):
    """``joining`` and ``leaving`` are written as in the request to ZooKeeper."""

    before: Configuration
    after: dict[str, ServerSpec]
    joining: tuple[str, ...]
    leaving: tuple[str, ...]

    @property
    def voters(self) -> list[str]:
        return [ident for ident, spec in self.after.items() if spec.role == "participant"]


def change(now: Configuration, wanted: Reconfigure) -> MembershipChange:
    """Apply ``wanted``, which may be empty, to the configuration. Raise `ImpossibleChange` if no ensemble could do
    this."""
    if now.grouped:
        raise ImpossibleChange(
            "unsupported",
            "This ensemble uses a hierarchical quorum (groups or weights), for which ZooKeeper does not support "
            "incremental reconfiguration.",
            "Apply a complete configuration with reconfig -file, or edit the configuration files and restart the "
            "servers.",
        )
    if not now.specs:
        raise ImpossibleChange(
            "unsupported",
            "/zookeeper/config lists no servers. This server runs in standalone mode (standaloneEnabled), which does "
            "not support reconfiguration.",
            "Restart it with standaloneEnabled=false and a server.N=… line that includes the client port.",
        )
    if wanted.version and wanted.version != now.hex:
        raise ImpossibleChange(
            "wrong-version",
            f"The configuration has changed since the preview, from version {wanted.version} to {now.hex}. Nothing "
            "was changed.",
            "Check the current configuration, then try again.",
        )
    _check_wanted(now, wanted)
    after = {ident: spec for ident, spec in now.specs.items() if ident not in wanted.remove}
    joining = []
    for ident, role in wanted.roles.items():
        after[ident] = msgspec.structs.replace(after[ident], role=role)
        joining.append(f"server.{ident}={with_role(now.texts[ident], role)}")
    for spec in wanted.add:
        _check_spec(spec, after)
        after[spec.id] = spec
        joining.append(f"server.{spec.id}={spell(spec)}")
    in_order = dict(sorted(after.items(), key=lambda item: int(item[0])))
    changed = MembershipChange(now, in_order, tuple(joining), tuple(wanted.remove))
    if not changed.voters:
        what = "the last server" if not after else "the last participant"
        raise ImpossibleChange(
            "would-lose-quorum",
            f"This would remove {what}, leaving the ensemble unable to form a quorum.",
            "Keep at least one participant.",
        )
    return changed


def preview(
    change: MembershipChange, ensemble: Ensemble, heard: Mapping[str, JoiningServer], force: bool = False
) -> Preview:
    """What the change would do to the quorum now. ``heard``: the answers of new servers."""
    before, after = change.before.voters, change.voters
    answers = {ident: _answering(ident, spec, ensemble, heard) for ident, spec in change.after.items()}
    up = [ident for ident in before if _role(ident, ensemble) in _VOTES]
    counts = [ident for ident in after if answers[ident].counts]
    led = bool(ensemble.leader)
    found = Preview(
        change.before.hex,
        list(change.before.specs.values()),
        list(change.after.values()),
        _quorum(len(before), len(up), led),
        _quorum(len(after), len(counts), led),
        told(len(before), len(after)),
        answers,
        list(_notes(change, ensemble)),
    )
    if not (change.joining or change.leaving):
        return found
    try:
        _check_quorum(change, ensemble, answers, counts)
        if not force:
            _check_joining(change, heard, answers)
    except ImpossibleChange as impossible:
        return msgspec.structs.replace(found, refused=impossible.problem)
    return found


def _check_wanted(now: Configuration, wanted: Reconfigure) -> None:
    if max(len(wanted.add), len(wanted.remove), len(wanted.roles)) > MOST:
        raise ImpossibleChange(
            "too-many",
            f"At most {MOST} servers can be changed at once.",
            "Change fewer servers at a time.",
        )
    named = [*wanted.remove, *wanted.roles, *(spec.id for spec in wanted.add)]
    twice = next((ident for ident in named if named.count(ident) > 1), None)
    if twice is not None:
        raise ImpossibleChange("bad-request", f"Server {twice[:20]} is listed twice.", "List each server only once.")
    for ident in (*wanted.remove, *wanted.roles):
        if ident not in now.specs:
            known = ", ".join(now.specs)
            raise ImpossibleChange(
                "no-such-server", f"The configuration has no server {ident[:20]!r}.", f"Current members: {known}."
            )
    for ident, role in wanted.roles.items():
        if now.specs[ident].role == role:
            raise ImpossibleChange("invalid-state", f"Server {ident} is already {_a(role)}.", "There is nothing to do.")
        if not now.specs[ident].client:
            raise ImpossibleChange(
                "unsupported",
                f"The configuration has no client port for server {ident}, which ZooKeeper requires to change a "
                "member.",
                "Append ;PORT to its server.N=… line in the configuration file of every server.",
            )


def _check_spec(spec: ServerSpec, others: Mapping[str, ServerSpec]) -> None:
    if not _ID.fullmatch(spec.id) or int(spec.id) > HIGHEST:
        raise ImpossibleChange(
            "bad-request", f"{spec.id[:20]!r} is not a valid server ID.", f"Server IDs are numbers from 1 to {HIGHEST}."
        )
    if spec.id in others:
        raise ImpossibleChange("exists", f"Server {spec.id} already exists.", "Choose another ID.")
    for host in filter(None, (spec.host, spec.client_host)) if spec.host else ("",):
        if not _is_host(host):
            raise ImpossibleChange(
                "bad-request", f"{host[:80]!r} is not a valid host.", "A host is a name or an IP address."
            )
    ports = {"quorum port": spec.quorum, "election port": spec.election, "client port": spec.client}
    for what, port in ports.items():
        if not 0 < port < 65_536:
            raise ImpossibleChange("bad-request", f"The {what} cannot be {port}.", "Ports are numbers from 1 to 65535.")
    if len(set(ports.values())) < len(ports):
        raise ImpossibleChange(
            "bad-request", f"Server {spec.id} cannot use one port for two purposes.", "Give it three different ports."
        )
    own = set(_addresses(spec))
    for other in others.values():
        shared = sorted(own & set(_addresses(other)))
        if shared:
            raise ImpossibleChange(
                "exists",
                f"Server {other.id} already uses the address {spell_address(*shared[0])}.",
                "ZooKeeper would accept this, and then both servers would fail. Choose other ports.",
            )


def _check_quorum(
    change: MembershipChange, ensemble: Ensemble, answers: Mapping[str, MemberStatus], counts: Collection[str]
) -> None:
    size, needs = len(change.voters), len(change.voters) // 2 + 1
    if len(counts) >= needs:
        return
    missing = [f"server {ident} {answers[ident].message}" for ident in change.voters if ident not in counts]
    raise ImpossibleChange(
        "would-lose-quorum",
        f"The new configuration needs {needs} of {size} participants for a quorum, but {_of_them(len(counts))} "
        f"connected and in sync: {'; '.join(missing[:5])}.",
        "ZooKeeper would reject it too. Start the other servers first, or change fewer at a time.",
    )


def _check_joining(
    change: MembershipChange, heard: Mapping[str, JoiningServer], answers: Mapping[str, MemberStatus]
) -> None:
    for ident, found in heard.items():
        if found.mode in ("leader", "standalone"):
            raise ImpossibleChange(
                "invalid-state",
                f"Server {ident} is the leader of a separate ensemble, so it would not join this one.",
                "Start it with an empty data directory, and list this ensemble's members in its configuration file.",
            )
        if found.mode not in ("follower", "observer") or not answers[ident].in_sync:
            raise ImpossibleChange(
                "invalid-state",
                f"Server {ident} {answers[ident].message}, so nothing was changed.",
                "Start the server with a configuration that lists the current members and the server itself, and "
                "wait until it is in sync. If you force the change, the ensemble counts it as a server that is down.",
            )


def _answering(ident: str, spec: ServerSpec, ensemble: Ensemble, heard: Mapping[str, JoiningServer]) -> MemberStatus:
    found = heard.get(ident)
    if found is not None:
        return _joiner(spec, ensemble, found)
    server = ensemble.servers.get(ident)
    if server is None:
        return MemberStatus("has not responded yet")
    if server.role == "observing" and spec.role == "participant":
        return MemberStatus("is an observer and does not count until it becomes a participant")
    if server.role in ("following", "observing"):
        late = server.behind is not None and server.behind > LAG
        words = {"following": "is a follower", "observing": "is an observer"}[server.role]
        behind = f"{server.behind:,} transactions behind" if late else "in sync"
        return MemberStatus(f"{words}, {behind}", server.role == "following" and not late, in_sync=not late)
    if server.role in ("leading", "standalone"):
        return MemberStatus("is the leader", True)
    if server.role == "unknown":
        return MemberStatus(f"is in an unknown state{f': {server.reason}' if server.reason else ''}")
    return MemberStatus(f"is {server.role}{f': {server.reason}' if server.reason else ''}")


def _joiner(spec: ServerSpec, ensemble: Ensemble, found: JoiningServer) -> MemberStatus:
    if found.mode in ("leader", "standalone"):
        return MemberStatus("is the leader of a separate ensemble")
    if found.mode == "looking":
        return MemberStatus("responds but has no leader")
    if found.mode not in ("follower", "observer"):
        return MemberStatus(f"does not respond: {found.reason or 'reason unknown'}")
    words = "is a follower" if found.mode == "follower" else "is an observer"
    leader = ensemble.servers.get(ensemble.leader)
    zxid = int(leader.zxid, 16) if leader is not None and leader.zxid else None
    if zxid is not None and found.zxid is not None:
        if zxid >> 32 > found.zxid >> 32 and zxid & 0xFFFFFFFF:
            return MemberStatus(f"{words}, but has no transaction of the current epoch")
        if zxid >> 32 == found.zxid >> 32 and zxid - found.zxid > LAG:
            return MemberStatus(f"{words}, {zxid - found.zxid:,} transactions behind")
    return MemberStatus(f"{words}, in sync", found.mode == "follower" and spec.role == "participant", in_sync=True)


def _notes(change: MembershipChange, ensemble: Ensemble) -> Iterator[str]:
    leader = ensemble.leader
    if leader in change.leaving:
        yield (
            f"Server {leader} is the leader. Removing it triggers a leader election, and clients are briefly "
            "disconnected."
        )
    elif leader in change.after and leader in change.before.voters and leader not in change.voters:
        yield f"Server {leader} is the leader. Making it an observer triggers a leader election."
    if change.leaving:
        one = len(change.leaving) == 1
        yield (
            f"Removing {'a server does not stop its process' if one else 'servers does not stop their processes'}. "
            "Clients stay connected to a removed server until you stop it."
        )
    voters = len(change.voters)
    if voters % 2 == 0 and voters > len(change.before.voters):
        yield f"An even number of voters adds no fault tolerance: {voters} tolerate no more failures than {voters - 1}."
    if voters == 1:
        yield "A single voter is a single point of failure."


def _quorum(size: int, up: int, led: bool) -> Quorum:
    needs = size // 2 + 1
    held = led and up >= needs
    spare = max(0, up - needs) if held else 0
    words = f"needs {needs} of {size}, " + (f"can lose {spare or 'none'}" if held else f"has {up or 'none'}")
    return Quorum(size, needs, up, spare, held, words)


def _role(ident: str, ensemble: Ensemble) -> str:
    server = ensemble.servers.get(ident)
    return server.role if server is not None else ""


def _addresses(spec: ServerSpec) -> Iterator[tuple[str, int]]:
    """Where it listens, as far as names tell."""
    yield spec.host.lower(), spec.quorum
    yield spec.host.lower(), spec.election
    if spec.client:
        everywhere = spec.client_host in ("", "0.0.0.0", "::")
        yield (spec.host if everywhere else spec.client_host).lower(), spec.client


def _is_host(host: str) -> bool:
    if _NAME.fullmatch(host):
        return True
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return "%" not in host


def _of_them(count: int) -> str:
    return "none of them is" if not count else "only 1 of them is" if count == 1 else f"only {count} of them are"


def _a(role: str) -> str:
    return f"{'an' if role[0] in 'aeiou' else 'a'} {role}"


AGAIN = 10.0
"""Seconds to wait for a new connection when an answer was lost. Often the reason is the election of a new leader."""

IN_FLIGHT = 25_000.0
"""ms after which a requested change has left the bridge, or never will."""

PAUSE = 0.1

NEVER = -2
"""A version that no configuration has. ZooKeeper refuses every request with it, so the request changes nothing."""

ASKING = 1.0
"""Seconds that a new server may take to answer."""

SILENCE = 1.2
"""Seconds after which Zooscope says that no server answers."""

logger = logging.getLogger(__name__)


class ReconfigCommands:
    """``calls`` has its methods. ``ensemble`` gives the state of the servers, as pages show it."""

    def __init__(self, asker: CommandClient, ensemble: Callable[[], Ensemble], tls: TlsContext | None = None) -> None:
        self._asker, self._ensemble, self._tls = asker, ensemble, tls
        self._off: dict[int, bool] = {}
        """Of the present session: whether the switch was found to be off."""
        self.calls: dict[str, Handler] = {
            "ensemble.preview": lambda params: self.preview(read_params(params, Reconfigure)),
            "ensemble.reconfig": lambda params: self.reconfig(read_params(params, Reconfigure)),
            "ensemble.verdict": self.verdict,
        }

    async def configuration(self) -> Configuration:
        """The current configuration, read from a server that is up to date. Raise `Refused`."""
        self._asker.need_live()
        _, found = await self._asker.read(Sync(CONFIG), ReadConfig())
        if isinstance(found, ZooKeeperError):
            raise Refused(
                "unsupported",
                f"Zooscope cannot read {CONFIG}: {errors.name_of(found.code)}.",
                "The znode exists since ZooKeeper 3.5, and its ACL must allow Zooscope to read it.",
            )
        return read(unpack(found.value).data.decode(errors="replace"))

    async def preview(self, wanted: Reconfigure) -> Preview:
        """Preview a change. If the request changes nothing, describe the current state. Raise `Refused`."""
        changed, found = await self._look(wanted)
        off = await self._is_off(changed.before)
        denied = _disabled("Nothing can be changed.") if off else await self._denied()
        return found if denied is None else msgspec.structs.replace(found, refused=denied.problem)

    async def reconfig(self, wanted: Reconfigure) -> Reconfigured:
        """Make the change, once. Raise `Refused`; with the code 'unknown' the change may have happened."""
        if not (wanted.add or wanted.remove or wanted.roles):
            raise Refused(
                "bad-request",
                "The request changes nothing.",
                "Specify servers to add or remove, or new roles.",
            )
        changed, found = await self._look(wanted)
        if found.refused is not None:
            raise Refused(found.refused.code, found.refused.message, found.refused.hint)
        request = Reconfig(changed.joining, changed.leaving, changed.before.version)
        try:
            answer = await self._asker.change(request)
        except ZooKeeperError as refusal:
            raise _explain(refusal.code, changed, await self._identities()) from None
        except Refused as refused:
            if refused.problem.code != "unknown":
                raise
            return await self._reconcile(changed, refused)
        return _done(changed, read(answer.value))

    async def verdict(self, params: Params) -> Verdict:
        """The result of a change whose answer was lost."""
        asked = read_params(params, JudgeMembers)
        now = await self.configuration()
        if _is_as_wanted(now, asked.wanted):
            return Verdict("applied", f"The requested configuration is active, at version {now.hex}.")
        if now.hex != asked.wanted.version:
            return Verdict(
                "undetermined",
                f"The configuration is now at version {now.hex}, but differs from the requested one.",
            )
        left = asked.at + IN_FLIGHT + 2 * self._asker.session.timeout - self._asker.clock()
        if left > 0:
            raise Refused("invalid-state", "The change may still take effect.", f"Try again in {left / 1000:.0f} s.")
        return Verdict("not-applied", f"The configuration is still at version {now.hex}.")

    async def _look(self, wanted: Reconfigure) -> tuple[MembershipChange, Preview]:
        now = await self.configuration()
        try:
            changed = change(now, wanted)
        except ImpossibleChange as impossible:
            problem = impossible.problem
            raise Refused(problem.code, problem.message, problem.hint) from None
        answers = await asyncio.gather(*map(self._hear_for_person, wanted.add))
        heard = dict(zip((spec.id for spec in wanted.add), answers, strict=True))
        return changed, preview(changed, self._ensemble(), heard, wanted.force)

    async def hear(self, spec: ServerSpec) -> JoiningServer:
        """Ask a new server at its client address. Its other ports need not be open yet. It opens them when it has
        joined."""
        host = spec.host if spec.client_host in ("", "0.0.0.0", "::") else spec.client_host
        try:
            found = await ask(host, spec.client, ASKING, tls=self._tls)
        except NoAnswer as error:
            return JoiningServer(reason=f"{error} at its client port {spec.client}")
        return JoiningServer(found.mode, found.zxid, f"it is {found.mode}")

    async def _hear_for_person(self, spec: ServerSpec) -> JoiningServer:
        """The same where a person names the address, which may be any. Only of ZooKeeper servers it is told what is
        there. All else gets the same words after the same time, so that nobody can look for open ports from here."""
        loop = asyncio.get_running_loop()
        told_at = loop.time() + SILENCE
        found = await self.hear(spec)
        if found.mode:
            return found
        logger.info("Joining server %s does not respond at %s: %s", spec.id, spec.host, found.reason)
        await asyncio.sleep(told_at - loop.time())
        return JoiningServer(reason=f"no ZooKeeper server on client port {spec.client}; see Zooscope's log for details")

    async def _is_off(self, now: Configuration) -> bool:
        """Whether reconfigEnabled is false. Where it is true, the first leader gives the configuration a version; where
        it has none the ensemble is asked, once over each session, for what it cannot do in any case."""
        session = self._asker.session.id
        if now.version or session in self._off:
            return not now.version and self._off[session]
        try:
            await self._asker.change(Reconfig(version=NEVER))
        except ZooKeeperError as refusal:
            self._off = {session: refusal.code == errors.RECONFIG_DISABLED}
        except Refused:
            return False
        return self._off.get(session, False)

    async def _denied(self) -> Refused | None:
        """Why the bridge may not change it, where its ACL tells so beforehand."""
        try:
            acl, who = await self._asker.read(ReadAcl(CONFIG), WhoAmI(), deadline=AFTER)
        except Refused:
            return None
        identities = who.value if isinstance(who, Answer) else None
        if not isinstance(acl, Answer) or any("w" in ace.perms for ace in acl.value[0]):
            return None
        if may_be_super(identities):
            return None
        return _no_right(identities)

    async def _identities(self) -> Identities:
        try:
            (who,) = await self._asker.read(WhoAmI(), deadline=AFTER)
        except Refused:
            return None
        return who.value if isinstance(who, Answer) else None

    async def _reconcile(self, changed: MembershipChange, refused: Refused) -> Reconfigured:
        """The answer was lost, as it often is where the leader itself is removed: read what there is now."""
        session = self._asker.session.id
        loop = asyncio.get_running_loop()
        give_up = loop.time() + AGAIN
        while loop.time() < give_up:
            await asyncio.sleep(PAUSE)
            try:
                now = await self.configuration()
            except Refused:
                continue
            if _is(now, changed):
                return _done(changed, now, reconciled=True)
            if now.version != changed.before.version:
                break
            if self._asker.session.id == session:
                # What is asked over the same session comes after it.
                raise Refused(
                    "failed",
                    "The connection was lost before anything was sent. The configuration was not changed.",
                    "Try again.",
                )
        raise refused


def _done(changed: MembershipChange, now: Configuration, reconciled: bool = False) -> Reconfigured:
    words = told(len(changed.before.voters), len(now.voters))
    return Reconfigured(now.hex, list(now.specs.values()), words, reconciled)


def _is(now: Configuration, changed: MembershipChange) -> bool:
    """Whether ``now`` is what the change made: nobody else's change came between."""
    wanted = {ident: _place(spec) for ident, spec in changed.after.items()}
    return now.version > changed.before.version and _places(now) == wanted


def _is_as_wanted(now: Configuration, wanted: Reconfigure) -> bool:
    specs = _places(now)
    return (
        now.hex != wanted.version
        and all(specs.get(spec.id) == _place(spec) for spec in wanted.add)
        and not any(ident in specs for ident in wanted.remove)
        and all(ident in specs and now.specs[ident].role == role for ident, role in wanted.roles.items())
    )


def _places(now: Configuration) -> dict[str, ServerSpec]:
    return {ident: _place(spec) for ident, spec in now.specs.items()}


def _place(spec: ServerSpec) -> ServerSpec:
    """``spec`` with its hosts in normal form, so that two spellings of one host are equal. Ports alone do not tell
    servers apart: two people who add different servers with the same id usually name the same ports."""
    everywhere = spec.client_host in ("", "0.0.0.0", "::")
    client_host = "" if everywhere else _plain(spec.client_host)
    return msgspec.structs.replace(spec, host=_plain(spec.host), client_host=client_host)


def _plain(host: str) -> str:
    """``host`` in normal form. ZooKeeper keeps names as they are, but writes IPv6 addresses in full."""
    try:
        return ipaddress.ip_address(host).compressed
    except ValueError:
        return host.lower().rstrip(".")


def _explain(error: int, changed: MembershipChange, identities: Identities) -> Refused:
    if error == errors.RECONFIG_DISABLED:
        return _disabled("Nothing was changed.")
    if error == NO_AUTH:
        return _no_right(identities)
    if error == errors.NEW_CONFIG_NO_QUORUM:
        return Refused(
            "would-lose-quorum",
            "The ensemble rejected the change because no quorum of the new configuration is connected to the leader "
            "and in sync. Nothing was changed.",
            "Start the new members first and wait until they are in sync, or change fewer at a time.",
        )
    if error == errors.RECONFIG_IN_PROGRESS:
        return Refused(
            "invalid-state",
            "Another reconfiguration is in progress. Nothing was changed.",
            "Try again in a few seconds.",
        )
    if error == errors.BAD_VERSION:
        text = f"Another client has changed the configuration since version {changed.before.hex}. Nothing was changed."
        return Refused("wrong-version", text, "Check the current configuration, then try again.")
    if error == UNIMPLEMENTED:
        return Refused(
            "unsupported",
            "This server does not support reconfiguration: it runs in standalone mode or is older than ZooKeeper 3.5.",
            "Start it with standaloneEnabled=false.",
        )
    if error == errors.BAD_ARGUMENTS:
        few = len(changed.voters) < 2
        why = (
            "With standaloneEnabled=true (the default), an ensemble must keep at least two participants." if few else ""
        )
        return Refused(
            "bad-request",
            f"The ensemble rejected this configuration. {why}".rstrip(),
            "See the leader's log for details.",
        )
    if error in UNSURE:
        return Refused(
            "unknown",
            "The connection was lost. The change may or may not have been applied.",
            "Check the current configuration before you try again.",
        )
    return Refused(
        "failed",
        f"The ensemble rejected the change: {errors.name_of(error)}. Nothing was changed.",
        "See the server logs for details.",
    )


def _disabled(outcome: str) -> Refused:
    text = f"Reconfiguration is disabled because reconfigEnabled is false (the default). {outcome}"
    hint = "Set reconfigEnabled=true in zoo.cfg on every server, then perform a rolling restart."
    return Refused("unsupported", text, hint)


def _no_right(identities: Identities) -> Refused:
    text = (
        f"The ACL of {CONFIG} does not let Zooscope write it, so Zooscope cannot reconfigure the "
        f"ensemble. {identity(identities)}"
    )
    return Refused(
        "acl-denied",
        text,
        "As the ZooKeeper superuser, run: setAcl /zookeeper/config world:anyone:r,digest:USER:HASH:rw. See "
        "docs/guide/reconfiguration.md.",
    )
