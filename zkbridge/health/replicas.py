"""Decide whether the servers' copies of a znode differ, although clients keep writing to it.

Servers cannot be read at the same zxid, so two copies that differ prove nothing. Each candidate is therefore read three
times from every server, and between the rounds all servers catch up with everything that any of them has shown. If a
property is the same on one server in the first and the third round, it had that value throughout: every property
includes a zxid or a version, so it cannot have changed and changed back. A healthy server must then show the same value
in the second round.

A znode that is missing in the first and the third round proves nothing, because it may have existed in between.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field

from zkbridge.health.check import Check, CheckResult
from zkbridge.health.server_reports import format_servers
from zkbridge.model.observations import format_hex
from zkbridge.model.text import format_count
from zkbridge.model.znode import Znode
from zkbridge.protocol.base import Path

MAX_FINDINGS = 50

REPLICA_DIVERGENCE = Check(
    "replica-divergence",
    "Diverged replicas",
    "znode",
    impact="Clients see different data depending on their server. ZooKeeper does not repair this, and a diverged "
    "server can become the leader.",
    remedy="Decide which servers are correct, usually the majority, and make sure that one of them leads. Stop the "
    "diverged server, move `version-2` out of its `dataDir` and `dataLogDir`, and start it so that it copies the "
    "leader's tree. Then compare again.",
)

# Maps each server ID to that server's copy of one znode, or to None if the znode does not exist there. A server has no
# entry if it does not allow Zooscope to read even the znode's metadata.
Copies = Mapping[str, Znode | None]


@dataclass(frozen=True)
class _Property:
    """A part of a znode that is compared separately, so that frequent changes to the other parts cannot hide it.

    Attributes:
        get_value: Returns the value to compare, or None if it is not known.
    """

    summary: str
    get_value: Callable[[Znode], Hashable | None]
    describe: Callable[[Znode], str]


def _describe_creation(znode: Znode) -> str:
    owner = f" by session {format_hex(znode.session)}" if znode.session else ""
    return f"created at zxid {format_hex(znode.czxid)}{owner}"


def _describe_data(znode: Znode) -> str:
    return f"version {znode.version} (zxid {format_hex(znode.mzxid)}, {format_count(znode.data_length, 'byte')})"


# cversion, pzxid and numChildren are left out. They would report the parent of every missing znode as well.
_PROPERTIES = (
    _Property("The znode differs", lambda znode: (znode.czxid, znode.ctime, znode.session), _describe_creation),
    _Property("The data differs", lambda znode: (znode.mzxid, znode.version, znode.data_length), _describe_data),
    _Property(
        "The data differs, but not its version",
        lambda znode: None if znode.is_unreadable else (znode.mzxid, znode.data),
        lambda znode: "one value",
    ),
    _Property("The ACL differs", lambda znode: znode.aversion, lambda znode: f"ACL version {znode.aversion}"),
)


def is_replicated(absolute_path: Path) -> bool:
    """Return False for the znodes that each server writes locally, without a transaction."""
    is_quota_usage = absolute_path.startswith("/zookeeper/quota/") and absolute_path.endswith("/zookeeper_stats")
    return absolute_path != "/zookeeper/config" and not is_quota_usage


def describe_difference(before: Copies, current: Copies, after: Copies) -> str:
    """Return how the copies of a znode differ, given the three rounds of reads, or '' if no difference is proven."""
    unchanged = [
        (first, last)
        for server, first in before.items()
        if first is not None and (last := after.get(server)) is not None and first.czxid == last.czxid
    ]
    if not unchanged:
        return ""
    existing = {server: znode for server, znode in current.items() if znode is not None}
    if existing and (missing := [server for server in current if server not in existing]):
        session = next(iter(existing.values())).session
        owner = f" It is an ephemeral of session {format_hex(session)}." if session else ""
        return f"The znode exists on {format_servers(list(existing))}, but not on {format_servers(missing)}.{owner}"
    for compared in _PROPERTIES:
        servers_by_value: dict[Hashable, list[str]] = {}
        for server, znode in existing.items():
            if (value := compared.get_value(znode)) is not None:
                servers_by_value.setdefault(value, []).append(server)
        stable_values = {
            compared.get_value(first)
            for first, last in unchanged
            if compared.get_value(first) == compared.get_value(last)
        }
        if len(servers_by_value) > 1 and stable_values - {None}:
            groups = sorted(servers_by_value.values(), key=len, reverse=True)
            variants = (f"{compared.describe(existing[group[0]])} on {format_servers(group)}" for group in groups)
            return f"{compared.summary}: {'; '.join(variants)}."
    return ""


@dataclass
class Comparison:
    """The outcome of one comparison.

    Attributes:
        servers: The IDs of the servers that were compared.
        unavailable: Why each of the other servers could not be read.
        differences: The descriptions of the `MAX_FINDINGS` differing znodes that are closest to the root.
        unreadable_count: The number of znodes that at least one server did not allow Zooscope to read.
    """

    servers: Sequence[str]
    unavailable: Mapping[str, str]
    differences: dict[Path, str] = field(default_factory=dict)
    difference_count: int = 0
    unreadable_count: int = 0

    def add_difference(self, path: Path, description: str) -> None:
        self.difference_count += 1
        self.differences[path] = description
        if len(self.differences) > MAX_FINDINGS:
            del self.differences[max(self.differences, key=lambda path: (path.count("/"), path))]

    def keep_unverified(self, previous: Comparison) -> None:
        """Keep the differences of an earlier comparison if one of its servers is unavailable now."""
        if absent := [server for server in previous.servers if server in self.unavailable]:
            self.servers = [*self.servers, *absent]
            for path in previous.differences.keys() - self.differences.keys():
                self.add_difference(path, previous.differences[path])

    def build_result(self, scope_reasons: Sequence[str]) -> CheckResult:
        """Build the result. ``scope_reasons`` name the parts of the tree that the configuration excludes."""
        reasons = [f"Server {server} was not compared: {reason}." for server, reason in self.unavailable.items()]
        if len(self.servers) == 1 and not self.unavailable:
            return CheckResult(REPLICA_DIVERGENCE, skip_reason="There is only one server.")
        if self.unreadable_count:
            reasons.append(
                f"{format_count(self.unreadable_count, 'unreadable subtree')} could not be compared. Give Zooscope "
                "credentials with read access, and list every server in the connect string."
            )
        total = ""
        if self.difference_count > len(self.differences):
            total = f" In total, {self.difference_count:,} znodes differ; {len(self.differences)} are listed."
        findings = [
            REPLICA_DIVERGENCE.build_finding("critical", path, description + total)
            for path, description in sorted(self.differences.items())
        ]
        reason = " ".join([*reasons, *scope_reasons])
        return CheckResult(REPLICA_DIVERGENCE, findings, reason, "replicas", is_partial=True)
