"""Which database: what is understood, what is refused without repeating it, and a real PostgreSQL."""

from __future__ import annotations

import asyncio
import importlib.util
import os
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.core.exceptions import ImproperlyConfigured

from dashboard.core.connections import KeptThreads
from dashboard.environment import configure_database
from tests.support import postgres
from tests.support.postgres import TIMEOUT_SCALE

ROOT = Path(__file__).resolve().parents[2]

RUN = Path("/run/zooscope")


def test_sqlite_is_in_the_run_unless_it_is_named() -> None:
    assert configure_database("", "", RUN)["NAME"] == RUN / "zooscope.sqlite3"
    named = configure_database("sqlite:////var/lib/my%20zoo.sqlite3", "", RUN)
    assert named["NAME"] == Path("/var/lib/my zoo.sqlite3") and named["OPTIONS"]["transaction_mode"] == "IMMEDIATE"


def test_postgresql(tmp_path: Path) -> None:
    url = "postgres://ann%40x:s3%3Acret@db.example:5433/zoo?sslmode=verify-full&sslrootcert=/ca.pem"
    found = configure_database(url, "", RUN)
    assert {key: found[key] for key in ("NAME", "USER", "PASSWORD", "HOST", "PORT")} == {
        "NAME": "zoo",
        "USER": "ann@x",
        "PASSWORD": "s3:cret",
        "HOST": "db.example",
        "PORT": 5433,
    }
    assert found["OPTIONS"]["sslmode"] == "verify-full" and found["OPTIONS"]["connect_timeout"] == 5
    (tmp_path / "password").write_text("of the file\n")
    found = configure_database("postgresql:///zoo?host=/var/run/postgresql", str(tmp_path / "password"), RUN)
    assert (found["HOST"], found["PORT"], found["PASSWORD"]) == ("/var/run/postgresql", "", "of the file")


@pytest.mark.parametrize(
    ("url", "words"),
    [
        ("mysql://a:s3cret@b/c", "DATABASE_URL must be postgres://"),
        ("s3cret", "DATABASE_URL must be postgres://"),
        ("postgres://a:s3cret@b:port/c", "DATABASE_URL must be postgres://"),
        ("postgres://a:s3cret@[b/c", "DATABASE_URL must be postgres://"),
        ("postgres://a:s3cret@b", "must name one database"),
        ("postgres://a:s3cret@b/c/d", "must name one database"),
        ("postgres://a:s3cret@b/c?password=s3cret", "has the unknown option 'password'"),
        ("sqlite:///s3cret", "must contain an absolute path"),
        ("sqlite://s3cret/a", "must contain an absolute path"),
    ],
)
def test_what_cannot_be_used_is_refused_and_not_repeated(url: str, words: str) -> None:
    with pytest.raises(ImproperlyConfigured) as caught:
        configure_database(url, "", RUN)
    assert words in str(caught.value) and "s3cret" not in str(caught.value)


@pytest.mark.parametrize(("content", "words"), [(None, "No such file"), (b" \n", "one line"), (b"a\nb", "one line")])
def test_a_password_that_cannot_be_read(content: bytes | None, words: str, tmp_path: Path) -> None:
    file = tmp_path / "password"
    if content is not None:
        file.write_bytes(content)
    with pytest.raises(ImproperlyConfigured, match=f"^ZOOSCOPE_DATABASE_PASSWORD_FILE .*{words}"):
        configure_database("postgres://a@b/c", str(file), RUN)


def test_a_driver_that_is_missing_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.util, "find_spec", lambda name: None)
    with pytest.raises(ImproperlyConfigured, match=r"pip install 'zooscope\[postgres\]'"):
        configure_database("postgres://a@b/c", "", RUN)


async def test_requests_share_threads_but_no_request_waits_for_another() -> None:
    """To start a thread and to open a connection costs more than most requests."""
    both = threading.Barrier(2, timeout=20 * TIMEOUT_SCALE)

    async def request(scope: dict[str, Any], receive: Any, send: Any) -> None:
        await sync_to_async(scope["work"])()

    kept, threads = KeptThreads(request), set[int]()
    for _ in range(3):
        await kept({"work": lambda: threads.add(threading.get_ident())}, None, None)
    assert len(threads) == 1
    await asyncio.gather(*(kept({"work": both.wait}, None, None) for _ in range(2)))


async def test_no_request_waits_for_one_whose_client_has_gone() -> None:
    """Its thread may still be busy."""
    busy, over = asyncio.Event(), threading.Event()
    loop = asyncio.get_running_loop()

    def work() -> None:
        loop.call_soon_threadsafe(busy.set)
        over.wait(60 * TIMEOUT_SCALE)

    async def request(scope: dict[str, Any], receive: Any, send: Any) -> None:
        working = asyncio.create_task(sync_to_async(scope["work"])())
        if scope["leaves"]:  # as Django does it
            await busy.wait()
            assert (await receive())["type"] == "http.disconnect"
            working.cancel()
        await asyncio.wait([working])

    async def leave() -> dict[str, str]:
        return {"type": "http.disconnect"}

    kept = KeptThreads(request)
    await kept({"work": work, "leaves": True}, leave, None)
    try:
        async with asyncio.timeout(10 * TIMEOUT_SCALE):
            await kept({"work": lambda: None, "leaves": False}, None, None)
    finally:
        over.set()


@pytest.mark.thorough
@pytest.mark.timeout(300 * TIMEOUT_SCALE)
@pytest.mark.skipif(postgres.find_bin_dir() is None, reason=postgres.NOT_INSTALLED_MESSAGE)
@pytest.mark.skipif("DATABASE_URL" in os.environ, reason="these tests run on a database that was named")
def test_a_real_postgresql(tmp_path: Path) -> None:
    """Commands, migrations, and where races and rules rest on it. `make test-postgres` runs all of tests/web."""
    names = (
        "gets_in or works_once or applied_once or no_row or rows_are_not_changed or counted_and_forgotten or "
        "does_not_name_it or raises_the_revision"
    )
    files = ("joining", "actions", "hidden", "lasting")
    chosen = (*(f"tests/web/test_{name}.py" for name in files), "-k", names)
    with postgres.run_postgres() as database:
        environment = os.environ | database | {"ZOOSCOPE_STATE_DIR": str(tmp_path)}

        # A manage.py that somebody types beside a dashboard that runs, before and after the migration.
        def begin(*command: str) -> subprocess.Popen[str]:
            return subprocess.Popen(
                [sys.executable, *command],
                cwd=ROOT,
                env=environment,
                text=True,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
            )

        def ended(command: subprocess.Popen[str], code: int = 0) -> str:
            said, wrong = command.communicate()
            assert command.returncode == code, wrong + said[-3000:]
            assert "Traceback" not in wrong and (code == 0 or "zooscope migrate'" in wrong)
            return said

        ended(begin("manage.py", "links"), 1)
        ended(begin("manage.py", "migrate", "-v", "0"))  # which makes the secret key, too
        tests = begin("-m", "pytest", "-v", "-x", "-p", "no:cacheprovider", *chosen)  # in a database of their own
        for command in [begin("manage.py", "links"), begin("manage.py", "audit")]:
            ended(command)
        assert " passed" in ended(tests)
    assert not list(tmp_path.glob("*.sqlite3"))
