"""The configuration of a cluster.

It has no secrets, only the names of files and variables with secrets.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping
from typing import Any, Literal
from urllib.parse import urlsplit

import msgspec

from zkbridge.protocol import alert_rules
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.prefixes import at, below, covers
from zkbridge.protocol.topics import BadTopic, check_path

PREVIEW = 1_024
"""Bytes of each znode's data that a bridge keeps by default."""

PREVIEWS = range(64, 65_537)
"""The allowed values. With fewer bytes, Zooscope could not recognise services and addresses."""


HISTORY_SIZE = 1_000
"""MB that the history of a cluster may have on disk by default."""

HISTORY_SIZES = range(100, 100_000)
HISTORY_DAYS = range(1, 36_501)
"""The allowed values. A size of 0 turns the history off."""


class Tls(msgspec.Struct, frozen=True, omit_defaults=True):
    """PEM files. The certificate and the host name of a server are always checked, with ``ca`` or with the authorities
    that this machine trusts."""

    ca: str = ""
    certificate: str = ""
    """The bridge's own certificate, followed by those that lead to its authority."""
    key: str = ""
    key_password_file: str = ""


class Sasl(msgspec.Struct, frozen=True, omit_defaults=True):
    """How the bridge logs in. With GSSAPI it uses the ticket that Kerberos finds for this process."""

    mechanism: Literal["DIGEST-MD5", "GSSAPI"]
    user: str = ""
    password_file: str = ""
    password_env: str = ""
    service: str = "zookeeper"


class Webhook(msgspec.Struct, frozen=True, omit_defaults=True):
    """The address for alerts: one of the two."""

    url: str = ""
    url_env: str = ""
    """The environment variable with the address, if the address is a secret."""


class Notices(msgspec.Struct, frozen=True, omit_defaults=True):
    """Where alerts are sent for people to read: one of the two. All addresses are secrets."""

    urls_file: str = ""
    """A file with addresses of Apprise's, one a line."""
    urls_env: str = ""
    """A variable that holds them, with blanks between."""


class Bridges(msgspec.Struct, frozen=True, omit_defaults=True):
    """How web processes reach the bridges of a cluster on other hosts. Both sides show a certificate, and trust only
    those of ``ca``. All three are PEM files."""

    ca: str
    certificate: str
    """This host's own. It has a name or address of this host, as in ``addresses``."""
    key: str
    listen: str = ""
    """``host:port`` at which a bridge on this host listens, besides its Unix socket."""
    addresses: tuple[str, ...] = ()
    """``host:port`` of each bridge. A web process uses the first that answers. Without any, it uses the Unix socket."""
    redis_url: str = ""
    """The address of a Redis through which bridges send topics to all web processes at once."""
    redis_url_file: str = ""
    redis_url_env: str = ""
    """A file or an environment variable with this address, if it has a password."""


class Cluster(msgspec.Struct, frozen=True, omit_defaults=True):
    """One cluster: its servers, how the bridge logs in, and what people may do."""

    name: str
    """Used in addresses (``/c/NAME/``), grants and audit rows."""
    zookeeper: str = ""
    """The connect string; '' if it is not known, as in a web process that was started by hand."""
    title: str = ""
    """Its name on pages."""
    label: str = ""
    """The kind of cluster, such as 'production'. Pages show it beside the title."""
    socket: str = ""
    """Path of its bridge's Unix socket."""
    tls: Tls | None = None
    sasl: Sasl | None = None
    digest_file: str = ""
    digest_env: str = ""
    """Where ``user:password`` is, for ZooKeeper's scheme 'digest'."""
    allow_changes: bool = False
    """Whether people with the permission can change the cluster: its znodes, sessions and members."""
    protected: tuple[str, ...] = ()
    hidden: tuple[str, ...] = ()
    redacted: tuple[str, ...] = ()
    """Lists of paths, each with everything below: protected from changes; hidden; and shown without data."""
    private: bool = False
    """Whether only people with a grant of ``cluster.view`` for exactly this cluster may look."""
    preview_bytes: int = PREVIEW
    """One of `PREVIEWS`."""
    admin_port: int = 0
    """The port of AdminServer on every server; 0 if it is not known, and then AdminServer is not asked."""
    learner: Literal["", "plain", "tls"] = ""
    """Whether the bridge hears every transaction from the leader, and how the servers connect to each other there. ''
    for no."""
    history_dir: str = ""
    """The folder for plots and for the history of changes. With '', plots are kept in memory only, and the history is
    where Zooscope keeps its own files."""
    history_size_mb: int = HISTORY_SIZE
    """MB; one of `HISTORY_SIZES`, or 0 for no history."""
    history_retention_days: int = 30
    """One of `HISTORY_DAYS`."""
    alerts: dict[str, Rule] | None = None
    """The rules of alerts by name; None for `zkbridge.protocol.alert_rules.DEFAULTS`."""
    webhook: Webhook | None = None
    notices: Notices | None = None
    bridges: Bridges | None = None
    election_path: str = ""
    """The znode below which several bridges for this cluster elect the one that sends alerts. With '', each sends."""

    @property
    def signs_in(self) -> bool:
        """Whether the bridge has an identity in the ensemble. Otherwise only its address is known there."""
        certified = self.tls is not None and bool(self.tls.certificate)
        return bool(self.digest_file or self.digest_env or self.sasl is not None or certified)


