"""Who may do what where: grants below paths, groups, protected prefixes, and the switch of the whole installation."""

from __future__ import annotations

from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Group, Permission
from django.core.management import call_command
from django.db import connection
from django.test.utils import CaptureQueriesContext

from dashboard.accounts import permissions
from dashboard.accounts.viewers import VIEWERS
from dashboard.core.errors import RequestError
from dashboard.models import Grant
from tests.web.support import SignedInUser, configure_cluster, problem
from zkbridge.protocol.calls import PERMISSIONS, VIEW
from zkbridge.protocol.clusters import Cluster, Sasl, Tls

pytestmark = pytest.mark.usefixtures("database")


@sync_to_async
def someone(name: str = "ann", *groups: str, looks: bool = True, **fields: Any) -> Any:
    user = get_user_model().objects.create_user(name, **fields)
    user.groups.set(Group.objects.filter(name__in=groups))
    if looks:
        user.user_permissions.add(Permission.objects.get(codename=VIEW))
    return user


@sync_to_async
def grant(to: Any, permission: str, prefix: str = "/", cluster: str = "") -> None:
    whom = {"group": to} if isinstance(to, Group) else {"user": to}
    Grant.objects.create(permission=permission, prefix=prefix, cluster=cluster, **whom)


async def refusal(user: Any, name: str, path: str, **options: Any) -> str:
    """The code that the check refuses with, '' where it does not."""
    try:
        await permissions.check(user, name, path, **options)
    except RequestError as refused:
        assert refused.problem.message.endswith(".") and refused.problem.hint, refused.problem
        return refused.problem.code
    return ""


@pytest.mark.parametrize(
    ("group", "role", "count"), [("viewers", "viewer", 0), ("operators", "operator", -3), ("admins", "admin", None)]
)
async def test_the_ready_made_roles(group: str, role: str, count: int | None) -> None:
    user = await someone("ann", group)
    may = (await permissions.get_permissions(user)).names
    assert (
        may == list(PERMISSIONS[:count]) and permissions.get_role(user, await permissions.get_permissions(user)) == role
    )


async def test_a_change_of_what_viewers_may_holds_at_once(viewer: SignedInUser) -> None:
    """Their rights are kept until anybody's change."""
    group = await Group.objects.aget(name=VIEWERS)
    permission = await Permission.objects.aget(codename="audit.read")

    async def may() -> bool:
        return "audit.read" in (await viewer.browser.get("/api/me")).json()["permissions"]

    assert not await may()
    await group.permissions.aadd(permission)
    assert await may()
    await group.permissions.aremove(permission)
    assert not await may()


async def test_rights_are_read_again_only_after_somebodys_change() -> None:
    """Otherwise hundreds of people who open pages at once would wait for each other."""
    ann = await someone("ann", "operators")

    @sync_to_async
    def queries() -> int:
        with CaptureQueriesContext(connection) as found:
            permissions._get_grants(ann)
        return len(found)

    assert [await queries() for _ in range(3)] == [2, 1, 1], "one of them reads the revision"
    await grant(await Group.objects.aget(name=VIEWERS), "znode.set", "/app")
    assert [await queries() for _ in range(2)] == [2, 1]


async def test_a_user_who_was_read_before_a_change_has_no_old_rights() -> None:
    root = await someone("root", is_superuser=True)
    assert "users.manage" in (await permissions.get_permissions(root)).names
    await get_user_model().objects.filter(pk=root.pk).aupdate(is_superuser=False)
    assert root.is_superuser and (await permissions.get_permissions(root)).names == []


async def test_who_was_given_nothing_may_only_look() -> None:
    user = await someone()
    assert (await permissions.get_permissions(user)).names == [] and permissions.get_role(
        user, await permissions.get_permissions(user)
    ) == "viewer"
    for name in PERMISSIONS:
        assert await refusal(user, name, "/a") == "not-permitted"


@pytest.mark.parametrize("name", PERMISSIONS)
async def test_who_changes_nothing_is_called_a_viewer(name: str) -> None:
    user = await someone()
    await grant(user, name, "/")
    looks = name in ("subtree.export", "watches.read", "identity.use", "metrics.read", "audit.read")
    role = "viewer" if looks else "admin" if name == "users.manage" else "operator"
    assert permissions.get_role(user, await permissions.get_permissions(user)) == role


