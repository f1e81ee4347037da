"""GET /api/me: who I am and what I may do here."""

from asgiref.sync import sync_to_async
from django.conf import settings
from django.http import HttpRequest
from ninja import Router, Schema

from dashboard.accounts import access_links, permissions
from dashboard.core import clusters

router = Router(tags=["users"])


class Granted(Schema):
    permission: str
    prefix: str
    """The permission holds at this path and below; '/' means everywhere."""


class Me(Schema):
    user: str
    role: str
    """'viewer', 'operator' or 'admin'"""
    permissions: list[str]
    """What I may do at least somewhere: 'node.kill', 'znode.set' …"""
    grants: list[Granted]
    """Where each permission holds."""
    protected: list[str]
    """Paths that nobody can change."""
    read_only: bool
    """Whether this Zooscope was started without --allow-changes, so that nobody can change the tree."""
    has_zookeeper_auth: bool
    """Whether Zooscope has an identity in the ensemble. Without one, the scheme 'auth' in an ACL means nobody."""
    copy_targets: list[str] = []
    """Other clusters of this Zooscope to which I may copy subtrees."""
    invite_url: str = ""
    """The link for viewers, which operators can pass on."""


@router.get("", response=Me, summary="Get the current user and their permissions")
async def me(request: HttpRequest) -> Me:
    cluster = clusters.get_cluster(request)
    rights = await permissions.get_permissions(request.auth)
    role = permissions.get_role(request.auth, rights)
    passes_on = role in ("operator", "admin") and not permissions.uses_api_token(request.auth)
    return Me(
        user=request.auth.get_username(),
        role=role,
        permissions=rights.names,
        grants=[Granted(permission=permission, prefix=prefix) for permission, prefix in rights.grants],
        protected=permissions.get_protected_paths(cluster),
        read_only=not cluster.allow_changes,
        has_zookeeper_auth=cluster.has_credentials,
        copy_targets=[
            other.name
            for other, _ in clusters.get_other_hubs(request)
            if "subtree.copy"
            in (await permissions.get_permissions(permissions.copy_for_cluster(request.auth, other))).names
        ],
        invite_url=f"{_base(request)}/invite/{await sync_to_async(access_links.get_invite_token)()}"
        if passes_on
        else "",
    )


def _base(request: HttpRequest) -> str:
    """Where an address to pass on begins: at ZOOSCOPE_URL. If that is not set, at the origin asked at, unless only this
    machine can reach it and there is another."""
    here = f"{request.scheme}://{request.get_host()}"
    return settings.URL or (here if here in settings.FAR_ORIGINS else next(iter(settings.FAR_ORIGINS), here))
