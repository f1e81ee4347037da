"""``zooscope scenario``: run failure scenarios on the running demo or on a temporary lab."""

import asyncio
import contextlib
import itertools
import os
import signal
import tempfile
from collections.abc import Coroutine
from pathlib import Path
from typing import Any

import click

from dashboard import recording_file
from dashboard.cli import flags, startup
from dashboard.cli.site import COMMANDS, require_front_end
from dashboard.paths import STATIC_DIR, get_home
from zkbridge import files
from zkbridge.lab import description, download, java, network
from zkbridge.lab.scenario_cli import ScenarioDemo, ScenarioOutcome, run_scenarios
from zkbridge.lab.scenarios.engine import NO_NETWORK_FAULTS, SCENARIOS
from zkbridge.lab.scenarios.script import STANDARD_SERVERS, Scenario
from zkbridge.launcher import run_dir, site
from zkbridge.launcher.ports import NoFreePortError, free_ports
from zkbridge.launcher.terminal import Terminal
from zkbridge.protocol.scenarios import Scenario as CatalogEntry

NODE_COUNT = 5
SCENARIOS_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}


@flags.command(
    "zooscope scenario --list",
    "zooscope scenario --all",
    "zooscope scenario --all --save course.html",
    name="scenario",
    errors=(java.JavaMissingError, run_dir.HomeDirectoryError, site.StartupError, NoFreePortError),
)
@click.argument("name", type=click.Choice(list(SCENARIOS_BY_NAME)), required=False, metavar="[NAME]")
@click.option("--list", "should_list", is_flag=True, help="List the scenarios.")
@click.option("--all", "run_all", is_flag=True, help="Run all scenarios in sequence.")
@click.option("--new-lab", is_flag=True, help="Start a temporary lab even if a demo is running.")
@click.option(
    "--save",
    "course_path",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Record the steps in a temporary lab, as an HTML file that works offline. If a scenario fails, no file is "
    "written.",
)
def run_scenario(name: str | None, should_list: bool, run_all: bool, new_lab: bool, course_path: Path | None) -> int:
    """Run a failure scenario: inject faults into a lab, check their effects, and reset the lab.

    The running demo is used if it has a suitable number of servers; otherwise a temporary lab is started. Ctrl-C
    cancels and resets. The exit status is 0 if all checks pass, and 1 otherwise.
    """
    if should_list:
        _print_scenarios()
        return 0
    if bool(name) == run_all:
        raise click.UsageError("Specify either a scenario or --all. Use --list to see the scenarios.")
    startup.load_configuration(os.environ)
    if course_path is not None:
        require_front_end()
        _check_writable(course_path)
    terminal = Terminal()
    requested = [SCENARIOS_BY_NAME[name]] if name else [*SCENARIOS]
    for scenario in filter(_is_unavailable, requested):
        click.echo(f"{scenario.name} is unavailable. {NO_NETWORK_FAULTS}", err=True)
    scenarios = [scenario for scenario in requested if not _is_unavailable(scenario)]
    outcomes = _run_scenarios(scenarios, terminal, may_use_demo=not new_lab and course_path is None)
    if len(scenarios) > 1:
        terminal.print_line()
        for outcome in outcomes:
            terminal.print_line(f"  {outcome.state:<10} {outcome.name}")
    all_passed = len(outcomes) == len(scenarios) and {outcome.state for outcome in outcomes} == {"passed"}
    if course_path is not None:
        if not all_passed:
            click.echo(f"{course_path} was not written, because not every scenario passed.", err=True)
            return 1
        _save_course(course_path, requested, outcomes)
        terminal.print_line(f"\nSaved {course_path}. Open it in a browser.")
    return 0 if all_passed else 1


def _check_writable(path: Path) -> None:
    """Fail now, and not after the scenarios have run for several minutes."""
    try:
        tempfile.TemporaryFile(dir=path.parent).close()
    except OSError as error:
        raise _describe_write_error(path, error) from None


