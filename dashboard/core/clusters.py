"""The clusters of this web process, and the cluster of a request."""

import importlib.util
import json
import os
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from django.conf import settings
from django.http import HttpRequest
from msgspec.structs import replace

from zkbridge.protocol.clusters import (
    Cluster,
    ConfigError,
    format_location,
    from_variables,
    is_redis_url,
    parse_clusters,
    reject_cluster_variables,
)

MAX_CONFIG_FILE_BYTES = 1_048_576
"""Bytes that a configuration file can have."""


def get_cluster(request: HttpRequest) -> Cluster:
    """The cluster of ``request``: the one in its address, or the first."""
    return get_scope_cluster(getattr(request, "scope", {}))


def get_scope_cluster(scope: Mapping[str, Any]) -> Cluster:
    """The cluster of a socket, or of something else with a scope."""
    found: Cluster | None = scope.get("cluster")
    return found or settings.CLUSTERS[0]


def get_hubs(request: HttpRequest) -> Sequence[tuple[Cluster, Any]]:
    """All clusters with their hubs. Below ``/c/NAME`` only this one."""
    scope = getattr(request, "scope", {})
    here = [(get_cluster(request), scope.get("hub"))]
    return here if request.META.get("SCRIPT_NAME", "") != settings.PREFIX else scope.get("hubs") or here


def get_other_hubs(request: HttpRequest) -> Sequence[tuple[Cluster, Any]]:
    """All clusters but the one of ``request``, with their hubs."""
    here = get_cluster(request).name
    return [(cluster, hub) for cluster, hub in getattr(request, "scope", {}).get("hubs", ()) if cluster.name != here]


def get_url_prefix(name: str) -> str:
    """Where the addresses of this cluster begin. Those of the first one also begin at the home page."""
    return f"{settings.PREFIX}/c/{name}"


def url_prefixes(request: HttpRequest) -> dict[str, str]:
    """For all templates. All addresses begin with ``home``, and those of the request's cluster with ``root``."""
    return {"home": settings.PREFIX, "root": request.META.get("SCRIPT_NAME", "")}


def load(environ: Mapping[str, str], title: str, socket: Path, state_dir: Path) -> tuple[Cluster, ...]:
    """The clusters in the file ZOOSCOPE_CONFIG, with sockets in ``run`` by default. Without a file, the cluster from
    the environment, with the name ``title`` and the socket ``socket``. Raise `ConfigError`."""
    file = environ.get("ZOOSCOPE_CONFIG", "").strip()
    if not file:
        return (replace(from_variables(environ, title, str(Path.cwd())), socket=str(socket)),)
    reject_variables_beside_file(environ)
    return tuple(
        replace(cluster, socket=cluster.socket or str(state_dir / f"{cluster.name}.sock"))
        for cluster in read_config_file(Path(file))
    )


def reject_variables_beside_file(environ: Mapping[str, str]) -> None:
    """Raise `ConfigError` if the environment has cluster settings, which a configuration file does not inherit."""
    reject_cluster_variables(environ, "with a configuration file", "Set it in the file, for each cluster, or unset it.")


def resolve_redis_url(cluster: Cluster, file: str = "") -> Cluster:
    """``cluster`` with the address of its Redis from where it is kept. Raise `ConfigError`. ``file``: where the settings
    are, if not where ZOOSCOPE_CONFIG says."""
    bridges = cluster.bridges
    key = next((key for key in ("redis_url_env", "redis_url_file", "redis_url") if getattr(bridges, key, "")), "")
    if bridges is None or not key:
        return cluster
    location = format_location(file or os.environ.get("ZOOSCOPE_CONFIG", ""), cluster.name, key, "bridges")
    try:
        redis_url = {
            "redis_url_env": lambda: os.environ.get(bridges.redis_url_env, ""),
            "redis_url_file": lambda: Path(bridges.redis_url_file).read_text(),
            "redis_url": lambda: bridges.redis_url,
        }[key]().strip()
    except (OSError, UnicodeDecodeError) as error:
        reason = getattr(error, "strerror", None) or "not a text file"
        raise ConfigError(f"{location}: {bridges.redis_url_file} cannot be read: {reason}.") from None
    if not is_redis_url(redis_url):
        raise ConfigError(f"{location}: must contain a redis:// or rediss:// URL.")
    if importlib.util.find_spec("redis") is None:
        raise ConfigError(f"{location}: requires the redis extra: pip install 'zooscope[redis]'.")
    return replace(cluster, bridges=replace(bridges, redis_url=redis_url))


def read_config_file(file: Path) -> tuple[Cluster, ...]:
    """The clusters in a file, which is TOML or, if its name ends so, JSON. Raise `ConfigError`."""
    try:
        content = file.read_bytes()
        if len(content) > MAX_CONFIG_FILE_BYTES:
            raise ConfigError(f"{file} has {len(content)} bytes, but the limit is {MAX_CONFIG_FILE_BYTES}.")
        text = content.decode()
        document: Any = json.loads(text) if file.suffix == ".json" else tomllib.loads(text)
    except OSError as error:
        raise ConfigError(f"{file} cannot be read: {error.strerror or error}.") from None
    except UnicodeDecodeError:
        raise ConfigError(f"{file} is not UTF-8 text.") from None
    except tomllib.TOMLDecodeError as error:
        raise ConfigError(f"{file} is not valid TOML: {error}.") from None
    except (json.JSONDecodeError, RecursionError):
        raise ConfigError(f"{file} is not valid JSON.") from None
    if not isinstance(document, dict):
        raise ConfigError(f"{file} must contain a JSON object.")
    return parse_clusters(document, str(file), str(file.absolute().parent))
