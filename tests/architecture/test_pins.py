"""Without a pin, a package's next release can break the installation of a fresh clone."""

import contextlib
import tomllib
from collections.abc import Iterable
from importlib import metadata

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests import ROOT


def find_installed_dependencies(requirements: Iterable[str]) -> set[str]:
    """Return the names of the installed packages among ``requirements`` and their direct and indirect dependencies."""
    visited: set[tuple[str, str]] = set()
    pending = [Requirement(text) for text in requirements]
    while pending:
        requirement = pending.pop()
        name = canonicalize_name(requirement.name)
        with contextlib.suppress(metadata.PackageNotFoundError):
            dependencies = [Requirement(text) for text in metadata.requires(name) or ()]
            for extra in ("", *requirement.extras):
                if (name, extra) not in visited:
                    visited.add((name, extra))
                    pending += [
                        item for item in dependencies if not item.marker or item.marker.evaluate({"extra": extra})
                    ]
    return {name for name, _ in visited}


def test_installed_dependencies_are_pinned() -> None:
    """Other packages in the environment, such as a contributor's own tools, need no pin."""
    pins = [line for line in (ROOT / ".constraints.txt").read_text().splitlines() if "==" in line]
    pyproject = tomllib.loads((ROOT / "pyproject.toml").read_text())
    project = pyproject["project"]
    groups = [
        project["dependencies"],
        *project["optional-dependencies"].values(),
        *pyproject["dependency-groups"].values(),
    ]
    declared = [entry for group in groups for entry in group if isinstance(entry, str)]
    assert {"django", "sqlparse", "psycopg-pool"} <= find_installed_dependencies(declared)
    # The pins add the tools that only the Makefile names.
    installed = find_installed_dependencies([*declared, *pins])
    unpinned = installed - {canonicalize_name(Requirement(pin).name) for pin in pins}
    assert not unpinned, "Run make pin."
