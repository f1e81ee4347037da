"""``zooscope restore``: restore a subtree to just before a change."""

import sys

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.jobs import JobError, review_and_run, transfer_options
from dashboard.cli.options import Znode
from dashboard.cli.output import announce_cluster, note
from dashboard.cli.restore_offers import list_conflicts


@options.command("zooscope restore /configs/books", writes=True)
@options.znode
@options.at
@click.option("--before", metavar="ID", help="Use the state just before the change with this ID or zxid.")
@click.option("--to", metavar="PATH", help="Write the subtree to this path instead.")
@click.option(
    "--exclude",
    metavar="PATH",
    multiple=True,
    help="Leave this znode as it is. A final * matches any rest of a path. Can be repeated.",
)
@click.option(
    "--uncertain-acls",
    type=click.Choice(["apply", "ignore"]),
    help="What to do with recorded ACLs that were replaced at an unknown time.",
)
@transfer_options("overwrite")
def restore(znode: Znode, **parameters: object) -> None:
    """Restore a subtree to just before a change. Znodes that were created since are kept.

    Without --at or --before, it undoes a clean deletion of PATH. Otherwise it lists bursts of changes, and asks.
    """
    if parameters["at"] is not None and parameters["before"]:
        raise click.UsageError("Specify either --at or --before.")
    announce_cluster(znode.cluster)
    request = {"path": znode.path, **parameters}
    while True:
        try:
            return review_and_run(Api(znode.cluster), "/restore", request, znode)
        except JobError as error:
            if options.get_flags().yes or not sys.stdin.isatty():
                raise
            request |= _ask_for_new_plan(error)


def _ask_for_new_plan(error: JobError) -> Json:
    """Return the parameters to change. Raise the error if it offers no choice."""
    job = error.job
    if bursts := job.get("report", {}).get("bursts"):
        number = click.prompt("Restore to just before which burst?", type=click.IntRange(1, len(bursts)), err=True)
        return {"before": bursts[number - 1]["before"]}
    if conflicts := list_conflicts(job):
        note(job["message"])
        if click.confirm("Review a new plan that leaves out the znodes that changed?", err=True):
            parameters = job["parameters"]
            return {"at": None, "before": parameters["before"], "exclude": parameters["exclude"] + conflicts}
    raise error
