"""Enforce the import rules described in docs/development/architecture.md."""

import ast
import functools
import graphlib
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

import pytest

from tests import ROOT

# Each list starts with the highest layer. A module may import from its own layer and from those below it.
BRIDGE_LAYERS = (
    "zkbridge.lab",
    "zkbridge.upgrades.home",
    "zkbridge.launcher",
    "zkbridge.datadir.offline",
    "zkbridge.datadir",
    "zkbridge.doctor",
    "zkbridge.bridge",
    "zkbridge.recognizers",
    "zkbridge.features.overview",
    "zkbridge.features.history",
    "zkbridge.features.notifications",
    "zkbridge.features.health",
    "zkbridge.features.sessions",
    "zkbridge.features.tracing",
    "zkbridge.features.ensemble",
    "zkbridge.features.znodes",
    "zkbridge.features.events",
    "zkbridge.features.applications",
    "zkbridge.features",
    "zkbridge.upgrades.web_5",
    "zkbridge.upgrades.directories",
    "zkbridge.storage",
    "zkbridge.upgrades",
    "zkbridge.runtime",
    "zkbridge.mirror",
    "zkbridge.zookeeper",
    "zkbridge.model",
    "zkbridge.common",
    "zkbridge.protocol",
    "zkbridge.ipc",
    "zkbridge.sockets",
    "zkbridge.files",
    "zkbridge.trust_adapter",
    "zkbridge.trust",
)

# The last layer holds the remaining modules, such as the settings.
WEB_LAYERS = (
    "dashboard.__main__",
    "dashboard.cli",
    "dashboard.management",
    "dashboard.server",
    "dashboard.web_settings",
    "dashboard.asgi",
    "dashboard.urls",
    "dashboard.middleware",
    "dashboard.pages",
    "dashboard.api",
    *(f"dashboard.jobs.{name}" for name in ("operations", "transfers", "sources", "formats", "plans", "running")),
    "dashboard.jobs",
    "dashboard.live",
    "dashboard.accounts",
    "dashboard.audit",
    "dashboard.decoding",
    "dashboard",
)

# Packages and modules that use no sockets, files, processes, clocks or threads.
IO_FREE = (
    "zkbridge.model",
    "zkbridge.common",
    "zkbridge.protocol",
    "zkbridge.features.applications",
    "zkbridge.lab.narrative",
    "zkbridge.features.events",
    "zkbridge.features.overview",
    "zkbridge.runtime.context",
    "zkbridge.runtime.signals",
    "zkbridge.runtime.subscriptions",
    "zkbridge.runtime.topics",
    "zkbridge.features.ensemble.load",
    "zkbridge.features.ensemble.rolling_restart",
    "zkbridge.features.ensemble.servers_topic",
    "zkbridge.features.ensemble.state",
    "zkbridge.features.ensemble.status_topic",
    "zkbridge.features.ensemble.time_series",
    "zkbridge.features.health.acls",
    "zkbridge.doctor.report",
    "zkbridge.features.health.growth",
    "zkbridge.features.health.load_source",
    "zkbridge.features.health.quorum",
    "zkbridge.features.health.quotas",
    "zkbridge.features.health.releases",
    "zkbridge.features.health.replicas",
    "zkbridge.features.health.scans",
    "zkbridge.features.health.server_configuration",
    "zkbridge.features.health.server_faults",
    "zkbridge.features.health.server_reports",
    "zkbridge.features.health.server_resources",
    "zkbridge.features.health.session_churn",
    "zkbridge.features.health.thresholds",
    "zkbridge.features.health.tree_index",
    "zkbridge.features.health.tree_monitor",
    "zkbridge.features.health.trend",
    "zkbridge.features.history.markers",
    "zkbridge.lab.faults_topic",
    "zkbridge.lab.workload.invariant",
    "zkbridge.lab.workload.topic",
    "zkbridge.features.sessions.churn",
    "zkbridge.features.sessions.ended",
    "zkbridge.features.sessions.expiry_impact",
    "zkbridge.features.sessions.registry",
    "zkbridge.features.sessions.topics",
    "zkbridge.features.tracing.client",
    "zkbridge.features.tracing.parser",
    "zkbridge.features.tracing.topic",
    "zkbridge.features.tracing.verdict",
    "zkbridge.features.znodes.acl_recheck",
    "zkbridge.features.znodes.changes_topic",
    "zkbridge.features.znodes.children_topic",
    "zkbridge.features.znodes.search",
    "zkbridge.features.znodes.stat_descriptions",
    "zkbridge.features.znodes.znode_topic",
)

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