# How clusters are described: in tables of a file, or, where there is but one, in variables. Pure, and strict.
#
# What cannot be used is refused by the names of file, table and key. No value but a path of a znode is repeated, for it
# may be a secret.

MOST = 40
"""Clusters that one Zooscope can show, because each has its own process."""

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,59}")
_VARIABLE = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,99}")
_PARTS: dict[str, type[Tls | Sasl | Webhook | Notices | Bridges]] = {
    "bridges": Bridges,
    "tls": Tls,
    "sasl": Sasl,
    "webhook": Webhook,
    "notices": Notices,
}
_ALERTS = "alerts"
_NOT_FROM_VARIABLES = (*_PARTS, _ALERTS, "name", "title", "socket")
_PATHS = (
    "digest_file",
    "socket",
    "ca",
    "certificate",
    "key",
    "key_password_file",
    "password_file",
    "history_dir",
    "urls_file",
    "redis_url_file",
)
_LISTS = ("protected", "hidden", "redacted")

_KINDS = {"str": "a text", "bool": "true or false", "int": "a whole number", "array": "a list", "object": "a table"}
_CHOICES = {"mechanism": "DIGEST-MD5 or GSSAPI", "learner": "plain or tls"}
_SECRETS = {
    "password": "password_file or password_env",
    "digest": "digest_file or digest_env",
    "auth": "digest_file or digest_env",
    "key_password": "key_password_file",
}
"""Keys that nobody may use, and what to use."""


class BadConfig(ValueError):
    """Raised for a configuration that is not valid. The text is one line that says where and why."""


class _Wrong(Exception):
    """Of one cluster: what is wrong with ``key`` of its table, or of the table ``part`` in it."""

    def __init__(self, words: str, key: str = "", part: str = "") -> None:
        super().__init__(words)
        self.words, self.key, self.part = words, key, part


def parse(document: Mapping[str, Any], where: str, folder: str) -> tuple[Cluster, ...]:
    """Read ``{"clusters": {name: table}}``. Raise `BadConfig`, which calls the file ``where``. Relative paths begin at
    ``folder``."""
    for key in document.keys() - {"clusters"}:
        raise BadConfig(f"{where}: unknown key or table {key[:60]!r}. Only tables [clusters.NAME] are allowed.")
    tables = document.get("clusters")
    if not isinstance(tables, dict) or not tables:
        raise BadConfig(f"{where} has no table [clusters.NAME], so there is no cluster to show.")
    if len(tables) > MOST:
        raise BadConfig(f"{where} has {len(tables)} clusters; {MOST} are allowed.")
    return tuple(_from_table(name, table, where, folder) for name, table in tables.items())


def from_variables(environ: Mapping[str, str], title: str, folder: str) -> Cluster:
    """The cluster from the variables ``ZOOSCOPE_…``, such as ZOOSCOPE_ALLOW_CHANGES and ZOOSCOPE_TLS_CA. Raise
    `BadConfig`. The name for addresses is made from ``title``. ZOOSCOPE_DIGEST, ZOOSCOPE_SASL_PASSWORD and
    ZOOSCOPE_WEBHOOK_URL can have secrets themselves."""
    table: dict[str, Any] = {"title": title}
    plain = re.sub(r"[^A-Za-z0-9._-]+", "-", title).strip("-._")[:60] or "cluster"
    try:
        for key in Cluster.__struct_fields__:
            value = environ.get(_variable(key), "").strip()
            if value and key not in _NOT_FROM_VARIABLES:
                table[key] = _value(key, value)
        for part, kind in _PARTS.items():
            values = {key: environ.get(_variable(key, part), "").strip() for key in kind.__struct_fields__}
            if any(values.values()):
                table[part] = {key: _value(key, value) for key, value in values.items() if value}
        _put_secrets(table, environ)
        return _cluster(plain, table, folder)
    except _Wrong as wrong:
        raise BadConfig(f"{place('', plain, wrong.key, wrong.part)}: {wrong.words}") from None


