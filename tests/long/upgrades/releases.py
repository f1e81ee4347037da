"""Run the code of an earlier commit, with the front end and most packages of this checkout."""

import re
import subprocess
import sys
import sysconfig
import venv

from tests import ROOT
from tests.support.cli import Client, Command

# The commits whose homes this release opens, oldest first.
COMMITS = (
    *("30be932b", "c2769996", "f0c7a7e5", "6b722b96", "8799b745", "98c4c67c"),
    *("cb86143b", "31c0f08d", "3e7cb456", "dad1f99d1", "844e9ae19", "c62f61737", "de1589f4a", "e6e251fd1"),
    *("17b7f178a", "9c82bd5bb"),
)
CURRENT = "current"

_DIRECTORY = ROOT / "build/releases"

# The commits that use Django 5.2 get these packages in place of the checkout's.
_DJANGO_5_PACKAGES = ("Django==5.2.20", "dj-database-url==3.2.0", "django-csp==4.0", "django-ninja==1.8.0")


class Release:
    """The ``zooscope`` command of a commit, which this clone must have, or of the checkout for `CURRENT`."""

    def __init__(self, commit):
        self.commit = commit
        self.program = (sys.executable, "-m", "dashboard") if commit == CURRENT else _install(commit)

    def is_before(self, commit):
        return self.commit in COMMITS[: COMMITS.index(commit)]

    def start(self, home, *arguments, **environment):
        return Command(home, *arguments, program=self.program, **environment)

    def run(self, home, *arguments, stdin="", **environment):
        command = [*self.program, *arguments]
        environment = Client(home).environment | environment
        result = subprocess.run(command, input=stdin, env=environment, capture_output=True, text=True, timeout=120)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout


def _install(commit):
    source = _DIRECTORY / commit
    if not (stamp := source / ".installed").exists():
        source.mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout
        subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)
        (source / "static/dist").unlink(missing_ok=True)
        (source / "static/dist").symlink_to(ROOT / "static/dist")
        # It has an environment of its own, because its child processes would otherwise import this checkout.
        venv.create(source / ".venv", symlinks=True)
        stamp.touch()
    directories = [source, sysconfig.get_path("purelib")]
    if re.search(r"^django==5\.", (source / ".constraints.txt").read_text(), re.IGNORECASE | re.MULTILINE):
        directories.insert(1, _install_packages(_DJANGO_5_PACKAGES))
    (packages,) = source.glob(".venv/lib/*/site-packages")
    (packages / "release.pth").write_text("".join(f"{directory}\n" for directory in directories))
    # The Connect form of f0c7a7e5 writes its file with this package, which Zooscope no longer needs.
    (packages / "tomli_w.py").write_text("from tomlkit import dumps\n")
    return str(source / ".venv/bin/python"), str(source / "manage.py")


def _install_packages(requirements):
    directory = _DIRECTORY / "+".join(requirements)
    if not (stamp := directory / ".installed").exists():
        command = [sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--target", directory]
        subprocess.run([*command, *requirements], check=True)
        stamp.touch()
    return directory
