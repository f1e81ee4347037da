"""Servers that are restarted one after the other: which one is next, and whether it is safe now. Pure.

Whether a server was restarted is read off its answers: it did not answer for a while, and serves again. So this holds
for any ensemble, whoever restarts its servers.
"""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from zkbridge.model.quorum import Rule
from zkbridge.model.text import count, listing
from zkbridge.protocol.base import Ms, Refused
from zkbridge.protocol.ensemble import SERVING, VOTING, Ensemble, RestartedServer, RollingRestart

LAG = 500
"""Transactions that a server may be behind and still count as in sync: the leader has as many in memory."""


EXPECTED = 120_000.0
"""ms that the restart of a server may take."""


class RestartPlan:
    """``lab``: Zooscope restarts the servers itself."""

    def __init__(self, *, lab: bool) -> None:
        self._lab = lab
        self.value: RollingRestart | None = None
        """The last one; None until somebody begins."""
        self.restarting = set[str]()
        """Servers that are away for less than `EXPECTED`, so that nobody needs an alert."""

    @property
    def under_way(self) -> bool:
        return self.value is not None and self.value.ended_at is None

    def begin(self, ensemble: Ensemble, by: str, now: Ms, *, force: bool) -> None:
        """Raise `Refused` if a server does not serve, or if the quorum needs all of them and ``force`` is not given."""
        if self.under_way:
            raise Refused("invalid-state", "A rolling restart is already in progress.")
        away = [ident for ident, server in ensemble.servers.items() if server.role not in SERVING]
        if away or not ensemble.quorum.has_quorum:
            words = f"{_servers(away, 'is not serving', 'are not serving')}." if away else "There is no quorum."
            raise Refused("invalid-state", words, "Start the rolling restart when all servers are serving.")
        voters = [ident for ident, server in ensemble.servers.items() if server.voter]
        if not force and not Rule.of(ensemble.servers.values()).spare(voters):
            words = f"The quorum needs all {count(len(voters), 'voter')}."
            if len(voters) == 1:
                words = "There is only one voter."
            raise Refused("would-lose-quorum", f"{words} The ensemble is unavailable while a voter restarts.")
        servers = {ident: RestartedServer() for ident in ensemble.servers}
        self.value = self._judged(RollingRestart(by, now, servers, "", forced=force), ensemble, now)

    def leave_out(self, ident: str, ensemble: Ensemble, now: Ms) -> None:
        """Go on without this server. Raise `Refused` if it does not wait for a restart."""
        known = self._running()
        if ident not in known.servers or known.servers[ident].state != "pending":
            raise Refused("invalid-state", f"Server {ident[:20]} is not pending a restart.")
        self.value = self._judged(_with(known, ident, RestartedServer("skipped")), ensemble, now)

    def end(self, now: Ms, words: str = "Canceled before all servers were restarted.") -> None:
        """``words`` say why. Raise `Refused` if none is under way."""
        self.value = msgspec.structs.replace(self._running(), ended_at=now, next="", safe=False, message=words)

    def look(self, ensemble: Ensemble, now: Ms) -> bool:
        """Take in how the servers are ``now``. True if the last one has just come back."""
        self.restarting.clear()
        known = self.value
        if known is None or known.ended_at is not None:
            return False
        for ident, server in ensemble.servers.items():
            one = known.servers.get(ident)
            if one is None:
                continue
            if server.role == "down" and one.state in ("pending", "skipped"):
                known = _with(known, ident, RestartedServer("restarting", server.since))
            elif server.role in SERVING and one.state == "restarting":
                known = _with(known, ident, RestartedServer("restarted", one.down_at, server.since))
            elif one.state == "restarting" and one.down_at is not None and now - one.down_at < EXPECTED:
                self.restarting.add(ident)
        self.value = self._judged(known, ensemble, now)
        return self.value.ended_at is not None

    def _running(self) -> RollingRestart:
        if self.value is None or self.value.ended_at is not None:
            raise Refused("invalid-state", "No rolling restart is in progress.")
        return self.value

    def _judged(self, known: RollingRestart, ensemble: Ensemble, now: Ms) -> RollingRestart:
        """With the server that is next, and whether it is safe."""
        waiting = [
            ident for ident, one in known.servers.items() if one.state == "pending" and ident in ensemble.servers
        ]
        away = [
            ident for ident, one in known.servers.items() if one.state == "restarting" and ident in ensemble.servers
        ]
        # Observers first, and the leader last, so that there is only one election.
        waiting.sort(key=lambda ident: (ident == ensemble.leader, ensemble.servers[ident].voter))
        following = waiting[0] if waiting else ""
        if away:
            words = f"Waiting for {'server' if len(away) == 1 else 'servers'} {listing(away)} to rejoin."
            if self._lab:
                words = f"{_servers(away, 'is', 'are')} restarting."
        elif not following:
            back = [ident for ident, one in known.servers.items() if one.state == "restarted"]
            words = f"{_servers(back, 'was', 'were')} restarted." if back else "No server was restarted."
            return msgspec.structs.replace(known, next="", safe=False, message=words, ended_at=now)
        elif hindrance := _hindrance(following, ensemble, forced=known.forced):
            words = hindrance
        else:
            return msgspec.structs.replace(known, next=following, safe=True, message=self._asked(following, ensemble))
        return msgspec.structs.replace(known, next=following, safe=False, message=words)

    def _asked(self, ident: str, ensemble: Ensemble) -> str:
        if self._lab:
            return f"Server {ident} is being restarted."
        if ident != ensemble.leader or len(ensemble.servers) == 1:
            return f"Restart server {ident} now."
        return (
            f"Restart server {ident} now. It is the leader, so this triggers an election. Clients are briefly "
            "disconnected but keep their sessions."
        )


def _hindrance(following: str, ensemble: Ensemble, *, forced: bool) -> str:
    """Why this server should not be restarted now; '' if it can."""
    servers = ensemble.servers
    serving = [ident for ident, server in servers.items() if server.voter and server.role in VOTING]
    if not ensemble.quorum.has_quorum or not ensemble.leader:
        return "Waiting for a leader to be elected."
    if not forced and not Rule.of(servers.values()).holds([ident for ident in serving if ident != following]):
        missing = [ident for ident, server in servers.items() if server.voter and ident not in serving]
        absent = _servers(missing, "is not serving", "are not serving")
        return f"{absent}. Restarting server {following} now would lose the quorum."
    behind = [ident for ident, server in servers.items() if (server.behind or 0) > LAG]
    return f"{_servers(behind, 'is', 'are')} still catching up with the leader." if behind else ""


def _with(known: RollingRestart, ident: str, one: RestartedServer) -> RollingRestart:
    return msgspec.structs.replace(known, servers={**known.servers, ident: one})


def _servers(idents: Iterable[str], one: str, many: str) -> str:
    """'Server 2 is', 'Servers 2 and 3 are'."""
    names = sorted(idents, key=lambda ident: (len(ident), ident))
    return f"Server {names[0]} {one}" if len(names) == 1 else f"Servers {listing(names)} {many}"
