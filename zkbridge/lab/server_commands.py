"""Adds servers to a lab's ensemble, removes them, and lets them start without data. Only one of these runs at a time.

A new server is started first, and joins the ensemble when it follows the leader. A server that leaves is removed from
the ensemble first, and then ended. If something fails, the steps before it are undone.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from zkbridge.ensemble.reconfig import JoiningServer, ReconfigCommands
from zkbridge.lab.client import LabClient, LabError
from zkbridge.model.dynamic_config import Configuration, read
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.ensemble import Ensemble, Reconfigure, ServerSpec

STARTING = 28.0
"""Seconds that a server may need from its start until it follows. On a fast machine it needs one."""

COMING_BACK = 6.0
"""Seconds to wait for the bridge's connection before anything is done. It breaks if its server leaves, or if another
leader is elected."""

PAUSE = 0.1

FOLLOWS = ("follower", "observer")


Say = Callable[[str, str], None]
"""Gets the id of a process ('server-4') and how far it is, for the lab's records."""


class LabServerCommands:
    """``ensemble`` gives the state of the servers, as pages show it."""

    def __init__(self, members: ReconfigCommands, lab: LabClient, ensemble: Callable[[], Ensemble], say: Say) -> None:
        self._members, self._lab, self._ensemble, self._say = members, lab, ensemble, say
        self._turn = asyncio.Lock()

    async def add(self, role: str, ask: Callable[[], None]) -> dict[str, Any]:
        """Start a server and add it to the ensemble. Returns its id and the new state of the ensemble. ``ask`` is
        called before anything is done."""
        async with self._turn:
            now = await self._present()
            ask()
            lines = [f"server.{ident}={text}" for ident, text in now.texts.items()]
            name, line = await self._lab.add_server(role, lines)
            (spec,) = read(line).specs.values()
            try:
                self._say(name, "started")
                await self._until_it_follows(name, spec)
                self._say(name, "caught-up")
                done = await self._members.reconfig(Reconfigure(add=[spec]))
            except (CommandError, LabError) as refused:
                if refused.problem.code == "unknown":
                    raise
                raise await self._undone(name, refused) from None
            self._say(name, "joined")
            return {"id": spec.id, "version": done.version, "message": done.message}

    async def remove(self, ident: str, ask: Callable[[], None]) -> dict[str, Any]:
        """Take a server out of the ensemble, and end its process."""
        async with self._turn:
            now = await self._present()
            name, done = f"server-{ident}", None
            if ident in now.specs:
                wanted = Reconfigure(now.hex, remove=[ident])
                refused = (await self._members.preview(wanted)).refused
                if refused is not None:
                    raise CommandError(refused.code, refused.message, refused.hint)
                ask()
                done = await self._members.reconfig(wanted)
                self._say(name, "left")
            else:
                ask()
            try:
                await self._lab.remove_server(name)
            except LabError as error:
                if done is None:
                    raise
                raise CommandError(
                    "unknown",
                    f"Server {ident} has left the ensemble, but its process may still run: {error.problem.message}",
                    "Remove the server again.",
                ) from None
            return {"version": done.version, "message": done.message} if done is not None else {}

    async def wipe(self, ident: str, do: Callable[[], Awaitable[None]]) -> dict[str, Any]:
        """Let a member start without data, so that it copies everything from the leader. ``do`` wipes it. Returns
        whether it serves again."""
        async with self._turn:
            now = await self._present()
            spec = now.specs.get(ident)
            if spec is None:
                raise CommandError(
                    "no-such-server",
                    f"The configuration has no server {ident[:20]!r}.",
                    f"Members: {', '.join(now.specs)}.",
                )
            if now.voters == [ident]:
                raise CommandError(
                    "would-lose-quorum",
                    f"Server {ident} is the only voting member. Removing it would lose all data.",
                    "Add another server first.",
                )
            await do()
            self._say(f"server-{ident}", "wiped")
            try:
                await self._until_it_follows(f"server-{ident}", spec)
            except CommandError:
                return {"serving": False}
            self._say(f"server-{ident}", "caught-up")
            return {"serving": True}

    async def _present(self) -> Configuration:
        """The present configuration. After a change before, the bridge's own connection may be about to come back."""
        loop = asyncio.get_running_loop()
        give_up = loop.time() + COMING_BACK
        while True:
            try:
                return await self._members.read_configuration()
            except CommandError as refused:
                if refused.problem.code != "not-live" or loop.time() > give_up:
                    raise
            await asyncio.sleep(PAUSE)

    async def _until_it_follows(self, name: str, spec: ServerSpec) -> None:
        loop = asyncio.get_running_loop()
        give_up = loop.time() + STARTING
        found = JoiningServer(reason="it has not been probed")
        while loop.time() < give_up:
            found = await self._members.probe(spec)
            if found.mode in (*FOLLOWS, "leader"):
                return
            if self._ensemble().processes.get(name.removeprefix("server-")) in ("stopped", "killed", "exited"):
                raise CommandError("failed", f"{name} exited unexpectedly.", f"See logs/{name}.log.")
            await asyncio.sleep(PAUSE)
        raise CommandError(
            "failed",
            f"{name} is not following the leader after {STARTING:g} s: {found.reason}.",
            f"See logs/{name}.log.",
        )

    async def _undone(self, name: str, refused: CommandError | LabError) -> CommandError:
        """End what was started, and say so with the reason."""
        problem = refused.problem
        self._say(name, "undone")
        try:
            await self._lab.remove_server(name)
        except LabError as error:
            words = f"Its process may still run ({error.problem.message})."
        else:
            words = "Zooscope rolled back: it stopped the process and deleted its files."
        return CommandError(problem.code, f"{problem.message} {words}", problem.hint)
