"""A znode as another identity sees it, on real servers."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator

import pytest
import pytest_asyncio
from kazoo.client import KazooClient
from kazoo.security import ACL, make_acl, make_digest_acl

from tests.support.ensemble import BOB_CREDENTIALS, RunningEnsemble
from tests.support.mirroring import clock, mirroring
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.editing import AclEntry, IdentityChild, IdentityReadResult, UseIdentity, make_digest_id
from zkbridge.protocol.status import Status
from zkbridge.znodes.impersonation import MAX_LISTED_CHILDREN, ImpersonationCommand, check_password
from zkbridge.zookeeper.command_client import CommandClient

pytestmark = pytest.mark.ensemble

EVE = make_digest_id("eve", "secret")
Look = Callable[..., Awaitable[IdentityReadResult]]


@pytest_asyncio.fixture
async def look(ensemble: RunningEnsemble) -> AsyncIterator[Look]:
    async with mirroring(ensemble.hosts) as found:
        await found.live()

        def standing() -> Status:
            facts = found.mirror.facts
            return Status(facts.state, 0, "tested", facts.epoch, server=facts.server)

        command = ImpersonationCommand(
            CommandClient(found.session, standing, clock), PathFilter(["/app/hush"], ["/keys"])
        )

        async def use(path: str, user: str = "eve", password: str = "secret") -> IdentityReadResult:  # noqa: S107
            seen = await command.use(UseIdentity(path=path, user=user, password=password))
            assert isinstance(seen, IdentityReadResult)
            return seen

        yield use


@pytest.fixture
def client(ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    with ensemble.client() as client:
        yield client


def only(*entries: ACL) -> list[ACL]:
    """These, and who clears the tree after the test."""
    return [*entries, make_digest_acl(*BOB_CREDENTIALS.split(":"), all=True)]


def eve(**perms: bool) -> ACL:
    return make_digest_acl("eve", "secret", **perms)


async def test_what_an_identity_may_do(look: Look, client: KazooClient) -> None:
    client.create("/app", b"all", acl=only(make_acl("world", "anyone", read=True), eve(write=True, create=True)))
    client.create("/own", b"mine", acl=only(eve(all=True)))
    client.create("/shut", b"shut", acl=only())
    seen = await look("/app")
    assert (seen.znode.data, seen.permissions, seen.unverified_permissions, seen.password) == (b"all", "r", "cw", "")
    seen = await look("/own")
    assert (seen.znode.data, seen.permissions, seen.unverified_permissions, seen.no_acl_entry) == (
        b"mine",
        "cdrwa",
        "",
        False,
    )
    assert seen.password == "right"  # noqa: S105
    wrong = await look("/own", "eve", "wrong")
    assert (wrong.znode.locked, wrong.znode.data, wrong.permissions, wrong.children) == (True, b"", "", None)
    seen = await look("/")
    assert seen.children is not None
    assert [one for one in seen.children if one.name != "zookeeper"] == [
        IdentityChild("app"),
        IdentityChild("own"),
        IdentityChild("shut", locked=True),
    ]


@pytest.mark.parametrize(
    ("entries", "reads", "judged"),
    [
        ([AclEntry("digest", EVE, "w")], False, "right"),
        ([AclEntry("digest", "eve:another", "cdrwa")], False, "wrong"),
        ([AclEntry("digest", "bob:another", "cdrwa"), AclEntry("world", "anyone", "r")], True, ""),
        ([AclEntry("digest", "eve:x", "rw"), AclEntry("digest", "bob:x", "r")], True, "right"),
        ([AclEntry("digest", "eve:x", "rw"), AclEntry("digest", "bob:x", "r")], False, ""),
        ([AclEntry("digest", "eve:x", "rw"), AclEntry("ip", "10.0.0.1", "r")], True, ""),
        ([AclEntry("digest", "eve:x", "w"), AclEntry("digest", "bob:x", "r")], True, ""),
    ],
)
def test_an_acl_shows_whether_a_password_is_right(entries: list[AclEntry], reads: bool, judged: str) -> None:
    assert check_password(entries, EVE, [("digest", EVE)], reads) == judged


async def test_what_is_hidden_stays_hidden(look: Look, client: KazooClient) -> None:
    """Even if the identity could read it."""
    client.create("/app", b"")
    client.create("/app/hush", b"quiet", acl=only(eve(all=True)))
    client.create("/keys", b"quiet", acl=only(eve(all=True)))
    assert (await look("/app")).children == []
    assert not (await look("/app/hush")).znode.exists
    seen = await look("/keys")
    assert seen.znode.redacted and seen.znode.data == b""


async def test_each_look_ends_its_session(look: Look, client: KazooClient, ensemble: RunningEnsemble) -> None:
    def sessions() -> int:
        return ensemble.four_letter_word("cons").count("sid=")

    for number in range(MAX_LISTED_CHILDREN + 3):
        client.create(f"/many/{number:04d}", makepath=True)
    before = sessions()
    found = await asyncio.gather(*(look("/many") for _ in range(12)))
    assert {(len(seen.children or []), seen.omitted_count) for seen in found} == {(MAX_LISTED_CHILDREN, 3)}
    assert sessions() <= before
