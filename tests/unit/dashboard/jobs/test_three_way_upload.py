"""An upload compares the files, the tree, and what the account has last uploaded."""

import io
import random
from typing import Any

import pytest

from dashboard.cli.jobs import write_differences
from dashboard.jobs.operations.directory_diff import DirectoryDiff
from dashboard.jobs.operations.upload import Upload, build_upload_rules
from dashboard.jobs.operations.zip_source import ZipSource
from dashboard.jobs.running.context import JobFailedError, ResultLostError
from dashboard.jobs.transfers.policy import TransferOptions
from dashboard.live.bridge_connection import CallError
from tests.support.zip_files import make_zip
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.jobs.support import (
    MemoryBaseline,
    PlannedJob,
    failure_code,
    list_open_questions,
    make_context,
)
from zkbridge.protocol.base import ErrorInfo

type Files = dict[str, bytes]

LFS_POINTER = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"0f" * 32 + b"\nsize 12345\n"


class Pipeline:
    """An account that uploads to /c."""

    def __init__(self, *paths: str) -> None:
        self.tree = FakeTree(*paths)
        self.baseline = MemoryBaseline()

    @property
    def values(self) -> Files:
        return {path[1:]: data for path, (data, _, _) in self.tree.contents("/c").items() if data}

    def prepare(self, files: Files, drift: str = "fail", *, delete: bool = True) -> PlannedJob:
        source = ZipSource(io.BytesIO(make_zip(files)))
        options = TransferOptions(source, "/c", build_upload_rules(), delete_extra=delete, has_fixed_rules=True)
        return PlannedJob(self.tree, Upload, options, self.baseline, answers={"drift": drift, "replace_all": True})

    async def upload(self, files: Files, drift: str = "fail", *, delete: bool = True) -> dict[str, Any]:
        return (await self.prepare(files, drift, delete=delete).run()).report

    async def diff(self, files: Files) -> dict[str, Any]:
        source = ZipSource(io.BytesIO(make_zip(files)))
        return (await DirectoryDiff(make_context(self.tree), "/c", source, self.baseline).run()).report

    def write(self, path: str, data: bytes | None) -> None:
        """Change a znode as another client would. None deletes it."""
        if data is None:
            self.tree.nodes.pop(f"/c/{path}", None)
        elif f"/c/{path}" in self.tree.nodes:
            self.tree.set(f"/c/{path}", data)
        else:
            self.tree.add(f"/c/{path}", data)


def list_sides(report: dict[str, Any]) -> dict[str, str]:
    return {row["path"]: row.get("side", "") for row in report["differences"]}


@pytest.mark.parametrize("drift", ["fail", "keep", "overwrite"])
@pytest.mark.parametrize(
    ("last", "file", "znode", "side"),
    [
        (b"1", b"2", b"1", "file"),
        (b"1", None, b"1", "file"),
        (None, b"2", None, "file"),
        (b"1", b"1", b"3", "znode"),
        (None, None, b"3", "znode"),
        (b"1", b"1", None, "znode"),
        (b"1", b"2", None, "both"),
        (b"1", b"2", b"3", "both"),
        (b"1", None, b"3", "both"),
        (None, b"2", b"3", "both"),
    ],
)
async def test_outcome_depends_on_the_changed_side(
    last: bytes | None, file: bytes | None, znode: bytes | None, side: str, drift: str
) -> None:
    pipeline = Pipeline()
    await pipeline.upload({"other": b"x"} | ({"a": last} if last else {}))
    pipeline.write("a", znode)
    files = {"other": b"x"} | ({"a": file} if file else {})
    entries = dict(pipeline.baseline)
    assert list_sides(await pipeline.diff(files)) == {"a": side}
    job = pipeline.prepare(files, drift)
    is_conflict = side == "both" and znode is not None
    assert list_open_questions(await job.plan()) == (["drift"] if is_conflict and drift == "fail" else [])
    assert pipeline.baseline == entries
    if is_conflict and drift == "fail":
        assert await failure_code(job.run()) == "needs-choice"
        return
    report = (await job.run()).report
    is_applied = side == "file" or znode is None or drift == "overwrite"
    assert pipeline.values.get("a") == (file if is_applied else znode)
    assert report.get("incomplete", False) == (is_conflict and drift == "keep")
    assert list_sides(await pipeline.diff(files)) == ({} if is_applied else {"a": side})
    if not is_applied:
        assert list_sides(report) == {"a": side}


