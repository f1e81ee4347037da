"""A part of the recording as a file: it has nothing that not everybody may read, and `zooscope replay` shows it."""

from __future__ import annotations

import base64
import gzip
import signal
import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import quote
from urllib.request import urlopen

import pytest
from kazoo.client import KazooClient
from kazoo.security import ACL, Id, Permissions

from tests.integration.history.test_history import has_frames_after, is_recorded
from tests.support.cli import MANAGE
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(240 * TIMEOUT_SCALE)]

HERE = [ACL(Permissions.ALL, Id("ip", "127.0.0.1"))]
"""Zooscope may read it, and so do its pages. But not everybody may."""

ANYONE = [ACL(Permissions.READ, Id("world", "anyone")), *HERE]

KEY, HUSH = b"opensesame", "hush7"
"""In all data, and in all names, that not everybody may know."""


def unpacked(file: str) -> str:
    """All that the data of a file say."""
    lines = file.partition('id="recording">')[2].partition("</script>")[0].split()
    return "\n".join(gzip.decompress(base64.b64decode(line.rpartition(",")[2])).decode() for line in lines[:-1])


def test_a_file_has_only_what_everybody_may_read(ensemble: RunningEnsemble, tmp_path: Path) -> None:
    assert (Path(__file__).parents[3] / "static/dist/recording.html").exists(), "build the page: 'make test'"
    stack = Stack(ensemble.hosts)
    stack.environment |= {
        "ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept"),
        "ZOOSCOPE_LEARNER": "plain",
        "ZOOSCOPE_REDACTED": "/redacted",
    }
    try:
        with ensemble.client() as client, ensemble.client() as other:
            client.create("/app", b"for all")
            for path in ("/closed", f"/closed/{HUSH}", "/was-closed", "/now-closed", "/redacted"):
                client.create(path, KEY, acl=ANYONE if path in ("/now-closed", "/redacted") else HERE)
            stack.start()
            operator = SignedInUser(stack.links["operator"])
            wait_for("the history has the tree", lambda: is_recorded(operator, f"/closed/{HUSH}"), 60 * TIMEOUT_SCALE)
            time.sleep(1.5)  # until the recording has a value of each topic, which is where a file begins
            begin = time.time() * 1000
            client.create("/app/new", b"seen by all")
            for member in (client, other):  # two that meet are a group, which the figures show
                member.create(f"/closed/{HUSH}/member-", KEY, ephemeral=True, sequence=True, acl=HERE)
            client.create(f"/gone-{HUSH}", KEY, acl=HERE)
            client.delete(f"/gone-{HUSH}")
            client.set_acls("/was-closed", ANYONE)
            client.set_acls("/now-closed", HERE)
            wait_for("all is recorded", lambda: is_recorded(operator, "/app/new"), 60 * TIMEOUT_SCALE)
            at = f"/api/recording?at={time.time() * 1000}"
            wait_for("pages show the group", lambda: HUSH.encode() in operator.get_bytes(at), 60 * TIMEOUT_SCALE)
            file = operator.get_bytes(f"/api/recording/file?from={begin}&to={time.time() * 1000}").decode()
    finally:
        stack.stop()
    text = unpacked(file)
    shown = base64.b64encode(b"seen by all").decode()
    assert shown in text and "/app/new" in text
    for secret in (KEY.decode(), base64.b64encode(KEY).decode(), HUSH, "/closed", "/redacted", "/now-closed"):
        assert secret not in text, secret

    (tmp_path / "lesson.html").write_text(file)
    (tmp_path / "other.html").write_text("<html></html>")
    command = [sys.executable, str(MANAGE), "replay"]
    wrong = subprocess.run(
        [*command, tmp_path / "other.html"], capture_output=True, text=True, timeout=60 * TIMEOUT_SCALE
    )
    assert wrong.returncode and "other.html: The file is not a Zooscope recording." in wrong.stderr
    replay = subprocess.Popen([*command, tmp_path / "lesson.html"], stdout=subprocess.PIPE, text=True)
    try:
        assert replay.stdout is not None
        with urlopen(replay.stdout.readline().strip(), timeout=30 * TIMEOUT_SCALE) as answer:
            assert unpacked(answer.read().decode()) == text
        replay.send_signal(signal.SIGINT)
        assert replay.wait(30 * TIMEOUT_SCALE) == 0
    finally:
        replay.kill()
        replay.wait()


@pytest.mark.parametrize("learner", ["", pytest.param("plain", marks=pytest.mark.thorough)], ids=["watches", "learner"])
def test_file_excludes_everything_derived_from_protected_znodes(ensemble: RunningEnsemble, learner: str) -> None:
    stack = Stack(ensemble.hosts)
    stack.environment["ZOOSCOPE_HISTORY_DIR"] = str(stack.directory / "history")
    if learner:
        stack.environment["ZOOSCOPE_LEARNER"] = learner
    root = f"/export-{learner}"
    # The protected group sorts last, so it is not the main group, and its path is part of a topic name.
    public_group, protected_group = f"{root}/a-registry", f"{root}/z-{HUSH}-registry"
    deleted_group, deleted_later = f"{root}/b-registry", f"{root}/later"
    try:
        with ensemble.client() as first, ensemble.client() as second, ensemble.client() as third:

            def register(client: KazooClient, group: str, name: str, acl: list[ACL]) -> str:
                return str(client.create(f"{group}/n_", name.encode(), ephemeral=True, sequence=True, acl=acl))

            def wait_until_recorded(*texts: str) -> None:
                url = f"/api/recording?at={time.time() * 1000 + 60_000}"
                wait_for(
                    f"{texts} are recorded",
                    lambda: all(t.encode() in operator.get_bytes(url) for t in texts),
                    60 * TIMEOUT_SCALE,
                )

            first.create(root)
            first.create(public_group)
            first.create(deleted_group)
            first.create(protected_group, acl=HERE)
            first.create(deleted_later, KEY)
            register(first, public_group, "public-member", ANYONE)
            stack.start()
            operator = SignedInUser(stack.links["operator"])
            wait_for("the baseline is recorded", lambda: is_recorded(operator, deleted_later), 60 * TIMEOUT_SCALE)
            wait_for("recording has started", lambda: has_frames_after(operator, 0), 60 * TIMEOUT_SCALE)
            wait_until_recorded("public-member")
            begin = time.time() * 1000
            register(second, protected_group, f"{HUSH}-protected", ANYONE)
            member = register(third, deleted_group, f"{HUSH}-deleted", ANYONE)
            wait_until_recorded(
                f"{HUSH}-protected", f"{HUSH}-deleted", "diagram?group=" + quote(protected_group, safe="")
            )
            third.set_acls(member, HERE)
            third.delete(member)
            end = time.time() * 1000 + 1_500
            wait_for("the deletion is recorded", lambda: has_frames_after(operator, end), 60 * TIMEOUT_SCALE)
            first.set_acls(deleted_later, HERE)
            first.delete(deleted_later)
            text = unpacked(operator.get_bytes(f"/api/recording/file?from={begin}&to={end}").decode())
            first.delete(root, recursive=True)
    finally:
        stack.stop()
    assert all(expected in text for expected in ("public-member", '"topic":"summary"', '"topic":"timeline"'))
    for secret in (HUSH.encode(), KEY, f"{HUSH}-protected".encode(), f"{HUSH}-deleted".encode()):
        assert secret.decode() not in text.lower()
        assert base64.b64encode(secret).decode() not in text
