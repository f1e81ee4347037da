"""Offer the ways in which a restore can continue. Each names a change ID, because a time such as 2h moves."""

import posixpath
import shlex

import click

from dashboard.cli.api import Api, Json
from dashboard.cli.options import get_flags
from dashboard.cli.output import format_zoned_time, localize_times, note
from dashboard.cli.reporting import escape
from dashboard.core.ages import format_age
from zkbridge.model.text import format_count
from zkbridge.protocol import CLI_COMMAND

# The parameters that have an option of the same name, with its default.
_OPTION_DEFAULTS = {
    "before": "",
    "to": None,
    "existing": "fail",
    "ephemerals": "skip",
    "fallback_acl": "fail",
    "existing_acls": "fail",
    "uncertain_acls": "fail",
}


def format_command(api: Api, job: Json, **changes: object) -> str:
    """Return the command that repeats a restore, with some other parameters."""
    parameters = job["parameters"] | changes
    root = "/." if parameters["path"] == "/" else parameters["path"]  # --yes rejects a lone slash.
    words = [root, *(["--cluster", api.cluster] if api.cluster else [])]
    for name, default in _OPTION_DEFAULTS.items():
        if parameters.get(name, default) != default:
            words += [f"--{name.replace('_', '-')}", parameters[name]]
    for path in parameters["exclude"]:
        words += ["--exclude", path]
    words += [] if parameters["acl"] else ["--no-acl"]
    words += ["--expose-data"] if parameters["expose_data"] else []
    return f"{CLI_COMMAND} restore {' '.join(map(_quote, words))}"


def _quote(word: str) -> str:
    """Quote for a shell. The output escapes invisible characters, which only $'...' turns back into their bytes."""
    if word.isprintable() and escape(word) == word:
        return shlex.quote(word)
    parts = (chr(byte) if bytes([byte]).isalnum() or byte in b"/.-_" else f"\\x{byte:02x}" for byte in word.encode())
    return f"$'{''.join(parts)}'"


def format_burst(burst: Json) -> str:
    nouns = {"deleted": "deletion", "overwritten": "overwrite", "acls": "ACL change"}
    counts = ", ".join(format_count(burst[key], noun) for key, noun in nouns.items() if burst[key])
    return f"{format_zoned_time(burst['at'])} ({format_age(burst['at'])} ago): {counts}"


def list_conflicts(job: Json) -> list[str]:
    paths = [row["path"] for row in job.get("report", {}).get("differences", ()) if row["status"] == "conflict"]
    return [posixpath.join(job["path"], path) if path else job["path"] for path in paths]


def write_alternatives(api: Api, dry_run: Json) -> None:
    """Print the other moments and choices that a dry run offers. Only that of a restore has any."""
    report = dry_run.get("report", {})
    for number, burst in enumerate(report.get("bursts", ()), 1):
        note(f"{number}. {format_burst(burst)}", f"   {format_command(api, dry_run, before=burst['before'])}")
    if "bursts" in report:
        for warning in report.get("warnings", ()):
            note(f"Warning: {warning}")
        note("To name a time, use --at.")
    if burst := report.get("restore_point", {}).get("burst"):
        note(f"Warning: This keeps a burst of changes just before that moment, from {format_burst(burst)}.")
        note(f"If that was part of the accident, run: {format_command(api, dry_run, before=burst['before'])}")
    if before := report.get("before_missed_write"):
        note(f"A value was missed. For the state before that write, run: {format_command(api, dry_run, before=before)}")
    for sentence in report.get("uncertain_acls", ()):
        note(f"Until an unknown time, {sentence}")
    if "uncertain_acls" in report and dry_run["parameters"]["uncertain_acls"] == "fail":
        note(f"To apply these ACLs, run: {format_command(api, dry_run, uncertain_acls='apply')}")
        note("To keep the current ones, use --uncertain-acls ignore.")
    if needs_overwrite_choice(dry_run):
        note(f"To overwrite the znodes that differ, run: {format_command(api, dry_run, existing='overwrite')}")
        note(f"To keep them, run: {format_command(api, dry_run, existing='skip')}")


def needs_overwrite_choice(job: Json) -> bool:
    report = job.get("report", {})
    if "restore_point" not in report or not report["counts"].get("conflict"):
        return False
    return bool(job["parameters"]["dry_run"] and job["parameters"]["existing"] == "fail")


def ask_for_new_plan(job: Json) -> Json:
    """Return the parameters to change after a restore has failed or is blocked, or nothing if there is no choice."""
    parameters = job["parameters"]
    same_moment = {"at": None, "before": parameters["before"]}
    if bursts := job.get("report", {}).get("bursts"):
        number = click.prompt("Restore to just before which burst?", type=click.IntRange(1, len(bursts)), err=True)
        return {"before": bursts[number - 1]["before"]}
    if needs_overwrite_choice(job) and not get_flags().dry_run:
        subject = format_count(job["report"]["counts"]["conflict"], "znode differs", "znodes differ")
        answer = click.prompt(f"{subject}. Overwrite, or keep?", type=click.Choice(["overwrite", "keep"]), err=True)
        return same_moment | {"existing": "skip" if answer == "keep" else answer}
    if not parameters["dry_run"] and (conflicts := list_conflicts(job)):
        note(localize_times(job["message"]))
        if click.confirm("Review a new plan that leaves out the znodes that changed?", err=True):
            return same_moment | {"exclude": parameters["exclude"] + conflicts}
    return {}


def write_continuation(api: Api, job: Json) -> None:
    """Say how to continue after a job has stopped early, if it is a restore."""
    parameters = job["parameters"]
    if "before" not in parameters:
        return
    if parameters["dry_run"]:
        write_alternatives(api, job)
    elif conflicts := list_conflicts(job):
        command = format_command(api, job, exclude=parameters["exclude"] + conflicts)
        note(f"To leave out the znodes that changed, run: {command}")
        if parameters["exclude"]:
            note("If many znodes keep changing, end an excluded path with *, as in --exclude '/app/workers/*'.")
    else:
        note(f"To resume, run: {format_command(api, job)}")
