"""The rooms of docs/development/architecture.md: imports go down the list, and only marked rooms do I/O."""

from __future__ import annotations

import ast
import functools
import os
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parent.parent

BRIDGE = (
    "zkbridge.bridge",
    "zkbridge.commands",
    "zkbridge.history",
    "zkbridge.monitoring",
    "zkbridge.topics",
    "zkbridge.events",
    "zkbridge.applications",
    "zkbridge.mirror",
    "zkbridge.lab",
    "zkbridge.launcher",
    "zkbridge.tracing",
    "zkbridge.zookeeper",
    "zkbridge.runtime",
    "zkbridge.model",
    "zkbridge.protocol",
)
"""Each room may import those below it."""

WEB = (
    "dashboard.management",
    "dashboard.server",
    "dashboard.web_settings",
    "dashboard.asgi",
    "dashboard.urls",
    "dashboard.core.middleware",
    "dashboard.pages",
    "dashboard.api",
    "dashboard.jobs",
    "dashboard.live",
    "dashboard.accounts",
    "dashboard.decoding",
    "dashboard",
)
"""The same. The last one is what stands beside the rooms: settings, models, errors."""

PAGE = ("app", "lab", "ensemble", "sessions", "tree", "cluster", "class", "znode", "lib", "protocol")
"""The same, of the folders in static/src. The files beside them each begin a page, and nothing imports them."""

PURE = (
    "zkbridge.topics",
    "zkbridge.events",
    "zkbridge.applications",
    "zkbridge.tracing.parser",
    "zkbridge.tracing.client",
    "zkbridge.tracing.verdict",
    "zkbridge.model",
    "zkbridge.protocol",
)
"""Rooms, and modules of a room, that touch no sockets, files, processes, clocks or threads."""

IO_MODULES = frozenset(
    {
        "asyncio",
        "aiohttp",
        "fcntl",
        "http",
        "io",
        "kazoo",
        "multiprocessing",
        "os",
        "pathlib",
        "psutil",
        "queue",
        "select",
        "shutil",
        "signal",
        "socket",
        "ssl",
        "subprocess",
        "tempfile",
        "threading",
        "time",
        "urllib.request",
        "websockets",
    }
)


def within(module: str, room: str) -> bool:
    return module == room or module.startswith(room + ".")


def modules() -> Iterator[tuple[str, Path]]:
    for top in ("zkbridge", "dashboard"):
        for file in sorted((ROOT / top).rglob("*.py")):
            name = ".".join(file.relative_to(ROOT).with_suffix("").parts)
            yield name.removesuffix(".__init__"), file


MODULES = dict(modules())


@functools.cache
def imports_of(file: Path) -> set[str]:
    """Every module that a file names in an import, at any depth of the code."""
    found: set[str] = set()
    for statement in ast.walk(ast.parse(file.read_text())):
        if isinstance(statement, ast.Import):
            found.update(alias.name for alias in statement.names)
        elif isinstance(statement, ast.ImportFrom):
            assert statement.level == 0, f"{file}: relative import"
            module = statement.module or ""
            for alias in statement.names:
                full = f"{module}.{alias.name}"
                found.add(full if full in MODULES else module)
    return found


def place(module: str) -> int:
    """Of its room in the list."""
    rooms = BRIDGE if within(module, "zkbridge") else WEB
    fitting = [number for number, room in enumerate(rooms) if within(module, room)]
    assert fitting, f"{module} is in no room: see docs/development/architecture.md"
    return fitting[0]


@pytest.mark.parametrize("top", ["zkbridge", "dashboard"])
def test_imports_go_down_the_list(top: str) -> None:
    wrong = [
        f"{module} imports {imported}"
        for module, file in MODULES.items()
        if within(module, top) and module != top
        for imported in imports_of(file)
        if within(imported, top) and imported != top and place(imported) < place(module)
    ]
    assert not wrong


def test_imports_of_the_page_go_down_the_list() -> None:
    """Those of types, too: who reads one folder needs to know those below it alone."""
    source = ROOT / "static/src"
    arrows = [
        (file.relative_to(source), Path(os.path.relpath(file.parent / imported, source)))
        for file in sorted(source.rglob("*.ts"))
        for imported in re.findall(r"""(?:\bfrom|\bimport|\bimport\()\s*["'](\.[^"']+)""", file.read_text())
    ]
    assert len(arrows) > 100

    def place(path: Path) -> int:
        folder = path.parts[0]
        return PAGE.index(folder) if folder in PAGE else -1

    wrong = [f"{file} imports {to}" for file, to in arrows if place(to) < place(file)]
    assert not wrong


def test_the_web_process_knows_the_protocol_only() -> None:
    """The commands of manage.py construct what they start."""
    wrong = [
        f"{module} imports {imported}"
        for module, file in MODULES.items()
        if within(module, "dashboard") and not within(module, "dashboard.management")
        for imported in imports_of(file)
        if within(imported, "zkbridge") and not within(imported, "zkbridge.protocol")
    ]
    assert not wrong


def test_the_bridge_knows_nothing_of_django() -> None:
    wrong = [
        f"{module} imports {imported}"
        for module, file in MODULES.items()
        if within(module, "zkbridge")
        for imported in imports_of(file)
        if any(within(imported, other) for other in ("django", "channels", "daphne", "dashboard", "ninja"))
    ]
    assert not wrong


def test_pure_rooms_do_no_io() -> None:
    wrong = [
        f"{module} imports {imported}"
        for module, file in MODULES.items()
        if any(within(module, room) for room in PURE)
        for imported in imports_of(file)
        if any(within(imported, forbidden) for forbidden in IO_MODULES)
    ]
    assert not wrong


def test_imports_are_found_at_any_depth(tmp_path: Path) -> None:
    file = tmp_path / "wrong.py"
    file.write_text("def f():\n    from kazoo.client import KazooClient\n    import dashboard.live.hub\n")
    assert {"kazoo.client", "dashboard.live.hub"} <= imports_of(file)
