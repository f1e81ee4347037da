"""What ZooKeeper refuses, in words: each error has a code that people are answered with, and leaves nothing open."""

from __future__ import annotations

import pytest

from zkbridge.model.znode import Znode
from zkbridge.protocol.calls import PROBLEM_STATUS
from zkbridge.protocol.editing import AclEntry, CreateZnode, DeleteZnode, SetAcl, SetData
from zkbridge.zookeeper.command_client import UNKNOWN_OUTCOME_ERRORS
from zkbridge.zookeeper.error_messages import Change, StateAfterError, describe_identities, explain_error, shorten_path
from zkbridge.zookeeper.errors import BAD_VERSION, ERROR_NAMES, NOT_EMPTY
from zkbridge.zookeeper.requests import NO_AUTH, UNIMPLEMENTED

CHANGES: list[Change] = [
    CreateZnode("/a/b"),
    CreateZnode("/a/b", kind="ttl", ttl=1),
    SetData("/a/b", b"secret", 3),
    DeleteZnode("/a/b", 3),
    SetAcl("/a/b", [AclEntry("digest", "bob:secret", "r")], 3),
]
KNOWN = StateAfterError(Znode(version=5, aversion=6, num_children=1), Znode(owner=0xAB), [("digest", "bob:secret")])


@pytest.mark.parametrize("error", [*(code for code in ERROR_NAMES if code not in UNKNOWN_OUTCOME_ERRORS), -999])
@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize("now", [StateAfterError(), KNOWN], ids=["unknown", "known"])
def test_every_error_is_a_problem_in_words(error: int, change: Change, now: StateAfterError) -> None:
    problem = explain_error(error, change, change.path, now).problem
    assert problem.code in PROBLEM_STATUS and problem.code != "unknown"
    assert problem.message.endswith(".") and problem.hint.endswith(".")
    assert "secret" not in problem.message + problem.hint


@pytest.mark.parametrize(
    ("count", "words"), [(0, "has children,"), (1, "has 1 child,"), (2_000, "has 2,000 children,")]
)
def test_children_are_counted(count: int, words: str) -> None:
    assert (
        words
        in explain_error(
            NOT_EMPTY, DeleteZnode("/a", 0), "/a", StateAfterError(Znode(num_children=count))
        ).problem.message
    )


@pytest.mark.parametrize(
    ("asked", "now", "words"),
    [
        (5, 1, "/a is not at version 5: it is at version 1."),
        (1, 5, "/a is no longer at version 1: it is at version 5."),
        (5, None, "/a is not at version 5."),
    ],
)
def test_a_version_that_never_was_is_not_said_to_be_past(asked: int, now: int | None, words: str) -> None:
    found = StateAfterError(None if now is None else Znode(version=now, aversion=now))
    assert (
        explain_error(BAD_VERSION, SetData("/a", b"", asked), "/a", found).problem.message
        == f"{words} Nothing was changed."
    )
    acl = explain_error(BAD_VERSION, SetAcl("/a", [], asked), "/a", found).problem.message
    assert acl == f"The ACL of {words} Nothing was changed."


def test_who_the_bridge_is() -> None:
    assert "ip:10.0.0.1 and digest:bob." in describe_identities([("ip", "10.0.0.1"), ("digest", "bob:x")])
    assert "anonymous" in describe_identities([]) and "3.7" in describe_identities(None)
    denied = explain_error(
        NO_AUTH, DeleteZnode("/a/b", 0), "/a/b", StateAfterError(identities=[("ip", "10.0.0.1")])
    ).problem.message
    assert "The ACL of /a does not grant Zooscope the 'delete' permission" in denied and "ip:10.0.0.1" in denied


def test_the_setting_that_ttl_znodes_need_is_named() -> None:
    problem = explain_error(UNIMPLEMENTED, CreateZnode("/a", kind="ttl", ttl=1), "/a", StateAfterError()).problem
    assert problem.code == "unsupported" and "extendedTypesEnabled" in problem.message + problem.hint


def test_long_paths_are_shortened() -> None:
    assert shorten_path("/a") == "/a" and len(shorten_path("/" + "a" * 5_000)) < 120
