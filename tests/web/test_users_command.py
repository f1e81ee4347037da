"""``zooscope users``: names, passwords, roles and grants at the shell, and what the audit log has of it."""

from __future__ import annotations

import io
import json
from pathlib import Path
from typing import Any

import pytest
from django.contrib.auth import get_user_model
from django.contrib.sessions.models import Session
from django.core.management import CommandError, call_command
from django.test import Client

from dashboard.accounts import access_links, api_tokens
from dashboard.management.find_run import RunCommand
from dashboard.models import AuditEntry, Grant

pytestmark = pytest.mark.usefixtures("database")

PASSWORD = "correct horse battery"  # noqa: S105


@pytest.fixture(autouse=True)
def here(monkeypatch: pytest.MonkeyPatch, settings: Any) -> None:
    """The test's own database, whatever runs on this machine; and a hash that costs nothing."""
    monkeypatch.setenv("ZOOSCOPE_STATE_DIR", "/nowhere")
    settings.PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]


def say(*words: str, typed: str = "") -> str:
    """What the command prints, with ``typed`` on its standard input."""
    out, patch = io.StringIO(), pytest.MonkeyPatch()
    patch.setattr("sys.stdin", io.StringIO(typed))
    try:
        call_command("users", *words, stdout=out)
    finally:
        patch.undo()
    return out.getvalue()


def refused(*words: str, typed: str = "") -> str:
    rows = AuditEntry.objects.count()
    with pytest.raises(CommandError) as error:
        say(*words, typed=typed)
    assert AuditEntry.objects.count() == rows
    return str(error.value)


def test_the_command_acts_on_the_run_that_is_meant() -> None:
    from dashboard.management.commands.users import Command

    assert issubclass(Command, RunCommand)


def test_somebody_is_added_and_logs_in(tmp_path: Path) -> None:
    assert "Created user ann with the operator role" in say("add", "ann", "--role", "operator", typed=f"{PASSWORD}\n")
    file = tmp_path / "password"
    file.write_text(f"{PASSWORD} two\n")
    say("add", "bob", "--password-file", str(file))
    say("add", "carol", "--password-file", "-", typed=PASSWORD)
    for name, password in (("ann", PASSWORD), ("bob", f"{PASSWORD} two"), ("carol", PASSWORD)):
        assert get_user_model().objects.get(username=name).check_password(password)
    assert say("list") == "ann  operators\nbob  viewers\ncarol  viewers\n"
    row = AuditEntry.objects.order_by("id")[0]
    assert (row.action, row.target, row.result, json.loads(row.parameters)) == (
        "user.create",
        "ann",
        "ok",
        {"role": "operator"},
    )
    assert row.user.endswith(" (CLI)") and PASSWORD not in str(list(AuditEntry.objects.values()))


@pytest.mark.parametrize(
    ("name", "password", "words"),
    [
        ("ann", "short", "too short"),
        ("ann", "password1234", "too common"),
        ("ann", "1234567890123", "numeric"),
        ("annabella", "annabella1", "too similar"),
        ("a b", PASSWORD, "Invalid username 'a b'"),
        ("", PASSWORD, "Invalid username"),
        ("operator", PASSWORD, "reserved for login and invite links"),
        ("viewer-0123456789ab", PASSWORD, "reserved for login and invite links"),
        ("ann", "", "too short"),
    ],
)
def test_names_and_passwords_that_cannot_be(name: str, password: str, words: str) -> None:
    said = refused("add", name, typed=password)
    assert words in said and (len(password) < 10 or password not in said)
    assert not get_user_model().objects.exists()


def test_nobody_is_added_twice() -> None:
    say("add", "ann", typed=PASSWORD)
    assert "already" in refused("add", "ann", typed=PASSWORD)


def test_a_password_is_never_an_argument() -> None:
    with pytest.raises(CommandError):
        say("add", "ann", PASSWORD)
    with pytest.raises(CommandError):
        say("add", "ann", "--password", PASSWORD)


def test_roles() -> None:
    say("add", "ann", typed=PASSWORD)
    for role in ("admin", "operator", "viewer"):
        assert f"role of ann to {role}" in say("role", "ann", role)
        assert [group.name for group in get_user_model().objects.get().groups.all()] == [f"{role}s"]
    assert "Unknown user 'bob'" in refused("role", "bob", "admin")
    with pytest.raises(CommandError):
        say("role", "ann", "king")


def test_grants() -> None:
    say("add", "ann", typed=PASSWORD)
    say("grant", "ann", "znode.set", "--path", "/app")
    say("grant", "ann", "znode.set", "--path", "/app")
    say("grant", "viewers", "znode.create", "--group", "--path", "/scratch", "--cluster", "east")
    assert Grant.objects.count() == 2
    assert say("list") == (
        "ann  viewers\n    znode.set under /app\ngroup viewers\n    znode.create under /scratch on east\n"
    )
    assert "no such grant" in refused("revoke", "ann", "znode.set", "--path", "/")
    say("revoke", "ann", "znode.set", "--path", "/app")
    say("grant", "ann", "audit.read")
    assert "audit.read everywhere" in say("list")
    assert [row.action for row in AuditEntry.objects.order_by("-id")[:2]] == ["permission.grant", "permission.revoke"]


