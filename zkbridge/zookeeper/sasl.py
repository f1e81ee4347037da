"""The client's side of a SASL exchange. The package for Kerberos is optional.

No security layer is negotiated. So afterwards, the connection is protected by TLS or not at all.
"""

from __future__ import annotations

from typing import Any, Protocol

from puresasl import QOP
from puresasl.client import SASLClient

from zkbridge.protocol.clusters import Sasl
from zkbridge.zookeeper.secret_files import BadSetting

DIGEST_HOST = "zk-sasl-md5"
"""The host name that all ZooKeeper servers use for DIGEST-MD5."""

PLAIN_LAYER = 1


class ExchangeFailed(Exception):
    """Raised if the login cannot continue. The text says why."""


class Exchange(Protocol):
    mechanism: str

    @property
    def owed(self) -> bool:
        """Whether another message from the server is needed."""

    def answer(self, challenge: bytes | None) -> bytes | None:
        """The answer to ``challenge``, which is None at first. Returns None at the end. May block. Raise
        `ExchangeFailed`."""


def begin(settings: Sasl, password: str, host: str) -> Exchange:
    """Start a login at the server on ``host``. Raise `BadSetting` if the package for the mechanism is not installed."""
    if settings.mechanism == "GSSAPI":
        return Kerberos(settings.service, host)
    return DigestMd5(settings.user, password)


class DigestMd5:
    """Uses pure-sasl, as kazoo does. ``service`` and ``host`` are names that all servers share."""

    mechanism = "DIGEST-MD5"

    def __init__(self, user: str, password: str, service: str = "zookeeper", host: str = DIGEST_HOST) -> None:
        self._client = SASLClient(
            host,
            service=service,
            mechanism=self.mechanism,
            username=user,
            password=password,
            qops=(QOP.AUTH,),
        )

    @property
    def owed(self) -> bool:
        """At the end, the server proves that it knows the password too."""
        return not self._client.complete

    def answer(self, challenge: bytes | None) -> bytes | None:
        try:
            token: bytes | None = self._client.process(challenge)
        except Exception as error:  # it takes a challenge apart without care
            raise ExchangeFailed(f"Zooscope cannot answer the server's challenge ({type(error).__name__})") from None
        if self._client.complete:
            self._client.dispose()
            return None
        return token or b""


class Kerberos:
    """Uses the package gssapi. After the login, messages are neither signed nor encrypted (RFC 4752)."""

    mechanism = "GSSAPI"

    def __init__(self, service: str, host: str, library: Any = None) -> None:
        self._library = library or _gssapi()
        self._name = (f"{service}@{host}", self._library.NameType.hostbased_service)
        self._context: Any = None
        self._agreed = False

    @property
    def owed(self) -> bool:
        return self._context is not None and not self._context.complete

    def answer(self, challenge: bytes | None) -> bytes | None:
        if self._agreed:
            return None
        try:
            if self._context is None:
                name = self._library.Name(*self._name)
                self._context = self._library.SecurityContext(name=name, usage="initiate")
            if not self._context.complete:
                return self._context.step(challenge) or b""
            return self._choose(self._context.unwrap(challenge or b"").message)
        except self._library.exceptions.GSSError as error:
            raise ExchangeFailed(f"Kerberos error: {' '.join(str(error).split())[:300]}") from None

    def _choose(self, offer: bytes) -> bytes:
        if len(offer) != 4 or not offer[0] & PLAIN_LAYER:
            raise ExchangeFailed(
                "the server requires SASL integrity or encryption, which ZooKeeper clients do not support"
            )
        self._agreed = True
        token: bytes = self._context.wrap(bytes([PLAIN_LAYER, 0, 0, 0]), False).message
        return token


def _gssapi() -> Any:
    try:
        import gssapi
    except (ImportError, OSError):  # without the Kerberos libraries the package itself fails
        words = (
            "GSSAPI needs the Python package gssapi, which is not installed. Install it with: "
            "pip install 'zooscope[kerberos]'."
        )
        raise BadSetting("sasl.mechanism", words) from None
    return gssapi
