"""/api/find, and reading at a point in time."""

import base64
import time
from typing import Any

import pytest

from tests.unit.dashboard.support import FakeHub, SignedInUser, problem


def entry(path: str, data: bytes = b"", **fields: Any) -> dict[str, Any]:
    stat = {"kind": "persistent", "version": 0, "aversion": 0, "czxid": "0x1", "mzxid": "0x1", "mtime": 1}
    return {"path": path, "data": base64.b64encode(data).decode(), **stat, **fields}


@pytest.mark.parametrize(
    ("query", "paths", "omitted_count"),
    [
        ("", ["/a", "/a/job-1", "/a/job-2", "/a/locked"], 2),
        ("&depth=1", ["/a", "/a/job-1", "/a/job-2", "/a/locked"], 0),
        ("&pattern=job-*", ["/a/job-1", "/a/job-2"], 2),
        ("&pattern=job", [], 2),
        ("&data=a.c", ["/a/job-1"], 3),
        ("&data=xyz", ["/a/job-2"], 3),
        ("&data=Xyz", [], 3),
        ("&data=xyz&syntax=regex", [], 3),
        ("&data=a.c&syntax=regex", ["/a/job-1", "/a/job-2"], 3),
        ("&pattern=job-*&older_than_seconds=3600", ["/a/job-1"], 2),
        ("&min_children=3", ["/a"], 3),
        ("&with_data=true", ["/a", "/a/job-1", "/a/job-2"], 3),
    ],
)
async def test_filters_select_znodes_and_count_what_they_cannot_check(
    viewer: SignedInUser, hub: FakeHub, query: str, paths: list[str], omitted_count: int
) -> None:
    hub.outcome = {
        "entries": [
            entry("/a", children=3),
            entry("/a/job-1", b"a.c"),
            entry("/a/job-2", b"abc XYZ", mtime=int(time.time() * 1000)),
            entry("/a/locked", unreadable=True, unlisted=2),
        ]
    }
    found = (await viewer.browser.get(f"/api/find?path=/a{query}")).json()
    assert ([znode["path"] for znode in found["znodes"]], found["omitted_count"]) == (paths, omitted_count)


@pytest.mark.parametrize(
    ("pzxid", "paths", "omitted_count"), [("0x5", ["/a/lock"], 0), ("0x7", [], 1), ("0x9", [], 0)], ids=str
)
async def test_change_of_children_is_dated_by_the_writes_around_it(
    viewer: SignedInUser, hub: FakeHub, pzxid: str, paths: list[str], omitted_count: int
) -> None:
    entries = [
        entry("/a", mzxid="0x6"),
        entry("/a/lock", pzxid=pzxid),
        entry("/a/new", mzxid="0x8", mtime=int(time.time() * 1000)),
    ]
    hub.outcomes = {
        "subtree.page": {"entries": entries},
        "history.read": {"changes": [], "horizon": "0x10"},
        "history.restorable": {"missing_count": 0},
    }
    found = (await viewer.browser.get("/api/find?path=/a&pattern=lock&older_than_seconds=60")).json()
    assert ([znode["path"] for znode in found["znodes"]], found["omitted_count"]) == (paths, omitted_count)


async def test_old_parents_are_dated_in_one_walk_that_names_none(viewer: SignedInUser, hub: FakeHub) -> None:
    """A request that named a masked path would be refused."""
    children = {"old": {}, "busy": {"mtime": int(time.time() * 1000)}, "closed": {"unreadable": True}}
    entries = [entry("/a", children=3)]
    for name, fields in children.items():
        entries += [entry(f"/a/p-{name}", children=1), entry(f"/a/p-{name}/child", **fields)]
    hub.outcome = {"entries": entries}
    found = (await viewer.browser.get("/api/find?path=/a&pattern=p-*&older_than_seconds=60")).json()
    assert [znode["path"] for znode in found["znodes"]] == ["/a/p-old"]
    assert [params["path"] for method, params, _ in hub.calls if method == "subtree.page"] == ["/a", "/a"]


async def test_missing_znode_returns_404(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {"entries": []}
    response = await viewer.browser.get("/api/find?path=/a")
    assert response.status_code == 404
    assert problem(response) == "no-znode"


@pytest.mark.parametrize("query", ["path=a", "path=/a/", "path=/a&at=1&min_children=1", ""])
async def test_invalid_query_is_rejected(viewer: SignedInUser, hub: FakeHub, query: str) -> None:
    response = await viewer.browser.get(f"/api/find?{query}")
    assert response.status_code == 400
    assert not hub.calls


STATUS = {"state": "live", "since": 1.0, "cluster": "demo", "epoch": 1}


@pytest.mark.parametrize("endpoint", ["find", "data", "decoded", "export"])
async def test_time_in_a_gap_of_the_history_is_refused(operator: SignedInUser, hub: FakeHub, endpoint: str) -> None:
    hub.topics["status"] = STATUS
    hub.outcome = {"changes": [{"id": "1-ffffffff", "zxid": "0x1", "kind": "gap", "since": 1_000, "at": 9_000}]}
    response = await operator.browser.get(f"/api/{endpoint}?path=/a&at=5000")
    assert problem(response) == "no-recording"
    assert not hub.get_calls("history.subtree")


async def test_time_in_the_current_outage_is_refused(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.topics["status"] = STATUS | {"state": "stale", "stale_since": 5_000}
    hub.outcomes = {"history.read": {"changes": []}, "history.subtree": {"entries": [entry("/a")], "before": "1-0"}}
    assert (await viewer.browser.get("/api/find?path=/a&at=4000")).status_code == 200
    assert problem(await viewer.browser.get("/api/find?path=/a&at=6000")) == "no-recording"
