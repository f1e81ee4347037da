"""Tests for saved recordings: they contain only world-readable data, and `zooscope replay` serves them."""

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

from dashboard.api.recording import STARTUP_MS
from tests import ROOT
from tests.integration.zkbridge.features.history.support import has_frames_after, is_recorded
from tests.support.cli import MANAGE
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack
from tests.support.timeouts import TIMEOUT_SECONDS

pytestmark = pytest.mark.ensemble

# Zooscope can read these znodes and shows them in the dashboard, but they are not world-readable.
LOCAL_ONLY_ACL = [ACL(Permissions.ALL, Id("ip", "127.0.0.1"))]

PUBLIC_ACL = [ACL(Permissions.READ, Id("world", "anyone")), *LOCAL_ONLY_ACL]

# Markers for the znode data and znode names that must not appear in a saved recording.
SECRET_DATA = b"opensesame"
SECRET_NAME = "hush7"  # noqa: S105


def decode_recording(file: str) -> str:
    """Return the decompressed records of a recording file."""
    lines = file.partition('id="recording">')[2].partition("</script>")[0].split()
    return "\n".join(gzip.decompress(base64.b64decode(line.rpartition(",")[2])).decode() for line in lines[:-1])


def test_file_contains_only_world_readable_data(ensemble: RunningEnsemble, tmp_path: Path) -> None:
    assert (ROOT / "static/dist/recording.html").exists(), "run 'make test' to build the page"
    stack = Stack(ensemble.hosts)
    stack.environment |= {
        "ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept"),
        "ZOOSCOPE_LEARNER": "plain",
        "ZOOSCOPE_REDACTED": "/redacted",
    }
    try:
        with ensemble.client() as client, ensemble.client() as other:
            client.create("/app", b"for all")
            for path in ("/closed", f"/closed/{SECRET_NAME}", "/was-closed", "/now-closed", "/redacted"):
                client.create(
                    path, SECRET_DATA, acl=PUBLIC_ACL if path in ("/now-closed", "/redacted") else LOCAL_ONLY_ACL
                )
            stack.start()
            operator = SignedInUser(stack.links["operator"])
            wait_for("the history has the tree", lambda: is_recorded(operator, f"/closed/{SECRET_NAME}"))
            wait_for("recording has started", lambda: has_frames_after(operator, 0))
            earliest_start = time.time() * 1000 + STARTUP_MS
            wait_for("a file can start now", lambda: has_frames_after(operator, earliest_start))
            begin = time.time() * 1000
            client.create("/app/new", b"seen by all")
            for member in (client, other):  # Zooscope shows two sibling ephemeral znodes as a group in the diagram.
                member.create(
                    f"/closed/{SECRET_NAME}/member-", SECRET_DATA, ephemeral=True, sequence=True, acl=LOCAL_ONLY_ACL
                )
            client.create(f"/gone-{SECRET_NAME}", SECRET_DATA, acl=LOCAL_ONLY_ACL)
            client.delete(f"/gone-{SECRET_NAME}")
            client.set_acls("/was-closed", PUBLIC_ACL)
            client.set_acls("/now-closed", LOCAL_ONLY_ACL)
            wait_for("all changes are recorded", lambda: is_recorded(operator, "/app/new"))
            recording_url = f"/api/recording?at={time.time() * 1000}"
            wait_for("the recording shows the group", lambda: SECRET_NAME.encode() in operator.get_bytes(recording_url))
            file = operator.get_bytes(f"/api/recording/file?from={begin}&to={time.time() * 1000}").decode()
    finally:
        stack.stop()
    text = decode_recording(file)
    public_data = base64.b64encode(b"seen by all").decode()
    assert public_data in text
    assert "/app/new" in text
    for secret in (
        SECRET_DATA.decode(),
        base64.b64encode(SECRET_DATA).decode(),
        SECRET_NAME,
        "/closed",
        "/redacted",
        "/now-closed",
    ):
        assert secret not in text, secret

    (tmp_path / "lesson.html").write_text(file)
    (tmp_path / "other.html").write_text("<html></html>")
    command = [sys.executable, str(MANAGE), "replay"]
    invalid_replay = subprocess.run(
        [*command, tmp_path / "other.html"], capture_output=True, text=True, timeout=TIMEOUT_SECONDS
    )
    assert invalid_replay.returncode
    assert "other.html: " in invalid_replay.stderr
    assert "not a Zooscope" in invalid_replay.stderr
    replay = subprocess.Popen([*command, tmp_path / "lesson.html"], stdout=subprocess.PIPE, text=True)
    try:
        assert replay.stdout is not None
        with urlopen(replay.stdout.readline().strip(), timeout=TIMEOUT_SECONDS) as response:
            assert decode_recording(response.read().decode()) == text
        replay.send_signal(signal.SIGINT)
        assert replay.wait(TIMEOUT_SECONDS) == 0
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
    # The protected group is named to sort last, so that it is not the default group. The recording then has a topic
    # whose name contains the group's path, and that name must not leak either.
    public_group = f"{root}/a-registry"
    protected_group = f"{root}/z-{SECRET_NAME}-registry"
    deleted_group = f"{root}/b-registry"
    deleted_later = f"{root}/later"
    try:
        with ensemble.client() as first, ensemble.client() as second, ensemble.client() as third:

            def register(client: KazooClient, group: str, name: str, acl: list[ACL]) -> str:
                return str(client.create(f"{group}/n_", name.encode(), ephemeral=True, sequence=True, acl=acl))

            def wait_until_recorded(*texts: str) -> None:
                url = f"/api/recording?at={time.time() * 1000 + 60_000}"
                wait_for(
                    f"{texts} are recorded",
                    lambda: all(expected.encode() in operator.get_bytes(url) for expected in texts),
                )

            first.create(root)
            # An ACL change that predates the history must not cause the subtree to be omitted from the file.
            first.set_acls(root, PUBLIC_ACL)
            first.create(public_group)
            first.create(deleted_group)
            first.create(protected_group, acl=LOCAL_ONLY_ACL)
            first.create(deleted_later, SECRET_DATA)
            register(first, public_group, "public-member", PUBLIC_ACL)
            stack.start()
            operator = SignedInUser(stack.links["operator"])
            wait_for("the baseline is recorded", lambda: is_recorded(operator, deleted_later))
            wait_for("recording has started", lambda: has_frames_after(operator, 0))
            wait_until_recorded("public-member")
            begin = time.time() * 1000
            register(second, protected_group, f"{SECRET_NAME}-protected", PUBLIC_ACL)
            member = register(third, deleted_group, f"{SECRET_NAME}-deleted", PUBLIC_ACL)
            wait_until_recorded(
                f"{SECRET_NAME}-protected", f"{SECRET_NAME}-deleted", "diagram?group=" + quote(protected_group, safe="")
            )
            third.set_acls(member, LOCAL_ONLY_ACL)
            third.delete(member)
            end = time.time() * 1000 + 1_500
            wait_for("the deletion is recorded", lambda: has_frames_after(operator, end))
            first.set_acls(deleted_later, LOCAL_ONLY_ACL)
            first.delete(deleted_later)
            text = decode_recording(operator.get_bytes(f"/api/recording/file?from={begin}&to={end}").decode())
            first.delete(root, recursive=True)
    finally:
        stack.stop()
    for expected in ("public-member", '"topic":"events"', '"topic":"diagram"'):
        assert expected in text, f"{expected} is missing from the file:\n{text}"
    for secret in (
        SECRET_NAME.encode(),
        SECRET_DATA,
        f"{SECRET_NAME}-protected".encode(),
        f"{SECRET_NAME}-deleted".encode(),
    ):
        assert secret.decode() not in text.lower()
        assert base64.b64encode(secret).decode() not in text
