"""Run the shell examples of README.md and docs/reference/curl.md in order and compare their output."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from kazoo.client import KazooClient

from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import ROOT, Stack

ABSENT = [tool for tool in ("bash", "curl", "jq") if shutil.which(tool) is None]

pytestmark = [
    pytest.mark.ensemble,
    pytest.mark.thorough,
    pytest.mark.timeout(120 * TIMEOUT_SCALE),
    pytest.mark.skipif(bool(ABSENT), reason=f"not installed: {', '.join(ABSENT)}; .ci/need curl jq installs them"),
]

SCOPES = (
    "znode.create",
    "znode.set",
    "znode.delete",
    "znode.acl",
    "subtree.delete",
    "subtree.import",
    "subtree.export",
    "session.expire",
    "audit.read",
)

END = "\x1e"
"""Which the shell prints after each block."""

_BLOCK = re.compile(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", re.MULTILINE | re.DOTALL)


def blocks(document: str) -> list[tuple[str, str]]:
    """Commands, and what they print; `…` in it is whatever it is."""
    return _BLOCK.findall(document)  # type: ignore[no-any-return]


def section(document: str, heading: str) -> str:
    found = re.search(rf"^## {heading}\n(.*?)(?=^## )", document, re.MULTILINE | re.DOTALL)
    assert found is not None, heading
    return found[1]


README = blocks(section((ROOT / "README.md").read_text(), "REST API"))
DOCUMENT = blocks((ROOT / "docs/reference/curl.md").read_text())


class Shell:
    """One bash in ``home``. In place of curl it has one that writes its arguments down before it is curl."""

    def __init__(self, home: Path, origin: str, token: str) -> None:
        self._home = home
        self._count = 0
        (home / "token").write_text(token + "\n")
        tools = home / "tools"
        tools.mkdir()
        (tools / "curl").write_text(
            f'#!/bin/sh\nprintf "%s\\n" "$@" >>{home}/arguments\nexec {shutil.which("curl")} "$@"\n'
        )
        (tools / "curl").chmod(0o755)
        environment = {
            "PATH": f"{tools}:{os.environ['PATH']}",
            "HOME": str(home),
            "LC_ALL": "C.UTF-8",
            "ORIGIN": origin,
            "TOKEN_FILE": str(home / "token"),
        }
        self._process = subprocess.Popen(
            ["bash", "--norc", "--noprofile"],
            cwd=home,
            env=environment,
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )

    @property
    def arguments(self) -> str:
        """All that curl was ever given."""
        return (self._home / "arguments").read_text()

    def run(self, commands: str) -> str:
        """What they print, errors among it."""
        assert self._process.stdin is not None and self._process.stdout is not None
        self._count += 1
        script = self._home / f"block-{self._count}"
        script.write_text(commands)
        self._process.stdin.write(f". {script} </dev/null\nprintf '\\036'\n")
        self._process.stdin.flush()
        said = ""
        while not said.endswith(END):
            letter = self._process.stdout.read(1)
            assert letter, f"bash has ended: {said}"
            said += letter
        return said.removesuffix(END)

    def znodes(self) -> int:
        """How many the bridge's tree has."""
        return int(json.loads(self.run("zk '/api/subtree?path=/'"))["znodes"])

    def owns(self, session: int) -> bool:
        """Whether the bridge knows that the session has an ephemeral."""
        return "true" in self.run(f"zk /api/sessions/0x{session:x} | jq '.ephemerals != null'")

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()


@pytest.fixture
def stack(ensemble: RunningEnsemble) -> Iterator[Stack]:
    stack = Stack(ensemble.hosts)
    stack.environment["ZOOSCOPE_HISTORY_DIR"] = str(stack.directory / "kept")
    with stack:
        yield stack


@pytest.fixture
def shell(stack: Stack, tmp_path: Path) -> Iterator[Shell]:
    operator = SignedInUser(stack.links["operator"])  # who is there from their first visit on

    def recorded() -> bool:
        status, changes = operator.send("GET", "/api/history?path=/&recursive=true")
        return status == 200 and bool(changes)

    wait_for("changes are recorded", recorded)
    scopes = [word for scope in SCOPES for word in ("--scope", scope)]
    token = stack.manage("users", "token", "operator", "--name", "curl", *scopes).strip()
    shell = Shell(tmp_path, stack.origin, token)
    yield shell
    shell.close()
    assert "Authorization" not in shell.arguments and token not in shell.arguments
    assert "-H\n@/dev/fd/" in shell.arguments, "it was looked at the wrong arguments"


def there(client: KazooClient, top: str = "/") -> list[str]:
    found = []
    for name in sorted(client.get_children(top)):
        path = f"{top.rstrip('/')}/{name}"
        found += [path, *there(client, path)]
    return found


def test_each_one_liner_prints_what_the_document_says(stack: Stack, shell: Shell, ensemble: RunningEnsemble) -> None:
    assert len(README) == 2 and len(DOCUMENT) > 10, "the documents are read wrongly"
    with ensemble.client() as client, ensemble.client() as worker:
        for commands, printed in [*README, *DOCUMENT]:
            if "/app/worker" in commands:
                worker.create("/app/worker", ephemeral=True)
                wait_for("it is known whose it is", lambda: shell.owns(worker.client_id[0]))
            said = shell.run(commands)
            expected = ".*".join(map(re.escape, printed.split("…")))
            assert re.fullmatch(expected, said), f"{commands}printed\n{said}and was to print\n{printed}"
            client.sync("/")
            known = 1 + len(there(client))
            wait_for("the bridge's tree has caught up", lambda known=known: shell.znodes() == known)
        left = [path for path in there(client) if not path.startswith("/zookeeper")]
        assert left == ["/app", "/app/db", "/app/db/eu", "/app/db/eu/primary", "/app/job-0000000000"]
