"""The bridge comes by Kerberos to a real server, with tickets of a real KDC. `make test-kerberos` installs both."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.kerberos import Realm, is_kerberos_installed, running_realm
from tests.support.mirror_harness import running_mirror
from tests.support.secured_server import SecuredServer, secured_server
from zkbridge.protocol.clusters import Cluster, Sasl
from zkbridge.zookeeper.auth import ClusterCredentials

pytestmark = [
    pytest.mark.ensemble,
    pytest.mark.skipif(
        not is_kerberos_installed(), reason="krb5-kdc, krb5-user or the package gssapi is not installed"
    ),
]


@pytest.fixture(scope="module")
def kerberos(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Realm]:
    with running_realm(tmp_path_factory.mktemp("kerberos")) as made, pytest.MonkeyPatch.context() as patch:
        for name, value in made.environment.items():
            patch.setenv(name, value)
        yield made


@pytest.fixture(scope="module")
def server(kerberos: Realm, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecuredServer]:
    """Lets nobody in but who comes by SASL."""
    options = (f"-Djava.security.krb5.conf={kerberos.configuration}",)
    folder = tmp_path_factory.mktemp("server")
    with secured_server(folder, requires_sasl=True, jaas=kerberos.jaas, jvm_options=options) as running:
        yield running


@pytest.fixture
def cluster(server: SecuredServer) -> Cluster:
    return Cluster("kerberos", f"localhost:{server.plain_port}", sasl=Sasl("GSSAPI"))


async def test_the_mirror_lives_by_a_ticket(kerberos: Realm, cluster: Cluster) -> None:
    kerberos.obtain_ticket()
    async with running_mirror(cluster.zookeeper, credentials=ClusterCredentials(cluster)) as m:
        await m.wait_until_live()
        assert "/zookeeper" in m.tree
        session = m.session.id
        m.session.drop_connection("the test wants another connection")
        await m.wait_until_live(epoch=2)
        assert m.session.id == session


async def test_no_ticket_is_told_and_one_that_comes_is_enough(kerberos: Realm, cluster: Cluster) -> None:
    kerberos.discard_ticket()
    async with running_mirror(cluster.zookeeper, credentials=ClusterCredentials(cluster)) as m:
        await m.wait_until("a problem", lambda: m.mirror.status.problem)
        problem = m.mirror.status.problem
        assert problem is not None and problem.code == "auth-refused" and "Kerberos error: " in problem.message
        assert not m.mirror.is_live
        kerberos.obtain_ticket()
        await m.wait_until_live()


async def test_a_service_that_the_realm_does_not_know_is_told(kerberos: Realm, cluster: Cluster) -> None:
    kerberos.obtain_ticket()
    other = Cluster("kerberos", cluster.zookeeper, sasl=Sasl("GSSAPI", service="elsewhere"))
    async with running_mirror(other.zookeeper, credentials=ClusterCredentials(other)) as m:
        await m.wait_until("a problem", lambda: m.mirror.status.problem)
        problem = m.mirror.status.problem
        assert problem is not None and problem.code == "auth-refused" and "elsewhere" in problem.message, problem


async def test_with_a_client_keytab_nobody_has_to_get_a_ticket(
    kerberos: Realm, cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    kerberos.discard_ticket()
    monkeypatch.setenv("KRB5_CLIENT_KTNAME", str(kerberos.directory / "client.keytab"))
    async with running_mirror(cluster.zookeeper, credentials=ClusterCredentials(cluster)) as m:
        await m.wait_until_live()
