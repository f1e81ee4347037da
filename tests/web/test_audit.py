"""The audit log: who may read it, filters, pages, files; and that nobody changes a row, not even past Django."""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth.models import Group, Permission
from django.core.management import CommandError, call_command
from django.db import DatabaseError, connection, models, transaction

from dashboard.accounts import audit_search, audit_triggers
from dashboard.models import AuditEntry, ImmutableEntryError, Job
from tests.web.support import SignedInUser, problem

DAY = datetime(2026, 3, 1, 12, tzinfo=UTC)


def row(number: int, **fields: Any) -> AuditEntry:
    given = {
        "user": "ann",
        "client_ip": "10.0.0.1",
        "action": "znode.set",
        "target": f"/a/{number}",
        "parameters": "{}",
        "at": DAY + timedelta(hours=number),
        "result": "ok",
        "response": '{"result": "ok"}',
    }
    return AuditEntry.objects.create(**{**given, **fields})


@pytest.fixture
async def some(database: None) -> None:
    def make() -> None:
        for number in range(5):
            row(number)
        row(5, user="bob", action="znode.delete", target="/ab", result="failed", code="no-znode")
        row(6, target="/a", result="unknown", verdict="applied", verdict_message="It has version 3.")
        row(7, target="/A/1", result="pending", response="")
        row(8, target="/secret", cluster="elsewhere")

    await sync_to_async(make)()


async def numbers(person: SignedInUser, **filters: str) -> list[int]:
    answer = (await person.browser.get("/api/audit", filters)).json()
    return [round((datetime.fromisoformat(one["at"]) - DAY).total_seconds() / 3600) for one in answer["entries"]]


async def test_rows_are_newest_first_and_of_this_cluster(some: None, operator: SignedInUser) -> None:
    assert await numbers(operator) == [7, 6, 5, 4, 3, 2, 1, 0]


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
        ({"until": "2026-03-01"}, [7, 6, 5, 4, 3, 2, 1, 0]),
        ({"since": "2026-03-01T14:00:00+01:00", "user": "ann", "path": "/a", "result": "ok"}, [4, 3, 2, 1]),
    ],
)
async def test_filters(some: None, operator: SignedInUser, filters: dict[str, str], expected: list[int]) -> None:
    assert await numbers(operator, **filters) == expected


@pytest.mark.parametrize(
    "filters",
    [
        {"result": "great"},
        {"since": "yesterday"},
        {"action": "znode.Set"},
        {"action": "x"},
        {"path": "a"},
        {"until": "2026-02-30"},
        {"limit": "0"},
        {"before": "x"},
        # Once a 500, and files that never ended; PostgreSQL takes no U+0000.
        {"since": "0001-01-01T00:00+23:59"},
        {"until": "9999-12-31T23:59:59-23:59"},
        {"user": "\0"},
        {"path": "/a\0"},
        {"action": "\0"},
    ],
)
async def test_filters_that_cannot_be(some: None, operator: SignedInUser, filters: dict[str, str]) -> None:
    for address in ("/api/audit", "/api/audit.csv", "/api/audit.json"):
        if address == "/api/audit" or filters.keys() - {"limit", "before"}:
            response = await operator.browser.get(address, filters)
            assert (response.status_code, problem(response)) == (400, "bad-request")
    if filters.keys() - {"limit", "before"}:
        assert (await operator.browser.get("/audit", filters)).status_code == 400


async def test_a_path_finds_what_was_brought_there(database: None, operator: SignedInUser) -> None:
    def make() -> None:
        for number, (method, to) in enumerate(
            [
                ("subtree.move", "/w3"),
                ("subtree.copy", "/w3/a"),
                ("subtree.move", "/w33"),
                ("subtree.move", "/W3"),
                ("znode.set", "/w3"),
                ("subtree.copy", "/w3ü/a"),
            ]
        ):
            row(number, action=method, parameters=json.dumps({"path": f"/a/{number}", "to": to, "acl": True}))

    await sync_to_async(make)()
    assert await numbers(operator, path="/w3") == [1, 0] == await numbers(operator, path="/w3/")
    assert await numbers(operator, path="/w3ü") == [5] and await numbers(operator, path="/a/2") == [2]
    page = (await operator.browser.get("/audit", {"path": "/w3/a"})).content.decode()
    assert "<code>/a/1</code> to <code>/w3/a</code>" in page


async def test_a_link_is_named_by_both_of_its_ends_once(operator: SignedInUser) -> None:
    ends = {"from": "node-3", "to": "ensemble", "both": True}
    make = sync_to_async(row)
    await make(1, action="link.cut", target="node-3 and ensemble", parameters=json.dumps(ends))
    page = (await operator.browser.get("/audit")).content.decode()
    assert "<code>node-3 and ensemble</code></div>" in page and "to <code>ensemble" not in page


