"""Writes that survive a power cut."""

import errno
import os
import stat
from pathlib import Path

import pytest

from dashboard.core import state_dir
from zkbridge import files


@pytest.fixture
def synced(monkeypatch: pytest.MonkeyPatch) -> dict[int, object]:
    """What a power cut would leave, by inode: a file's size or a directory's entries, as of its last sync."""
    disk: dict[int, object] = {}

    def fsync(descriptor: int) -> None:
        status = os.fstat(descriptor)
        if stat.S_ISDIR(status.st_mode):
            disk[status.st_ino] = {name: os.stat(name, dir_fd=descriptor).st_ino for name in os.listdir(descriptor)}
        else:
            disk[status.st_ino] = status.st_size

    monkeypatch.setattr(os, "fsync", fsync)
    return disk


def assert_on_disk(synced: dict[int, object], directory: Path) -> None:
    assert synced[directory.stat().st_ino] == {path.name: path.stat().st_ino for path in directory.iterdir()}
    for path in directory.iterdir():
        if path.is_dir():
            assert_on_disk(synced, path)
        else:
            assert synced[path.stat().st_ino] == path.stat().st_size


def test_new_state_directory_is_on_disk_after_each_write(tmp_path: Path, synced: dict[int, object]) -> None:
    web = tmp_path / "state/web"
    state_dir.prepare(web, web / "secret-key")
    assert_on_disk(synced, tmp_path)
    for port in (80, 8000):
        state_dir.save_origin(web, f"http://localhost:{port}")
        assert_on_disk(synced, tmp_path)
        state_dir.save_connection(web, f"http://localhost:{port}", "token")
        assert_on_disk(synced, tmp_path)


def test_move_and_deletion_are_on_disk(tmp_path: Path, synced: dict[int, object]) -> None:
    (tmp_path / "download").mkdir()
    (tmp_path / "download/new").write_text("longer")
    (tmp_path / "export").write_text("old")
    files.move(tmp_path / "download/new", tmp_path / "export")
    assert_on_disk(synced, tmp_path)
    files.delete_file(tmp_path / "export")
    assert_on_disk(synced, tmp_path)


def test_write_keeps_an_existing_file_on_request(tmp_path: Path) -> None:
    for content in (b"first", b"second"):
        files.write_file(tmp_path / "key", content, overwrite=False)
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {"key": b"first"}


def test_write_fails_only_if_the_file_itself_cannot_be_synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fsync(descriptor: int) -> None:
        status = os.fstat(descriptor)
        if stat.S_ISDIR(status.st_mode) or status.st_size > len(b"old"):
            raise OSError(errno.EINVAL, "cannot sync")

    monkeypatch.setattr(os, "fsync", fsync)
    files.write_file(tmp_path / "settings", b"old")
    with pytest.raises(OSError, match="cannot sync"):
        files.write_file(tmp_path / "settings", b"longer")
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {"settings": b"old"}
