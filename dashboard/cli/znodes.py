"""The commands that read znodes, and those that change their data or ACLs, or create or delete them."""

import base64
import os
import re
import shlex
import shutil
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from stat import S_ISREG
from typing import Any, BinaryIO

import click

from dashboard.cli import job_questions, options
from dashboard.cli.api import Api, Json
from dashboard.cli.options import Znode
from dashboard.cli.output import (
    Table,
    announce_cluster,
    approve,
    decode_values,
    diff_decoded,
    encode_data,
    format_acl,
    format_decoded,
    format_time,
    is_json,
    note,
    warn_if_stale,
    warn_if_user_cannot_restore,
    write,
    write_json,
    write_result,
)
from dashboard.cli.reporting import Progress, escape
from dashboard.cli.subtrees import Search, write_values
from dashboard.cli.terminal import style_diff
from dashboard.core.cli_command import LOCAL_CLI_COMMAND
from dashboard.decoding.declarations import decode_stored
from dashboard.jobs.formats.git_files import is_lfs_pointer
from zkbridge.common.abbreviation import escape_invisible
from zkbridge.model.text import format_bytes, format_count
from zkbridge.protocol.znodes import get_sequence_number, sequence_sort_key
lazy from dashboard.cli import jobs, typed_text
lazy from dashboard.decoding import syntax

version_option = click.option("--version", type=int, metavar="N", help="Fail unless the znode has this version.")
file_option = click.option(
    "--file", type=click.File("rb"), metavar="FILE", help="Read the data from a file, or from stdin with -."
)
allow_empty_option = click.option("--allow-empty", is_flag=True, help="Accept empty data from stdin or another pipe.")

# Importing the decoders would slow down the start of each command. A test compares this list with them.
DECODERS = (
    "json, xml, yaml, properties, text, gzip, zlib, snappy, base64, hex, msgpack, cbor, url, java, protobuf, "
    "thrift, number, text-utf-16le, text-utf-16be, text-gbk, text-gb18030, text-big5, text-shift_jis, text-euc-jp, "
    "text-euc-kr, text-windows-1251, text-koi8-r, text-windows-1250, text-windows-1252, text-latin1, raw"
)

# The names that zkCli prints, in its order.
STAT_LABELS = {
    "czxid": "cZxid",
    "ctime": "ctime",
    "mzxid": "mZxid",
    "mtime": "mtime",
    "pzxid": "pZxid",
    "cversion": "cversion",
    "version": "dataVersion",
    "aversion": "aclVersion",
    "owner": "ephemeralOwner",
    "data_length": "dataLength",
    "children": "numChildren",
}

# A comma that is followed by a scheme and an ID. Other commas belong to an ID, as in x509:CN=app,O=Corp:r.
_ACL_SEPARATOR = re.compile(r"(?<!\\), *(?=[\w.-]+:(?![cdrwa]+(?:,|$)))")

_CONTROL_CHARACTERS = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")


@options.command("zooscope ls /configs --at 2h", lists=True, reads_stale=True)
@click.argument("znode", type=options.Location(), metavar="[PATH]", default="/")
@options.at
def ls(znode: Znode, at: int | None) -> None:
    """List the children of a znode."""
    _find(znode, {"depth": 1, "at": at}, _write_table, lists_children=True)


@options.command("zooscope tree /solr --max-depth 2", lists=True, reads_stale=True)
@click.argument("znode", type=options.Location(), metavar="[PATH]", default="/")
@click.option("--max-depth", "depth", type=click.IntRange(0), metavar="N", help="Descend at most N levels.")
@options.at
def tree(znode: Znode, **filters: object) -> None:
    """Print the names in a subtree, indented by level."""
    _find(znode, filters, _write_tree)


