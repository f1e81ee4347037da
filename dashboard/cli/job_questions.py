"""Ask the questions in the report of a dry run. In a script, name the option that answers each: --yes does not."""

import sys

import click

from dashboard.cli import options
from dashboard.cli.api import Json
from dashboard.cli.output import confirm, note
from zkbridge.protocol.status import MANY_CHILDREN

# The prompts for the questions that have only one answer.
CONFIRMATIONS = {
    "clients_stopped": "Are its clients stopped?",
    "destroy_unreadable": "Destroy it?",
    "ignore_unmatched": "Go on without it?",
    "replace_all": "Replace them?",
}


def list_open(dry_run: Json) -> list[Json]:
    return [question for question in dry_run["report"].get("questions", ()) if question["is_open"]]


def format_advice(question: Json) -> str:
    choices = [
        f"{_format_option(question['parameter'], value)} ({label[0].lower()}{label[1:]})"
        for label, value in question["answers"].items()
    ]
    return f"{question['text']} To answer, add {' or '.join(choices)}."


def _format_option(parameter: str, value: str | bool) -> str:
    if (parameter, value) == ("exclude_frequent", False):
        return "--include-frequent"
    return f"--{parameter.replace('_', '-')}{'' if value is True else f' {value}'}"


def ask(question: Json) -> Json:
    """Return the parameter that answers a question. Raise an error if the user declines its only answer."""
    note(question["text"])
    name, answers = question["parameter"], question["answers"]
    if name == "exclude_frequent":
        return {name: not click.confirm("Restore them too?", err=True)}
    if name not in CONFIRMATIONS:
        first, *others = answers
        prompt = f"{first}, or {' or '.join(others).lower()}?"
        return {name: click.prompt(prompt, type=click.Choice(list(answers.values())), err=True)}
    if not click.confirm(CONFIRMATIONS[name], err=True):
        raise click.ClickException("Nothing was changed.")
    return {name: True}


def ask_to_list_all(code: str | None, message: str) -> bool:
    """Return whether a failure was the refusal of a long list, and the user now allows it. --yes does not allow it."""
    flags = options.get_flags()
    if code != MANY_CHILDREN or flags.list_all or flags.yes or not sys.stdin.isatty():
        return False
    note(message)
    confirm("List them now, and any other long list that this command meets?")
    flags.list_all = True
    return True
