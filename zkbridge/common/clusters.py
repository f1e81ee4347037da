"""Cluster configuration, from a file or from environment variables.

The configuration holds no passwords or digests, only the names of the files and variables that contain them. Error
messages name the file, table and key. They never include the value, because it can be a secret, as a URL often is.

The docstrings of the fields are the source of docs/reference/configuration.md.
"""

from __future__ import annotations

import difflib
import posixpath
import re
from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

import msgspec
from msgspec import Meta

from zkbridge.common import alert_rules
from zkbridge.common.alert_rules import Rule
from zkbridge.common.cluster_names import ClusterChoiceError, format_choices, resolve_name
from zkbridge.common.config_fields import InvalidFieldError, convert_fields
from zkbridge.protocol.alerts import Route
from zkbridge.protocol.prefixes import covers, get_prefixes_under, is_covered
from zkbridge.protocol.topics import InvalidTopicError, check_path

MAX_CLUSTERS = 40  # Each cluster has its own bridge process.
MAX_RECEIVERS = 20

# The minimum is 64 bytes, because detecting applications needs that much of each znode's data.
DEFAULT_PREVIEW_BYTES = 1_024
PREVIEW_BYTES_RANGE = range(64, 65_537)

# history_size_mb can also be 0, which disables the history.
DEFAULT_HISTORY_SIZE_MB = 1_000
HISTORY_SIZE_MB_RANGE = range(100, 100_000)

DEFAULT_RETENTION_DAYS = 30
RETENTION_DAYS_RANGE = range(1, 36_501)

DEFAULT_MAX_CHILDREN = 100_000
DEFAULT_JUTE_MAXBUFFER_BYTES = 1_048_575
JUTE_MAXBUFFER_RANGE = range(1_000_000_000)

# The placeholder connect string for ``zooscope datadir open``, which reads files instead of connecting to a server. The
# .invalid domain is reserved and never resolves (RFC 6761).
DATA_DIRECTORY_CONNECT_STRING = "data-directory.invalid:2181"

# Fields of this type are resolved relative to the directory of the configuration file.
LocalPath = Annotated[str, Meta(title="a path")]
VariableName = Annotated[
    str, Meta(pattern=r"^([A-Za-z_][A-Za-z0-9_]{0,99})?\Z", title="the name of an environment variable")
]
ZnodePaths = Annotated[tuple[str, ...], Meta(title="a list of znode paths")]
HISTORY_SIZE_VALUES = f"an integer from {HISTORY_SIZE_MB_RANGE[0]} to {HISTORY_SIZE_MB_RANGE[-1]}, or 0"


class Tls(msgspec.Struct, frozen=True, omit_defaults=True):
    """Enables TLS to ZooKeeper, even if the table is empty. The certificate and hostname are always verified."""

    ca: LocalPath = ""
    """PEM file with the trusted certificate authorities. Defaults to the system's trust store."""
    certificate: LocalPath = ""
    """PEM file with the client certificate, followed by its intermediate certificates."""
    key: LocalPath = ""
    """PEM file with the client certificate's private key."""
    key_password_file: LocalPath = ""
    """File with the password of an encrypted key."""


class Sasl(msgspec.Struct, frozen=True, omit_defaults=True):
    """SASL authentication to ZooKeeper."""

    mechanism: Literal["DIGEST-MD5", "GSSAPI"]
    """`GSSAPI` (Kerberos) uses the ticket of the bridge process and requires the `kerberos` extra."""
    user: str = ""
    """Username for DIGEST-MD5."""
    password_file: LocalPath = ""
    """File with the password for DIGEST-MD5."""
    password_env: VariableName = ""
    """Variable with the password, instead of `password_file`."""
    service: str = "zookeeper"
    """For GSSAPI, the service name in the servers' principal, `service/host`."""


class Heartbeat(msgspec.Struct, frozen=True, omit_defaults=True):
    """Tells a dead man's switch that Zooscope is monitoring the cluster. Set exactly one key."""

    url: Annotated[str, Meta(title="an http:// or https:// URL")] = ""
    """URL that is requested once a minute."""
    url_env: VariableName = ""
    """Variable with the URL, if the URL is a secret."""
    url_file: LocalPath = ""
    """File with the URL, if the URL is a secret."""


