"""Tests for managing users through /users and /api/users, including protection against privilege escalation."""

import re
from datetime import datetime
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user_model
from django.http import HttpResponse
from msgspec.structs import replace

from dashboard.accounts import access_links, api_tokens, grants, sso, users
from dashboard.accounts.access_links import Role
from dashboard.accounts.models import AccessLink, ApiToken, Grant, SsoAccount
from dashboard.accounts.users import get_highest_role
from dashboard.audit.models import AuditEntry
from tests.unit.dashboard.support import DEFAULT_CLUSTER, Browser, FakeHub, SignedInUser, parse_sign_in, problem

pytestmark = pytest.mark.usefixtures("fast_auth")

PASSWORD = "correct horse battery"  # noqa: S105
add = sync_to_async(users.add)
grant = sync_to_async(users.grant)


async def create_and_sign_in(hub: FakeHub, name: str, role: str) -> SignedInUser:
    await add(name, PASSWORD, role, "a test")
    return await sign_in(hub, name)


async def sign_in(hub: FakeHub, name: str, password: str = PASSWORD) -> SignedInUser:
    client = SignedInUser(Browser(hub))
    csrf_cookie = (await client.browser.get("/login")).cookies[settings.CSRF_COOKIE_NAME].value
    fields = {"username": name, "password": password, "csrfmiddlewaretoken": csrf_cookie}
    client.csrf, _ = parse_sign_in(await client.browser.post("/login", fields))
    return client


@pytest.fixture
async def ann(database: None, hub: FakeHub) -> SignedInUser:
    return await create_and_sign_in(hub, "ann", "admin")


async def run_action(client: SignedInUser, action: str, **parameters: Any) -> HttpResponse:
    return await client.post(f"/api/users/{action}", parameters)


async def submit(client: SignedInUser, url: str = "/users", **parameters: Any) -> HttpResponse:
    return await client.browser.post(url, {"csrfmiddlewaretoken": client.csrf, **parameters})


async def get_role(name: str) -> str:
    user = await get_user_model().objects.prefetch_related("groups").aget(username=name)
    return get_highest_role(user)


async def test_user_management_requires_permission(operator: SignedInUser, ann: SignedInUser) -> None:
    assert (await operator.browser.get("/users")).status_code == 403
    assert problem(await operator.browser.get("/api/users")) == "not-permitted"
    assert problem(await run_action(operator, "role", name="ann", role="viewer")) == "not-permitted"
    assert b'href="/users"' not in (await operator.browser.get("/tokens")).content
    assert b'href="/users"' in (await ann.browser.get("/tokens")).content


AUDIT_ACTIONS = {"add": "user.create", "grant": "permission.grant", "revoke": "permission.revoke"}


async def test_api_supports_every_user_command_and_audits_it(ann: SignedInUser, hub: FakeHub) -> None:
    for action, parameters in (
        ("add", {"name": "bob", "password": PASSWORD, "role": "viewer"}),
        ("role", {"name": "bob", "role": "operator"}),
        ("grant", {"name": "bob", "permission": "znode.set", "prefix": "/app"}),
        ("grant", {"name": "viewers", "group": True, "permission": "znode.create", "prefix": "/scratch"}),
        ("revoke", {"name": "bob", "permission": "znode.set", "prefix": "/app"}),
        ("password", {"name": "bob", "password": f"{PASSWORD} two"}),
        ("deactivate", {"name": "bob"}),
        ("activate", {"name": "bob"}),
    ):
        assert (await run_action(ann, action, **parameters)).json() == {"result": "ok"}, action
        entry = await AuditEntry.objects.afirst()
        assert entry is not None
        assert (entry.user, entry.client_ip, entry.action) == (
            "ann",
            "127.0.0.1",
            AUDIT_ACTIONS.get(action, f"user.{action}"),
        )
        assert PASSWORD not in str(entry.parameters)
    directory = (await ann.browser.get("/api/users")).json()
    [_, bob] = directory["users"]
    assert (bob["name"], bob["role"], bob["grants"], bob["last_seen_at"]) == ("bob", "operator", [], None)
    [group] = [item for item in directory["groups"] if item["name"] == "viewers"]
    assert group["grants"] == [{"permission": "znode.create", "prefix": "/scratch", "cluster": DEFAULT_CLUSTER}]
    await sign_in(hub, "bob", f"{PASSWORD} two")


