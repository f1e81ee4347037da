"""ASGI middleware for running behind a reverse proxy. It applies to HTTP requests and WebSockets alike."""

import functools
import logging
from base64 import b64decode
from hmac import compare_digest
from typing import Any

from channels.middleware import BaseMiddleware
from django.conf import settings

from dashboard.core import addresses

Headers = list[tuple[bytes, bytes]]

logger = logging.getLogger(__name__)


class ReverseProxyMiddleware(BaseMiddleware):
    """Restore the original request path and client address, and remove untrusted user and group headers."""

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        peer, port = scope.get("client") or ("", 0)
        scope = {
            **scope,
            "path": _restore_prefix(scope["path"]),
            "client": _resolve_client(peer, port, scope["headers"]),
            "headers": _remove_untrusted_identity(peer, scope["headers"]),
        }
        await self.inner(scope, receive, send)


def _restore_prefix(path: str) -> str:
    """Return the path as the browser sent it, restoring the prefix from ZOOSCOPE_URL if the proxy stripped it."""
    if path == settings.PREFIX:
        return f"{path}/"
    return path if path.startswith(f"{settings.PREFIX}/") else settings.PREFIX + path


def _resolve_client(peer: str, port: int, headers: Headers) -> tuple[str, int] | None:
    """Return the client's address and port. The port is 0 behind a proxy."""
    forwarded = [value for name, value in headers if name == b"x-forwarded-for"]
    if forwarded and peer and not addresses.is_trusted(peer, settings.PROXIES):
        warn_untrusted_proxy(peer)
    address = addresses.get_client_address(peer, forwarded, settings.PROXIES)
    if not address:
        return None
    return address, (port if address == peer else 0)


def _remove_untrusted_identity(peer: str, headers: Headers) -> Headers:
    """Remove the user and group headers, unless they come from a trusted proxy that knows the shared password.

    A trusted address is not enough, because another proxy at that address could forward headers that a client forged.
    The headers are also removed if one of them appears twice, because one copy must have come from the client.
    """
    if not settings.REMOTE_USER:
        return headers
    identity_names = {name.lower().encode() for name in (settings.REMOTE_USER, settings.REMOTE_GROUPS)}
    received_names = [name for name, _ in headers if name in identity_names]
    if received_names and addresses.is_trusted(peer, settings.PROXIES):
        has_repeated_header = len(received_names) != len(set(received_names))
        if not _has_proxy_password(headers):
            warn_wrong_proxy_password(peer)
        elif not has_repeated_header:
            return headers
    return [(name, value) for name, value in headers if name not in identity_names]


def _has_proxy_password(headers: Headers) -> bool:
    """Return whether the ``Authorization: Basic`` header contains the proxy password. The username is ignored."""
    scheme, _, credentials = dict(headers).get(b"authorization", b"").partition(b" ")
    try:
        _, _, password = b64decode(credentials).partition(b":")
    except ValueError:
        return False
    return scheme.lower() == b"basic" and compare_digest(password, settings.REMOTE_PASSWORD.encode())


@functools.lru_cache(100)
def warn_wrong_proxy_password(peer: str) -> None:
    """Log a warning, once per address."""
    logger.warning(
        "Ignoring identity headers from %s: the password in ZOOSCOPE_AUTH_PROXY_PASSWORD_FILE is missing or wrong.",
        peer,
    )


@functools.lru_cache(100)
def warn_untrusted_proxy(peer: str) -> None:
    """Log a warning, once per address."""
    logger.warning(
        "Ignoring X-Forwarded-For from %s, which is not in ZOOSCOPE_TRUSTED_PROXIES. If it is your reverse proxy, "
        "add it. Otherwise all its clients share its IP address in rate limits and the audit log.",
        peer,
    )
