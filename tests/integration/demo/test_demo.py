"""`demo` and `serve`, whole."""

from __future__ import annotations

import json
import os
import signal
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.integration.conftest import Factory
from tests.support import latency_targets
from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from zkbridge.launcher.run_dir import read_start_time

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

Run = Callable[..., Command]


@pytest.fixture
def run(tmp_path: Path) -> Iterator[Run]:
    """``run("demo", ZOOSCOPE_SERVERS="1")`` starts a command; all are ended after the test."""
    started: list[Command] = []

    def start(*arguments: str, terminal: bool = False, **environment: str) -> Command:
        command = Command(tmp_path, *arguments, terminal=terminal, **environment)
        started.append(command)
        return command

    yield start
    for command in started:
        command.destroy()


def test_a_demo_shows_each_step_and_survives_the_loss_of_bridge_web_and_relay(run: Run) -> None:
    began = time.monotonic()
    demo = run("demo", "--nodes", "3", "--preview-bytes", "2048")
    demo.wait_until_ready()
    latency_targets.assert_within("`make demo`, until its address is said", time.monotonic() - began, 20)
    steps = ("  servers ", "  quorum ", "  nodes ", "  bridge ", "  web ")
    assert all(step in demo.output for step in steps), demo.output
    assert "/login/link/" in demo.link("Operator") and "/invite/" in demo.link("Viewers")
    assert not any("/login/link/" in log.read_text() for log in (demo.path / "logs").iterdir()), "links are secrets"
    assert 0 < demo.http_status() < 500

    before = demo.running()
    lab = {"server-1", "server-2", "server-3", "node-1", "node-2", "node-3", "relay", "storage", "phones"}
    assert set(before) == lab | {"bridge", "web", "trace"}
    (watched,) = json.loads((demo.path / "web/clusters.json").read_text())["clusters"].values()
    assert watched["preview_bytes"] == 2048 and watched["allow_changes"] is True
    for name in ("bridge", "web", "relay", "trace"):
        os.kill(before[name], signal.SIGKILL)
    wait_for("all run again", lambda: demo.running().keys() == before.keys(), 15)
    wait_for("the page is served again", lambda: 0 < demo.http_status() < 500, 20)
    after = demo.running()
    assert {name for name in before if before[name] != after[name]} == {"bridge", "web", "relay", "trace"}

    assert demo.finish(signal.SIGINT) == 0
    assert not any(read_start_time(pid) for pid in after.values())
    assert [path.name for path in demo.home.iterdir()] == [".lock"]


@pytest.mark.thorough
def test_two_demos_side_by_side_what_kill_9_leaves_and_a_terminal_that_is_closed(run: Run) -> None:
    one = run("demo", ZOOSCOPE_SERVERS="1", ZOOSCOPE_NODES="1")
    one.wait_until_ready()
    first, path, address = one.running(), one.path, origin(one)
    two = run("demo", ZOOSCOPE_SERVERS="1", ZOOSCOPE_NODES="1")
    two.wait_until_ready()
    assert "is in use; using" in two.output and origin(two) != address
    assert one.running() == first, "the second does not touch the first"
    second = two.running()
    one.kill()
    assert all(read_start_time(pid) for pid in first.values())
    three = run("demo", terminal=True, ZOOSCOPE_SERVERS="1", ZOOSCOPE_NODES="1")
    three.wait_until_ready()
    assert f"Stopped {len(first)} processes" in three.output
    assert not path.exists() and not any(read_start_time(pid) for pid in first.values())
    assert origin(three) == address and 0 < three.http_status() < 500, "the port is free again"
    assert two.running() == second, "a living demo is not touched"
    assert two.finish(signal.SIGTERM) == 0
    third = three.running()
    assert third.keys() == {"server-1", "node-1", "relay", "storage", "phones", "trace", "bridge", "web"}
    three.hang_up()
    three.process.wait(5 * TIMEOUT_SCALE)
    assert not any(read_start_time(pid) for pid in third.values())
    assert [left.name for left in three.home.iterdir()] == [".lock"]


@pytest.mark.thorough
def test_a_demo_can_be_ended_while_it_starts(run: Run) -> None:
    demo = run("demo", ZOOSCOPE_NODES="2")
    demo.wait_for_output("  servers ")
    pids = demo.running().values()
    assert demo.finish(signal.SIGTERM) == 0
    assert not any(read_start_time(pid) for pid in pids)
    assert [path.name for path in demo.home.iterdir()] == [".lock"]


@pytest.mark.thorough
def test_a_bad_value_is_one_clear_line(run: Run) -> None:
    bad = [
        ({"ZOOSCOPE_SERVERS": "2"}, "ZOOSCOPE_SERVERS must be one of 1, 3, 5, 7, not '2'."),
        ({"ZOOSCOPE_HOST": "192.0.2.1"}, "Cannot listen on '192.0.2.1'"),
        ({"ZOOKEEPER_HOME": "/nowhere"}, "ZOOKEEPER_HOME is '/nowhere'"),
        ({"ZOOSCOPE_HOME": "/proc/nowhere"}, "Cannot use the data directory /proc/nowhere"),
    ]
    for demo, words in [(run("demo", **environment), words) for environment, words in bad]:
        assert demo.process.wait(30 * TIMEOUT_SCALE) == 2, words
        wait_for(f"it says {words!r}", lambda demo=demo, words=words: words in demo.output, 5)  # type: ignore[misc]
        assert len([line for line in demo.output.splitlines() if "is in use; using" not in line]) == 1, demo.output
        assert not any(demo.home.glob("demo-*"))


@pytest.mark.thorough
def test_serve_says_what_is_wrong_and_recovers_by_itself(run: Run, make_ensemble: Factory) -> None:
    ensemble = make_ensemble(1)
    ensemble.kill("1")
    serve = run("serve", "--zookeeper", ensemble.hosts)
    serve.wait_until_ready()
    serve.wait_for_output(ensemble.hosts, 20)
    assert "connecting" in serve.output and "bridge   live" not in serve.output
    ensemble.launch("1")
    serve.wait_for_output("bridge   live", 30)
    pid = serve.running()["web"]
    told = len(serve.output)
    ensemble.kill("1")
    # Whichever is noticed first: the connection that broke, or that the only server does not answer.
    words = ("connection lost", "The only server does not serve")
    wait_for("it says so", lambda: any(one in serve.output[told:] for one in words), 20)
    ensemble.launch("1")
    wait_for("it is live again", lambda: serve.output.count("bridge   live") == 2, 30)
    assert serve.running()["web"] == pid
    assert serve.finish(signal.SIGINT) == 0


@pytest.mark.thorough
def test_serve_refuses_what_it_cannot_use(run: Run) -> None:
    bad = [
        (["--zookeeper", "zoo:port"], "'port' in 'zoo:port' is not a valid port"),
        ([], "No cluster specified"),
        (["--config", "/nowhere.toml"], "/nowhere.toml cannot be read: No such file or directory."),
        (["--config", "/nowhere.toml", "--zookeeper", "zoo"], "--zookeeper cannot be used with --config"),
    ]
    for serve, words in [(run("serve", *arguments), words) for arguments, words in bad]:
        assert serve.process.wait(30 * TIMEOUT_SCALE) == 2, words
        wait_for(f"it says {words!r}", lambda serve=serve, words=words: words in serve.output, 5)  # type: ignore[misc]
        assert not any(serve.home.glob("serve-*"))


def origin(command: Command) -> str:
    return command.link("Viewers").partition("/invite/")[0]
