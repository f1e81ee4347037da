"""Save the state of this release in ``releases/``: ``python -m tests.integration.upgrades.generate VERSION``.

This runs ``zooscope serve`` against a real ensemble, and uses it until every store has data. It also updates the
descriptions of the formats, so that the guard protects the optional fields that this release has added.
"""

from __future__ import annotations

import asyncio
import io
import json
import os
import re
import signal
import socket
import sys
import tarfile
import tempfile
import time
from pathlib import Path
from typing import Any

from tests.integration.upgrades import formats, support
from tests.support.cli import manage
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import take_time_ms, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stored_state import dump_cells
from tests.support.zooscope import Zooscope
from zkbridge.features.history.migration import FORMATS, migrate_directory
from zkbridge.storage.directory import StorageError

# Without `conf`, the servers do not reveal their directories.
SERVER_SETTINGS = {"4lw.commands.whitelist": "srvr,mntr,cons,ruok", "admin.enableServer": "false"}

CONFIG = """
[clusters.saved]
zookeeper = "{hosts}"
history_dir = "history"
allow_changes = true
"""


def fill_stores(ensemble: RunningEnsemble, user: SignedInUser) -> dict[str, Any]:
    """Write znodes, lose a server, and use the dashboard. Return the facts that a test cannot know in advance."""

    def send(method: str, path: str, body: object) -> dict[str, Any]:
        status, response = user.send(method, path, body)
        assert status < 300, response
        return response

    def wait_for_changes(path: str, count: int) -> None:
        def is_recorded() -> bool:
            status, changes = user.send("GET", f"/api/history?path={path}")
            return status == 200 and len(changes) >= count

        wait_for(f"{path} has {count} changes", is_recorded)

    with ensemble.client(10) as client:
        client.create("/app")
        wait_for_changes("/app", 1)
        client.create("/app/config", support.SMALL_VALUES[0])
        wait_for_changes("/app/config", 1)
        first_value_at = take_time_ms()
        client.set("/app/config", support.SMALL_VALUES[1])
        wait_for_changes("/app/config", 2)
        client.set("/app/config", support.LARGE_VALUE)
        wait_for_changes("/app/config", 3)
        client.create("/app/old")
        for member in (b"first", b"second"):
            client.create("/election/latch-", member, ephemeral=True, sequence=True, makepath=True)
        wait_for_changes("/election&recursive=true", 3)
    deletion = {"path": "/app/old", "confirm": "/app/old"}
    dry_run = send("POST", "/api/jobs/delete", {**deletion, "dry_run": True})["job"]["id"]
    wait_for("the dry run is done", lambda: user.get(f"/api/jobs/{dry_run}")["job"]["state"] == "done")
    job = send("POST", "/api/jobs/delete", {**deletion, "dry_run_id": dry_run})["job"]["id"]
    wait_for_changes("/app/old", 2)
    send("POST", "/api/alerts/rules", {"name": "edited", "rule": support.RULE})
    token = send("POST", "/api/tokens", {"name": "saved", "scopes": ["audit.read"]})["token"]

    ensemble.kill(next(server for server in ensemble.processes if server != ensemble.leader()))
    wait_for("there is an incident", lambda: user.get("/api/incidents").get("incidents"), 90)
    incident = user.get("/api/incidents")["incidents"][0]
    problem = incident["problem"]["id"]
    send("POST", "/api/silences", {"problem": problem, "reason": support.SILENCE_REASON, "duration_seconds": 3600})
    return {
        "first_value_at": first_value_at,
        "job": job,
        "token": token,
        "incident": incident["id"],
        "problem": problem,
    }


def is_unlocked(directory: Path) -> bool:
    try:
        migrate_directory(directory, is_dry_run=True)
    except StorageError:
        return False
    return True


def generate(directory: Path) -> None:
    home = directory / "home"
    with RunningEnsemble(directory / "ensemble", 3, **SERVER_SETTINGS) as ensemble:  # type: ignore[arg-type]
        (directory / "zooscope.toml").write_text(CONFIG.format(hosts=ensemble.hosts))
        with Zooscope(home, "--config", str(directory / "zooscope.toml")) as serve:
            manage(home, "users", "add", support.USERNAME, "--role", "admin", stdin=f"{support.PASSWORD}\n")
            facts = fill_stores(ensemble, SignedInUser(serve.link("Admin")))
            assert serve.finish(signal.SIGTERM) == 0
            wait_for("the history process has exited", lambda: is_unlocked(directory / "history/saved"))
    facts["stopped_at"] = time.time() * 1000
    (directory / "facts.json").write_text(json.dumps(facts))


def pack(directory: Path, archive: Path) -> None:
    """Archive the stores, after checking that they do not name this machine or its paths."""
    web = directory / "home/state/web"
    files = {"facts.json": directory / "facts.json"}
    files |= {f"history/saved/{file.name}": directory / "history/saved" / file.name for file in FORMATS}
    files |= {f"web/{file.name}": file for file in (web / "secret-key", *web.glob("zooscope.sqlite3*"))}
    contents = {name: file.read_bytes() for name, file in files.items()}
    cells = [cell for file in files.values() if file.suffix in (".sqlite", ".duckdb") for cell in dump_cells(file)]
    assert not any(re.search(rb"\b%s\b" % re.escape(socket.gethostname().encode()), cell) for cell in cells)
    for private in (str(directory), str(Path.cwd()), f"{Path.home()}/"):
        assert not any(private.encode() in content for content in (*contents.values(), *cells)), private
    with tarfile.open(archive, "w:xz") as tar:
        for name, content in contents.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))


if __name__ == "__main__":
    os.environ["LOGNAME"] = "zooscope"  # The audit log names the user who ran a command.
    target = Path(__file__).parent / "releases" / f"{sys.argv[1]}.tar.xz"
    assert not target.exists(), f"{target.name} exists already."
    with tempfile.TemporaryDirectory() as scratch:
        generate(Path(scratch))
        pack(Path(scratch), target)
    for stored_file in FORMATS:
        path = formats.get_saved_path(stored_file)
        assert not formats.find_incompatibilities(
            path.read_text().splitlines(), asyncio.run(formats.describe(stored_file))
        )
        path.write_text(asyncio.run(formats.render(stored_file)))