@options.command("zooscope find /jobs --name 'task-*' --older-than 7d", lists=True, reads_stale=True)
@click.argument("znode", type=options.Location(), metavar="[PATH]", default="/")
@options.name
@click.option(
    "--data",
    metavar="TEXT",
    help="Select znodes whose data contains this text. Plain text ignores case unless it has a capital."
    " Compressed and Base64 values are not decoded.",
)
@options.syntax
@options.older_than
@click.option("--min-children", type=click.IntRange(0), metavar="N", help="Select znodes with at least N children.")
@click.option(
    "--ephemeral", is_flag=True, help="Select ephemeral znodes. The last column is the session that owns each."
)
@click.option("--max-depth", "depth", type=click.IntRange(0), metavar="N", help="Descend at most N levels.")
@options.at
def find(znode: Znode, **filters: object) -> None:
    """List the znodes of a subtree that match all filters."""
    _find(znode, filters, _write_table)


def _find(
    znode: Znode, filters: Json, write_text: Callable[[list[Json]], None], *, lists_children: bool = False
) -> None:
    """Print the matches. Then raise an error if some znodes could not be examined."""
    search = Search(znode, filters)
    found: list[Json] = []
    with Progress() as progress:
        for page in search.read_pages():
            found += [each for each in page if not lists_children or each["path"] != znode.path]
            progress.show_line(f"Found {format_count(len(found), 'znode')} so far")
    if lists_children:
        _sort_contenders(found)
    (write_json if is_json() else write_text)(found)
    if filters.get("data") and (not found or sys.stderr.isatty()):
        note("Compressed and Base64 values are not decoded for the search.")
    search.finish()


def _sort_contenders(children: list[Json]) -> None:
    """Put the contenders of a lock or an election in the order of their queue. Their names can start with a UUID."""
    ephemerals = [child["path"] for child in children if child["owner"]]
    numbers = [number for number in map(get_sequence_number, ephemerals) if number is not None]
    if numbers != sorted(numbers):
        children.sort(key=lambda child: sequence_sort_key(child["path"]))


def _write_tree(znodes: list[Json]) -> None:
    for index, znode in enumerate(znodes):
        path = znode["path"]
        level = path.count("/") - znodes[0]["path"].rstrip("/").count("/")
        write(escape_invisible("  " * level + path.rpartition("/")[2] if index else path))


def _write_table(znodes: list[Json]) -> None:
    Table("PATH", "CHILDREN", "BYTES", "VERSION", "MODIFIED", "OWNER").write(
        (row["path"], row["children"], row["size"], row["version"], format_time(row["mtime"]), row["owner"])
        for row in znodes
    )


@options.command(
    "zooscope get /configs/books/solrconfig.xml --at 14:05 >solrconfig.xml",
    "zooscope get -r /config | grep orders-db",
    lists=True,
    reads_stale=True,
)
@options.znode
@options.at
@click.option(
    "-r",
    "--recursive",
    is_flag=True,
    help="Also print the values of the descendants. In a pipe, each line starts with its znode's path and a tab, and "
    "binary data is escaped. To search compressed values, add --format text.",
)
@click.option(
    "--as",
    "decoder",
    metavar="DECODER",
    help=f"Decode the data as this format instead of detecting it: {DECODERS}, or the name of a plugin.",
)
@click.option("--raw", is_flag=True, help="Do not decode the data on a terminal either. It is still escaped there.")
def get(znode: Znode, at: int | None, recursive: bool, decoder: str | None, raw: bool) -> None:
    """Print the data of a znode: decoded on a terminal or with --as or --format, and otherwise its exact bytes."""
    if raw and (decoder or is_json()):
        raise click.UsageError("--raw cannot be combined with --as or --format json.")
    is_decoded = not raw and bool(sys.stdout.isatty() or decoder or options.get_flags().format)
    if recursive:
        write_values(znode, at, (decoder or "auto") if is_decoded else "")
        return
    api = Api(znode.cluster)
    query = {"path": znode.path, "at": at, "allow_stale": options.allows_stale()}
    if not is_decoded:
        with api.open("GET", "/data", **query) as response:
            warn_if_stale(response.headers.get("Zooscope-Stale-Since"))
            data = response.data
        if sys.stdout.isatty():
            write(*data.decode(errors="backslashreplace").split("\n"))
        else:
            sys.stdout.buffer.write(data)
        return
    decoded = api.get("/decoded", **query, **{"as": decoder})
    warn_if_stale(decoded["stale_since"])
    if is_json():
        write_json(decoded)
        return
    if decoded["text"] is None:
        note("The data could not be decoded, and is shown in hexadecimal.")
    write(*format_decoded(decoded).removesuffix("\n").split("\n"))


