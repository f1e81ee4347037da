"""/users and /api/users: who may manage people there, what they can give away, and that nobody is left alone."""

from __future__ import annotations

from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user_model
from django.http import HttpResponse
from msgspec.structs import replace

from dashboard.accounts import access_links, api_tokens, permissions, sso, users
from dashboard.accounts.access_links import Role
from dashboard.accounts.users import get_highest_role
from dashboard.models import AccessLink, ApiToken, AuditEntry, Grant, SsoAccount
from tests.web.support import Browser, FakeHub, SignedInUser, parse_sign_in, problem

pytestmark = pytest.mark.usefixtures("fast_auth")

PASSWORD = "correct horse battery"  # noqa: S105
add, grant = sync_to_async(users.add), sync_to_async(users.grant)


async def logged_in(hub: FakeHub, name: str, role: str) -> SignedInUser:
    await add(name, PASSWORD, role, "a test")
    return await with_password(hub, name)


async def with_password(hub: FakeHub, name: str, password: str = PASSWORD) -> SignedInUser:
    person = SignedInUser(Browser(hub))
    form = (await person.browser.get("/login")).cookies[settings.CSRF_COOKIE_NAME].value
    sent = {"name": name, "password": password, "csrfmiddlewaretoken": form}
    person.csrf, _ = parse_sign_in(await person.browser.post("/login", sent))
    return person


@pytest.fixture
async def ann(database: None, hub: FakeHub) -> SignedInUser:
    return await logged_in(hub, "ann", "admin")


async def do(person: SignedInUser, act: str, **given: Any) -> HttpResponse:
    return await person.post(f"/api/users/{act}", given)


async def submit(person: SignedInUser, address: str = "/users", **given: Any) -> HttpResponse:
    return await person.browser.post(address, {"csrfmiddlewaretoken": person.csrf, **given})


async def role(name: str) -> str:
    user = await get_user_model().objects.prefetch_related("groups").aget(username=name)
    return get_highest_role(user.groups.all())


async def test_only_who_may_manage_people_sees_them(operator: SignedInUser, ann: SignedInUser) -> None:
    assert (await operator.browser.get("/users")).status_code == 403
    assert problem(await operator.browser.get("/api/users")) == "not-permitted"
    assert problem(await do(operator, "role", name="ann", role="viewer")) == "not-permitted"
    assert b'href="/users"' not in (await operator.browser.get("/tokens")).content
    assert b'href="/users"' in (await ann.browser.get("/tokens")).content


AUDIT_ACTIONS = {"add": "user.create", "grant": "permission.grant", "revoke": "permission.revoke"}


async def test_all_of_the_command_can_be_done_with_the_same_words(ann: SignedInUser, hub: FakeHub) -> None:
    for act, given in (
        ("add", {"name": "bob", "password": PASSWORD, "role": "viewer"}),
        ("role", {"name": "bob", "role": "operator"}),
        ("grant", {"name": "bob", "permission": "znode.set", "prefix": "/app"}),
        ("grant", {"name": "viewers", "group": True, "permission": "znode.create", "prefix": "/scratch"}),
        ("revoke", {"name": "bob", "permission": "znode.set", "prefix": "/app"}),
        ("password", {"name": "bob", "password": f"{PASSWORD} two"}),
        ("deactivate", {"name": "bob"}),
        ("activate", {"name": "bob"}),
    ):
        assert (await do(ann, act, **given)).json() == {"result": "ok"}, act
        row = await AuditEntry.objects.afirst()
        assert row is not None
        assert (row.user, row.client_ip, row.action) == ("ann", "127.0.0.1", AUDIT_ACTIONS.get(act, f"user.{act}"))
        assert PASSWORD not in row.parameters
    found = (await ann.browser.get("/api/users")).json()
    [_, bob] = found["users"]
    assert (bob["name"], bob["role"], bob["grants"], bob["last_seen_at"]) == ("bob", "operator", [], None)
    [group] = [one for one in found["groups"] if one["name"] == "viewers"]
    assert group["grants"] == [{"permission": "znode.create", "prefix": "/scratch", "cluster": ""}]
    await with_password(hub, "bob", f"{PASSWORD} two")


@pytest.mark.parametrize(
    ("act", "given", "words"),
    [
        ("role", {"name": "bob"}, "It accepts: name, role"),
        ("role", {"name": "ann", "role": "king"}, "Unknown role 'king'"),
        ("grant", {"name": "ann", "permission": "znode.explode"}, "are missing: znode.explode"),
        ("grant", {"name": "ann", "permission": "znode.set", "cluster": "other"}, "inaccessible cluster 'other'"),
        ("add", {"name": "bob", "password": "short", "role": "viewer"}, "too short"),
        ("deactivate", {"name": "bob"}, "Unknown user"),
        ("deactivate", {"name": "a\0"}, "U+0000"),
    ],
)
async def test_what_cannot_be_is_explained(ann: SignedInUser, act: str, given: dict[str, Any], words: str) -> None:
    before = await AuditEntry.objects.acount()
    response = await do(ann, act, **given)
    assert problem(response) == "bad-request" and words in response.json()["problem"]["message"]
    page = await submit(ann, do=act, **given)
    assert page.status_code == 400 and words.replace("'", "&#x27;") in page.content.decode()
    assert await AuditEntry.objects.acount() == before


