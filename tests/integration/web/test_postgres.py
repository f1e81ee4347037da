"""A web process on PostgreSQL that many ask at the same time, and several that are started at once."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import json
import os
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import psycopg
import pytest

from dashboard.web_settings import POSTGRES_POOL
from tests.support import postgres
from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import MANAGE, LiveClient, Stack
from zkbridge.launcher.readiness import free_ports

pytestmark = pytest.mark.timeout(180 * TIMEOUT_SCALE)

needs_postgres = pytest.mark.skipif(postgres.find_bin_dir() is None, reason=postgres.NOT_INSTALLED_MESSAGE)


def migrate_at_once(stack: Stack) -> None:
    """As three web processes do that are started together."""
    (stack.directory / "web").mkdir(mode=0o700)
    command = [*MANAGE, "migrate", "--no-input", "--verbosity", "0"]
    running = [subprocess.Popen(command, env=stack.environment, stderr=subprocess.PIPE, text=True) for _ in range(3)]
    said = [one.communicate()[1] for one in running]
    assert [one.returncode for one in running] == [0, 0, 0], said


def test_migrations_of_sqlite_take_turns() -> None:
    stack = Stack("")
    try:
        migrate_at_once(stack)
    finally:
        stack.stop()


@pytest.fixture(scope="module")
def stack() -> Iterator[Stack]:
    with postgres.run_postgres() as database:
        stack = Stack("")
        stack.environment |= database
        try:
            migrate_at_once(stack)
            for line in stack.manage("links", "--base", stack.origin).splitlines():
                stack.links |= json.loads(line)
            stack.launch_web()
            wait_for("the web process answers", stack.is_responding)
            yield stack
        finally:
            stack.stop()


def told(stack: Stack, what: str) -> int:
    """What the server tells of the web process' connections."""
    password = Path(stack.environment["ZOOSCOPE_DATABASE_PASSWORD_FILE"]).read_text().strip()
    with psycopg.connect(stack.environment["DATABASE_URL"], password=password) as connection:
        found = connection.execute(f"SELECT count({what}) FROM pg_stat_activity WHERE application_name = 'zooscope'")
        return int(found.fetchall()[0][0])


@pytest.mark.thorough
@needs_postgres
async def test_many_share_few_connections(stack: Stack) -> None:
    """Requests, jobs that go on after them, and pages."""
    person = await asyncio.to_thread(SignedInUser, stack.links["viewer"])

    def begin(_: int) -> int:
        return person.post("/api/jobs/diff", {"left": "/", "right": "/"})[0]

    async with contextlib.AsyncExitStack() as ends:
        for _ in range(12):
            page = await ends.enter_async_context(LiveClient(person, "status"))  # type: ignore[arg-type]
            await page.until("it is let in", lambda: page.frames)  # noqa: B023
        with ThreadPoolExecutor(16) as pool:
            assert {*pool.map(begin, range(5))} == {202}
            assert all(pool.map(lambda _: person.get("/api/me"), range(200)))
        assert 0 < told(stack, "*") <= POSTGRES_POOL["max_size"]


@pytest.mark.thorough
@needs_postgres
def test_without_its_database_pages_say_so(stack: Stack) -> None:
    person, away = SignedInUser(stack.links["viewer"]), Path(f"{stack.directory}/away")
    socket = Path(stack.environment["DATABASE_URL"].partition("host=")[2], ".s.PGSQL.5432")
    told(stack, "pg_terminate_backend(pid)")
    socket.rename(away)
    try:
        status, answer = person.send("GET", "/api/me")
        assert (status, answer["problem"]["code"]) == (503, "database-unavailable")
        with pytest.raises(HTTPError) as refused:
            person._opener.open(f"{stack.origin}/", timeout=60 * TIMEOUT_SCALE)
        with refused.value as page:
            assert page.code == 503 and b"The Zooscope database is unavailable." in page.read()
    finally:
        away.rename(socket)
    wait_for("it answers again", lambda: person.send("GET", "/api/me")[0] == 200, 30)


