"""A node of the application cluster: the program that every node of the lab runs.

    python -m zkbridge.lab.node --zookeeper 127.0.0.1:2181 --name node-2 --records FILE

It takes part in a leader election and in a service registry. When it learns something, it writes this to the file of
records (`zkbridge.model.process_log`). The tree can show it earlier: a node can be the first in line and not know it
yet.

The election. Every node creates an ephemeral sequential znode /election/c_N. The node with the lowest number leads.
Every other node watches only the one just ahead of it. So when a node dies, one other node wakes up.

This is the chain. In the variant 'herd', all nodes watch the leader, and they use another election (`Variant` in
`zkbridge.lab.variants`).

The registry. Every worker creates an ephemeral znode /service_registry/n_N with its address. A node that becomes the
leader deletes its own entry, watches the others, and calls them (`LeaderListener`).

The storage. The leader writes to a storage that refuses earlier leaders (`Storing`).

The workload, if there is one: see `zkbridge.lab.workload.worker`.

With `--identity`, a node authenticates itself, and others cannot change its znodes (`zkbridge.lab.credentials`).

Everything else runs on one thread, one event after another. kazoo's threads only put events into a queue.
"""

from __future__ import annotations

import argparse
import contextlib
import http.client
import logging
import os
import re
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Any

import msgspec
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException, NoNodeError
from kazoo.protocol.states import EventType, WatchedEvent

from zkbridge.lab import credentials
from zkbridge.lab.credentials import SIGNATURE_HEADER, sign, verify_signature
from zkbridge.lab.links import HOST
from zkbridge.lab.variants import CHAIN, VARIANTS, Variant
from zkbridge.lab.workload.worker import FileJournal, NodeTasks
from zkbridge.launcher.process_log import Writer
from zkbridge.model.observations import format_hex
from zkbridge.model.process_log import ProcessRecord, RecordKind
from zkbridge.model.znode import join, name_of
from zkbridge.protocol.base import Hex
from zkbridge.protocol.znodes import get_sequence_number

CALL_TIMEOUT = 1.0
"""Seconds to wait for a worker. The leader tries again later."""

_CANDIDATE = re.compile(r"/[\w/-]{1,200}\d{10}")
_ADDRESS = re.compile(r"http://127\.0\.0\.1:(\d{1,5})")


