"""A real server that demands certificates and a SASL user, and the bridge's session with it."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest
from kazoo.security import make_digest_acl

from tests.support.ensemble import RunningEnsemble
from tests.support.mirror_harness import clock, running_mirror
from tests.support.secured_server import NETTY_JARS, SecuredServer, secured_server
from tests.zookeeper.certificates import CertificateAuthority
from zkbridge.lab.servers import HOST
from zkbridge.protocol.clusters import Cluster, Sasl, Tls
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.close_session import CloseUnconfirmedError, SessionNotClosedError, close_other_session
from zkbridge.zookeeper.probes import ServerProbes
from zkbridge.zookeeper.tls import TlsContext

pytestmark = [
    pytest.mark.ensemble,
    pytest.mark.skipif(not all(jar.exists() for jar in NETTY_JARS), reason="libnetty-java, for TLS, is not installed"),
]

PASSWORD = 'a "quoted\\ pass=word, of ours'  # noqa: S105
"""Nothing that a digest, a list of values or a quotation would trip over may spoil it."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecuredServer]:
    """Demands SASL, and on its secure port a certificate."""
    folder = tmp_path_factory.mktemp("secured")
    with secured_server(folder, CertificateAuthority(folder / "ca"), password=PASSWORD, requires_sasl=True) as running:
        yield running


@pytest.fixture
def cluster(server: SecuredServer, tmp_path: Path) -> Cluster:
    """All that the server demands."""
    assert server.authority is not None
    own = map(str, server.authority.issue("bridge"))
    (tmp_path / "password").write_text(PASSWORD + "\n")
    (tmp_path / "digest").write_text("ann:hers\n")
    return Cluster(
        "secured",
        f"{HOST}:{server.secure_port}",
        tls=Tls(str(server.authority.ca), *own),
        sasl=Sasl("DIGEST-MD5", "zooscope", str(tmp_path / "password")),
        digest_file=str(tmp_path / "digest"),
    )


def coming(cluster: Cluster) -> dict[str, Any]:
    return {
        "tls": TlsContext(cluster.tls) if cluster.tls is not None else None,
        "credentials": ClusterCredentials(cluster),
    }


@pytest.mark.parametrize("port", ["secure", "plain"])
async def test_the_mirror_lives_with_all_that_is_demanded(server: SecuredServer, cluster: Cluster, port: str) -> None:
    if port == "plain":
        cluster = Cluster("plain", f"{HOST}:{server.plain_port}", sasl=cluster.sasl)
    async with running_mirror(cluster.zookeeper, **coming(cluster)) as m:
        await m.wait_until_live()
        assert "/zookeeper" in m.tree
        # A connection that is lost is made anew, with all of it, in the same session.
        session = m.session.id
        m.session.drop_connection("the test wants another one")
        await m.wait_until_live(epoch=2)
        assert m.session.id == session


async def test_probes_ask_the_secure_port(server: SecuredServer, cluster: Cluster) -> None:
    async with running_mirror(cluster.zookeeper, **coming(cluster)) as m:
        await m.wait_until_live()
        server_probes = ServerProbes(lambda: m.mirror.members, clock, tls=TlsContext(cluster.tls or Tls()))
        try:
            (probe,) = await server_probes.probe_all()
        finally:
            await server_probes.close()
        assert (probe.mode, probe.reason, probe.member.port) == ("standalone", "", server.secure_port)


async def refused(cluster: Cluster) -> str:
    async with running_mirror(cluster.zookeeper, **coming(cluster)) as m:
        await m.wait_until("a problem", lambda: m.mirror.status.problem)
        problem = m.mirror.status.problem
        assert problem is not None and problem.hint and not m.mirror.is_live
        assert PASSWORD not in problem.message
        return f"{problem.code}: {problem.message}"


async def test_who_does_not_authenticate_is_told(server: SecuredServer) -> None:
    words = await refused(Cluster("nobody", f"{HOST}:{server.plain_port}"))
    reason = "the server requires authentication, but no credentials are configured."
    assert words == f"auth-refused: {HOST}:{server.plain_port}: {reason}"


