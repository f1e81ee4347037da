"""TLS to ZooKeeper's servers: the context from the files, and explanations of errors."""

from __future__ import annotations

import logging
import ssl
from pathlib import Path
from typing import Literal

from zkbridge.protocol.clusters import Tls
from zkbridge.zookeeper.secret_files import BadSetting, content, secret

log = logging.getLogger(__name__)

Code = Literal[
    "certificate-expired",
    "certificate-host",
    "certificate-unknown",
    "client-certificate",
    "tls-version",
    "tls-failed",
]

_EXPIRED, _NOT_YET = 10, 9
_OTHER_HOST = (62, 64)
_UNKNOWN = (2, 18, 19, 20, 21)
"""OpenSSL's X509_V_ERR_…"""

_ABOUT_OURS = ("CERTIFICATE", "UNKNOWN_CA", "HANDSHAKE_FAILURE", "ACCESS_DENIED", "DECRYPT_ERROR")
"""In alerts of a server that does without the bridge, for the want of a certificate or for the one that it showed."""

_OF_OTHERS = ("", "WRONG_VERSION_NUMBER", "UNEXPECTED_EOF_WHILE_READING")
"""Reasons that something gives which speaks no TLS at all."""


class TlsContext:
    """Makes the `context` from files, and again after these have changed. The constructor raises `BadSetting` if the
    files cannot be used. If new files cannot be used, this is logged and the old context stays."""

    def __init__(self, files: Tls) -> None:
        self._files = files
        self._stamps = self._look()
        self._context = _make(files)

    @property
    def context(self) -> ssl.SSLContext:
        """Checks certificate and host name, and needs TLS 1.2 or newer."""
        stamps = self._look()
        if stamps != self._stamps:
            self._stamps = stamps
            try:
                self._context = _make(self._files)
                log.info("Reloaded the TLS certificates")
            except BadSetting as bad:
                log.warning("Cannot load the new TLS certificates; keeping the previous ones. %s", bad)
        return self._context

    def judge(self, error: BaseException | None) -> tuple[Code, str] | None:
        """Explains an error, in words that continue 'host:port: '; None if it has nothing to do with TLS."""
        if isinstance(error, ssl.SSLCertVerificationError):
            return _of_certificate(error)
        reason = (error.reason or "") if isinstance(error, ssl.SSLError) else ""
        if reason in _OF_OTHERS:
            return None
        if "VERSION" in reason or "PROTOCOL" in reason:
            return "tls-version", "the server does not support TLS 1.2 or newer"
        if "ALERT" in reason and any(word in reason for word in _ABOUT_OURS):
            said = reason.rpartition("ALERT_")[2].replace("_", " ").lower()
            if self._files.certificate:
                return "client-certificate", f"the server rejected Zooscope's client certificate ({said})"
            return "client-certificate", f"the server requires a client certificate, but none is configured ({said})"
        return "tls-failed", f"the TLS connection failed ({reason.replace('_', ' ').lower()})"

    def _look(self) -> list[tuple[int, int, int]]:
        found = []
        for path in filter(None, (getattr(self._files, name) for name in self._files.__struct_fields__)):
            try:
                stat = Path(path).stat()
                found.append((stat.st_mtime_ns, stat.st_ino, stat.st_size))
            except OSError:
                found.append((0, 0, 0))
        return found


def _of_certificate(error: ssl.SSLCertVerificationError) -> tuple[Code, str]:
    if error.verify_code == _EXPIRED:
        return "certificate-expired", "the server's certificate has expired"
    if error.verify_code == _NOT_YET:
        return "certificate-expired", "the server's certificate is not valid yet"
    if error.verify_code in _OTHER_HOST:
        return "certificate-host", "the server's certificate is for another host name"
    if error.verify_code in _UNKNOWN:
        return "certificate-unknown", "the server's certificate was issued by an untrusted CA"
    return "certificate-unknown", f"the server's certificate cannot be verified ({error.verify_message})"


def _make(files: Tls) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    if files.ca:
        try:
            context.load_verify_locations(cadata=content("tls.ca", files.ca))
        except ssl.SSLError:
            raise BadSetting("tls.ca", f"{files.ca} contains no PEM certificate.") from None
    else:
        context.load_default_certs(ssl.Purpose.SERVER_AUTH)
    if files.certificate:
        _load_own(context, files)
    return context


def _load_own(context: ssl.SSLContext, files: Tls) -> None:
    certificates, key = content("tls.certificate", files.certificate), content("tls.key", files.key)
    if "-----BEGIN CERTIFICATE-----" not in certificates:
        raise BadSetting("tls.certificate", f"{files.certificate} contains no PEM certificate.")
    if "PRIVATE KEY-----" not in key:
        raise BadSetting("tls.key", f"{files.key} contains no PEM private key.")
    password = secret("tls.key_password_file", files.key_password_file) if files.key_password_file else ""
    asked = False

    def opens() -> str:
        nonlocal asked
        asked = True
        return password

    try:
        context.load_cert_chain(files.certificate, files.key, opens)
    except (ssl.SSLError, ValueError) as error:
        if getattr(error, "reason", "") == "KEY_VALUES_MISMATCH":
            raise BadSetting("tls.key", f"{files.key} does not match the certificate.") from None
        if asked and password:
            raise BadSetting(
                "tls.key_password_file", f"The password in {files.key_password_file} does not decrypt the key."
            ) from None
        if asked:
            raise BadSetting(
                "tls.key", f"{files.key} is encrypted. Set key_password_file to a file that contains its password."
            ) from None
        raise BadSetting("tls.certificate", f"{files.certificate} and its key cannot be used.") from None