class LeaderListener:
    """An HTTP server of a worker, at which the leader says that it leads.

    The leader finds the addresses of the workers in the registry. It sends ``PUT /leader`` with the path of its
    candidate to a free loopback port. ``heard(path)`` is called for each call that is accepted, on another thread.
    ``secret`` is the lab's.

    So workers need no watch to learn who leads. When a leader dies, only its successor wakes up, and the others hear
    from it when it has taken over. A worker learns this some milliseconds after the tree shows it.

    A worker remembers the highest candidate number that has called, and refuses lower ones. Such a number is called a
    fencing token. If a leader was paused until its session expired, it still believes that it leads when it continues;
    it is refused here. Calls are signed (`zkbridge.lab.credentials`). Otherwise anybody could send a very high number,
    and all later leaders would be refused.
    """

    def __init__(self, heard: Callable[[str], None], secret: str = "") -> None:
        self._heard, self._secret = heard, secret
        self._token = -1
        self._lock = threading.Lock()
        self._server = ThreadingHTTPServer(("127.0.0.1", 0), self._handler())
        self.address = f"http://127.0.0.1:{self._server.server_port}"

    def open(self, attention: float = 0.5) -> None:
        """``attention``: seconds after which `close` takes effect."""
        threading.Thread(target=self._server.serve_forever, args=(attention,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def greeted(self, body: bytes, signature: str | None) -> int:
        """Check one call, and return the HTTP status."""
        if not verify_signature(self._secret, self.address.removeprefix("http://"), body, signature):
            return 403
        path = body.decode("utf-8", "replace")
        token = get_sequence_number(path) if _CANDIDATE.fullmatch(path) else None
        if token is None:
            return 400
        with self._lock:
            if token < self._token:
                return 409
            self._token = token
        self._heard(path)
        return 204

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        greeted = self.greeted

        class Handler(BaseHTTPRequestHandler):
            timeout = CALL_TIMEOUT

            def do_PUT(self) -> None:  # noqa: N802 - the name that http.server calls
                size = self.headers.get("Content-Length", "")
                known = self.path == "/leader" and size.isdigit() and int(size) <= 300
                self.send_response(
                    greeted(self.rfile.read(int(size)), self.headers[SIGNATURE_HEADER]) if known else 400
                )
                self.end_headers()

            def log_message(self, format: str, *arguments: Any) -> None:
                """No log, because the records have everything that matters."""

        return Handler


def greet(address: str, candidate: str, secret: str = "") -> bool:
    """Tell the worker at ``address`` that ``candidate`` leads; True if it has accepted this. Anybody may have written
    the address, so only loopback addresses are called."""
    found = _ADDRESS.fullmatch(address)
    if found is None:
        return False
    connection = http.client.HTTPConnection("127.0.0.1", int(found[1]), timeout=CALL_TIMEOUT)
    try:
        body = candidate.encode()
        signature = sign(secret, address.removeprefix("http://"), body)
        connection.request("PUT", "/leader", body, {SIGNATURE_HEADER: signature})
        return connection.getresponse().status == 204
    except (OSError, http.client.HTTPException, OverflowError):
        return False
    finally:
        connection.close()


UNIT = 0.5
"""Seconds for a unit of work, which ends with a write."""

TIMEOUT = 1.0
"""Seconds to wait for the storage. The next unit tries again."""

Token = tuple[str, Hex]
"""A candidate's path, and its czxid."""


class Storing:
    """The writes of a leader to the lab's storage, on a thread of their own.

    ``address`` is host:port of the storage, or '' if there is none. ``refused(token, held)`` is called on this thread
    if the storage refused a write with ``token`` because it already has the later token ``held``. Then the writes end.
    ``secret`` is the lab's.

    The leader reads its fencing token once, when it is elected. Then it works unit by unit, as real programs do. If the
    process is paused during a unit, this unit ends with a write, though there may be another leader by then.
    """

    def __init__(
        self, address: str, name: str, election: str, refused: Callable[[Token, Hex], None], secret: str = ""
    ) -> None:
        self._address, self._name, self._election, self._refused = address, name, election, refused
        self._secret = secret
        self._token: Token | None = None
        self._leads = threading.Event()
        self._count = 0

    def open(self) -> None:
        if self._address:
            threading.Thread(target=self._work, daemon=True).start()

    def works_as(self, candidate: str) -> bool:
        return self._leads.is_set() and self._token is not None and self._token[0] == candidate

    def begin(self, candidate: str, token: Hex) -> None:
        self._token = (candidate, token)
        self._leads.set()

    def end(self) -> None:
        """Start no new unit. A running one still ends with its write, because nobody can stop it."""
        self._leads.clear()

    def _work(self) -> None:
        while True:
            self._leads.wait()
            token = self._token
            assert token is not None
            time.sleep(UNIT)
            held = self._write(token)
            if held:
                if self._token == token:
                    self._leads.clear()
                self._refused(token, held)

    def _write(self, token: Token) -> Hex:
        """Write once. Returns '' or, if the storage refused the write, the later token that it has."""
        self._count += 1
        body = msgspec.json.encode(
            {
                "election": self._election,
                "candidate": token[0],
                "token": token[1],
                "by": self._name,
                "value": f"unit {self._count} of {self._name}",
            }
        )
        host, _, port = self._address.rpartition(":")
        connection = http.client.HTTPConnection(host, int(port), timeout=TIMEOUT)
        try:
            connection.request("PUT", "/value", body, {SIGNATURE_HEADER: sign(self._secret, self._address, body)})
            answer = connection.getresponse()
            text = answer.read(1_000)
            return str(msgspec.json.decode(text)["held"]) if answer.status == 409 else ""
        except (OSError, http.client.HTTPException, msgspec.DecodeError, KeyError, TypeError):
            return ""
        finally:
            connection.close()


CANDIDATE, ENTRY = "c_", "n_"
SESSION_TIMEOUT = 4.0
"""Seconds that the node asks for. The znodes of a dead node stay for about this time."""
GRACE = 2.0
"""Seconds to close the session when the node is told to stop."""

log = logging.getLogger("node")


class Node:
    """``step`` handles one event. Events are ('state', KazooState), ('fired', path), ('members', path),
    ('greeted', path of the leader's candidate), ('fenced', a token and the later one that is held) and ('stop', None).

    ``storage``: host:port of the lab's storage, '' for none; ``secret``: what the lab's processes sign with."""

    def __init__(
        self,
        client: KazooClient,
        name: str,
        records: Writer,
        variant: Variant = CHAIN,
        storage: str = "",
        journal: FileJournal | None = None,
        secret: str = "",
    ) -> None:
        self.client, self.name, self.records, self.variant = client, name, records, variant
        self.tasks = NodeTasks(client, name, self.say, journal, idle=variant is not CHAIN)
        self.inbox: SimpleQueue[tuple[str, Any]] = SimpleQueue()
        self.secret = secret
        self.listener = LeaderListener(lambda leader: self.inbox.put(("greeted", leader)), secret)
        self.callers = ThreadPoolExecutor(8)
        self.storing = Storing(
            storage, name, variant.election, lambda token, held: self.inbox.put(("fenced", (token, held))), secret
        )
        self.session = 0
        self.running = True
        self.forget()

    def forget(self) -> None:
        """Start with a new session, which owns nothing yet."""
        self.candidate = self.watched = self.entry = self.acknowledged = ""
        self.leads = False
        self.storing.end()
        self.settled = False
        self.tasks.forget()
        self.workers: list[str] = []
        self.greeted: set[str] = set()
        """Entries of the registry whose workers have accepted this leader."""
        self.unsure: set[str] = set()
        """Parents below which a znode may have been created though the answer was lost."""

    def run(self) -> None:
        self.say("starting", pid=os.getpid())
        self.listener.open()
        self.storing.open()
        self.client.add_listener(lambda state: self.inbox.put(("state", state)))
        self.client.start_async()
        while self.running:
            try:
                event = self.inbox.get(timeout=1.0)
            except Empty:
                event = ("tick", None)
            self.step(*event)

    def step(self, event: str, value: Any) -> None:
        try:
            getattr(self, f"on_{event}")(value)
        except KazooException as error:
            # Most often, the connection was lost during the step. `settled` is False, so the next event or tick repeats
            # it.
            log.warning("%s: %r", event, error)

    # The session

    def on_state(self, state: str) -> None:
        if state == KazooState.SUSPENDED:
            self.say("suspended")
        elif state == KazooState.LOST:
            self.say("lost")
            self.forget()
        elif self.client.client_id is not None:
            again = self.session not in (0, self.client.client_id[0])
            self.session = self.client.client_id[0]
            self.say(
                "connected",
                session=format_hex(self.session),
                server=self.server(),
                again=again,
                timeout=self.client._session_timeout,
                asked=int(SESSION_TIMEOUT * 1000),
            )
            if again:
                self.forget()
            # kazoo forgets all watches when a connection breaks. So look again even if nothing else has changed.
            self.settle()

    def on_tick(self, _: None) -> None:
        if not self.settled and self.client.connected:
            self.settle()
        elif self.leads:
            self.greet_workers()

    def on_stop(self, _: None) -> None:
        """Close the session: ZooKeeper deletes the ephemeral znodes at once."""
        self.say("stopping")
        self.running = False
        self.tasks.forget()
        self.client.stop()
        self.client.close()

    # The election

    def settle(self) -> None:
        """Find the place of this node. Create its candidate if it has none. Then lead, or watch the one just ahead."""
        self.settled = False
        if not self.candidate:
            self.candidate = self.make(self.variant.election, CANDIDATE)
            self.say("joined", path=self.candidate)
        while True:
            queue = self.in_order(self.variant.election)
            if name_of(self.candidate) not in queue:
                # Somebody deleted it: join again, at the end.
                self.candidate, self.leads = "", False
                self.storing.end()
                return self.settle()
            place = queue.index(name_of(self.candidate))
            if place == 0:
                self.lead()
                break
            ahead = join(self.variant.election, queue[self.variant.get_watched_position(place)])
            if self.client.exists(ahead, watch=self.on_watch):
                self.follow(ahead)
                break
            # The node ahead was deleted after the children were listed. Its watch would never fire, so list them again.
        self.settled = True
        return None

    def on_watch(self, event: WatchedEvent) -> None:
        """Runs on kazoo's thread. A watch also fires with NONE when the connection breaks, which says nothing about the
        znode."""
        if event.type != EventType.NONE:
            self.inbox.put(("fired", event.path))

    def on_fired(self, path: str) -> None:
        if path == self.watched:
            self.say("fired", path=path)
            self.watched = ""
            self.settle()

    def lead(self) -> None:
        if not self.leads:
            self.leads = True
            self.watched = ""
            self.say("elected", path=self.candidate)
            self.acknowledge(self.candidate)
        if not self.storing.works_as(self.candidate):
            self.storing.begin(self.candidate, self.token())
        if self.entry:
            with contextlib.suppress(NoNodeError):
                self.client.delete(self.entry)
            self.say("unregistered", path=self.entry)
            self.entry = ""
        self.on_members(self.variant.registry)

    def follow(self, ahead: str) -> None:
        self.watched = ahead
        self.say("watching", path=ahead)
        if not self.entry:
            self.entry = self.make(self.variant.registry, ENTRY, self.listener.address.encode())
            self.say("registered", path=self.entry)
            self.tasks.work(self.entry)

    # The registry

    def on_members(self, _: str) -> None:
        """The children of the registry have changed. Only the leader watches them."""
        if self.leads:
            registry = self.variant.registry
            credentials.ensure_shared_parent(self.client, registry)
            self.workers = self.client.get_children(registry, watch=self.on_registry)
            self.say("members", count=len(self.workers))
            self.tasks.lead(self.candidate, self.workers)
            self.greet_workers()

    def on_registry(self, event: WatchedEvent) -> None:
        """Runs on kazoo's thread."""
        if event.type != EventType.NONE:
            self.inbox.put(("members", event.path))

    def greet_workers(self) -> None:
        """Call the workers that have not answered yet, on other threads, so that a paused worker delays nobody."""
        self.greeted.intersection_update(self.workers)
        for entry in set(self.workers) - self.greeted:
            with contextlib.suppress(NoNodeError):
                address = self.client.get(join(self.variant.registry, entry))[0].decode("utf-8", "replace")
                self.callers.submit(self.call, entry, address, self.candidate)

    def call(self, entry: str, address: str, candidate: str) -> None:
        if greet(address, candidate, self.secret):
            self.greeted.add(entry)

    def on_greeted(self, leader: str) -> None:
        """The leader has called."""
        self.acknowledge(leader)

    def acknowledge(self, leader: str) -> None:
        if leader != self.acknowledged:
            self.acknowledged = leader
            self.say("acknowledged", path=leader)

    # The work

    def token(self) -> Hex:
        """The czxid of this node's candidate, which is higher than that of every earlier leader."""
        stat = self.client.exists(self.candidate)
        if stat is None:
            raise NoNodeError
        return format_hex(stat.czxid)

    def on_fenced(self, what: tuple[Token, Hex]) -> None:
        """The storage refused a write, so there is a later leader. Find the place of this node again."""
        (candidate, token), held = what
        self.say("fenced", path=candidate, token=token, held=held)
        if candidate == self.candidate:
            self.leads = self.settled = False

    # Helpers

    def make(self, parent: str, prefix: str, data: bytes = b"") -> str:
        """Create this session's znode under ``parent``, or find it if the connection broke before the answer came."""
        if parent in self.unsure:
            for name in self.in_order(parent):
                stat = self.client.exists(join(parent, name))
                if stat is not None and stat.ephemeralOwner == self.session:
                    return join(parent, name)
        credentials.ensure_shared_parent(self.client, parent)
        self.unsure.add(parent)
        path = self.client.create(join(parent, prefix), data, ephemeral=True, sequence=True)
        self.unsure.discard(parent)
        return str(path)

    def in_order(self, parent: str) -> list[str]:
        """The sequential children of ``parent``, lowest number first. Their names alone would sort differently."""
        numbers = {
            name: number
            for name in self.client.get_children(parent)
            if (number := get_sequence_number(name)) is not None
        }
        return sorted(numbers, key=numbers.__getitem__)

    def server(self) -> str:
        """host:port of the server to which this node is connected. kazoo has no public way to ask. The node has its own
        address for the server, but the port is the server's."""
        try:
            host, port = self.client._connection._socket.getpeername()[:2]
        except (AttributeError, OSError):
            return ""
        return f"{HOST if host.startswith('127.') else host}:{port}"

    def say(self, kind: RecordKind, **fields: Any) -> None:
        self.records.write(ProcessRecord(at=time.time() * 1000, who=self.name, kind=kind, **fields))

    def stop(self, *_: object) -> None:
        """For SIGTERM. If the ensemble does not answer, the session expires later."""
        last_resort = threading.Timer(GRACE, os._exit, (1,))
        last_resort.daemon = True
        last_resort.start()
        self.inbox.put(("stop", None))


def main() -> None:
    parser = argparse.ArgumentParser(description="A node of the lab's application cluster.")
    parser.add_argument("--zookeeper", required=True, help="host:port,… of the ensemble")
    parser.add_argument("--name", required=True, help="the name of the node, such as node-2")
    parser.add_argument("--records", required=True, help="file to which the node appends its records")
    parser.add_argument("--variant", choices=VARIANTS, default=CHAIN.name, help="which znode a candidate watches")
    parser.add_argument("--storage", default="", help="host:port of the storage to which a leader writes")
    parser.add_argument(
        "--identity", type=Path, help="file with the lab's credentials; without it, znodes get open ACLs"
    )
    parser.add_argument("--journal", help="file to which the node appends the results of its tasks")
    options = parser.parse_args()
    logging.basicConfig(format="%(asctime)s %(name)s %(levelname)s %(message)s")
    retry = {"max_tries": -1, "delay": 0.1, "backoff": 2, "max_delay": 1.0}
    secret = credentials.read(options.identity) if options.identity else ""
    client = KazooClient(
        options.zookeeper,
        timeout=SESSION_TIMEOUT,
        connection_retry=retry,
        auth_data=[("digest", secret)] if secret else None,
        default_acl=credentials.READ_ONLY_ACL if secret else None,
    )
    journal = FileJournal(options.journal, options.name) if options.journal else None
    records, variant = Writer(options.records), VARIANTS[options.variant]
    node = Node(client, options.name, records, variant, options.storage, journal, secret)
    signal.signal(signal.SIGTERM, node.stop)
    signal.signal(signal.SIGINT, node.stop)
    node.run()


if __name__ == "__main__":
    main()
