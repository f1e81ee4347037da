"""Reset a running ``zooscope demo`` to its initial state, so that the tests that share it can run in any order."""

import json
import time
from pathlib import Path
from typing import Any

from kazoo.client import KazooClient
from websockets.exceptions import WebSocketException
from websockets.sync.client import ClientConnection, unix_connect

from tests.support.ensemble import connected, delete_recursively
from tests.support.polling import wait_for
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.features.health.server_faults import DIGEST_MISMATCHES
from zkbridge.lab import credentials, description
from zkbridge.lab.paths import LAB_ROOT, OPEN_ELECTION
from zkbridge.lab.scenario_cli import ACTIVE_STATES
from zkbridge.launcher.run_dir import get_socket_dir
from zkbridge.model.znode import join
from zkbridge.protocol.classroom import CLASSROOM_PATH

POLL_INTERVAL_SECONDS = 0.1

TOPICS = ("status", "ensemble", "lab", "scenario", "workload", "classroom", "diagram", "summary")


class LabReset:
    """Undo what tests did to the demo in ``run_dir``. Create this object before any test has changed the demo.

    The history, the users and the ensemble's membership are not restored, so a test that replaces servers needs its own
    demo. Dead nodes are replaced with new ones, so tests must not rely on node names.
    """

    def __init__(self, run_dir: Path, node_count: int) -> None:
        self._run_dir = run_dir
        self._node_count = node_count
        with connected(description.read(run_dir).hosts) as client:
            # Never delete the classroom's znodes, because the classroom feature manages them itself.
            self._initial_paths = {*_list_top_paths(client), CLASSROOM_PATH}

    def delete_new_znodes(self) -> None:
        """Delete the znodes that tests have created, with their descendants."""
        self.restore_processes()  # A scenario or a workload could still be writing.
        with connected(description.read(self._run_dir).hosts) as client:
            client.add_auth("digest", (self._run_dir / credentials.FILE_NAME).read_text().strip())
            delete_recursively(client, list(_list_top_paths(client) - self._initial_paths))

    def restore_processes(self) -> None:
        """End all scenarios, workloads, classroom sessions and faults, and restore the number of nodes.

        Block until the demo has settled.
        """
        self._repair_differences()
        # ZooKeeper itself can diverge in the elections that tests cause. A server that starts to lead writes a snapshot
        # with its uncommitted transactions. If another server takes over, it truncates its log but loads that snapshot.
        if diverged := self._list_diverged_servers():
            for server_id in diverged:
                self._call("server.wipe", id=server_id)
            timeout = DIGEST_MISMATCHES.recovery_ms / 1000 + TIMEOUT_SECONDS
            wait_for("no server has diverged", lambda: not self._list_diverged_servers(), timeout, interval_seconds=1)
            self._repair_differences()

    def _list_diverged_servers(self) -> list[str]:
        problems = self._read_topics(("health",))["health"].get("problems", [])
        return [problem["subject"] for problem in problems if problem["check"] == DIGEST_MISMATCHES.id]

    def _repair_differences(self) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            try:
                difference = self._repair_next_difference()
            except (OSError, WebSocketException) as error:
                difference = f"the bridge is unreachable: {error}"
            if not difference:
                return
            assert time.monotonic() < deadline, f"Cannot reset the demo, because {difference}."
            time.sleep(POLL_INTERVAL_SECONDS)

    def _repair_next_difference(self) -> str:
        """Find one difference from the initial state and start repairing it.

        Return a description of the difference, or '' if the demo is in its initial state.
        """
        topics = self._read_topics()
        scenario_state = topics["scenario"].get("current", {}).get("state")
        if scenario_state in ACTIVE_STATES:
            self._call("scenario.reset")
            return f"a scenario is {scenario_state}"
        roles = {server["role"] for server in topics["ensemble"].get("servers", {}).values()}
        if topics["lab"].get("faults") or roles != {"leading", "following"} or topics["status"]["state"] != "live":
            self._call("lab.heal")
            return f"the lab has faults or the servers have the roles {roles}"
        if topics["workload"].get("state"):
            self._call("workload.clear")
            return "a workload exists"
        if difference := self._repair_classroom(topics["classroom"]) or self._repair_nodes(topics["diagram"]):
            return difference
        for name in topics["lab"].get("ended", {}):
            self._call("node.dismiss", id=name)
        # An open summary entry would absorb the next test's events, so wait until every entry has been closed.
        if open_entries := [
            entry for entry in topics["summary"].get("entries", {}).values() if entry.get("is_ongoing")
        ]:
            return f"the summary has open entries: {open_entries}"
        return ""

    def _repair_classroom(self, classroom: dict[str, Any]) -> str:
        if classroom.get("question"):
            self._call("classroom.question.skip")
        elif classroom.get("leader"):
            self._call("classroom.end")
        elif classroom.get("admission") == "closed":
            self._call("classroom.open")
        else:
            return ""
        return f"the classroom is in use: {classroom}"

    def _repair_nodes(self, diagram: dict[str, Any]) -> str:
        nodes = diagram.get("nodes", {})
        for node_id, node in nodes.items():
            if node["state"] == "dead":
                self._call("node.dismiss", id=node_id)
            if node["state"] != "alive" or node["lab"].get("known_leader") != diagram.get("leader"):
                return f"{node_id} has not settled: {node}"
        if len(nodes) < self._node_count:
            self._call("node.add")
        elif len(nodes) > self._node_count:
            self._call("node.stop", id=max(nodes, key=lambda node_id: nodes[node_id]["position"]))
        else:
            return ""
        # Wait for the diagram to change. Otherwise, the next attempt could read the old diagram and repeat the call.
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline and _list_states(self._read_topics()["diagram"]) == _list_states(diagram):
            time.sleep(POLL_INTERVAL_SECONDS)
        return f"there are {len(nodes)} nodes"

    def _read_topics(self, topics: tuple[str, ...] = TOPICS) -> dict[str, Any]:
        values: dict[str, Any] = {}
        with self._connect() as bridge:
            for topic in topics:
                bridge.send(json.dumps({"op": "subscribe", "topic": topic}))
            while len(values) < len(topics):
                frame = json.loads(bridge.recv(TIMEOUT_SECONDS))
                if frame["type"] == "snapshot":
                    values[frame["topic"]] = frame["data"]
        return values

    def _call(self, method: str, **params: str) -> None:
        """Run a command on the bridge.

        An error result is ignored, because the caller checks the state of the demo afterward.
        """
        with self._connect() as bridge:
            bridge.send(json.dumps({"op": "call", "id": 1, "method": method, "params": params, "actor": "reset"}))
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while json.loads(bridge.recv(TIMEOUT_SECONDS))["type"] != "result":
                assert time.monotonic() < deadline, f"The bridge did not answer {method}."

    def _connect(self) -> ClientConnection:
        return unix_connect(str(get_socket_dir(self._run_dir) / "bridge.sock"), max_size=None, max_queue=None)


def _list_top_paths(client: KazooClient) -> set[str]:
    return {join(parent, name) for parent in ("/", LAB_ROOT, OPEN_ELECTION) for name in client.get_children(parent)}


def _list_states(diagram: dict[str, Any]) -> dict[str, str]:
    return {node_id: node["state"] for node_id, node in diagram.get("nodes", {}).items()}
