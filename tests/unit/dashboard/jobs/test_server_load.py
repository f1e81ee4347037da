"""Test the sizes of a job's transactions, what it reads, and the warning about a large addition."""

import asyncio
from contextlib import aclosing

import pytest

from dashboard.jobs.plans import applier, write_warnings
from dashboard.jobs.transfers.decisions import TransferRules
from dashboard.jobs.transfers.read_ahead import read_ahead
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.jobs.support import PlannedJob, create_move, make_copy


@pytest.fixture(autouse=True)
def _use_real_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(applier, "MAX_BATCH_OPERATIONS", 500)


def build_tree(sizes: list[int]) -> FakeTree:
    tree = FakeTree(page_size=1_000)
    for number, size in enumerate(sizes):
        tree.add(f"/a/n{number:03}", bytes(size))
    return tree


async def test_large_job_fills_transactions_to_64_kb_or_with_one_value() -> None:
    tree = build_tree([4_000] * 250 + [100_000] * 2 + [4_000] * 50)
    await make_copy(tree).run()
    assert tree.contents("/copy") == tree.contents("/a")
    assert all(sum(len(op.data or b"") for op in ops) <= 64_000 or len(ops) == 1 for ops, _ in tree.batches)
    assert len(tree.batches) < 30


@pytest.mark.parametrize("sizes", [[4_000] * 180, [10] * 399])
async def test_copy_and_move_that_fit_one_transaction_stay_atomic(sizes: list[int]) -> None:
    tree = build_tree(sizes)
    await make_copy(tree).run()
    await PlannedJob(tree, create_move, "/a", "/moved", TransferRules()).run()
    assert [is_atomic for _, is_atomic in tree.batches] == [True, True]


@pytest.mark.parametrize(
    ("copied_bytes", "other_bytes", "warns"), [(1_001, 3_000, True), (1_000, 0, False), (1_001, 3_003, False)]
)
async def test_preview_warns_about_much_data_for_this_tree(
    copied_bytes: int, other_bytes: int, warns: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(write_warnings, "LARGE_GROWTH_BYTES", 1_000)
    tree = build_tree([copied_bytes])
    tree.add("/other", bytes(other_bytes))
    assert ("warnings" in (await make_copy(tree).plan()).report) == warns


@pytest.mark.parametrize(("destination", "reads_values"), [("/copy", False), ("/other", True)])
async def test_dry_run_reads_values_only_to_compare_them(destination: str, reads_values: bool) -> None:
    tree = build_tree([10])
    tree.add("/other")
    job = make_copy(tree, destination)
    await job.plan()
    pages = [params for method, params, _ in tree.calls if method == "subtree.page" and params["path"] == "/a"]
    assert any(params.get("data", True) for params in pages) == reads_values
    await job.run()
    assert tree.contents(destination) == tree.contents("/a")


async def test_next_batch_is_prepared_during_a_write_but_no_further() -> None:
    taken = []

    async def produce():
        for number in range(1_200):
            taken.append(number)
            yield number
        raise LookupError

    async with aclosing(read_ahead(produce(), lambda number: 0)) as numbers:
        received = [await anext(numbers)]
        for _ in range(100):
            await asyncio.sleep(0)
        assert len(taken) == 1_000
        with pytest.raises(LookupError):
            async for number in numbers:
                received.append(number)
    assert received == list(range(1_200))
