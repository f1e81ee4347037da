"""What was exported, made again: as it was, dry, cut off."""

from __future__ import annotations

from dashboard.jobs.delete import Deletion
from tests.jobs.forest import Forest
from tests.jobs.support import READ_ONLY, SMALL, exported, importing, stopped, working


async def test_an_export_makes_the_same_again() -> None:
    forest = Forest(*SMALL)
    forest.set("/a/b/c", b"\x00\xff\n")
    forest.set("/a/b/d", None)
    forest.nodes["/a/f"].acl = READ_ONLY
    text, before = await exported(forest, "/a"), forest.contents("/a")
    await Deletion(working(forest), "/a", 8).run()
    outcome = await importing(forest, text, "/a").run()
    assert outcome.message == "Imported 8 of 8 znodes to /a." and forest.contents("/a") == before


async def test_what_may_have_been_null_or_empty_is_the_same_as_both() -> None:
    """Files of format 1 do not tell them apart."""
    forest = Forest(*SMALL)
    text = b"""{"zooscope":"export","format":1,"path":"/a","acl":false}
{"path":""}
{"path":"e"}
{"end":true,"znodes":2}
"""
    for data, same in ((None, True), (b"", True), (b"x", False)):
        forest.set("/a/e", data)
        outcome = await importing(forest, text, "/a", dry=True).run()
        assert (outcome.report["counts"]["same"] == 2) == same
    await importing(forest, text, "/new").run()
    assert forest.nodes["/new/e"].data == b""


async def test_a_dry_run_changes_nothing_and_says_all() -> None:
    forest = Forest(*SMALL)
    text = await exported(forest, "/a")
    forest.set("/a/e", b"mine")
    forest.nodes.pop("/a/b/c")
    forest.steps.clear()
    outcome = await importing(forest, text, "/a", dry=True).run()
    assert forest.steps == [] and outcome.state == "done"
    assert outcome.message == (
        "1 znode would be created, 0 overwritten; 6 are identical, 0 would be skipped, 1 is in conflict. "
        "First new znodes: /a/b/c. Nothing was changed."
    )
    assert outcome.report["differences"] == [
        {"path": "b/c", "status": "create"},
        {"path": "e", "status": "conflict", "differs": ["data"]},
    ]
    outcome = await importing(forest, text, "/a", dry=True, existing="overwrite").run()
    assert "1 overwritten" in outcome.message


async def test_a_file_that_was_cut_is_refused_before_anything_is_done() -> None:
    forest = Forest(*SMALL)
    text = await exported(forest, "/a")
    for cut in (text[:-30], text.rpartition(b"{")[0], b"", text.replace(b'"e"', b'"E"')):
        assert await stopped(importing(forest, cut, "/new").run()) == "bad-request"
    assert forest.steps == [] and "/new" not in forest.nodes


async def test_the_root_is_exported_without_zookeepers_own() -> None:
    text = await exported(Forest(*SMALL), "/")
    assert b"other" in text and b"zookeeper" not in text
