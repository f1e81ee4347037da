"""The learner on real servers: what it hears is compared with the servers' own transaction logs, one by one."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from tests.integration.conftest import Factory
from tests.soak.record import Op
from tests.soak.transactions import HEADER, committed, read, records
from tests.support.ensemble import BOB_ONLY_ACL, TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.learner_harness import LearnerHarness, wait_until
from tests.support.secured_server import NETTY_JARS
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient, Stack
from tests.zookeeper.certificates import CertificateAuthority
from zkbridge.lab import java
from zkbridge.lab.links import HOST
from zkbridge.model.observations import format_hex
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.protocol.clusters import Tls
from zkbridge.zookeeper.tls import TlsContext

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough, pytest.mark.timeout(180 * TIMEOUT_SCALE)]


def end(ensemble: RunningEnsemble, path: str) -> None:
    """One more change, after all others."""
    with ensemble.client() as client:
        client.retry(client.create, path)


@contextlib.contextmanager
def load(ensemble: RunningEnsemble) -> Iterator[None]:
    """Writers that use multi, ephemerals and sessions that end, until left. Errors are part of it."""
    stop = threading.Event()

    def write(number: int) -> None:
        turn = 0
        while not stop.is_set():
            client = KazooClient(ensemble.hosts, timeout=4.0)
            with contextlib.suppress(KazooException, client.handler.timeout_exception):
                client.start(20)
                client.ensure_path(f"/load/{number}")
                for _ in range(40):
                    turn += 1
                    own = f"/load/{number}/{turn}"
                    client.create(own, b"one")
                    client.create(f"{own}e", ephemeral=True)
                    multi = client.transaction()
                    multi.set_data(own, b"two" * turn)
                    multi.create(f"{own}m", ephemeral=True)
                    multi.delete(f"{own}e") if turn % 2 else multi.check(own, 1)
                    multi.commit()
                    client.create_async(own)  # fails, and takes a zxid in some versions
                    client.set_acls(own, BOB_ONLY_ACL if turn % 3 == 0 else client.get_acls(own)[0])
                    if stop.is_set():
                        break
            with contextlib.suppress(Exception):
                client.stop()
                client.close()

    threads = [threading.Thread(target=write, args=(number,)) for number in range(4)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def logged(ensemble: RunningEnsemble) -> dict[int, tuple[int, int, list[Op]]]:
    """What the servers have committed, from their logs: session, time and changes, by zxid."""
    homes = [ensemble.home(server) for server in ensemble.processes]
    certain = {op.zxid: op.certain for op in committed(homes)}
    found: dict[int, tuple[int, int, list[Op]]] = {}
    for home in homes:
        for path in (home / "data").glob("version-2*/log.*"):
            log = path.read_bytes()
            for record, (zxid, ops) in zip(records(log), read(log), strict=True):
                session, _, _, at, _ = HEADER.unpack_from(record)
                if certain.get(zxid, True):
                    found[zxid] = (session, at, ops)
    return found


def told(transaction: Transaction) -> tuple[int, int, list[Op]]:
    zxid = transaction.zxid
    changes = [
        Op(write.kind, write.path, zxid, zxid, max(write.version, 0))
        for write in transaction.writes
        if write.kind != "acl"
    ]
    return transaction.session, int(transaction.at), changes


def test_every_transaction_is_heard_once_whoever_leads(make_ensemble: Factory) -> None:
    """The leader is killed under load, then all servers are."""
    ensemble = make_ensemble(3)

    async def main() -> LearnerHarness:
        listening = LearnerHarness(ensemble)
        async with listening.running():
            await wait_until("it has joined", lambda: listening.items)
            with load(ensemble):
                await wait_until("there is load", lambda: len(listening.items) > 300)
                await asyncio.to_thread(disturb, ensemble)
                count = len(listening.items)
                await wait_until("it goes on", lambda: len(listening.items) > count + 300)
            await asyncio.to_thread(end, ensemble, "/end")
            await listening.wait_for_write("/end")
        return listening

    listening = asyncio.run(main())
    first, *rest = listening.items
    assert isinstance(first, TransactionGap) and listening.gaps == [first], listening.gaps
    logs = logged(ensemble)
    expected = {zxid: logs[zxid] for zxid in sorted(logs) if first.until_zxid < zxid <= listening.learner.last_zxid}
    heard = [(one.zxid, told(one)) for one in listening.transactions]
    assert heard == list(expected.items())
    assert len({zxid >> 32 for zxid in expected}) >= 3
    closed = [one for one in listening.transactions if one.closes_session]
    assert any(len(one.writes) > 1 for one in closed) and any(one.opened_timeout_ms for one in listening.transactions)


async def test_servers_that_use_tls_with_each_other(
    make_ensemble: Factory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(java, "DEBIAN_JARS", (*java.DEBIAN_JARS, *(path.stem for path in NETTY_JARS)))
    authority = CertificateAuthority(tmp_path)
    certificate, key = authority.issue("zookeeper", HOST)
    both = tmp_path / "both.pem"
    both.write_text(certificate.read_text() + key.read_text())
    stores = {"keyStore": both, "trustStore": authority.ca}
    settings = {f"ssl.quorum.{name}.location": str(path) for name, path in stores.items()}
    settings |= {f"ssl.quorum.{name}.type": "PEM" for name in stores}
    ensemble = make_ensemble(1, sslQuorum="true", **settings)
    tls = TlsContext(Tls(str(authority.ca), str(certificate), str(key)))
    for listening, expected in (
        (LearnerHarness(ensemble, tls=tls), "heard"),
        (LearnerHarness(ensemble), "learner-refused"),
    ):
        async with listening.running():
            await wait_until(f"it is {expected}", lambda one=listening, code=expected: said(one) == code)  # type: ignore[misc]


def said(listening: LearnerHarness) -> str:
    """'heard', or why it is refused. At first, nobody leads."""
    codes = [problem.code for problem in listening.problems if problem is not None and problem.code != "no-leader"]
    return "heard" if listening.items else codes[-1] if codes else ""


async def test_the_list_of_changes_and_the_history_say_who_made_them(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client:
        client.create("/app")
        stack = Stack(f"{ensemble.hosts}/app")
        stack.environment |= {"ZOOSCOPE_LEARNER": "plain", "ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept")}
        with stack:
            async with LiveClient(stack, "changes", "status") as page:
                await page.until("live", lambda: page.values.get("status", {}).get("state") == "live", 40)

                def change() -> None:
                    client.create("/app/a", b"1")
                    client.set("/app/a", b"2")
                    client.delete("/app/a")

                def made() -> list[tuple[str, str]]:
                    changes = page.values["changes"]["changes"]
                    return [(one["kind"], one.get("session", "")) for one in changes.values() if one["path"] == "/a"]

                operator = SignedInUser(stack.links["operator"])
                await wait_until(
                    "the history has the tree", lambda: operator.send("GET", "/api/history?path=/&recursive=true")[1]
                )
                await asyncio.to_thread(change)
                assert client.client_id is not None
                session = format_hex(client.client_id[0])
                await page.until("all have an author", lambda: made()[-1:] == [("deleted", session)])
                assert {author for _, author in made()} == {session}

                def recorded() -> list[tuple[str, str]]:
                    answer: Any = operator.get("/api/history?path=/a")
                    return [(one["kind"], one["session"]) for one in answer if one["kind"] != "gap"]

                await wait_until("it is recorded", lambda: ("deleted", session) in recorded())
                assert {author for _, author in recorded()} == {session}


def disturb(ensemble: RunningEnsemble) -> None:
    leader = ensemble.leader()
    ensemble.kill(leader)
    wait_for("another leads", ensemble.leader)
    ensemble.launch(leader)
    ensemble.wait_until_serving()
    for server in ensemble.processes:
        ensemble.kill(server)
    for server in ensemble.processes:
        ensemble.launch(server)
    ensemble.wait_until_serving()
