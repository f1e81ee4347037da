"""`make demo`: an ensemble, nodes, the bridge and the web process on this machine."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

from zkbridge.lab import credentials, description, fenced_storage, network
from zkbridge.lab.java import Java, has_name_tables
from zkbridge.lab.node_programs import NodeMaker
from zkbridge.lab.servers import EnsemblePlan, LabServers, plan_ensemble
from zkbridge.lab.supervisor import LabSupervisor
from zkbridge.launcher import readiness
from zkbridge.launcher.process_log import Tail, Writer
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.launcher.site import DATABASE, DEFAULT_TRACE_PORT, Address, Failed, Site
from zkbridge.launcher.supervisor import SERVER_GRACE, Program
from zkbridge.launcher.terminal import Terminal
from zkbridge.protocol.clusters import Cluster
from zkbridge.zookeeper.srvr import mode_of

MOST_NODES = 40


class Demo(Site):
    """``servers`` is one of `SIZES`; ``nodes`` is at most `MOST_NODES`; ``preview`` is the bridge's."""

    def __init__(
        self,
        run: RunDirectory,
        address: Address,
        manage: Path,
        java: Java,
        servers: int,
        nodes: int,
        preview: int,
        terminal: Terminal,
        trace_port: int = DEFAULT_TRACE_PORT,
    ) -> None:
        relayed = network.is_supported() and has_name_tables(java.java)
        self._owner = credentials.generate_superuser()
        self._identity = str(credentials.write(run.path, self._owner))
        self.ensemble = plan_ensemble(
            run.path, servers, relayed=relayed, super_digest=self._owner.digest, password=self._owner.password
        )
        cluster = Cluster(
            "demo", self.ensemble.hosts, "demo", allow_changes=True, preview_bytes=preview, digest_file=self._identity
        )
        self.records = run.path / "records.jsonl"
        lan = network.Network(run.path, run.sockets) if relayed else None
        self.lab = LabSupervisor(run, Writer(self.records), lan)
        super().__init__(self.lab, address, manage, (cluster,), terminal, trace_port)
        self.java = java
        self.nodes = nodes
        self.storage = f"{fenced_storage.HOST}:{readiness.free_ports(1)[0]}"

    async def steps(self) -> None:
        """Start everything. What can start at the same time does so. The terminal shows it in a fixed order."""
        await self.begin()
        # People may change this ensemble, because it belongs to the demo.
        permitted = ("--permit", "ensemble.reconfig", "--permit", "alerts.change")
        permit = (*permitted, "--on", self.watched[0].cluster.name)
        web = asyncio.create_task(self.start_web(*permit))
        try:
            await self.settle()
            await web
        finally:
            web.cancel()
        self.terminal.step("web", f"listening on {self.address.own}")
        self.print_links()
        self.terminal.say(f"  ZooKeeper clients:      {self.clients_at}  (traced on the Lab page)")
        self.terminal.say("\n  Press Ctrl-C to stop.\n")
        await asyncio.Event().wait()

    async def begin(self) -> None:
        """Start servers, storage and bridge. They need not be ready yet."""
        self.ensemble.write()
        lab_servers = LabServers(self.ensemble, self._server, self._describe)
        self._describe(lab_servers)
        self.lab.servers = lab_servers
        self.lab.nodes = NodeMaker(self._node(), MOST_NODES, lambda: lab_servers.hosts)
        if self.lab.network is not None:
            await self._start_network(self.lab.network)
        for number in range(1, len(self.ensemble.ports) + 1):
            self.lab.launch(lab_servers.program(number))
        self.lab.launch(self._storage())
        self.lab.launch(self._phones())
        await self.start_bridges("--lab", str(self.run_dir.path), *self.start_tracing_proxy(self.ensemble.hosts))

    async def settle(self) -> None:
        """Wait for the quorum, start the nodes, and wait until they and the bridge are ready."""
        await self._wait_for_servers()
        await asyncio.gather(
            self._start_nodes(),
            asyncio.to_thread(credentials.set_acl, self.ensemble.hosts, self._owner, "/", credentials.ROOT_ACL),
        )
        status = await self.wait_for_status("live")
        self.terminal.step("bridge", f"live, {status.znodes} znodes")

    async def _start_network(self, lan: network.Network) -> None:
        command = [sys.executable, "-m", "zkbridge.lab.relay", *lan.initialize(self.ensemble)]
        log = self.run_dir.logs / "relay.log"
        relay = Program("relay", "network", command, log, without=(DATABASE,), folder=self.manage.parent, respawn=True)
        self.lab.launch(relay)
        try:
            await lan.wait_until_ready()
        except network.RelayError as error:
            raise Failed(str(error)) from None

    async def _wait_for_servers(self) -> None:
        members = self.ensemble.members
        for member in members:
            name = f"server-{member.id}"

            async def answers(host: str = member.host, port: int = member.port) -> bool:
                return bool(await mode_of(host, port))

            await self.wait(name, answers)
        ports = ", ".join(str(member.port) for member in members)
        self.terminal.step("servers", f"{len(members)} running on {ports}")
        modes = {}
        for member in members:

            async def serves(host: str = member.host, port: int = member.port, id: str = member.id) -> bool:
                modes[id] = await mode_of(host, port)
                return modes[id] not in ("", "looking")

            await self.wait(f"server-{member.id}", serves)
        leader = next((id for id, mode in modes.items() if mode == "leader"), "")
        self.terminal.step("quorum", f"server-{leader} is the leader")

    async def _start_nodes(self) -> None:
        tail = Tail(self.records)
        waiting = set()
        if self.nodes:
            waiting.update(await self.lab.add_nodes(self.nodes))
        leader = ""

        async def settled() -> bool:
            nonlocal leader
            for record in tail.read_new():
                if record.kind == "acknowledged":
                    waiting.discard(record.who)
                if record.kind == "elected":
                    leader = record.who
            return not waiting

        await self.wait("node-1", settled)
        tail.close()
        if self.nodes:
            self.terminal.step("nodes", f"{self.nodes} joined; {leader} is the leader")

    def _describe(self, lab_servers: LabServers) -> None:
        """Write the servers into the lab's description, for other processes."""
        description.write(
            self.run_dir.path,
            description.LabDescription(
                name="demo",
                tick_ms=self.ensemble.tick_ms,
                hosts=lab_servers.hosts,
                members=lab_servers.members,
                records=str(self.records),
                endpoint=self.lab.endpoint,
                max_nodes=MOST_NODES,
                network=self.lab.network is not None,
                trace_socket=str(self.lab.network.trace_socket) if self.lab.network is not None else "",
                guarded=True,
                classroom_socket=str(self.run_dir.sockets / "phones.sock"),
            ),
        )

    def _server(self, ensemble: EnsemblePlan, number: int) -> Program:
        name = f"server-{number}"
        log = self.run_dir.logs / f"{name}.log"
        command = ensemble.command(number, self.java)
        return Program(name, "server", command, log, without=(DATABASE,), grace=SERVER_GRACE)

    def _node(self) -> Program:
        command = [sys.executable, "-m", "zkbridge.lab.node", "--records", str(self.records), "--storage", self.storage]
        command += ["--identity", self._identity]
        return Program("node", "node", command, self.run_dir.logs, without=(DATABASE,), folder=self.manage.parent)

    def _phones(self) -> Program:
        command = [sys.executable, "-m", "zkbridge.lab.classroom.phones", "--lab", str(self.run_dir.path)]
        log = self.run_dir.logs / "phones.log"
        return Program("phones", "helper", command, log, without=(DATABASE,), folder=self.manage.parent, respawn=True)

    def _storage(self) -> Program:
        command = [
            sys.executable,
            "-m",
            "zkbridge.lab.fenced_storage",
            "--port",
            self.storage.rpartition(":")[2],
            "--records",
            str(self.records),
            "--identity",
            self._identity,
        ]
        log = self.run_dir.logs / "storage.log"
        return Program("storage", "helper", command, log, without=(DATABASE,), folder=self.manage.parent, respawn=True)
