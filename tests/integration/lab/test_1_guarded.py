"""What any other user of the machine can do to a demo: look, take part, and nothing that is not his own."""

from __future__ import annotations

import contextlib
import http.client
import socket
import struct
from collections.abc import Iterator
from typing import Any

import psutil
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE, connected, list_children, wait_for
from tests.support.signed_in_user import SignedInUser
from zkbridge.lab import description

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

HIS = [make_acl("digest", "student:nobody-knows", all=True)]


@pytest.fixture
def stranger(demo: Command) -> Iterator[KazooClient]:
    """A client without credentials, as any program is."""
    with connected(description.read(demo.path).hosts) as client:
        yield client


def below(client: KazooClient, path: str) -> list[str]:
    """Without what goes meanwhile, as tasks do."""
    return [
        found
        for _, names in list_children(client, [path])
        for name in names
        for found in (f"{path}/{name}", *below(client, f"{path}/{name}"))
    ]


def refused(act: Any, *arguments: Any, **options: Any) -> bool:
    try:
        act(*arguments, **options)
    except NoAuthError:
        return True
    return False


def test_a_stranger_changes_nothing_of_the_demo(demo: Command, operator: SignedInUser, stranger: KazooClient) -> None:
    assert operator.post("/api/workload", {"tasks": 40, "work": 500})[0] in (200, 201)
    tops = ("/election", "/service_registry", "/tasks", "/assign", "/status")
    wait_for(
        "workers have tasks", lambda: any(name.startswith("task-") for name in map(_name, below(stranger, "/assign")))
    )
    own = [path for top in tops for path in (top, *below(stranger, top))]
    assert len(own) > 10
    for path in own:
        with contextlib.suppress(Exception) if "task-" in path else contextlib.nullcontext():  # tasks move meanwhile
            assert refused(stranger.set, path, b"mine") and refused(stranger.set_acls, path, HIS), path
        if path not in tops:
            assert refused(stranger.delete, path), path
    assert refused(stranger.set_acls, "/", HIS)
    assert refused(stranger.reconfig, joining=None, leaving="1", new_members=None)
    assert refused(stranger.create, "/tasks/task-", b'{"work":60000}', sequence=True)


def test_a_stranger_stands_in_the_election_and_makes_znodes(stranger: KazooClient) -> None:
    mine = stranger.create("/election/c_", b"student", ephemeral=True, sequence=True)
    assert mine in below(stranger, "/election")
    stranger.create("/hello/below", makepath=True)
    stranger.set("/hello", b"changed")
    stranger.delete("/hello", recursive=True)


def test_the_operator_can_still_do_everything(operator: SignedInUser, stranger: KazooClient) -> None:
    stranger.create("/locked", b"", HIS)
    assert refused(stranger.get, "/locked")
    status, answer = operator.send("DELETE", "/api/znodes?path=/locked&version=0")
    assert status == 200, answer


def test_services_of_the_demo_take_nothing_that_is_not_signed(demo: Command, stranger: KazooClient) -> None:
    entry, *_ = below(stranger, "/service_registry")
    worker = stranger.get(entry)[0].decode()
    storage = next(line for line in _commands(demo) if "zkbridge.lab.fenced_storage" in line)
    port = storage[storage.index("--port") + 1]
    for address, path in ((worker.removeprefix("http://"), "/leader"), (f"127.0.0.1:{port}", "/value")):
        connection = http.client.HTTPConnection(address, timeout=10 * TIMEOUT_SCALE)
        connection.request("PUT", path, b"/election/c_9999999999")
        assert connection.getresponse().status == 403
        connection.close()
    secret = (demo.path / "identity").read_text().strip()
    assert not any(secret.partition(":")[2] in word for line in _commands(demo) for word in line), (
        "`ps` shows it to all"
    )


def test_no_stranger_joins_the_servers(demo: Command, stranger: KazooClient) -> None:
    """With the first packet of an observer, which the leader answers with its epoch where it asks nobody who he is."""
    ports = [
        int(line.split(":")[1]) for line in stranger.get("/zookeeper/config")[0].decode().splitlines() if ":" in line
    ]
    answers = []
    for port in ports:
        with (
            contextlib.suppress(ConnectionError),
            socket.create_connection(("127.0.0.1", port), 10 * TIMEOUT_SCALE) as peer,
        ):
            packet = struct.pack(">iqi", 16, 0, 20) + struct.pack(">qiq", -1, 0x10000, 0) + struct.pack(">i", -1)
            peer.sendall(packet)
            answers.append(peer.recv(100))
    assert answers == [b""], "the leader alone listens, and hangs up"


def test_a_place_that_was_empty_and_taken_is_the_demos_again(
    demo: Command, operator: SignedInUser, stranger: KazooClient
) -> None:
    """Anybody may delete what is empty below the root: so nodes take back what somebody else made in its place."""
    stranger.create("/election_herd", acl=[make_acl("world", "anyone", all=True)])
    status, node = operator.post("/api/nodes", {"variant": "herd"})
    assert status == 201
    wait_for("it has joined", lambda: below(stranger, "/election_herd"))
    assert refused(stranger.delete, below(stranger, "/election_herd")[0])
    assert operator.post(f"/api/nodes/{node['id']}/stop")[0] == 200


def _name(path: str) -> str:
    return path.rpartition("/")[2]


def _commands(demo: Command) -> list[list[str]]:
    return [psutil.Process(pid).cmdline() for pid in demo.running().values()]
