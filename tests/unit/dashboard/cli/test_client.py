"""The parts of the command-line client that need no running Zooscope."""

import contextlib
import io
import os
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

import click
import pytest
from urllib3.util import parse_url

from dashboard.cli.api import Api, Connection, Json, find_connection, find_proxy
from dashboard.cli.downloads import download_export
from dashboard.cli.main import run, zooscope
from dashboard.cli.options import LocalFile, Znode, parse_time
from dashboard.cli.output import Table
from dashboard.cli.reporting import escape
from dashboard.cli.status import _write_cluster, format_role, is_checked
from dashboard.cli.znodes import DECODERS
from dashboard.core import state_dir
from dashboard.decoding.builtin import BUILTIN_DECODERS
from tests import ROOT
from zkbridge.launcher import run_dir

HEAVY_PACKAGES = {"aiohttp", "asyncio", "channels", "django", "duckdb", "kazoo", "twisted", "websockets"}


@pytest.fixture(autouse=True)
def use_one_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Api, "titles", {"prod": "Production"})


def parse(line: str) -> dict[str, object]:
    name, *arguments = shlex.split(line)
    root = zooscope.make_context("zooscope", [name])
    return zooscope.get_command(root, name).make_context(name, arguments, root).params


def test_client_loads_no_heavy_packages_and_exits_with_2_if_unreachable() -> None:
    environment = os.environ | {"ZOOSCOPE_URL": "http://127.0.0.1:1", "ZOOSCOPE_TOKEN": "zs_x"}
    command = [sys.executable, "-X", "importtime", "-m", "dashboard", "status"]
    result = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
    packages = set(re.findall(r"^import time:.*\| +(\w+)", result.stderr, re.MULTILINE))
    assert "urllib3" in packages
    assert not packages & HEAVY_PACKAGES
    assert (result.returncode, result.stdout) == (2, "")
    assert "Traceback" not in result.stderr


def test_unknown_status_is_acceptable_only_on_demand_with_a_quorum() -> None:
    cluster = {"health": "unknown", "connection": "on-demand", "quorum": {"has_quorum": True}}
    assert is_checked(cluster)
    assert not is_checked(cluster | {"connection": "live"})
    assert not is_checked(cluster | {"quorum": {"has_quorum": False}})


def test_status_labels_a_held_problem_and_its_application(capsys: pytest.CaptureFixture[str]) -> None:
    problem = {"severity": "critical", "check": "application", "message": "No primary.", "unconfirmed_since": 1}
    cluster = {"title": "", "name": "prod", "health": "critical", "summary": "", "problems": [problem]}
    application = {"application": "Patroni", "path": "/db", "state": "unknown", "leader": "pg1", "members": ["pg1"]}
    application |= {"member_count": 1, "has_tables": True}
    with click.Context(zooscope):
        _write_cluster(cluster, [], [application | {"is_unconfirmed": True}])
    output = " ".join(capsys.readouterr().out.split())
    assert "/db unconfirmed pg1" in output
    assert "Last known: No primary." in output


def test_times_are_relative_or_absolute() -> None:
    assert parse_time("1h30m") == pytest.approx((time.time() - 5400) * 1000, abs=60_000)
    assert parse_time("2001-09-09T03:46:40.5+02:00") == 1_000_000_000_500
    assert time.localtime(parse_time("00:00") / 1000)[3:6] == (0, 0, 0)


@pytest.mark.parametrize("text", ["", "2", "2x", "1.5h", "yesterday", "9999-01-01", "0001-01-01"])
def test_invalid_time_is_a_usage_error(text: str) -> None:
    with pytest.raises(click.UsageError):
        parse(f"ls / --at '{text}'")


def test_location_names_a_cluster_or_a_file() -> None:
    assert parse("cp /a:b/ file:/x --cluster one")["source"] == Znode("one", "/a:b")
    assert parse("cp two:/ file:/x --cluster one")["source"] == Znode("two", "/")
    assert parse("cp /a file:/x")["destination"] == LocalFile("/x")
    with pytest.raises(click.UsageError):
        parse("cp /a export.ndjson")


