"""``zooscope du``: the largest subtrees."""

import sys

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.options import Znode
from dashboard.cli.output import Row, Table, is_json, warn_if_stale, write_json
from zkbridge.model.text import format_bytes


@options.command("zooscope du", "zooscope du /clickhouse --scan", reads_stale=True)
@click.argument("znode", type=options.Location(), metavar="[PATH]", default="/")
@click.option(
    "--scan",
    is_flag=True,
    help="In on-demand mode, let a server count the znodes. It scans its whole tree several times, for up to 30 s.",
)
def du(znode: Znode, scan: bool) -> None:
    """List the largest subtrees under PATH, the largest first.

    The list has the 20 largest children, and each deeper subtree that has at least 1% of the bytes or the znodes, or
    very many children. The size is that in a snapshot: data, paths and Stats. On-demand mode counts only znodes.
    """
    api = Api(znode.cluster)
    status = api.get("/status")
    if "on_demand" in status and not scan:
        raise click.ClickException(
            "In on-demand mode, counting makes a server scan its whole tree several times. To allow that, add --scan."
        )
    usage = api.get(
        "/usage", path=znode.path, scan=scan, only_sizes=True, sync=True, allow_stale=options.allows_stale()
    )
    subtrees = [usage["root"], *(subtree for subtree in usage["subtrees"] if subtree.get("exists", True))]
    subtrees.sort(key=lambda subtree: (-subtree.get("bytes", 0), -subtree.get("znodes", 0)))
    if is_json():
        write_json(subtrees)
    else:
        Table("PATH", "SIZE", "ZNODES", "CHILDREN").write(map(_format_subtree, subtrees))
    warn_if_stale(status.get("stale_since"))
    if "scan" in usage and not usage["scan"]["is_complete"]:
        raise click.ClickException(
            "Large subtrees may be missing, because the scan reached a limit or an unreadable znode. Try a deeper path."
        )
    if usage["root"].get("is_lower_bound"):
        raise click.ClickException("Some sizes may be too low, because Zooscope cannot read every znode.")


def _format_subtree(subtree: Json) -> Row:
    size, znodes, children = subtree.get("bytes"), subtree.get("znodes", 0), subtree.get("children", 0)
    if not sys.stdout.isatty():
        return subtree["path"], size, znodes, children
    bound = "≥ " if subtree.get("is_lower_bound") else ""
    return subtree["path"], size and bound + format_bytes(size), f"{bound}{znodes:,}", f"{children:,}"
