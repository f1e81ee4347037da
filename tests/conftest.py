"""For all tests. Hypothesis has no time limits, because they would depend on the machine. The end of a run lists the
measured times."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import HealthCheck, settings

from tests import claims
from zkbridge.launcher import readiness

settings.register_profile("zooscope", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("zooscope")

OWN = 1_000
"""The ports of this process. Each process that runs tests has its own. The same number again is for the commands that
it starts (`tests.support.commands`). So no process takes the port of a server that another one has just killed."""

TOGETHER = ("tests/browser/", "tests/integration/lab/")
"""The tests of each of these folders share a demo, so one process runs them."""

SLOW = (*TOGETHER, "tests/soak/", "tests/integration/")
"""These start first, in this order: they take longest."""


def pytest_configure(config: pytest.Config) -> None:
    worker = getattr(config, "workerinput", None)
    if worker is not None:
        number, count = int(worker["workerid"].removeprefix("gw")), int(worker["workercount"])
        own = min(OWN, len(readiness.PORTS) // (2 * count))
        first = readiness.PORTS[0] + 2 * own * number
        os.environ[readiness.SETTING] = f"{first}-{first + own - 1}"


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """If several processes run tests, start the longest files first."""
    items.sort(key=lambda item: next((at for at, place in enumerate(SLOW) if item.nodeid.startswith(place)), len(SLOW)))


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> Any:
    """Keep tests together if they share servers: those of one file, and those of a folder in `TOGETHER`."""
    from xdist.scheduler import LoadScopeScheduling

    class ByServers(LoadScopeScheduling):
        def _split_scope(self, test: str) -> str:
            return next((place for place in TOGETHER if test.startswith(place)), test.partition("::")[0])

    return ByServers(config, log)


@pytest.fixture(scope="session")
def migrated(
    django_test_environment: None, django_db_modify_db_settings: None, django_db_blocker: Any
) -> dict[str, list[Any]]:
    """The rows that the migrations have created, by table. The database belongs to the tests and is never removed.
    Tests empty its tables, which the triggers of the audit log would refuse. Tests of the triggers create them
    again."""
    from django.db import connection
    from django.test.utils import setup_databases

    from dashboard.accounts import audit_triggers, revision

    found = {}
    with django_db_blocker.unblock():
        setup_databases(verbosity=0, interactive=False, serialized_aliases=())
        audit_triggers.drop_triggers(connection)
        with connection.cursor() as cursor:
            for table in connection.introspection.django_table_names(only_existing=True, include_views=False):
                cursor.execute(f"SELECT * FROM {table}")
                found[table] = cursor.fetchall()
    del found[revision.TABLE]  # it never decreases
    return found


@pytest.fixture
def database(migrated: dict[str, list[Any]], django_db_blocker: Any) -> Iterator[None]:
    """For tests whose code has its own threads and transactions. Django would clean up after them by creating all
    permissions again, which takes longer than most of the tests."""
    from django.db import connection, transaction

    from dashboard.accounts import permissions

    permissions._get_cached_grants.cache_clear()  # the revision of all rights begins again
    with django_db_blocker.unblock():
        yield
        with transaction.atomic(), connection.cursor() as cursor:
            for table in migrated:
                cursor.execute(f"DELETE FROM {table}")
            for table, rows in migrated.items():
                if rows:
                    cursor.executemany(f"INSERT INTO {table} VALUES ({', '.join(['%s'] * len(rows[0]))})", rows)


def pytest_sessionfinish(session: pytest.Session) -> None:
    sent = getattr(session.config, "workeroutput", None)
    if sent is not None:
        sent["claims"] = [list(claim) for claim in claims.made]


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any, error: object) -> None:
    """A process that ran tests has ended. Add its measured times to those of the others."""
    claims.made += [claims.Claim(*claim) for claim in getattr(node, "workeroutput", {}).get("claims", [])]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if claims.made:
        terminalreporter.section("limits that are claimed")
        for claim in claims.made:
            terminalreporter.line(str(claim), yellow=not claim.kept)