async def test_using_a_token_counts_as_being_seen(ann: SignedInUser) -> None:
    await add("deploy", PASSWORD, "operator", "a test")
    user = await get_user_model().objects.aget(username="deploy")
    _, secret = await sync_to_async(api_tokens._issue)(user, "ci", [], 1)
    assert (await ann.browser.get("/api/users")).json()["users"][1]["last_seen_at"] is None
    await sync_to_async(api_tokens.authenticate)(secret)
    used_at = (await ApiToken.objects.aget(name="ci")).last_used_at
    last_seen_at = (await ann.browser.get("/api/users")).json()["users"][1]["last_seen_at"]
    assert datetime.fromisoformat(last_seen_at) == used_at


@pytest.mark.parametrize(
    ("action", "parameters", "message"),
    [
        ("role", {"name": "bob"}, "It accepts: name, role"),
        ("role", {"name": "ann", "role": "king"}, "Unknown role 'king'"),
        ("grant", {"name": "ann", "permission": "znode.explode"}, "Unknown permission 'znode.explode'"),
        ("grant", {"name": "ann", "permission": "znode.set", "cluster": "other"}, "inaccessible cluster 'other'"),
        ("add", {"name": "bob", "password": "short", "role": "viewer"}, "too short"),
        ("deactivate", {"name": "bob"}, "Unknown user"),
        ("deactivate", {"name": "a\0"}, "Null characters"),
    ],
)
async def test_invalid_change_is_rejected_with_reason(
    ann: SignedInUser, action: str, parameters: dict[str, Any], message: str
) -> None:
    before = await AuditEntry.objects.acount()
    response = await run_action(ann, action, **parameters)
    assert problem(response) == "bad-request"
    assert message in response.json()["problem"]["message"]
    page = await submit(ann, action=action, **parameters)
    assert page.status_code == 400
    assert message.replace("'", "&#x27;") in page.content.decode()
    assert await AuditEntry.objects.acount() == before


async def test_superuser_is_an_admin_until_given_another_role(hub: FakeHub, ann: SignedInUser) -> None:
    await sync_to_async(get_user_model().objects.create_superuser)("bob", password=PASSWORD)
    bob = await sign_in(hub, "bob")
    assert (await bob.browser.get("/api/users")).json()["users"][1]["role"] == "admin"
    await run_action(ann, "role", name="bob", role="viewer")
    assert problem(await bob.browser.get("/api/users")) == "not-permitted"


async def test_grant_form_proposes_the_only_cluster_and_none_of_several(ann: SignedInUser, settings: Any) -> None:
    async def list_choices() -> list[str]:
        page = (await ann.browser.get("/users?user=ann")).content.decode()
        return re.findall(
            r'value="(.*?)"', page.partition('<select name="cluster" required')[2].partition("</select")[0]
        )

    assert await list_choices() == [DEFAULT_CLUSTER, "*"]
    settings.CLUSTERS = (*settings.CLUSTERS, replace(settings.CLUSTERS[0], name="production"))
    assert await list_choices() == ["", DEFAULT_CLUSTER, "production", "*"]


async def test_write_access_to_a_path_is_one_grant(hub: FakeHub, ann: SignedInUser) -> None:
    bob = await create_and_sign_in(hub, "bob", "viewer")
    fields = {"name": "bob", "permission": "write", "prefix": "/app"}
    assert (await submit(ann, action="grant", **fields)).status_code == 303
    assert len((await ann.browser.get("/api/users")).json()["users"][1]["grants"]) == 1
    assert (await bob.browser.get("/api/me")).json()["grants"][1:] == [  # A viewer reads everywhere.
        {"permission": name, "prefix": "/app"}
        for name in ("znode.create", "znode.set", "znode.delete", "subtree.delete")
    ]
    assert (await submit(ann, action="revoke", **fields)).status_code == 303
    assert (await bob.browser.get("/api/me")).json()["permissions"] == ["znode.read"]


