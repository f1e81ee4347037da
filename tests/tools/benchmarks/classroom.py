"""Benchmark the classroom, a leader election that students join from their phones, with 300 participants.

The participants connect over real sockets. The benchmark measures how long they take to join, to learn of the leader's
crash, and to recover when 100 of them disconnect. It also measures the frame rate of the projector view during that
recovery.
"""

from __future__ import annotations

import http.client
import json
import re
import select
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from playwright.sync_api import sync_playwright

from tests.browser.conftest import CHROMIUM, CHROMIUM_ARGS, DESKTOP_VIEWPORT
from tests.support.cli import Command
from tests.support.websocket_clients import RawClient
from tests.tools.benchmarks.metrics import Metric, percentile
from tests.tools.benchmarks.runner import Rounds
from zkbridge.protocol.patch import apply_patch

PARTICIPANT_COUNT = 300
DISCONNECT_COUNT = 100
CONCURRENT_PAGE_LOADS = 25


# Records the milliseconds between animation frames.
RECORD_FRAMES_SCRIPT = """() => {
    window.frameIntervals = [];
    let last = performance.now();
    requestAnimationFrame(function record(now) {
        window.frameIntervals.push(now - last);
        last = now;
        requestAnimationFrame(record);
    });
}"""


class Participant:
    """A participant's HTTP client. It signs in and loads the page with all its files, as on a first visit."""

    def __init__(self, link: str) -> None:
        url = urlsplit(link)
        self.origin = f"{url.scheme}://{url.netloc}"
        self._http = http.client.HTTPConnection(url.netloc, timeout=60)
        response, page = self.request("GET", url.path)
        self.cookie = "; ".join(header.partition(";")[0] for header in response.headers.get_all("Set-Cookie", []))
        match = re.search(rb'data-csrf-token="(\w+)"', page)
        assert match is not None, page
        self.csrf = match[1].decode()
        for file in set(re.findall(rb'(?:src|href)="(/static/[^"]+)"', page)):
            self.request("GET", file.decode())
        self._http.close()  # The server closes idle connections quickly.
        self.name = ""

    def request(self, method: str, path: str) -> tuple[http.client.HTTPResponse, bytes]:
        headers = {}
        if method == "POST":
            headers = {"Cookie": self.cookie, "X-CSRFToken": self.csrf, "Origin": self.origin, "Content-Length": "0"}
        self._http.request(method, path, headers=headers)
        response = self._http.getresponse()
        return response, response.read()

    def join(self) -> None:
        response, body = self.request("POST", "/api/phones")
        assert response.status == 200, body
        self.name = json.loads(body)["name"]
        self._http.close()

    def send_action(self, action: str) -> None:
        self.request("POST", f"/api/phones/{action}")
        self._http.close()


