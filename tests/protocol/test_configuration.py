"""Descriptions of clusters: what is understood, and that everything else is refused by its name."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

import pytest

from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.clusters import (
    MAX_CLUSTERS,
    Cluster,
    ConfigError,
    Notifications,
    Sasl,
    Tls,
    Webhook,
    from_variables,
    parse_clusters,
)

WHOLE = """
[clusters.prod]
zookeeper = "zk1:2281,zk2:2281/app"
title = "Production"
label = "production"
allow_changes = true
protected = ["/kafka"]
preview_bytes = 4096
admin_port = 8081
digest_file = "digest"

[clusters.prod.tls]
ca = "/etc/ssl/zk-ca.pem"
certificate = "bridge.pem"
key = "bridge.key"
key_password_file = "bridge.password"

[clusters.prod.sasl]
mechanism = "DIGEST-MD5"
user = "zooscope"
password_env = "ZK_PASSWORD"

[clusters.test-1]
zookeeper = "zk9"
"""


def test_everything_that_can_be_said() -> None:
    prod, test = parse_clusters(tomllib.loads(WHOLE), "zooscope.toml", "/etc/zooscope")
    assert prod == Cluster(
        "prod",
        "zk1:2281,zk2:2281/app",
        "Production",
        "production",
        "",
        Tls(
            "/etc/ssl/zk-ca.pem",
            "/etc/zooscope/bridge.pem",
            "/etc/zooscope/bridge.key",
            "/etc/zooscope/bridge.password",
        ),
        Sasl("DIGEST-MD5", "zooscope", password_env="ZK_PASSWORD"),  # noqa: S106 - names a variable
        "/etc/zooscope/digest",
        "",
        True,
        ("/kafka",),
        preview_bytes=4096,
        admin_port=8081,
    )
    assert test == Cluster("test-1", "zk9", "test-1")
    assert not test.allow_changes


EXAMPLES = [
    pytest.param(example, id=f"{page.name}-{number}")
    for page in sorted((Path(__file__).parents[2] / "docs").rglob("*.md"))
    for number, example in enumerate(re.findall(r"```toml\n( *\[clusters.*?)```", page.read_text(), re.DOTALL))
]


@pytest.mark.parametrize("example", EXAMPLES)
def test_what_the_documents_show_is_understood(example: str) -> None:
    """Some have only the tables that they are about."""
    document = tomllib.loads(example)
    for cluster in document["clusters"].values():
        cluster.setdefault("zookeeper", "zk")
    parse_clusters(document, "an example", "/")


def wrong(text: str) -> str:
    with pytest.raises(ConfigError) as caught:
        parse_clusters(tomllib.loads(text), "z.toml", "/")
    said = str(caught.value)
    assert said.startswith("z.toml") and "\n" not in said
    return said


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("zookeper = 'a'", "[clusters.a], zookeper: unknown key. Did you mean zookeeper?"),
        ("zookeeper = 1", "[clusters.a], zookeeper: must be a string."),
        ("zookeeper = ' '", "[clusters.a], zookeeper: is required"),
        ("allow_changes = 'yes'", "[clusters.a], allow_changes: must be true or false."),
        ("protected = '/a'", "[clusters.a], protected: must be a list of znode paths."),
        ("protected = [1]", "[clusters.a], protected: must be a list of znode paths."),
        (
            "hidden = ['a']",
            "hidden: must be a list of znode paths. The path 'a' does not start with '/'.",
        ),
        ("redacted = ['/a//b']", "[clusters.a], redacted: must be a list of znode paths."),
        ("hidden = ['/']", "[clusters.a], hidden: would hide the whole tree."),
        (
            "hidden = ['/b']\n[clusters.a.alerts.few]\nkind = 'members'\npath = '/b/c'\nbelow = 1",
            "[clusters.a.alerts.few], path: is hidden on this cluster,",
        ),
        ("private = 1", "[clusters.a], private: must be true or false."),
        ("preview_bytes = 63", "[clusters.a], preview_bytes: must be an integer from 64 to 65536."),
        ("admin_port = 65536", "[clusters.a], admin_port: must be an integer from 0 to 65535."),
        ("admin_port = -1", "[clusters.a], admin_port: must be an integer from 0 to 65535."),
        ("admin_port = 'http'", "[clusters.a], admin_port: must be an integer from 0 to 65535."),
        ("preview_bytes = 1.5", "[clusters.a], preview_bytes: must be an integer from 64 to 65536."),
        (r'title = "a\u0007"', "[clusters.a], title: must contain only printable characters."),
        (f"label = '{'x' * 21}'", "[clusters.a], label: must be a string of at most 20 characters."),
        ("name = 'b'", "[clusters.a], name: unknown key."),
        ("tls = 'yes'", "[clusters.a], tls: must be a table."),
        (
            "[clusters.a.tls]\nverify = false",
            "[clusters.a.tls], verify: unknown key. Valid keys: ca, certificate, key,",
        ),
        ("[clusters.a.tls]\ncertificate = 'c'", "[clusters.a.tls], key: is required"),
        ("[clusters.a.tls]\nkey = 'k'", "[clusters.a.tls], certificate: is required"),
        ("[clusters.a.tls]\nkey_password_file = 'k'", "[clusters.a.tls], key_password_file: has no effect"),
        ("[clusters.a.sasl]\nuser = 'u'", "[clusters.a.sasl], mechanism: is required."),
        ("[clusters.a.sasl]\nmechanism = 'PLAIN'", "[clusters.a.sasl], mechanism: must be one of DIGEST-MD5, GSSAPI."),
        ("[clusters.a.sasl]\nmechanism = 'DIGEST-MD5'", "[clusters.a.sasl], user: is required"),
        ("[clusters.a.sasl]\nmechanism = 'DIGEST-MD5'\nuser = 'u'", "[clusters.a.sasl], password_file: set either"),
        ("[clusters.a.sasl]\nmechanism = 'GSSAPI'\npassword_file = 'p'", "password_file: has no effect"),
        ("digest_file = 'a'\ndigest_env = 'B'", "[clusters.a], digest_env: cannot be combined with"),
    ],
)
def test_what_cannot_be_used_is_refused_by_its_name(line: str, words: str) -> None:
    host = "" if line.startswith("zookeeper") else "zookeeper = 'zk'\n"
    assert words in wrong(f"[clusters.a]\n{host}{line}")


@pytest.mark.parametrize(
    ("line", "instead"),
    [
        ("digest = 's3cret'", "digest_file or digest_env"),
        ("auth = 's3cret'", "digest_file or digest_env"),
        ("digest_env = 'me:s3cret'", "the name of an environment variable"),
        ("[clusters.a.sasl]\nmechanism = 'DIGEST-MD5'\npassword = 's3cret'", "password_file or password_env"),
        (
            "[clusters.a.sasl]\nmechanism = 'DIGEST-MD5'\nuser = 'u'\npassword_env = 's3cret!'",
            "the name of an environment variable",
        ),
        ("[clusters.a.tls]\nkey_password = 's3cret'", "key_password_file"),
        ("preview_bytes = 's3cret'", "an integer"),
        ("[clusters.a.sasl]\nmechanism = 's3cret'", "must be one of DIGEST-MD5"),
    ],
)
def test_a_secret_in_the_file_is_refused_and_not_repeated(line: str, instead: str) -> None:
    said = wrong(f"[clusters.a]\nzookeeper = 'zk'\n{line}")
    assert instead in said and "s3cret" not in said


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "defines no cluster"),
        ("clusters = 1", "defines no cluster"),
        ("[clusters]", "defines no cluster"),
        ("[clusters]\na = 1", "[clusters.a] must be a table."),
        ("debug = true", "unknown key or table 'debug'"),
        ("[clusters.'a/b']\nzookeeper = 'a'", "[clusters.a/b]: the name must be 1 to 60"),
        ("[clusters.'..']\nzookeeper = 'a'", "[clusters...]: the name must be 1 to 60"),
        (
            "\n".join(f"[clusters.c{n}]\nzookeeper = 'a'" for n in range(MAX_CLUSTERS + 1)),
            f"has {MAX_CLUSTERS + 1} clusters",
        ),
    ],
)
def test_a_file_that_describes_no_clusters_is_refused(text: str, words: str) -> None:
    assert words in wrong(text)


def test_variables_describe_one_cluster() -> None:
    environ = {
        "ZOOSCOPE_ZOOKEEPER": "zk:2281",
        "ZOOSCOPE_ALLOW_CHANGES": "true",
        "ZOOSCOPE_PROTECTED": "/a, /b",
        "ZOOSCOPE_PREVIEW_BYTES": "2048",
        "ZOOSCOPE_TLS_CA": "ca.pem",
        "ZOOSCOPE_SASL_MECHANISM": "GSSAPI",
        "HOME": "/root",
    }
    found = from_variables(environ, "zk 1:2281", "/here")
    assert found == Cluster(
        "zk-1-2281",
        "zk:2281",
        "zk 1:2281",
        tls=Tls("/here/ca.pem"),
        sasl=Sasl("GSSAPI"),
        allow_changes=True,
        protected=("/a", "/b"),
        preview_bytes=2048,
    )
    assert from_variables({}, "Ärger", "/").name == "rger" and from_variables({}, "名", "/").name == "cluster"


def test_secrets_may_stand_in_variables() -> None:
    environ = {"ZOOSCOPE_DIGEST": "a:b", "ZOOSCOPE_SASL_PASSWORD": "c"}
    assert from_variables(environ, "a", "/") == Cluster("a", title="a", digest_env="ZOOSCOPE_DIGEST")
    sasl = {"ZOOSCOPE_SASL_MECHANISM": "DIGEST-MD5", "ZOOSCOPE_SASL_USER": "ann"}
    found = from_variables(environ | sasl, "a", "/").sasl
    assert found is not None and found.password_env == "ZOOSCOPE_SASL_PASSWORD"  # noqa: S105
    other = from_variables(environ | sasl | {"ZOOSCOPE_DIGEST_FILE": "d", "ZOOSCOPE_SASL_PASSWORD_FILE": "p"}, "a", "/")
    assert other.digest_env == "" and other.sasl is not None and other.sasl.password_env == ""


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("ZOOSCOPE_ALLOW_CHANGES", "yes please"),
        ("ZOOSCOPE_PROTECTED", "/a,b"),
        ("ZOOSCOPE_PREVIEW_BYTES", "1e9"),
        ("ZOOSCOPE_TLS_CERTIFICATE", "bridge.pem"),
        ("ZOOSCOPE_SASL_MECHANISM", "PLAIN"),
        ("ZOOSCOPE_DIGEST_ENV", "a:b"),
    ],
)
def test_a_variable_that_cannot_be_used_is_named(variable: str, value: str) -> None:
    with pytest.raises(ConfigError, match=r"^ZOOSCOPE_\w+: ") as caught:
        from_variables({variable: value}, "a", "/")
    assert variable.rpartition("_")[0] in str(caught.value) and value not in str(caught.value)


RULES = """
[clusters.a]
zookeeper = "zk"
history_dir = "plots"
election_path = "/zooscope"