async def test_administrator_cannot_grant_permissions_they_lack(hub: FakeHub, ann: SignedInUser) -> None:
    """A user who has only users.manage must not be able to become an admin, or to sign in as one."""
    clerk = await create_and_sign_in(hub, "clerk", "viewer")
    user = await get_user_model().objects.aget(username="clerk")
    await grant(user, "users.manage", "/", "", "a test")
    await grant(user, "znode.set", "/app", "", "a test")
    assert (await run_action(clerk, "add", name="bob", password=PASSWORD, role="viewer")).status_code == 200
    assert (await run_action(clerk, "grant", name="bob", permission="znode.set", prefix="/app/a")).status_code == 200
    for action, parameters in (
        ("role", {"name": "clerk", "role": "operator"}),
        ("add", {"name": "eve", "password": PASSWORD, "role": "admin"}),
        ("grant", {"name": "bob", "permission": "znode.set", "prefix": "/"}),
        ("grant", {"name": "bob", "permission": "write", "prefix": "/app"}),
        ("grant", {"name": "viewers", "group": True, "permission": "znode.set", "prefix": "/apple"}),
        ("password", {"name": "ann", "password": f"{PASSWORD} two"}),
        ("deactivate", {"name": "ann", "force": True}),
    ):
        assert problem(await run_action(clerk, action, **parameters)) == "bad-request", (action, parameters)
    for action in ("deactivate", "activate"):
        assert (await run_action(clerk, action, name="bob")).status_code == 200, action
    # Django reports no permissions for a deactivated admin. The clerk must still be unable to take over the account.
    await sync_to_async(users.set_active)("ann", False, "a test")
    for action, parameters in (("password", {"password": f"{PASSWORD} two"}), ("activate", {})):
        assert problem(await run_action(clerk, action, name="ann", **parameters)) == "bad-request"


async def test_grant_with_a_path_names_its_cluster(ann: SignedInUser, settings: Any) -> None:
    async def list_clusters() -> list[str]:
        return sorted([each.cluster async for each in Grant.objects.filter(prefix="/payments")])

    (first,) = settings.CLUSTERS
    fields = {"name": "guests", "group": True, "permission": "manage", "prefix": "/payments"}
    assert (await run_action(ann, "grant", **fields)).status_code == 200
    assert await list_clusters() == [first.name]

    settings.CLUSTERS = (first, replace(first, name="production"))
    assert problem(await run_action(ann, "grant", **fields)) == "bad-request"
    assert (await submit(ann, "/users?group=guests", action="grant", cluster="", **fields)).status_code == 400
    assert await list_clusters() == [first.name]
    assert (await submit(ann, "/users?group=guests", action="grant", cluster="*", **fields)).status_code == 303
    assert await list_clusters() == ["", first.name]
    assert problem(await run_action(ann, "revoke", **fields)) == "bad-request"
    assert (await run_action(ann, "revoke", cluster="", **fields)).status_code == 200
    assert (await run_action(ann, "revoke", **fields)).status_code == 200
    assert await list_clusters() == []

    fields = {"action": "grant", "name": "ann", "custom_permission": "users.manage", "prefix": "/"}
    assert (await submit(ann, "/users?user=ann", cluster=first.name, **fields)).status_code == 400
    assert (await submit(ann, "/users?user=ann", cluster="*", **fields)).status_code == 303


