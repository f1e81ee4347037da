"""Logs the bridge in to a server, on each new connection and before anything else is sent."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Iterable, Mapping

from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.editing import AclEntry, make_digest_id
from zkbridge.zookeeper.connection import LOST, Lost, WireConnection
from zkbridge.zookeeper.requests import AUTH_FAILED, NEEDS_SASL, Authenticate, ReadStat, SaslToken, Sent
from zkbridge.zookeeper.sasl import Exchange, ExchangeFailed, begin
from zkbridge.zookeeper.secret_files import BadSetting, secret, variable

PATIENCE = 4.0
"""Seconds for the login. The session lasts longer without a ping, and it is enough for a question to Kerberos."""

MOST = 10
"""Messages that one login can have."""

# In FIPS mode a server creates no SASL server for DIGEST-MD5 (ZOOKEEPER-5043), and replies as if it had no SASL at all.
DIGEST_MD5_HINT = (
    "Check sasl.user, the password and the server's JAAS configuration. Since 3.9.6, ZooKeeper refuses DIGEST-MD5 in "
    "FIPS mode, which is the default: start the servers with -Dzookeeper.fips-mode=false, or use GSSAPI or a "
    "client certificate."
)

LOGIN_TIMEOUT_HINT = "The credentials were not rejected. Check that the server responds and, for Kerberos, the KDC."


class Denied(Exception):
    """Raised if the server refused the login, or if the bridge could not log in. The text continues 'host:port: '.
    ``hint`` replaces the general advice to add credentials."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.hint = hint


class Identity:
    """``user:password`` for ZooKeeper's scheme 'digest', a SASL login, or both, from the settings of a cluster. Secrets
    are read again for each connection, and never kept."""

    def __init__(self, cluster: Cluster, environ: Mapping[str, str] = os.environ) -> None:
        self._cluster, self._environ = cluster, environ

    def check(self) -> None:
        """Raise `BadSetting` if a file, a variable or a package is missing."""
        self._digest()
        if self._cluster.sasl is not None:
            begin(self._cluster.sasl, self._password(), "check.invalid")

    def reader(self) -> Callable[[Iterable[AclEntry]], bool]:
        """A function that says whether an ACL certainly lets this identity read. ZooKeeper also knows identities that
        cannot be told from here, such as addresses and names in certificates."""
        holders = {("world", "anyone")}
        user, _, password = self._digest().partition(":")
        if user:
            holders.add(("digest", make_digest_id(user, password)))
        if self._cluster.sasl is not None and self._cluster.sasl.mechanism == "DIGEST-MD5":
            holders.add(("sasl", self._cluster.sasl.user))
        return lambda acl: any("r" in ace.perms and (ace.scheme, ace.id) in holders for ace in acl)

    async def show(self, wire: WireConnection, host: str) -> None:
        """Log in. Raise `Denied`. ``host``: the server's name in the connect string."""
        try:
            async with asyncio.timeout(PATIENCE):
                if self._cluster.sasl is not None:
                    await self._exchange(wire, begin(self._cluster.sasl, self._password(), host))
                digest = self._digest()
                if digest:
                    await _send(wire, Authenticate("digest", digest), "Zooscope's digest credentials")
        except BadSetting as bad:
            raise Denied(f"authentication failed because of {bad}".rstrip(".")) from None
        except TimeoutError:
            raise Denied(f"authentication timed out after {PATIENCE:g} s", LOGIN_TIMEOUT_HINT) from None

    async def _exchange(self, wire: WireConnection, exchange: Exchange) -> None:
        credentials = f"Zooscope's credentials (SASL {exchange.mechanism})"
        hint = DIGEST_MD5_HINT if exchange.mechanism == "DIGEST-MD5" else ""
        challenge: bytes | None = None
        for _ in range(MOST):
            try:
                token = await asyncio.to_thread(exchange.answer, challenge)  # Kerberos may ask its server
            except ExchangeFailed as spoilt:
                raise Denied(f"SASL {exchange.mechanism}: {spoilt}") from None
            if token is None:
                return
            challenge = await _send(wire, SaslToken(token), credentials, hint)
            if not challenge and exchange.owed:
                message = (
                    f"the server does not support SASL {exchange.mechanism}, or it rejected Zooscope's credentials"
                )
                raise Denied(message, hint)
        raise Denied(f"the SASL {exchange.mechanism} exchange did not complete")

    def _digest(self) -> str:
        found = ""
        if self._cluster.digest_file:
            found = secret("digest_file", self._cluster.digest_file)
        elif self._cluster.digest_env:
            found = variable("digest_env", self._cluster.digest_env, self._environ)
        if found and ":" not in found:
            key = "digest_file" if self._cluster.digest_file else "digest_env"
            raise BadSetting(key, "its content must be user:password.")
        return found

    def _password(self) -> str:
        settings = self._cluster.sasl
        if settings is not None and settings.password_file:
            return secret("sasl.password_file", settings.password_file)
        if settings is not None and settings.password_env:
            return variable("sasl.password_env", settings.password_env, self._environ)
        return ""


class Digest:
    """``user:password`` that a person has typed."""

    def __init__(self, digest: str) -> None:
        self._digest = digest

    async def show(self, wire: WireConnection, host: str) -> None:
        """See `Identity.show`."""
        try:
            async with asyncio.timeout(PATIENCE):
                await _send(wire, Authenticate("digest", self._digest), "this user and password")
        except TimeoutError:
            raise Denied(f"authentication timed out after {PATIENCE:g} s") from None


async def admitted(wire: WireConnection) -> None:
    """Raise `Denied` if the server requires another identity, and `Lost` if it closes the connection.

    The server says this in its answer to the first request, and then closes the connection. If more had been sent, the
    answer could be lost.
    """
    _, error = await _ask(wire, ReadStat("/"))
    if error == LOST:
        raise Lost("the server opened a session and then closed the connection")
    if error in (NEEDS_SASL, AUTH_FAILED):
        raise Denied("the server requires authentication, but no credentials are configured")


async def _send(wire: WireConnection, request: Sent, credentials: str, hint: str = "") -> bytes:
    """Send and await; raise `Denied` where the server refuses ``credentials``, or hangs up on them."""
    value, error = await _ask(wire, request)
    if error == LOST:
        raise Denied(f"the server closed the connection after receiving {credentials}", hint)
    if error:
        raise Denied(f"the server rejected {credentials}", hint)
    return value if isinstance(value, bytes) else b""


async def _ask(wire: WireConnection, request: Sent) -> tuple[object, int]:
    ended: asyncio.Future[tuple[object, int]] = asyncio.get_running_loop().create_future()

    def done(value: object, error: int) -> None:
        if not ended.done():
            ended.set_result((value, error))

    wire.send(request, done)
    return await ended
