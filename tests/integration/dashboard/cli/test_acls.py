"""ACL commands against a real server, to which Zooscope authenticates with a digest."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.support.cli import Client, Command, serving
from tests.support.ensemble import BOB_CREDENTIALS, RunningEnsemble
from tests.support.timeouts import TIMEOUT_SECONDS

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough]


@pytest.fixture(scope="module")
def zk(shared_ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    shared_ensemble.clear()
    with shared_ensemble.client() as client:
        yield client


@pytest.fixture(scope="module")
def cli(
    zk: KazooClient, shared_ensemble: RunningEnsemble, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Client]:
    home = tmp_path_factory.mktemp("home")
    with serving(home, "--zookeeper", shared_ensemble.hosts, "--allow-changes", ZOOSCOPE_DIGEST=BOB_CREDENTIALS):
        Client(home).wait_until_recording()
        yield Client(home)


@pytest.mark.parametrize("is_readable", [True, False])
def test_znode_that_is_recreated_during_the_prompt_keeps_its_acl(
    cli: Client, zk: KazooClient, is_readable: bool
) -> None:
    acl = [make_acl("world", "anyone", admin=True, read=is_readable)]
    with contextlib.ExitStack() as stack:
        stack.callback(zk.delete, zk.create("/again"))
        command = Command(cli.home, "acl", "set", "/again", "world:anyone:rwa", terminal=True)
        stack.callback(command.kill)
        command.wait_for_output("Apply this")
        zk.delete("/again")
        zk.create("/again", acl=acl)
        command.type("y\n")
        command.wait_for_output("re-created")
        assert command.process.wait(TIMEOUT_SECONDS) == 2
        assert zk.get_acls("/again")[0] == acl


def test_newline_in_an_id_forges_no_line(cli: Client, zk: KazooClient) -> None:
    zk.create("/forged", acl=[make_acl("world", "anyone", all=True), make_acl("digest", "a\n+b:c", read=True)])
    lines = cli.text("acl set /forged world:anyone:ra --dry-run").splitlines()
    assert lines[1:] == ["-world:anyone:cdrwa,digest:a\\x0a+b:•••:r", "+world:anyone:ra"]
