"""Complete the names of users and groups, from the database that ``zooscope users`` would change."""

import click
lazy from django.contrib.auth.models import Group

from dashboard.cli import startup
from dashboard.cli.options import SHELL_SAFE
from zkbridge.common.clusters import ConfigError
lazy from dashboard.accounts import users
lazy from dashboard.core import database


def complete_account(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[str]:
    try:
        with startup.use_instance():
            database.check()  # A query would create a missing database.
            if parameter.name == "group" or context.params.get("group") is True:
                names = [group.name for group in Group.objects.order_by("name")]
            else:
                names = [user.get_username() for user in users.list_users()]
    except ConfigError, click.ClickException:
        return []
    return [name for name in names if name.startswith(incomplete) and SHELL_SAFE.fullmatch(name)]
