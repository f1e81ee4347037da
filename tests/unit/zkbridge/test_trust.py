"""The certificate authorities for receivers and single sign-on."""

import ssl
from pathlib import Path

import pytest

from tests.unit.zkbridge.zookeeper.certificates import CertificateAuthority
from zkbridge import trust


@pytest.mark.parametrize(("content", "expected_count"), [(None, 3), ("not a certificate", 2)])
def test_certificate_file_adds_to_the_system_and_the_context(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, content: str | None, expected_count: int
) -> None:
    own, system, private = (CertificateAuthority(tmp_path, name).ca for name in ("own", "system", "private"))
    if content:
        private.write_text(content)
    monkeypatch.setenv("SSL_CERT_FILE", str(private))
    paths = ssl.get_default_verify_paths()._replace(openssl_cafile=str(system))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    assert len(trust.add_authorities(ssl.create_default_context(cafile=own)).get_ca_certs()) == expected_count
