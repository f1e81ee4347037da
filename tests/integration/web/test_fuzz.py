"""Whatever is asked of the API, it answers as it says, and nothing breaks: a real ensemble, bridge and web process.

`make fuzz` does the same for longer: SECONDS=600 SEED=7. A defect that is found so gets a test of its own, by name.
No route is left out: processes of the ensemble cannot be stopped from here, as no lab has started them.
"""

from __future__ import annotations

import contextlib
import os
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.fuzzing import fuzz
from tests.support.stack import Stack
from zkbridge.protocol.calls import PERMISSIONS

SECONDS = int(os.environ.get("FUZZ_SECONDS", "") or 0)
"""Of which an admin's script has half, a viewer's page a third, and an admin's page the rest. 0: a few examples."""

SEED = int(os.environ.get("FUZZ_SEED", "") or 7)

NO_HISTORY = ("/api/history", "/api/recording")
NO_LAB = (
    "/api/nodes",
    "/api/servers",
    "/api/links",
    "/api/lab",
    "/api/scenarios",
    "/api/workload",
    "/api/phones",
    "/api/classroom",
)
UNLIKELY = {
    "GET /api/actions/{audit_id}",
    "POST /api/jobs/move",
    "POST /api/jobs/restore",
    "GET /api/sessions/{id}",
    "POST /api/sessions/{id}/expire",
    "POST /api/ensemble/reconfig",
    "POST /api/users/{action}",
    "POST /api/alerts/test",
}
FOR_VIEWERS = {
    "POST /api/decode",
    "POST /api/encode",
    "POST /api/jobs/diff",
    "POST /api/jobs/diff-file",
    "POST /api/jobs/diff-history",
    "POST /api/jobs/{id}/cancel",
}
"""What is no change: a job of one's own, which compares, can be canceled."""

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough, pytest.mark.timeout((2 * SECONDS + 240) * TIMEOUT_SCALE)]


PLANTED = ("/app/a", "/app/b/c")
AGAIN = 0.2
"""Seconds after which what was deleted is there again; else soon all would be asked of nothing."""


@contextlib.contextmanager
def planted(ensemble: RunningEnsemble) -> Iterator[None]:
    """Meanwhile somebody else makes the same znodes, again and again."""
    stop = threading.Event()

    def plant(client: KazooClient) -> None:
        while True:
            for path in PLANTED:
                with contextlib.suppress(KazooException):  # some of it was made shut, or ephemeral
                    client.ensure_path(path)
            if stop.wait(AGAIN):
                return

    with ensemble.client() as client:
        thread = threading.Thread(target=plant, args=[client])
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()


@pytest.fixture
def admin(stack: Stack) -> ApiClient:
    caller = ApiClient(stack)
    stack.manage("users", "role", "operator", "admin")
    return caller


def of_page(caller: ApiClient) -> dict[str, str]:
    """What a page's requests have."""
    return {"Cookie": caller.cookie, "X-CSRFToken": caller.csrf, "Origin": caller.origin}


def operations_of(answers: Counter[str]) -> set[str]:
    return {key.rpartition(" ")[0] for key in answers}


def done(answers: Counter[str], operation: str) -> int:
    """How often it was carried out."""
    return sum(answers[f"{operation} {status}"] for status in (200, 201, 202))


def operations(admin: ApiClient) -> set[str]:
    paths = admin.get("/api/openapi.json")["paths"]
    return {f"{verb.upper()} {path}" for path, verbs in paths.items() for verb in verbs}


def ask_as_script(stack: Stack, admin: ApiClient, folder: Path, every: set[str]) -> None:
    """With a token that may do everything but make tokens."""
    scopes = [word for name in PERMISSIONS for word in ("--scope", name)]
    token = stack.manage("users", "token", "operator", "--name", "fuzz", *scopes).strip()
    # What it would make up of an ensemble's members is a seventh of all, and has tests of its own.
    members = {operation for operation in every if "/api/ensemble" in operation}
    short = ("--exclude-path-regex", "^/api/ensemble", "--mode", "positive")
    phases = ("--phases", "coverage,fuzzing,stateful")
    headers = {"Authorization": f"Bearer {token}"}
    answers = fuzz(stack.origin, headers, folder, SEED, SECONDS // 2, *phases, *(() if SECONDS else short))
    assert operations_of(answers) == (every if SECONDS else every - members)
    tokens = {operation for operation in every if "/api/tokens" in operation}
    # It went as far as may be. There are no processes and no history, and what is unlikely needs more luck.
    # How far it comes within a time nobody knows.
    for operation in every - tokens - UNLIKELY:
        if operation.split()[1].startswith((*NO_LAB, *NO_HISTORY)) or operation in members:
            continue
        assert SECONDS or done(answers, operation), f"{operation}: {answers}"
    for operation in tokens:
        assert not done(answers, operation), f"a token did {operation}"


def ask_as_viewer(stack: Stack, admin: ApiClient, folder: Path, every: set[str]) -> None:
    headers = of_page(ApiClient(stack, "viewer"))
    answers = fuzz(stack.origin, headers, folder, SEED, SECONDS // 3, "--phases", "fuzzing,stateful")
    assert operations_of(answers) == every
    for operation in every - FOR_VIEWERS:
        assert operation.startswith("GET ") or not done(answers, operation), f"a viewer did {operation}"


def ask_for_tokens(stack: Stack, admin: ApiClient, folder: Path, every: set[str]) -> None:
    """As an admin's page, which alone may make them."""
    only = ("--phases", "coverage,fuzzing", "--include-path-regex", "^/api/tokens")
    answers = fuzz(stack.origin, of_page(admin), folder, SEED, SECONDS // 6, *only)
    assert operations_of(answers) == {operation for operation in every if "/api/tokens" in operation}
    assert done(answers, "POST /api/tokens") and done(answers, "GET /api/tokens")


@pytest.mark.parametrize("ask", [ask_as_viewer, ask_as_script, ask_for_tokens])
def test_nothing_that_is_asked_breaks_it(
    stack: Stack, admin: ApiClient, ensemble: RunningEnsemble, tmp_path: Path, ask: Callable[..., None]
) -> None:
    web, bridge = stack.process("web").pid, stack.process("bridge").pid
    with planted(ensemble):
        ask(stack, admin, tmp_path / "fuzz", operations(admin))

    # And all still stands.
    for name, pid in (("web", web), ("bridge", bridge)):
        assert stack.process(name).pid == pid and stack.process(name).poll() is None, name
        assert "Traceback" not in stack.log(name), stack.log(name)[-5_000:]
    wait_for("no job goes on", lambda: all(job["state"] != "running" for job in admin.get("/api/jobs")["jobs"]))
    with ensemble.client() as client:
        client.sync("/")
        wait_for("the mirror is right", lambda: admin.get("/api/subtree", path="/").get("znodes") == 1 + below(client))


def below(client: object, top: str = "/") -> int:
    names = client.get_children(top)  # type: ignore[attr-defined]
    return len(names) + sum(below(client, f"{top.rstrip('/')}/{name}") for name in names)