async def test_administrator_cannot_take_over_account_that_could_regain_a_role(
    hub: FakeHub, ann: SignedInUser, settings: Any
) -> None:
    """An attacker must not be able to set the password of an account that temporarily lacks its role.

    The password would still work after an admin or single sign-on (SSO) restored the role.
    """
    clerk = await create_and_sign_in(hub, "clerk", "viewer")
    user = await get_user_model().objects.aget(username="clerk")
    await grant(user, "users.manage", "/", "", "a test")
    await grant(await get_user_model().objects.aget(username="ann"), "znode.set", "/app", "", "a test")
    grant_fields = {"name": "ann", "permission": "znode.set", "prefix": "/app"}
    for action, parameters in (("role", {"name": "ann", "role": "viewer"}), ("revoke", grant_fields)):
        assert "revoke only" in (await run_action(clerk, action, **parameters)).text
    settings.REMOTE_USER = "X-User"
    settings.ROLES = {"zk-team": "admin"}
    await sync_to_async(sso.claim_account)("bob", SsoAccount.Owner.PROXY)  # This account has no role yet.
    for action, parameters in (("password", {"name": "bob"}), ("add", {"name": "eve", "role": "viewer"})):
        assert "could get them through SSO" in (await run_action(clerk, action, password=PASSWORD, **parameters)).text
        assert (await run_action(ann, action, password=PASSWORD, **parameters)).status_code == 200


