"""Capture the lab's state before a scenario runs, and reset the lab to that state afterward.

The reset needs only the current state and the captured state, so it also works after the bridge has restarted.

The lab has two leader elections. In the "chain", each node watches its predecessor. In the "herd", every node watches
the leader.
"""

from __future__ import annotations

import asyncio
from typing import Any

from zkbridge.lab.paths import LAB_ROOT
from zkbridge.lab.records import LabState
from zkbridge.lab.scenarios.driver import POLL_INTERVAL_SECONDS, LabDriver, ScenarioError
from zkbridge.lab.scenarios.watcher import open_watcher
from zkbridge.lab.variants import CHAIN, HERD
from zkbridge.lab.workload.model import TASKS_PATH, WorkloadSpec, decode_json
from zkbridge.protocol.base import Path
from zkbridge.protocol.ensemble import SERVING_ROLES, Server
from zkbridge.protocol.groups import Node
from zkbridge.protocol.workload import StartWorkload

# Scenarios create their znodes under this znode, which exists only while a scenario is running.
SCENARIO_ROOT: Path = f"{LAB_ROOT}/scenario"

# The reset deletes these znodes unless they existed before the scenario started.
CREATED_PATHS: tuple[Path, ...] = (SCENARIO_ROOT, HERD.election, HERD.registry)

# The workload that the scenario "Master and workers" starts. A task lasts longer than a killed worker's session, so the
# other workers are still busy when that session expires.
SCENARIO_WORKLOAD = StartWorkload(tasks=6, task_duration_ms=8_000)

LIVE_STATES = ("alive", "starting", "unresponsive", "paused")

# A recursive delete is retried, because it fails if the znode gains children in the meantime.
MAX_DELETE_ATTEMPTS = 100

# How long it takes for the result of an action to appear in the state that the driver reads.
PROPAGATION_DELAY_SECONDS = 0.2

# How long the reset waits each time that servers or nodes must reach an expected state.
RESET_TIMEOUT_SECONDS = 60.0


def capture_lab_state(driver: LabDriver) -> LabState:
    existing_paths = [path for path in CREATED_PATHS if driver.children(path).exists]
    return LabState(
        servers=sorted(driver.ensemble().servers),
        nodes=len(_lab_nodes(driver, "alive")),
        herd=len(_lab_nodes(driver, "alive", group=HERD.election)),
        existing_paths=existing_paths,
    )


def find_blocking_problem(driver: LabDriver) -> str:
    """Describe what must be fixed before a scenario can run, or return '' if the lab is ready."""
    faults = driver.lab().faults.values()
    if faults:
        names = ", ".join(sorted({fault.subject for fault in faults})[:3])
        return f"The lab has active faults on {names}. Heal everything first."
    if driver.workload().state in ("creating", "finishing"):
        return "A workload is running. Wait for it to finish, or clear it."
    ensemble = driver.ensemble()
    down = [server.id for server in ensemble.servers.values() if not _is_serving(server)]
    if down:
        return f"Server {' and '.join(down)} is not serving requests. Start it, or heal everything."
    unready = [node.name for node in (*driver.nodes("unresponsive", "paused", "starting"), *_joining_nodes(driver))]
    if unready:
        return f"Not ready: {', '.join(unready[:3])}. Wait for starting nodes, and resume or stop the others."
    if driver.children(SCENARIO_ROOT).exists:
        return f"The znode {SCENARIO_ROOT} is reserved for scenarios but already exists. Delete or move it."
    return ""


async def reset_lab(driver: LabDriver, initial_state: LabState) -> list[str]:
    """Undo everything that a run may have changed, and return a message for each step that failed."""
    errors: list[str] = []
    for reset_step in (
        _heal_faults,
        _restore_servers,
        _clear_workload,
        _restore_nodes,
        _delete_created_znodes,
        _dismiss_dead_nodes,
    ):
        try:
            await reset_step(driver, initial_state)
        except ScenarioError as error:
            errors.append(str(error))
    return errors


async def _call_ignoring_refusal(driver: LabDriver, method: str, /, **params: Any) -> None:
    """Call ``method`` and ignore a refusal, because another user may already have performed the same action.

    Callers wait for the desired state afterward. If the action was needed but refused, that wait times out.
    """
    await driver.try_call(method, **params)


def _lab_nodes(driver: LabDriver, *states: str, group: Path = CHAIN.election) -> list[Node]:
    """Return the lab's own nodes in ``states``. Other clients are excluded, because the reset cannot control them."""
    return [node for node in driver.nodes(*states, group=group) if node.lab.is_managed]