async def test_nobody_gives_away_more_than_they_have(hub: FakeHub, ann: SignedInUser) -> None:
    """Somebody who may only manage people could otherwise make themselves an admin, or log in as one."""
    clerk = await logged_in(hub, "clerk", "viewer")
    user = await get_user_model().objects.aget(username="clerk")
    await grant(user, "users.manage", "/", "", "a test")
    await grant(user, "znode.set", "/app", "", "a test")
    assert (await do(clerk, "add", name="bob", password=PASSWORD, role="viewer")).status_code == 200
    assert (await do(clerk, "grant", name="bob", permission="znode.set", prefix="/app/a")).status_code == 200
    for act, given in (
        ("role", {"name": "clerk", "role": "operator"}),
        ("add", {"name": "eve", "password": PASSWORD, "role": "admin"}),
        ("grant", {"name": "bob", "permission": "znode.set", "prefix": "/"}),
        ("grant", {"name": "viewers", "group": True, "permission": "znode.set", "prefix": "/apple"}),
        ("password", {"name": "ann", "password": f"{PASSWORD} two"}),
    ):
        assert problem(await do(clerk, act, **given)) == "bad-request", (act, given)
    # A deactivated admin has nothing, as Django sees it.
    assert (await do(clerk, "deactivate", name="ann", force=True)).status_code == 200
    for act, given in (("password", {"password": f"{PASSWORD} two"}), ("activate", {})):
        assert problem(await do(clerk, act, name="ann", **given)) == "bad-request"


async def test_nobody_gets_in_as_somebody_whose_role_comes_back(hub: FakeHub, ann: SignedInUser, settings: Any) -> None:
    """By a password that was set while the role was away. An admin or single sign-on gives it back later."""
    clerk = await logged_in(hub, "clerk", "viewer")
    user = await get_user_model().objects.aget(username="clerk")
    await grant(user, "users.manage", "/", "", "a test")
    await grant(await get_user_model().objects.aget(username="ann"), "znode.set", "/app", "", "a test")
    taken = {"name": "ann", "permission": "znode.set", "prefix": "/app"}
    for act, given in (("role", {"name": "ann", "role": "viewer"}), ("revoke", taken)):
        assert "revoke only permissions that you have" in (await do(clerk, act, **given)).text
    settings.REMOTE_USER, settings.ROLES = "X-User", {"zk-team": "admin"}
    await sync_to_async(sso.claim_account)("bob", SsoAccount.Owner.PROXY)  # has no role yet
    for act, given in (("password", {"name": "bob"}), ("add", {"name": "eve", "role": "viewer"})):
        assert "could get them through SSO" in (await do(clerk, act, password=PASSWORD, **given)).text
        assert (await do(ann, act, password=PASSWORD, **given)).status_code == 200