async def test_who_changes_only_what_is_below_a_path_is_no_operator() -> None:
    user = await someone()
    await grant(user, "znode.set", "/app")
    rights = await permissions.get_permissions(user)
    assert permissions.get_role(user, rights) == "viewer" and rights.grants == [("znode.set", "/app")]


async def test_a_grant_holds_at_its_path_and_below() -> None:
    user = await someone()
    await grant(user, "znode.set", "/app/a")
    assert (await permissions.get_permissions(user)).names == ["znode.set"]
    for path in ("/app/a", "/app/a/b", "/app/a/b/c"):
        assert await refusal(user, "znode.set", path) == ""
    for path in ("/", "/app", "/app/ab", "/app/b", "/app/A", "/a"):
        assert await refusal(user, "znode.set", path) == "not-permitted"
    assert await refusal(user, "znode.delete", "/app/a") == "not-permitted"
    assert await refusal(user, "znode.set", "/app", below=True) == "not-permitted"


async def test_grants_of_groups_and_of_the_root() -> None:
    user = await someone("ann", "viewers")
    viewers = await Group.objects.aget(name="viewers")
    await grant(viewers, "znode.create", "/scratch")
    await grant(viewers, "subtree.delete", "/")
    assert await refusal(user, "znode.create", "/scratch/a") == ""
    assert await refusal(user, "subtree.delete", "/a", below=True) == ""
    assert (await permissions.get_permissions(user)).grants == [("znode.create", "/scratch"), ("subtree.delete", "/")]
    await user.groups.aclear()
    assert (await permissions.get_permissions(user)).names == []


async def test_a_grant_on_one_cluster_holds_there_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    user = await someone()
    await grant(user, "znode.set", "/a", cluster="other")
    assert await refusal(user, "znode.set", "/a") == "not-permitted"
    configure_cluster(monkeypatch, name="other")
    assert await refusal(user, "znode.set", "/a") == ""


@pytest.mark.parametrize("name", [name for name in PERMISSIONS if name not in permissions.PATH_SCOPED_PERMISSIONS])
async def test_what_concerns_no_path_is_granted_for_all_or_not_at_all(name: str) -> None:
    user = await someone()
    await grant(user, name, "/a")
    assert (await permissions.get_permissions(user)).names == []
    await grant(user, name)
    assert (await permissions.get_permissions(user)).names == [name]


async def test_who_may_not_look_may_do_nothing() -> None:
    user = await someone(looks=False)
    await grant(user, "znode.set")
    assert (await permissions.get_permissions(user)).names == [] and await refusal(
        user, "znode.set", "/a"
    ) == "not-permitted"
    await grant(user, VIEW, cluster=settings.CLUSTERS[0].name)
    assert (await permissions.get_permissions(user)).names == ["znode.set"]


async def test_a_private_cluster_is_for_those_who_were_granted_it_by_name() -> None:
    known = (Cluster("open"), Cluster("other"), Cluster("closed", private=True))
    ann, bob, eve = await someone("ann", "admins"), await someone("bob", looks=False), await someone("eve", looks=False)
    await grant(await Group.objects.aget(name="viewers"), VIEW, cluster="closed")
    await grant(eve, VIEW, cluster="other")
    assert await permissions.get_visible_clusters(ann, known) == {"open", "other"}
    assert await permissions.get_visible_clusters(bob, known) == set()
    assert await permissions.get_visible_clusters(eve, known) == {"other"}
    await ann.groups.aadd(await Group.objects.aget(name="viewers"))
    assert await permissions.get_visible_clusters(ann, known) == {"open", "other", "closed"}


async def test_a_grant_of_something_unknown_is_none() -> None:
    user = await someone()
    await grant(user, "znode.explode")
    assert (await permissions.get_permissions(user)).names == []


async def test_who_was_deactivated_may_nothing() -> None:
    user = await someone("ann", "admins", is_active=False)
    assert (await permissions.get_permissions(user)).names == [] and permissions.get_role(
        user, await permissions.get_permissions(user)
    ) == ""