class Receiver(msgspec.Struct, frozen=True, omit_defaults=True):
    """One receiver of notifications. Set exactly one of the three keys for its URL."""

    url: str = ""
    """URL of a webhook or of a Slack incoming webhook, or an Apprise URL."""
    url_env: VariableName = ""
    """Variable with the URL, if the URL is a secret."""
    url_file: LocalPath = ""
    """File with the URL, if the URL is a secret. The Alerts tab of Settings uses this key."""
    severity: Literal["", "advice", "warning", "critical"] = ""
    """Lowest severity that the receiver gets. Routes without `to` then leave it out. By default, the routes decide."""


class Bridges(msgspec.Struct, frozen=True, omit_defaults=True):
    """Connects web processes to bridges on other hosts, with mutual TLS. Requires `listen` or `addresses`."""

    ca: LocalPath
    """PEM file with the only certificate authority that bridges and web processes trust."""
    certificate: LocalPath
    """PEM file with this host's certificate. On a bridge host, it must match the host's name in `addresses`."""
    key: LocalPath
    """PEM file with the certificate's private key."""
    listen: Annotated[str, Meta(title="a host:port address")] = ""
    """Address on which a bridge on this host listens, in addition to its Unix socket."""
    addresses: Annotated[tuple[str, ...], Meta(title="a list of host:port addresses")] = ()
    """All bridges of the cluster. If empty, web processes use the local Unix socket."""
    redis_url: Annotated[str, Meta(title="a redis:// or rediss:// URL")] = ""
    """Redis or Valkey server through which bridges publish updates to all web processes. Requires the `redis` extra."""
    redis_url_file: LocalPath = ""
    """File with the Redis URL, if the URL contains a password."""
    redis_url_env: VariableName = ""
    """Variable with the Redis URL, if the URL contains a password."""


