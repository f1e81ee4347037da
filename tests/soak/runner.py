"""One run of the battery: writes, faults, and the checks at the end."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import msgspec

from tests.soak import checks, history, record, transactions, truth, walk
from tests.soak.bridge import Dump
from tests.soak.checks import Weight
from tests.soak.faults import FAULTS, Field, schedule
from tests.soak.follower import Follower
from tests.soak.logbook import Logbook
from tests.soak.processes import WatchedStack, Writers, since, znodes
from tests.soak.writers import DIRECTORIES, WRITERS
from tests.support import latency_targets
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.mirror_harness import read_all_znodes
from tests.support.proxy import Proxy, proxied
from zkbridge.model.znode import Znode
from zkbridge.protocol.topics import format_topic

LEAST = 100 / TIMEOUT_SCALE
"""Writes a second. A run with fewer writes proves nothing."""

HEAL = 10.0
"""Seconds within which the tree must equal a fresh read."""

LONG = 240.0
"""A run needs this many seconds before memory can be judged, and before the quorum is lost for a whole minute."""

KEEPING = {"autopurge.purgeInterval": "0"}
"""Settings of the servers. Their logs must be kept until the end."""

SETTINGS = {"forceSync": "yes", **KEEPING}
"""Settings of servers that are killed. Unlike a lab's servers, they wait for the disk. Otherwise a server that comes
back would acknowledge writes before it has joined, and ZooKeeper 3.8 can lose transactions because of this
(ZOOKEEPER-4646, ZOOKEEPER-4685)."""

FIRST = "/first"
"""Created before the writers begin. From then on, the history must be complete."""

TOPS = [f"/b/w{number}" for number in range(WRITERS)]
WINDOWS = ["/", "/b", *TOPS, *(f"{top}/d{number}" for top in TOPS for number in range(DIRECTORIES))]
FOLLOWED = [path for top in TOPS for path in (top, f"{top}/mark", *(f"{top}/d0/n{n:02}" for n in range(7)))]
"""Znodes whose topics a page follows during the whole run."""


class Figures(msgspec.Struct):
    """The measured values of a run."""

    faults: list[str] = []
    writes: int = 0
    seconds: float = 0.0
    znodes: int = 0
    healed: float = 0.0
    """Seconds from the end of the last fault until the tree equals a fresh read."""
    changes: int = 0
    runs: int = 0
    gaps: int = 0
    stats: int = 0
    """Znodes whose whole Stat was compared. Of all others, only the rows in lists were."""
    logged: int = 0
    """Changes in the servers' transaction logs."""
    checked: int = 0
    mismatches: int = 0
    dropped: int = 0
    warm: Weight | None = None
    """The memory of the processes after their start. None if the run is too short for this."""
    last: Weight | None = None