@pytest.mark.parametrize(("drift", "remaining"), [("keep", {"": b"own", "old": b"1"}), ("overwrite", {})])
async def test_first_upload_overwrites_but_asks_before_it_deletes(drift: str, remaining: Files) -> None:
    pipeline = Pipeline()
    pipeline.tree.add("/c", b"own")
    for name in ("a", "old"):
        pipeline.write(name, b"1")
    assert await failure_code(pipeline.upload({"a": b"2"})) == "needs-choice"
    assert "incomplete" not in await pipeline.upload({"a": b"2"}, drift)
    assert pipeline.values == {"a": b"2", **remaining}


async def test_revert_of_a_committed_hotfix_is_applied() -> None:
    pipeline = Pipeline()
    await pipeline.upload({"a": b"1"})
    pipeline.write("a", b"hotfix")
    assert (await pipeline.upload({"a": b"hotfix"}))["baseline_change_count"] == 1
    assert "baseline_change_count" not in await pipeline.upload({"a": b"hotfix"})
    await pipeline.upload({"a": b"1"})
    assert pipeline.values == {"a": b"1"}


async def test_deleted_directory_keeps_another_clients_child() -> None:
    pipeline = Pipeline()
    await pipeline.upload({"a": b"1", "used/file": b"1", "unused/deep/file": b"1", "empty/": b""})
    pipeline.write("used/secret", b"by hand")
    await pipeline.upload({"a": b"1"})
    assert pipeline.tree.list_subtree("/c") == ["/c", "/c/a", "/c/empty", "/c/used", "/c/used/secret"]


async def test_deleted_file_whose_znode_has_got_a_child_is_a_conflict() -> None:
    pipeline = Pipeline()
    await pipeline.upload({"a": b"1", "b": b"1"})
    pipeline.write("b/child", b"by hand")
    assert await failure_code(pipeline.upload({"a": b"1"})) == "needs-choice"


async def test_deleted_file_with_an_ignored_child_is_incomplete_without_drift() -> None:
    pipeline = Pipeline()
    files = {".zooscopeignore": b"child\n", "a": b"1"}
    await pipeline.upload(files | {"b": b"1"})
    pipeline.write("b/child", b"by hand")
    dry_run = await pipeline.prepare(files).plan()
    assert dry_run.report["incomplete"]
    assert "questions" not in dry_run.report
    assert "/c/b" in str(dry_run.report["warnings"])


async def test_deleted_data_file_clears_the_data_only_with_delete() -> None:
    pipeline = Pipeline()
    await pipeline.upload({"a/zknode.data": b"own", "a/b": b"1"})
    await pipeline.upload({"a/b": b"1"}, delete=False)
    assert pipeline.values == {"a": b"own", "a/b": b"1"}
    await pipeline.upload({"a/b": b"1"})
    assert pipeline.values == {"a/b": b"1"}


async def test_missing_data_file_is_not_a_broken_file() -> None:
    pipeline = Pipeline()
    pipeline.tree.add("/c", b'{"trusted":true}')
    files = {"a": b"1"}
    assert not (await pipeline.diff(files)).get("invalid_files")
    await pipeline.upload(files | {"zknode.data": b'{"trusted":true}'})
    assert (await pipeline.diff(files | {"zknode.data": b""}))["invalid_files"]
    assert not (await pipeline.diff(files)).get("invalid_files")
    await pipeline.upload(files)
    assert pipeline.values == files


async def test_entries_follow_each_batch() -> None:
    pipeline = Pipeline("/c")
    pipeline.tree.is_denied = lambda op: op.path == "/c/z"
    with pytest.raises(JobFailedError):
        await pipeline.upload(dict.fromkeys("abcdz", b"1"))
    assert pipeline.values
    assert pipeline.baseline.keys() == set(pipeline.tree.list_subtree("/c"))
    assert not pipeline.baseline.pending


GOOD_FILES = {"a": b"v0", "deleted": b"v0"}
BAD_FILES = {"a": b"v1", "created": b"v1"}