class Cluster(msgspec.Struct, frozen=True, omit_defaults=True):
    """One ZooKeeper ensemble, or a chroot of one."""

    name: str
    """The cluster's key. Its state, its URL (`/c/NAME/`), alerts, grants and the audit log refer to it."""
    zookeeper: str = ""
    """Connect string: `host:port,host:port[/chroot]`. List every server, and put IPv6 addresses in brackets. Required,
    except for a `zooscope web` process without a configuration file."""
    title: Annotated[str, Meta(max_length=60)] = ""
    """Display name. Defaults to `NAME`, or without a configuration file to the first server's address."""
    label: Annotated[str, Meta(max_length=20)] = ""
    """Tag that is shown next to the title, such as `production`."""
    socket: LocalPath = ""
    """Unix socket of the cluster's bridge if you start it yourself. Defaults to `NAME.sock` in `ZOOSCOPE_STATE_DIR`."""
    tls: Tls | None = None
    sasl: Sasl | None = None
    digest_file: LocalPath = ""
    """File with `user:password` for ZooKeeper's `digest` authentication scheme."""
    digest_env: VariableName = ""
    """Variable with `user:password`, instead of `digest_file`."""
    allow_changes: bool = False
    """Allows users with the required permission to change znodes, expire sessions and reconfigure the ensemble."""
    protected: ZnodePaths = ()
    """Subtrees that no user can change. `/zookeeper` is always protected."""
    hidden: ZnodePaths = ()
    """Subtrees that no user can see, including admins."""
    redacted: ZnodePaths = ()
    """Subtrees whose znodes are shown without their data."""
    private: bool = False
    """Restricts the cluster to users who were granted `cluster.view` on this specific cluster."""
    preview_bytes: Annotated[int, Meta(ge=PREVIEW_BYTES_RANGE[0], le=PREVIEW_BYTES_RANGE[-1])] = DEFAULT_PREVIEW_BYTES
    """How much of each znode's data the bridge caches in memory and searches."""
    on_demand: bool = False
    """Reads only the znodes that someone opens, instead of mirroring the tree. There is then no history, and neither
    applications nor the tree are checked."""
    mirror_memory_mb: Annotated[int, Meta(ge=0, le=10_000_000)] = 0
    """Memory limit of the bridge's copy of the tree, in millions of bytes. If the tree needs more, znodes are read
    on demand. With 0, it is a fifth of the memory that is available to the bridge when it starts."""
    mirror_max_children: Annotated[int, Meta(ge=1_000, le=100_000_000)] = DEFAULT_MAX_CHILDREN
    """The most children of one znode that the mirror asks a server for. Beyond that, znodes are read on demand. A
    server needs an estimated 30 MB of free heap per 100,000 children."""
    admin_port: Annotated[int, Meta(ge=0, le=65_535)] = 0
    """Port of the AdminServer on every server. With 0, the AdminServer is not used."""
    jute_maxbuffer: Annotated[int, Meta(ge=0, le=JUTE_MAXBUFFER_RANGE[-1])] = 0
    """The `jute.maxbuffer` of the servers and their Java clients in bytes, for the health checks. Above 4 MB,
    loads and jobs read fewer values at a time. With 0, ZooKeeper's default of 1,048,575 is assumed."""
    jute_maxbuffer_extrasize: Annotated[int, Meta(ge=0, le=JUTE_MAXBUFFER_RANGE[-1])] = 0
    """The servers' `zookeeper.jute.maxbuffer.extrasize` in bytes. With 0, it equals `jute_maxbuffer`, as it does in
    ZooKeeper by default."""
    close_session_txn: bool = True
    """Set this to false if every server has `zookeeper.closeSessionTxn.enabled=false`, which lifts the limit that the
    health check `session-close-size` monitors."""
    learner: Literal["", "plain", "tls"] = ""
    """Enables the transaction stream from the leader's quorum port. Use `tls` if the servers have `sslQuorum=true`."""
    history_dir: LocalPath = ""
    """Directory for the history (znode changes, time travel, events, incidents and charts) and edited rules.
    Defaults to a subdirectory of Zooscope's home directory."""
    history_size_mb: Annotated[int, Meta(title=HISTORY_SIZE_VALUES)] = DEFAULT_HISTORY_SIZE_MB
    """Disk limit of the history, in millions of bytes. With 0, only edited rules are stored."""
    history_retention_days: Annotated[int, Meta(ge=RETENTION_DAYS_RANGE[0], le=RETENTION_DAYS_RANGE[-1])] = (
        DEFAULT_RETENTION_DAYS
    )
    """How long the history is retained."""
    alerts: dict[str, Rule] = {}
    routes: tuple[Route, ...] = ()
    receivers: dict[str, Receiver] = {}
    heartbeat: Heartbeat | None = None
    bridges: Bridges | None = None
    election_path: Annotated[str, Meta(title="a znode path")] = ""
    """Znode, such as `/zooscope`, under which the cluster's bridges elect the one that sends notifications. By default,
    every bridge sends them."""

    @property
    def is_data_directory(self) -> bool:
        return self.zookeeper == DATA_DIRECTORY_CONNECT_STRING

    @property
    def without_receivers(self) -> Cluster:
        """The settings that a bridge cannot change while it runs. That includes the variables that it has inherited."""
        heartbeat = self.heartbeat if self.heartbeat and self.heartbeat.url_env else None
        receivers = {name: receiver for name, receiver in self.receivers.items() if receiver.url_env}
        return msgspec.structs.replace(self, receivers=receivers, heartbeat=heartbeat)

    @property
    def has_credentials(self) -> bool:
        """Whether the bridge authenticates to ZooKeeper. Otherwise only its IP address identifies it."""
        has_certificate = self.tls is not None and bool(self.tls.certificate)
        return bool(self.digest_file or self.digest_env or self.sasl is not None or has_certificate)

    @property
    def bridge_secret_variables(self) -> tuple[str, ...]:
        """The environment variables with secrets that only this cluster's bridge needs."""
        names = (
            self.digest_env,
            self.sasl.password_env if self.sasl else "",
            self.heartbeat.url_env if self.heartbeat else "",
            *(receiver.url_env for receiver in self.receivers.values()),
        )
        return tuple(filter(None, names))

    @property
    def referenced_variables(self) -> tuple[str, ...]:
        """All environment variables that the configuration names in an ``*_env`` key."""
        redis = self.bridges.redis_url_env if self.bridges else ""
        return tuple(filter(None, (*self.bridge_secret_variables, redis)))