def cluster_variables() -> list[str]:
    """Return the environment variables that configure a cluster if there is no configuration file.

    Variables that hold secrets are excluded, because a file can refer to them.
    """
    names = [_variable(key) for key in Cluster.__struct_fields__ if key not in _NOT_FROM_VARIABLES]
    names += [_variable(key, part) for part, kind in _PARTS.items() for key in kind.__struct_fields__]
    return [name for name in names if name not in ("ZOOSCOPE_WEBHOOK_URL", "ZOOSCOPE_BRIDGES_REDIS_URL")]


def reject_cluster_variables(environ: Mapping[str, str], context: str, advice: str) -> None:
    """Raise `BadConfig` if one of `cluster_variables` is set, because it would be ignored ``context``."""
    ignored = [name for name in cluster_variables() if environ.get(name, "").strip()]
    if ignored:
        raise BadConfig(f"{', '.join(ignored)} would have no effect {context}. {advice}")


def place(where: str, name: str, key: str, part: str = "") -> str:
    """The name of a setting for error messages: ``key`` of a cluster, or of its table ``part``, in the file ``where``
    or in the environment."""
    if not where:
        return _variable(key, part)
    table = f"{where}, [clusters.{name}{f'.{part}' if part else ''}]"
    return f"{table}, {key}" if key else table


def _variable(key: str, part: str = "") -> str:
    return "_".join(filter(None, ("ZOOSCOPE", part, key))).upper()


def _put_secrets(table: dict[str, Any], environ: Mapping[str, str]) -> None:
    sasl = table.get("sasl", {})
    if environ.get("ZOOSCOPE_DIGEST") and not {"digest_file", "digest_env"} & table.keys():
        table["digest_env"] = "ZOOSCOPE_DIGEST"
    if environ.get("ZOOSCOPE_SASL_PASSWORD") and sasl and not {"password_file", "password_env"} & sasl.keys():
        sasl["password_env"] = "ZOOSCOPE_SASL_PASSWORD"  # noqa: S105 - names a variable
    webhook = table.get("webhook", {})
    if webhook.pop("url", ""):
        webhook.setdefault("url_env", "ZOOSCOPE_WEBHOOK_URL")
    bridges = table.get("bridges", {})
    if bridges.pop("redis_url", ""):
        bridges.setdefault("redis_url_env", "ZOOSCOPE_BRIDGES_REDIS_URL")


def _value(key: str, text: str) -> Any:
    if key in (*_LISTS, "addresses"):
        return [item.strip() for item in text.split(",")]
    if key in ("allow_changes", "private"):
        return {"true": True, "false": False}.get(text.lower(), text)
    if key in ("preview_bytes", "admin_port", "history_size_mb", "history_retention_days"):
        return int(text) if text.isascii() and text.isdigit() and len(text) < 9 else text
    return text


def _from_table(name: str, table: Any, where: str, folder: str) -> Cluster:
    if not _NAME.fullmatch(name):
        words = "a name has 1 to 60 letters, digits, '.', '_' and '-', and begins with a letter or a digit."
        raise BadConfig(f"{place(where, name[:60], '')}: {words}")
    if not isinstance(table, dict):
        raise BadConfig(f"{place(where, name, '')} must be a table.")
    try:
        found = _cluster(name, table, folder)
        if not found.zookeeper.strip():
            raise _Wrong("is missing. It is the connect string, host:port,host:port[/chroot].", "zookeeper")
        return found
    except _Wrong as wrong:
        raise BadConfig(f"{place(where, name, wrong.key, wrong.part)}: {wrong.words}") from None


def _cluster(name: str, table: Mapping[str, Any], folder: str) -> Cluster:
    parts = {part: _read(table[part], part, kind, folder) for part, kind in _PARTS.items() if part in table}
    rest = {key: value for key, value in table.items() if key not in (*_PARTS, _ALERTS)}
    found: Cluster = _read(rest, "", Cluster, folder, name=name)
    alerts = _rules(table[_ALERTS]) if _ALERTS in table else None
    found = msgspec.structs.replace(found, title=found.title or name, alerts=alerts, **parts)
    _check(found)
    return found