MODULES = {
    ".".join(file.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__"): file
    for package in ("zkbridge", "dashboard")
    for file in sorted((ROOT / package).rglob("*.py"))
}


def is_within(module: str, packages: Iterable[str]) -> bool:
    return any(module == package or module.startswith(f"{package}.") for package in packages)


@functools.cache
def read_imports(file: Path) -> set[str]:
    """Return the modules that a file imports, including inside functions."""
    imports: set[str] = set()
    for statement in ast.walk(ast.parse(file.read_text())):
        if isinstance(statement, ast.Import):
            imports.update(alias.name for alias in statement.names)
        elif isinstance(statement, ast.ImportFrom):
            assert statement.level == 0, f"{file} must not use relative imports"
            module = statement.module or ""
            for alias in statement.names:
                submodule = f"{module}.{alias.name}"
                imports.add(submodule if submodule in MODULES else module)
    return imports


def find_imports(importers: Iterable[str], targets: Iterable[str]) -> list[tuple[str, str]]:
    """Return each (module, imported module) pair in which a module in ``importers`` imports one in ``targets``."""
    return [
        (module, imported)
        for module, file in MODULES.items()
        if is_within(module, importers)
        for imported in sorted(read_imports(file))
        if is_within(imported, targets)
    ]


def get_depth(module: str, layers: tuple[str, ...]) -> int:
    for depth, layer in enumerate(layers):
        if is_within(module, [layer]):
            return depth
    pytest.fail(f"{module} belongs to no layer. See docs/development/architecture.md.")


@pytest.mark.parametrize(
    ("package", "layers"), [("zkbridge", BRIDGE_LAYERS), ("dashboard", WEB_LAYERS)], ids=["bridge", "web"]
)
def test_modules_import_only_from_their_own_or_lower_layers(package: str, layers: tuple[str, ...]) -> None:
    violations = [
        (module, imported)
        for module, imported in find_imports([package], [package])
        if package not in (module, imported) and get_depth(imported, layers) < get_depth(module, layers)
    ]
    assert not violations


def test_modules_have_no_import_cycles() -> None:
    """Lazy imports and those inside functions count too."""
    graphlib.TopologicalSorter({module: read_imports(file) - {module} for module, file in MODULES.items()}).prepare()


def test_web_process_imports_only_the_shared_packages() -> None:
    """The commands are exempt, because they start or find the bridge and the lab."""
    assert not [
        (module, imported)
        for module, imported in find_imports(["dashboard"], ["zkbridge"])
        if not is_within(module, ["dashboard.management", "dashboard.cli"])
        and not is_within(imported, ["zkbridge.upgrades"])
        and not is_within(
            imported,
            [
                f"zkbridge.{name}"
                for name in ("protocol", "common", "ipc", "sockets", "files", "trust", "trust_adapter")
            ],
        )
    ]


def test_only_the_code_that_opens_a_store_knows_earlier_formats() -> None:
    importers = {module for module, _ in find_imports(MODULES, ["zkbridge.upgrades"]) if ".migrations." not in module}
    assert {module for module in importers if not is_within(module, ["zkbridge.upgrades"])} == {
        *(f"dashboard.cli.{name}" for name in ("bridge", "migrate", "serve", "startup", "state")),
        *(f"zkbridge.features.history.{name}" for name in ("change_tables", "values")),
        "dashboard.core.database",
        "dashboard.jobs.formats.export_file",
        "zkbridge.storage.database",
    }


def test_lab_is_imported_only_by_the_commands_that_run_it() -> None:
    importers = {module for module, _ in find_imports(["dashboard"], ["zkbridge.lab"])}
    assert importers == {f"dashboard.cli.{name}" for name in ("bridge", "demo", "scenario")}


def test_production_does_not_load_the_lab() -> None:
    """The ``bridge`` command also runs the lab's bridge, so it must import the lab only on demand."""
    code = """
import importlib, sys
for name in ("serve", "bridge", "doctor"):
    importlib.import_module(f"dashboard.cli.{name}")
assert "zkbridge.bridge" in sys.modules
print([name for name in sys.modules if name.startswith("zkbridge.lab")])
"""
    assert subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True).strip() == "[]"