@needs_postgres
def test_commands_say_in_one_line_why_the_database_cannot_be_used(tmp_path: Path) -> None:
    """What to do depends on the reason: who migrates because of a wrong setting gets a second database."""
    wrong = tmp_path / "password"
    wrong.write_text("wrong")
    commands = (["migrate"], ["users", "list"], ["audit"], ["links"], ["web", "--socket", str(tmp_path / "web.sock")])

    def said(settings: dict[str, str], *command: str) -> str:
        environment = {**os.environ, "ZOOSCOPE_STATE_DIR": str(tmp_path), **settings}
        done = subprocess.run(
            [*MANAGE, *command], env=environment, capture_output=True, text=True, timeout=60 * TIMEOUT_SCALE
        )
        assert done.returncode == 1 and len(done.stderr.splitlines()) == 1, done.stderr
        return done.stderr

    with postgres.run_postgres() as database:
        for command in commands:
            words = said({**database, "ZOOSCOPE_DATABASE_PASSWORD_FILE": str(wrong)}, *command)
            assert 'password authentication failed for user "zooscope"' in words and "migrate" not in words
        for command in commands[1:]:
            assert "For a new installation, run" in said(database, *command)
        migrated = {**os.environ, "ZOOSCOPE_STATE_DIR": str(tmp_path), **database}
        subprocess.run([*MANAGE, "migrate", "-v", "0", "auth"], env=migrated, check=True)
        assert "The database schema is out of date. Run " in said(database, "web")
    assert "has not been initialized" in said({}, "users", "list")


@pytest.mark.thorough
@needs_postgres
def test_connections_that_the_server_ended_are_no_error(stack: Stack) -> None:
    """As after it was started anew."""
    person = SignedInUser(stack.links["viewer"])
    assert told(stack, "pg_terminate_backend(pid)") > 0
    assert all(person.get("/api/me") for _ in range(10))


class Host:
    """Leads to the database at the Unix socket ``path`` over TCP."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._writers: list[asyncio.StreamWriter] = []

    async def take(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.append(writer)
        far_reader, far_writer = await asyncio.open_unix_connection(self._path)
        with contextlib.suppress(OSError):
            await asyncio.gather(self._pump(reader, far_writer), self._pump(far_reader, writer))

    async def _pump(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while chunk := await reader.read(65_536):
            writer.write(chunk)
        writer.close()

    def vanish(self) -> None:
        """From now on, not even the kernel answers on the present connections. New ones work."""
        drop_all = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))  # BPF: return 0
        for writer in self._writers:
            with contextlib.suppress(OSError):  # some have ended
                attach_filter, program = 26, struct.pack("HL", 1, ctypes.addressof(drop_all))
                writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, attach_filter, program)


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="needs a filter of Linux")
@needs_postgres
async def test_a_database_that_moved_to_another_host_is_soon_used_again(
    stack: Stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The first host vanished, and closed no connection."""
    host = Host(f"{stack.environment['DATABASE_URL'].partition('host=')[2]}/.s.PGSQL.5432")
    async with await asyncio.start_server(host.take, "127.0.0.1", 0) as server:
        address = "{}:{}".format(*server.sockets[0].getsockname())
        monkeypatch.setitem(stack.environment, "DATABASE_URL", f"postgres://zooscope@{address}/postgres")
        (port,) = free_ports(1)
        process = stack.launch_web(port)

        def is_ready() -> bool:
            try:
                urlopen(f"http://127.0.0.1:{port}/readyz", timeout=10).close()
            except OSError:
                return False
            return True

        await asyncio.to_thread(wait_for, "it is ready", is_ready)
        host.vanish()
        assert not await asyncio.to_thread(is_ready)
        await asyncio.to_thread(wait_for, "it is ready again", is_ready, 30)
        process.kill()
        process.wait()
