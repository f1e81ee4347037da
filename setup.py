"""Add the templates and the built front end to the ``dashboard`` package. All metadata is in pyproject.toml."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.errors import ExecError

ROOT = Path(__file__).resolve().parent

# The front end includes this documentation page, so its build needs a copy.
HEALTH_REFERENCE = "docs/operations/health.md"


class BuildWithFrontEnd(build_py):
    """Copy ``templates/`` and a fresh build of ``static/`` into the package.

    Editable installs skip this step, because they use both directories directly from the checkout.
    """

    def run(self) -> None:
        if self.editable_mode:
            super().run()
            return
        # Remove files that are left over from an earlier build, because setuptools would package them too.
        for package in ("dashboard", "zkbridge"):
            shutil.rmtree(Path(self.build_lib, package), ignore_errors=True)
        super().run()
        shutil.copytree(ROOT / "templates", Path(self.build_lib, "dashboard", "templates"))
        build_front_end(Path(self.build_lib, "dashboard", "static"))


def build_front_end(destination: Path) -> None:
    """Build in a temporary directory, so that the checkout's ``node_modules`` is neither used nor changed."""
    npm = shutil.which("npm")
    if npm is None:
        raise ExecError(
            "Building Zooscope's front end requires Node.js 22.12 or newer, but npm is not on the PATH. "
            "Install Node.js, or run 'make wheel', which downloads it, and install the wheel from dist/."
        )
    with tempfile.TemporaryDirectory() as directory:
        source = Path(directory, "static")
        shutil.copytree(ROOT / "static", source, ignore=shutil.ignore_patterns("node_modules", "dist"))
        Path(directory, HEALTH_REFERENCE).parent.mkdir(parents=True)
        shutil.copy(ROOT / HEALTH_REFERENCE, Path(directory, HEALTH_REFERENCE))
        for arguments in (["ci", "--include=dev", "--no-audit", "--no-fund"], ["run", "build"]):
            if subprocess.run([npm, *arguments], cwd=source).returncode != 0:
                raise ExecError(f"'npm {' '.join(arguments)}' failed. The front end requires Node.js 22.12 or newer.")
        shutil.copytree(source / "dist", destination)


setup(cmdclass={"build_py": BuildWithFrontEnd})