def _rules(tables: Any) -> dict[str, alert_rules.Rule]:
    try:
        return alert_rules.parse(tables)
    except alert_rules.BadRule as bad:
        raise _Wrong(bad.words, bad.key, f"{_ALERTS}.{bad.name}" if bad.name else _ALERTS) from None


def _read(table: Any, part: str, kind: type[Any], folder: str, **more: str) -> Any:
    """A table as a value of ``kind``, with ``more``, which it must not have itself."""
    if not isinstance(table, dict):
        raise _Wrong("must be a table.", part)
    known = [key for key in kind.__struct_fields__ if key not in more]
    for key in table:
        if key not in known and key in _SECRETS:
            raise _Wrong(
                "must not contain a secret. Put the secret into a file that only you can read, or into an "
                f"environment variable, and name that with {_SECRETS[key]}.",
                key,
                part,
            )
        if key not in known:
            raise _Wrong(f"is not known. Known are: {', '.join(known)}.", key[:60], part)
    try:
        found = msgspec.convert(table | more, kind)
    except msgspec.ValidationError as error:
        raise _wrong(str(error), part) from None
    paths = {key: posixpath.join(folder, path) for key in _PATHS if (path := getattr(found, key, ""))}
    return msgspec.structs.replace(found, **paths)


def _wrong(error: str, part: str) -> _Wrong:
    """What msgspec said, in our words."""
    said, _, path = error.partition(" - at `$.")
    key = path.strip("`").partition("[")[0]
    missing = re.search(r"required field `(\w+)`", said)
    if missing:
        return _Wrong("is missing.", missing[1], part)
    wanted = re.search(r"Expected `(\w+)", said)
    if wanted:
        each = "each item " if "[" in path else ""
        return _Wrong(f"{each}must be {_KINDS.get(wanted[1], wanted[1])}.", key, part)
    return _Wrong(f"must be {_CHOICES[key]}." if key in _CHOICES else "is not valid.", key, part)


def _check(cluster: Cluster) -> None:
    for key, most in (("title", 60), ("label", 20)):
        text = getattr(cluster, key)
        if len(text) > most or not text.isprintable():
            raise _Wrong(f"must be at most {most} printable characters.", key)
    for key in _LISTS:
        for path in getattr(cluster, key):
            try:
                check_path(path)
            except BadTopic as bad:
                raise _Wrong(f"must list paths of znodes. {bad.problem.message}", key) from None
    _check_election(cluster)
    if "/" in cluster.hidden:
        raise _Wrong("would hide the whole tree. Make the cluster private instead.", "hidden")
    for name, rule in (cluster.alerts or {}).items():
        if rule.path and at(cluster.hidden, rule.path):
            words = (
                "is hidden on this cluster, so its members are not known. Move this rule to a cluster that shows them."
            )
            raise _Wrong(words, "path", f"{_ALERTS}.{name}")
    if cluster.preview_bytes not in PREVIEWS:
        raise _Wrong(f"must be a whole number from {PREVIEWS[0]} to {PREVIEWS[-1]}.", "preview_bytes")
    if cluster.history_size_mb and cluster.history_size_mb not in HISTORY_SIZES:
        words = f"must be a whole number of MB from {HISTORY_SIZES[0]} to {HISTORY_SIZES[-1]}, or 0 for no history."
        raise _Wrong(words, "history_size_mb")
    if cluster.history_retention_days not in HISTORY_DAYS:
        raise _Wrong(f"must be a whole number from {HISTORY_DAYS[0]} to {HISTORY_DAYS[-1]}.", "history_retention_days")
    if cluster.admin_port not in range(65_536):
        raise _Wrong("must be a port from 1 to 65535.", "admin_port")
    if cluster.digest_file and cluster.digest_env:
        raise _Wrong("cannot be used together with digest_file.", "digest_env")
    _check_variable(cluster.digest_env, "digest_env")
    if cluster.learner == "tls" and cluster.tls is None:
        raise _Wrong("is tls, and this needs a table tls with the certificates.", "learner")
    if cluster.tls is not None:
        _check_tls(cluster.tls)
    if cluster.sasl is not None:
        _check_sasl(cluster.sasl)
    if cluster.bridges is not None:
        _check_bridges(cluster.bridges)
    if cluster.webhook is not None:
        _check_webhook(cluster.webhook)
    if cluster.notices is not None:
        _check_notices(cluster.notices)