@pytest.mark.parametrize(
    ("words", "why"),
    [
        (("ann", "znode.explode"), "Unknown permission 'znode.explode'"),
        (("ann", "znode.set", "--path", "/a/"), "segment"),
        (("ann", "audit.read", "--path", "/a"), "cannot be limited to a path"),
        (("bob", "znode.set"), "Unknown user"),
        (("kings", "znode.set", "--group"), "Available groups: admins, operators, viewers"),
    ],
)
def test_grants_that_cannot_be(words: tuple[str, ...], why: str) -> None:
    say("add", "ann", typed=PASSWORD)
    assert why in refused("grant", *words)


def test_tokens_are_made_at_the_shell() -> None:
    say("add", "ann", typed=PASSWORD)
    text = say("token", "ann", "--name", "backup", "--scope", "subtree.export", "--scope", "audit.read", "--days", "7")
    token = api_tokens.authenticate(text.strip())
    assert token is not None and (token.name, api_tokens.get_scopes(token)) == (
        "backup",
        ["subtree.export", "audit.read"],
    )
    assert "Unknown permission 'root'" in refused("token", "ann", "--scope", "root")
    assert "1 to 365 days" in refused("token", "ann", "--days", "0")
    [_, listed] = say("list").splitlines()
    assert listed.startswith(f"    token {text[:8]}… backup, expires ") and listed.endswith(
        ": subtree.export, audit.read"
    )


def test_tokens_of_who_came_by_a_link_are_listed_too() -> None:
    access_links.get_operator_user()
    assert say("list") == ""
    text = say("token", "operator")
    assert say("list").startswith(f"operator  operators\n    token {text[:8]}… created with the CLI, expires ")


@pytest.mark.parametrize("end", [("deactivate", "ann"), ("password", "ann")])
def test_what_shuts_somebody_out_ends_their_tokens_for_good(end: tuple[str, ...]) -> None:
    for name in ("ann", "bob"):
        say("add", name, typed=PASSWORD)
    anns, bobs = (say("token", name).strip() for name in ("ann", "bob"))
    assert "API tokens were revoked" in say(*end, typed=f"{PASSWORD} two")
    say("activate", "ann")
    assert api_tokens.authenticate(anns) is None and api_tokens.authenticate(bobs) is not None
    assert say("list").count("token zs_") == 1
    assert AuditEntry.objects.get(action="token.revoke").target == f"{anns[:8]}… created with the CLI"


def test_a_token_that_only_looks_is_not_made_silently() -> None:
    say("add", "ann", typed=PASSWORD)
    out, err = io.StringIO(), io.StringIO()
    call_command("users", "token", "ann", stdout=out, stderr=err)
    assert api_tokens.authenticate(out.getvalue().strip()) is not None, (
        "the token alone, for whoever takes it from there"
    )
    assert "because no --scope" in err.getvalue()
    err = io.StringIO()
    call_command("users", "token", "ann", "--scope", "znode.set", stdout=out, stderr=err)
    assert err.getvalue() == ""


def test_a_password_is_taken_away_from_who_has_single_sign_on() -> None:
    say("add", "ann", "--role", "operator", typed=f"{PASSWORD}\n")
    assert "Removed the password of ann" in say("password", "ann", "--remove")
    ann = get_user_model().objects.get(username="ann")
    assert not ann.has_usable_password() and ann.groups.get().name == "operators"


def test_deactivating_and_new_passwords_end_sessions() -> None:
    for name in ("ann", "bob"):
        say("add", name, typed=PASSWORD)
        Client().force_login(get_user_model().objects.get(username=name))
    say("deactivate", "ann")
    assert Session.objects.count() == 1 and "deactivated" in say("list")
    say("activate", "ann")
    assert "deactivated" not in say("list")
    say("password", "bob", typed=f"{PASSWORD} two")
    assert Session.objects.count() == 0
    assert get_user_model().objects.get(username="bob").check_password(f"{PASSWORD} two")


def test_those_who_came_by_a_link_come_and_go_without_them() -> None:
    """A person's name and password outlive their session, and the revoking of links."""
    say("add", "ann", typed=PASSWORD)
    say("add", "bob", "--role", "operator", typed=PASSWORD)
    get_user_model().objects.update(date_joined="2020-01-01T00:00Z")
    access_links.delete_expired()
    access_links.revoke_all()
    for name in ("ann", "bob"):
        assert get_user_model().objects.get(username=name).check_password(PASSWORD)
