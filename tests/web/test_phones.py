"""A class over HTTP: phones need no permission and leave no rows, and the lecturer needs one."""

from __future__ import annotations

import pytest

from dashboard.models import AuditEntry
from tests.web.support import Browser, FakeHub, SignedInUser, problem

LESSON = {
    "classroom.open": {},
    "classroom.close": {},
    "classroom.end": {},
    "classroom.show": {"url": "/znodes"},
    "classroom.question": {"text": "Who is the next leader?", "options": ["maple", "otter"]},
    "classroom.question.close": {},
    "classroom.question.skip": {},
}
"""What each call of the lecturer takes."""


@pytest.mark.parametrize("path", ["", "/leave", "/crash"])
async def test_a_viewer_acts_for_the_phone_of_its_login(viewer: SignedInUser, hub: FakeHub, path: str) -> None:
    hub.outcome = {"name": "maple"}
    response = await viewer.post(f"/api/phones{path}")
    assert (response.status_code, response.json()) == (200, {"name": "maple", "question": "", "answer": ""})
    [(method, parameters, by)] = hub.calls
    assert method == f"phone.{path[1:] or 'join'}" and parameters == {} and by.startswith("viewer-")
    assert not await AuditEntry.objects.aexists()


@pytest.mark.parametrize("method", LESSON)
async def test_only_people_who_may_run_scenarios_decide_who_takes_part(
    operator: SignedInUser, viewer: SignedInUser, stranger: Browser, hub: FakeHub, method: str
) -> None:
    path = "/api/" + method.replace(".", "/")
    response = await viewer.post(path, LESSON[method])
    assert (response.status_code, problem(response)) == (403, "not-permitted") and not hub.calls
    assert (await operator.post(path, LESSON[method])).json() == {"result": "ok"}
    assert [called for called, _, _ in hub.calls] == [method]
    assert (await AuditEntry.objects.aget()).action == method