@pytest.mark.parametrize("line", ["diff /a --since 1h", "diff /a /b", "cp /a /b -y", "restore /a -y", "ls /a", "find"])
@pytest.mark.parametrize("is_incomplete", [False, True])
def test_incomplete_result_is_an_error(monkeypatch: pytest.MonkeyPatch, line: str, is_incomplete: bool) -> None:
    report = {"counts": {"same": 1}, "differences": [], "truncated": False, "incomplete": is_incomplete}
    page = {"znodes": [], "next": "", "stale_since": None, "omitted_count": int(is_incomplete)}
    job = {"kind": "subtree.diff", "path": "/a", "state": "done", "message": "", "report": report, "parameters": {}}
    response = page | {"job": job}
    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr(Api, "send", lambda *arguments, **query: response)
    with pytest.raises(click.ClickException) if is_incomplete else contextlib.nullcontext():
        assert not zooscope.main(line.split(), standalone_mode=False)


def test_copy_needs_the_cluster_of_its_source_if_there_are_several(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr(Api, "titles", {"prod": "Production", "dev": "Dev"})
    with pytest.raises(click.UsageError, match="SOURCE"):
        zooscope.main(["cp", "/a", "dev:/a", "-y"], standalone_mode=False)


def test_control_characters_are_escaped() -> None:
    assert escape("a\tb\n\x1b[2J\r\x9b\u202e") == "a\tb\n\\x1b[2J\\x0d\\x9b\\u202e"
    output = io.StringIO()
    Table("A", "B", file=output).write([("x\ty\n", None), ("z", 0)])
    assert output.getvalue() == "x\\x09y\\x0a\t-\nz\t0\n"


def test_aligned_table_accounts_for_wide_characters() -> None:
    output = io.StringIO()
    Table("A", "B", aligned=True, file=output).write([("日本", 1), ("z", 2)])
    assert output.getvalue().splitlines() == ["A     B", "日本  1", "z     2"]


@pytest.mark.parametrize(
    ("url", "no_proxy", "is_proxied"),
    [
        ("https://zoo.example", "", True),
        ("https://zoo.example", "oo.example,zoo.example:8443,10.0.0.0/8", True),
        ("https://zoo.example", "a, .example", False),
        ("https://zoo.example", "zoo.example:443", False),
        ("https://zoo.example", "*", False),
        ("https://10.1.2.3:8443", "a,10.0.0.0/8", False),
        ("https://[fd00::1]", "fd00::/8", False),
        ("https://[fd00::1]", "[fd00::1]", False),
        ("https://zoo.example", "*.example", False),
        ("https://zoo.example", "a, *", False),
        ("https://127.1", "", False),
        ("http://zoo.example", "", False),
        *((f"https://{host}", "", False) for host in ("LocalHost.", "a.localhost:1", "127.8.0.1", "[::1]", "0.0.0.0")),
    ],
)
def test_proxy_is_used_unless_the_host_is_exempt_or_loopback(
    monkeypatch: pytest.MonkeyPatch, url: str, no_proxy: str, is_proxied: bool
) -> None:
    monkeypatch.setattr(os, "environ", {"HTTPS_PROXY": "http://proxy.example", "NO_PROXY": no_proxy})
    assert find_proxy(parse_url(url)) == ("http://proxy.example" if is_proxied else "")


@pytest.mark.parametrize("proxy", ["socks5://a:s3cret@b", "http://a:s3cret/x@b", "http://a:1/s3cret@b", "http://"])
def test_invalid_proxy_is_rejected_without_echoing_it(monkeypatch: pytest.MonkeyPatch, proxy: str) -> None:
    environ = {"ZOOSCOPE_URL": "https://zoo.example", "ZOOSCOPE_TOKEN": "zs_x", "https_proxy": proxy}
    monkeypatch.setattr(os, "environ", environ)
    with pytest.raises(click.ClickException, match="HTTPS_PROXY") as caught:
        Api("")
    assert "s3cret" not in caught.value.message


def test_connection_file_can_start_with_a_byte_order_mark(tmp_path: Path) -> None:
    file = tmp_path / "connection.toml"
    file.write_text('url = "https://zoo.example"\r\ntoken = "zs_a"\r\n', encoding="utf-8-sig")
    assert find_connection({"ZOOSCOPE_CONNECTION_FILE": str(file)}) == Connection("https://zoo.example", "zs_a")


def test_local_connection_is_used_only_while_its_instance_runs(tmp_path: Path) -> None:
    environ = {"ZOOSCOPE_HOME": str(tmp_path)}
    run, _ = run_dir.create(tmp_path, "serve")
    run.use_persistent_state()
    state_dir.prepare(run.web, run.web / "secret-key")
    state_dir.save_connection(run.web, "http://127.0.0.1:8000", "zs_a")
    state_dir.save_origin(run.web, "https://public.example")
    file = run.web / state_dir.CONNECTION_FILE
    assert file.stat().st_mode & 0o777 == 0o600

    local = Connection("http://127.0.0.1:8000", "zs_a", is_local=True)
    assert find_connection(environ) == find_connection(environ | {"ZOOSCOPE_URL": "https://public.example/"}) == local
    remote = {"ZOOSCOPE_URL": "https://other.example"}
    assert find_connection(environ | remote | {"ZOOSCOPE_TOKEN": "zs_b"}) == Connection("https://other.example", "zs_b")
    for incomplete in (remote, {"ZOOSCOPE_TOKEN": "zs_b"}):
        with pytest.raises(click.ClickException):
            find_connection(environ | incomplete)

    run.remove()
    for stopped in (environ, {"ZOOSCOPE_STATE_DIR": str(run.web)}):
        with pytest.raises(click.ClickException):
            find_connection(stopped)
    assert find_connection({"ZOOSCOPE_CONNECTION_FILE": str(file)}) == local._replace(is_local=False)


@pytest.mark.parametrize(
    "line", ["rm /a --cluster ''", "rm :/a", "rm -r /apps/ -y", "cp -y /a/ /b", "cp -y /a b:/b/", "restore -y //"]
)
def test_writes_reject_what_an_unset_variable_leaves(line: str) -> None:
    with pytest.raises(click.BadParameter):
        parse(line)


def test_only_writes_reject_an_empty_cluster_variable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ZOOSCOPE_CLUSTER", "")
    assert parse("ls /a/")["znode"] == Znode("", "/a")
    assert parse("rm /a/ --cluster one")["znode"] == Znode("one", "/a")
    with pytest.raises(click.BadParameter):
        parse("rm /a")


@pytest.mark.parametrize("line", ["cp -y --delete / two:/", "restore -y --at 1h /"])
def test_unconfirmed_write_to_the_root_needs_a_dot(line: str) -> None:
    with pytest.raises(click.BadParameter):
        parse(line)
    assert parse(f"{line}.") | {"at": None} == parse(line.replace("-y", "")) | {"at": None}


@pytest.mark.parametrize("line", ["rm -r /a", "rm -r /a -y", "cp /a /b --dry-run", "restore /a -y --format json"])
def test_warnings_of_a_plan_are_printed_before_it_is_applied(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], line: str
) -> None:
    report = {"counts": {"delete": 1}, "differences": [], "truncated": False, "warnings": ["Solr\x1b owns it"]}
    plan = {
        "id": "1",
        "kind": "subtree.delete",
        "path": "/a",
        "state": "done",
        "message": "",
        "report": report,
        "parameters": {},
    }

    def send(api: Api, method: str, path: str, body: Json | None = None, **query: object) -> Json:
        if body and "dry_run_id" in body:
            raise click.ClickException("Stop before the first write.")
        return {"grants": [], "job": plan}

    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr(Api, "send", send)
    monkeypatch.setattr(sys, "stdin", io.StringIO())
    with contextlib.suppress(click.ClickException):
        zooscope.main(line.split(), standalone_mode=False)
    assert capsys.readouterr().err.count("Solr\\x1b owns it") == 1