class Battery:
    """Use it as ``async with battery(…) as b``. Call `b.trouble` for some time, and then `b.judge`. ``wrong`` lists
    what did not hold."""

    def __init__(
        self,
        field: Field,
        writers: Writers,
        page: Follower,
        others: list[Follower],
        book: Logbook,
        kept: Path | None = None,
    ) -> None:
        self.field, self.figures, self.kept = field, Figures(), kept
        self.wrong: list[str] = []
        self._writers, self._page, self._others, self._book = writers, page, others, book
        self._base: tuple[Dump, int] | None = None

    async def begin(self) -> None:
        await asyncio.to_thread(self._writers.wait_until_writing)
        await self._page.until("live", self._page.live, 60)
        stack = self.field.stack
        self._base = await asyncio.to_thread(stack.dump), stack.descriptors()

    async def trouble(self, seed: int, seconds: float, say: Callable[[str], None], least: int = len(FAULTS)) -> None:
        """Cause faults in the order of the seed. Each is repaired before the next. The ``least`` come in any case, and
        then more until the time is over.

        In the second half of a long run, bridge and web process are not killed, so that their memory can be compared.
        It is measured twice: when half of this time is over and all other faults have come again, and at the end.
        """
        stack, begun, late = self.field.stack, time.monotonic(), 0
        if seconds >= LONG:
            self.field.outage = 60.0
        for number, (pause, name, dice) in enumerate(schedule(seed)):
            passed = time.monotonic() - begun
            if passed > seconds and number >= least:
                break
            if seconds >= LONG and passed > seconds / 2:
                if name in ("killed_bridge", "killed_web"):
                    continue
                late += 1
                if self.figures.warm is None and late > len(FAULTS) and passed > seconds * 0.75:
                    self.figures.warm = await self._weigh()
            await asyncio.sleep(pause)
            weight = f"{stack.resident('bridge'):.0f} and {stack.resident('web'):.0f} MB"
            say(f"{time.monotonic() - begun:6.1f} s  {name:16}{weight}")
            self.figures.faults.append(name)
            await getattr(self.field, name)(dice)
            await self.field.healed()
        await asyncio.sleep(1.0)

    async def judge(self) -> list[str]:
        """End the writes, and compare everything. Returns what is wrong."""
        summary = await asyncio.to_thread(self._writers.finish)
        figures = self.figures
        figures.writes, figures.seconds = summary.writes, summary.seconds
        if summary.writes < LEAST * summary.seconds:
            self.wrong.append(f"void: only {summary.writes} writes in {summary.seconds:.1f} s")
        self.wrong += [f"void: {words}" for words in summary.broken]
        real = await self._heal()
        mine = {path for path in real if checks.by_writers(path)}
        if mine != set(summary.paths):
            self.wrong.append(f"void: the writers' record is wrong about {sorted(mine ^ set(summary.paths))[:3]}")
        await self._compare_memory()
        await self._compare_frames(real)
        await self._compare_log()
        await self._compare_costs()
        if self.kept is not None:
            self.wrong += await asyncio.to_thread(
                history.judge, self.field.ensemble, self.field.stack, self.kept, FIRST
            )
        return [*self.wrong, *self.field.wrong]

    async def tree(self, within: float) -> tuple[dict[str, Znode], list[str], float]:
        """Read the whole tree, and wait for at most ``within`` seconds until the bridge's tree is equal. Returns the
        tree that was read, the differences that are left, and the seconds."""
        with self.field.ensemble.client() as client:
            real = truth.comparable(await asyncio.to_thread(read_all_znodes, client))
        begun = time.monotonic()
        while True:
            dump = await asyncio.to_thread(self.field.stack.dump)
            differ = checks.same_tree(real, truth.comparable(znodes(dump)), "the bridge")
            differ += ["A: the bridge is still reading"] * (not dump.settled)
            if not differ or since(begun) > within:
                return real, differ, since(begun)
            await asyncio.sleep(0.1)

    async def _heal(self) -> dict[str, Znode]:
        begun = time.monotonic()
        await self.field.healed()
        live = since(begun)
        real, differ, took = await self.tree(HEAL - live)
        self.wrong += differ
        try:
            latency_targets.assert_within("A: the tree equals a fresh read", (live + took) * TIMEOUT_SCALE, HEAL)
        except AssertionError as late:
            self.wrong.append(str(late))
        self.figures.znodes, self.figures.healed = len(real), (live + took) * TIMEOUT_SCALE
        return real

    async def _weigh(self) -> Weight:
        stack = self.field.stack
        dump = await asyncio.to_thread(stack.dump)  # this read needs memory too, so it is done both times
        await asyncio.sleep(1.0)
        return Weight(stack.resident("bridge"), stack.resident("web"), dump.blocks, len(dump.znodes))

    async def _compare_memory(self) -> None:
        """Check invariant H. There must be no writes, and the same tree, pages and topics as at the first
        measurement."""
        figures, begun = self.figures, time.monotonic()
        if figures.warm is None:
            return
        while True:
            figures.last = await self._weigh()
            wrong = checks.same_weight(figures.warm, figures.last)
            if not wrong or since(begun) > 20:  # memory may be released meanwhile
                break
        self.wrong += wrong

    async def _compare_frames(self, real: dict[str, Znode]) -> None:
        windows, wrong = await walk.rows(self.field.stack)
        self.wrong += wrong + checks.same_rows(real, windows)
        active = [path for path in real if not path.startswith("/ballast/") and path != truth.CONFIG]
        some = active + [path for path in real if path.startswith("/ballast/")][:: max(1, len(real) // 200)]
        self.figures.stats = len(some)
        self.wrong += await walk.stats(self.field.stack, real, some)
        tree, stats = self._others
        old = {
            path: [v["rows"][name] for name in v["order"]]
            for path in WINDOWS
            if (v := tree.values[walk.window(path)])["exists"]
        }
        self.wrong += [f"{words} (in a page that was there all the time)" for words in checks.same_windows(real, old)]
        for path in FOLLOWED:
            shown = stats.values[format_topic("znode", path=path)]
            self.wrong += checks.same_shown(path, real.get(path), shown)
        for page in (self._page, *self._others):
            self.wrong += page.wrong

    async def _compare_log(self) -> None:
        dump = await asyncio.to_thread(self.field.stack.dump)
        run = self._book.runs[-1]
        with contextlib.suppress(TimeoutError):
            await self._page.until("the whole log", lambda: run.last == dump.last and self._book.filled, 10)
        if run.last != dump.last:
            self.wrong.append(f"D: the bridge's log has {dump.last} changes, {run.last} came")
        self.wrong += self._book.wrong + await asyncio.to_thread(self._judge_log)
        figures = self.figures
        figures.changes = sum(len(run.entries) for run in self._book.runs)
        figures.runs = len(self._book.runs)
        figures.gaps = sum(entry["kind"] == "gap" for run in self._book.runs for entry in run.entries.values())
        figures.checked, figures.mismatches, figures.dropped = dump.checked, dump.mismatches, dump.dropped
        if dump.mismatches and not dump.dropped:
            self.wrong.append(f"A: the self-check found {dump.mismatches} mismatches")

    def _judge_log(self) -> list[str]:
        """Compare the change log with the record of the writers and with the transaction logs, and compare these with
        each other."""
        ensemble = self.field.ensemble
        logged = transactions.committed([ensemble.home(server) for server in ensemble.processes])
        ops = checks.completed(record.read(self._writers.folder / "record"), logged)
        self.figures.logged = len(logged)
        return [
            *checks.same_record(ops, logged),
            *checks.log(self._book.runs, ops, checks.by_writers),
            *checks.log(self._book.runs, logged, checks.by_anybody),
        ]

    async def _compare_costs(self) -> None:
        assert self._base is not None
        stack, (before, sockets) = self.field.stack, self._base
        after = await asyncio.to_thread(stack.dump)
        await asyncio.sleep(1.0)
        for what, then, now in (
            ("threads of the bridge", before.threads, after.threads),
            ("open files of the bridge", before.descriptors, after.descriptors),
            ("open files of the web process", sockets, stack.descriptors()),
        ):
            if now > then * 1.1 + 3:
                self.wrong.append(f"H: there were {then} {what}, now there are {now}")


def servers(folder: Path, size: int) -> RunningEnsemble:
    """The servers of a battery, not started yet."""
    return RunningEnsemble(folder / "ensemble", size, **SETTINGS)


@contextlib.asynccontextmanager
async def battery(
    ensemble: RunningEnsemble,
    folder: Path,
    seed: int,
    *,
    rate: float,
    size: int,
    options: tuple[str, ...] = (),
    follow: bool = False,
) -> AsyncIterator[Battery]:
    """Writers, a bridge behind relays, a web process and three pages, on a running ensemble. With ``follow``, the
    bridge follows the leader, and records its transactions.

    Afterwards, ``folder`` has the logs of the bridge and the web process.
    """
    kept = folder if follow else None
    if follow:
        options = (*options, "--history-dir", str(folder / "kept"))
    async with contextlib.AsyncExitStack() as rest:
        relays: dict[str, Proxy] = {}
        for server, ports in zip(ensemble.processes, ensemble.plan.ports, strict=True):
            relays[server] = await rest.enter_async_context(proxied(ports.client))
        stack = WatchedStack(",".join(f"127.0.0.1:{relay.port}" for relay in relays.values()), *options)
        rest.callback(stack.stop)
        rest.callback(stack.keep_logs, folder)
        with ensemble.client() as client:
            await asyncio.to_thread(truth.ballast, client, size)
        await asyncio.to_thread(stack.start)
        if follow:
            await asyncio.to_thread(wait_for, "it follows the leader", lambda: stack.dump().transactions, 60)
            with ensemble.client() as client:
                client.create(FIRST)
        writers = Writers(ensemble.hosts, folder, seed, rate)
        rest.callback(writers.release)
        book = Logbook([*TOPS, "/zookeeper"])
        page = Follower(stack, ["status", "ensemble", book.WHOLE], book)
        tree = Follower(stack, [walk.window(path) for path in WINDOWS])
        stats = Follower(stack, [format_topic("znode", path=path) for path in FOLLOWED])
        for follower in (page, tree, stats):
            await rest.enter_async_context(follower)
        made = Battery(Field(ensemble, relays, stack, page), writers, page, [tree, stats], book, kept)
        await made.begin()
        yield made


def words(figures: Figures) -> str:
    f = figures
    weight = "too short to judge memory"
    if f.warm is not None and f.last is not None:
        weight = (
            f"memory of the bridge {f.warm.bridge:.1f}, then {f.last.bridge:.1f} MB ({f.warm.blocks} and "
            f"{f.last.blocks} objects), of the web process {f.warm.web:.1f}, then {f.last.web:.1f} MB"
        )
    return (
        f"{f.writes} writes in {f.seconds:.0f} s ({f.writes / max(f.seconds, 1):.0f}/s), {len(f.faults)} faults; "
        f"{f.znodes} znodes equal {f.healed:.1f} s after the last; {f.changes} changes in {f.runs} runs of the "
        f"bridge with {f.gaps} gaps, held against {f.logged} in the servers' transaction logs; {f.stats} Stats "
        f"compared through frames; self-check: {f.checked} compared, {f.mismatches} wrong; {weight}; "
        f"timeouts x {TIMEOUT_SCALE:g}"
    )
