"""What all commands have in common: help, completion, usage errors and lazy loading."""

import os
import subprocess
import sys
from collections.abc import Iterator
from importlib.metadata import version
from pathlib import Path

import click
import pytest
from click.shell_completion import ShellComplete

from dashboard.cli.main import run, zooscope
from tests import ROOT
from tests.support.cli import invoke
from tests.unit.dashboard.cli.test_documented_commands import find_error, list_commands


def walk(group: click.Group, *path: str) -> Iterator[tuple[str, click.Command]]:
    for name in group.commands:
        command = group.get_command(click.Context(group), name)
        yield " ".join([*path, name]), command
        if isinstance(command, click.Group):
            yield from walk(command, *path, name)


COMMANDS = dict(walk(zooscope))


def complete(line: str) -> set[str]:
    *arguments, incomplete = line.split(" ")
    items = ShellComplete(zooscope, {}, "zooscope", "").get_completions(arguments, incomplete)
    return {item.value if item.type == "plain" else item.type for item in items}


@pytest.mark.parametrize("name", COMMANDS)
def test_command_has_help_examples_and_completion(name: str) -> None:
    arguments = name.split()
    help_text = invoke("help", *arguments).stdout
    assert help_text == invoke(*arguments, "-h").stdout
    assert help_text.startswith(f"Usage: zooscope {name} ")
    examples = list(list_commands(f"```{help_text.split('Examples:')[1]}```"))
    assert examples
    assert not any(find_error(*example) for example in examples)
    assert run(zooscope, [*arguments, "--nope"]) == 2

    options = [option for option in COMMANDS[name].params if isinstance(option, click.Option) and not option.hidden]
    flags = {flag for option in options for flag in option.opts if flag.startswith("--")}
    assert arguments[-1] in complete(name)
    assert flags <= complete(f"{name} --")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("help users de", "deactivate"),
        ("serve --learner t", "tls"),
        ("serve --config ", "file"),
        ("scenario kill-l", "kill-leader"),
        ("docs clu", "clusters"),
    ],
)
def test_values_are_completed(line: str, expected: str) -> None:
    assert expected in complete(line)


@pytest.mark.parametrize(
    ("line", "suggestion"),
    [("stauts", "status"), ("help stauts", "status"), ("users lsit", "list"), ("serve --zookeper a", "--zookeeper")],
)
def test_typo_is_a_usage_error_with_a_suggestion(line: str, suggestion: str) -> None:
    with pytest.raises(click.UsageError) as caught:
        invoke(*line.split())
    assert suggestion in caught.value.possibilities
    assert run(zooscope, line.split()) == 2


def test_version_is_that_of_the_package() -> None:
    assert invoke("--version").stdout == f"{version('zooscope')}\n"


def test_help_and_validation_come_before_django(tmp_path: Path) -> None:
    code = """
import sys
from dashboard.cli.main import run, zooscope
assert [run(zooscope, arguments) for arguments in (["--help"], [], ["stauts"])] == [0, 2, 2]
assert not {"asyncio", "urllib3"} & sys.modules.keys()
assert not any(run(zooscope, ["help", name]) for name in zooscope.commands)
for line in ("serve --zookeeper a", "bridge --zookeeper a", "demo", "web", "migrate", "links", "users list"):
    assert run(zooscope, line.split()) == 2
assert "django" not in sys.modules
"""
    environment = os.environ | {"ZOOSCOPE_URL": "?", "ZOOSCOPE_STATE_DIR": "/nowhere", "ZOOSCOPE_HOME": str(tmp_path)}
    result = subprocess.run([sys.executable, "-c", code], cwd=ROOT, env=environment, capture_output=True, text=True)
    assert (result.returncode, result.stderr.count("Error: ZOOSCOPE_URL")) == (0, 7), result.stderr
