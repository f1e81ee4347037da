"""Plans a local ensemble: its members, their files and the commands that run them."""

from __future__ import annotations

import re
import shutil
import sys
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

import msgspec

from zkbridge.lab.java import Java
from zkbridge.lab.links import HIGHEST_SERVER, HOST, names_file
from zkbridge.launcher.readiness import free_ports
from zkbridge.launcher.supervisor import Program
from zkbridge.model.observations import Member
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.ensemble import PeerType

TICK = 1_000
"""tickTime in ms. It is half of the usual value, so that a class sees a failure after about four seconds."""

SIZES = (1, 3, 5, 7)
MOST = 7
"""Servers that a lab can have. It starts with one of `SIZES`, and can then have any number."""

MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
FLAGS = (
    "-Xms24m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Xshare:auto",
    "-Djava.net.preferIPv4Stack=true",
    "-Dzookeeper.jmx.log4j.disable=true",
)
"""Small and quick to start. A server without work needs about 70 MB."""

CLASSES = Path(sys.prefix) / "zookeeper.jsa"
"""ZooKeeper's classes as Java has them in memory. With this file a server needs a third less processor time to start.
`tests/support/classes.py` makes it. If it is not for this Java and these jars, Java ignores it."""

SUPER = "zookeeper.DigestAuthenticationProvider.superDigest"

LOGIN = "org.apache.zookeeper.server.auth.DigestLoginModule"

QUORUM_LOGIN = ("quorum.auth.enableSasl", "quorum.auth.learnerRequireSasl", "quorum.auth.serverRequireSasl")

HEAP = 256
"""Megabytes for the znodes of a server, enough for about 200,000."""


class ServerPorts(msgspec.Struct, frozen=True):
    client: int
    quorum: int
    election: int
    admin: int


class EnsemblePlan(msgspec.Struct, frozen=True):
    """``ports[i]`` are those of server ``i + 1``; everything of server N is under ``folder/server-N``."""

    folder: Path
    ports: tuple[ServerPorts, ...]
    tick: int = TICK
    heap: int = HEAP
    """Megabytes."""
    relayed: bool = False
    """Whether servers reach each other by names, through the lab's network (`zkbridge.lab.links`)."""
    super_digest: str = ""
    """The digest of the super user, or '' if there is none; see `zkbridge.lab.credentials`."""
    password: str = ""
    """The password between servers, or ''. Without it, any local user could add a server that becomes the leader."""

    @property
    def members(self) -> tuple[Member, ...]:
        return tuple(
            Member(id=str(number), host=HOST, port=ports.client, admin_port=ports.admin)
            for number, ports in enumerate(self.ports, 1)
        )

    @property
    def hosts(self) -> str:
        """The connect string."""
        return ",".join(f"{HOST}:{ports.client}" for ports in self.ports)

    def host(self, number: int) -> str:
        """The name of server ``number`` for the other servers. It is the same in all configurations."""
        return f"server-{number}" if self.relayed else HOST

    def home(self, number: int) -> Path:
        return self.folder / f"server-{number}"

    def spec(self, number: int, role: PeerType = "participant") -> str:
        """The text after ``server.N=`` for server ``number``. It has the client port too, so that /zookeeper/config
        shows it."""
        ports = self.ports[number - 1]
        return f"{self.host(number)}:{ports.quorum}:{ports.election}:{role};{HOST}:{ports.client}"

    def specs(self) -> dict[int, str]:
        """The texts after ``server.N=`` for the servers with which the ensemble starts."""
        return {number: self.spec(number) for number in range(1, len(self.ports) + 1)}

    def grown(self) -> EnsemblePlan:
        """A plan with one more server, on free ports."""
        return msgspec.structs.replace(self, ports=(*self.ports, ServerPorts(*free_ports(4))))

    def write(self) -> None:
        """Write the folders and the configuration of all servers."""
        for number in range(1, len(self.ports) + 1):
            self.write_one(number, self.specs())

    def write_one(self, number: int, specs: Mapping[int, str]) -> None:
        """Write those of one server, which first knows ``specs``. Later, ZooKeeper itself keeps the list of members
        beside zoo.cfg."""
        home = self.home(number)
        (home / "data").mkdir(parents=True, mode=0o700)
        (home / "data/myid").write_text(f"{number}\n")
        (home / "zoo.cfg").write_text(configuration(self, number, specs))
        if self.relayed:
            (home / "hosts").write_text(names_file(number))
        if self.password:
            (home / "login").touch(mode=0o600)
            (home / "login").write_text(
                f'QuorumServer {{ {LOGIN} required user_server="{self.password}"; }};\n'
                f'QuorumLearner {{ {LOGIN} required username="server" password="{self.password}"; }};\n'
            )

    def command(self, number: int, java: Java) -> list[str]:
        """The arguments that run server ``number`` in the foreground. Its log goes to standard error."""
        names = (f"-Djdk.net.hosts.file={self.home(number) / 'hosts'}",) if self.relayed else ()
        super_user = (f"-D{SUPER}={self.super_digest}",) if self.super_digest else ()
        login = (f"-Djava.security.auth.login.config={self.home(number) / 'login'}",) if self.password else ()
        classes = (f"-XX:SharedArchiveFile={CLASSES}",) if CLASSES.exists() else ()
        options = (*FLAGS, *classes, *names, *super_user, *login, f"-Xmx{self.heap}m", "-cp", java.classpath)
        return [java.java, *options, MAIN, str(self.home(number) / "zoo.cfg")]