def test_interrupted_restore_prints_a_command_with_its_change_id(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    report = {"counts": {"create": 1}, "differences": [], "truncated": False}

    def send(api: Api, method: str, path: str, body: Json | None = None, **query: object) -> Json:
        given = {name: value for name, value in (body or {}).items() if value is not None}
        parameters = {"dry_run": False, "before": "1f-0"} | given
        job = {
            "id": "1",
            "kind": "subtree.restore",
            "path": "/a",
            "message": "",
            "report": report,
            "parameters": parameters,
        }
        return {"job": job | {"state": "done" if parameters["dry_run"] else "canceled"}}

    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr(Api, "send", send)
    line = "restore '/a b' --no-acl --expose-data --existing skip --exclude '/a b/$c'"
    with pytest.raises(click.ClickException):
        zooscope.main(shlex.split(f"{line} --at 2h -y"), standalone_mode=False)
    assert parse(capsys.readouterr().err.rpartition("zooscope ")[2]) == parse(f"{line} --before 1f-0")


def test_role_labels_match_the_pages() -> None:
    labels = (ROOT / "static/src/format/servers.ts").read_text().split("const ROLE_LABELS")[1].split("}")[0]
    roles = dict(re.findall(r'([\w-]+)"?: "(.*)"', labels))
    assert "leading" in roles
    assert all(format_role({"role": role}) in label.split() for role, label in roles.items())
    assert format_role({"role": "down", "contact": "refused"}) == "unreachable"


def test_rows_that_are_printed_separately_share_their_column_widths() -> None:
    assert Table("A", "B", aligned=True).format([("x", 1), ("long", 2)]) == ["A     B\nx     1", "long  2"]


@pytest.mark.parametrize("name", ["link", "dangling", "missing/export"])
def test_export_names_a_target_that_it_cannot_write_before_it_starts(tmp_path: Path, name: str) -> None:
    (tmp_path / "old").touch()
    (tmp_path / "link").symlink_to("old")
    (tmp_path / "dangling").symlink_to("none")
    with pytest.raises(click.ClickException, match=re.escape(str(tmp_path / name))):
        download_export(Znode("", "/"), tmp_path / name)


@pytest.mark.parametrize(
    ("arguments", "fragment"),
    [
        (["cp", "/a", "/b", "-y", "-m", "caf\udce9"], "0xe9"),
        (["ls", "/caf\udce9"], "0xe9"),
        (["rm", "/a", "-m", "a" * 100_000], "500"),
        (["jobs", "undo", ""], "jobs list"),
        (["jobs", "apply", "a/b"], "jobs list"),
    ],
)
def test_bad_argument_is_explained_without_a_request(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], arguments: list[str], fragment: str
) -> None:
    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr("urllib3.PoolManager.urlopen", lambda *_, **__: pytest.fail("A request was sent."))
    assert run(zooscope, arguments) == 2
    error = capsys.readouterr().err
    assert fragment in error
    assert "Traceback" not in error


@pytest.mark.parametrize("is_terminal", [False, True])
def test_only_a_terminal_lists_the_message_before_the_result(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], is_terminal: bool
) -> None:
    result = "Done. " * 60
    job = {"id": "1", "started_at": 0, "user": "ann", "kind": "subtree.copy", "path": "/a", "state": "done"}
    job |= {"message": result, "parameters": {"message": "Hotfix"}}
    monkeypatch.setenv("ZOOSCOPE_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("ZOOSCOPE_TOKEN", "zs_x")
    monkeypatch.setattr(Api, "get", lambda *_, **__: {"jobs": [job]})
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    assert run(zooscope, ["jobs", "list"]) == 0
    output = capsys.readouterr().out
    assert (output.index("Hotfix") < output.index("Done.")) == is_terminal
    assert result in output


def test_help_lists_every_built_in_decoder() -> None:
    assert DECODERS.split(", ") == [decoder.name for decoder in BUILTIN_DECODERS]