async def test_a_private_cluster_stays_private(
    hub: FakeHub, ann: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    private = replace(settings.CLUSTERS[0], name="takeover", private=True)
    monkeypatch.setattr(settings, "CLUSTERS", (*settings.CLUSTERS, private))
    bob = await add("bob", PASSWORD, "viewer", "a test")
    await grant(bob, "cluster.view", "/", "takeover", "a test")
    for address in ("/users", "/users?user=bob", "/api/users", "/audit", "/api/audit"):
        response = await ann.browser.get(address)
        assert response.status_code == 200 and b"takeover" not in response.content, address
    assert (
        "inaccessible cluster"
        in (await do(ann, "grant", name="ann", permission="cluster.view", cluster="takeover")).text
    )
    assert "has permissions that you lack" in (await do(ann, "password", name="bob", password=f"{PASSWORD} two")).text


async def test_a_token_manages_people_no_further_than_it_reaches(ann: SignedInUser, hub: FakeHub) -> None:
    user = await get_user_model().objects.aget(username="ann")
    make = sync_to_async(api_tokens.create)
    for scopes, codes in (([], (403, 403)), (["users.manage"], (200, 400))):
        _, text = await make(user, "script", scopes, None, "ann")
        for number, (role, code) in enumerate(zip(("viewer", "operator"), codes, strict=True)):
            body = {"name": f"bob{number}", "password": PASSWORD, "role": role}
            headers = {"Authorization": f"Bearer {text}"}
            response = await Browser(hub).post("/api/users/add", body, "application/json", headers=headers)
            assert response.status_code == code, (scopes, role, response.content)
    row = await AuditEntry.objects.aget(action="user.create", target="bob0")
    assert row.api_token.endswith("script")


@pytest.mark.parametrize(
    ("act", "given"), [("role", {"role": "operator"}), ("deactivate", {})], ids=["role", "deactivate"]
)
async def test_the_last_admin_is_told_before_everybody_is_shut_out(
    ann: SignedInUser, act: str, given: dict[str, str]
) -> None:
    assert problem(await do(ann, act, name="ann", **given)) == "last-administrator"
    page = await submit(ann, "/users?user=ann", do=act, name="ann", **given)
    assert page.status_code == 409 and b"Proceed anyway" in page.content
    assert await role("ann") == "admin"
    await add("bob", PASSWORD, "admin", "a test")
    assert (await do(ann, act, name="bob", **given)).status_code == 200
    assert (await submit(ann, "/users?user=ann", do=act, name="ann", force="", **given)).status_code == 303
    assert (await ann.browser.get("/users")).status_code in (401, 403)


@pytest.mark.parametrize("kind", [Role.OPERATOR, Role.VIEWER])
async def test_a_revoked_link_logs_out_who_came_by_it(ann: SignedInUser, hub: FakeHub, kind: Role) -> None:
    guest, other = await SignedInUser.from_link(hub, kind), await SignedInUser.from_link(hub, kind)
    [link, _] = [one["id"] for one in (await ann.browser.get("/api/users")).json()["links"]]
    assert (await submit(ann, do="revoke-link", link=link)).status_code == 303
    assert [(await one.browser.get("/api/me")).status_code for one in (guest, other)] == [200, 401]
    assert (await AuditEntry.objects.aget(action="access_link.revoke")).target == f"{kind} link {link}"


async def test_a_revoked_link_ends_the_tokens_that_were_made_with_it(ann: SignedInUser, hub: FakeHub) -> None:
    guests = [await SignedInUser.from_link(hub, Role.OPERATOR) for _ in range(2)]
    tokens = [(await guest.post("/api/tokens", {"name": "mine"})).json()["token"] for guest in guests]
    form = {"name": "from the page", "days": "1", "csrfmiddlewaretoken": guests[0].csrf}
    assert (await guests[0].browser.post("/tokens", form)).status_code == 200
    first = min(one["id"] for one in (await ann.browser.get("/api/users")).json()["links"])
    assert (await do(ann, "revoke-link", link=first)).status_code == 200
    me = [await Browser(hub).get("/api/me", headers={"Authorization": f"Bearer {token}"}) for token in tokens]
    assert [one.status_code for one in me] == [401, 200]
    assert await ApiToken.objects.filter(revoked_at=None).acount() == 1


async def test_links_that_let_nobody_in_are_not_listed(ann: SignedInUser, hub: FakeHub) -> None:
    guest = await SignedInUser.from_link(hub, Role.OPERATOR)
    [link] = (await ann.browser.get("/api/users")).json()["links"]
    assert link["signed_in"] and link["last_used_at"]
    await guest.post("/logout")
    assert (await ann.browser.get("/api/users")).json()["links"] == []


async def test_a_viewers_link_in_use_is_not_tidied_away(database: None, hub: FakeHub) -> None:
    await SignedInUser.from_link(hub, Role.VIEWER)
    await AccessLink.objects.aupdate(last_used_at="2020-01-01T00:00Z")
    await sync_to_async(access_links.delete_expired)()
    assert await AccessLink.objects.aexists()


async def test_a_token_of_somebody_else_is_revoked(ann: SignedInUser) -> None:
    bob = await add("bob", PASSWORD, "operator", "a test")
    token, text = await sync_to_async(api_tokens.create)(bob, "backup", [], None, "bob")
    page = (await ann.browser.get("/users?user=bob")).content.decode()
    assert "backup" in page and text not in page
    assert (await submit(ann, "/users?user=bob", do="revoke-token", token=token.pk)).status_code == 303
    assert (await ApiToken.objects.aget()).revoked_at is not None


async def test_grants_of_a_group_stay_with_it(ann: SignedInUser) -> None:
    given = {"name": "viewers", "permission": "znode.set", "prefix": "/a", "group": "1"}
    assert (await submit(ann, "/users?group=viewers", do="grant", **given)).status_code == 303
    assert "/a" in (await ann.browser.get("/users?group=viewers")).text
    assert (await submit(ann, "/users?group=viewers", do="revoke", **given)).status_code == 303
    assert not await Grant.objects.aexists() and permissions.ADMINS in (await ann.browser.get("/users")).text


async def test_what_single_sign_on_decides_is_marked(ann: SignedInUser, settings: Any) -> None:
    settings.REMOTE_USER, settings.ROLES = "X-User", {"zk-team": "operator"}
    bob = await sync_to_async(sso.claim_account)("bob", SsoAccount.Owner.PROXY)
    await sync_to_async(sso.sync_roles)(bob, ["zk-team"])
    [_, found] = (await ann.browser.get("/api/users")).json()["users"]
    assert (found["role"], found["role_from_sso"], found["auth_method"]) == ("operator", True, "sso")
    assert "<code>zk-team</code> → operator" in (await ann.browser.get("/users")).text
    assert "This role comes from SSO groups" in (await ann.browser.get("/users?user=bob")).text
