"""The audit log: access, filters, pagination, export and tamper protection."""

import csv
import io
import json
import re
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

import click
import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth.models import Group, Permission
from django.db import DatabaseError, connection, models, transaction

from dashboard.audit import export
from dashboard.audit import triggers as audit_triggers
from dashboard.audit.models import AuditEntry, ImmutableEntryError
from dashboard.jobs.models import Job
from tests.support.cli import invoke
from tests.unit.dashboard.support import SignedInUser, problem

DAY = datetime(2026, 3, 1, 12, tzinfo=UTC)


def create_entry(number: int, **fields: Any) -> AuditEntry:
    defaults = {
        "user": "ann",
        "client_ip": "10.0.0.1",
        "action": "znode.set",
        "target": f"/a/{number}",
        "parameters": {},
        "at": DAY + timedelta(hours=number),
        "result": "ok",
        "response": {"result": "ok"},
    }
    return AuditEntry.objects.create(**{**defaults, **fields})


@pytest.fixture
async def sample_entries(database: None) -> None:
    def create_entries() -> None:
        for number in range(5):
            create_entry(number)
        create_entry(5, user="bob", action="znode.delete", target="/ab", result="failed", code="no-znode")
        create_entry(6, target="/a", result="unknown", code="unknown")
        create_entry(7, target="/A/1", result="pending", response=None)
        create_entry(8, target="/secret", cluster="elsewhere")

    await sync_to_async(create_entries)()


async def list_entry_numbers(client: SignedInUser, **filters: str) -> list[int]:
    """Return the numbers of the matching entries. `create_entry` encodes an entry's number as hours after `DAY`."""
    response = (await client.browser.get("/api/audit", filters)).json()
    return [round((datetime.fromisoformat(item["at"]) - DAY).total_seconds() / 3600) for item in response["entries"]]


async def test_entries_are_listed_newest_first_for_current_cluster(
    sample_entries: None, operator: SignedInUser
) -> None:
    assert await list_entry_numbers(operator) == [7, 6, 5, 4, 3, 2, 1, 0]


@pytest.mark.parametrize(
    ("filters", "expected"),
    [
        ({"user": "bob"}, [5]),
        ({"action": "znode.delete"}, [5]),
        ({"path": "/a"}, [6, 4, 3, 2, 1, 0]),
        ({"path": "/a/"}, [6, 4, 3, 2, 1, 0]),
        ({"path": "/a/3"}, [3]),
        ({"path": "/"}, [7, 6, 5, 4, 3, 2, 1, 0]),
        ({"result": "failed"}, [5]),
        ({"result": "unknown"}, [6]),
        ({"result": "pending"}, [7]),
        ({"since": "2026-03-01T16:00"}, [7, 6, 5, 4]),
        ({"until": "2026-03-01T14:00"}, [1, 0]),
        ({"since": "2026-03-02"}, []),
        ({"since": "2026-03-01T16:00", "until": "2026-03-01"}, [7, 6, 5, 4]),
        ({"until": "2026-03-01"}, [7, 6, 5, 4, 3, 2, 1, 0]),
        ({"since": "2026-03-01T14:00:00+01:00", "user": "ann", "path": "/a", "result": "ok"}, [4, 3, 2, 1]),
    ],
)
async def test_filters_select_matching_entries(
    sample_entries: None, operator: SignedInUser, filters: dict[str, str], expected: list[int]
) -> None:
    assert await list_entry_numbers(operator, **filters) == expected


@pytest.mark.parametrize(
    "filters",
    [
        {"result": "great"},
        {"since": "yesterday"},
        {"action": "znode.Set"},
        {"action": "x"},
        {"path": "a"},
        {"until": "2026-02-30"},
        {"since": "2026-03-02", "until": "2026-03-01"},
        {"limit": "0"},
        {"before": "x"},
        # These values once caused an HTTP 500 or an endless export. The dates overflow, and PostgreSQL rejects U+0000.
        {"since": "0001-01-01T00:00+23:59"},
        {"until": "9999-12-31T23:59:59-23:59"},
        {"user": "\0"},
        {"path": "/a\0"},
        {"action": "\0"},
    ],
)
async def test_invalid_filter_is_rejected(
    sample_entries: None, operator: SignedInUser, filters: dict[str, str]
) -> None:
    for url in ("/api/audit", "/api/audit.csv", "/api/audit.json"):
        if url == "/api/audit" or filters.keys() - {"limit", "before"}:
            response = await operator.browser.get(url, filters)
            assert (response.status_code, problem(response)) == (400, "bad-request")
    if filters.keys() - {"limit", "before"}:
        assert (await operator.browser.get("/audit", filters)).status_code == 400