async def test_private_cluster_is_not_revealed(
    hub: FakeHub, ann: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    private = replace(settings.CLUSTERS[0], name="takeover", private=True)
    monkeypatch.setattr(settings, "CLUSTERS", (*settings.CLUSTERS, private))
    bob = await add("bob", PASSWORD, "viewer", "a test")
    await grant(bob, "cluster.view", "/", "takeover", "a test")
    for url in ("/users", "/users?user=bob", "/api/users", "/audit", "/api/audit"):
        response = await ann.browser.get(url)
        assert response.status_code == 200, url
        assert b"takeover" not in response.content, url
    response = await run_action(ann, "grant", name="ann", permission="cluster.view", cluster="takeover")
    assert "inaccessible cluster" in response.text
    response = await run_action(ann, "password", name="bob", password=f"{PASSWORD} two")
    assert "has permissions that you lack" in response.text


async def test_api_token_manages_users_only_within_its_scopes(ann: SignedInUser, hub: FakeHub) -> None:
    user = await get_user_model().objects.aget(username="ann")
    create_token = sync_to_async(api_tokens.create)
    for scopes, codes in (([], (403, 403)), (["users.manage"], (200, 400))):
        _, text = await create_token(user, "script", scopes, None, "ann")
        for number, (role, code) in enumerate(zip(("viewer", "operator"), codes, strict=True)):
            body = {"name": f"bob{number}", "password": PASSWORD, "role": role}
            headers = {"Authorization": f"Bearer {text}"}
            response = await Browser(hub).post("/api/users/add", body, "application/json", headers=headers)
            assert response.status_code == code, (scopes, role, response.content)
    entry = await AuditEntry.objects.aget(action="user.create", target="bob0")
    assert entry.api_token.endswith("script")


@pytest.mark.parametrize(
    ("action", "parameters"), [("role", {"role": "operator"}), ("deactivate", {})], ids=["role", "deactivate"]
)
async def test_removing_last_administrator_requires_force(
    ann: SignedInUser, action: str, parameters: dict[str, str]
) -> None:
    assert problem(await run_action(ann, action, name="ann", **parameters)) == "last-administrator"
    page = await submit(ann, "/users?user=ann", action=action, name="ann", **parameters)
    assert page.status_code == 409
    assert b"Proceed anyway" in page.content
    assert await get_role("ann") == "admin"
    await add("bob", PASSWORD, "admin", "a test")
    assert (await run_action(ann, action, name="bob", **parameters)).status_code == 200
    assert (await submit(ann, "/users?user=ann", action=action, name="ann", force="1", **parameters)).status_code == 303
    assert (await ann.browser.get("/users")).status_code in (401, 403)


@pytest.mark.parametrize("kind", [Role.OPERATOR, Role.VIEWER])
async def test_revoking_link_signs_out_its_users(ann: SignedInUser, hub: FakeHub, kind: Role) -> None:
    guest = await SignedInUser.from_link(hub, kind)
    other = await SignedInUser.from_link(hub, kind)
    [link, _] = [item["id"] for item in (await ann.browser.get("/api/users")).json()["links"]]
    assert (await submit(ann, action="revoke-link", link=link)).status_code == 303
    assert [(await item.browser.get("/api/me")).status_code for item in (guest, other)] == [200, 401]
    assert (await AuditEntry.objects.aget(action="access_link.revoke")).target == f"{kind} link {link}"


async def test_revoking_link_revokes_its_api_tokens(ann: SignedInUser, hub: FakeHub) -> None:
    guests = [await SignedInUser.from_link(hub, Role.OPERATOR) for _ in range(2)]
    tokens = [(await guest.post("/api/tokens", {"name": "mine"})).json()["token"] for guest in guests]
    form = {"name": "from the page", "days": "1", "csrfmiddlewaretoken": guests[0].csrf}
    assert (await guests[0].browser.post("/tokens", form)).status_code == 200
    first = min(item["id"] for item in (await ann.browser.get("/api/users")).json()["links"])
    assert (await run_action(ann, "revoke-link", link=first)).status_code == 200
    responses = [await Browser(hub).get("/api/me", headers={"Authorization": f"Bearer {token}"}) for token in tokens]
    assert [item.status_code for item in responses] == [401, 200]
    assert await ApiToken.objects.filter(revoked_at=None).acount() == 1


async def test_used_link_is_not_listed_once_its_user_signs_out(ann: SignedInUser, hub: FakeHub) -> None:
    guest = await SignedInUser.from_link(hub, Role.OPERATOR)
    [link] = (await ann.browser.get("/api/users")).json()["links"]
    assert link["signed_in"]
    assert link["last_used_at"]
    await guest.post("/logout")
    assert (await ann.browser.get("/api/users")).json()["links"] == []


async def test_deleting_expired_links_keeps_a_valid_invite_link(database: None, hub: FakeHub) -> None:
    await SignedInUser.from_link(hub, Role.VIEWER)
    await AccessLink.objects.aupdate(last_used_at="2020-01-01T00:00Z")
    await sync_to_async(access_links.delete_expired)()
    assert await AccessLink.objects.aexists()


async def test_administrator_can_revoke_token_of_another_user(ann: SignedInUser) -> None:
    bob = await add("bob", PASSWORD, "operator", "a test")
    token, text = await sync_to_async(api_tokens.create)(bob, "backup", [], None, "bob")
    page = (await ann.browser.get("/users?user=bob")).content.decode()
    assert "backup" in page
    assert text not in page
    assert (await submit(ann, "/users?user=bob", action="revoke-token", token=token.pk)).status_code == 303
    assert (await ApiToken.objects.aget()).revoked_at is not None


async def test_group_grants_can_be_added_and_revoked(ann: SignedInUser) -> None:
    parameters = {"name": "viewers", "permission": "znode.set", "prefix": "/a", "group": "1"}
    assert (await submit(ann, "/users?group=viewers", action="grant", **parameters)).status_code == 303
    assert "/a" in (await ann.browser.get("/users?group=viewers")).text
    assert (await submit(ann, "/users?group=viewers", action="revoke", **parameters)).status_code == 303
    assert not await Grant.objects.aexists()
    assert grants.ADMINS in (await ann.browser.get("/users")).text


async def test_roles_that_come_from_sso_are_labeled(ann: SignedInUser, settings: Any) -> None:
    settings.REMOTE_USER = "X-User"
    settings.ROLES = {"zk-team": "operator"}
    bob = await sync_to_async(sso.claim_account)("bob", SsoAccount.Owner.PROXY)
    await sync_to_async(sso.sync_roles)(bob, ["zk-team"])
    [_, listed_user] = (await ann.browser.get("/api/users")).json()["users"]
    assert (listed_user["role"], listed_user["role_from_sso"], listed_user["auth_method"]) == ("operator", True, "sso")
    assert "<code>zk-team</code> → operator" in (await ann.browser.get("/users")).text
    assert "from SSO groups" in (await ann.browser.get("/users?user=bob")).text
