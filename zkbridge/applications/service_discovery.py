"""Systems in which services only say where they are: HiveServer2, Kyuubi, Dubbo, DolphinScheduler."""

from __future__ import annotations

import re
from urllib.parse import unquote

from zkbridge.applications.declarations import N, Place, State, System
from zkbridge.model.text import format_count

# The address is at the start of a znode's name, which can be a megabyte long.
_MAX_ADDRESS_CHARS = 400

# ZooKeeperHiveHelper, and ZookeeperDiscoveryClient of Kyuubi, whose names are the same


def _hive(at: Place, found: list[Place]) -> State:
    return State([(one, _server_uri(one)) for one in found])


def _server_uri(server: Place) -> str:
    return re.split("[=;]", server.name[:_MAX_ADDRESS_CHARS])[1]


def _kyuubi(at: Place, found: list[Place]) -> State | None:
    """Its data are the address alone, where HiveServer2 writes its configuration. Engines of a user have an id."""
    own = "kyuubi" in at.path or any(one.text == _server_uri(one) or ";refId=" in one.name for one in found)
    return _hive(at, found) if own else None


_URI = rf"serverUri=.+;sequence={N}"
KYUUBI = System("Kyuubi", _URI, "registry", _kyuubi)
HIVE = System("HiveServer2", _URI, "registry", _hive)

# ZookeeperRegistry: one znode for each interface, below it providers and consumers, named by URLs

# Matches the percent-encoded URL, because decoding all of it would dominate the cost of a large registry.
_URL_AUTHORITY = re.compile(r"(?::|%3A)%2F%2F(.*?)(?:%2F|%3F|\?|\Z)", re.IGNORECASE | re.DOTALL)


def _address(url: Place) -> str:
    match = _URL_AUTHORITY.search(url.name[:_MAX_ADDRESS_CHARS])
    return unquote(match[1]) if match else ""


def _dubbo(at: Place, found: list[Place]) -> State:
    """A process is a provider of many interfaces, and has one session."""
    processes: dict[tuple[bool, str], Place] = {}
    for one in found:
        processes.setdefault((_consumes(one), _address(one)), one)
    providers = format_count(sum(not _consumes(one) for one in found), "provider")
    hosts = format_count(len({name.rpartition(":")[0] for consumes, name in processes if not consumes}), "host")
    offered, wanted = ({one.parent.parent.name for one in found if _consumes(one) is only} for only in (False, True))
    # Since Dubbo 3 a provider may tell only which application has the interface.
    vain = [name for name in sorted(wanted - offered) if not at["mapping"][name]]
    lacks = f"{vain[0]} has" if len(vain) == 1 else f"{len(vain):,} interfaces have"
    return State(
        [(one, name) for (_, name), one in sorted(processes.items())],
        message=f"{providers} on {hosts}.",
        problems=[f"{lacks} consumers, but no provider."] * bool(vain),
    )


def _consumes(url: Place) -> bool:
    return "/consumers/" in url.path


DUBBO = System("Dubbo", ".+/providers/.+%3A%2F%2F.+ .+/consumers/.+%3A%2F%2F.+", "registry", _dubbo)

# RegistryNodeType: each writes its heartbeat there


def _dolphin(at: Place, found: list[Place]) -> State | None:
    if not found:
        return State([]) if at["nodes/worker"] else None
    notes = {one.path: "master" if "/nodes/master/" in one.path else "worker" for one in found}
    masters = [*notes.values()].count("master")
    says = f"{format_count(masters, 'master')}, {format_count(len(found) - masters, 'worker')}."
    wrong = [] if masters else ["There is no master."]
    return State([(one, one.name) for one in found], notes=notes, message=says, problems=wrong)


DOLPHINSCHEDULER = System(
    "DolphinScheduler",
    r"nodes/master/.+:\d+ nodes/worker/.+:\d+ nodes/worker/.+/.+:\d+",
    "registry",
    _dolphin,
    stays="nodes/master",
    owns=frozenset(("lock",)),
)
