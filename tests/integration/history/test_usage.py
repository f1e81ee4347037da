"""What fills a real ensemble, who wrote it, and what was different at another moment."""

from __future__ import annotations

import json
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest

from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.nodes import Nodes
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough, pytest.mark.timeout(180 * TIMEOUT_SCALE)]


@pytest.fixture(params=["plain", ""], ids=["learner", "watches"])
def stack(ensemble: RunningEnsemble, request: pytest.FixtureRequest) -> Iterator[Stack]:
    stack = Stack(ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept"), "ZOOSCOPE_LEARNER": request.param}
    with ensemble.client() as client:
        client.create("/probe")
    with stack:
        yield stack


def heard(person: SignedInUser, ensemble: RunningEnsemble, learner: bool) -> None:
    """Until writes are recorded, and with a learner also who made them."""
    with ensemble.client() as client:

        def signed() -> bool:
            client.set("/probe", b"")
            found: Any = person.send("GET", "/api/history?path=/probe&latest=true&limit=1")
            return found[0] == 200 and bool(found[1]) and (not learner or found[1][0]["session"] != "")

        wait_for("the history records", signed, 60)


def lives(person: SignedInUser, **wanted: object) -> dict[str, dict[str, Any]]:
    return {life["id"]: life for life in person.get(f"/api/history/sessions?{urlencode(wanted)}")["sessions"]}


def test_what_fills_an_ensemble_and_who_wrote_it(stack: Stack, ensemble: RunningEnsemble, tmp_path: Path) -> None:
    learner = stack.environment["ZOOSCOPE_LEARNER"] != ""
    person, caller = SignedInUser(stack.links["viewer"]), ApiClient(stack)
    heard(person, ensemble, learner)
    with ensemble.client() as client:
        session = f"0x{client.client_id[0]:x}"
        client.create("/big", b"x" * 200_000)
        client.ensure_path("/jobs/done")
        for one in [client.create_async(f"/jobs/done/{number}", b"y" * 500) for number in range(400)]:
            one.get(20 * TIMEOUT_SCALE)
        client.create("/beat", b"")
        for number in range(150):
            client.set("/beat", str(number).encode())
        member = client.create("/member", ephemeral=True)
        wait_for("it is heard", lambda: lives(person, path="/member"), 20)
        before = time.time() * 1000
    wait_for("its end is heard", lambda: not ensemble_has(ensemble, member), 20)
    usage = person.get("/api/usage?hours=1")
    places = {place["path"]: place for place in usage["subtrees"]}
    assert places["/big"]["bytes"] == pytest.approx(200_000, rel=0.01)
    done = places["/jobs/done"]
    assert (done["children"], done["children_created"], done["created"], done.get("deleted", 0)) == (400, 400, 401, 0)
    assert places["/beat"]["writes"] >= (151 if learner else 1)
    if learner:
        assert places["/beat"]["writers"][0]["session"] == session

    # The size is that of a snapshot, which a server without data gets from the leader.
    server = next(server for server in ensemble.processes if server != ensemble.leader())
    ensemble.kill(server)
    (ensemble.home(server) / "data/version-2").rename(tmp_path / "old")
    ensemble.launch(server)
    ensemble.wait_until_serving()
    files = (ensemble.home(server) / "data/version-2").glob("snapshot.*")
    newest = max(files, key=lambda file: file.stat().st_mtime)
    assert usage["root"]["bytes"] == pytest.approx(newest.stat().st_size, rel=0.01)

    # What the session did, after its end.
    found = lives(person, path="/member")
    assert set(found) == {session}
    if learner:
        wait_for("its end is recorded", lambda: lives(person, q=session)[session].get("cause"), 20)
        whole = person.get(f"/api/history/sessions/{session}")
        assert whole["session"]["cause"] == "closed" and whole["session"]["writes"] >= 553
        assert whole["deleted_ephemerals"] == ["/member"]
        assert {place["path"] for place in whole["subtrees"]} >= {"/jobs/done", "/beat"}
    else:
        assert person.get("/api/history/sessions")["unknown"] > 0

    # Two moments.
    with ensemble.client() as client:
        client.delete("/big")
        client.set("/jobs/done/7", b"other")
        client.create("/new")
        wait_for("it is heard", lambda: person.get("/api/history?path=/new"), 20)
    job = caller.wait_for_job(
        caller.post("/api/jobs/diff-history", {"path": "/", "from": before, "to": time.time() * 1000})
    )
    differences = {one["path"]: (one["status"], one.get("differs", [])) for one in job["report"]["differences"]}
    differences.pop("probe", None)
    assert differences == {
        "big": ("deleted", []),
        "jobs/done/7": ("changed", ["data"]),
        "member": ("deleted", []),
        "new": ("created", []),
    }
    file = tmp_path / "differences"
    caller.download("/jobs", file, "/api/history/diff", **{"from": str(before), "to": str(time.time() * 1000)})
    head, one, end = map(json.loads, file.read_text().splitlines())
    assert (head["zooscope"], one["path"], one["before"]["text"], one["after"]["text"]) == (
        "diff",
        "done/7",
        "y" * 500,
        "other",
    )
    assert end == {"end": True, "znodes": 1}
    assert person.send("GET", "/api/history/diff?path=/&from=0&to=1")[0] == 403


def ensemble_has(ensemble: RunningEnsemble, path: str) -> bool:
    with ensemble.client() as client:
        return client.exists(path) is not None


def test_a_killed_client_is_told_to_have_expired(ensemble: RunningEnsemble, tmp_path: Path) -> None:
    stack = Stack(ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept"), "ZOOSCOPE_LEARNER": "plain"}
    nodes = Nodes(ensemble.hosts, tmp_path)
    with ensemble.client() as client:
        client.create("/probe")
    try:
        stack.start()
        person = SignedInUser(stack.links["viewer"])
        heard(person, ensemble, True)
        nodes.start("node-1")
        session = nodes.wait("node-1", "connected").session
        nodes.wait("node-1", "acknowledged")
        nodes.signal("node-1", signal.SIGKILL)
        wait_for("its end is recorded", lambda: lives(person, q=session).get(session, {}).get("ended_at"), 40)
        whole = person.get(f"/api/history/sessions/{session}")
        assert whole["session"]["cause"] == "expired" and whole["deleted_ephemerals"]
    finally:
        stack.stop()
        nodes.stop()