def plan(
    folder: Path,
    size: int,
    heap: int = HEAP,
    relayed: bool = False,
    super_digest: str = "",
    password: str = "",
) -> EnsemblePlan:
    """An ensemble with ``size`` servers on free ports. Nothing is written or started."""
    ports = free_ports(4 * size)
    own = tuple(ServerPorts(*ports[at : at + 4]) for at in range(0, 4 * size, 4))
    return EnsemblePlan(folder, own, TICK, heap, relayed, super_digest, password)


def configuration(ensemble: EnsemblePlan, number: int, specs: Mapping[int, str] | None = None) -> str:
    """The text of zoo.cfg for server ``number``. ``specs`` are the members that it knows, by default all."""
    own = ensemble.ports[number - 1]
    settings: dict[str, object] = {
        "tickTime": ensemble.tick,
        "initLimit": 10,
        "syncLimit": 4,
        "dataDir": _one_line(ensemble.home(number) / "data"),
        # All sessions of a lab come from one address. The usual limit for this is 60.
        "maxClientCnxns": 0,
        # Do not wait for the disk. The data survive the end of a process, and a lab needs no more than that.
        "forceSync": "no",
        "preAllocSize": 1024,
        # The bridge hears all that it missed one by one, however much it was (`zkbridge.zookeeper.learner`).
        "snapshotSizeFactor": 0,
        "autopurge.snapRetainCount": 3,
        "autopurge.purgeInterval": 1,
        "extendedTypesEnabled": "true",
        "4lw.commands.whitelist": "srvr,mntr,cons,ruok,conf",
        "admin.enableServer": "true",
        "admin.serverAddress": HOST,
        "admin.serverPort": own.admin,
        # This lets an ensemble with one server grow.
        "standaloneEnabled": "false",
        "reconfigEnabled": "true",
    }
    if ensemble.password:
        settings |= dict.fromkeys(QUORUM_LOGIN, "true")
    settings |= {f"server.{other}": spec for other, spec in (ensemble.specs() if specs is None else specs).items()}
    return "".join(f"{key}={value}\n" for key, value in settings.items())


def _one_line(path: Path) -> str:
    """The path as a Java properties file takes it."""
    text = str(path)
    if any(ord(character) < 32 for character in text):
        raise ValueError(f"A lab cannot run in {text!r}: the path contains a control character.")
    return text.replace("\\", "\\\\")


_SEAT = re.compile(r"server\.(\d{1,3})=([A-Za-z0-9_.\-\[\]:|]{3,600};[A-Za-z0-9_.\-\[\]:]{1,300})")


class LabServers:
    """The current servers of a lab. It plans and writes their files; the supervisor runs them. ``program`` makes the
    program of a server. ``changed`` is called before each change is carried out."""

    def __init__(
        self,
        ensemble: EnsemblePlan,
        program: Callable[[EnsemblePlan, int], Program],
        changed: Callable[[LabServers], None],
    ) -> None:
        self.ensemble = ensemble
        self._program = program
        self._changed = changed
        self._there = set(range(1, len(ensemble.ports) + 1))

    @property
    def members(self) -> tuple[Member, ...]:
        """All servers of the lab, also those that have not joined yet."""
        return tuple(member for member in self.ensemble.members if int(member.id) in self._there)

    @property
    def hosts(self) -> str:
        """The connect string."""
        return ",".join(member.address for member in self.members)

    def program(self, number: int) -> Program:
        return self._program(self.ensemble, number)

    def add(self, role: str, specs: Iterable[str]) -> tuple[int, str]:
        """Plan and write one more server, which knows ``specs`` (``server.1=…``) and itself. Returns its number and its
        own text. Raise `CommandError` if there are too many."""
        if role not in ("participant", "observer"):
            raise CommandError("bad-request", f"Unknown role {role[:40]!r}.", "Roles: participant, observer.")
        if len(self._there) >= MOST:
            raise CommandError(
                "too-many",
                f"The lab has {len(self._there)} servers, and the limit is {MOST}.",
                "Remove one first.",
            )
        told = _read(specs)
        number = len(self.ensemble.ports) + 1
        if number > HIGHEST_SERVER:
            raise CommandError("too-many", f"All {HIGHEST_SERVER} server IDs have been used.", "Start a new demo.")
        self.ensemble = self.ensemble.grown()
        spec = self.ensemble.spec(number, role)  # type: ignore[arg-type]
        self.ensemble.write_one(number, told | {number: spec})
        self._there.add(number)
        self._changed(self)
        return number, f"server.{number}={spec}"

    def drop(self, number: int) -> None:
        """Forget a server whose process has ended, and delete its files."""
        self._there.discard(number)
        self._changed(self)
        shutil.rmtree(self.ensemble.home(number), ignore_errors=True)

    def wipe(self, number: int) -> None:
        """Delete the data of a server whose process has ended, but keep its number."""
        shutil.rmtree(self.ensemble.home(number) / "data/version-2", ignore_errors=True)


def _read(specs: Iterable[str]) -> dict[int, str]:
    told: dict[int, str] = {}
    for line in specs:
        found = _SEAT.fullmatch(line)
        if found is None:
            raise CommandError("bad-request", f"Invalid server specification: {line[:80]!r}.")
        told[int(found[1])] = found[2]
    return told
