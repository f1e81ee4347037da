"""Run the command-line client against ``zooscope serve``, and check its effects with a ZooKeeper client."""

import gzip
import json
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl

from tests.support.cli import CHECKOUT, ZOOSCOPE, Client, Command, manage
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import take_iso_time, wait_for
from tests.support.timeouts import TIMEOUT_SECONDS
from tests.support.trees import create_children
from tests.support.zooscope import Zooscope

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough]

CONFIG = """
[clusters.one]
zookeeper = "{hosts}/one"
allow_changes = true
learner = "plain"
protected = ["/refused/protected"]
redacted = ["/edit/redacted"]

[clusters.two]
zookeeper = "{hosts}/two"
allow_changes = true
"""


@pytest.fixture(scope="module")
def zk(shared_ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    with shared_ensemble.client() as client:
        client.ensure_path("/one")
        client.ensure_path("/two")
        client.chroot = "/one"
        yield client


@pytest.fixture(scope="module")
def cli(
    shared_ensemble: RunningEnsemble, zk: KazooClient, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Client]:
    directory = tmp_path_factory.mktemp("cli")
    (directory / "z.toml").write_text(CONFIG.format(hosts=shared_ensemble.hosts))
    with Zooscope(directory / "home", "--config", str(directory / "z.toml")):
        client = Client(directory / "home", ZOOSCOPE_CLUSTER="one")
        client.wait_until_recording("one")
        client.wait_until_recording("two")
        yield client


def mark_time(cli: Client, path: str, changes: int) -> str:
    """Wait until a subtree has this many recorded changes, and return the time."""
    wait_for("the changes are recorded", lambda: len(list_changes(cli, f"{path} -r")) == changes)
    return take_iso_time()


def list_changes(cli: Client, arguments: str) -> list[dict]:
    return [change for change in cli.json(f"history {arguments}") if change["kind"] != "gap"]


def test_status_shows_the_servers(cli: Client) -> None:
    status = cli.json("status")
    assert status["cluster"]["quorum"]["has_quorum"]
    assert sorted(server["role"] for server in status["servers"]) == ["following", "following", "leading"]
    assert " leader " in cli.text("status")
    assert cli.json("status --cluster two")["cluster"]["name"] == "two"
    assert b"two (" in Client(cli.home).run("status").stderr
    assert b"one (" not in cli.run("status --cluster two").stderr
    assert cli.text("status kafka", 2) == cli.text("status --cluster none", 2) == ""
    assert "zooscope-started" in [event["kind"] for event in cli.json("events --since 1h")]


def test_reads_decode_escape_and_reach_the_past(cli: Client, zk: KazooClient) -> None:
    packed = gzip.compress(b'{"a": 1}')
    zk.create("/read/dir/packed", packed, makepath=True)
    zk.create("/read/evil\u202e", b"red\x1b[31m")
    assert cli.text("get /read/dir/packed --format text") == '{\n  "a": 1\n}\n'
    assert cli.run("get /read/dir/packed --raw").stdout == packed
    assert "\x1b" not in cli.text("get /read/evil\u202e --as text")
    listing = ["/read/dir", "/read/evil\\u202e"]
    assert cli.paths("ls /read") == listing
    assert cli.paths("find /read --data red") == listing[1:]
    assert cli.text("get /read/none", 2) == cli.text("ls /read/none", 2) == cli.text("ls /read --at 1w", 2) == ""

    then = mark_time(cli, "/read", 4)
    zk.delete("/read/evil\u202e")
    midway = mark_time(cli, "/read", 5)
    zk.delete("/read", recursive=True)
    mark_time(cli, "/read", 8)
    assert cli.paths(f"ls /read --at {then}") == listing
    assert cli.paths(f"ls /read --at {midway}") == listing[:1]
    assert "/read" in cli.paths(f"ls --at {then}")
    assert "/read/dir" not in cli.paths(f"ls --at {then}")
    assert cli.paths(f"find --name 'pack*' --at {then}") == ["/read/dir/packed"]
    assert cli.run(f"get /read/dir/packed --raw --at {then}").stdout == packed


def test_piped_value_keeps_its_bytes_and_a_failed_pipe_writes_nothing(cli: Client, zk: KazooClient) -> None:
    zk.create("/piped/from", makepath=True)
    zk.create("/piped/to")
    for value in (b"a\r\nb", b"1700000000000", b'{"a":1}', gzip.compress(b"a"), bytes(range(256))):
        zk.set("/piped/from", value)
        cli.run("set /piped/to --file - --allow-invalid -y", cli.run("get /piped/from").stdout)
        zk.sync("/")
        assert zk.get("/piped/to")[0] == value
    for command in ("set /piped/to --file -", "set /piped/to --file /dev/stdin", "create /piped/new --file -"):
        cli.text(f"{command} -y", 2)
    assert cli.json("set /piped/to --file - --allow-empty --version 5 -y")["stat"]["data_length"] == 0


def test_diffs_give_the_sizes_and_encodings_of_values_that_look_the_same(cli: Client, zk: KazooClient) -> None:
    zk.create("/alike", gzip.compress(b"[1]"))
    mark_time(cli, "/alike", 1)
    sizes = "23 bytes of JSON in gzip, then 3 bytes of JSON"
    assert sizes in cli.text("set /alike [1] --dry-run")
    assert sizes in cli.text("set /alike [2] --dry-run")
    zk.set("/alike", b"[1]")
    mark_time(cli, "/alike", 2)
    assert sizes in cli.json("history /alike --diff")[-1]["diff"]
    zk.set("/alike", b"host:80")
    assert b"7 bytes of text, then 8" in cli.run("set /alike --file - --dry-run", b"host:80\n").stdout


def test_listing_passes_names_that_do_not_fit_into_a_url(cli: Client, zk: KazooClient) -> None:
    for name in ("a" * 300_000, "b" * 300_000, "c"):
        zk.create(f"/huge/{name}", makepath=True)
    assert [path[:7] for path in cli.paths("ls /huge")] == ["/huge/a", "/huge/b", "/huge/c"]
    zk.delete("/huge", recursive=True)


def test_writes_need_a_confirmation_and_the_right_version(cli: Client, zk: KazooClient) -> None:
    cli.text("set /write/a one --create")
    for refused in ("set /write/a two", "set /write/a two --version 7 -y", "rm /write -y", "rm -r /write"):
        assert cli.text(refused, 2) == ""
    assert cli.text("rm /write -r --name '' -y", 2) == ""
    assert "+two" in cli.text("set /write/a two --dry-run")
    assert cli.json("rm -r /write --dry-run")["report"]["counts"] == {"delete": 2}
    assert zk.get("/write/a")[0] == b"one"

    prompt = Command(cli.home, "set", "one:/write/a", "late", terminal=True)
    prompt.wait_for_output("[y/N]")
    assert cli.run("set /write/a --file - -y", b"two").returncode == 0
    prompt.type("y\n")
    assert prompt.process.wait(TIMEOUT_SECONDS) == 2
    assert zk.get("/write/a")[0] == b"two"

    cli.text("rm /write/a --version 1 -y")
    changes = list_changes(cli, "/write/a --diff")
    assert [(change["kind"], change["author"]) for change in changes] == [
        (kind, "operator") for kind in ("created", "data", "deleted")
    ]
    assert changes[1]["diff"].splitlines()[1:] == ["-one", "+two"]
    assert "znode.delete  /write/a  ok" in manage(cli.home, "audit")


def test_dry_run_fails_where_the_write_would_be_refused(cli: Client, zk: KazooClient, tmp_path) -> None:
    zk.create("/refused")
    zk.create("/refused/read-only", acl=[make_acl("world", "anyone", read=True)])
    zk.create("/refused/ephemeral", ephemeral=True)
    (tmp_path / "large").write_bytes(bytes(1_500_000))
    for command in (
        "set /refused/protected/new x --create",
        "set /refused/ephemeral/new x --create",
        "set /refused/read-only x",
        f"set /refused --file {tmp_path / 'large'}",
    ):
        assert cli.text(f"{command} --dry-run", 2) == cli.text(f"{command} -y", 2) == ""
    zk.create("/refused/protected")
    assert cli.text("rm /refused/protected --dry-run", 2) == ""
    assert cli.json("set /refused/new/a x --create --dry-run")["path"] == "/refused/new/a"
    assert not zk.exists("/refused/new")


def test_dry_run_is_applied_later_and_once(cli: Client, zk: KazooClient, tmp_path) -> None:
    zk.create("/later/a", b"a", makepath=True)
    file = tmp_path / "export.ndjson"
    cli.text(f"cp /later file:{file}")
    for command in ("rm -r /later", "restore /later", f"cp file:{file} /later/copy"):
        wait_for("the dry run succeeds", lambda command=command: cli.run(f"{command} --dry-run").returncode == 0)
        advice = cli.run(f"{command} --dry-run").stderr.decode().rpartition("zooscope ")[2]
        apply = advice.replace("FILE", str(file))
        assert cli.json("jobs list")[-1]["id"] in apply
        cli.text(apply, 2)  # It asks first.
        cli.text(f"{apply} -y")
        cli.text(f"{apply} -y", 2)
    assert zk.get("/later/a")[0] == zk.get("/later/copy/a")[0] == b"a"


def test_writes_need_and_print_a_cluster_if_there_are_several(cli: Client, zk: KazooClient) -> None:
    zk.create("/which")
    unconfigured = Client(cli.home)
    for command in ("set /which x", "rm /which", "rm -r /which", "cp /which /whither", "restore /which --at 0s"):
        result = unconfigured.run(f"{command} -y")
        assert result.returncode == 2
        assert b"one, two" in result.stderr
    assert zk.exists("/which").version == 0
    assert not zk.exists("/whither")
    assert b"one" in unconfigured.run("rm one:/which -y").stderr
    assert not zk.exists("/which")


def test_edit_writes_the_raw_text_and_keeps_it_after_a_conflict(cli: Client, zk: KazooClient, tmp_path) -> None:
    def edit(path: str, script: str) -> subprocess.CompletedProcess[bytes]:
        (tmp_path / "editor").write_text(f"stat -c %a $1 $(dirname $1) >{tmp_path}/modes; {script}")
        editor = Client(cli.home, VISUAL=f"sh {tmp_path}/editor", TMPDIR=str(tmp_path), **cluster)
        return editor.run(f"edit {path} -y")

    cluster = {"ZOOSCOPE_CLUSTER": "one"}
    zk.create("/edit/a", b'{"a":1}', makepath=True)
    result = edit("/edit/a", "sed -i s/1/2/ $1; echo >>$1")
    assert result.returncode == 0
    assert b"JSON" not in result.stderr
    assert zk.get("/edit/a")[0] == b'{"a":2}'
    assert (tmp_path / "modes").read_text().split() == ["600", "700"]
    assert edit("/edit/a", "echo >>$1").returncode == 0
    assert zk.exists("/edit/a").version == 1
    zk.create("/edit/crlf", b"a\r\nb")
    assert edit("/edit/crlf", r"printf '\r\n' >>$1").returncode == 0
    assert zk.exists("/edit/crlf").version == 0
    assert not list(tmp_path.glob("zooscope-*"))

    result = edit("/edit/a", f"echo '{{broken' >$1; {shlex.join(ZOOSCOPE)} set /edit/a '[]' -y")
    assert result.returncode == 2
    assert b"invalid JSON" in result.stderr
    assert zk.get("/edit/a")[0] == b"[]"
    advice = re.search(r"run: \S*zooscope (.*)", result.stderr.decode())[1]
    assert b"invalid JSON" in cli.run(f"{advice} --allow-invalid -y").stderr
    assert zk.get("/edit/a")[0] == b"{broken"

    (tmp_path / "modes").unlink()
    for name, data in {"binary": b"\xff", "control": b"\0", "redacted": b"text"}.items():
        zk.create(f"/edit/{name}", data)
        assert edit(f"/edit/{name}", "").returncode == 2
        assert not (tmp_path / "modes").exists()
    zk.delete("/edit", recursive=True)


def test_move_overwrites_nothing_by_default(cli: Client, zk: KazooClient) -> None:
    zk.create("/move/a/child", b"a", makepath=True)
    zk.create("/move/b/child", b"b", makepath=True)
    for refused in ("/move/b --dry-run", "/move/b -y", "two:/move -y"):
        cli.text(f"mv /move/a {refused}", 2)
    cli.text("mv /move/a/child /move/b/child --existing skip --dry-run", 2)
    cli.text("mv /move/a /move/new/a -y")
    assert sorted(zk.get_children("/move")) == ["b", "new"]
    assert zk.get("/move/new/a/child")[0] == b"a"


def test_acl_that_was_printed_can_be_set_again(cli: Client, zk: KazooClient) -> None:
    owner = make_digest_acl("ann", "secret", all=True)
    zk.create("/acl", acl=[owner, make_acl("world", "anyone", all=True)])
    printed = cli.text("acl get /acl").strip()
    assert owner.id.id not in printed
    cli.text(f"acl set /acl {printed},ip:10.0.0.1:r --version 1 -y", 2)
    cli.text(f"acl set /acl {printed},ip:10.0.0.1:r --version 0 -y")
    assert zk.get_acls("/acl")[0][::2] == [owner, make_acl("ip", "10.0.0.1", read=True)]


def test_password_is_asked_for_and_never_taken_for_a_digest(cli: Client, zk: KazooClient) -> None:
    zk.create("/typed")
    for command in ("acl set -y /typed", "acl set -ry /typed", "create /typed/new --acl"):
        cli.text(f"{command} digest:app:hunter22:cdrwa", 2)
    preview = cli.run("acl set -r /typed digest:app:r,world:anyone:cdrwa --dry-run --format json", b"hunter22\n" * 2)
    result = cli.run(f"jobs apply {json.loads(preview.stdout)['id']} -y", b"hunter22\n")
    assert "digest:app:•••:r,world:anyone:cdrwa" in result.stderr.decode()
    assert zk.get_acls("/typed")[0][0] == make_digest_acl("app", "hunter22", read=True)


def test_created_znodes_inherit_the_acl(cli: Client, zk: KazooClient) -> None:
    owner = make_digest_acl("ann", "secret", all=True)
    acl = [owner, make_acl("ip", "127.0.0.0/8", all=True)]
    zk.create("/guarded", acl=acl)
    cli.text("set /guarded/a/b x --create")
    assert zk.get_acls("/guarded/a")[0] == zk.get_acls("/guarded/a/b")[0] == acl
    # Without the admin permission, the server hides the digest.
    zk.set_acls("/guarded", [owner, make_acl("world", "anyone", read=True, create=True, delete=True)])
    cli.text("set /guarded/c x --create", 2)
    assert not zk.exists("/guarded/c")


def test_restore_undoes_a_deletion_or_returns_to_a_time(cli: Client, zk: KazooClient) -> None:
    zk.create("/undo/a", b"first", makepath=True)
    then = mark_time(cli, "/undo", 2)
    zk.set("/undo/a", b"second")
    mark_time(cli, "/undo", 3)
    assert cli.text(f"diff /undo --since {then}", 1) == "changed\t/undo/a\tdata\n"
    zk.delete("/undo", recursive=True)
    mark_time(cli, "/undo", 5)
    assert list_changes(cli, "/undo --kind deleted")[0]["session"] == hex(zk.client_id[0])
    cli.text("restore /undo -y")
    assert zk.get("/undo/a")[0] == b"second"
    cli.text(f"cp /undo /earlier --at {then} -y")
    cli.text(f"restore /undo --at {then} --existing overwrite -y")
    assert zk.get("/undo/a")[0] == zk.get("/earlier/a")[0] == b"first"
    assert cli.text("restore /earlier -y", 2) == ""


def test_copies_between_paths_clusters_and_files(cli: Client, zk: KazooClient, tmp_path) -> None:
    zk.create("/source/a", b"a", makepath=True)
    file = tmp_path / "export.ndjson"
    assert cli.json(f"cp /source file:{file}")["znodes"] == 2
    assert file.stat().st_mode & 0o777 == 0o600
    assert cli.text(f"cp /source file:{file}", 2) == ""
    cli.text(f"cp file:{file} /deep/copy -y")
    cli.text("cp one:/source two:/source -y")
    for other in ("/deep/copy", "two:/source", f"file:{file}"):
        assert cli.text(f"diff /source {other}") == ""

    zk.delete("/source/a")
    assert cli.text("diff one:/source two:/source", 1) == "only-right\t/source/a\t-\n"
    cli.text("cp one:/source two:/source -y")
    assert cli.paths("ls two:/source") == ["/source/a"]
    cli.text("cp one:/source two:/source --delete -y")
    assert cli.paths("ls two:/source") == []
    zk.set("/source", b"changed")
    assert cli.text("cp /source /deep/copy --existing fail -y", 2) == ""


def test_prompt_lists_deletions_first_and_a_later_change_stops_the_copy(cli: Client, zk: KazooClient) -> None:
    create_children(zk, "/plan/from", 24)
    zk.create("/plan/to/old", makepath=True)
    assert cli.text("cp /plan/from /plan/to --delete --dry-run").split()[:2] == ["delete", "/plan/to/old"]
    prompt = Command(cli.home, "cp", "one:/plan/from", "one:/plan/to", "--delete", terminal=True)
    prompt.wait_for_output("[y/N]")
    zk.create("/plan/to/late")
    prompt.type("y\n")
    assert prompt.process.wait(TIMEOUT_SECONDS) == 2
    assert sorted(zk.get_children("/plan/to")) == ["late", "old"]

    prompt = Command(cli.home, "rm", "-r", "one:/plan", terminal=True)
    prompt.wait_for_output("[y/N]")
    zk.create("/plan/busy")
    prompt.type("y\n")
    prompt.wait_for_output("--include-changes")
    assert prompt.process.wait(TIMEOUT_SECONDS) == 2

    prompt = Command(cli.home, "rm", "-r", "one:/plan", "--include-changes", terminal=True)
    prompt.wait_for_output("[y/N]")
    zk.create("/plan/later")
    prompt.type("y\n")
    assert prompt.process.wait(TIMEOUT_SECONDS) == 0
    assert zk.sync("/")
    assert not zk.exists("/plan")


def test_incomplete_export_keeps_an_existing_file(cli: Client, zk: KazooClient, tmp_path) -> None:
    file = tmp_path / "export.ndjson"
    zk.create("/partial")
    cli.text(f"cp /partial file:{file}")
    complete = file.read_bytes()
    zk.create("/partial/private", acl=[make_digest_acl("ann", "secret", all=True)])
    cli.text(f"cp /partial file:{file} -y", 2)
    assert file.read_bytes() == complete
    zk.delete("/partial/private")


def test_filtered_delete_and_its_cancellation(cli: Client, zk: KazooClient) -> None:
    create_children(zk, "/leak", 10_000)
    assert cli.paths("find --min-children 10000") == ["/leak"]
    assert len(cli.paths("ls /leak")) == 10_000
    cli.text("rm /leak --name 'n-00000?' --keep-newest 3 -y")
    assert cli.paths("find /leak --name 'n-00000?'") == [f"/leak/n-00000{number}" for number in (7, 8, 9)]

    job = subprocess.Popen([*CHECKOUT, "rm", "-r", "/leak", "-y"], env=cli.environment, stdout=subprocess.PIPE)
    wait_for("the deletion has begun", lambda: zk.exists("/leak").numChildren < 9_993)
    job.send_signal(signal.SIGINT)
    assert job.communicate(timeout=60)[0] == b""
    assert job.returncode == 130
    assert "canceled" in manage(cli.home, "audit", "--last", "1")
    assert zk.exists("/leak").numChildren


def test_follow_prints_new_changes_until_interrupted(cli: Client, zk: KazooClient) -> None:
    zk.create("/follow")
    mark_time(cli, "/follow", 1)
    command = [*CHECKOUT, "history", "/follow", "--follow", "--limit", "1", "--format", "json"]
    with subprocess.Popen(command, env=cli.environment, stdout=subprocess.PIPE) as follower:
        assert json.loads(follower.stdout.readline())["kind"] == "created"
        zk.delete("/follow")
        assert json.loads(follower.stdout.readline())["kind"] == "deleted"
        follower.send_signal(signal.SIGINT)
    assert follower.returncode == 130


def test_shell_completes_commands_and_paths(cli: Client, zk: KazooClient) -> None:
    zk.create("/tab/plain/child", makepath=True)
    zk.create("/tab/p$(reboot)")

    def complete(typed: str) -> list[str]:
        position = str(len(typed.split()) - 1)
        shell = Client(cli.home, _ZOOSCOPE_COMPLETE="bash_complete", COMP_WORDS=typed, COMP_CWORD=position)
        return [line.partition(",")[2] for line in shell.text("").split()]

    assert complete("zooscope se") == ["serve", "set", "sessions"]
    assert complete("zooscope get /tab/p") == ["/tab/plain", "/tab/plain/"]
    assert "_ZOOSCOPE_COMPLETE" in cli.text("completion zsh")


def test_tokens_limit_the_client_and_links_renews_the_local_one(cli: Client, tmp_path) -> None:
    url = json.loads(manage(cli.home, "links").splitlines()[0])["admin"].partition("/login")[0]
    token = manage(cli.home, "users", "token", "operator").strip()
    reader = Client(tmp_path, ZOOSCOPE_URL=url, ZOOSCOPE_TOKEN=token)
    reader.text("ls")
    reader.text("set one:/denied x --create", 2)
    manage(cli.home, "links", "--revoke")
    reader.text("ls", 2)
    assert "/denied" not in cli.paths("ls")


def run_on_terminal(cli: Client, line: str) -> str:
    command = Command(cli.home, *shlex.split(line), terminal=True, program=ZOOSCOPE, ZOOSCOPE_CLUSTER="one")
    command.wait_for_exit()
    return command.output


def test_values_are_shown_only_on_a_terminal_or_by_request(cli: Client, zk: KazooClient, tmp_path: Path) -> None:
    for number in range(12):
        zk.create(f"/review/old/{number:02}", b"production", makepath=True)
        zk.create(
            f"/review/new/{number:02}", "staging\n\u202e".encode() + b"\nline" * 50 * (number == 0), makepath=True
        )
    moment = mark_time(cli, "/review", 27)
    cli.text(f"cp /review/new file:{tmp_path}/new")
    cli.text("cp one:/review/old two:/review -y")
    zk.set("/review/new/00", b"production")
    for line, count in (
        (f"cp file:{tmp_path}/new /review/old --dry-run", 12),
        (f"diff /review/old file:{tmp_path}/new", 12),
        ("diff /review/old /review/new", 11),
        ("cp one:/review/new two:/review --dry-run", 11),
        ("diff two:/review one:/review/new", 11),
        (f"restore /review/new --at {moment} --to /review/old --existing overwrite --dry-run", 12),
    ):
        shown = run_on_terminal(cli, line)
        assert (shown.count("\n-production"), "\u202e" in shown) == (10, False), line
        assert shown.count("+line") < 50
        assert cli.run(f"{line} --diff").stdout.count(b"\n-production") == count, line
        piped = cli.run(line)
        assert b"production" not in piped.stdout + piped.stderr
    assert "-staging" in run_on_terminal(cli, f"diff /review/new --since {moment}")
    copy = "cp /review/new /review/old"
    assert "+staging" in cli.json(f"{copy} --dry-run --diff")["report"]["differences"][0]["diff"]
    assert b"\n-production" in cli.run(f"{copy} --diff").stdout, "the preview of an unconfirmed copy"
    for flags in ("--dry-run --format json", "--yes"):
        assert "staging" not in run_on_terminal(cli, f"{copy} {flags}")


def test_review_shows_no_redacted_value_and_no_digest(cli: Client, zk: KazooClient) -> None:
    acl = [make_acl("world", "anyone", all=True), make_digest_acl("ann", "password", all=True)]
    zk.ensure_path("/edit/redacted")
    zk.create("/edit/redacted/key", b"top secret")
    zk.create("/masked/key", b"public", acl, makepath=True)
    cli.text("ls /masked")
    for line in ("cp /masked /masked-copy --dry-run", "diff /masked /edit/redacted"):
        output = cli.run(f"{line} --diff").stdout.decode()
        assert ("digest:ann:" if line.startswith("cp") else "not available") in output
        assert "top secret" not in output
        assert acl[1].id.id not in output


def test_rm_refuses_an_unreadable_znode(cli: Client, zk: KazooClient) -> None:
    zk.create("/unreadable", b"secret", [make_digest_acl("ann", "password", all=True)])
    assert "Zooscope cannot read it" in cli.run("rm /unreadable -y").stderr.decode()
    zk.delete("/unreadable")  # Fails if the command has deleted it.


def test_saved_import_keeps_each_exclusion(cli: Client, zk: KazooClient, tmp_path: Path) -> None:
    for name in "abc":
        zk.create(f"/choice/source/{name}", makepath=True)
    file = tmp_path / "export.ndjson"
    cli.text(f"cp /choice/source file:{file}")
    dry_run = cli.json(f"cp file:{file} /choice/target --exclude /choice/target/a --exclude /choice/target/c --dry-run")
    cli.text(f"jobs apply {dry_run['id']} --file {file} --yes")
    assert zk.get_children("/choice/target") == ["b"]


def test_set_warns_of_another_encoding_and_of_broken_syntax(cli: Client, zk: KazooClient) -> None:
    zk.create("/counter", (8080).to_bytes(4))
    result = cli.run("set /counter 9090 --dry-run")
    assert (
        b"4 bytes of 32-bit binary number, then 4 bytes of text.)\n-00 00 1F 90\n+39 30 39 30"
        in result.stdout + result.stderr
    )
    zk.create("/hosts", b"hosts: a")
    assert b"invalid YAML" in cli.run("set /hosts 'hosts: *.example.com' --dry-run").stderr


def test_large_value_is_set_and_replaced(cli: Client, zk: KazooClient, tmp_path: Path) -> None:
    zk.create("/large-value", b"a")
    for data in (b"a line\n" * 10_000, b"small value"):
        (tmp_path / "value").write_bytes(data)
        cli.text(f"set /large-value --file {tmp_path / 'value'} -y")
        assert zk.get("/large-value")[0] == data
    zk.delete("/large-value")
