"""``zooscope demo``: run the lab, the bridge and the web process on this machine."""

import asyncio
import sys

from zkbridge.common import LAB_MARKER_FILE
from zkbridge.common.clusters import DEFAULT_MAX_CHILDREN, Cluster
from zkbridge.lab import credentials, description, fenced_storage, network
from zkbridge.lab.commands import create_supervisor
from zkbridge.lab.java import Java
from zkbridge.lab.node_programs import NodeFactory
from zkbridge.lab.process_log import ProcessLogReader, ProcessLogWriter
from zkbridge.lab.records import LabState
from zkbridge.lab.servers import EnsemblePlan, LabServers, plan_ensemble
from zkbridge.launcher.ports import free_ports
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.launcher.site import (
    DATABASE_VARIABLE,
    DEFAULT_TRACE_PORT,
    IMPORT_ROOT,
    LOOPBACK_HOSTS,
    Address,
    Commands,
    Site,
    StartupError,
    write_config,
)
from zkbridge.launcher.supervisor import SERVER_GRACE_SECONDS, Program
from zkbridge.launcher.terminal import Terminal
from zkbridge.zookeeper.srvr import query_mode

MAX_NODES = 40


class Demo(Site):
    """Run a lab together with a dashboard that shows it.

    Args:
        servers: The ensemble size, one of `ENSEMBLE_SIZES`.
        nodes: The initial node count, at most `MAX_NODES`.
        preview: How many bytes of each znode's data the bridge keeps.
    """

    def __init__(
        self,
        run: RunDirectory,
        commands: Commands,
        address: Address,
        java: Java,
        servers: int,
        nodes: int,
        preview: int,
        terminal: Terminal,
        trace_port: int = DEFAULT_TRACE_PORT,
        max_children: int = DEFAULT_MAX_CHILDREN,
    ) -> None:
        is_relayed = network.is_supported()
        self._superuser = credentials.generate_superuser()
        self._identity_path = str(credentials.write(run.path, self._superuser))
        self.ensemble = plan_ensemble(
            run.create_server_dir(),
            servers,
            relayed=is_relayed,
            super_digest=self._superuser.digest,
            password=self._superuser.password,
        )
        cluster = Cluster(
            "demo",
            self.ensemble.hosts,
            "demo",
            allow_changes=True,
            preview_bytes=preview,
            mirror_max_children=max_children,
            digest_file=self._identity_path,
        )
        (run.web / LAB_MARKER_FILE).touch()
        self.records = run.path / "records.jsonl"
        lab_network = network.Network(run.path, run.sockets) if is_relayed else None
        self.lab = create_supervisor(run, ProcessLogWriter(self.records), lab_network)
        super().__init__(self.lab, commands, address, (cluster,), terminal, trace_port)
        self.trace_host = address.host  # Students connect their own clients to the lab.
        self.java = java
        self.nodes = nodes
        self.storage = f"{fenced_storage.HOST}:{free_ports(1)[0]}"

    async def start_and_serve(self) -> None:
        """Start all processes and serve until canceled.

        The processes start concurrently where possible, but their progress is printed in a fixed order.
        """
        write_config(self.run_dir.web, self.bridges)  # The web process starts before the bridge.
        web = asyncio.create_task(self.start_web(invites_viewers=True))
        try:
            await self.launch_processes()
            await self.wait_until_ready()
            await web
        finally:
            web.cancel()
        self.terminal.print_step("web", f"listening on {self.address.direct_origin}")
        self.print_links()
        self.terminal.print_line(f"  ZooKeeper clients:      {self.trace_address}  (traced on the Lab page)")
        if other_hosts := self.address.other_hosts:
            self.terminal.print_line(f"  Also reachable as:      {', '.join(other_hosts)}")
        step = "restart with --host 0.0.0.0" if self.address.host in LOOPBACK_HOSTS else "open the Classroom page"
        self.terminal.print_line(f"\n  To let phones join, {step}. For the projector view, press P in the dashboard.")
        self.terminal.print_line("  Press Ctrl-C to stop.\n")
        await asyncio.Event().wait()

    async def launch_processes(self) -> None:
        """Launch the servers, the helper processes and the bridge, without waiting for them."""
        self.ensemble.write()
        lab_servers = LabServers(self.ensemble, self._build_server_program, self._write_description)
        self._write_description(lab_servers)
        self.lab.servers = lab_servers
        self.lab.nodes = NodeFactory(self._build_node_template(), MAX_NODES, lambda: lab_servers.hosts)
        if self.lab.network is not None:
            await self._start_network(self.lab.network)
        for number in range(1, len(self.ensemble.ports) + 1):
            self.lab.launch(lab_servers.program(number))
        self.lab.launch(self._build_storage_program())
        self.lab.launch(self._build_classroom_program())
        trace_options = self.start_tracing_proxy(self.ensemble.hosts, "--hide-config")
        await self.start_bridges("--lab", str(self.run_dir.path), *trace_options)

    async def wait_until_ready(self) -> None:
        """Wait for a quorum, start the nodes, and then wait until the nodes and the bridge are ready."""
        await self._wait_for_servers()
        await self.wait_for("server-1", self._prepare_tree, "the servers to create the lab's znodes")
        await self._start_nodes()
        status = await self.wait_until_live()
        self.terminal.print_step("bridge", f"live, {status.znodes} znodes")

    async def _start_network(self, lab_network: network.Network) -> None:
        command = [sys.executable, "-m", "zkbridge.lab.relay", *lab_network.initialize(self.ensemble)]
        log = self.run_dir.logs / "relay.log"
        relay = Program(
            "relay", "network", command, log, excluded_env=(DATABASE_VARIABLE,), cwd=IMPORT_ROOT, respawn=True
        )
        self.lab.launch(relay)
        try:
            await lab_network.wait_until_ready()
        except network.RelayError as error:
            raise StartupError(str(error)) from None

    async def _wait_for_servers(self) -> None:
        members = self.ensemble.members
        for member in members:
            name = f"server-{member.id}"

            async def responds(host: str = member.host, port: int = member.port) -> bool:
                return bool(await query_mode(host, port))

            await self.wait_for(name, responds)
        ports = ", ".join(str(member.port) for member in members)
        self.terminal.print_step("servers", f"{len(members)} running on {ports}")
        modes = {}
        for member in members:

            async def is_serving(host: str = member.host, port: int = member.port, server_id: str = member.id) -> bool:
                modes[server_id] = await query_mode(host, port)
                return modes[server_id] not in ("", "looking")

            await self.wait_for(f"server-{member.id}", is_serving, "a quorum")
        leader = next((server_id for server_id, mode in modes.items() if mode == "leader"), "")
        self.terminal.print_step("quorum", f"server-{leader} is the leader")

    async def _prepare_tree(self) -> bool:
        for member in self.ensemble.members:
            if await query_mode(member.host, member.port) == "leader":
                return await asyncio.to_thread(credentials.prepare_tree, member.address, self._superuser)
        return False

    async def _start_nodes(self) -> None:
        log_reader = ProcessLogReader(self.records)
        pending_nodes = set()
        if self.nodes:
            pending_nodes.update(await self.lab.add_nodes(self.nodes))
        leader = ""

        async def have_all_joined() -> bool:
            nonlocal leader
            for record in log_reader.read_new():
                if record.kind == "acknowledged":
                    pending_nodes.discard(record.process_id)
                if record.kind == "elected":
                    leader = record.process_id
            return not pending_nodes

        await self.wait_for("atlas", have_all_joined, "the nodes to join")
        log_reader.close()
        if self.nodes:
            self.terminal.print_step("nodes", f"{self.nodes} joined; {leader} is the leader")

    def _write_description(self, lab_servers: LabServers) -> None:
        description.write(
            self.run_dir.path,
            description.LabDescription(
                name="demo",
                tick_ms=self.ensemble.tick_ms,
                hosts=lab_servers.hosts,
                members=lab_servers.members,
                process_log=str(self.records),
                supervisor_socket=self.lab.endpoint,
                max_nodes=MAX_NODES,
                initial_state=LabState(voters=len(self.ensemble.ports), nodes=self.nodes),
                has_network_faults=self.lab.network is not None,
                trace_socket=str(self.lab.network.trace_socket) if self.lab.network is not None else "",
                has_acls=True,
                classroom_socket=str(self.run_dir.sockets / "classroom.sock"),
            ),
        )

    def _build_server_program(self, ensemble: EnsemblePlan, number: int) -> Program:
        name = f"server-{number}"
        log = self.run_dir.logs / f"{name}.log"
        command = ensemble.command(number, self.java)
        return Program(
            name, "server", command, log, excluded_env=(DATABASE_VARIABLE,), grace_seconds=SERVER_GRACE_SECONDS
        )

    def _build_node_template(self) -> Program:
        command = [sys.executable, "-m", "zkbridge.lab.node", "--records", str(self.records), "--storage", self.storage]
        command += ["--identity", self._identity_path, "--lab", str(self.run_dir.path)]
        return Program("node", "node", command, self.run_dir.logs, excluded_env=(DATABASE_VARIABLE,), cwd=IMPORT_ROOT)

    def _build_classroom_program(self) -> Program:
        command = [sys.executable, "-m", "zkbridge.lab.classroom.participants", "--lab", str(self.run_dir.path)]
        log = self.run_dir.logs / "phones.log"
        return Program(
            "phones", "helper", command, log, excluded_env=(DATABASE_VARIABLE,), cwd=IMPORT_ROOT, respawn=True
        )

    def _build_storage_program(self) -> Program:
        command = [
            sys.executable,
            "-m",
            "zkbridge.lab.fenced_storage",
            "--port",
            self.storage.rpartition(":")[2],
            "--records",
            str(self.records),
            "--identity",
            self._identity_path,
        ]
        log = self.run_dir.logs / "storage.log"
        return Program(
            "storage", "helper", command, log, excluded_env=(DATABASE_VARIABLE,), cwd=IMPORT_ROOT, respawn=True
        )
