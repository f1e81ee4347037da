"""Apache Hadoop's name nodes and resource managers (see ActiveStandbyElector), and HBase (see ZNodePaths)."""

from __future__ import annotations

from zkbridge.applications.declarations import Place, State, System
from zkbridge.model.text import format_count


def _hdfs(at: Place, found: list[Place]) -> State:
    """Only the active one has a znode. Its data name name service, name node and host; those of YARN cluster and
    manager."""
    lock, crumb = at["ActiveStandbyElectorLock"], at["ActiveBreadCrumb"]
    said, before = lock.strings, crumb.strings
    # Who takes over writes itself there, once it has made sure that the last one is no longer active.
    fences = bool(lock and before and said != before)
    return State(
        [(lock, ["", *said][-1])] if lock else [],
        lock,
        notes={lock.path: said[1]} if len(said) > 2 else {},
        problems=[f"{before[-1]}, which was previously active, has not been fenced yet."] if fences else [],
    )


def _yarn(at: Place, found: list[Place]) -> State | None:
    said = at["ActiveStandbyElectorLock"].strings or at["ActiveBreadCrumb"].strings
    return _hdfs(at, found) if len(said) == 2 else None


_LOCK, _CRUMB = "ActiveStandbyElectorLock", "ActiveBreadCrumb"

YARN = System("YARN", _LOCK, "election", _yarn, stays=_CRUMB, role="active ResourceManager")
HDFS = System("HDFS", _LOCK, "election", _hdfs, stays=_CRUMB, role="active NameNode")


_OWN = """acl balancer draining flush-table-proc namespace online-snapshot region-in-transition region-normalizer
replication rsgroup snapshot-cleanup splitWAL switch table table-lock tokenauth"""


def _server(name: str) -> str:
    """The host of 'host,port,start'."""
    return name.partition(",")[0]


def _hbase(at: Place, found: list[Place]) -> State | None:
    master, backups, servers = at["master"], at["backup-masters"], at["rs"]
    if not (backups and servers):
        return None
    members = [(master, [*master.strings, ""][0])] if master else []
    members += [(one, _server(one.name)) for place in (backups, servers) for one in place]
    regions = list(servers)
    meta = at["meta-region-server"].strings
    return State(
        members,
        master,
        notes={one.path: "region server" + ", has hbase:meta" * (_server(one.name) in meta) for one in regions},
        waiting=list(backups),
        message=format_count(len(regions), "region server") + "." if regions else "",
        problems=[] if regions else ["There is no region server."],
        expected_members=meta[:1],
    )


HBASE = System(
    "HBase",
    r"rs/.+,\d+,\d+ backup-masters/.+,\d+,\d+ master",
    "election",
    _hbase,
    stays="backup-masters",
    role="active master",
    stable_names=True,
    owns=frozenset(_OWN.split()),
)