SUBTABLES: dict[str, type[msgspec.Struct]] = {
    "tls": Tls,
    "sasl": Sasl,
    "heartbeat": Heartbeat,
    "bridges": Bridges,
}

# Without a configuration file, this variable declares the receiver "webhook".
WEBHOOK_VARIABLE = "ZOOSCOPE_WEBHOOK_URL"

# Environment variables whose values are secrets. Unlike the other cluster variables, these may be set even when a
# configuration file is used, because the file can refer to them.
SECRET_VARIABLES = (
    "ZOOSCOPE_DIGEST",
    "ZOOSCOPE_SASL_PASSWORD",
    WEBHOOK_VARIABLE,
    "ZOOSCOPE_HEARTBEAT_URL",
    "ZOOSCOPE_BRIDGES_REDIS_URL",
)

_ALERTS = "alerts"
_ROUTES = "routes"
_RECEIVERS = "receivers"
_URL_KEYS = ("url", "url_env", "url_file")
_KEYS_WITHOUT_VARIABLE = (*SUBTABLES, _ALERTS, _ROUTES, _RECEIVERS, "name", "title", "socket")
_CLUSTER_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,59}")

# Users may try to put a secret directly in the file. This maps the keys that they might use to the supported keys.
_INLINE_SECRET_KEYS = {
    "password": "password_file or password_env",
    "digest": "digest_file or digest_env",
    "auth": "digest_file or digest_env",
    "key_password": "key_password_file",
}


class ConfigError(ValueError):
    """The configuration is invalid. The message is one line with the location and the reason."""