async def test_path_filter_matches_copy_and_move_destinations(database: None, operator: SignedInUser) -> None:
    def create_entries() -> None:
        for number, (method, destination) in enumerate(
            [
                ("subtree.move", "/w3"),
                ("subtree.copy", "/w3/a"),
                ("subtree.move", "/w33"),
                ("subtree.move", "/W3"),
                ("znode.set", "/w3"),
                ("subtree.copy", "/w3ü/a"),
            ]
        ):
            create_entry(number, action=method, parameters={"path": f"/a/{number}", "to": destination, "acl": True})

    await sync_to_async(create_entries)()
    assert await list_entry_numbers(operator, path="/w3") == [1, 0] == await list_entry_numbers(operator, path="/w3/")
    assert await list_entry_numbers(operator, path="/w3ü") == [5]
    assert await list_entry_numbers(operator, path="/a/2") == [2]
    page = (await operator.browser.get("/audit", {"path": "/w3/a"})).content.decode()
    assert "<code>/a/1</code> to <code>/w3/a</code>" in page


async def test_page_does_not_repeat_the_endpoints_of_a_network_link(operator: SignedInUser) -> None:
    endpoints = {"from": "ceres", "to": "ensemble", "bidirectional": True}
    create_entries = sync_to_async(create_entry)
    await create_entries(1, action="link.cut", target="ceres and ensemble", parameters=endpoints)
    page = (await operator.browser.get("/audit")).content.decode()
    assert "<code>ceres and ensemble</code></div>" in page
    assert "to <code>ensemble" not in page


async def test_pagination_returns_each_entry_once(sample_entries: None, operator: SignedInUser) -> None:
    entry_ids: list[int] = []
    cursor: dict[str, Any] = {}
    while True:
        response = (await operator.browser.get("/api/audit", {"limit": 3, **cursor})).json()
        entry_ids += [item["id"] for item in response["entries"]]
        if response["next"] is None:
            break
        cursor = {"before": response["next"]}
    assert len(entry_ids) == len(set(entry_ids)) == 8
    assert entry_ids == sorted(entry_ids, reverse=True)


async def test_audit_log_requires_permission(sample_entries: None, viewer: SignedInUser) -> None:
    for url in ("/api/audit", "/api/audit.csv", "/api/audit.json", "/audit"):
        response = await viewer.browser.get(url)
        assert response.status_code == 403
        assert b"/a/1" not in response.content
    assert b'href="/audit"' not in (await viewer.browser.get("/tokens")).content


async def test_revoked_permission_applies_immediately(sample_entries: None, operator: SignedInUser) -> None:
    permission = await Permission.objects.aget(codename="audit.read")
    await (await Group.objects.aget(name="operators")).permissions.aremove(permission)
    assert (await operator.browser.get("/audit")).status_code == 403


async def download(client: SignedInUser, url: str, **filters: str) -> str:
    response = await client.browser.get(url, filters)
    assert response.status_code == 200
    assert "attachment" in response["Content-Disposition"]
    return b"".join([part async for part in response.streaming_content]).decode()