async def test_pages_have_every_row_once(some: None, operator: SignedInUser) -> None:
    seen: list[int] = []
    following: dict[str, Any] = {}
    while True:
        answer = (await operator.browser.get("/api/audit", {"limit": 3, **following})).json()
        seen += [one["id"] for one in answer["entries"]]
        if answer["next"] is None:
            break
        following = {"before": answer["next"]}
    assert len(seen) == len(set(seen)) == 8 and seen == sorted(seen, reverse=True)


async def test_who_may_not_read_it_does_not(some: None, viewer: SignedInUser) -> None:
    for address in ("/api/audit", "/api/audit.csv", "/api/audit.json", "/audit"):
        response = await viewer.browser.get(address)
        assert response.status_code == 403 and b"/a/1" not in response.content
    assert b'href="/audit"' not in (await viewer.browser.get("/tokens")).content


async def test_a_permission_taken_away_counts_at_once(some: None, operator: SignedInUser) -> None:
    read = await Permission.objects.aget(codename="audit.read")
    await (await Group.objects.aget(name="operators")).permissions.aremove(read)
    assert (await operator.browser.get("/audit")).status_code == 403


async def streamed(person: SignedInUser, address: str, **filters: str) -> str:
    response = await person.browser.get(address, filters)
    assert response.status_code == 200 and "attachment" in response["Content-Disposition"]
    return b"".join([part async for part in response.streaming_content]).decode()


async def test_files_have_what_passes_the_filters(
    some: None, operator: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audit_search, "EXPORT_BATCH_SIZE", 2)
    found = json.loads(await streamed(operator, "/api/audit.json", path="/a"))
    assert [one["target"] for one in found] == ["/a", "/a/4", "/a/3", "/a/2", "/a/1", "/a/0"]
    assert found[0]["verdict"] == "applied" and found[0]["verdict_message"] == "It has version 3."
    lines = list(csv.DictReader(io.StringIO(await streamed(operator, "/api/audit.csv", path="/a"))))
    assert [line["target"] for line in lines] == [one["target"] for one in found]
    assert tuple(lines[0]) == audit_search.COLUMNS
    assert json.loads(await streamed(operator, "/api/audit.json", user="nobody")) == []


async def test_the_page_looks_for_a_path_as_it_was_typed(database: None, operator: SignedInUser) -> None:
    for number, target in enumerate(("/app", "/app ", f"/{'x' * 5_000}"), 1):
        await sync_to_async(row)(number, target=target, user=f"who-{number}")
    for number, path in ((1, "/app"), (2, "/app "), (3, f"/{'x' * 5_000}")):
        page = (await operator.browser.get("/audit", {"path": path})).content.decode()
        assert [n for n in (1, 2, 3) if f"who-{n}" in page] == [number], path[:20]


@pytest.mark.parametrize("separator", [",", ";", "\t", "|"])
async def test_no_cell_is_a_formula(database: None, operator: SignedInUser, separator: str) -> None:
    """Whatever the spreadsheet takes for what separates cells."""
    for formula in ("=1+1", "+1", "-1", "@SUM(A1)", "＝1+1"):
        for before in ("", "\t", "\r", "a;", "a\t", "a|", "a\n", 'a;"', "a; ", ";;"):
            await sync_to_async(row)(1, target=f"{before}{formula}", parameters='{"aversion": -1}')
    text = await streamed(operator, "/api/audit.csv")
    cells = [cell for line in csv.reader(io.StringIO(text, newline=""), delimiter=separator) for cell in line]
    assert [cell for cell in cells if cell.strip(' \t\r\n"')[:1] in tuple("=+-@＝")] == []
    assert text.count('""aversion"": -1') == 50, "what is no formula stays as it is"


async def test_the_page(some: None, operator: SignedInUser) -> None:
    await sync_to_async(row)(9, user="<script>alert(1)</script>", target='/a"><b>', parameters='{"a": "<i>"}')
    await sync_to_async(row)(8, action="session.expire", target="0x7", response='{"result": "ok", "name": "pg1"}')
    page = (await operator.browser.get("/audit")).content.decode()
    assert "pg1, <code>0x7</code>" in page
    assert "<script>alert" not in page and "<b>&quot;" not in page and "&lt;i&gt;" in page
    assert page.index("&lt;script") < page.index("/A/1") < page.index("/a/0")
    assert '"audit-verdict">applied<' in page and "It has version 3." in page
    assert (await operator.browser.get("/audit", {"user": "nobody"})).content.count(b"<tr>") == 0