def test_only_the_history_process_loads_duckdb() -> None:
    """DuckDB kills its process on a processor without AVX2. ``migrate`` checks for that before it imports DuckDB."""
    loaders = {"duckdb"}
    while found := {module for module, _ in find_imports(MODULES, loaders)} - loaders - {"dashboard.cli.migrate"}:
        loaders |= found
    assert "zkbridge.features.history.process" in loaders
    assert [module for module in loaders if not module.startswith("zkbridge.features.history.")] == ["duckdb"]


def test_shared_test_helpers_import_no_other_test_package() -> None:
    assert not [
        (file.name, imported)
        for file in sorted((ROOT / "tests/support").rglob("*.py"))
        for imported in sorted(read_imports(file))
        if imported.startswith("tests.") and not is_within(imported, ["tests.support"])
    ]


def test_bridge_does_not_import_django() -> None:
    assert not find_imports(["zkbridge"], ["django", "channels", "daphne", "dashboard"])


def test_io_free_modules_do_not_import_io_libraries() -> None:
    assert not find_imports(IO_FREE, IO_MODULES)


def find_bulk_reads(source: str) -> list[int]:
    """Return the lines that build a MultiRead, or that build requests with replies of any size in a loop."""

    def find_calls(node: ast.AST, *names: str) -> set[int]:
        calls = (call for call in ast.walk(node) if isinstance(call, ast.Call))
        return {call.lineno for call in calls if ast.unparse(call.func).rpartition(".")[2] in names}

    tree = ast.parse(source)
    lines = find_calls(tree, "MultiRead")
    for node in ast.walk(tree):
        if isinstance(node, ast.For | ast.While | ast.ListComp | ast.DictComp | ast.GeneratorExp):
            lines |= find_calls(node, "GetDataRequest", "GetChildrenRequest", "GetAclRequest")
    return sorted(lines)


def test_one_module_sizes_every_bulk_read() -> None:
    """A read that sizes itself can exhaust a server's heap. The lab reads only its own small znodes."""
    assert find_bulk_reads("MultiRead(paths)\nGetDataRequest(a)\n[GetAclRequest(a) for a in paths]") == [1, 3]
    senders = {module for module, _ in find_imports(["zkbridge", "dashboard"], ["zkbridge.zookeeper.requests"])}
    found = {module for module in senders if find_bulk_reads(MODULES[module].read_text())}
    assert {module for module in found if not is_within(module, ["zkbridge.lab"])} == {
        "zkbridge.zookeeper.bulk_read",
        "zkbridge.zookeeper.multi_read",  # It only splits requests further.
        "zkbridge.zookeeper.session",  # It only asks whether the server supports the request.
    }


def find_assigned_functions(source: str) -> list[int]:
    """Return the lines that declare a public function attribute, or assign a function to another object."""
    nodes = list(ast.walk(ast.parse(source)))
    functions = {
        node.name
        for node in nodes
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and not node.decorator_list
    }
    lines = []
    for node in nodes:
        match node:
            case ast.AnnAssign(target=ast.Attribute(attr=name), annotation=annotation):
                if not name.startswith("_") and ast.unparse(annotation).startswith("Callable"):
                    lines.append(node.lineno)
            case ast.Assign(targets=[ast.Attribute(value=owner)], value=value) if ast.unparse(owner) != "self":
                if isinstance(value, ast.Lambda) or ast.unparse(value).removeprefix("self.") in functions:
                    lines.append(node.lineno)
    return sorted(lines)


def test_functions_are_not_assigned_to_other_objects() -> None:
    """Such an assignment is a dependency that no import shows. Pass the function as an argument, or use a signal."""
    assert find_assigned_functions("self.check: Callable | None = None\nsession.check = lambda: True") == [1, 2]
    found = {module for module, file in MODULES.items() if find_assigned_functions(file.read_text())}
    # This module assigns only to an object of the ssl library. So does the Apprise worker, with setattr.
    assert found == {"zkbridge.runtime.server"}


def test_listed_modules_exist() -> None:
    assert {*BRIDGE_LAYERS, *WEB_LAYERS, *IO_FREE} <= MODULES.keys()


def test_imports_inside_functions_are_found(tmp_path: Path) -> None:
    file = tmp_path / "example.py"
    file.write_text("def f():\n    from kazoo.client import KazooClient\n    import dashboard.live.hub\n")
    assert {"kazoo.client", "dashboard.live.hub"} <= read_imports(file)
