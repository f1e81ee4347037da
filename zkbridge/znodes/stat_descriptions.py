"""Explains each field of a znode's stat: what it means for this znode. Pure."""

from __future__ import annotations

from datetime import UTC, datetime

from msgspec.structs import replace

from zkbridge.model.observations import format_hex
from zkbridge.model.text import format_count
from zkbridge.model.znode import Znode
from zkbridge.protocol.znodes import ReportedZnodeKind, StatField, get_sequence_number
from zkbridge.zookeeper.requests import CONFIG

_TTL_BITS = (1 << 40) - 1

OVERFLOWED = "This 32-bit counter has overflowed."


def explain(path: str, znode: Znode, holder: str, kind: ReportedZnodeKind) -> list[StatField]:
    """``holder`` is the name of the node that owns it, or ''."""
    explanations = [
        StatField("czxid", format_hex(znode.czxid), _transaction(znode.czxid, "created this znode")),
        StatField("ctime", _moment(znode.ctime), "Creation time, by the leader's clock."),
        StatField("mzxid", format_hex(znode.mzxid), _modified(znode)),
        StatField("mtime", _moment(znode.mtime), _written(znode)),
        StatField("pzxid", format_hex(znode.pzxid), _parented(znode)),
        StatField("version", str(znode.version), _version(znode)),
        StatField("cversion", str(znode.cversion), _children_version(znode)),
        StatField("aversion", str(znode.aversion), _acl_version(znode)),
        StatField("ephemeralOwner", format_hex(znode.owner), _owner(znode, holder, kind)),
        StatField("dataLength", f"{znode.data_length:,}", _length(znode)),
        StatField("numChildren", f"{znode.num_children:,}", _children(path, znode)),
    ]
    overrides = _explain_builtin(path, znode)
    return [replace(entry, description=overrides.get(entry.field, entry.description)) for entry in explanations]


def _explain_builtin(path: str, znode: Znode) -> dict[str, str]:
    """Explain the placeholder values of the znodes that ZooKeeper creates itself, without a transaction."""
    overrides = {}
    if znode.ctime == 0:
        overrides["ctime"] = "ZooKeeper records no creation time for its built-in znodes."
        overrides["mtime"] = "Time of the last data change." if znode.mtime else "The data has never been modified."
    if path == CONFIG and znode.version == -1:
        overrides["mzxid"] = "The version of the ensemble's configuration."
        overrides["version"] = "Always -1: servers do not count writes to the configuration."
    if path == CONFIG and znode.aversion == -1:
        overrides["aversion"] = "ZooKeeper sets it to -1 when it creates this znode."
    return overrides


def _transaction(zxid: int, did: str) -> str:
    if zxid == 0:
        return "ZooKeeper created it before any transaction."
    return f"Transaction {zxid & 4294967295:,} of epoch {zxid >> 32} {did}."


def _moment(ms: int) -> str:
    if ms == 0:
        return "not set"
    try:
        return datetime.fromtimestamp(ms / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S.%f")[:-3] + " UTC"
    except (OverflowError, OSError, ValueError):
        return f"{ms} ms"


def _modified(znode: Znode) -> str:
    if znode.mzxid == znode.czxid:
        return "Same as czxid: the data has not changed since creation."
    return _transaction(znode.mzxid, "last modified the data")


def _written(znode: Znode) -> str:
    if znode.mzxid == znode.czxid:
        return "Same as ctime: the data has not changed since creation."
    return f"Time of the last data change, {_after(znode.mtime - znode.ctime)} creation."


def _after(ms: int) -> str:
    if ms < 0:
        return "which clock skew places before"
    for size, word in ((86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")):
        if ms >= size:
            return format_count(ms // size, word) + " after"
    return f"{ms} ms after"


def _parented(znode: Znode) -> str:
    if znode.pzxid == znode.czxid:
        return "Same as czxid: this znode has never had children."
    return _transaction(znode.pzxid, "last created or deleted a child")


def _version(znode: Znode) -> str:
    if znode.version == 0:
        return "The data has not changed since creation."
    if znode.version < 0:
        return OVERFLOWED
    return f"The data has been written {_times(znode.version)} since creation."


def _times(number: int) -> str:
    return {1: "once", 2: "twice"}.get(number, f"{number:,} times")


def _children_version(znode: Znode) -> str:
    if znode.kind == "ephemeral":
        return "Always 0: an ephemeral znode has no children."
    if znode.cversion + znode.num_children < 0:
        return OVERFLOWED
    if znode.cversion <= 0:
        return "No child has ever been created or deleted."
    created, odd = divmod(znode.cversion + znode.num_children, 2)
    words = f"Children have been created or deleted {_times(znode.cversion)}"
    if odd or created < znode.num_children:
        return words + "."
    return f"{words}: {created:,} created, {created - znode.num_children:,} deleted."


def _acl_version(znode: Znode) -> str:
    if znode.aversion == 0:
        return "The ACL has not changed since creation."
    if znode.aversion < 0:
        return OVERFLOWED
    return f"The ACL has been set {_times(znode.aversion)} since creation."


def _owner(znode: Znode, holder: str, kind: ReportedZnodeKind) -> str:
    if znode.kind == "ephemeral":
        whose = holder or "unknown client"
        return (
            f"Ephemeral: owned by session {format_hex(znode.owner)} ({whose}), and deleted when that session "
            "closes or expires."
        )
    if znode.kind == "container":
        return "Container: ZooKeeper deletes it some time after its last child is deleted."
    if znode.kind == "ttl":
        seconds = (znode.owner & _TTL_BITS) / 1000
        return f"TTL: ZooKeeper deletes it after {seconds:g} s without children or writes."
    if kind == "persistent":
        return "0: not owned by a session. It exists until it is deleted."
    return "0: not owned by a session. It is a persistent, container or TTL znode; ZooKeeper does not report which."


def _length(znode: Znode) -> str:
    return "It has no data." if znode.data_length == 0 else f"It has {format_count(znode.data_length, 'byte')}."


def _children(path: str, znode: Znode) -> str:
    if znode.kind == "ephemeral":
        return "An ephemeral znode cannot have children."
    if znode.num_children == 0:
        return "It has no children."
    return f"It has {format_count(znode.num_children, 'child', 'children')}."


def kind_words(name: str, znode: Znode) -> str:
    """'An ephemeral sequential znode'. A znode without an owner may also be a container or have a TTL, which ZooKeeper
    does not show."""
    known = {"persistent": "", "ephemeral": "ephemeral", "container": "container", "ttl": "TTL"}[znode.kind]
    number = "sequential" if get_sequence_number(name) is not None else ""
    words = " ".join(word for word in (known, number, "znode") if word)
    return f"{'An' if words[0] == 'e' else 'A'} {words}"


def session_words(session: int) -> str:
    return f"session {format_hex(session)}"