async def test_the_pages_of_the_page(database: None, operator: SignedInUser, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dashboard.pages.audit.PAGE_SIZE", 2)
    await sync_to_async(lambda: [row(number) for number in range(3)])()
    first = (await operator.browser.get("/audit", {"path": "/a"})).content.decode()
    assert "/a/2" in first and "/a/0" not in first and "path=%2Fa&amp;before=" in first
    oldest = await AuditEntry.objects.order_by("id").afirst()
    second = (await operator.browser.get("/audit", {"before": str((oldest.pk if oldest else 0) + 1)})).content.decode()
    assert "/a/0" in second and "Newest" in second and "No older entries" in second


@pytest.fixture
def sealed(database: None) -> Iterator[None]:
    """Tests empty their tables, so their database has no triggers but here."""
    audit_triggers.install_triggers(connection)
    yield
    audit_triggers.drop_triggers(connection)


def plain() -> models.QuerySet[AuditEntry]:
    return models.QuerySet(AuditEntry)


@pytest.mark.parametrize(
    "change",
    [
        {"user": "eve"},
        {"at": DAY},
        {"target": "/b"},
        {"result": "failed"},
        {"response": "{}"},
        {"verdict": "applied"},
        {"parameters": "[]"},
        {"result": "pending"},
        {"api_token": "x"},
        {"client_ip": "x"},
        {"action": "x"},
    ],
)
def test_a_closed_row_is_not_changed_past_django(sealed: None, change: dict[str, Any]) -> None:
    made = row(1)
    with pytest.raises(DatabaseError), transaction.atomic():
        plain().filter(pk=made.pk).update(**change)
    assert AuditEntry.objects.get(pk=made.pk).user == "ann"


def test_rows_are_not_removed_past_django(sealed: None) -> None:
    made = row(1)
    with pytest.raises(DatabaseError), transaction.atomic():
        plain().filter(pk=made.pk)._raw_delete("default")
    assert AuditEntry.objects.filter(pk=made.pk).exists()


def test_an_open_row_is_closed_and_judged_once(sealed: None) -> None:
    made = plain().filter(pk=row(1, result="pending", response="").pk)
    with pytest.raises(DatabaseError), transaction.atomic():
        made.update(result="ok", user="eve")
    assert made.update(result="unknown", response="{}", code="unknown", ended_at=DAY) == 1
    with pytest.raises(DatabaseError), transaction.atomic():
        made.update(verdict="applied", result="ok")
    assert made.update(verdict="applied", verdict_message="It is there.") == 1
    for change in ({"verdict": "not-applied"}, {"verdict_message": "x"}, {"result": "ok"}):
        with pytest.raises(DatabaseError), transaction.atomic():
            made.update(**change)


def test_django_refuses_what_it_can_by_itself(database: None) -> None:
    made = row(1)
    for attempt in (
        lambda: AuditEntry.objects.bulk_create(
            [made], update_conflicts=True, update_fields=["user"], unique_fields=["id"]
        ),
        lambda: AuditEntry.objects.all()._raw_delete("default"),
        lambda: AuditEntry._base_manager.update(user="eve"),
        lambda: AuditEntry.objects.update_or_create(pk=made.pk, defaults={"user": "eve"}),
    ):
        with pytest.raises(ImmutableEntryError):
            attempt()
    assert AuditEntry.objects.get().user == "ann"


def test_old_rows_are_pruned_at_the_shell_and_the_log_says_so(sealed: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ZOOSCOPE_STATE_DIR", "/nowhere")
    old = row(1)
    row(1, at=DAY + timedelta(days=2))
    Job.objects.create(
        kind="subtree.copy", user="ann", path="/a", parameters="{}", audit_entry=old, target_audit_entry=row(2)
    )
    out = io.StringIO()
    call_command("audit", "--prune-before", "2026-03-02", stdout=out)
    assert "Deleted 2 audit log entries" in out.getvalue()
    assert list(Job.objects.values_list("audit_entry", "target_audit_entry")) == [(None, None)]
    told, kept = AuditEntry.objects.all()
    assert kept.at == DAY + timedelta(days=2) and told.action == "audit.prune" and told.user.endswith("(CLI)")
    assert json.loads(told.parameters) == {"before": "2026-03-02T00:00:00+00:00", "deleted": 2}
    with pytest.raises(DatabaseError), transaction.atomic():
        plain().filter(pk=kept.pk).update(user="eve")
    with pytest.raises(CommandError):
        call_command("audit", "--prune-before", "long ago")