[clusters.a.alerts.slow]
kind = "latency"
severity = "critical"
above = 50
clear = 20.5
for = 60
clear_for = 0

[clusters.a.alerts."few workers"]
kind = "members"
path = "/workers"
below = 3

[clusters.a.webhook]
url_env = "HOOK"

[clusters.a.notifications]
urls_file = "people"
"""


def test_rules_of_alerts() -> None:
    (found,) = parse_clusters(tomllib.loads(RULES), "z.toml", "/etc/zoo")
    assert found.alerts == {
        "slow": Rule("latency", "critical", 60, 0, 50, 20.5),
        "few workers": Rule("members", path="/workers", below=3),
    }
    assert found.webhook == Webhook(url_env="HOOK") and found.history_dir == "/etc/zoo/plots"
    assert found.notifications == Notifications("/etc/zoo/people") and found.election_path == "/zooscope"
    assert (
        found.alerts["slow"].clear_threshold,
        found.alerts["few workers"].clear_threshold,
        Rule("lag", above=100).clear_threshold,
    ) == (20.5, 3, 80)
    (silent,) = parse_clusters({"clusters": {"a": {"zookeeper": "zk", "alerts": {}}}}, "z.toml", "/")
    assert silent.alerts == {}
    (usual,) = parse_clusters({"clusters": {"a": {"zookeeper": "zk"}}}, "z.toml", "/")
    assert usual.alerts is None and usual.webhook is None


@pytest.mark.parametrize(
    ("lines", "words"),
    [
        ("", "[clusters.a.alerts.x], kind: is required and must be one of no-quorum, no-fault-tolerance,"),
        (
            "kind = 'lags'",
            "[clusters.a.alerts.x], kind: must be one of no-quorum, no-fault-tolerance, server-down, lag,",
        ),
        ("kind = 'lag'", "[clusters.a.alerts.x], above: is required for the kind lag."),
        ("kind = 'lag'\nabove = 'many'", "[clusters.a.alerts.x], above: must be a non-negative number."),
        ("kind = 'lag'\nabove = nan", "[clusters.a.alerts.x], above: must be a non-negative number."),
        ("kind = 'lag'\nabove = true", "[clusters.a.alerts.x], above: must be a non-negative number."),
        ("kind = 'lag'\nabove = 5\nclear = 6", "[clusters.a.alerts.x], clear: must not exceed the value of above."),
        ("kind = 'lag'\nabove = 5\nbelow = 6", "[clusters.a.alerts.x], below: unknown key for the kind lag. Valid"),
        ("kind = 'stale'\nseverity = 'loud'", "severity: must be one of info, warning, critical."),
        ("kind = 'stale'\nfor = -1", "[clusters.a.alerts.x], for: must be a number of seconds from 0 to 86,400."),
        ("kind = 'members'\nbelow = 2", "[clusters.a.alerts.x], path: is required for the kind members."),
        ("kind = 'members'\nbelow = 2\npath = 'a'", "[clusters.a.alerts.x], path: must be the path of a group. The"),
        ("kind = 'members'\nbelow = 0\npath = '/a'", "below: must be an integer from 1 to 100,000."),
        ("kind = 'members'\nbelow = 3\nclear = 2\npath = '/a'", "clear: must be at least the value of below."),
    ],
)
def test_a_rule_that_cannot_be_used_is_refused_by_its_name(lines: str, words: str) -> None:
    assert words in wrong(f"[clusters.a]\nzookeeper = 'zk'\n[clusters.a.alerts.x]\n{lines}")


BRIDGES = "bridges = {ca = 'a', certificate = 'c', key = 'k', listen = 'here:1'"


@pytest.mark.parametrize(
    ("lines", "words"),
    [
        ("alerts = 1", "[clusters.a.alerts] must be tables"),
        ("alerts = {x = 1}", "[clusters.a.alerts.x] must be a table."),
        ("alerts = {'/x' = {kind = 'stale'}}", "[clusters.a.alerts./x] the name must be 1 to 60"),
        ("webhook = {}", "[clusters.a.webhook], url: set either url or url_env"),
        ("webhook = {url = 'https://h/s3cret', url_env = 'H'}", "[clusters.a.webhook], url: set either url or url_env"),
        ("webhook = {url = 'ftp://h/s3cret'}", "[clusters.a.webhook], url: must be an http:// or https:// URL"),
        ("webhook = {url = 'https:///s3cret'}", "[clusters.a.webhook], url: must be an http:// or https:// URL"),
        (
            "webhook = {url_env = 'https://h/s3cret'}",
            "[clusters.a.webhook], url_env: must be the name of an environment variable",
        ),
        ("notifications = {}", "[clusters.a.notifications], urls_file: set either urls_file or urls_env"),
        (
            "notifications = {urls = 'mailto://s3cret'}",
            "[clusters.a.notifications], urls: unknown key. Valid keys: urls_file, urls_env",
        ),
        (
            "notifications = {urls_env = 'mailto://s3cret'}",
            "[clusters.a.notifications], urls_env: must be the name of an environment variable",
        ),
        (
            f"{BRIDGES}, redis_url = 'https://s3cret'}}",
            "[clusters.a.bridges], redis_url: must be a redis:// or rediss:// URL",
        ),
        (
            f"{BRIDGES}, redis_url = 'redis://s3cret', redis_url_env = 'R'}}",
            "[clusters.a.bridges], redis_url: set only one of redis_url, redis_url_file and redis_url_env",
        ),
        ("history_dir = 1", "[clusters.a], history_dir: must be a path."),
        (
            "election_path = 'zoo'",
            "[clusters.a], election_path: must be a znode path. The path 'zoo' does not start",
        ),
        ("election_path = '/'", "[clusters.a], election_path: must be a dedicated znode, such as /zooscope."),
        ("election_path = '/a'\nhidden = ['/a/b']", "[clusters.a], election_path: must not be hidden or redacted"),
        ("election_path = '/a'", "Add a webhook or notifications table, or remove this key."),
        ("history_size_mb = 99", "[clusters.a], history_size_mb: must be an integer from 100 to 99999, or 0"),
        ("history_retention_days = 0", "[clusters.a], history_retention_days: must be an integer from 1 to 36500."),
    ],
)
def test_where_alerts_go(lines: str, words: str) -> None:
    said = wrong(f"[clusters.a]\nzookeeper = 'zk'\n{lines}")
    assert words.replace("] ", "]: ") in said or words in said
    assert "s3cret" not in said


def test_the_webhooks_address_may_stand_in_a_variable() -> None:
    environ = {"ZOOSCOPE_WEBHOOK_URL": "https://h/s3cret", "ZOOSCOPE_HISTORY_DIR": "kept"}
    found = from_variables(environ, "one", "/here")
    assert found.webhook == Webhook(url_env="ZOOSCOPE_WEBHOOK_URL") and found.history_dir == "/here/kept"
    assert from_variables({}, "one", "/").webhook is None


def test_the_address_of_redis_may_have_a_password() -> None:
    names = ("CA", "CERTIFICATE", "KEY", "REDIS_URL")
    environ = {f"ZOOSCOPE_BRIDGES_{name}": "redis://:s3cret@h" for name in names} | {"ZOOSCOPE_BRIDGES_LISTEN": "h:1"}
    found = from_variables(environ, "one", "/").bridges
    assert found is not None and (found.redis_url, found.redis_url_env) == ("", "ZOOSCOPE_BRIDGES_REDIS_URL")