@options.command("zooscope stat /app/config", reads_stale=True)
@options.znode
def show_stat(znode: Znode) -> None:
    """Print the Stat of a znode, with the names that zkCli uses."""
    current = Api(znode.cluster).get("/znodes", path=znode.path, allow_stale=options.allows_stale())
    warn_if_stale(current.get("stale_since"))
    stat = _check_version(current, None)
    if is_json():
        write_json(stat)
        return
    for name, label in STAT_LABELS.items():
        write(f"{label} = {format_time(stat[name]) if name.endswith('time') else stat[name]}")


def parse_acl(text: str) -> list[Json]:
    """Parse zkCli's notation, SCHEME:ID:PERMISSIONS separated by commas, or raise `ValueError`."""
    matches = [re.fullmatch(r"([^:]+):(.*):([cdrwa]+)", entry) for entry in _ACL_SEPARATOR.split(text)]
    if not all(match and not _has_swallowed_entry(match[1], match[2]) for match in matches):
        # The text is not quoted, because it can contain a password.
        raise ValueError("Each entry must be SCHEME:ID:PERMISSIONS, such as world:anyone:r or ip:10.0.0.0/8:cdrwa.")
    if re.search(r"\\(x[0-9a-f]{2}|u[0-9a-f]{4}|U[0-9a-f]{8})", text):
        raise ValueError("An ID has the escape sequence of an invisible character. Write the character itself.")
    return [{"scheme": match[1], "id": match[2], "perms": match[3]} for match in matches if match]


def _has_swallowed_entry(scheme: str, id: str) -> bool:
    """Return whether a comma in an ID was probably meant to separate entries. Only a certificate's name needs one."""
    return bool(re.search(r":[cdrwa]+\s*[,\uff0c]" if scheme == "x509" else r"[,\uff0c]", id))


def _ask_for_passwords(entries: list[Json]) -> list[Json]:
    """Complete each digest entry that names only a user."""

    def complete(entry: Json) -> Json:
        if entry["scheme"] != "digest" or ":" in entry["id"]:
            return entry
        note("The password will be hashed with SHA-1, which assumes that the servers do not set another digestAlg.")
        prompt = escape(f"Password of {entry['id']}")
        password = click.prompt(prompt, hide_input=True, confirmation_prompt=True, err=True)
        return {"scheme": "digest", "user": entry["id"], "password": password, "perms": entry["perms"]}

    return list(map(complete, entries))


@options.command("zooscope acl get /app/config", name="get", reads_stale=True)
@options.znode
def get_acl(znode: Znode) -> None:
    """Print the ACL of a znode in zkCli's notation. Password digests are masked."""
    current = Api(znode.cluster).get("/acl", path=znode.path, allow_stale=options.allows_stale())
    warn_if_stale(current.get("stale_since"))
    if is_json():
        write_json(current)
    else:
        write(format_acl(current["acl"]))


