"""``zooscope scenario``: run failure scenarios on the running demo or on a temporary lab."""

import asyncio
import contextlib
import itertools
import os
import signal
from collections.abc import Coroutine
from typing import Any, NamedTuple

import click

from dashboard.cli import flags, startup
from dashboard.cli.site import COMMANDS
from dashboard.paths import get_home
from zkbridge.lab import description, download, java, network
from zkbridge.lab.scenario_cli import ScenarioDemo, ScenarioOutcome, run_scenarios
from zkbridge.lab.scenarios.engine import NO_NETWORK_FAULTS, SCENARIOS
from zkbridge.lab.scenarios.script import Scenario
from zkbridge.launcher import run_dir, site
from zkbridge.launcher.ports import NoFreePortError, free_ports
from zkbridge.launcher.terminal import Terminal

NODE_COUNT = 5
SCENARIOS_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}


class ScenarioBatch(NamedTuple):
    """Scenarios that run on the same lab.

    ``demo_socket`` is the path of the running demo's bridge socket. It is empty if a temporary lab must be started.
    """

    server_count: int
    scenarios: list[Scenario]
    demo_socket: str


@flags.command(
    "zooscope scenario --list",
    "zooscope scenario --all",
    name="scenario",
    errors=(java.JavaMissingError, run_dir.HomeDirectoryError, site.StartupError, NoFreePortError),
)
@click.argument("name", type=click.Choice(list(SCENARIOS_BY_NAME)), required=False, metavar="[NAME]")
@click.option("--list", "should_list", is_flag=True, help="List the scenarios.")
@click.option("--all", "run_all", is_flag=True, help="Run all scenarios in sequence.")
@click.option("--new-lab", is_flag=True, help="Start a temporary lab even if a demo is running.")
def run_scenario(name: str | None, should_list: bool, run_all: bool, new_lab: bool) -> int:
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
    terminal = Terminal()
    scenarios = [SCENARIOS_BY_NAME[name]] if name else [*SCENARIOS]
    for scenario in list(filter(_is_unavailable, scenarios)):
        click.echo(f"{scenario.name} is unavailable. {NO_NETWORK_FAULTS}", err=True)
        scenarios.remove(scenario)
    outcomes: list[ScenarioOutcome] = []
    for batch in _plan_batches(scenarios, new_lab):
        names = [scenario.name for scenario in batch.scenarios]
        if batch.demo_socket:
            outcomes += asyncio.run(_cancel_on_signal(run_scenarios(batch.demo_socket, names, terminal)))
        else:
            outcomes += _run_in_temporary_lab(batch.server_count, names, terminal)
        if any(outcome.state == "canceled" for outcome in outcomes):
            break
    if len(scenarios) > 1:
        terminal.print_line()
        for outcome in outcomes:
            terminal.print_line(f"  {outcome.state:<10} {outcome.name}")
    all_passed = len(outcomes) == len(scenarios) and {outcome.state for outcome in outcomes} == {"passed"}
    return 0 if all_passed else 1


def _print_scenarios() -> None:
    for heading, scenarios in itertools.groupby(SCENARIOS, lambda scenario: scenario.heading):
        click.secho(heading, bold=True)
        for scenario in scenarios:
            click.echo(f"  {scenario.name:<16} {scenario.title}. Requires {scenario.requirements}.")
            click.echo(f"{'':19}{scenario.summary}")
            if _is_unavailable(scenario):
                click.echo(f"{'':19}Unavailable. {NO_NETWORK_FAULTS}")


def _plan_batches(scenarios: list[Scenario], new_lab: bool) -> list[ScenarioBatch]:
    """Split the scenarios into batches, one per lab.

    A scenario runs on the demo if one is running with a suitable number of servers. The remaining scenarios are
    grouped by the number of servers that they need.
    """
    batches: list[ScenarioBatch] = []
    on_demo: list[Scenario] = []
    demo = None if new_lab else _find_running_demo()
    if demo is not None:
        server_count, socket = demo
        on_demo = [scenario for scenario in scenarios if not scenario.sizes or server_count in scenario.sizes]
        if on_demo:
            batches.append(ScenarioBatch(server_count, on_demo, socket))
    remaining = [scenario for scenario in scenarios if scenario not in on_demo]
    for size in dict.fromkeys(scenario.default_size for scenario in remaining):
        same_size = [scenario for scenario in remaining if scenario.default_size == size]
        batches.append(ScenarioBatch(size, same_size, demo_socket=""))
    return batches


def _run_in_temporary_lab(servers: int, names: list[str], terminal: Terminal) -> list[ScenarioOutcome]:
    runtime = download.find_or_download()
    run, _ = run_dir.create(get_home(os.environ), "scenario")
    # ScenarioDemo requires an address, although it serves no dashboard.
    address = site.listen("127.0.0.1", free_ports(1)[0], terminal)
    noun = "servers" if servers > 1 else "server"
    terminal.print_line(f"Starting a temporary lab with {servers} {noun} and {NODE_COUNT} nodes.")

    async def main() -> list[ScenarioOutcome]:
        lab = ScenarioDemo(
            run=run,
            commands=COMMANDS,
            address=address,
            java=runtime,
            servers=servers,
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