async def lose_a_batch(*, is_committed: bool) -> Pipeline:
    """Upload `GOOD_FILES`, and then `BAD_FILES` without getting the result of the first batch."""

    def lose_request(_: object) -> None:
        raise CallError(ErrorInfo("unknown", "The connection to the cluster was lost."))

    pipeline = Pipeline()
    await pipeline.upload(GOOD_FILES)
    with pytest.MonkeyPatch.context() as patch:
        if is_committed:
            patch.setattr(pipeline.tree, "loses_result", lambda ops: True)
        else:
            patch.setattr(pipeline.tree, "before_batch", lose_request)
        with pytest.raises(ResultLostError):
            await pipeline.upload(BAD_FILES)
    assert pipeline.values == GOOD_FILES | (BAD_FILES if is_committed else {})
    return pipeline


@pytest.mark.parametrize("is_committed", [True, False])
@pytest.mark.parametrize("files", [GOOD_FILES, BAD_FILES, {"a": b"v2"}])
async def test_upload_after_a_lost_batch_applies_the_files(files: Files, is_committed: bool) -> None:
    pipeline = await lose_a_batch(is_committed=is_committed)
    await pipeline.upload(files)
    assert pipeline.values == files
    assert not pipeline.baseline.pending


@pytest.mark.parametrize("files", [GOOD_FILES, BAD_FILES])
async def test_upload_after_a_lost_batch_and_a_hotfix_asks(files: Files) -> None:
    pipeline = await lose_a_batch(is_committed=True)
    pipeline.write("a", b"hotfix")
    assert await failure_code(pipeline.upload(files)) == "needs-choice"


async def test_rejected_batch_does_not_forget_a_lost_one() -> None:
    pipeline = await lose_a_batch(is_committed=True)
    pipeline.tree.is_denied = lambda op: True
    with pytest.raises(JobFailedError):
        await pipeline.upload({"a": b"v2"})
    pipeline.tree.is_denied = lambda op: False
    await pipeline.upload(GOOD_FILES)
    assert pipeline.values == GOOD_FILES


async def test_ignored_znodes_are_left_alone() -> None:
    pipeline = Pipeline()
    pipeline.tree.add("/c", b"trusted")
    for name in ("schema.xml", "overlay.json", "gone/overlay.json", "state/a"):
        pipeline.write(name, b"solr")
    pipeline.tree.add("/c/secret", b"hunter2", unreadable=True)
    before = pipeline.values
    files = {
        ".zooscopeignore": b"/zknode.data\n*.xml\n!config.xml\noverlay.json\n/state\nsecret\n",
        "lang/.zooscopeignore": b"!words.xml\n",
        **dict.fromkeys(["schema.xml", "new.xml", "secret", "config.xml", "lang/words.xml"], b"git"),
    }
    await pipeline.upload(files, "overwrite")
    assert pipeline.values == before | dict.fromkeys(["config.xml", "lang/words.xml"], b"git")
    pipeline.tree.nodes["/c/gone"].sequence_counter = 1
    report = await pipeline.diff(files)
    assert (list_sides(report), report.get("incomplete")) == ({}, None)


@pytest.mark.parametrize("files", [{}, {"secret": b"old"}, {"secret/child": b"old"}])
async def test_omitted_unreadable_znode_does_not_make_a_diff_incomplete(files: Files) -> None:
    pipeline = Pipeline()
    pipeline.tree.add("/c/secret", b"hunter2", unreadable=True, unlisted=1)
    assert (await pipeline.diff(files))["incomplete"]
    report = await pipeline.diff(files | {".zooscope-omitted.txt": b"/secret: unreadable or redacted\n"})
    assert (list_sides(report), report.get("incomplete")) == ({}, None)


async def test_lfs_pointer_is_refused() -> None:
    pipeline = Pipeline("/c")
    assert await failure_code(pipeline.upload({"model.bin": LFS_POINTER})) == "bad-request"
    assert await failure_code(pipeline.diff({"model.bin": LFS_POINTER})) == "bad-request"
    await pipeline.upload({"README": LFS_POINTER + b"A pointer looks like this."})


