"""``zooscope scenario``: run failure scenarios on the running demo or on a temporary lab."""

import asyncio
import contextlib
import signal
from collections.abc import Coroutine
from typing import Any

from django.conf import settings
from django.core.management.base import CommandError, CommandParser

from dashboard.management.base import ZooscopeCommand
from zkbridge.lab import description, java
from zkbridge.lab.scenario_cli import ScenarioDemo, ScenarioOutcome, run_scenarios
from zkbridge.lab.scenarios.engine import SCENARIOS
from zkbridge.lab.scenarios.script import Scenario
from zkbridge.launcher import readiness, run_dir, site
from zkbridge.launcher.terminal import Terminal

Place = tuple[int, list[Scenario], str]
"""How many servers there are, what is to be played there, and the bridge's socket: '' for a lab of its own."""

NODES = 5
KNOWN = {scenario.name: scenario for scenario in SCENARIOS}


class Command(ZooscopeCommand):
    help = (
        "Run a failure scenario: inject faults into a lab, check their effects, and reset the lab. The running demo is "
        "used if it has a suitable number of servers; otherwise a temporary lab is started. Ctrl-C cancels and resets. "
        "The exit status is 0 if all checks pass, and 1 otherwise."
    )
    examples = (
        "zooscope scenario --list",
        "zooscope scenario kill-leader --hold",
        "zooscope scenario --all",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", nargs="?", default="", help="scenario to run; see --list")
        parser.add_argument("--list", action="store_true", dest="listed", help="list the scenarios")
        parser.add_argument("--all", action="store_true", dest="every", help="run all scenarios in sequence")
        parser.add_argument("--own", action="store_true", help="start a temporary lab even if a demo is running")
        parser.add_argument("--hold", action="store_true", help="wait for Enter before resetting the lab")

    def handle(self, *, name: str, listed: bool, every: bool, own: bool, hold: bool, **_: Any) -> None:
        if listed:
            return self._list()
        if bool(name) == every:
            raise CommandError("Specify either a scenario or --all. Use --list to see the scenarios.")
        if name and name not in KNOWN:
            raise CommandError(f"Unknown scenario {name[:60]!r}. Available: {', '.join(KNOWN)}.")
        if every and hold:
            raise CommandError("--hold cannot be used with --all.")
        terminal = Terminal()
        wanted = [KNOWN[name]] if name else [*SCENARIOS]
        scores: list[ScenarioOutcome] = []
        for servers, here, socket in self._places(wanted, own):
            names = [scenario.name for scenario in here]
            if socket:
                scores += asyncio.run(_interrupted(run_scenarios(socket, names, terminal, hold=hold)))
            else:
                scores += self._on_its_own(servers, names, terminal, hold)
            if any(score.state == "cancelled" for score in scores):
                break
        if len(wanted) > 1:
            terminal.print_line()
            for score in scores:
                terminal.print_line(f"  {score.state:<10} {score.name}")
        done = len(scores) == len(wanted) and {score.state for score in scores} == {"passed"}
        raise SystemExit(0 if done else 1)

    def _list(self) -> None:
        for scenario in SCENARIOS:
            self.stdout.write(f"{scenario.name:<14} {scenario.title}. Requires {scenario.requirements}.")
            self.stdout.write(f"               {scenario.summary}")

    def _places(self, wanted: list[Scenario], own: bool) -> list[Place]:
        servers, socket = (0, "") if own else _demo()
        on_demo = [one for one in wanted if socket and (not one.sizes or servers in one.sizes)]
        places: list[Place] = [(servers, on_demo, socket)] if on_demo else []
        rest = [one for one in wanted if one not in on_demo]
        for size in dict.fromkeys(one.default_size for one in rest):
            places.append((size, [one for one in rest if one.default_size == size], ""))
        return places

    def _on_its_own(self, servers: int, names: list[str], terminal: Terminal, hold: bool) -> list[ScenarioOutcome]:
        try:
            runtime = java.find()
            run, _ = run_dir.create(settings.HOME, "scenario")
            # No page is served there; the port only fills the place of one that is.
            address = site.listen("127.0.0.1", readiness.free_ports(1)[0], terminal)
        except (
            java.JavaMissingError,
            run_dir.DataDirectoryError,
            site.StartupError,
            readiness.NoFreePortError,
        ) as error:
            raise CommandError(str(error)) from None
        terminal.print_line(f"Starting a temporary lab with {servers} server{'s' * (servers > 1)} and {NODES} nodes.")

        async def main() -> list[ScenarioOutcome]:
            lab = ScenarioDemo(run, address, runtime, servers, NODES, terminal, names, hold=hold)
            await lab.run()
            return lab.outcomes

        return asyncio.run(main())


def _demo() -> tuple[int, str]:
    """How many servers the latest demo that runs has, and its bridge's socket; (0, '') where none runs."""
    for path in reversed(run_dir.list_running(settings.HOME)):
        with contextlib.suppress(description.NoLabError):
            lab = description.read(path)
            socket = run_dir.get_socket_dir(path) / "bridge.sock"
            if path.name.startswith("demo-") and socket.exists():
                return len(lab.members), str(socket)
    return 0, ""


async def _interrupted(work: Coroutine[Any, Any, list[ScenarioOutcome]]) -> list[ScenarioOutcome]:
    """``work``, cancelled by Ctrl-C and SIGTERM rather than broken off."""
    task = asyncio.ensure_future(work)
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, task.cancel)
    return await task
