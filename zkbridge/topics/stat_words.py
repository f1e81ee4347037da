"""Explains each field of a znode's stat: what it means for this znode. Pure."""

from __future__ import annotations

from datetime import UTC, datetime

from msgspec.structs import replace

from zkbridge.model.observations import hexadecimal
from zkbridge.model.text import count
from zkbridge.model.znode import Znode, sequence_of
from zkbridge.protocol.znodes import Explained, ShownKind
from zkbridge.zookeeper.requests import CONFIG

_TTL_BITS = (1 << 40) - 1

OVERFLOWED = "There were more changes than the counter can hold, so it has overflowed."


def explain(path: str, znode: Znode, holder: str, kind: ShownKind) -> list[Explained]:
    """``holder`` is the name of the node that owns it, or ''."""
    explanations = [
        Explained("czxid", hexadecimal(znode.czxid), _transaction(znode.czxid, "created it")),
        Explained(
            "ctime", _moment(znode.ctime), "When it was created, by the clock of the server that led the ensemble."
        ),
        Explained("mzxid", hexadecimal(znode.mzxid), _modified(znode)),
        Explained("mtime", _moment(znode.mtime), _written(znode)),
        Explained("pzxid", hexadecimal(znode.pzxid), _parented(znode)),
        Explained("version", str(znode.version), _version(znode)),
        Explained("cversion", str(znode.cversion), _children_version(znode)),
        Explained("aversion", str(znode.aversion), _acl_version(znode)),
        Explained("ephemeralOwner", hexadecimal(znode.owner), _owner(znode, holder, kind)),
        Explained("dataLength", f"{znode.data_length:,}", _length(znode)),
        Explained("numChildren", f"{znode.num_children:,}", _children(path, znode)),
    ]
    overrides = _explain_builtin(path, znode)
    return [replace(entry, words=overrides.get(entry.field, entry.words)) for entry in explanations]


def _explain_builtin(path: str, znode: Znode) -> dict[str, str]:
    """Explain the placeholder values of the znodes that ZooKeeper creates itself, without a transaction."""
    overrides = {}
    if znode.ctime == 0:
        overrides["ctime"] = "ZooKeeper records no creation time for its built-in znodes."
        overrides["mtime"] = "When its data were last written." if znode.mtime else "Its data have never been written."
    if path == CONFIG and znode.version == -1:
        overrides["mzxid"] = "The version of the ensemble's configuration."
        overrides["version"] = "Always -1: servers do not count writes to the configuration."
    if path == CONFIG and znode.aversion == -1:
        overrides["aversion"] = "ZooKeeper sets it to -1 when it creates this znode."
    return overrides


def _transaction(zxid: int, did: str) -> str:
    if zxid == 0:
        return "ZooKeeper created it before any transaction."
    return f"Transaction {zxid & 0xFFFFFFFF:,} of the ensemble's epoch {zxid >> 32} {did}."


def _moment(ms: int) -> str:
    if ms == 0:
        return "not set"
    try:
        return datetime.fromtimestamp(ms / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S.%f")[:-3] + " UTC"
    except (OverflowError, OSError, ValueError):
        return f"{ms} ms"


def _modified(znode: Znode) -> str:
    if znode.mzxid == znode.czxid:
        return "The same as czxid: nobody has written its data since it was created."
    return _transaction(znode.mzxid, "was the last to write its data")


def _written(znode: Znode) -> str:
    if znode.mzxid == znode.czxid:
        return "The same time as ctime: nobody has written it since."
    return f"When its data were last written, {_after(znode.mtime - znode.ctime)} it was created."


def _after(ms: int) -> str:
    if ms < 0:
        return "by the servers' clocks before"
    for size, word in ((86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")):
        if ms >= size:
            return count(ms // size, word) + " after"
    return f"{ms} ms after"


def _parented(znode: Znode) -> str:
    if znode.pzxid == znode.czxid:
        return "The same as czxid: it has never had a child."
    return _transaction(znode.pzxid, "was the last to create or delete a child of it")


def _version(znode: Znode) -> str:
    if znode.version == 0:
        return "Nobody has written its data since it was created."
    if znode.version < 0:
        return OVERFLOWED
    return f"Its data have been written {_times(znode.version)} since it was created."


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
        return "Its access rules have not been set again since it was created."
    if znode.aversion < 0:
        return OVERFLOWED
    return f"Its access rules have been set {_times(znode.aversion)} since it was created."


def _owner(znode: Znode, holder: str, kind: ShownKind) -> str:
    if znode.kind == "ephemeral":
        whose = holder or "a session of which Zooscope knows only the id"
        return (
            f"Ephemeral: it belongs to session {hexadecimal(znode.owner)} ({whose}), and is deleted when "
            "that session ends."
        )
    if znode.kind == "container":
        return "Container: ZooKeeper deletes it some time after its last child is gone."
    if znode.kind == "ttl":
        seconds = (znode.owner & _TTL_BITS) / 1000
        return f"TTL: ZooKeeper deletes it when it has no children and nobody has written it for {seconds:g} s."
    if kind == "persistent":
        return "0: no session owns it. It stays until somebody deletes it."
    return "0: no session owns it. It is persistent, a container or a TTL znode; ZooKeeper does not say which."


def _length(znode: Znode) -> str:
    return "It has no data." if znode.data_length == 0 else f"It has {count(znode.data_length, 'byte')}."


def _children(path: str, znode: Znode) -> str:
    if znode.kind == "ephemeral":
        return "An ephemeral znode cannot have children."
    if znode.num_children == 0:
        return "It has no children."
    return f"It has {count(znode.num_children, 'child', 'children')}."


def kind_words(name: str, znode: Znode) -> str:
    """'An ephemeral sequential znode'. A znode without an owner may also be a container or have a TTL, which ZooKeeper
    does not show."""
    known = {"persistent": "", "ephemeral": "ephemeral", "container": "container", "ttl": "TTL"}[znode.kind]
    number = "sequential" if sequence_of(name) is not None else ""
    words = " ".join(word for word in (known, number, "znode") if word)
    return f"{'An' if words[0] == 'e' else 'A'} {words}"


def session_words(session: int) -> str:
    return f"session {hexadecimal(session)}"
