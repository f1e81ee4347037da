"""Systems that elect with Curator: Druid, Flink, NiFi, Spark, Storm. Of those in line the lowest number leads."""

from __future__ import annotations

from zkbridge.applications.declarations import UUID, N, Place, State, System, in_line
from zkbridge.applications.decoding import decompress
from zkbridge.model.text import format_count

_LATCH, _LOCK = rf"_c_{UUID}-latch-{N}", rf"_c_{UUID}-lock-{N}"


def _first(line: Place) -> Place:
    """Who leads; the znode of the election itself, which nobody holds, where nobody does."""
    return next(iter(in_line(line)), line)


def _host(url: str) -> str:
    """'h:8081' of 'http://h:8081/x' and of 'pekko.tcp://flink@h:8081/x'."""
    return url.rpartition("://")[2].partition("/")[0].rpartition("@")[2]


# Druid: CuratorDruidNodeAnnouncer and CuratorDruidLeaderSelector


def _druid(at: Place, found: list[Place]) -> State | None:
    coordinator, overlord = _first(at["coordinator/_COORDINATOR"]), _first(at["overlord/_OVERLORD"])
    roles: dict[int, list[str]] = {}
    nodes: list[Place] = []
    for role in at["internal-discovery"].names:
        for node in at["internal-discovery"][role]:
            nodes.append(node)
            leads = role == "OVERLORD" and node.owner == overlord.owner
            roles.setdefault(node.owner, []).append("leading " * leads + role.lower().replace("_", " "))
    notes = {one.path: ", ".join(roles[one.owner]) for one in nodes}
    line = {one.owner for one in at["coordinator/_COORDINATOR"]}
    waiting = [one for one in nodes if one.owner in line]
    return State([(one, one.name) for one in nodes], coordinator, notes=notes, waiting=waiting)


DRUID = System(
    "Druid",
    rf"coordinator/_COORDINATOR/{_LATCH} overlord/_OVERLORD/{_LATCH} internal-discovery/.+/.+:\d+",
    "election",
    _druid,
    stays="internal-discovery",
    role="leading coordinator",
    leader_name=lambda latch: _host(latch.text),
    owns=frozenset(("announcements", "indexer", "loadQueue", "segments", "servedSegments")),
)

# Flink: ZooKeeperUtils. Contenders do not say who they are; the leader writes where its parts are


def _flink(at: Place, found: list[Place]) -> State | None:
    infos = [at["leader"][part]["connection_info"] for part in ("rest_server", "dispatcher", "resource_manager")]
    addresses = {one.owner: _host(_utf(one.first)) for one in reversed(infos) if one}
    jobs = at["execution-plans"].names or at["jobgraphs"].names  # the second until Flink 1.20
    if not (found or jobs):
        return None
    return State(
        [(one, addresses.get(one.owner, "")) for one in found],
        message=f"{format_count(len(jobs), 'job')}." * bool(jobs),
    )


def _utf(data: bytes) -> str:
    """The text at the beginning of what Java's ObjectOutputStream wrote: in a block, after its length."""
    return data[8 : 8 + int.from_bytes(data[6:8])].decode(errors="replace") if data[4:5] == b"w" else ""


FLINK = System(
    "Flink",
    rf"leader/latch/{_LATCH}",
    "election",
    _flink,
    stays="jobgraphs execution-plans",
    line=True,
    role="leading JobManager",
    owns=frozenset(("checkpoint-counter", "checkpoints", "jobs")),
)

# Spark: ZooKeeperLeaderElectionAgent and ZooKeeperPersistenceEngine. Masters do not say who they are. Workers have
# persistent znodes, which the leading master makes and deletes


def _spark(at: Place, found: list[Place]) -> State | None:
    kept = [name.partition("_")[0] for name in at["master_status"].names]
    if not at["master_status"] or not (at["leader_election"] or {"app", "driver", "worker"} & {*kept}):
        return None
    workers = kept.count("worker")
    return State([(one, one.text) for one in found], message=f"{format_count(workers, 'worker')}.")


SPARK = System(
    "Spark", rf"leader_election/{_LATCH}", "election", _spark, stays="master_status", line=True, role="leading master"
)

# NiFi: CuratorLeaderElectionManager. Each node stands in line for both roles


def _nifi(at: Place, found: list[Place]) -> State | None:
    coordinator, primary = _first(at["leaders/Cluster Coordinator"]), _first(at["leaders/Primary Node"])
    if not (at["leaders/Cluster Coordinator"] or at["leaders/Primary Node"]):
        return None
    notes = {one.path: "primary node" for one in found if one.owner == primary.owner != 0}
    return State([(one, one.text) for one in found], coordinator, notes=notes)


NIFI = System(
    "NiFi",
    rf"leaders/.+/{_LOCK}",
    "election",
    _nifi,
    stays="leaders",
    role="cluster coordinator",
    owns=frozenset(("components",)),
)

# Storm: LeaderElectorImp and StormClusterStateImpl

_STORMS = "assignments backpressure blobstore credentials errors logconfigs profilerconfigs storms workerbeats"


def _storm(at: Place, found: list[Place]) -> State | None:
    if not at["supervisors"]:
        return None
    line, supervisors = in_line(at["leader-lock"]), list(at["supervisors"])
    members = [(one, one.text) for one in line] + [(one, _hostname(one)) for one in supervisors]
    topologies = format_count(len(at["storms"].names), "topology", "topologies")
    says = f"{format_count(len(supervisors), 'supervisor')}, {topologies}."
    notes = {one.path: "supervisor" for one in supervisors}
    return State(members, _first(at["leader-lock"]), notes=notes, waiting=line, message=says)


def _hostname(supervisor: Place) -> str:
    """Field 2 of a SupervisorInfo, in Thrift's binary protocol: its type, its number, a length, the text."""
    _, _, text = decompress(supervisor.first, max_bytes=1_024).partition(b"\x0b\x00\x02")
    return text[4 : 4 + int.from_bytes(text[:4])].decode(errors="replace")


STORM = System(
    "Storm",
    rf"leader-lock/{_LATCH} supervisors/.+ nimbuses/.+",
    "election",
    _storm,
    stays="leader-lock",
    role="leading Nimbus",
    owns=frozenset(_STORMS.split()),
)
