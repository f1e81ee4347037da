"""Who can use the Connect form, and what it rejects. `tests.integration.web.test_connect` runs it for real."""

from typing import Any

import pytest
from asgiref.sync import sync_to_async

from dashboard.accounts import users
from dashboard.audit.models import AuditEntry
from dashboard.jobs import store
from dashboard.jobs.models import Job
from dashboard.pages.connect import ConnectForm, _choose_name
from tests.web.support import FakeHub, problem
from tests.web.test_user_administration import create_and_sign_in, grant, submit
from zkbridge.protocol.clusters import Cluster

pytestmark = pytest.mark.usefixtures("fast_auth")


async def test_form_is_off_without_a_launcher(database: None, hub: FakeHub) -> None:
    admin = await create_and_sign_in(hub, "ann", "admin")
    assert (await admin.browser.get("/connect")).status_code == 404
    assert problem(await submit(admin, "/connect", action="test", zookeeper="zk")) == "not-found"


async def test_operator_who_manages_users_cannot_use_the_form(database: None, hub: FakeHub, settings: Any) -> None:
    settings.CONNECT_SOCKET = "connect.sock"
    operator = await create_and_sign_in(hub, "bob", "operator")
    await grant(await sync_to_async(users.get_user)("bob"), "users.manage", "/", "", "a test")
    assert (await operator.browser.get("/connect")).status_code == 403
    for action in ("test", "save", "remove"):
        assert problem(await submit(operator, "/connect?cluster=a", action=action, zookeeper="zk")) == "not-permitted"


async def test_copy_counts_as_running_on_both_clusters(database: None) -> None:
    await Job.objects.acreate(cluster="a", target_audit_entry=await AuditEntry.objects.acreate(cluster="b"))
    await Job.objects.acreate(cluster="c", state=Job.State.DONE)
    assert [await store.has_running_job(name) for name in "abc"] == [True, True, False]


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("redacted", "/a, /b"),
        ("redacted", "a"),
        ("user", ""),
        ("user", "a:b"),
        ("password", "a\nb"),
        ("zookeeper", "zk://ann:secret@zk1/mesos"),
        ("zookeeper", "ann:secret@zk1"),
    ],
)
def test_invalid_field_is_rejected(field: str, value: str) -> None:
    assert list(ConnectForm({"zookeeper": "zk", "scheme": "digest", "user": "a", field: value}).errors) == [field]


def test_different_titles_get_different_names(settings: Any) -> None:
    settings.CLUSTERS = (Cluster("cluster", title="生产"), Cluster("cluster-2", title="测试"))
    assert [_choose_name(title) for title in ("开发", "测试", "prod")] == ["cluster-3", "cluster-2", "prod"]