@pytest.mark.parametrize("placeholder", [{}, {"shared/": b""}])
async def test_nothing_is_deleted_below_a_submodule_that_was_not_fetched(placeholder: Files) -> None:
    pipeline = Pipeline()
    files = {".gitmodules": b'[submodule "x"]\n\tpath = shared\n[submodule "y"]\n\tpath = theme\n', "a": b"1"}
    await pipeline.upload(files | {"shared/a": b"1", "shared/b": b"1"})
    assert await failure_code(pipeline.upload(files | placeholder, "overwrite")) == "bad-request"
    await pipeline.upload(files | {"shared/a": b"1"})
    assert pipeline.values.keys() == {"a", "shared/a"}


async def test_names_that_differ_only_in_normalization_do_not_replace_each_other() -> None:
    pipeline = Pipeline()
    await pipeline.upload({"caf\u00e9": b"1"})
    decomposed = {"cafe\u0301": b"1"}
    assert await failure_code(pipeline.upload(decomposed)) == "bad-request"
    await pipeline.upload(decomposed, delete=False)
    await pipeline.upload(decomposed)
    assert pipeline.values == decomposed


@pytest.mark.parametrize("seed", range(40))
async def test_commits_and_other_clients_lose_nothing_silently(seed: int) -> None:
    """Mix commits, reverts and committed hotfixes with other clients' writes.

    The model has no digests. It knows which values another client has written, and which paths have a commit that no
    upload has applied. Every new value is unique, so a value identifies its author.
    """
    generator = random.Random(seed)
    paths = ["a", "b", "d/a", "d/b", "d/e/a", "f/a"]
    pipeline = Pipeline()
    commits = [{"fixed": b"x", "a": b"first", "d/a": b"first"}]
    await pipeline.upload(commits[0])
    delivered = dict(commits[0])
    foreign: Files = {}
    for number in range(60):
        path, files = generator.choice(paths), dict(commits[-1])
        action = generator.choice(["edit", "remove", "revert", "adopt", "write", "delete", "upload", "upload"])
        if action in ("write", "delete"):
            pipeline.write(path, f"client {number}".encode() if action == "write" else None)
            foreign = {name: data for name, data in pipeline.values.items() if name == path or name in foreign}
        elif action == "edit":
            commits.append(files | {path: f"commit {number}".encode()})
        elif action == "remove":
            commits.append({name: data for name, data in files.items() if name != path})
        elif action == "revert":
            commits.append(generator.choice(commits))
        elif action == "adopt":
            commits.append(files | {name: data for name, data in foreign.items() if name == path})
        else:
            drift = generator.choice(["fail", "fail", "fail", "keep", "overwrite"])
            before = pipeline.values
            changed = {name for name in paths if files.get(name) != delivered.get(name)}
            conflicts = {name for name in changed if name in foreign and foreign[name] != files.get(name)}
            if conflicts and drift == "fail":
                assert await failure_code(pipeline.upload(files, drift)) == "needs-choice"
                assert pipeline.values == before
                continue
            report = await pipeline.upload(files, drift)
            assert pipeline.values == (files if drift == "overwrite" else files | foreign)
            left_out = conflicts if drift == "keep" else set()
            assert report.get("incomplete", False) == bool(left_out)
            delivered = {name: data for name, data in files.items() if name not in left_out} | {
                name: data for name, data in delivered.items() if name in left_out
            }
            foreign = {name: data for name, data in pipeline.values.items() if data != files.get(name)}


async def test_znode_that_is_older_than_the_first_upload_is_not_called_changed() -> None:
    pipeline = Pipeline("/c", "/c/legacy")
    pipeline.write("legacy", b"old")
    await pipeline.upload({"a": b"1"}, delete=False)

    report = await pipeline.upload({"a": b"1"})
    printed = io.StringIO()
    write_differences({"kind": "subtree.upload", "path": "/c", "parameters": {}, "report": report}, printed)
    assert "/c/legacy" in printed.getvalue()
    assert "changed" not in printed.getvalue()

    source = ZipSource(io.BytesIO(make_zip({"a": b"1"})))
    diff = await DirectoryDiff(make_context(pipeline.tree), "/c", source, pipeline.baseline).run()
    assert diff.report["counts"]["only-left"] == 1
    assert "Changed" not in diff.message
