"""Add the templates, the documentation and the front end to the packages. All metadata is in pyproject.toml."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist
from setuptools.errors import ExecError

ROOT = Path(__file__).resolve().parent

# The built front end, in a source distribution or a container build. It is not static/dist, because in a checkout that
# directory can be out of date, or contain a development build.
PREBUILT = "static/prebuilt"

# The front end includes these documentation pages, so its build needs copies.
SERVED_PAGES = ("docs/operations/health.md", "docs/guide/applications.md", "docs/teaching/self-study.md")

NODE_REQUIREMENT = "Building Zooscope's front end requires Node.js 26 or newer"


class BuildWithFrontEnd(build_py):
    """Copy the templates, the documentation, the deployment files and the front end into the ``dashboard`` package.

    Editable installs skip this step, because they use those files directly from the checkout.
    """

    def run(self) -> None:
        if self.editable_mode:
            super().run()
            return
        # Remove files that are left over from an earlier build, because setuptools would package them too.
        for package in ("dashboard", "zkbridge"):
            shutil.rmtree(Path(self.build_lib, package), ignore_errors=True)
        super().run()
        dashboard = Path(self.build_lib, "dashboard")
        shutil.copytree(ROOT / "templates", dashboard / "templates")
        shutil.copytree(ROOT / "docs", dashboard / "docs", ignore=shutil.ignore_patterns("images"))
        shutil.copytree(ROOT / "deploy", dashboard / "deploy")
        add_front_end(dashboard / "static")


class SdistWithFrontEnd(sdist):
    """Include the built front end beside its source, so that installing the archive needs no Node.js."""

    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        super().make_release_tree(base_dir, files)
        if not Path(base_dir, PREBUILT).exists():
            add_front_end(Path(base_dir, PREBUILT))


def add_front_end(destination: Path) -> None:
    """Copy `PREBUILT` if it exists, and otherwise build the front end."""
    if (ROOT / PREBUILT).exists():
        shutil.copytree(ROOT / PREBUILT, destination)
        return
    npm = shutil.which("npm")
    if npm is None:
        raise ExecError(f"{NODE_REQUIREMENT}, but npm is not on the PATH. Install Node.js, or use a wheel.")
    # Build in a temporary directory, so that the checkout's node_modules is neither used nor changed.
    with tempfile.TemporaryDirectory() as directory:
        source = Path(directory, "static")
        shutil.copytree(ROOT / "static", source, ignore=shutil.ignore_patterns("node_modules", "dist"))
        for page in SERVED_PAGES:
            Path(directory, page).parent.mkdir(parents=True)
            shutil.copy(ROOT / page, Path(directory, page))
        if subprocess.run([npm, "run", "setup"], cwd=source).returncode != 0:
            raise ExecError(f"'npm run setup' failed. {NODE_REQUIREMENT}.")
        shutil.copytree(source / "dist", destination)


setup(cmdclass={"build_py": BuildWithFrontEnd, "sdist": SdistWithFrontEnd})
