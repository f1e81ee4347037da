"""The options that the commands for a copy, a move, a restore and an undo share."""

from collections.abc import Callable

import click

include_changed_option = click.option(
    "--include-changed",
    metavar="PATH",
    multiple=True,
    help="An undo skips the znodes that someone else has changed afterward. Undo this znode anyway, which discards "
    "that later change. Can be repeated.",
)


def exclude_options(function: Callable[..., None]) -> Callable[..., None]:
    summary = "Leave exactly this znode as it is, but not its descendants. Can be repeated."
    function = click.option("--exclude-znode", "exclude_znodes", metavar="PATH", multiple=True, help=summary)(function)
    summary = "Leave this subtree at the destination as it is. A final * matches any rest of a path. Can be repeated."
    return click.option("--exclude", metavar="PATH", multiple=True, help=summary)(function)


def transfer_options(function: Callable[..., None]) -> Callable[..., None]:
    summary = "Leave ephemeral znodes out (skip), or write them as persistent ones (persistent).  [default: skip]"
    function = click.option("--ephemerals", type=click.Choice(["skip", "persistent"]), help=summary)(function)
    summary = "Copy ACLs (the default). Without them, new znodes inherit their parent's."
    return click.option("--acl/--no-acl", default=True, help=summary)(function)
