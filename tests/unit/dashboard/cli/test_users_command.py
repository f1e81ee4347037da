"""Tests for the ``zooscope users`` command."""

import json
from pathlib import Path
from typing import Any

import click
import pytest
from django.contrib.auth import get_user_model
from django.contrib.sessions.models import Session
from django.test import Client

from dashboard.accounts import access_links, api_tokens, grants
from dashboard.accounts.models import Grant
from dashboard.audit.models import AuditEntry
from tests.support.cli import invoke
from zkbridge.common.clusters import Cluster

pytestmark = pytest.mark.usefixtures("database")

PASSWORD = "correct horse battery"  # noqa: S105


@pytest.fixture(autouse=True)
def use_fast_hasher(settings: Any) -> None:
    settings.PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]


def run_users(*args: str, stdin: str = "") -> str:
    """Run the command and return its output."""
    return invoke("users", *args, stdin=stdin).stdout


def run_users_expecting_error(*args: str, stdin: str = "") -> str:
    entry_count = AuditEntry.objects.count()
    with pytest.raises(click.ClickException) as error:
        run_users(*args, stdin=stdin)
    assert AuditEntry.objects.count() == entry_count
    return str(error.value)


def test_add_without_a_terminal_or_input_says_how_to_get_one() -> None:
    assert "-it" in run_users_expecting_error("add", "ann")
    assert "too short" in run_users_expecting_error("add", "ann", stdin="abc\n")


def test_add_creates_user_with_password_and_role(tmp_path: Path) -> None:
    assert "operator role" in run_users("add", "ann", "--role", "operator", stdin=f"\ufeff{PASSWORD}\r\n")
    file = tmp_path / "password"
    file.write_text(f"{PASSWORD} two\r\n", "utf-8-sig")
    run_users("add", "bob", "--password-file", str(file))
    run_users("add", "carol", "--password-file", "-", stdin=PASSWORD)
    for name, password in (("ann", PASSWORD), ("bob", f"{PASSWORD} two"), ("carol", PASSWORD)):
        assert get_user_model().objects.get(username=name).check_password(password)
    assert run_users("list") == "ann  operators\nbob  guests\ncarol  guests\n"
    entry = AuditEntry.objects.order_by("id")[0]
    assert (entry.action, entry.target, entry.result, entry.parameters) == (
        "user.create",
        "ann",
        "ok",
        {"role": "operator"},
    )
    assert entry.user.endswith(" (CLI)")
    assert PASSWORD not in str(list(AuditEntry.objects.values()))


@pytest.mark.parametrize(
    ("name", "password", "message"),
    [
        ("ann", "short", "too short"),
        ("ann", "password1234", "too common"),
        ("ann", "1234567890123", "numeric"),
        ("annabella", "annabella1", "too similar"),
        ("a b", PASSWORD, "Invalid username 'a b'"),
        ("", PASSWORD, "Invalid username"),
        ("operator", PASSWORD, "reserved for login and invite links"),
        ("viewer-0123456789ab", PASSWORD, "reserved for login and invite links"),
        ("ann", "\n", "too short"),
    ],
)
def test_invalid_username_or_password_is_rejected(name: str, password: str, message: str) -> None:
    error_message = run_users_expecting_error("add", name, stdin=password)
    assert message in error_message
    assert len(password) < 10 or password not in error_message
    assert not get_user_model().objects.exists()


def test_duplicate_username_is_rejected() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    assert "already" in run_users_expecting_error("add", "ann", stdin=PASSWORD)


def test_password_cannot_be_an_argument() -> None:
    with pytest.raises(click.ClickException):
        run_users("add", "ann", PASSWORD)
    with pytest.raises(click.ClickException):
        run_users("add", "ann", "--password", PASSWORD)


