"""/api/identity: who may look as another identity, that it is no way to guess passwords, and what is kept."""

from __future__ import annotations

import json
from typing import Any

import pytest
from django.contrib.auth.models import Group, Permission
from django.http import HttpResponse

from dashboard.accounts import rate_limit
from dashboard.models import AuditEntry
from tests.web.support import FakeHub, SignedInUser, problem

pytestmark = pytest.mark.usefixtures("fast_auth")

WHOLE = {"path": "/app", "exists": True, "zxid": "0x5"}
SEEN = {"znode": WHOLE, "permissions": "r", "children": [{"name": "a"}]}
SECRET = "open sesame"  # noqa: S105


@pytest.fixture(autouse=True)
def answers(hub: FakeHub) -> None:
    hub.outcomes["identity.use"] = SEEN


async def look(person: SignedInUser, password: str = SECRET, path: str = "/app", **more: Any) -> HttpResponse:
    return await person.post("/api/identity", {"path": path, "user": "eve", "password": password, **more})


async def test_it_takes_a_permission_of_its_own(viewer: SignedInUser, operator: SignedInUser, hub: FakeHub) -> None:
    assert problem(await look(viewer)) == "not-permitted" and not hub.calls
    found = (await look(operator)).json()
    assert found.pop("ticket")
    assert found == {
        "znode": WHOLE,
        "permissions": "r",
        "unverified_permissions": "",
        "password": "",
        "acl_known": True,
        "no_acl_entry": False,
        "omitted_count": 0,
        "children": [{"name": "a", "locked": False}],
    }


async def test_each_look_is_in_the_audit_log_without_the_password(operator: SignedInUser, hub: FakeHub) -> None:
    ticket = (await look(operator)).json()["ticket"]
    hub.fail_with("not-live", "identity.use")
    assert problem(await look(operator, path="/b", ticket=ticket)) == "not-live"
    rows = [row async for row in AuditEntry.objects.order_by("id")]
    assert [(row.action, row.target, row.result) for row in rows] == [
        ("identity.use", "/app", "ok"),
        ("identity.use", "/b", "failed"),
    ]
    assert json.loads(rows[0].parameters) == {"user": "eve"}
    assert SECRET not in str([vars(row) for row in rows])


async def test_only_new_passwords_are_tries(operator: SignedInUser, hub: FakeHub) -> None:
    ticket = (await look(operator)).json()["ticket"]
    for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst - 1):
        assert (await look(operator, ticket=ticket, path="/b")).status_code == 200
        assert (await look(operator, "guess", ticket=ticket)).status_code == 200
    made = len(hub.calls)
    refused = await look(operator, "guess", ticket=ticket)
    assert (refused.status_code, problem(refused)) == (429, "rate-limited") and int(refused["Retry-After"]) > 0
    assert len(hub.calls) == made
    assert (await look(operator, ticket=ticket)).status_code == 200
    assert problem(await look(operator, ticket="x")) == "rate-limited"


@pytest.mark.parametrize("way", ["znode", "subtree"])
async def test_writing_an_acl_is_no_way_to_guess_passwords(operator: SignedInUser, hub: FakeHub, way: str) -> None:
    """Its answer tells whether the password was there already. Whoever may export can have the digests anyway."""
    here = {"path": "/app", "exists": True, "zxid": "0x5", "acl": [{"scheme": "digest", "id": "eve:x", "perms": "r"}]}
    hub.outcomes["znode.read"] = {**here, "stat": {"aversion": 0}}
    kept = {"scheme": "digest", "id": "eve:•••", "perms": "r"}

    async def guess(*more: dict[str, str]) -> int:
        acl = [*more, {"scheme": "digest", "user": "eve", "password": SECRET, "perms": "r"}]
        if way == "znode":
            return (await operator.send("put", "/api/acl?path=/app", {"acl": acl, "aversion": 0})).status_code
        body = {"path": "/app", "confirm": "/app", "acl": acl, "mode": "remove"}
        return (await operator.post("/api/jobs/acl", body)).status_code

    more = [kept] if way == "znode" else []
    assert 429 not in [await guess(*more) for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst + 1)]
    operators = await Group.objects.aget(name="operators")
    await operators.permissions.aremove(await Permission.objects.aget(codename="subtree.export"))
    assert [await guess(*more) == 429 for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst + 1)] == [
        False
    ] * rate_limit.ACCOUNT_CLIENT_LIMIT.burst + [True]
    if way == "znode":
        assert await guess() == 200, "the old password is gone, so nothing is compared"