class Classroom:
    """All participants and their WebSockets.

    ``value`` is the current value of the ``classroom`` topic, as seen by the first participant.
    """

    def __init__(self, link: str) -> None:
        self.link = link
        self.value: dict[str, Any] = {}
        # Maps a file descriptor to the time when its socket first received `expected_leader_json`.
        self.notified_at_ms: dict[int, float] = {}
        self.expected_leader_json = b""
        self.participants: dict[int, Participant] = {}
        self._clients: dict[int, RawClient] = {}
        self._poll = select.epoll()

    def add_participants(self, count: int) -> None:
        """Add participants, each of which loads the page, opens its WebSocket and then joins."""
        with ThreadPoolExecutor(CONCURRENT_PAGE_LOADS) as pool:
            loading = {pool.submit(Participant, self.link) for _ in range(count)}
            joining: list[Future[None]] = []
            while loading:
                for finished in [future for future in loading if future.done()]:
                    loading.discard(finished)
                    participant = finished.result()
                    client = RawClient(participant.origin, participant.cookie)
                    descriptor = client.socket.fileno()
                    self._clients[descriptor] = client
                    self.participants[descriptor] = participant
                    self._poll.register(client.socket, select.EPOLLIN)
                    joining.append(pool.submit(participant.join))
                self.read()
            self.wait_until("all participants have joined", lambda: all(future.done() for future in joining))
            for future in joining:
                future.result()

    def read(self) -> None:
        for descriptor, _ in self._poll.poll(0.01):
            for frame in self._clients[descriptor].read(["classroom"]):
                if self.expected_leader_json and self.expected_leader_json in frame:
                    self.notified_at_ms.setdefault(descriptor, time.time() * 1000)
                if descriptor == next(iter(self._clients)):
                    self._apply_frame(json.loads(frame))
        now = time.monotonic()
        for client in self._clients.values():
            if client.is_open:
                client.acknowledge(now)

    def _apply_frame(self, frame: dict[str, Any]) -> None:
        if frame["type"] == "snapshot":
            self.value = frame["data"]
        elif frame["type"] == "delta":
            self.value = apply_patch(self.value, frame["patch"])

    def wait_until(self, description: str, condition: Callable[[], object], seconds: float = 120) -> float:
        """Read frames until ``condition`` holds, and return the seconds it took."""
        start = time.monotonic()
        while not condition():
            assert time.monotonic() - start < seconds, f"{description}: timed out after {seconds:g} s"
            self.read()
        return time.monotonic() - start

    def is_chain(self, length: int) -> bool:
        """Return whether ``length`` participants are queued and each watches its predecessor."""
        participants = self.value.get("phones", {})
        queue = sorted(
            (participant["number"], name)
            for name, participant in participants.items()
            if participant["state"] != "gone"
        )
        predecessors = ["", *(name for _, name in queue[:-1])]
        return len(queue) == length and all(
            participants[name].get("watches", "") == predecessor
            for (_, name), predecessor in zip(queue, predecessors, strict=True)
        )

    def disconnect(self, descriptors: list[int]) -> None:
        for descriptor in descriptors:
            self._poll.unregister(descriptor)
            self._clients.pop(descriptor).socket.close()
            del self.participants[descriptor]


def run_rounds() -> Rounds:
    while True:
        with tempfile.TemporaryDirectory(prefix="zs") as directory:
            demo = Command(Path(directory), "demo")
            try:
                demo.wait_until_ready()
                invite_link = demo.link("Viewers")
                yield measure_round(Classroom(invite_link.replace("/invite/", "/phone/")), invite_link)
            finally:
                demo.destroy()


def measure_round(classroom: Classroom, invite_link: str) -> list[Metric]:
    start = time.monotonic()
    classroom.add_participants(PARTICIPANT_COUNT)
    classroom.wait_until("all participants are queued", lambda: classroom.is_chain(PARTICIPANT_COUNT))
    join_seconds = time.monotonic() - start

    participants = classroom.value["phones"]
    leader = classroom.value["leader"]
    successor = next(name for name, participant in participants.items() if participant.get("watches") == leader)
    classroom.expected_leader_json = f'"leader":"{successor}"'.encode()
    leader_client = next(participant for participant in classroom.participants.values() if participant.name == leader)
    leader_client.send_action("crash")
    classroom.wait_until("all participants are notified", lambda: len(classroom.notified_at_ms) == PARTICIPANT_COUNT)
    notification_ms = max(classroom.notified_at_ms.values()) - classroom.value["phones"][successor]["fired_at"]

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        projector = browser.new_page(viewport=DESKTOP_VIEWPORT)
        projector.goto(invite_link)
        projector.goto(f"{invite_link.partition('/invite/')[0]}/classroom")
        projector.wait_for_selector(".dot")
        projector.evaluate(RECORD_FRAMES_SCRIPT)
        classroom.disconnect(list(classroom.participants)[-DISCONNECT_COUNT:])
        remaining_count = PARTICIPANT_COUNT - DISCONNECT_COUNT - 1  # The first leader has crashed.
        recovery_seconds = classroom.wait_until(
            "the watch chain is repaired", lambda: classroom.is_chain(remaining_count)
        )
        frame_intervals = projector.evaluate("() => window.frameIntervals")
    return [
        Metric(f"{PARTICIPANT_COUNT} participants, time until all have joined", join_seconds, "s"),
        Metric("  watch event until all participants are notified", notification_ms, "ms"),
        Metric(f"  recovery after {DISCONNECT_COUNT} participants disconnect", recovery_seconds, "s"),
        # This figure is pessimistic: the view is rendered without a GPU, and shares the CPU with the participants.
        Metric("  projector view during the recovery, frame interval p99", percentile(frame_intervals, 0.99), "ms"),
    ]
