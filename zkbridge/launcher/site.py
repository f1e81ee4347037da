"""What `demo` and `serve` have in common: bridges, the web process, and the signals that end them."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import re
import signal
import socket
import sys
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from pathlib import Path

import msgspec
import psutil

from zkbridge.launcher import readiness
from zkbridge.launcher.readiness import statuses
from zkbridge.launcher.supervisor import Ended, Program, Supervisor
from zkbridge.launcher.terminal import Terminal
from zkbridge.model.observations import format_address
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.clusters import Cluster, list_cluster_variables
from zkbridge.protocol.status import Status

NAME = "clusters.json"

DEFAULT_TRACE_PORT = 2181


class Watched(msgspec.Struct, frozen=True):
    """A cluster, and the name of its bridge's program."""

    cluster: Cluster
    program: str

    @property
    def secrets(self) -> tuple[str, ...]:
        """Environment variables that only its bridge needs."""
        return self.cluster.bridge_secret_variables


def watched(clusters: Sequence[Cluster], sockets: Path) -> tuple[Watched, ...]:
    """``clusters``, each with its bridge's socket in ``sockets``."""
    if len(clusters) == 1:
        return (Watched(msgspec.structs.replace(clusters[0], socket=f"{sockets}/bridge.sock"), "bridge"),)
    return tuple(
        Watched(msgspec.structs.replace(cluster, socket=f"{sockets}/bridge-{number}.sock"), f"bridge-{cluster.name}")
        for number, cluster in enumerate(clusters, 1)
    )


def write(folder: Path, clusters: Sequence[Watched]) -> Path:
    """Write down the clusters that a site watches, for its processes: in ``clusters.json``, in the directory of its web
    process, where commands that are typed beside it find it too. It is whole at once, and for its owner alone.

    It is written once, from what was checked at the start: a file of configuration that somebody changes meanwhile
    neither breaks a process that is started again, nor makes it see other clusters than the rest do.
    """
    tables = {one.cluster.name: msgspec.to_builtins(one.cluster) for one in clusters}
    for table in tables.values():
        del table["name"]
    draft, path = folder / f"{NAME}.new", folder / NAME
    descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with open(descriptor, "wb") as file:
        file.write(msgspec.json.encode({"clusters": tables}))
    os.replace(draft, path)
    return path


log = logging.getLogger(__name__)

PATIENCE = 60.0
"""Seconds for one step. On a fast machine all steps together take a few."""

DEATHS = 3
"""If a process ends this often within 15 s, it will never be ready."""

MAX_SENT = 16 * 1024 * 1024
"""Bytes of the longest WebSocket message. daphne uses this limit in both directions, and a snapshot can be long.
Messages from pages have a much lower limit in the consumer."""

ANY = ("0.0.0.0", "::")
LOOPBACK = ("127.0.0.1", "localhost", "::1")

MOST_SAID = 20
"""Lines of the web process' log that the terminal shows. Strangers can cause such lines."""

_SETTING = re.compile(r"""( WARNING [\w.]+: |"WARNING", .*"message": ")(.*\bZOOSCOPE_[A-Z].*?)("}|$)""")
"""A warning in the web process' log that names a setting, as text or as JSON."""

DATABASE = "DATABASE_URL"
"""An environment variable that may have a password. Only the web process and commands for its database get it."""


class Failed(Exception):
    """Raised if a step fails. The text says which step, why, and where to look."""


class Address(msgspec.Struct, frozen=True):
    """The address of the pages. The supervisor has the listening socket, and the web process inherits it. So nobody
    else can take the port, and browsers wait while the web process restarts."""

    host: str
    port: int
    listener: socket.socket
    named: Sequence[str] = ()
    """Other origins at which pages are opened, such as a proxy's."""

    @property
    def own(self) -> str:
        """The origin of the socket itself. If it accepts all addresses, this is one that other machines can reach."""
        return _origin(self.name, self.port)

    @property
    def name(self) -> str:
        """The host's address; if the socket accepts all addresses, one that other machines can reach."""
        return _outward() if self.host in ANY else _names(self.host)[0]

    @property
    def base(self) -> str:
        """The origin to open."""
        return self.named[0] if self.named else self.own

    @property
    def origins(self) -> str:
        """All origins that a browser may send. On this machine, the socket's own origin always works too."""
        names = [name for name in _names(self.host) if not self.named or name in LOOPBACK]
        return ",".join([*self.named, *(_origin(name, self.port) for name in names)])


