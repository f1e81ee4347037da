"""Enforce the import rules of the front end, which docs/development/front-end.md describes."""

import graphlib
import os
import re
from pathlib import Path
from typing import NamedTuple

import pytest

from tests import ROOT

SOURCE_DIR = ROOT / "static/src"

# These features are loaded on demand, because only the demo needs them.
ON_DEMAND_FEATURES = {"lab", "classroom"}

# The directory with the code that connects `ON_DEMAND_FEATURES` to the application. This code is also loaded on demand.
LAB_GLUE_DIR = Path("app/lab")

# Matches static imports, re-exports and dynamic import() calls. Only relative paths are matched.
IMPORT_PATTERN = re.compile(
    r"""(?:^(?:import|export)\s+(?P<type_only>type\s)?(?:[^;"]*?\sfrom\s+)?|(?P<dynamic>import\())"(?P<target>\.[^"]*)\"""",
    re.MULTILINE,
)


class Import(NamedTuple):
    """An import of one TypeScript module by another. Paths are relative to `SOURCE_DIR`."""

    importer: Path
    target: Path
    is_dynamic: bool
    is_type_only: bool

    def __repr__(self) -> str:
        return f"{self.importer} -> {self.target}"


@pytest.fixture(scope="module")
def imports() -> list[Import]:
    modules = {file.relative_to(SOURCE_DIR) for file in SOURCE_DIR.rglob("*.ts")}
    result = []
    for importer in sorted(modules):
        for match in IMPORT_PATTERN.finditer((SOURCE_DIR / importer).read_text()):
            name = os.path.normpath(importer.parent / match["target"])
            for target in modules & {Path(f"{name}.ts"), Path(name, "index.ts")}:
                result.append(Import(importer, target, bool(match["dynamic"]), bool(match["type_only"])))
    assert len(result) > len(modules)
    return result


def get_feature(module: Path) -> str | None:
    return module.parts[1] if module.parts[0] == "features" else None


def test_modules_have_no_import_cycles(imports: list[Import]) -> None:
    """Type-only and dynamic imports count too."""
    graph: graphlib.TopologicalSorter[Path] = graphlib.TopologicalSorter()
    for edge in imports:
        graph.add(edge.importer, edge.target)
    graph.prepare()


def test_features_have_no_import_cycles(imports: list[Import]) -> None:
    """Every kind of import counts. Move what two features share to ``ui/``, or to a feature below both."""
    graph: graphlib.TopologicalSorter[str] = graphlib.TopologicalSorter()
    for edge in imports:
        importer, target = get_feature(edge.importer), get_feature(edge.target)
        if importer and target and importer != target:
            graph.add(importer, target)
    graph.prepare()


def test_features_are_imported_only_through_their_index(imports: list[Import]) -> None:
    """Entry points and dynamic imports are exempt, because they decide what goes into each bundle."""
    assert not [
        edge
        for edge in imports
        if get_feature(edge.target) not in (None, get_feature(edge.importer))
        and edge.target.name != "index.ts"
        and edge.importer.parts[0] != "entries"
        and not edge.is_dynamic
    ]


def test_shared_modules_do_not_import_features(imports: list[Import]) -> None:
    assert not [
        edge
        for edge in imports
        if edge.importer.parts[0] not in ("entries", "app", "features")
        and edge.target.parts[0] in ("entries", "app", "features")
    ]


def test_lab_and_classroom_load_only_on_demand(imports: list[Import]) -> None:
    assert not [
        edge
        for edge in imports
        if (get_feature(edge.target) in ON_DEMAND_FEATURES or edge.target.is_relative_to(LAB_GLUE_DIR))
        and get_feature(edge.importer) not in ON_DEMAND_FEATURES
        and edge.importer != Path("entries/phone.ts")
        and not edge.importer.is_relative_to(LAB_GLUE_DIR)
        and not (edge.is_dynamic or edge.is_type_only)
    ]