def _joining_nodes(driver: LabDriver) -> list[Node]:
    """Return the lab's candidates that have not taken up their role yet.

    A node is alive as soon as its candidate exists. Only then does it set its watch and register as a worker, after
    which the leader announces itself to it, provided that the leader is one of the lab's nodes.
    """
    candidates = [node for node in _lab_nodes(driver, "alive") if node.position is not None]
    is_leader_announced = any(node.is_leader for node in candidates)
    workers = [node for node in candidates if node.lab.elected_at is None]
    # The diagram may not show a watch on another client's candidate, because it has only one candidate per session.
    behind_lab_node = {node.position + 1 for node in candidates if node.position}
    return [
        node
        for node in workers
        if (node.position in behind_lab_node and not node.watches)
        or (is_leader_announced and not node.lab.known_leader)
    ]


async def _heal_faults(driver: LabDriver, initial_state: LabState) -> None:
    """Heal links, resume paused processes and start stopped servers."""
    if driver.lab().faults:
        await driver.call("lab.heal")


async def _restore_servers(driver: LabDriver, initial_state: LabState) -> None:
    for server in driver.ensemble().servers.values():
        if "resume" in server.actions:
            await _call_ignoring_refusal(driver, "server.resume", id=server.id)
        elif "start" in server.actions:
            await _call_ignoring_refusal(driver, "server.start", id=server.id)

    def are_all_serving() -> bool:
        servers = driver.ensemble().servers
        return set(initial_state.servers) <= servers.keys() and all(_is_serving(server) for server in servers.values())

    async def wait_for_servers() -> None:
        # Roles are polled, so a server that was killed a moment ago still has its old one. A new session is proof.
        killed = {record.process_id for record in driver.find_records("fault") if record.action == "server.kill"}
        for server_id in driver.ensemble().servers:
            if f"server-{server_id}" in killed:
                async with open_watcher(driver, server_id):
                    pass
        await driver.wait_until("all servers are up", are_all_serving, RESET_TIMEOUT_SECONDS)

    try:
        await wait_for_servers()
    except ScenarioError:
        await _restart_stuck_servers(driver)
        await wait_for_servers()
    await driver.wait_until("Zooscope reconnects", lambda: driver.status().state == "live", RESET_TIMEOUT_SECONDS)
    for server_id in sorted(_server_ids(driver) - set(initial_state.servers), reverse=True):
        # If the previously removed server was the leader, an election is in progress.
        await driver.wait_until("Zooscope is connected", lambda: driver.status().state == "live", RESET_TIMEOUT_SECONDS)
        await driver.call("server.remove", id=server_id)
        await driver.wait_until(
            f"server {server_id} has left the ensemble",
            lambda server_id=server_id: server_id not in _server_ids(driver),  # type: ignore[misc]
            RESET_TIMEOUT_SECONDS,
        )


def _server_ids(driver: LabDriver) -> set[str]:
    """Return the IDs of the ensemble's members and of running servers that are not members."""
    ensemble = driver.ensemble()
    return {*ensemble.servers, *ensemble.processes}


async def _restart_stuck_servers(driver: LabDriver) -> None:
    """Restart the servers that are not serving. A server can get stuck in LOOKING if its peers ignore it."""
    for server in driver.ensemble().servers.values():
        if not _is_serving(server) and "kill" in server.actions:
            await driver.call("server.kill", id=server.id, force=True)
            await driver.wait_until(
                f"server {server.id} can be started",
                lambda server_id=server.id: "start" in driver.ensemble().servers[server_id].actions,  # type: ignore[misc]
                10.0,
            )
            await driver.call("server.start", id=server.id)


async def _clear_workload(driver: LabDriver, initial_state: LabState) -> None:
    """Clear the workload if it is `SCENARIO_WORKLOAD`. A workload that a user has started is left alone."""
    spec = decode_json((await driver.read(TASKS_PATH)).data, WorkloadSpec)
    if (spec.tasks, spec.work) == (SCENARIO_WORKLOAD.tasks, SCENARIO_WORKLOAD.task_duration_ms):
        await driver.call("workload.clear")


async def replace_nodes(driver: LabDriver, nodes: list[Node]) -> None:
    """Stop ``nodes``, start as many new ones, and wait until those have joined the election and the registry."""
    state = capture_lab_state(driver)
    for node in nodes:
        await _call_ignoring_refusal(driver, "node.stop", id=node.id)
    await driver.wait_until(
        "the nodes have stopped",
        lambda: not any(driver.get_node_in_state(node.id, "alive") for node in nodes),
        RESET_TIMEOUT_SECONDS,
    )
    await _restore_nodes(driver, state)


