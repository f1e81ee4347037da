"""The programs in docs/teaching/lesson.md: starter code connects, solutions pass, and each mistake is reported."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any

import pytest

from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.stack import ROOT
from tests.support.tracing import TracingApi, run_tracing
from zkbridge.lab.java import find

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough, pytest.mark.timeout(120 * TIMEOUT_SCALE)]

PAGE = (ROOT / "docs/teaching/lesson.md").read_text()
LEADER, SOLUTION, LOCK, REGISTRY = re.findall(r"^```python\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
JAVA_LEADER, JAVA_SOLUTION = re.findall(r"^```java\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
MISTAKES = re.findall(r"^\| `(.+?)` \| `(.+?)` \| (.+?) \|", PAGE, re.MULTILINE)
"""What is right, what is wrong in its place, and what Zooscope says then."""

needs_javac = pytest.mark.skipif(
    shutil.which("javac") is None, reason="there is no Java compiler; .ci/need javac installs it"
)


def with_look(look: str) -> str:
    """The starting point in Python with another function `check`."""
    before, _, after = LEADER.partition("def check():")
    return f"{before}{look}\n\n{after[after.index('while True:') :]}"


def with_java_look(look: str) -> str:
    return JAVA_LEADER[: JAVA_LEADER.index("    /** Called after")] + look + "}\n"


Start = Callable[..., subprocess.Popen[str]]


@pytest.fixture(scope="module")
def lens(shared_ensemble: RunningEnsemble, tmp_path_factory: pytest.TempPathFactory) -> Iterator[TracingApi]:
    with run_tracing(tmp_path_factory.mktemp("lens"), shared_ensemble.hosts) as lens:
        yield lens


@pytest.fixture
def start(lens: TracingApi, tmp_path: Path) -> Iterator[Start]:
    """``start(program, path)`` runs a program as the page says."""
    started: list[subprocess.Popen[str]] = []

    def start(program: str, path: str, output: IO[str] | int = subprocess.PIPE) -> subprocess.Popen[str]:
        folder = tmp_path / str(len(started))
        folder.mkdir()
        if "public class" in program:
            java, options = find(), ["-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-XX:TieredStopAtLevel=1"]
            file, command = folder / "Leader.java", [java.java, *options, "-cp", java.classpath]
        else:
            file, command = folder / "leader.py", [sys.executable]
        file.write_text(program)
        environment = os.environ | {"PYTHONUNBUFFERED": "1"}
        one = subprocess.Popen([*command, str(file), lens.address, path], stdout=output, text=True, env=environment)
        started.append(one)
        return one

    yield start
    for one in started:
        one.kill()
        one.communicate()


def says(one: subprocess.Popen[str], expected: str) -> None:
    """The next lines that a program prints."""
    assert one.stdout is not None
    printed = "".join(one.stdout.readline() for _ in range(expected.count(r"\n")))
    assert re.fullmatch(expected, printed), printed


def line(lens: TracingApi, path: str) -> list[dict[str, Any]]:
    """What Zooscope says of the clients that take part in this election now."""
    return [one for one in lens.fetch()["clients"] if one.get("group") == path and not one.get("ended")]


@pytest.mark.parametrize(
    ("point", "solution"),
    [
        pytest.param(LEADER, with_look(SOLUTION), id="python"),
        pytest.param(JAVA_LEADER, with_java_look(JAVA_SOLUTION), id="java", marks=needs_javac),
    ],
)
def test_a_starting_point_connects_and_its_solution_is_right(
    lens: TracingApi, ensemble: RunningEnsemble, start: Start, point: str, solution: str
) -> None:
    assert point.count("\n") < 40
    begun, first = start(point, "/election-begun"), start(with_look(SOLUTION), "/election")
    says(first, r"Connected\nc_0000000000 leads\n")
    second = start(solution, "/election")
    wait_for("both are right", lambda: [one["verdict"] for one in line(lens, "/election")] == ["right"] * 2)
    with ensemble.client() as client:
        client.delete("/election/c_0000000000")
    says(second, r"Connected\nc_0000000001 leads\n")
    says(begun, r"Connected\n")
    assert not line(lens, "/election-begun")


def test_each_mistake_is_told(lens: TracingApi, start: Start) -> None:
    assert len(MISTAKES) == 3
    path, right = "/election-wrong", with_look(SOLUTION)
    for number in (1, 2):
        start(right, path)
        wait_for("it has joined", lambda number=number: len(line(lens, path)) == number)
    for correct, wrong, _ in MISTAKES:
        assert correct in right
        start(right.replace(correct, wrong), path)

    def told() -> bool:
        said = [one["message"] for one in line(lens, path) if one["verdict"] == "wrong"]
        return all(any(words in one for one in said) for _, _, words in MISTAKES)

    wait_for("each mistake is told", told)


def test_one_at_a_time_has_the_lock(start: Start, tmp_path: Path) -> None:
    with (tmp_path / "said").open("a+") as said:
        both = [start(with_look(LOCK), "/lock-ann", said) for _ in range(2)]
        assert [one.wait(30 * TIMEOUT_SCALE) for one in both] == [0, 0]
        said.seek(0)
        turns = said.read().replace("Connected\n", "")
    assert re.fullmatch(r"(?:(c_\d+) has the lock\n\1 releases it\n){2}", turns), turns


def test_the_registry_tells_who_is_there(start: Start) -> None:
    first = start(with_look(REGISTRY), "/services-ann")
    start(with_look(REGISTRY), "/services-ann")
    assert first.stdout is not None
    assert any(entries.count("s_") == 2 for entries in first.stdout)
