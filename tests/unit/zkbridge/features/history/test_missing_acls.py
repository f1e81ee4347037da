"""Tests for finding and storing the ACLs that the history lacks."""

from tests.unit.zkbridge.features.history.support import NOW, create_commands, row
from zkbridge.features.history import messages
from zkbridge.features.history.change_store import ChangeStore
from zkbridge.features.history.messages import RowAcl
from zkbridge.features.history.rows import encode_acl_json, encode_masked_acl_json
from zkbridge.model.znode import Znode, pack
from zkbridge.protocol.editing import MAX_REVISION_PATHS, UNKNOWN_ACL, AclEntry
from zkbridge.protocol.history import ReadHistory, ReadPastSubtree

ACL = [AclEntry("digest", "bob:c2VjcmV0", "cdrwa")]
KNOWN, MASKED = encode_acl_json(ACL), encode_masked_acl_json(tuple(ACL))


def list_missing(store: ChangeStore, zxid: int = 0) -> list[RowAcl]:
    return store.reader.read_missing_acls(messages.ReadMissingAcls((zxid, 0))).rows


def test_unknown_and_masked_acls_of_existing_znodes_are_listed_oldest_first(store: ChangeStore) -> None:
    rows = [
        row(1, "created", "/unknown"),
        row(2, "created", "/masked", acl=MASKED),
        row(3, "created", "/hidden-by-the-server", acl=MASKED, aversion=0),
        row(4, "created", "/ephemeral", znode_kind="ephemeral"),
        row(5, "created", "/changed", acl=KNOWN),
        row(6, "acl", "/changed", aversion=1),
        row(7, "created", "/deleted"),
        row(8, "deleted", "/deleted", is_exact=False),
    ]
    store.writer.append(rows, NOW)
    expected = [RowAcl("/unknown", 1, 0, -1), RowAcl("/masked", 2, 0, 0), RowAcl("/changed", 6, 0, 1)]
    assert list_missing(store) == expected
    assert list_missing(store, 2) == expected[1:]
    by_path = store.reader.read_missing_acls_of(messages.ReadMissingAclsOf([f"/{each.name}" for each in rows]))
    assert set(by_path.rows) == {*expected, RowAcl("/hidden-by-the-server", 3, 0, 0)}

    # The learner's snapshot does not list /deleted, which may have been gone by then.
    store.reconciler.fill_metadata(messages.FillMetadata(7, {}))
    assert store.reader.read_subtree(messages.ReadSubtree("/deleted", (8, 0))).znodes[0].acl == ""


async def test_acl_is_no_change_and_holds_only_for_its_version_and_for_unrestricted_data(store: ChangeStore) -> None:
    def reconcile(zxid: int, aversion: int) -> None:
        znode = Znode(czxid=1, mzxid=1, ctime=NOW, mtime=NOW, aversion=aversion)
        store.reconciler.stage_snapshot(messages.SnapshotChunk({"/a": pack(znode)}))
        store.reconciler.reconcile(messages.Reconcile(zxid, NOW + zxid))

    async def read_acl(zxid: int) -> list[AclEntry] | None:
        return (await commands.subtree(ReadPastSubtree("/a", hex(zxid), include_restricted=True))).entries[0].acl

    commands = create_commands(store, {})
    reconcile(5, aversion=2)
    (missing,) = list_missing(store)
    store.writer.fill_acls([RowAcl("/a", missing.zxid, missing.number, missing.aversion, KNOWN)])
    reconcile(6, aversion=2)
    assert [(change.kind, change.acl) for change in (await commands.read(ReadHistory("/a"))).changes] == [
        ("created", None)
    ]
    assert await read_acl(6) == ACL
    reconcile(8, aversion=3)
    assert (await read_acl(7), await read_acl(9)) == (list(UNKNOWN_ACL), list(UNKNOWN_ACL))
    (missing,) = list_missing(store)
    store.writer.fill_acls([RowAcl("/a", missing.zxid, missing.number, missing.aversion, KNOWN)])
    assert await read_acl(9) == ACL
    store.writer.append([row(10, "acl", "/a", readable=False), row(11, "deleted", "/a")], NOW)
    assert await read_acl(9) == list(UNKNOWN_ACL)


def test_acl_is_unknown_before_a_change_whose_time_is_uncertain(store: ChangeStore) -> None:
    paths = ("/exact", "/noticed", "/recreated")
    rows = [row(1, "created", path, number=number, acl=KNOWN) for number, path in enumerate(paths)]
    rows += [row(3, "deleted", "/recreated"), row(4, "created", "/recreated")]
    rows += [row(5, "acl", path, number=number, is_exact=path == "/exact") for number, path in enumerate(paths)]
    store.writer.append(rows, NOW)
    assert [znode.acl for znode in store.reader.read_subtree(messages.ReadSubtree("/", (2, 0))).znodes] == [
        KNOWN,
        "",
        KNOWN,
    ]


def test_acl_change_that_is_found_after_a_gap_may_be_older_unless_data_was_lost(store: ChangeStore) -> None:
    paths = ("/lost", "/tightened")
    rows = [row(1, "created", path, number=number, acl=KNOWN) for number, path in enumerate(paths)]
    rows += [
        row(5, "acl", path, number=number, is_exact=False, since_ms=1, aversion=number)
        for number, path in enumerate(paths)
    ]
    store.writer.append(rows, NOW)
    assert [znode.acl for znode in store.reader.read_subtree(messages.ReadSubtree("/", (2, 0))).znodes] == [KNOWN, ""]


def test_full_page_of_the_largest_acls_fits_into_memory(store: ChangeStore) -> None:
    store.writer.append([row(1 + n, "created", f"/n{n}") for n in range(MAX_REVISION_PATHS)], NOW)
    acls = [encode_acl_json([AclEntry("sasl", f"{n:07900}", "r")]) for n in range(MAX_REVISION_PATHS)]
    store.writer.fill_acls([RowAcl(f"/n{n}", 1 + n, 0, 0, acl) for n, acl in enumerate(acls)])
    assert list_missing(store) == []
    assert store.reader.read_subtree(messages.ReadSubtree("/n4999", (9_999, 0))).znodes[0].acl == acls[-1] != ""