@options.command(
    "zooscope acl set /app world:anyone:r,ip:10.0.0.0/8:cdrwa --recursive",
    name="set",
    writes=True,
    lists=True,
    records_acls=True,
)
@options.znode
@click.argument("entries", type=parse_acl, metavar="ACL")
@click.option("--version", type=int, metavar="N", help="Fail unless the znode has this ACL version.")
@click.option("-r", "-R", "--recursive", is_flag=True, help="Also replace the ACLs of all descendants.")
def set_acl(znode: Znode, entries: list[Json], version: int | None, recursive: bool) -> None:
    """Replace the ACL of a znode. ACL is SCHEME:ID:PERMISSIONS, or several of those separated by commas.

    digest:USER:PERMISSIONS asks for the password.
    """
    if recursive and version is not None:
        raise click.UsageError("--version applies only to a single znode.")
    announce_cluster(znode.cluster)
    api = Api(znode.cluster)
    path = znode.path
    entries = _ask_for_passwords(entries)
    if recursive:
        jobs.review_and_run(api, "/acl", {"path": path, "confirm": path, "acl": entries, "mode": "replace"}, znode)
        return
    current = api.get("/acl", path=path)
    if version not in (None, current["aversion"]):
        raise click.ClickException(f"{path} has ACL version {current['aversion']}, not {version}.")
    request = {"acl": entries, "aversion": current["aversion"], "czxid": current["czxid"]}
    _send_write(api, "PUT", "/acl", request, path=path, dry_run=True)
    _show_write_warning(api.get("/znodes", path=path))
    admin_schemes = {entry["scheme"] for entry in entries if "a" in entry["perms"]}
    if not admin_schemes:
        note("Warning: Only the ZooKeeper superuser can change this ACL again.")
    elif not admin_schemes & {"world", "auth"}:
        note("Warning: Zooscope keeps admin access only if one of the entries matches its credentials.")
    diff = f"-{format_acl(current['acl'])}", f"+{format_acl(entries)}"
    if approve(znode, current, f"The ACL of {path} would be replaced:", *style_diff(diff)):
        result = _send_write(api, "PUT", "/acl", request, path=path)
        write_result(result, f"Changed the ACL of {path}.")
        if warning := result.get("history_warning"):
            note(f"Warning: {warning}")


acl = click.Group("acl", [get_acl, set_acl], help="Print or change ACLs.", epilog=set_acl.epilog)


@options.command("zooscope create /jobs/task- payload --sequential", writes=True)
@options.znode
@click.argument("value", required=False)
@file_option
@allow_empty_option
@click.option("-s", "--sequential", is_flag=True, is_eager=True, help="Append a sequence number to the name.")
@click.option(
    "-c",
    "--container",
    is_flag=True,
    help="Let ZooKeeper delete it once it is empty. Before 3.10, it must have had a child.",
)
@click.option(
    "-t",
    "--ttl",
    type=options.parse_duration,
    metavar="DURATION",
    help="Let ZooKeeper delete it once it has no children and was not written for this long, such as 1h.",
)
@click.option(
    "--acl",
    "entries",
    type=parse_acl,
    metavar="ACL",
    help="Use this ACL instead of the parent's, such as world:anyone:r,ip:10.0.0.0/8:cdrwa. The letters allow to "
    "create and delete children, and to read, write and administer the znode.",
)
@click.option("-p", "--parents", is_flag=True, help="Also create missing parents.")
def create(
    znode: Znode,
    value: str | None,
    file: BinaryIO | None,
    allow_empty: bool,
    container: bool,
    ttl: int | None,
    entries: list[Json] | None,
    **fields: bool,
) -> None:
    """Create a znode, which is empty unless you give VALUE or --file."""
    if value is not None and file is not None:
        raise click.UsageError("Specify either VALUE or --file.")
    if ttl == 0 or (container and (ttl or fields["sequential"])):
        raise click.UsageError("--ttl cannot be zero, and a container can have neither --ttl nor --sequential.")
    content = _read_input(value, file, allow_empty=allow_empty)
    data = encode_data(_prepare_new_value(znode.path, content, is_typed=not file))
    announce_cluster(znode.cluster)
    api = Api(znode.cluster)
    _show_write_warning(api.get("/znodes", path=znode.path + ("0" * 10 if fields["sequential"] else "")))
    kind = "container" if container else "ttl" if ttl else "persistent"
    entries = entries and _ask_for_passwords(entries)
    _create(api, {"path": znode.path, "data": data, "kind": kind, "ttl": (ttl or 0) * 1000, "acl": entries, **fields})