class Site(ABC):
    """Runs until a signal ends it. Construct it where the event loop runs. ``manage`` is the path of manage.py. The
    first of ``clusters`` is shown by default."""

    def __init__(
        self,
        supervisor: Supervisor,
        address: Address,
        manage: Path,
        clusters: Sequence[Cluster],
        terminal: Terminal,
        trace_port: int = DEFAULT_TRACE_PORT,
    ) -> None:
        self.supervisor, self.run_dir = supervisor, supervisor.run
        self.address, self.manage, self.terminal = address, manage, terminal
        self.watched = watched(clusters, self.run_dir.sockets)
        self.supervisor.on_end = self._tell_end
        self._quit = asyncio.Event()
        self._broken: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        """Done when the bridge or the web process keeps ending before everything is ready."""
        self._up = False
        self._links: dict[str, str] = {}
        self._deaths: dict[str, list[float]] = {}
        self.clients_at = ""
        """Where clients connect whose requests Zooscope reads along; '' if there is no such address."""
        self._trace_port = trace_port
        self._clients: socket.socket | None = None

    @abstractmethod
    async def steps(self) -> None:
        """Start everything and report each step. Then run for ever."""

    async def run(self) -> int:
        """Run until SIGINT, SIGTERM, or SIGHUP (the terminal was closed). Returns the exit code. All processes have
        ended then."""
        await self.supervisor.start()
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            loop.add_signal_handler(number, self._quit.set)
        work = asyncio.create_task(self.steps())
        quit_ = asyncio.create_task(self._quit.wait())
        watch = asyncio.gather(self._watch_terminal(), self._tell_settings())
        failure = ""
        try:
            await asyncio.wait((work, quit_, self._broken), return_when=asyncio.FIRST_COMPLETED)
            if self._broken.done():
                raise Failed(self._broken.result())
            if work.done():
                work.result()
        except (Failed, CommandError) as error:
            failure = str(error)
        except Exception as error:
            failure = f"{type(error).__name__}: {error}"
            log.exception("Startup failed")
        finally:
            self.supervisor.on_end = lambda program, ended: None
            for task in (work, quit_, watch):
                task.cancel()
            await asyncio.gather(work, quit_, watch, return_exceptions=True)
            if failure:
                self.terminal.say(f"\n{failure}")
            self.terminal.say("\nShutting down …")
            await self.supervisor.stop()
            self.run_dir.remove(keep_logs=bool(failure))
            self.terminal.say(f"Stopped. Logs are in {self.run_dir.logs}." if failure else "Stopped.")
        return 1 if failure else 0

    async def _watch_terminal(self) -> None:
        """A closed terminal sends SIGHUP to its first process only. Where that is make, it waits for us instead of
        passing it on."""
        while True:
            if self.terminal.gone():
                self._quit.set()
            await asyncio.sleep(1)

    async def _tell_settings(self) -> None:
        """Print what the web process says of a setting, each line once, because people look at the terminal first."""
        log, said = self.run_dir.logs / "web.log", set[str]()
        log.touch()
        with log.open(errors="replace") as lines:
            while len(said) < MOST_SAID:
                for found in filter(None, map(_SETTING.search, lines.readlines())):
                    if found[2] not in said:
                        said.add(found[2])
                        self.terminal.say(f"  web      {found[2]}")
                await asyncio.sleep(1)

    async def start_bridges(self, *options: str) -> None:
        """Start a bridge for each cluster. They need not be ready yet."""
        write(self.run_dir.web, self.watched)
        # Beside what the web process keeps: whoever was told that something is wrong hears of its end from the next.
        remembered = ("--data-dir", str(self.run_dir.web.parent / "alerts"))
        for one in self.watched:
            command = self._manage("bridge", "--cluster", one.cluster.name, *remembered, *options)
            self.supervisor.launch(self._helper(one.program, command, respawn=True, keeps=one.secrets))

    async def start_web(self, *options: str) -> None:
        """Prepare the database and the links to join, start daphne, and wait until it answers. ``options`` are for the
        command 'links'."""
        self._links = await self._make_links("--migrate", *options)
        host, port, listener = self.address.host, self.address.port, self.address.listener.fileno()
        web = self._helper("web", web_process("--fd", str(listener)), respawn=True)
        program = msgspec.structs.replace(web, listener=listener)
        self.supervisor.launch(program)
        local = "127.0.0.1" if host == "0.0.0.0" else "::1" if host == "::" else host
        await self.wait("web", lambda: readiness.serves_http(local, port, "/"))

    def start_tracing_proxy(self, hosts: str) -> list[str]:
        """Start the proxy to the servers ``hosts``, on the dashboard's address, and return the bridge's arguments.

        Raises:
            Failed: No port is free.
        """
        try:
            self._clients = readiness.listen_from(self.address.host, self._trace_port)
        except readiness.NoFreePort as error:
            raise Failed(f"{error} Choose another one with --trace-port.") from None
        self.clients_at = format_address(self.address.name, self._clients.getsockname()[1])
        feed_socket = str(self.run_dir.sockets / "trace.sock")
        command = [sys.executable, "-m", "zkbridge.tracing.proxy", "--fd", str(self._clients.fileno())]
        command += ["--zookeeper", hosts, "--socket", feed_socket]
        program = self._helper("trace", command, respawn=True, keeps=())
        self.supervisor.launch(msgspec.structs.replace(program, listener=self._clients.fileno()))
        return ["--trace", self.clients_at, feed_socket]

    def print_links(self) -> None:
        """Print the addresses. The links are secrets, so they go only to the terminal and never to a log."""
        self._up = True
        self.terminal.say(f"\n  Operator (single use):  {self._links['operator']}")
        self.terminal.say(f"  Viewers (read-only):    {self._links['viewer']}")

    async def _make_links(self, *options: str) -> dict[str, str]:
        command = self._manage("links", "--base", self.address.base, *options)
        program = self._helper("links", command)
        program = msgspec.structs.replace(program, log=self.run_dir.web / "links")
        program.log.touch(mode=0o600)
        self.supervisor.launch(program)
        try:
            async with asyncio.timeout(PATIENCE):
                ended = await self.supervisor.ended("links")
        except TimeoutError:
            raise Failed(f"Creating the login links timed out after {PATIENCE:g} s.") from None
        text = program.log.read_text(errors="replace")
        program.log.unlink()
        links: dict[str, str] = {}
        for line in text.splitlines():
            if line.startswith("{"):
                links |= json.loads(line)
        if ended.code != 0 or links.keys() < {"operator", "viewer"}:
            raise Failed(f"Creating the login links failed with {_how(ended)}: {text.strip()[-300:]}")
        return links

    async def wait(self, name: str, question: readiness.Question) -> None:
        """Ask until ``name`` is ready. Raise `Failed` if it takes too long."""
        if not await readiness.until(question, PATIENCE):
            raise Failed(self._blame(name, f"was not ready after {PATIENCE:g} s"))

    async def wait_for_status(self, *states: str) -> Status:
        """Wait until the bridge of the first cluster is in one of ``states``."""
        first = self.watched[0]
        try:
            async with asyncio.timeout(PATIENCE):
                async for status in statuses(first.cluster.socket):
                    if status.state in states:
                        return status
        except TimeoutError:
            pass
        raise Failed(self._blame(first.program, f"was not {' or '.join(states)} after {PATIENCE:g} s"))

    def _manage(self, *arguments: str) -> list[str]:
        return [sys.executable, str(self.manage), *arguments]

    def _helper(
        self, name: str, command: list[str], respawn: bool = False, keeps: Sequence[str] = (DATABASE,)
    ) -> Program:
        """``keeps``: variables of the environment that hold secrets and that it needs; others it does not get."""
        environment = {
            "ZOOSCOPE_STATE_DIR": str(self.run_dir.web),
            "ZOOSCOPE_CONFIG": str(self.run_dir.web / NAME),
            "ZOOSCOPE_ORIGINS": self.address.origins,
        }
        log = self.run_dir.logs / f"{name}.log"
        secrets = {DATABASE, *(name for one in self.watched for name in one.secrets)}
        # The cluster variables are already part of the written configuration, and are rejected next to a file.
        others = tuple({*secrets, *list_cluster_variables()} - set(keeps))
        return Program(name, "helper", command, log, environment, others, self.manage.parent, respawn, grace=1.5)

    def _blame(self, name: str, what: str) -> str:
        log = self.run_dir.logs / f"{name}.log"
        try:
            last = "\n".join("    " + line for line in log.read_text(errors="replace").splitlines()[-8:])
        except OSError:
            last = ""
        return f"{name} {what}.\n{last}".rstrip()

    def _tell_end(self, program: Program, ended: Ended) -> None:
        """The bridge and the web process are started again; one that ends again and again is told of but once."""
        if not program.respawn:
            return
        now = time.monotonic()
        recent = [at for at in self._deaths.get(program.name, []) if at > now - 15]
        self._deaths[program.name] = [*recent, now]
        if not self._up and len(recent) + 1 >= DEATHS and not self._broken.done():
            self._broken.set_result(
                self._blame(program.name, f"exited {DEATHS} times, most recently with {_how(ended)}")
            )
        elif len(recent) < DEATHS:
            self.terminal.say(f"  {program.name:<8} exited with {_how(ended)}; restarting")
        elif len(recent) == DEATHS:
            self.terminal.say(f"  {program.name:<8} keeps crashing; see {program.log}")