async def test_exports_apply_filters(
    sample_entries: None, operator: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("dashboard.api.audit.EXPORT_BATCH_SIZE", 2)
    exported = json.loads(await download(operator, "/api/audit.json", path="/a"))
    assert [item["target"] for item in exported] == ["/a", "/a/4", "/a/3", "/a/2", "/a/1", "/a/0"]
    assert exported[0]["result"] == "unknown"
    lines = list(csv.DictReader(io.StringIO(await download(operator, "/api/audit.csv", path="/a"))))
    assert [line["target"] for line in lines] == [item["target"] for item in exported]
    assert tuple(lines[0]) == export.COLUMNS
    assert json.loads(await download(operator, "/api/audit.json", user="nobody")) == []


async def test_page_does_not_normalize_path_filter(database: None, operator: SignedInUser) -> None:
    for number, target in enumerate(("/app", "/app ", f"/{'x' * 5_000}"), 1):
        await sync_to_async(create_entry)(number, target=target, user=f"who-{number}")
    for number, path in ((1, "/app"), (2, "/app "), (3, f"/{'x' * 5_000}")):
        page = (await operator.browser.get("/audit", {"path": path})).content.decode()
        assert [n for n in (1, 2, 3) if f"who-{n}" in page] == [number], path[:20]


@pytest.mark.parametrize("separator", [",", ";", "\t", "|"])
async def test_csv_export_escapes_formulas(database: None, operator: SignedInUser, separator: str) -> None:
    """Formulas must be escaped for every separator, because a spreadsheet chooses its separator by locale."""
    for formula in ("=1+1", "+1", "-1", "@SUM(A1)", "＝1+1"):
        for before in ("", "\t", "\r", "a;", "a\t", "a|", "a\n", 'a;"', "a; ", ";;"):
            await sync_to_async(create_entry)(1, target=f"{before}{formula}", parameters={"aversion": -1})
    text = await download(operator, "/api/audit.csv")
    cells = [cell for line in csv.reader(io.StringIO(text, newline=""), delimiter=separator) for cell in line]
    assert [cell for cell in cells if cell.strip(' \t\r\n"')[:1] in tuple("=+-@＝")] == []
    assert text.count('""aversion"": -1') == 50, "values that are not formulas must not be escaped"


async def test_page_renders_and_escapes_entries(sample_entries: None, operator: SignedInUser) -> None:
    await sync_to_async(create_entry)(9, user="<script>alert(1)</script>", target='/a"><b>', parameters={"a": "<i>"})
    await sync_to_async(create_entry)(
        8, action="session.expire", target="0x7", response={"result": "ok", "name": "pg1"}
    )
    page = (await operator.browser.get("/audit")).content.decode()
    assert "pg1, <code>0x7</code>" in page
    assert "<script>alert" not in page
    assert "<b>&quot;" not in page
    assert "&lt;i&gt;" in page
    assert page.index("&lt;script") < page.index("/A/1") < page.index("/a/0")
    assert '"audit-error-code">unknown<' in page
    assert (await operator.browser.get("/audit", {"user": "nobody"})).content.count(b"<tr>") == 0


async def test_page_is_paginated(database: None, operator: SignedInUser, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dashboard.pages.audit.PAGE_SIZE", 2)
    await sync_to_async(lambda: [create_entry(number) for number in range(3)])()
    first = (await operator.browser.get("/audit", {"path": "/a"})).content.decode()
    assert "/a/2" in first
    assert "/a/0" not in first
    assert "path=%2Fa&amp;before=" in first
    oldest = await AuditEntry.objects.order_by("id").afirst()
    second = (await operator.browser.get("/audit", {"before": str((oldest.pk if oldest else 0) + 1)})).content.decode()
    assert "/a/0" in second
    assert "Newest" in second
    assert "No older entries" in second


@pytest.fixture
def triggers(database: None) -> Iterator[None]:
    """Install the database triggers that prevent changes to the audit log.

    Other tests run without the triggers, so that the tables can be emptied between tests.
    """
    audit_triggers.install_triggers(connection)
    yield
    audit_triggers.drop_triggers(connection)


def get_unchecked_queryset() -> models.QuerySet[AuditEntry]:
    """Return a query set that bypasses the model's checks, so that only the triggers protect the entries."""
    return models.QuerySet(AuditEntry)


@pytest.mark.parametrize(
    "change",
    [
        {"user": "eve"},
        {"at": DAY},
        {"target": "/b"},
        {"result": "failed"},
        {"response": {}},
        {"parameters": []},
        {"result": "pending"},
        {"api_token": "x"},
        {"client_ip": "x"},
        {"action": "x"},
    ],
)
def test_trigger_rejects_update_of_completed_entry(triggers: None, change: dict[str, Any]) -> None:
    entry = create_entry(1)
    with pytest.raises(DatabaseError), transaction.atomic():
        get_unchecked_queryset().filter(pk=entry.pk).update(**change)
    assert AuditEntry.objects.get(pk=entry.pk).user == "ann"


def test_trigger_rejects_delete(triggers: None) -> None:
    entry = create_entry(1)
    with pytest.raises(DatabaseError), transaction.atomic():
        get_unchecked_queryset().filter(pk=entry.pk)._raw_delete("default")
    assert AuditEntry.objects.filter(pk=entry.pk).exists()


def test_trigger_allows_result_to_be_set_only_once(triggers: None) -> None:
    entry = get_unchecked_queryset().filter(pk=create_entry(1, result="pending", response=None).pk)
    with pytest.raises(DatabaseError), transaction.atomic():
        entry.update(result="ok", user="eve")
    assert entry.update(result="unknown", response={}, code="unknown", ended_at=DAY) == 1
    for change in ({"code": "x"}, {"result": "ok"}, {"result": "pending"}):
        with pytest.raises(DatabaseError), transaction.atomic():
            entry.update(**change)


def test_characters_that_postgresql_rejects_are_replaced(database: None) -> None:
    create_entry(1, parameters={"null": "a\0", "surrogate": "\ud800", "escape": "\\u0000"})
    assert AuditEntry.objects.get().parameters == {"null": "a\ufffd", "surrogate": "\ufffd", "escape": "\\u0000"}


def test_queryset_rejects_modifications(database: None) -> None:
    entry = create_entry(1)
    for attempt in (
        lambda: AuditEntry.objects.bulk_create(
            [entry], update_conflicts=True, update_fields=["user"], unique_fields=["id"]
        ),
        lambda: AuditEntry.objects.all()._raw_delete("default"),
        lambda: AuditEntry._base_manager.update(user="eve"),
        lambda: AuditEntry.objects.update_or_create(pk=entry.pk, defaults={"user": "eve"}),
    ):
        with pytest.raises(ImmutableEntryError):
            attempt()
    assert AuditEntry.objects.get().user == "ann"


def test_prune_command_deletes_old_entries_and_is_audited(triggers: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ZOOSCOPE_STATE_DIR", "/nowhere")
    old_entry = create_entry(1)
    create_entry(1, at=DAY + timedelta(days=2))
    Job.objects.create(
        kind="subtree.copy",
        user="ann",
        path="/a",
        parameters={},
        audit_entry=old_entry,
        target_audit_entry=create_entry(2),
    )
    assert "Deleted 2 audit log entries" in invoke("audit", "--prune-before", "2026-03-02").stdout
    assert list(Job.objects.values_list("audit_entry", "target_audit_entry")) == [(None, None)]
    prune_entry, remaining = AuditEntry.objects.all()
    assert remaining.at == DAY + timedelta(days=2)
    assert prune_entry.action == "audit.prune"
    assert prune_entry.user.endswith("(CLI)")
    assert prune_entry.parameters == {"before": "2026-03-02T00:00:00+00:00", "deleted": 2}
    with pytest.raises(DatabaseError), transaction.atomic():
        get_unchecked_queryset().filter(pk=remaining.pk).update(user="eve")
    with pytest.raises(click.ClickException):
        invoke("audit", "--prune-before", "long ago")


def test_audit_command_escapes_control_characters(database: None) -> None:
    AuditEntry.objects.create(user="eve\x1b[2J", action="znode.set", target="/a\nforged\u202e", parameters={})
    output = invoke("audit").stdout
    assert "forged" in output
    assert output.removesuffix("\n").isprintable()


async def test_dry_runs_and_restores_are_shown_as_such(database: None, operator: SignedInUser) -> None:
    def create_entries() -> None:
        create_entry(0, action="subtree.move", parameters={"dry_run": True})
        create_entry(1, action="subtree.restore", parameters={"dry_run": False, "before": "1f-0"})
        create_entry(2, action="subtree.import", parameters={"dry_run": False})

    await sync_to_async(create_entries)()
    lines = csv.DictReader(io.StringIO(await download(operator, "/api/audit.csv")))
    assert [(line["action"], line["dry_run"]) for line in lines] == [
        ("subtree.import", "false"),
        ("subtree.restore", "false"),
        ("subtree.move", "true"),
    ]
    assert await list_entry_numbers(operator, action="subtree.restore") == [1]
    assert await list_entry_numbers(operator, action="subtree.import") == [2]
    default_page = (await operator.browser.get("/audit")).content.decode().partition("<tbody>")[2]
    assert re.findall(r"subtree\.\w+", default_page) == ["subtree.import", "subtree.restore"]
    page = (await operator.browser.get("/audit", {"dry_runs": "show"})).content.decode().partition("<tbody>")[2]
    for output in (page, (await sync_to_async(invoke)("audit")).output):
        assert ("subtree.move (dry run)" in output, "subtree.restore" in output) == (True, True)
        assert output.count("(dry run)") == 1