@pytest.mark.parametrize("name", sorted(permissions.TREE_WRITE_PERMISSIONS))
async def test_protected_prefixes_are_for_nobody(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    configure_cluster(monkeypatch, protected=("/app/live",))
    user = await someone("ann", "admins")
    for path in ("/zookeeper", "/zookeeper/config", "/app/live", "/app/live/a"):
        assert await refusal(user, name, path) == "protected"
    for path in ("/", "/app"):
        assert await refusal(user, name, path, below=True) == "protected"
        assert await refusal(user, name, path) == ""
    for path in ("/zookeeperx", "/app/lives", "/a"):
        assert await refusal(user, name, path, below=True) == ""
    assert await refusal(await someone("bob"), name, "/zookeeper") == "not-permitted"


async def test_whole_trees_are_imported_which_leaves_out_zookeepers_own() -> None:
    user = await someone("ann", "admins")
    assert await refusal(user, "subtree.import", "/", below=True) == ""
    assert await refusal(user, "subtree.copy", "/", below=True) == "protected"


async def test_protected_znodes_are_exported() -> None:
    assert await refusal(await someone("ann", "admins"), "subtree.export", "/", below=True) == ""


@pytest.mark.parametrize(
    "path", ["", "a", "//a", "/a/", "/a//b", "/a/../b", "/./a", "/a\0", "/zookeeper/.", "//zookeeper"]
)
async def test_paths_are_checked_first(path: str) -> None:
    assert await refusal(await someone("ann", "admins"), "znode.set", path) == "bad-path"


async def test_an_installation_without_allow_changes_changes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    configure_cluster(monkeypatch, allow_changes=False)
    user = await someone("ann", "admins", is_superuser=True)
    await grant(user, "znode.set", "/a")
    assert set((await permissions.get_permissions(user)).names) == set(PERMISSIONS) - permissions.WRITE_PERMISSIONS
    for name in permissions.WRITE_PERMISSIONS:
        with pytest.raises(RequestError) as refused:
            await permissions.check(user, name, "/a")
        assert "--allow-changes" in refused.value.problem.message and refused.value.problem.code == "not-permitted"
    assert await refusal(user, "subtree.export", "/a", below=True) == ""


async def test_who_asks_about_another_cluster_is_judged_by_its_rules(monkeypatch: pytest.MonkeyPatch) -> None:
    user = await someone("ann", "operators")
    await grant(user, "users.manage", cluster="two")
    two = Cluster("two", protected=("/b",), allow_changes=True)
    assert (
        await refusal(user, "znode.set", "/b") == ""
        and "users.manage" not in (await permissions.get_permissions(user)).names
    )
    permissions.bind_cluster(user, two)
    assert (
        await refusal(user, "znode.set", "/b") == "protected"
        and "users.manage" in (await permissions.get_permissions(user)).names
    )
    permissions.bind_cluster(user, Cluster("three"))
    assert await refusal(user, "znode.set", "/a") == "not-permitted"


async def test_a_token_carries_its_scopes_as_long_as_the_user_has_them() -> None:
    user = await someone("ann", "operators")
    narrowed = permissions.bind_cluster(user, settings.CLUSTERS[0], ["znode.set", "users.manage"])
    assert permissions.uses_api_token(narrowed) and (await permissions.get_permissions(narrowed)).names == ["znode.set"]
    assert await refusal(narrowed, "znode.delete", "/a") == "not-permitted"


async def test_me_says_what_and_where(operator: SignedInUser, monkeypatch: pytest.MonkeyPatch) -> None:
    me = (await operator.browser.get("/api/me")).json()
    assert me["grants"] == [{"permission": name, "prefix": "/"} for name in me["permissions"]]
    assert (me["protected"], me["read_only"]) == (["/zookeeper"], False)
    user = await get_user_model().objects.aget(username="operator")
    await user.groups.aclear()
    await grant(user, VIEW)
    await grant(user, "znode.set", "/b")
    await grant(user, "znode.set", "/a")
    me = (await operator.browser.get("/api/me")).json()
    assert me["permissions"] == ["znode.set"]
    assert me["grants"] == [{"permission": "znode.set", "prefix": where} for where in ("/a", "/b")]
    configure_cluster(monkeypatch, allow_changes=False)
    me = (await operator.browser.get("/api/me")).json()
    assert me["read_only"] is True and me["permissions"] == [] and me["role"] == "viewer"
    assert me["has_zookeeper_auth"] is False
    signed: tuple[dict[str, Any], ...] = (
        {"digest_env": "D"},
        {"digest_file": "/d"},
        {"sasl": Sasl("GSSAPI")},
        {"tls": Tls(certificate="/c")},
    )
    for identity in signed:
        configure_cluster(monkeypatch, **identity)
        assert (await operator.browser.get("/api/me")).json()["has_zookeeper_auth"] is True, identity
    assert problem(await operator.post("/api/nodes")) == "not-permitted"


def test_migrations_are_complete() -> None:
    call_command("makemigrations", "dashboard", check=True, dry_run=True, verbosity=0)