@job_questions.answer_options("set")
@options.command("zooscope set /app/config --file config.json --version 3", writes=True)
@options.znode
@click.argument("value", required=False)
@file_option
@allow_empty_option
@version_option
@click.option("--create", is_flag=True, help="Create the znode and its parents if it does not exist.")
def set_data(
    znode: Znode, value: str | None, file: BinaryIO | None, allow_empty: bool, version: int | None, create: bool
) -> None:
    """Write the data of a znode. The write fails if the znode changes after its diff was shown."""
    if (value is None) == (file is None):
        raise click.UsageError("Specify either VALUE or --file.")
    data = _read_input(value, file, allow_empty=allow_empty)
    announce_cluster(znode.cluster)
    api = Api(znode.cluster)
    current = api.get("/znodes", path=znode.path)
    _show_write_warning(current)
    if create and version is None and not current["exists"]:
        data = _prepare_new_value(znode.path, data, is_typed=not file)
        _create(api, {"path": znode.path, "data": encode_data(data), "parents": True})
        return
    _check_version(current, version, "Use --create to create it.")
    if not file:
        data = typed_text.encode_typed(data, base64.b64decode(current.get("data", "")), znode.path)
    _send_data(api, current, data, dry_run=True)
    _replace(api, znode, current, data, "auto")


@job_questions.answer_options("set")
@options.command("zooscope edit /app/config", writes=True)
@options.znode
def edit(znode: Znode) -> None:
    """Edit the raw text of a znode in $VISUAL or $EDITOR. The write fails if the znode changes in the meantime."""
    announce_cluster(znode.cluster)
    api = Api(znode.cluster)
    current = api.get("/znodes", path=znode.path)
    _check_version(current, None, "Use 'zooscope create' to create it.")
    old = _read_editable_text(current).encode()
    stored = base64.b64decode(current["data"])
    _send_data(api, current, stored, dry_run=True)
    _show_write_warning(current)
    # The editor's own swap and backup files also stay in this private directory.
    directory = Path(tempfile.mkdtemp(prefix="zooscope-"))
    extension = re.search(r"\.[a-z]{1,10}$", znode.path)
    file = directory / f"value{extension[0] if extension else '.json' if re.match(rb'[{[]', old) else '.txt'}"
    file.touch(0o600)
    file.write_bytes(old)
    is_written = False
    try:
        click.edit(filename=str(file))
        new = file.read_bytes()
        if not old.endswith(b"\n"):  # Most editors add one, which would break a value such as an address.
            new = new.removesuffix(b"\r\n" if b"\r\n" in old and new.endswith(b"\r\n") else b"\n")
            file.write_bytes(new)
        if new == old:
            write_result(current, "Nothing was changed.")
        else:
            data = typed_text.encode_typed(new, stored, znode.path)
            file.write_bytes(data)  # The advice below writes the file's exact bytes.
            is_written = _replace(api, znode, current, data, "text")
    finally:
        if is_written or not file.exists() or file.read_bytes() == old:
            shutil.rmtree(directory)
        else:
            location = f"{api.cluster}:{znode.path}" if api.cluster else znode.path
            command = f"{LOCAL_CLI_COMMAND} {shlex.join(['set', location, '--file', str(file)])}"
            note(f"Your edit was kept. To compare it with the current data and write it, run: {command}")


def _read_input(value: str | None, file: BinaryIO | None, *, allow_empty: bool) -> bytes:
    if value == "-":
        raise click.UsageError(
            "VALUE cannot be '-'. To read the data from stdin, use --file -. To write a hyphen, pipe it in that way."
        )
    if file is None:
        return os.fsencode(value or "")
    data = file.read()
    if not (data or allow_empty) and (file is sys.stdin.buffer or not S_ISREG(os.fstat(file.fileno()).st_mode)):
        raise click.ClickException(
            "The input is empty, perhaps because the command that produces it has failed. Nothing was changed. "
            "To write empty data, add --allow-empty."
        )
    if is_lfs_pointer(data):
        raise click.ClickException("The file is a Git LFS pointer. Nothing was changed. Run 'git lfs pull' first.")
    return data