async def test_a_wrong_password_is_told(server: SecuredServer, tmp_path: Path) -> None:
    (tmp_path / "wrong").write_text("wrong")
    sasl = Sasl("DIGEST-MD5", "zooscope", str(tmp_path / "wrong"))
    words = await refused(Cluster("wrong", f"{HOST}:{server.plain_port}", sasl=sasl))
    assert words.startswith(
        f"auth-refused: {HOST}:{server.plain_port}: the server rejected Zooscope's credentials (SASL DIGEST"
    )


async def test_a_file_that_is_gone_is_told_and_its_return_is_enough(server: SecuredServer, tmp_path: Path) -> None:
    file = tmp_path / "password"
    cluster = Cluster("late", f"{HOST}:{server.plain_port}", sasl=Sasl("DIGEST-MD5", "zooscope", str(file)))
    async with running_mirror(cluster.zookeeper, **coming(cluster)) as m:
        await m.wait_until("a problem", lambda: m.mirror.status.problem)
        problem = m.mirror.status.problem
        assert problem is not None and f"because of sasl.password_file: {file} cannot be read" in problem.message
        file.write_text(PASSWORD)
        await m.wait_until_live()


@pytest.mark.parametrize(("tls", "code"), [("none", "tls-port"), ("no certificate", "client-certificate")])
async def test_a_secure_port_without_tls_or_certificate(
    server: SecuredServer, cluster: Cluster, tls: str, code: str
) -> None:
    assert server.authority is not None
    files = None if tls == "none" else Tls(str(server.authority.ca))
    assert (await refused(Cluster("bare", cluster.zookeeper, tls=files))).startswith(f"{code}: ")


async def test_tls_to_a_plain_port(server: SecuredServer, cluster: Cluster) -> None:
    words = await refused(Cluster("mixed up", f"{HOST}:{server.plain_port}", tls=cluster.tls, sasl=cluster.sasl))
    assert words.startswith("plain-port: ")


async def test_the_digest_opens_what_is_locked_to_others(ensemble: RunningEnsemble, tmp_path: Path) -> None:
    (tmp_path / "digest").write_text("ann:hers")
    with ensemble.client() as client:
        client.create("/locked", b"hers", acl=[make_digest_acl("ann", "hers", all=True)])
        try:
            for digest in ("", str(tmp_path / "digest")):
                cluster = Cluster("a", ensemble.hosts, digest_file=digest)
                async with running_mirror(ensemble.hosts, **coming(cluster)) as m:
                    await m.wait_until_live()
                    found = m.tree.get("/locked")
                    assert found is not None and found.is_unreadable == (not digest)
                    assert found.data == (b"hers" if digest else b"")
        finally:
            client.delete("/locked")


@pytest.mark.parametrize("port", ["secure", "plain"])
async def test_another_session_is_ended_with_all_that_is_demanded(
    server: SecuredServer, cluster: Cluster, port: str
) -> None:
    if port == "plain":
        cluster = Cluster("plain", f"{HOST}:{server.plain_port}", sasl=cluster.sasl)
    at = server.secure_port if port == "secure" else server.plain_port
    async with running_mirror(cluster.zookeeper, **coming(cluster)) as m:
        await m.wait_until_live()
        before = m.session.id
        with pytest.raises(SessionNotClosedError):
            # Nobody in particular: the server closes nothing for them.
            await close_other_session(
                before, HOST, at, 6_000, clock, AsyncMock(), TlsContext(cluster.tls) if cluster.tls else None
            )
        tls = TlsContext(cluster.tls) if cluster.tls else None
        for _ in range(5):
            # Its client, which is on the only server there is, may be back at any moment, and takes the session along.
            with contextlib.suppress(CloseUnconfirmedError, SessionNotClosedError):
                closed = await close_other_session(
                    before, HOST, at, 6_000, clock, AsyncMock(), tls, ClusterCredentials(cluster)
                )
                assert closed.server == f"{HOST}:{at}"
                break
        await m.wait_until("another session", lambda: m.mirror.is_live and m.session.id != before)