async def _restore_nodes(driver: LabDriver, initial_state: LabState) -> None:
    for group in (CHAIN.election, HERD.election):
        for node in _lab_nodes(driver, "paused", group=group):
            await _call_ignoring_refusal(driver, "node.resume", id=node.id)

    def have_settled() -> bool:
        # A killed node counts as gone, even if its session is still open.
        chain = _lab_nodes(driver, "starting", "paused", "unresponsive")
        herd = _lab_nodes(driver, "starting", "paused", group=HERD.election)
        return not any(node.lab.exited_at is None for node in (*chain, *herd))

    deadline = driver.now + RESET_TIMEOUT_SECONDS * 1000
    stopped: set[str] = set()
    has_scaled = False
    while True:
        # The last action may not be visible yet, for example a node that was just added.
        await asyncio.sleep(PROPAGATION_DELAY_SECONDS)
        await driver.wait_until("all nodes have joined the election", have_settled, RESET_TIMEOUT_SECONDS)
        if (
            len(_lab_nodes(driver, "alive")) == initial_state.nodes
            and _is_chain_stable(driver)
            and _has_herd_size(driver, initial_state.herd)
        ):
            return
        if has_scaled and driver.now > deadline:
            raise ScenarioError("Fewer nodes are ready than before, or a dead node's session has not expired.")
        await _scale_nodes(driver, initial_state.nodes, stopped)
        await _scale_nodes(driver, initial_state.herd, stopped, HERD.election, variant=HERD.name)
        has_scaled = True


async def _scale_nodes(
    driver: LabDriver, target_count: int, stopped: set[str], group: Path = CHAIN.election, **add_params: str
) -> None:
    """Add or stop nodes so that ``target_count`` are alive. The last candidates in the election are the ones stopped.

    ``stopped`` accumulates the nodes that have already been asked to stop.
    """
    alive = _lab_nodes(driver, "alive", group=group)
    running = [node for node in alive if node.lab.exited_at is None and node.id not in stopped]
    for _ in range(len(running), target_count):
        await driver.call("node.add", **add_params)
    for node in running[target_count:]:
        stopped.add(node.id)
        await _call_ignoring_refusal(driver, "node.stop", id=node.id)


def _is_chain_stable(driver: LabDriver) -> bool:
    if _lab_nodes(driver, "unresponsive", "starting", "paused") or _joining_nodes(driver):
        return False
    # A node whose session has expired counts as dead even if its process is still running.
    return not any(node.lab.pid for node in _lab_nodes(driver, "dead"))


def _has_herd_size(driver: LabDriver, target_count: int) -> bool:
    """Return whether the herd has ``target_count`` nodes.

    This does not wait for the sessions of killed nodes to expire, because the reset deletes their candidate znodes
    together with the election.
    """
    running = [
        node
        for node in _lab_nodes(driver, *LIVE_STATES, "dead", group=HERD.election)
        if node.lab.exited_at is None and node.lab.pid
    ]
    return len(running) == target_count == len(_lab_nodes(driver, "alive", group=HERD.election))


async def _delete_created_znodes(driver: LabDriver, initial_state: LabState) -> None:
    for path in CREATED_PATHS:
        if path not in initial_state.existing_paths:
            await _delete_recursively(driver, path)


async def _dismiss_dead_nodes(driver: LabDriver, initial_state: LabState) -> None:
    """Remove the nodes that died during the scenario from the dashboard's diagram.

    This is necessary because new herd nodes could later reuse the paths of their candidate znodes.
    """
    if not initial_state.herd:
        description = "all herd nodes have exited"
        await driver.wait_until(
            description, lambda: not _lab_nodes(driver, *LIVE_STATES, group=HERD.election), RESET_TIMEOUT_SECONDS
        )
    for node in (*_lab_nodes(driver, "dead"), *_lab_nodes(driver, "dead", group=HERD.election)):
        if node.since >= driver.started_at and "dismiss" in node.lab.actions:
            await _call_ignoring_refusal(driver, "node.dismiss", id=node.id)


async def _delete_recursively(driver: LabDriver, path: Path) -> None:
    """Delete a znode recursively, including any children that are created or discovered during the deletion."""
    for _ in range(MAX_DELETE_ATTEMPTS):
        children = driver.children(path)
        if not children.exists:
            return
        for name in children.order:
            await _delete_recursively(driver, f"{path}/{name}")
        code = await driver.try_call("znode.delete", path=path, version=-1)
        if code in ("", "no-znode"):
            await driver.wait_until(f"{path} is gone", lambda: not driver.children(path).exists, 5.0)
            return
        await asyncio.sleep(POLL_INTERVAL_SECONDS)
    raise ScenarioError(f"{path} could not be deleted.")


def _is_serving(server: Server) -> bool:
    return server.role in SERVING_ROLES and server.process in ("", "running")
