"""Undo accidents that resemble the traffic around them, with only what the command line prints."""

import re
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from kazoo.client import KazooClient

from tests.support.cli import Client
from tests.support.ensemble import RunningEnsemble
from tests.support.recorded_acls import read_subtree
from tests.support.zooscope import Zooscope

HEARTBEAT_COUNT = 10
SLOW_WRITER_COUNT = 24
SLOW_WRITE_INTERVAL_SECONDS = 5
WARM_UP_SECONDS = 80


class Application:
    """A configuration, ten heartbeats, and two queues that get one item per second."""

    def __init__(self, client: KazooClient, root: str) -> None:
        self.client = client
        self.root = root
        self.queue_length = 20
        self.has_slow_writers = False
        self.queues: dict[str, deque[str]] = {"queue": deque(), "other": deque()}
        self.expected: dict[str, object] = {}
        self._seconds = 0
        names = ["config/db", "config/limits", *self.queues]
        names += [f"beats/{number}" for number in range(HEARTBEAT_COUNT)]
        names += [f"workers/{number}" for number in range(SLOW_WRITER_COUNT)]
        for name in names:
            client.create(f"{root}/{name}", b"good", makepath=True)

    def set(self, name: str, data: bytes) -> None:
        self.client.set(f"{self.root}/{name}", data)

    def produce(self, queue: str) -> None:
        self.queues[queue].append(self.client.create(f"{self.root}/{queue}/item-", b"job", sequence=True))

    def run(self, seconds: int) -> None:
        for _ in range(seconds):
            self._seconds += 1
            for number in range(HEARTBEAT_COUNT):
                self.set(f"beats/{number}", b"%d" % self._seconds)
            for queue, items in self.queues.items():
                self.produce(queue)
                if len(items) > self.queue_length:
                    self.client.delete(items.popleft())
            turn, remainder = divmod(self._seconds, SLOW_WRITE_INTERVAL_SECONDS)
            if self.has_slow_writers and not remainder:
                self.set(f"workers/{turn % SLOW_WRITER_COUNT}", b"%d" % turn)
            time.sleep(1)

    def remember(self, name: str) -> None:
        """Note the state that a subtree must have after the restore."""
        path = f"{self.root}/{name}"
        self.expected[path] = read_subtree(self.client, path)


def bad_values_and_deletion(app: Application) -> None:
    app.run(WARM_UP_SECONDS)
    app.remember("config")
    app.set("config/db", b"wrong")
    app.set("config/limits", b"wrong")
    app.run(20)
    app.client.delete(app.root, recursive=True)


def bad_values_and_clean_deletion(app: Application) -> None:
    """Without consumed items, the restore skips the list."""
    app.queues.clear()
    bad_values_and_deletion(app)


def retried_write(app: Application) -> None:
    app.run(WARM_UP_SECONDS)
    app.remember("config")
    for _ in range(12):
        app.set("config/db", b"wrong")
        app.run(1)
    app.set("config/limits", b"wrong")
    app.run(5)
    app.remember("queue")


def deleted_queue(app: Application) -> None:
    app.run(WARM_UP_SECONDS)
    app.remember("queue")
    app.client.delete(f"{app.root}/queue", recursive=True)
    del app.queues["queue"]
    app.run(5)
    app.remember("other")


def creation_during_deletion(app: Application) -> None:
    app.run(WARM_UP_SECONDS)
    app.remember("queue")
    for _ in range(10):
        app.client.delete(app.queues["queue"].pop())
    app.produce("queue")
    app.client.delete(f"{app.root}/queue", recursive=True)


def edit_beside_slow_queue(app: Application) -> None:
    app.queue_length = 65
    app.run(WARM_UP_SECONDS)
    app.set("config/limits", b"better")
    app.run(15)
    app.remember("config")
    app.set("config/db", b"wrong")
    app.run(5)
    app.remember("queue")


def deletion_beside_slow_writers(app: Application) -> None:
    app.has_slow_writers = True
    app.run(WARM_UP_SECONDS)
    app.remember("config")
    app.remember("workers")
    app.client.delete(f"{app.root}/config", recursive=True)
    app.run(15)


# Maps each accident to the row that the user expects at the top of the list, or to "" if there must be no list.
ACCIDENTS: dict[Callable[[Application], None], str] = {
    bad_values_and_deletion: r"\d+ deletions",
    bad_values_and_clean_deletion: "",
    retried_write: "13? overwrites?",  # Retries that straddle two periods of ten minutes are not taken for routine.
    deleted_queue: "21 deletions",
    creation_during_deletion: "2[12] deletions",  # A watch can miss the item that arrived.
    edit_beside_slow_queue: "1 overwrite",
    deletion_beside_slow_writers: "3 deletions",
}


def undo(cli: Client, root: str, row: str) -> None:
    """Act as a user who knows what kind of accident it was, and that nobody should have written config/db."""

    def run(line: str) -> str:
        result = cli.run(line)
        output = (result.stderr + result.stdout).decode()
        print(f"\n$ zooscope {line}\n{output}")
        return output

    command = f"restore {root}"
    if row:
        listing = run(f"{command} --dry-run")
        (command,) = re.findall(rf"(?m)^1\. .*\): {row}(?:, by .*)?\n.*\n.*?zooscope (.*)", listing)
    review = run(f"{command} --dry-run --diff")
    if line := re.search(rf"stay:\n.* writes? to {root}/config/db +(--before \S+)", review):
        command = f"restore {root} {line[1]}"
        review = run(f"{command} --dry-run")
    # The ACLs of the newest items may not have been recorded yet.
    answers = ("--existing overwrite", "--exclude-frequent", "--fallback-acl inherit")
    answers += ("--counters advance", "--clients-stopped")
    result = run(" ".join([command, *(answer for answer in answers if answer in review), "--yes"]))
    assert re.search(r"(?m)^Restored (\d+) of \1 .* ago\.$", result)


@pytest.mark.ensemble
def test_accidents_beside_routine_traffic_are_undone_exactly(tmp_path: Path, learner: str) -> None:
    cli = Client(tmp_path / "home")
    with (
        RunningEnsemble(tmp_path / "ensemble", 3 if learner else 1, syncLimit="60") as ensemble,
        ensemble.client(30) as client,
    ):
        apps = {accident: Application(client, f"/{accident.__name__}") for accident in ACCIDENTS}
        with Zooscope(cli.home, "--zookeeper", ensemble.hosts, "--allow-changes", ZOOSCOPE_LEARNER=learner):
            cli.wait_until_recording()
            with ThreadPoolExecutor(len(apps)) as executor:
                list(executor.map(lambda accident: accident(apps[accident]), apps))
            for accident, app in apps.items():
                undo(cli, app.root, ACCIDENTS[accident])
                assert {path: read_subtree(client, path) for path in app.expected} == app.expected