def _read_editable_text(current: Json) -> str:
    path = current["path"]
    if "data" not in current:
        raise click.ClickException(f"The data of {path} is {'redacted' if current.get('redacted') else 'unreadable'}.")
    text = decode_stored(base64.b64decode(current["data"]))
    if text is None or _CONTROL_CHARACTERS.search(text):
        raise click.ClickException(
            f"The data of {path} is binary. Redirect 'zooscope get' to a file, "
            "and write it with 'zooscope set --file FILE'."
        )
    return text


def _prepare_new_value(path: str, data: bytes, *, is_typed: bool) -> bytes:
    if is_typed:
        _warn_of_syntax(path, data.decode(errors="replace"))
        return typed_text.encode_typed(data)
    if error := syntax.describe_invalid_file(path, data):
        note(f"Warning: The file has {error}.")
    return data


def _warn_of_syntax(path: str, text: str, stored_format: str = "", stored_text: str = "") -> None:
    if warning := syntax.find_syntax_warning(path, text, stored_format, stored_text):
        note(f"Warning: {warning}")


def _replace(api: Api, znode: Znode, current: Json, data: bytes, decoder: str) -> bool:
    """Show the diff, and write the data if the user agrees. Return whether it was written."""
    old = base64.b64decode(current.get("data", ""))
    sides = decode_values(api, [(znode.path, old), (znode.path, data)], "auto")
    diff = diff_decoded(old, data, sides, decoder) if "data" in current else "(The current data is not readable.)"
    breakage = syntax.describe_breakage(znode.path, old, data)
    if breakage and "allow_invalid" not in options.get_flags().answers:
        if job_questions.can_ask():
            note(*style_diff(diff.split("\n")))
        job_questions.require_answer("allow_invalid", f"The new value of {znode.path} has {breakage}.")
    elif sides[1]["decoder"] in ("json", "xml", "yaml", "properties", "text") and not sides[1]["truncated"]:
        _warn_of_syntax(znode.path, sides[1]["text"], sides[0]["decoder"], sides[0].get("text") or "")
    heading = f"Version {current['stat']['version']} of {znode.path} would be replaced:"
    if not approve(znode, current, heading, *style_diff(diff.split("\n"))):
        return False
    result = _send_data(api, current, data)
    write_result(result, f"Wrote version {result['stat']['version']} of {znode.path}.")
    return True


def _send_write(api: Api, method: str, endpoint: str, body: Json | None = None, /, **query: object) -> Any:
    return api.send(method, endpoint, body, message=options.get_flags().message, **query)


def _send_data(api: Api, current: Json, data: bytes, *, dry_run: bool = False) -> Any:
    request = {"data": encode_data(data), "version": current["stat"]["version"], "mzxid": current["stat"]["mzxid"]}
    return _send_write(api, "PUT", "/znodes", request, path=current["path"], dry_run=dry_run)


def _create(api: Api, request: Json) -> None:
    """Create a znode without asking, because nothing can be lost."""
    is_dry_run = options.get_flags().dry_run
    result = _send_write(api, "POST", "/znodes", request, dry_run=is_dry_run)
    write_result(result, f"{result['path']} would be created." if is_dry_run else f"Created {result['path']}.")


def _show_write_warning(znode: Json) -> None:
    if warning := znode.get("write_warning"):
        note(f"Warning: {warning['message']}")


def _check_version(current: Json, version: int | None, hint: str = "") -> Json:
    """Return the Stat of a znode that exists and has the expected version."""
    if not current["exists"]:
        raise click.ClickException(f"{current['path']} does not exist. {hint}".rstrip())
    if "stat" not in current:
        raise click.ClickException(
            f"The Stat of {current['path']} is unknown, because its ACL does not grant Zooscope the 'read' "
            "permission. Ask the znode's owner to grant it."
        )
    stat: Json = current["stat"]
    if version not in (None, stat["version"]):
        raise click.ClickException(f"{current['path']} has version {stat['version']}, not {version}.")
    return stat