class _InvalidKeyError(Exception):
    """A key in a cluster's configuration is invalid. ``subtable`` names the nested table that contains it, if any."""

    def __init__(self, message: str, key: str = "", subtable: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.key = key
        self.subtable = subtable


def parse_clusters(document: Mapping[str, Any], file_name: str, directory: str) -> tuple[Cluster, ...]:
    """Parse a document of the form ``{"clusters": {name: table}}``.

    Relative paths are resolved against ``directory``. Raise `ConfigError` if the document is invalid.
    """
    for key in document.keys() - {"clusters"}:
        raise ConfigError(f"{file_name}: unknown key or table {key[:60]!r}. Only [clusters.NAME] tables are allowed.")
    tables = document.get("clusters")
    if not isinstance(tables, dict) or not tables:
        raise ConfigError(f"{file_name} defines no cluster. Add a [clusters.NAME] table.")
    if len(tables) > MAX_CLUSTERS:
        raise ConfigError(f"{file_name} has {len(tables)} clusters, but the maximum is {MAX_CLUSTERS}.")
    clusters = tuple(_from_table(name, table, file_name, directory) for name, table in tables.items())
    owners: dict[tuple[str, int] | None, str] = {}  # Sharing a bridge would expose one cluster to the other's users.
    for cluster in clusters:
        for address in cluster.bridges.addresses if cluster.bridges else ():
            owner = owners.setdefault(split_host_port(address.lower()), cluster.name)
            if owner != cluster.name:
                raise ConfigError(
                    f"{format_location(file_name, cluster.name, 'addresses', 'bridges')}: {address} is a bridge of "
                    f"the cluster {owner}. Give each cluster its own port, in both listen and addresses."
                )
    return clusters


def from_variables(environ: Mapping[str, str], title: str, directory: str) -> Cluster:
    """Build a cluster from the ``ZOOSCOPE_*`` environment variables.

    The cluster's name is derived from ``title``. Raise `ConfigError` if a variable is invalid.
    """
    table = read_variables(environ) | {"title": title}
    name = derive_name(title)
    try:
        return _build_cluster(name, table, directory, from_text=True)
    except _InvalidKeyError as error:
        key = "name" if error.key == "title" else error.key
        raise ConfigError(f"{format_location('', name, key, error.subtable)}: {error.message}") from None


def read_variables(environ: Mapping[str, str]) -> dict[str, Any]:
    """Return the table that the variables describe. Its values are text, and have not been validated."""

    def read_table(struct: type[msgspec.Struct], subtable: str = "") -> dict[str, Any]:
        keys = _list_keys_with_variable(struct)
        return {key: text for key in keys if (text := environ.get(get_variable_name(key, subtable), "").strip())}

    table = read_table(Cluster)
    for subtable, struct in SUBTABLES.items():
        if values := read_table(struct, subtable):
            table[subtable] = values
    _refer_to_secret_variables(table, environ)
    return table


def select_cluster(clusters: Sequence[Cluster], choice: str) -> Cluster:
    """Return the cluster with this name or title, or the only one if ``choice`` is empty. Raise `ConfigError`."""
    titles = {cluster.name: cluster.title for cluster in clusters}
    if not choice:
        if len(clusters) != 1:
            raise ConfigError(f"--cluster is required. Available: {format_choices(titles)}.")
        return clusters[0]
    try:
        name = resolve_name(choice, titles)
    except ClusterChoiceError as error:
        raise ConfigError(str(error)) from None
    return next(cluster for cluster in clusters if cluster.name == name)


def derive_name(title: str) -> str:
    return re.sub(r"[^A-Za-z0-9._-]+", "-", title).strip("-._")[:60] or "cluster"


def list_cluster_variables() -> list[str]:
    """Return the environment variables that configure a cluster when there is no configuration file.

    `SECRET_VARIABLES` are not included.
    """
    tables: dict[str, type[msgspec.Struct]] = {"": Cluster, **SUBTABLES}
    names = (
        get_variable_name(key, name) for name, struct in tables.items() for key in _list_keys_with_variable(struct)
    )
    return [name for name in names if name not in SECRET_VARIABLES]


def _list_keys_with_variable(struct: type[msgspec.Struct]) -> list[str]:
    # An ``*_env`` key needs no variable, because one of `SECRET_VARIABLES` can hold the secret itself.
    return [key for key in struct.__struct_fields__ if key not in _KEYS_WITHOUT_VARIABLE and not key.endswith("_env")]


def reject_cluster_variables(environ: Mapping[str, str], context: str, advice: str) -> None:
    """Raise `ConfigError` if any variable from `list_cluster_variables` is set.

    Call this in situations where those variables would be silently ignored.

    Args:
        environ: The environment variables.
        context: Completes the sentence "NAME would have no effect …".
        advice: A sentence that says what to do instead.
    """
    ignored = [name for name in list_cluster_variables() if environ.get(name, "").strip()]
    if ignored:
        raise ConfigError(f"{', '.join(ignored)} would have no effect {context}. {advice}")


def format_location(file_name: str, cluster_name: str, key: str, subtable: str = "") -> str:
    """Format the location of a setting for an error message: its file, table and key, or its environment variable."""
    if not file_name:
        variable = get_variable_name(key.removesuffix("_env"), subtable)
        return WEBHOOK_VARIABLE if subtable.startswith(_RECEIVERS) else variable
    table_name = f"clusters.{cluster_name}.{subtable}" if subtable else f"clusters.{cluster_name}"
    table = f"{file_name}, [{table_name}]"
    return f"{table}, {key}" if key else table


def get_variable_name(key: str, subtable: str = "") -> str:
    return "_".join(filter(None, ("ZOOSCOPE", subtable, key))).upper()


def _refer_to_secret_variables(table: dict[str, Any], environ: Mapping[str, str]) -> None:
    """Make ``table`` refer to secrets by the names of their environment variables.

    The table must not contain the secrets themselves, because the launcher writes the configuration to disk.
    """
    if environ.get("ZOOSCOPE_DIGEST") and "digest_file" not in table:
        table["digest_env"] = "ZOOSCOPE_DIGEST"
    if environ.get("ZOOSCOPE_SASL_PASSWORD") and "password_file" not in table.get("sasl", ()):
        table.setdefault("sasl", {}).setdefault("password_env", "ZOOSCOPE_SASL_PASSWORD")
    if environ.get(WEBHOOK_VARIABLE, "").strip():
        table[_RECEIVERS] = {"webhook": {"url_env": WEBHOOK_VARIABLE}}
    for subtable, key in (("heartbeat", "url"), ("bridges", "redis_url")):
        if table.get(subtable, {}).pop(key, ""):
            table[subtable][f"{key}_env"] = get_variable_name(key, subtable)


def _from_table(name: str, table: Any, file_name: str, directory: str) -> Cluster:
    if not _CLUSTER_NAME.fullmatch(name):
        message = "the name must be 1 to 60 letters, digits, '.', '_' or '-', and start with a letter or a digit."
        raise ConfigError(f"{format_location(file_name, name[:60], '')}: {message}")
    if not isinstance(table, dict):
        raise ConfigError(f"{format_location(file_name, name, '')} must be a table.")
    try:
        cluster = _build_cluster(name, table, directory, from_text=False)
        if not cluster.zookeeper.strip():
            raise _InvalidKeyError(
                "is required. Set it to the connect string, host:port,host:port[/chroot].", "zookeeper"
            )
        return cluster
    except _InvalidKeyError as error:
        raise ConfigError(f"{format_location(file_name, name, error.key, error.subtable)}: {error.message}") from None


def _build_cluster(name: str, table: Mapping[str, Any], directory: str, *, from_text: bool) -> Cluster:
    scalars = {key: value for key, value in table.items() if key not in (*SUBTABLES, _ALERTS, _ROUTES, _RECEIVERS)}
    _reject_unknown_keys(scalars, [key for key in Cluster.__struct_fields__ if key != "name"], "")
    values = _convert_table(scalars | {"name": name}, Cluster, "", directory, from_text)
    values["title"] = values.get("title") or name
    for subtable, struct in SUBTABLES.items():
        if subtable in table:
            values[subtable] = _build_subtable(table[subtable], struct, subtable, directory, from_text)
    values[_RECEIVERS] = _build_receivers(table.get(_RECEIVERS, {}), directory)
    values[_ALERTS] = _parse_rules(table.get(_ALERTS, {}))
    try:
        values[_ROUTES] = alert_rules.parse_routes(table.get(_ROUTES, []), values[_ALERTS])
    except alert_rules.InvalidRuleError as error:
        raise _InvalidKeyError(error.message, error.key, _ROUTES) from None
    for key in ("hidden", "redacted"):
        values[key] = _with_quota_paths(values.get(key, ()))
    cluster = Cluster(**values)
    _check_cluster(cluster)
    return cluster


def _build_subtable(table: Any, struct: type[msgspec.Struct], subtable: str, directory: str, from_text: bool) -> Any:
    if not isinstance(table, dict):
        raise _InvalidKeyError("must be a table.", subtable)
    _reject_unknown_keys(table, list(struct.__struct_fields__), subtable)
    return struct(**_convert_table(table, struct, subtable, directory, from_text))


def _build_receivers(tables: Any, directory: str) -> dict[str, Receiver]:
    if not isinstance(tables, dict) or len(tables) > MAX_RECEIVERS:
        raise _InvalidKeyError(
            f"must be at most {MAX_RECEIVERS} tables [clusters.NAME.receivers.RECEIVER].", _RECEIVERS
        )
    if not all(map(alert_rules.RECEIVER_NAME_PATTERN.fullmatch, tables)):
        raise _InvalidKeyError(
            "a receiver's name must be 1 to 60 letters, digits, spaces, '.', '_' or '-'.", _RECEIVERS
        )
    return {
        name: _build_subtable(table, Receiver, f"{_RECEIVERS}.{name}", directory, False)
        for name, table in tables.items()
    }


def _with_quota_paths(paths: tuple[str, ...]) -> tuple[str, ...]:
    """Add the subtrees that hold the quotas of ``paths``. They repeat the names of the znodes that have a quota.

    This applies under a chroot too, because zkCli's setquota then creates /zookeeper/quota inside the chroot. Paths in
    /zookeeper are skipped, so that parsing the result again, as the launcher's processes do, adds nothing.
    """
    quota_paths = (f"/zookeeper/quota{path}" for path in paths if path != "/" and not covers("/zookeeper", path))
    return tuple(dict.fromkeys((*paths, *quota_paths)))


def _parse_rules(tables: Any) -> dict[str, alert_rules.Rule]:
    try:
        return alert_rules.parse_rules(tables)
    except alert_rules.InvalidRuleError as error:
        raise _InvalidKeyError(error.message, error.key, f"{_ALERTS}.{error.name}" if error.name else _ALERTS) from None


def _reject_unknown_keys(table: Mapping[str, Any], valid_keys: list[str], subtable: str) -> None:
    for key in table:
        if key in valid_keys:
            continue
        if key in _INLINE_SECRET_KEYS:
            message = f"secrets are not allowed in the configuration file. Use {_INLINE_SECRET_KEYS[key]}."
        elif matches := difflib.get_close_matches(key, valid_keys, cutoff=0.7):
            message = f"unknown key. Did you mean {matches[0]}?"
        else:
            message = f"unknown key. Valid keys: {', '.join(valid_keys)}."
        raise _InvalidKeyError(message, key[:60], subtable)


def _convert_table(
    table: Mapping[str, Any], struct: type[msgspec.Struct], subtable: str, directory: str, from_text: bool
) -> dict[str, Any]:
    try:
        values = convert_fields(table, struct, from_text=from_text)
    except InvalidFieldError as error:
        raise _InvalidKeyError(error.message, error.name, subtable) from None
    for field in msgspec.structs.fields(struct):
        if field.type == LocalPath and values.get(field.name):
            values[field.name] = posixpath.join(directory, values[field.name])
    return values


def _check_cluster(cluster: Cluster) -> None:
    """Apply the rules that the field annotations cannot express."""
    for key in ("title", "label"):
        if not getattr(cluster, key).isprintable():
            raise _InvalidKeyError("must contain only printable characters.", key)
    for key in ("protected", "hidden", "redacted"):
        for path in getattr(cluster, key):
            if refusal := explain_unusable_path(path):
                raise _InvalidKeyError(f"must be a list of znode paths. {refusal}", key)
    if cluster.election_path:
        _check_election(cluster)
    if "/" in cluster.hidden:
        raise _InvalidKeyError("would hide the whole tree. Make the cluster private instead.", "hidden")
    for name, rule in cluster.alerts.items():
        if rule.path and is_covered(cluster.hidden, rule.path):
            message = "is hidden on this cluster, so it cannot be monitored. Move the rule to a cluster that shows it."
            raise _InvalidKeyError(message, "path", f"{_ALERTS}.{name}")
    if cluster.history_size_mb and cluster.history_size_mb not in HISTORY_SIZE_MB_RANGE:
        raise _InvalidKeyError(f"must be {HISTORY_SIZE_VALUES}.", "history_size_mb")
    if cluster.digest_file and cluster.digest_env:
        raise _InvalidKeyError("cannot be combined with digest_file.", "digest_env")
    if cluster.learner == "tls" and cluster.tls is None:
        raise _InvalidKeyError("'tls' requires the cluster's tls table, or ZOOSCOPE_TLS_CA.", "learner")
    if cluster.tls is not None:
        _check_tls(cluster.tls)
    if cluster.sasl is not None:
        _check_sasl(cluster.sasl)
    if cluster.bridges is not None:
        _check_bridges(cluster.bridges)
    for name, receiver in cluster.receivers.items():
        _require_exactly_one(receiver, f"{_RECEIVERS}.{name}", *_URL_KEYS)
    if cluster.heartbeat is not None:
        _require_exactly_one(cluster.heartbeat, "heartbeat", *_URL_KEYS)
        if cluster.heartbeat.url and not is_valid_url(cluster.heartbeat.url):
            raise _InvalidKeyError("must be an http:// or https:// URL.", "url", "heartbeat")


JOINED_PATHS = re.compile(r'[,;"\s]/')


def explain_unusable_path(path: str) -> str:
    """Return why ``path`` cannot be protected, hidden or redacted, or '' if it can.

    A pattern or a joined list is a valid path to ZooKeeper, so it would silently restrict nothing.
    """
    if "*" in path:
        return (
            "A path cannot contain '*', because wildcards are not supported. List each path. For a znode with a "
            "literal '*' in its name, list its parent."
        )
    if JOINED_PATHS.search(path):
        return (
            f"{path[:60]!r} looks like several paths. Separate them with commas in a variable, with lines in the form, "
            'and as ["/a", "/b"] in a file. If this is one znode, list an ancestor.'
        )
    try:
        check_path(path)
    except InvalidTopicError as error:
        return error.info.message
    return ""


def _require_exactly_one(table: msgspec.Struct, subtable: str, *keys: str) -> None:
    if sum(bool(getattr(table, key)) for key in keys) != 1:
        raise _InvalidKeyError(f"set exactly one of {', '.join(keys[:-1])} and {keys[-1]}.", keys[0], subtable)


def _check_election(cluster: Cluster) -> None:
    path = cluster.election_path
    concealed = (*cluster.hidden, *cluster.redacted)
    try:
        check_path(path)
    except InvalidTopicError as error:
        raise _InvalidKeyError(f"must be a znode path. {error.info.message}", "election_path") from None
    if path == "/" or covers("/zookeeper", path):
        raise _InvalidKeyError("must be a dedicated znode, such as /zooscope.", "election_path")
    if is_covered(concealed, path) or get_prefixes_under(concealed, path):
        raise _InvalidKeyError("must not be hidden or redacted, because Zooscope has to read it.", "election_path")


def _check_tls(tls: Tls) -> None:
    if tls.certificate and not tls.key:
        raise _InvalidKeyError("is required if certificate is set.", "key", "tls")
    if tls.key and not tls.certificate:
        raise _InvalidKeyError("is required if key is set.", "certificate", "tls")
    if tls.key_password_file and not tls.key:
        raise _InvalidKeyError("has no effect without a key.", "key_password_file", "tls")


def _check_sasl(sasl: Sasl) -> None:
    if sasl.mechanism == "DIGEST-MD5":
        if not sasl.user:
            raise _InvalidKeyError("is required for DIGEST-MD5.", "user", "sasl")
        _require_exactly_one(sasl, "sasl", "password_file", "password_env")
    elif sasl.password_file or sasl.password_env:
        key = "password_file" if sasl.password_file else "password_env"
        raise _InvalidKeyError("has no effect with GSSAPI, which uses a Kerberos ticket.", key, "sasl")


def _check_bridges(bridges: Bridges) -> None:
    listen_addresses = (bridges.listen,) if bridges.listen else ()
    for key, addresses in (("listen", listen_addresses), ("addresses", bridges.addresses)):
        for address in addresses:
            if split_host_port(address) is None:
                message = f"{address[:60]!r} is not a host:port address such as zoo1.example:7400."
                raise _InvalidKeyError(message, key, "bridges")
    if not bridges.listen and not bridges.addresses:
        raise _InvalidKeyError("is required. List the bridges that web processes connect to.", "addresses", "bridges")
    if sum(map(bool, (bridges.redis_url, bridges.redis_url_file, bridges.redis_url_env))) > 1:
        raise _InvalidKeyError("set only one of redis_url, redis_url_file and redis_url_env.", "redis_url", "bridges")
    if bridges.redis_url and not is_redis_url(bridges.redis_url):
        raise _InvalidKeyError("must be a redis:// or rediss:// URL.", "redis_url", "bridges")


def split_host_port(address: str) -> tuple[str, int] | None:
    """Split ``host:port``, where an IPv6 host is in brackets. Return None if the address is invalid."""
    match = re.fullmatch(r"(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):([0-9]{1,5})", address)
    if match is None or not 0 < int(match[2]) < 65_536:
        return None
    return match[1].strip("[]"), int(match[2])


def is_valid_url(url: str, *schemes: str) -> bool:
    """Return whether ``url`` is valid and uses one of ``schemes``. The default schemes are http and https."""
    try:
        parts = urlsplit(url)
        has_scheme = parts.scheme in (schemes or ("http", "https"))
        return has_scheme and bool(parts.hostname) and parts.port != 0 and url.isprintable()
    except ValueError:
        return False


def is_redis_url(url: str) -> bool:
    return is_valid_url(url, "redis", "rediss")