def web_process(*where: str) -> list[str]:
    """The command that serves pages. ``where`` are options of daphne's. It must run in the folder of ``manage.py``."""
    limits = ("--websocket-max-message-size", str(MAX_SENT), "--websocket_timeout", "-1")
    quiet = ("-v", "0", "--no-server-name")
    return [sys.executable, "-m", "daphne", *where, *quiet, *limits, "dashboard.asgi_server:application"]


def listen(host: str, wanted: int, terminal: Terminal, named: Sequence[str] = (), moves: bool = True) -> Address:
    """Listen on ``host`` and ``wanted``, or if it ``moves`` on the next free port, and print this. Raise `Failed` if
    this is not possible. ``named``: see `Address`."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        with socket.socket(family) as probe:
            probe.bind((host, 0))
    except OSError as error:
        raise Failed(f"Cannot listen on {host!r}: {error.strerror or error}. Check --host or ZOOSCOPE_HOST.") from None
    try:
        listener = readiness.listen_from(host, wanted, moves)
    except readiness.NoFreePort as error:
        raise Failed(f"{error} Choose another one with --port.") from None
    port = listener.getsockname()[1]
    if port != wanted:
        terminal.say(f"  Port {wanted} is in use; using {port} instead.")
    return Address(host, port, listener, named)


def _how(ended: Ended) -> str:
    return f"code {ended.code}" if ended.signal is None else signal.Signals(ended.signal).name


def _names(host: str) -> list[str]:
    """The names under which a browser may reach ``host``, the plainest first."""
    if host in ("127.0.0.1", "localhost"):
        return ["127.0.0.1", "localhost"]
    if host not in ANY:
        return [host]
    own = [found.address for card in psutil.net_if_addrs().values() for found in card if found.family == socket.AF_INET]
    return list(dict.fromkeys(["127.0.0.1", "localhost", *own, socket.gethostname()]))


def _outward() -> str:
    """The address that this machine has on its way to others; failing that, any; failing that, loopback."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
        asker.connect(("198.51.100.1", 9))  # An address of nobody's. This asks the routes, and sends nothing.
        return str(asker.getsockname()[0])
    return next((name for name in _names("0.0.0.0") if name not in ("127.0.0.1", "localhost")), "127.0.0.1")


def _origin(name: str, port: int) -> str:
    return f"http://{format_address(name, port)}"
