"""The web process: HTTP goes to Django, and ``/live`` to the sockets of pages. Both use a hub for each cluster.

Everything about a cluster is below ``/c/NAME``. The first cluster is also at the root. Before both comes the path of
ZOOSCOPE_URL. Only here does it matter whether a proxy has removed it.
"""

from __future__ import annotations

import functools
import logging
import os
import re
from base64 import b64decode
from collections.abc import Sequence
from hmac import compare_digest
from typing import Any

from channels.routing import ProtocolTypeRouter
from channels.sessions import CookieMiddleware
from django.conf import settings
from django.core.asgi import get_asgi_application

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "dashboard.settings")
django = get_asgi_application()

# ruff: noqa: E402 - what follows needs the settings
from dashboard import urls
from dashboard.accounts.open_sockets import SocketRegistry
from dashboard.core import addresses, clusters, connections
from dashboard.core.static_files import StaticFiles
from dashboard.decoding.decoders import Decoders
from dashboard.live.consumer import LiveConsumer, OwnPages
from dashboard.live.hub import ClusterBoard, Hub
from zkbridge.protocol.clusters import Cluster

logger = logging.getLogger(__name__)

page = LiveConsumer.as_asgi()


async def websocket(scope: dict[str, Any], receive: Any, send: Any) -> None:
    """Accepts only ``/live`` of a cluster."""
    if scope["path"] == scope["root_path"] + "/live":
        await page(scope, receive, send)
    else:
        await receive()
        await send({"type": "websocket.close"})


def create_application(hubs: Sequence[tuple[Cluster, Hub]], origins: list[str], decoders: Decoders) -> Any:
    """The application. The scope of every request and socket has a cluster, its hub, the decoders and the client."""
    http = StaticFiles(connections.KeptThreads(django), settings.STATIC_ROOT, settings.STATIC_URL)
    routes = ProtocolTypeRouter({"http": http, "websocket": OwnPages(CookieMiddleware(websocket), origins)})
    shared = {"decoders": decoders, "sockets": SocketRegistry(), "hubs": tuple(hubs)}
    places = {clusters.get_url_prefix(cluster.name): (cluster, hub) for cluster, hub in hubs}
    place = re.compile(re.escape(clusters.get_url_prefix("")) + "[^/]+(?=/)")

    async def application(scope: dict[str, Any], receive: Any, send: Any) -> None:
        path = whole(scope["path"])
        found = place.match(path)
        root = found[0] if found is not None and found[0] in places else settings.PREFIX
        cluster, hub = places.get(root, hubs[0])
        here = {"path": path, "root_path": root, "cluster": cluster, "hub": hub, "client": client(scope)}
        here["headers"] = headers(scope)
        await routes({**scope, **shared, **here}, receive, send)

    return application


def whole(path: str) -> str:
    """The path of an address as browsers have it. Some proxies remove the path of ZOOSCOPE_URL, and others do not."""
    if path == settings.PREFIX:
        return f"{path}/"
    return path if path.startswith(f"{settings.PREFIX}/") else settings.PREFIX + path


def headers(scope: dict[str, Any]) -> list[tuple[bytes, bytes]]:
    """The headers of a request or socket. Those that say who somebody is count only if a listed proxy sent them with
    its password: other proxies pass on what clients write. If there are two of one, the client has written one of them.
    """
    found: list[tuple[bytes, bytes]] = scope["headers"]
    if not settings.REMOTE_USER:
        return found
    who = {name.lower().encode() for name in (settings.REMOTE_USER, settings.REMOTE_GROUPS)}
    said = [name for name, _ in found if name in who]
    peer, _ = scope.get("client") or ("", 0)
    if said and addresses.is_trusted(peer, settings.PROXIES):
        if not has_password(found):
            tell_no_password(peer)
        elif len(said) == len(set(said)):
            return found
    return [(name, value) for name, value in found if name not in who]


def has_password(headers: list[tuple[bytes, bytes]]) -> bool:
    """Whether ``Authorization: Basic`` has the password in ZOOSCOPE_AUTH_PROXY_PASSWORD_FILE, with any username."""
    scheme, _, text = dict(headers).get(b"authorization", b"").partition(b" ")
    try:
        _, _, password = b64decode(text).partition(b":")
    except ValueError:
        return False
    return scheme.lower() == b"basic" and compare_digest(password, settings.REMOTE_PASSWORD.encode())


@functools.lru_cache(100)
def tell_no_password(peer: str) -> None:
    """Log this once for each address."""
    logger.warning(
        "Ignoring identity headers from %s: the password in ZOOSCOPE_AUTH_PROXY_PASSWORD_FILE is missing or wrong.",
        peer,
    )


def client(scope: dict[str, Any]) -> tuple[str, int] | None:
    """The address and port of the client. Behind a reverse proxy, the port is not known."""
    peer, port = scope.get("client") or ("", 0)
    forwarded = [value for name, value in scope["headers"] if name == b"x-forwarded-for"]
    if forwarded and peer and not addresses.is_trusted(peer, settings.PROXIES):
        tell_unlisted(peer)
    address = addresses.get_client_address(peer, forwarded, settings.PROXIES)
    return (address, port if address == peer else 0) if address else None


@functools.lru_cache(100)
def tell_unlisted(peer: str) -> None:
    """Log this once for each address."""
    logger.warning(
        "Ignoring X-Forwarded-For from %s, which is not in ZOOSCOPE_TRUSTED_PROXIES. If it is your reverse proxy, "
        "add it. Otherwise all its clients share its IP address in rate limits and the audit log.",
        peer,
    )


def hubs() -> list[tuple[Cluster, Hub]]:
    """One hub for each cluster, all on one board."""
    board = ClusterBoard()
    made = [(cluster, Hub(clusters.resolve_redis_url(cluster), board)) for cluster in settings.CLUSTERS]
    for cluster, hub in made:
        board.add(cluster, hub)
    return made


urls.check(settings.PREFIX)
connections.share()
application = create_application(hubs(), settings.ORIGINS, Decoders())
