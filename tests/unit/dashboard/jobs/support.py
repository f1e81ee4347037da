"""Helpers that build jobs on a `FakeTree`."""

import io
from collections.abc import Callable, Mapping
from typing import Any

import msgspec
import pytest

from dashboard.jobs.choices import CHOICES
from dashboard.jobs.formats.export_file import FORMAT_VERSION, ExportWriter, Header
from dashboard.jobs.operations.copy import Transfer
from dashboard.jobs.operations.move import Move
from dashboard.jobs.plans.operation import SubtreeOperation
from dashboard.jobs.running.baseline import Baseline
from dashboard.jobs.running.context import BridgeClient, JobContext, JobFailedError, Outcome
from dashboard.jobs.running.report import StoredReport
from dashboard.jobs.running.saved_plan import CHANGES_SECTION
from dashboard.jobs.sources import FileSource, LiveSource
from dashboard.jobs.subtree import relative_path
from dashboard.jobs.transfers.decisions import TransferRules
from dashboard.jobs.transfers.exclusions import Exclusions
from dashboard.jobs.transfers.policy import TransferOptions
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.prefixes import covers

SMALL_TREE = ("/a/b/c", "/a/b/d", "/a/e", "/a/f/g/h", "/other")
SESSION = "0x100000f0a0001"
READ_ONLY = [AclEntry("world", "anyone", "r")]


class MemoryPlanStorage(dict[tuple[str, int], bytes]):
    async def save(self, section: str, pages: Mapping[int, bytes]) -> None:
        self.update({(section, number): content for number, content in pages.items()})

    async def remove(self, section: str, number: int) -> None:
        del self[section, number]

    async def load(self, section: str, number: int) -> bytes:
        return self[section, number]

    async def count_pages(self, section: str) -> int:
        return sum(name == section for name, _ in self)

    async def discard(self) -> None:
        for key in [key for key in self if key[0] != CHANGES_SECTION]:
            del self[key]


class MemoryBaseline(dict[str, str]):
    """A `BaselineStorage`, which maps absolute paths to entries."""

    def __init__(self) -> None:
        self.pending: dict[str, str] = {}

    async def load(self, root: str) -> Baseline:
        entries, pending = (
            {relative_path(path, root): entry for path, entry in group.items() if covers(root, path)}
            for group in (self, self.pending)
        )
        return Baseline(root, b"key", entries, pending)

    async def save(self, written, unwritten, pending) -> None:
        for path, entry in {**unwritten, **written}.items():
            self.pending.pop(path, None)
            if entry is None:
                self.pop(path, None)
            else:
                self[path] = entry
        self.pending = {path: entry for path, entry in {**self.pending, **pending}.items() if entry is not None}


def make_context(tree: FakeTree) -> JobContext:
    return JobContext(BridgeClient(tree), MemoryPlanStorage())


class PlannedJob:
    """A dry run, and the ``operation`` that applies it. ``create`` takes a context and the remaining arguments.

    The job's request has ``answers``, and each choice that one of the arguments has as a field.
    """

    def __init__(
        self,
        tree: FakeTree,
        create: Callable[..., SubtreeOperation],
        *arguments: Any,
        answers: dict[str, Any] | None = None,
        **options: Any,
    ) -> None:
        self.context = make_context(tree)
        planner_context = JobContext(BridgeClient(tree), self.context.plan_storage)
        holders = [*arguments, *(argument.rules for argument in arguments if isinstance(argument, TransferOptions))]
        request = {name: getattr(holder, name) for holder in holders for name in CHOICES if hasattr(holder, name)}
        self.context.request = planner_context.request = request | (answers or {})
        self.operation = create(self.context, *arguments, **options)
        self._planner = create(planner_context, *arguments, **options)

    @property
    def report(self) -> dict[str, Any]:
        """The report of ``operation``, even if it has stopped early."""
        assert self.context.partial_report is not None
        return self.context.partial_report.serialize()

    @property
    def conflicts(self) -> dict[str, str]:
        return {row["path"]: row["differs"][0] for row in self.report["differences"] if row["status"] == "conflict"}

    async def plan(self) -> Outcome:
        self.dry_run = await self._planner.run()
        self.context.approved = msgspec.convert(self.dry_run.report, StoredReport)
        return self.dry_run

    async def run(self) -> Outcome:
        """Apply the plan, after making one if there is none yet."""
        if self.context.approved is None:
            await self.plan()
        return await self.operation.run()


def _pop_rules(options: dict[str, Any]) -> TransferRules:
    return TransferRules(**{name: options.pop(name) for name in TransferRules.__struct_fields__ if name in options})


def make_copy(tree: FakeTree, destination: str = "/copy", *, source: str = "/a", **options: Any) -> PlannedJob:
    """``options`` are the fields of `TransferRules` and the fields of `TransferOptions`, and any other ``answers``."""
    rules = _pop_rules(options)
    live_source = LiveSource(BridgeClient(tree), source)
    exclusions = Exclusions(
        options.pop("excluded", ()),
        options.pop("excluded_znodes", ()),
        options.pop("only", None),
        options.pop("exceptions", ()),
    )
    answers = options.pop("answers", None)
    transfer_options = TransferOptions(live_source, destination, rules, exclusions, **options)
    return PlannedJob(tree, Transfer, transfer_options, "Copied", answers=answers)


def create_move(context: JobContext, source: str, destination: str, rules: TransferRules, **options: Any) -> Move:
    return Move(context, TransferOptions(LiveSource(context.client, source), destination, rules, **options))


def list_open_questions(dry_run: Outcome) -> list[str]:
    return [question["parameter"] for question in dry_run.report.get("questions", ()) if question["is_open"]]


async def failure_code(job: Any) -> str:
    """Await a job that must fail, and return its problem code."""
    with pytest.raises(JobFailedError) as error:
        await job
    return error.value.info.code


async def export_subtree(tree: FakeTree, root: str) -> bytes:
    writer = ExportWriter()
    content = writer.encode_header(Header("export", FORMAT_VERSION, root))
    async for items, _ in BridgeClient(tree).iterate_pages(root):
        content += writer.encode_znodes(items)
    return content + writer.encode_trailer()


def make_import(tree: FakeTree, content: bytes, destination: str, **options: Any) -> PlannedJob:
    rules = _pop_rules(options)
    source = FileSource(io.BytesIO(content), acl=True)
    return PlannedJob(tree, Transfer, TransferOptions(source, destination, rules, **options), "Imported")
