"""Decodes for a web process: small and simple data at once, and everything else in workers."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time

import msgspec

from dashboard.core.sharing import Claimant
from dashboard.decoding import messages, plugins
from dashboard.decoding.builtin import BUILTIN, RAW
from dashboard.decoding.layers import AUTO, Costly, Decoded, Layers
from dashboard.decoding.worker_pool import SMALL, Ended, Workers

NOBODY = Claimant("")

TIME = 2.0
"""Seconds that a worker can take for one znode."""

QUARANTINE = 60.0
"""Seconds for which a plug-in that took too long is not used automatically."""

MOST_BLAMED = 3

logger = logging.getLogger(__name__)


class Decoders:
    """Starts nothing before the first question. Everything runs in the event loop of that question. `stop` ends the
    workers."""

    def __init__(self, seconds: float = TIME) -> None:
        self._seconds = seconds
        self._workers = Workers(seconds)
        self._plugins: list[str] | None = None
        self._ended: dict[str, float] = {}
        """When a plug-in did not end last, by name."""

    async def decode(self, data: bytes, path: str, wanted: str = AUTO, person: Claimant = NOBODY) -> Decoded:
        """Decode ``data`` of the znode at ``path``, with the decoder of this name or with the best one.

        Small and simple data are decoded here, if no plug-in is installed. Raise `dashboard.core.sharing.Full`
        if too many
        people ask.
        """
        if not await self._names() and len(data) <= SMALL:
            with contextlib.suppress(Costly):
                return Layers(BUILTIN, data, path, quick=True).read(wanted)
        blamed: dict[str, Ended] = {}
        while len(blamed) < MOST_BLAMED:
            without = [*blamed, *(name for name in self._resting() if name != wanted)]
            try:
                done = await self._workers.ask(messages.Decode(data, path, wanted, without), messages.Done, person)
            except Ended as ended:
                self._blame(ended)
                once_more = ended.died and ended.at not in blamed
                blamed[ended.at] = ended
                if not ended.at and not once_more:
                    break
                wanted = AUTO if ended.at == wanted else wanted
            else:
                blamed.pop("", None)
                return self._warned(done.decoded, blamed)
        # As it is, at least.
        return self._warned(Layers(BUILTIN, data, path, quick=True).read(RAW.name), blamed)

    async def listed(self, person: Claimant = NOBODY) -> list[messages.Described]:
        """All decoders, and the problems of plug-ins. Raise `Full` or `Ended`."""
        if not await self._names():
            return [messages.Described(decoder.name, decoder.label) for decoder in BUILTIN]
        blamed: list[str] = []
        while True:
            try:
                listed = await self._workers.ask(messages.Describe(blamed), messages.Listed, person)
            except Ended as ended:
                self._blame(ended)
                if not ended.at or ended.at in blamed:
                    raise
                blamed.append(ended.at)
            else:
                problem = f"Loading timed out after {self._seconds:g} s."
                return [
                    msgspec.structs.replace(one, problem=problem) if one.name in blamed else one
                    for one in listed.decoders
                ]

    async def stop(self) -> None:
        await self._workers.stop()

    async def _names(self) -> list[str]:
        """Of the plug-ins that are installed, read once."""
        if self._plugins is None:
            self._plugins = list(await asyncio.to_thread(plugins.found))
        return self._plugins

    def _resting(self) -> list[str]:
        now = time.monotonic()
        return [name for name, since in self._ended.items() if now - since < QUARANTINE]

    def _blame(self, ended: Ended) -> None:
        if ended.at:
            self._ended[ended.at] = time.monotonic()
        logger.warning("%s", self._words(ended))

    def _warned(self, decoded: Decoded, blamed: dict[str, Ended]) -> Decoded:
        told = [self._words(ended) for ended in blamed.values()]
        return msgspec.structs.replace(decoded, warning=" ".join([*told, decoded.warning]).strip())

    def _words(self, ended: Ended) -> str:
        who = f"The decoder {ended.at}" if ended.at else "Decoding"
        what = "crashed its worker process" if ended.died else f"timed out after {self._seconds:g} s"
        return f"{who} {what}."