def test_role_subcommand_replaces_the_users_group() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    for role in ("admin", "operator", "viewer"):
        assert f"role of ann to {role}" in run_users("role", "ann", role)
        assert [group.name for group in get_user_model().objects.get().groups.all()] == [f"{role}s"]
    assert "Unknown user 'bob'" in run_users_expecting_error("role", "bob", "admin")
    with pytest.raises(click.ClickException):
        run_users("role", "ann", "king")


def test_grant_with_a_path_names_its_cluster(settings: Any) -> None:
    staging, production = Cluster("staging", "a:1"), Cluster("production", "b:1")
    arguments = ("ann", "manage", "--path", "/payments")
    run_users("add", "ann", stdin=PASSWORD)
    settings.HAS_CLUSTER_KEYS = False
    assert "--all-clusters" in run_users_expecting_error("grant", *arguments), "the cluster's name is not known yet"
    settings.HAS_CLUSTER_KEYS, settings.CLUSTERS = True, (staging,)
    run_users("grant", *arguments)

    settings.CLUSTERS = (staging, production)
    grant_set = grants.load_user_grants(get_user_model().objects.get())
    assert [grant_set.for_cluster(each).readable_paths for each in settings.CLUSTERS] == [("/payments",), ()]
    for choice in ((), ("--cluster", ""), ("--cluster", "all"), ("--cluster", "staging", "--all-clusters")):
        assert "--all-clusters" in run_users_expecting_error("grant", *arguments, *choice)
    run_users("grant", *arguments, "--all-clusters")
    assert "--all-clusters" in run_users_expecting_error("revoke", *arguments), "one of two grants would remain"
    run_users("revoke", *arguments, "--all-clusters")
    assert Grant.objects.get().cluster == "staging"
    run_users("revoke", *arguments)
    assert not Grant.objects.exists()


def test_grants_are_added_listed_and_revoked() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    run_users("grant", "ann", "znode.set", "--path", "/app", "--all-clusters")
    run_users("grant", "ann", "znode.set", "--path", "/app", "--all-clusters")
    run_users("grant", "viewers", "znode.create", "--group", "--path", "/scratch", "--cluster", "east")
    assert Grant.objects.count() == 2
    assert run_users("list") == (
        "ann  guests\n    znode.set under /app on all clusters\n"
        "group viewers\n    znode.create under /scratch on east\n"
    )
    assert "no such grant" in run_users_expecting_error("revoke", "ann", "znode.set", "--path", "/")
    run_users("revoke", "ann", "znode.set", "--path", "/app")
    run_users("grant", "ann", "audit.read")
    assert "audit.read everywhere" in run_users("list")
    assert [entry.action for entry in AuditEntry.objects.order_by("-id")[:2]] == [
        "permission.grant",
        "permission.revoke",
    ]


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (("ann", "znode.explode"), "Unknown permission 'znode.explode'"),
        (("ann", "znode.set", "--path", "/a/"), "segment"),
        (("ann", "audit.read", "--path", "/a"), "cannot be limited to a path"),
        (("bob", "znode.set"), "Unknown user"),
        (("kings", "znode.set", "--group"), "Available groups: admins, guests, operators, viewers"),
    ],
)
def test_invalid_grant_is_rejected(args: tuple[str, ...], message: str) -> None:
    run_users("add", "ann", stdin=PASSWORD)
    assert message in run_users_expecting_error("grant", *args)


def test_token_is_created_and_listed() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    text = run_users(
        "token", "ann", "--name", "backup", "--scope", "subtree.export", "--scope", "audit.read", "--days", "7"
    )
    token = api_tokens.authenticate(text.strip())
    assert token is not None
    assert (token.name, token.scopes) == (
        "backup",
        ["subtree.export", "audit.read"],
    )
    assert "Unknown permission 'root'" in run_users_expecting_error("token", "ann", "--scope", "root")
    assert "1 to 365 days" in run_users_expecting_error("token", "ann", "--days", "0")
    [_, listed] = run_users("list").splitlines()
    assert listed.startswith(f"    token {text[:8]}… backup, expires ")
    assert listed.endswith(": subtree.export, audit.read")


