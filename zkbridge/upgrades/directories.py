"""Give the clusters' directories from before 6b722b96 an owner, and the name that says whose they are.

    KEY-CHECKSUM  Up to c2769996. The checksum is that of the connect string. Under a ``history_dir``, there is none.
    KEY           f0c7a7e5, with the connect string in a file.

Those releases did not tell a file's entry from a --zookeeper run, so a directory goes to the first that has its key.
"""

import contextlib
import itertools
import os
import re
import zlib
from collections.abc import Sequence
from pathlib import Path

import msgspec

from zkbridge import files
from zkbridge.common.clusters import Cluster, derive_name
from zkbridge.storage.directory import SET_ASIDE_FILE, StorageError, format_os_error, wait_until_unused
from zkbridge.storage.ownership import OWNER_FILE, Owner, OwnerKind
from zkbridge.upgrades.form_secrets import follow_renaming
from zkbridge.zookeeper.auth import read_principals

_CONNECT_STRING_FILE = "connect-string"
_LAST_RUN_FILE = "clusters-before-upgrade.json"


def read_last_run(web_dir: Path) -> list[Cluster]:
    """Return the clusters of the last ``serve`` from before 6b722b96, without the settings that no longer exist."""
    retained_keys = ("zookeeper", "title", "history_dir", "private", "digest_file", "digest_env", "sasl", "tls")
    with contextlib.suppress(OSError, ValueError, LookupError, AttributeError, TypeError):
        # Every later ``serve`` writes clusters-source, and then overwrites clusters.json with its own clusters.
        if not (web_dir / "clusters-source").exists() and not (web_dir / _LAST_RUN_FILE).exists():
            files.write_file(web_dir / _LAST_RUN_FILE, (web_dir / "clusters.json").read_bytes())
        tables = msgspec.json.decode((web_dir / _LAST_RUN_FILE).read_bytes())["clusters"]
        for table in tables.values():
            if table.get("digest_file"):  # Its user identifies the owner, and binds the invite links.
                table["digest_file"] = follow_renaming(table["digest_file"])
        return [
            msgspec.convert({"name": name} | {key: table[key] for key in retained_keys if key in table}, Cluster)
            for name, table in tables.items()
        ]
    return []


def list_earlier_roots(home: Path) -> list[Path]:
    """Return where the bridges of the earlier systemd units and Kubernetes manifests kept their directories."""
    return [home / "history", home / "zooscope/history"]


def upgrade(
    history_root: str,
    clusters: Sequence[Cluster],
    kind: OwnerKind,
    last_run: Sequence[Cluster] = (),
    home: Path | None = None,
) -> None:
    """Convert the directories of the ``clusters`` and of the ``last_run``.

    Args:
        home: The home whose `list_earlier_roots` have what now belongs in ``history_root``.

    Raises:
        StorageError: A directory is in use, or cannot be changed.
    """
    current = {cluster.name: cluster for cluster in clusters}
    try:
        for name, last in (current | {cluster.name: cluster for cluster in last_run}).items():
            if not (root := last.history_dir or history_root):
                continue
            earlier_roots = list_earlier_roots(home) if home and not last.history_dir else []
            for path, zookeeper in _find([Path(root), *earlier_roots], last):
                owner = Owner(
                    kind=kind if name in current else _infer_kind(last),
                    key=name,
                    zookeeper=zookeeper,
                    principals=read_principals(last),
                    private=last.private,
                )
                _convert(path, Path(root), owner)
            # A bridge that still had the earlier unit's --data-dir has converted its directory where it was.
            target = Path(root, Owner(kind, name).directory_name)
            for path in (earlier_root / target.name for earlier_root in earlier_roots):
                if os.path.exists(path / OWNER_FILE) and not os.path.exists(target):
                    wait_until_unused(path)
                    files.make_directory(target.parent)
                    files.move(path, target)
    except OSError as error:
        raise StorageError(f"Cannot upgrade {error.filename}: {format_os_error(error)}.") from None


def _find(roots: Sequence[Path], cluster: Cluster) -> list[tuple[Path, str]]:
    """Return a cluster's directories without an owner, each with its connect string, or with '' if that is unknown."""
    servers, slash, chroot = cluster.zookeeper.partition("/")
    normalized = ",".join(sorted(server.strip() for server in servers.split(","))) + slash + chroot
    with_checksum = f"{cluster.name}-{zlib.crc32(normalized.encode()):08x}"
    patterns = (cluster.name, f"{cluster.name}~*", f"{cluster.name}-{'[0-9a-f]' * 8}")
    ownerless = []
    for path in (path for root in dict.fromkeys(roots) for pattern in patterns for path in sorted(root.glob(pattern))):
        if any(os.path.exists(path / name) for name in (OWNER_FILE, SET_ASIDE_FILE)):
            continue
        if os.path.exists(path / _CONNECT_STRING_FILE):
            ownerless.append((path, (path / _CONNECT_STRING_FILE).read_text(errors="replace").strip()))
        elif not os.path.exists(path / "state.sqlite"):
            continue
        elif path.name == with_checksum or (path.name == cluster.name and cluster.history_dir):
            ownerless.append((path, cluster.zookeeper))
        elif path.name.startswith(f"{cluster.name}-"):  # The cluster had other servers then.
            ownerless.append((path, ""))
    return ownerless


def _infer_kind(cluster: Cluster) -> OwnerKind:
    is_named_after_server = cluster.name == derive_name(cluster.zookeeper.partition(",")[0].partition("/")[0])
    return "unnamed-run" if is_named_after_server else "entry"


def _convert(source: Path, root: Path, owner: Owner) -> None:
    """The owner is written last, so `_find` returns the directory again after a crash."""
    wait_until_unused(source)
    files.write_file(source / _CONNECT_STRING_FILE, owner.zookeeper.encode())
    # A history whose servers are unknown is set aside, and so is one beside a later history. It can be adopted.
    is_set_aside = not owner.zookeeper or re.search(r"~\d+$", source.name)
    numbered = (f"{owner.directory_name}~{number}" for number in itertools.count(1))
    names = itertools.chain([] if is_set_aside else [owner.directory_name], numbered)
    target = next(root / name for name in names if root / name == source or not os.path.exists(root / name))
    files.make_directory(root)
    files.move(source, target)
    files.write_file(target / OWNER_FILE, msgspec.json.encode(owner))
    files.delete_file(target / _CONNECT_STRING_FILE)
