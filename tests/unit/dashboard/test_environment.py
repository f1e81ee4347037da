"""Test the parsing of installation-wide environment variables and the detection of misspelled variable names."""

import re
from ipaddress import ip_network

import pytest

from dashboard import environment
from dashboard.cli import config_reference
from tests import ROOT
from zkbridge.common.clusters import ConfigError

REFERENCE = ROOT / "docs/reference/configuration.md"


def test_values_are_converted_to_their_declared_types() -> None:
    general, sso = environment.load(
        {
            "ZOOSCOPE_TRUSTED_PROXIES": "10.0.0.0/8, ::1",
            "ZOOSCOPE_MAX_UPLOAD_BYTES": " 5000 ",
            "ZOOSCOPE_LOG_LEVEL": "",
            "ZOOSCOPE_GROUP_ROLES": "cn=zk-admins=admin, * = viewer,",
        }
    )
    assert general.trusted_proxies == (ip_network("10.0.0.0/8"), ip_network("::1"))
    assert general.max_upload_bytes == 5000
    assert general.log_level == "INFO"
    assert sso.group_roles == {"cn=zk-admins": "admin", "*": "viewer"}


@pytest.mark.parametrize(
    ("name", "value", "message"),
    [
        ("ZOOSCOPE_MAX_UPLOAD_BYTES", "1GB", "must be a positive integer. Got '1GB'."),
        ("ZOOSCOPE_LOG_FORMAT", "xml", "must be one of json, text. Got 'xml'."),
        ("ZOOSCOPE_TRUSTED_PROXIES", "nginx", "must be comma-separated IP addresses or networks"),
        ("ZOOSCOPE_OIDC_SCOPES", "profile groups", "must be space-separated scopes that include openid"),
        ("ZOOSCOPE_OIDC_SCOPES", "openid profile,groups", "must be space-separated scopes that include openid"),
        ("ZOOSCOPE_OIDC_ISSUER", "http://localhost.id.example", "must start with https://"),
        ("ZOOSCOPE_OIDC_ISSUER", "http://[::1]:8080", "also requires ZOOSCOPE_URL, "),
        ("ZOOSCOPE_OIDC_ISSUER", "https://id.example/realms/a", "also requires ZOOSCOPE_URL, "),
    ],
)
def test_validation_error_includes_the_variable_name_and_the_requirement(name: str, value: str, message: str) -> None:
    with pytest.raises(ConfigError) as caught:
        environment.load({name: value})
    assert str(caught.value).startswith(f"{name} {message}")


@pytest.mark.parametrize(
    ("name", "suggestion"),
    [
        ("ZOOSCOPE_HIDEN", "HIDDEN"),
        ("ZOOSCOPE_HIDE", "HIDDEN"),
        ("ZOOSCOPE_HIDDEN_PATHS", "HIDDEN"),
        ("ZOOSCOPE_REDACT", "REDACTED"),
        ("ZOOSCOPE_TLS", "TLS_CA"),
        ("ZOOSCOPE_DIGEST_ENV", "DIGEST_FILE"),
        ("ZOOSCOPE_SASL_PASSWORD_ENV", "SASL_PASSWORD"),
        ("ZOOSCOPE_HEARTBEAT_URL_ENV", "HEARTBEAT_URL"),
        ("ZOOSCOPE_BRIDGES_REDIS_URL_ENV", "BRIDGES_REDIS_URL"),
        ("ZOOSCOP_PROTECTED", "PROTECTED"),
        ("zooscope_private", "PRIVATE"),
    ],
)
def test_misspelled_variable_is_rejected_with_a_suggestion(name: str, suggestion: str) -> None:
    with pytest.raises(ConfigError, match=f"{name}\\b.* ZOOSCOPE_{suggestion}\\b"):
        environment.check_variable_names({name: "/secrets"}, [])


def test_unknown_variable_is_rejected_without_revealing_its_value() -> None:
    with pytest.raises(ConfigError, match="ZOOSCOPE_APIKEY") as error:
        environment.check_variable_names({"ZOOSCOPE_APIKEY": "s3cret"}, [])
    assert "s3cret" not in str(error.value)
    environment.check_variable_names({"ZOOKEEPER_HOME": "/opt", "ZOOSCOPE": "/opt/zooscope/bin/zooscope"}, [])


def test_kubernetes_service_links_are_ignored() -> None:
    environ = {
        "ZOOSCOPE_SERVICE_HOST": "10.0.0.11",
        "ZOOSCOPE_SERVICE_PORT": "80",
        "ZOOSCOPE_SERVICE_PORT_HTTP": "80",
        "ZOOSCOPE_PORT_80_TCP": "tcp://10.0.0.11:80",
        "ZOOSCOPE_PORT_80_TCP_ADDR": "10.0.0.11",
        "ZOOSCOPE_DB_PORT": "tcp://10.0.0.12:5432",
        "ZOOSCOPE_DB_SERVICE_HOST": "10.0.0.12",
    }
    environment.check_variable_names(environ, [])


def test_configuration_reference_is_up_to_date() -> None:
    assert REFERENCE.read_text() == config_reference.render(), "Run: make schemas"


def test_configuration_reference_lists_exactly_the_known_variables() -> None:
    rows = [line for line in REFERENCE.read_text().splitlines() if line.startswith("|")]
    assert set(re.findall(r"ZOOSCOPE_\w+", "".join(rows))) == environment.KNOWN_VARIABLES