@job_questions.answer_options("delete", "delete-filtered")
@options.command("zooscope rm /jobs --name 'task-*' --older-than 7d", writes=True, lists=True, records_acls=True)
@options.znode
@version_option
@click.option("-r", "--recursive", is_flag=True, help="Also delete descendants.")
@click.option(
    "--include-changes",
    is_flag=True,
    help="With -r, also delete the znodes that are created or written after the preview, instead of stopping.",
)
@options.name
@options.syntax
@options.older_than
@click.option("--keep-newest", type=click.IntRange(1), metavar="N", help="Keep the N newest matches of each parent.")
@click.option(
    "--depth",
    type=click.IntRange(1),
    metavar="N",
    help="Apply the filter to the znodes N levels below PATH.  [default: 1]",
)
@click.option(
    "--include-ephemerals",
    flag_value=True,
    default=None,
    help="Let the filter also select ephemeral znodes, such as held locks.",
)
def rm(znode: Znode, version: int | None, recursive: bool, include_changes: bool, **filters: Any) -> None:
    """Delete a znode or a subtree. With a filter, keep PATH and delete its matching children."""
    answers = options.get_flags().answers
    destroy_unreadable = "destroy_unreadable" in answers
    # An empty pattern counts too. It may come from an unset shell variable, and must not turn into "delete all".
    is_filtered = any(value is not None for value in filters.values())
    if version is not None and (recursive or is_filtered):
        raise click.UsageError("--version applies only to a single znode.")
    if include_changes and (is_filtered or not recursive):
        raise click.UsageError("--include-changes applies only to --recursive without a filter.")
    if destroy_unreadable and is_filtered:
        raise click.UsageError("--destroy-unreadable does not apply with a filter, which skips such znodes.")
    if "undated" in answers and filters["older_than_seconds"] is None:
        raise click.UsageError("--undated applies only to --older-than.")
    if filters["pattern"] == "" or filters["older_than_seconds"] == 0:
        raise click.UsageError("--name cannot be empty, and --older-than cannot be zero.")
    announce_cluster(znode.cluster)
    api = Api(znode.cluster)
    path = znode.path
    warn_if_user_cannot_restore(api, path, is_job=recursive or is_filtered)
    if is_filtered:
        jobs.review_and_run(
            api, "/delete-filtered", {"path": path, "confirm": path, "recursive": recursive, **filters}, znode
        )
        return
    if recursive:
        jobs.review_and_run(api, "/delete", {"path": path, "confirm": path, "include_changes": include_changes}, znode)
        return
    current = api.get("/znodes", path=path)
    if (current.get("unreadable") or current.get("redacted")) and not destroy_unreadable:
        reason = "its data is redacted" if current.get("redacted") else "Zooscope cannot read it"
        text = f"{path} could not be restored, because {reason}."
        destroy_unreadable = bool(job_questions.require_answer("destroy_unreadable", text))
    stat = _check_version(current, version)
    _show_write_warning(current)
    if stat["children"]:
        raise click.ClickException(f"{path} has children. Use --recursive to delete them too.")
    query = {"path": path, "version": stat["version"], "mzxid": stat["mzxid"], "destroy_unreadable": destroy_unreadable}
    query["destroy_unrecorded"] = "destroy_unrecorded" in answers
    if loss := _send_write(api, "DELETE", "/znodes", **query, dry_run=True).get("history_warning"):
        query["destroy_unrecorded"] = job_questions.require_answer("destroy_unrecorded", loss)
    summary = f"Version {stat['version']} of {path} ({format_bytes(stat['data_length'])}) would be deleted."
    if approve(znode, current, summary):
        result = _send_write(api, "DELETE", "/znodes", **query)
        write_result(result, f"Deleted {path}.")
        if warning := result.get("history_warning"):
            note(f"Warning: {warning}")