def test_write_scope_has_the_permissions_of_a_write_grant() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    token = api_tokens.authenticate(run_users("token", "ann", "--scope", "write", "--scope", "znode.set").strip())
    assert token is not None
    assert token.scopes == ["znode.create", "znode.set", "znode.delete", "subtree.delete"]


def test_shared_operator_account_is_listed_once_it_has_a_token() -> None:
    access_links.get_link_user(access_links.Role.OPERATOR)
    assert run_users("list") == ""
    text = run_users("token", "operator")
    assert run_users("list").startswith(f"operator  operators\n    token {text[:8]}… created with the CLI, expires ")


@pytest.mark.parametrize("command", [("deactivate", "ann"), ("password", "ann")])
def test_deactivation_and_password_reset_revoke_tokens(command: tuple[str, ...]) -> None:
    for name in ("ann", "bob"):
        run_users("add", name, stdin=PASSWORD)
    ann_token, bob_token = (run_users("token", name).strip() for name in ("ann", "bob"))
    assert "API tokens were revoked" in run_users(*command, stdin=f"{PASSWORD} two")
    run_users("activate", "ann")
    assert api_tokens.authenticate(ann_token) is None
    assert api_tokens.authenticate(bob_token) is not None
    assert run_users("list").count("token zs_") == 1
    assert AuditEntry.objects.get(action="token.revoke").target == f"{ann_token[:8]}… created with the CLI"


def test_token_without_scopes_prints_warning() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    result = invoke("users", "token", "ann")
    assert api_tokens.authenticate(result.stdout.strip()) is not None, "stdout must contain only the token"
    assert "because no --scope" in result.stderr
    assert invoke("users", "token", "ann", "--scope", "znode.set").stderr == ""


def test_password_can_be_removed_for_sso() -> None:
    run_users("add", "ann", "--role", "operator", stdin=f"{PASSWORD}\n")
    assert "Removed the password of ann" in run_users("password", "ann", "--remove")
    ann = get_user_model().objects.get(username="ann")
    assert not ann.has_usable_password()
    assert ann.groups.get().name == "operators"


def test_deactivation_and_password_reset_end_sessions() -> None:
    for name in ("ann", "bob"):
        run_users("add", name, stdin=PASSWORD)
        Client().force_login(get_user_model().objects.get(username=name))
    run_users("deactivate", "ann")
    assert Session.objects.count() == 1
    assert "deactivated" in run_users("list")
    run_users("activate", "ann")
    assert "deactivated" not in run_users("list")
    run_users("password", "bob", stdin=f"{PASSWORD} two")
    assert Session.objects.count() == 0
    assert get_user_model().objects.get(username="bob").check_password(f"{PASSWORD} two")


def test_removing_access_links_keeps_accounts_that_have_a_password() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    run_users("add", "bob", "--role", "operator", stdin=PASSWORD)
    get_user_model().objects.update(date_joined="2020-01-01T00:00Z")
    access_links.delete_expired()
    access_links.revoke_all("a test")
    for name in ("ann", "bob"):
        assert get_user_model().objects.get(username=name).check_password(PASSWORD)


def test_one_token_is_revoked_by_the_prefix_that_the_list_shows() -> None:
    run_users("add", "ann", stdin=PASSWORD)
    leaked, kept = (run_users("token", "ann", "--name", name).strip() for name in ("leaked", "kept"))
    prefixes = {token["name"]: token["prefix"] for token in json.loads(run_users("list", "--format", "json"))["tokens"]}
    run_users("revoke-token", prefixes["leaked"])
    assert api_tokens.authenticate(leaked) is None
    assert api_tokens.authenticate(kept) is not None
    assert leaked not in run_users_expecting_error("revoke-token", leaked)
    run_users_expecting_error("revoke-token", "zs_")
