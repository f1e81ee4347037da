"""Tests for splitting a batch of znode reads into requests of limited size."""

from __future__ import annotations

from zkbridge.mirror.batch import ASSUMED_DATA_BYTES, Batch
from zkbridge.mirror.walk import MAX_PATH_CHARACTERS, TARGET_REPLY_BYTES
from zkbridge.model.znode import Znode
from zkbridge.zookeeper.errors import NO_NODE

# The paths whose data is read, and the paths whose children are listed.
Request = tuple[list[str], list[str]]


def collect_requests(batch: Batch, states: dict[str, Znode], chroot_length: int = 0) -> list[Request]:
    """Return all requests of a batch, answering each with NoNode."""
    requests: list[Request] = []
    while (request := batch.next_request(states.get, chroot_length)) is not None:
        assert not batch.is_complete
        assert batch.pending_replies == 1
        requests.append(request)
        data_paths, children_paths = request
        batch.add_reply(data_paths, children_paths, [NO_NODE] * (len(data_paths) + len(children_paths)))
    assert batch.is_complete
    assert batch.pending_replies == 0
    return requests


def test_large_znodes_are_read_a_few_at_a_time() -> None:
    states = {f"/heavy/{n:02}": Znode(data_length=300_000) for n in range(20)}
    requests = collect_requests(Batch([], list(states), []), states)
    assert [len(data) for data, _ in requests] == [3] * 6 + [2]
    assert [path for data, _ in requests for path in data] == list(states)


def test_znode_above_target_size_is_read_alone() -> None:
    states = {
        "/a": Znode(data_length=2 * TARGET_REPLY_BYTES),
        "/b": Znode(data_length=2 * TARGET_REPLY_BYTES),
        "/c": Znode(),
    }
    assert collect_requests(Batch([], ["/c", "/a", "/b", "/a"], []), states) == [
        (["/c"], []),
        (["/a"], []),
        (["/b"], []),
    ]


def test_requests_assume_a_default_size_for_unknown_znodes() -> None:
    requests = collect_requests(Batch([], [f"/new/{n}" for n in range(1_000)], []), {})
    assert all(len(data) <= TARGET_REPLY_BYTES / ASSUMED_DATA_BYTES for data, _ in requests)


def test_listings_are_sized_by_child_count() -> None:
    states = {f"/p{n}": Znode(num_children=20_000) for n in range(3)}
    requests = collect_requests(Batch([], ["/p0", "/p1"], list(states)), states)
    assert requests == [([], ["/p0"]), ([], ["/p1"]), (["/p0", "/p1"], ["/p2"])]


def test_long_paths_limit_request_size() -> None:
    paths = [f"/{n:04}{'x' * 5_000}" for n in range(300)] + ["/" + "y" * 400_000]
    for chroot_length in (0, 2_000):
        requests = collect_requests(Batch([], paths, []), {}, chroot_length)
        assert all(
            sum(len(path) + chroot_length for path in data) <= MAX_PATH_CHARACTERS or len(data) == 1
            for data, _ in requests
        )


def test_empty_batch_is_complete() -> None:
    batch = Batch([], [], [])
    assert batch.is_complete
    assert batch.next_request({}.get) is None
    assert batch.is_complete