def _save_course(path: Path, scenarios: list[Scenario], outcomes: list[ScenarioOutcome]) -> None:
    steps = {outcome.name: list(outcome.steps) for outcome in outcomes}
    catalog = [
        CatalogEntry(
            name=scenario.name,
            title=scenario.title,
            description=scenario.summary,
            blocked_reason="" if scenario.name in steps else f"Skipped in this recording. {NO_NETWORK_FAULTS}",
            heading=scenario.heading,
        )
        for scenario in scenarios
    ]
    content = recording_file.build_course_file(STATIC_DIR, recording_file.Course(catalog, steps))
    try:
        files.write_file(path, content, mode=0o644)
    except OSError as error:
        raise _describe_write_error(path, error) from None


def _describe_write_error(path: Path, error: OSError) -> click.ClickException:
    return click.ClickException(f"Cannot write {path}: {error.strerror}. Choose another path for --save.")


def _print_scenarios() -> None:
    for heading, scenarios in itertools.groupby(SCENARIOS, lambda scenario: scenario.heading):
        click.secho(heading, bold=True)
        for scenario in scenarios:
            click.echo(f"  {scenario.name:<16} {scenario.title}. Requires {scenario.requirements}.")
            click.echo(f"{'':19}{scenario.summary}")
            if _is_unavailable(scenario):
                click.echo(f"{'':19}Unavailable. {NO_NETWORK_FAULTS}")


def _run_scenarios(scenarios: list[Scenario], terminal: Terminal, *, may_use_demo: bool) -> list[ScenarioOutcome]:
    """Run the scenarios that suit the running demo's number of servers there, and the others in a temporary lab."""
    outcomes: list[ScenarioOutcome] = []
    on_demo: list[str] = []
    if may_use_demo and (demo := _find_running_demo()):
        server_count, socket = demo
        on_demo = [scenario.name for scenario in scenarios if scenario.supports_size(server_count)]
        outcomes += asyncio.run(_cancel_on_signal(run_scenarios(socket, on_demo, terminal)))
    remaining = [scenario.name for scenario in scenarios if scenario.name not in on_demo]
    if remaining and not any(outcome.state == "canceled" for outcome in outcomes):
        outcomes += _run_in_temporary_lab(remaining, terminal)
    return outcomes


def _run_in_temporary_lab(names: list[str], terminal: Terminal) -> list[ScenarioOutcome]:
    runtime = download.find_or_download()
    run, _ = run_dir.create(get_home(os.environ), "scenario")
    # ScenarioDemo requires an address, although it serves no dashboard.
    address = site.listen("127.0.0.1", free_ports(1)[0], terminal)
    terminal.print_line(f"Starting a temporary lab with {STANDARD_SERVERS} servers and {NODE_COUNT} nodes.")

    async def main() -> list[ScenarioOutcome]:
        lab = ScenarioDemo(
            run=run,
            commands=COMMANDS,
            address=address,
            java=runtime,
            servers=STANDARD_SERVERS,
            nodes=NODE_COUNT,
            terminal=terminal,
            names=names,
        )
        await lab.run()
        return lab.outcomes

    return asyncio.run(main())


def _is_unavailable(scenario: Scenario) -> bool:
    return scenario.needs_network_faults and not network.is_supported()


def _find_running_demo() -> tuple[int, str] | None:
    """Return the server count and bridge socket of the newest running demo, or None."""
    for path in reversed(run_dir.list_running(get_home(os.environ))):
        with contextlib.suppress(description.NoLabError):
            lab = description.read(path)
            socket = run_dir.get_socket_dir(path) / "bridge.sock"
            if path.name.startswith("demo-") and socket.exists():
                return len(lab.members), str(socket)
    return None


async def _cancel_on_signal(work: Coroutine[Any, Any, list[ScenarioOutcome]]) -> list[ScenarioOutcome]:
    """Await ``work``, and cancel it on SIGINT or SIGTERM so that it can clean up."""
    task = asyncio.ensure_future(work)
    loop = asyncio.get_running_loop()
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(signal_number, task.cancel)
    return await task
