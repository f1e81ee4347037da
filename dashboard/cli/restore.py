"""``zooscope restore``: restore a subtree to just before a change."""

import re

import click

from dashboard.cli import options
from dashboard.cli.api import Api
from dashboard.cli.job_questions import answer_options
from dashboard.cli.jobs import review_and_run
from dashboard.cli.options import Znode
from dashboard.cli.output import announce_cluster
from dashboard.cli.transfer_options import exclude_options, include_changed_option, transfer_options


def _parse_session(text: str) -> str:
    if not re.fullmatch("0x[0-9a-f]{1,16}", text := text.lower()):
        raise ValueError("A session ID looks like 0x100a2b3c4d50001.")
    return text


@answer_options("restore")
@options.command("zooscope restore /configs/books", writes=True, diffs=True, records_acls=True)
@options.znode
@options.at
@click.option(
    "--before",
    metavar="ID",
    help="Use the state just before this change. Give a zxid, or an ID from --list-bursts or "
    "'zooscope history --format json'.",
)
@click.option(
    "--list-bursts",
    is_flag=True,
    help="List the recent bursts, which are groups of changes close in time, and ask before which one to restore. "
    "This is the default, unless the only damage is that PATH was deleted.",
)
@click.option(
    "--bursts-before",
    metavar="ID",
    help="Show the next page of that list, with older bursts. Each page ends with the ID for the next one.",
)
@click.option("--to", metavar="PATH", help="Write the subtree to this path instead.")
@exclude_options
@click.option(
    "--session",
    type=_parse_session,
    metavar="ID",
    help="Undo only what the client with this session ID has changed since --at or --before.",
)
@include_changed_option
@transfer_options
def restore(znode: Znode, **parameters: object) -> None:
    """Restore a subtree to just before a change.

    Without --at or --before, it undoes a plain deletion of PATH, or else lists the recent changes and asks.
    It overwrites znodes or deletes newer ones only if you choose that, which --yes does not.
    """
    if parameters["at"] is not None and parameters["before"]:
        raise click.UsageError("Specify either --at or --before.")
    if parameters["session"] is not None and not (parameters["session"] and (parameters["at"] or parameters["before"])):
        raise click.UsageError("--session needs a session's ID, and --at or --before.")
    announce_cluster(znode.cluster)
    review_and_run(Api(znode.cluster), "/restore", {"path": znode.path, **parameters}, znode)