def _check_election(cluster: Cluster) -> None:
    path = cluster.election_path
    if not path:
        return
    try:
        check_path(path)
    except BadTopic as bad:
        raise _Wrong(f"must be the path of a znode. {bad.problem.message}", "election_path") from None
    if path == "/" or covers("/zookeeper", path):
        raise _Wrong("must be a znode of its own, such as /zooscope.", "election_path")
    if at((*cluster.hidden, *cluster.redacted), path) or below((*cluster.hidden, *cluster.redacted), path):
        raise _Wrong("must not be hidden or redacted, because Zooscope itself has to read it.", "election_path")
    if cluster.webhook is None and cluster.notices is None:
        raise _Wrong(
            "elects which Zooscope sends alerts, and this cluster has no receiver for them. Add a table webhook or "
            "notices, or remove this key.",
            "election_path",
        )


def _check_tls(tls: Tls) -> None:
    if bool(tls.certificate) != bool(tls.key):
        raise _Wrong(
            "is missing. A certificate and a key need each other.", "key" if tls.certificate else "certificate", "tls"
        )
    if tls.key_password_file and not tls.key:
        raise _Wrong("has no effect without a key.", "key_password_file", "tls")


def _check_sasl(sasl: Sasl) -> None:
    given = [key for key in ("password_file", "password_env") if getattr(sasl, key)]
    if sasl.mechanism == "GSSAPI" and given:
        raise _Wrong("has no effect: with GSSAPI, Kerberos has its own ticket.", given[0], "sasl")
    if sasl.mechanism == "DIGEST-MD5":
        if not sasl.user:
            raise _Wrong("is missing, and DIGEST-MD5 needs it.", "user", "sasl")
        if len(given) != 1:
            raise _Wrong(
                "or password_env must be given, but not both. DIGEST-MD5 needs one of them.", "password_file", "sasl"
            )
    _check_variable(sasl.password_env, "password_env", "sasl")


def _check_bridges(bridges: Bridges) -> None:
    for key, addresses in (("listen", filter(None, [bridges.listen])), ("addresses", bridges.addresses)):
        for address in addresses:
            if host_and_port(address) is None:
                words = f"has {address[:60]!r}, which is not a host and a port, as in zoo1.example:7400."
                raise _Wrong(words, key, "bridges")
    if not bridges.listen and not bridges.addresses:
        raise _Wrong("is missing. It says where web processes find the bridges.", "addresses", "bridges")
    if len([key for key in ("redis_url", "redis_url_file", "redis_url_env") if getattr(bridges, key)]) > 1:
        raise _Wrong(
            "cannot be used together with redis_url_file or redis_url_env, nor these two.", "redis_url", "bridges"
        )
    _check_variable(bridges.redis_url_env, "redis_url_env", "bridges")
    if bridges.redis_url and not is_redis(bridges.redis_url):
        raise _Wrong("must be an address redis://… or rediss://…", "redis_url", "bridges")


def host_and_port(address: str) -> tuple[str, int] | None:
    """The two parts of ``host:port``; None if it does not have them. IPv6 addresses are in brackets."""
    found = re.fullmatch(r"(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):([0-9]{1,5})", address)
    if found is None or not 0 < int(found[2]) < 65_536:
        return None
    return found[1].strip("[]"), int(found[2])


def _check_webhook(webhook: Webhook) -> None:
    if bool(webhook.url) == bool(webhook.url_env):
        raise _Wrong(
            "or url_env must be given, but not both. It is the address to which alerts are sent.", "url", "webhook"
        )
    _check_variable(webhook.url_env, "url_env", "webhook")
    if webhook.url and not is_web(webhook.url):
        raise _Wrong("must be an address https://… or http://…", "url", "webhook")


def _check_notices(notices: Notices) -> None:
    if bool(notices.urls_file) == bool(notices.urls_env):
        raise _Wrong("or urls_env must be given, and not both: where notices are sent.", "urls_file", "notices")
    _check_variable(notices.urls_env, "urls_env", "notices")


def is_web(address: str, *schemes: str) -> bool:
    """Whether this is an http or https address, or one of these ``schemes``."""
    try:
        parts = urlsplit(address)
        known = parts.scheme in (schemes or ("http", "https"))
        return known and bool(parts.hostname) and parts.port != 0 and address.isprintable()
    except ValueError:
        return False


def is_redis(address: str) -> bool:
    return is_web(address, "redis", "rediss")


def _check_variable(name: str, key: str, part: str = "") -> None:
    if name and not _VARIABLE.fullmatch(name):
        raise _Wrong("must be the name of an environment variable, not its value.", key, part)
