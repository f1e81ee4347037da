"""A change with an estimated zxid must not be attributed to whoever made the transaction with that zxid."""

from typing import Any

import pytest

from zkbridge.features.history.authors import Authors
from zkbridge.features.history.messages import Row
from zkbridge.zookeeper.command_client import UserWrite


@pytest.mark.parametrize(
    ("zxid", "kind", "name", "author"),
    [
        pytest.param(10, "acl", "a", "ann", id="same change"),
        pytest.param(11, "acl", "a", "ann", id="no other writer since"),
        pytest.param(10, "acl", "b", "", id="other path"),
        pytest.param(11, "acl", "b", "", id="other kind"),
        pytest.param(10, "created", "b", "", id="later change"),
        pytest.param(13, "acl", "a", "", id="another writer in between"),
    ],
)
def test_estimated_zxid_names_only_the_user_who_made_that_change(zxid: int, kind: Any, name: str, author: str) -> None:
    authors = Authors(lambda _: "", lambda _: ("", ""))
    for written, change in {10: ("acl", "/chroot/a"), 11: ("created", "/chroot/b"), 13: ("data", "/chroot")}.items():
        authors.attribute_to_user(UserWrite("ann", written, [change]), 7, "/chroot")
    row = authors.with_author(Row(zxid, 0, 1, kind, "/", name, is_exact=False))
    assert (row.author, row.session) == (author, 7 if author else 0)
