"""Offer the ways in which a restore can continue. Each names a change ID, because a time such as 2h moves."""

import posixpath
import re
import shlex
import sys

import click

from dashboard.cli.api import Api, Json
from dashboard.cli.options import get_flags
from dashboard.cli.output import format_zoned_time, localize_times, note
from dashboard.cli.reporting import escape
from dashboard.core.ages import format_age
from dashboard.core.cli_command import LOCAL_CLI_COMMAND
from zkbridge.model.text import format_count, sanitize_name
from zkbridge.protocol.history import MAX_BURST_NAMES

# The parameters that have an option of the same name, with its default.
_OPTION_DEFAULTS = {
    "before": "",
    "bursts_before": "",
    "to": None,
    "session": "",
    "existing": "fail",
    "ephemerals": "skip",
    "fallback_acl": "fail",
    "existing_acls": "fail",
    "uncertain_acls": "fail",
    "counters": "fail",
}

_FLAGS = {
    "expose_data": "--expose-data",
    "exclude_frequent": "--exclude-frequent",
    "delete_extra": "--delete",
    "list_bursts": "--list-bursts",
    "clients_stopped": "--clients-stopped",
    "ignore_unmatched": "--ignore-unmatched",
}

_BURST_NOUNS = {"deleted": "deletion", "overwritten": "overwrite", "acls": "ACL change", "created": "creation"}

_GROUP_WORDS = {
    "data": ("write", "to"),
    "acl": ("ACL change", "of"),
    "created": ("creation", "under"),
    "deleted": ("deletion", "under"),
}

# Without --diff, a review lists this many groups of the changes before its restore point.
CONTEXT_LINES = 5

MAX_NAMED_PATHS = 3


def format_command(api: Api, job: Json, **changes: object) -> str:
    """Return the command that repeats a restore, with some other parameters."""
    parameters = job["parameters"] | changes
    root = "/." if parameters["path"] == "/" else parameters["path"]  # --yes rejects a lone slash.
    command = "restore"
    if job_id := parameters.get("undo_job"):  # That command has neither a restore point nor --delete.
        command, root = "jobs undo", job_id
        parameters |= {"before": "", "delete_extra": False, "exclude_frequent": None}
    arguments = [root, *(["--cluster", api.cluster] if api.cluster else [])]
    for name, default in _OPTION_DEFAULTS.items():
        if parameters.get(name, default) != default:
            arguments += [f"--{name.replace('_', '-')}", parameters[name]]
    for path in parameters["exclude"]:
        arguments += ["--exclude", path]
    for path in parameters.get("exclude_znodes", ()):
        arguments += ["--exclude-znode", path]
    for path in parameters.get("include_changed", ()):
        arguments += ["--include-changed", path]
    arguments += ["--include-frequent"] if parameters.get("exclude_frequent") is False else []
    arguments += [] if parameters["acl"] else ["--no-acl"]
    arguments += [flag for name, flag in _FLAGS.items() if parameters.get(name)]
    return f"{LOCAL_CLI_COMMAND} {command} {' '.join(map(_quote, arguments))}"


def _quote(word: str) -> str:
    """Quote for a shell. The output escapes invisible characters, which only $'...' turns back into their bytes."""
    if word.isprintable() and escape(word) == word:
        return shlex.quote(word)
    parts = (chr(byte) if bytes([byte]).isalnum() or byte in b"/.-_" else f"\\x{byte:02x}" for byte in word.encode())
    return f"$'{''.join(parts)}'"


def format_burst(burst: Json) -> str:
    counts = ", ".join(format_count(burst[key], noun) for key, noun in _BURST_NOUNS.items() if burst[key])
    authors = f", {'partly ' if burst['has_other_authors'] else ''}by {', '.join(burst['authors'])}"
    when = f"{format_zoned_time(burst['at'])} ({format_age(burst['at'])} ago)"
    return f"{when}: {counts}{authors if burst['authors'] else ''}"


def _format_paths(burst: Json) -> str:
    has_more = sum(burst[key] for key in _BURST_NOUNS) > len(burst["paths"]) >= MAX_BURST_NAMES
    return ", ".join([*burst["paths"], *(["…"] if has_more else [])])


def can_ask() -> bool:
    return sys.stdin.isatty() and not get_flags().yes


def _get_path(job: Json, row: Json) -> str:
    return str(posixpath.join(job["path"], row["path"]) if row["path"] else job["path"])


def list_conflicts(job: Json) -> list[str]:
    return [_get_path(job, row) for row in job.get("report", {}).get("differences", ()) if row["status"] == "conflict"]


def name_time_option(message: str) -> str:
    """Name ``--at`` where the server's message asks for a time. The browser has a field for it."""
    return re.sub(r"\b(?:[Cc]hoose|enter|or) a (?:later )?time\b", r"\g<0> (--at)", message)


def _write_bursts(api: Api, dry_run: Json) -> None:
    report = dry_run["report"]
    if "bursts" not in report:
        note("No burst began among the recent changes.")
    for number, burst in enumerate(report.get("bursts", ()), 1):
        note(f"{number}. {format_burst(burst)}", f"   {_format_paths(burst)}")
        if not can_ask():
            note(f"   {format_command(api, dry_run, before=burst['before'])}")
        if "session" in burst:
            command = format_command(api, dry_run, before=burst["before"], session=burst["session"], list_bursts=False)
            note(f"   To undo only this client's changes: {command}")
    if "next_bursts" in report:
        command = format_command(api, dry_run, bursts_before=report["next_bursts"])
        note(f"There may be earlier bursts. To list them, {'answer 0 or ' if can_ask() else ''}run: {command}")
    for warning in report.get("warnings", ()):
        note(f"Warning: {name_time_option(localize_times(warning))}")
    note("The restore goes back to before the burst that you choose, and so to before all later bursts too.")
    note("To enter a time instead, use --at.")


def _write_context(api: Api, dry_run: Json) -> None:
    report = dry_run["report"]
    groups = report["context"]["groups"]
    minute = f"the minute before {format_zoned_time(report['restore_point']['at'])}"
    note(f"These changes from {minute} stay:" if groups else f"No changes were recorded in {minute}.")
    shown = groups if get_flags().diff else groups[:CONTEXT_LINES]
    for group in shown:
        noun, preposition = _GROUP_WORDS[group["kind"]]
        line = f"{format_count(group['count'], noun)} {preposition} {group['path']}"
        if group["previous_count"]:
            line += f" ({group['previous_count']:,} in the previous minute)"
        note(f"  {format_zoned_time(group['at'])}  {line}  --before {group['before']}")
    if len(groups) > len(shown):
        note(f"  For {format_count(len(groups) - len(shown), 'more line')}, add --diff.")
    for omission in report["context"]["omissions"]:
        note(f"  {localize_times(omission)}")
    if groups:
        note(f"To undo a line too, use its value of --before: {format_command(api, dry_run, before='ID')}")
    note(f"To choose another point: {format_command(api, dry_run, before='', list_bursts=True)}")


def write_alternatives(api: Api, dry_run: Json, *, with_context: bool = True) -> None:
    """Print the other restore points and the choices that a restore's dry run offers. Other dry runs have none."""
    report = dry_run.get("report", {})
    if "bursts" in report or "next_bursts" in report:
        _write_bursts(api, dry_run)
    if "context" in report and with_context:
        _write_context(api, dry_run)
    if burst := report.get("restore_point", {}).get("burst"):
        note(f"Warning: These changes happened just before that time, and will not be undone: {format_burst(burst)}.")
        note(f"If they were part of the accident, run: {format_command(api, dry_run, before=burst['before'])}")
    if before := report.get("before_missed_write"):
        command = format_command(api, dry_run, before=before)
        note(f"The history lacks the value of a write. To restore to just before that write, run: {command}")
    for sentence in report.get("uncertain_acls", ()):
        note(f"Until an unknown time, {sentence}")
    if report.get("newer_count") and "delete_refusal" in report and not dry_run["parameters"]["delete_extra"]:
        note(name_time_option(report["delete_refusal"]))
    if not can_ask() or get_flags().dry_run:
        _write_choices(api, dry_run)


def _write_choices(api: Api, dry_run: Json) -> None:
    if "report" not in dry_run:
        return
    open_choices = list_open_choices(dry_run)
    if any(
        row.get("changed_since") and "excluded" in row.get("differs", ()) for row in dry_run["report"]["differences"]
    ):
        note("To undo a znode that has changed since, add --include-changed PATH.")
    if "exclude_frequent" in open_choices and not any(
        each["parameter"] == "exclude_frequent" for each in dry_run["report"].get("questions", ())
    ):
        note(f"{_format_frequent(dry_run)}. To leave out all such znodes, add --exclude-frequent.")
    if "delete_extra" in open_choices:
        note(f"{_format_newer(dry_run)}. To delete all such znodes, add --delete.")
    if "uncertain_acls" in open_choices:
        note(f"To apply these ACLs, run: {format_command(api, dry_run, uncertain_acls='apply')}")
        note("To keep the current ones, use --uncertain-acls ignore.")
    if "existing" in open_choices:
        note(f"To overwrite the znodes that differ, run: {format_command(api, dry_run, existing='overwrite')}")
        note(f"To keep them, run: {format_command(api, dry_run, existing='skip')}")


def _format_frequent(dry_run: Json) -> str:
    count = dry_run["report"]["frequent_count"]
    rows = [row for row in dry_run["report"]["differences"] if row.get("frequent")][:MAX_NAMED_PATHS]
    paths = [sanitize_name(_get_path(dry_run, row)) for row in rows] + (["…"] if count > len(rows) else [])
    return f"{format_count(count, 'znode changes often', 'znodes change often')} ({', '.join(paths)})"


def _format_newer(dry_run: Json) -> str:
    return format_count(dry_run["report"]["newer_count"], "znode is newer", "znodes are newer")


def list_open_choices(dry_run: Json) -> list[str]:
    """Return the parameters of a restore that matter to this dry run and still have their default, in asking order."""
    report = dry_run.get("report", {})
    if "restore_point" not in report:
        return []
    matters = {
        "exclude_frequent": report.get("frequent_count"),
        "existing": report["counts"].get("conflict"),
        "uncertain_acls": report.get("uncertain_acls"),
        "existing_acls": report["counts"].get("wider-acl"),
        "delete_extra": report.get("newer_count") and "delete_refusal" not in report,
    }
    defaults = {"exclude_frequent": None, "delete_extra": False}
    parameters = dry_run["parameters"]
    return [
        name for name, is_needed in matters.items() if is_needed and parameters.get(name) == defaults.get(name, "fail")
    ]


def ask_for_choice(dry_run: Json, name: str) -> str | bool:
    """Ask for one of the parameters that `list_open_choices` returns, and return its value."""
    counts = dry_run["report"]["counts"]
    if name == "exclude_frequent":
        return click.confirm(f"{_format_frequent(dry_run)}. Leave out all such znodes?", default=True, err=True)
    if name == "existing":
        subject = format_count(counts["conflict"], "znode differs", "znodes differ")
        return (
            "overwrite"
            if _prompt_choice(f"{subject}. Overwrite, or keep?", "overwrite", "keep") == "overwrite"
            else "skip"
        )
    if name == "uncertain_acls":
        return _prompt_choice(
            "These ACLs may be too open for the restored data. Apply them, or ignore them?", "apply", "ignore"
        )
    if name == "existing_acls":
        subject = f"The new ACL of {format_count(counts['wider-acl'], 'znode')}"
        return _prompt_choice(
            f"{subject} may grant more access. Apply the new ACLs, or keep all existing ones?", "apply", "keep"
        )
    return _prompt_choice(f"{_format_newer(dry_run)}. Keep, or delete?", "keep", "delete", default="keep") == "delete"


def _prompt_choice(question: str, *answers: str, default: str | None = None) -> str:
    return str(click.prompt(question, default, type=click.Choice(answers), err=True))


def ask_for_new_plan(job: Json) -> Json:
    """Return the parameters to change after a restore has failed, or nothing if there is no choice."""
    parameters, report = job["parameters"], job.get("report", {})
    bursts = report.get("bursts", ())
    if bursts or "next_bursts" in report:
        numbers = click.IntRange(0 if "next_bursts" in report else 1, len(bursts))
        number = click.prompt("Restore to just before which burst?", type=numbers, err=True)
        return {"before": bursts[number - 1]["before"]} if number else {"bursts_before": report["next_bursts"]}
    if not parameters["dry_run"] and (conflicts := list_conflicts(job)):
        note(localize_times(job["message"]))
        if click.confirm("Review a new plan that leaves out the znodes that changed?", err=True):
            return {
                "at": None,
                "before": parameters["before"],
                "exclude_znodes": parameters["exclude_znodes"] + conflicts,
            }
    return {}


def write_undo(api: Api, job: Json) -> None:
    if "undo_path" in job.get("report", {}):
        cluster = f" --cluster {api.cluster}" if api.cluster else ""
        note(f"To undo it, run: {LOCAL_CLI_COMMAND} jobs undo {job['id']}{cluster}")


def write_continuation(api: Api, job: Json) -> None:
    """Say how to undo a job that has stopped early, and how to continue if it is a restore."""
    parameters, report = job["parameters"], job.get("report", {})
    write_undo(api, job)
    may_have_deleted = report.get("counts", {}).get("delete") or job["state"] == "unknown"
    if job["kind"] == "subtree.move" and "undo_before" in report and may_have_deleted:
        restore = {"parameters": {"path": job["path"], "before": report["undo_before"], "exclude": [], "acl": True}}
        note(f"To undo the deletion, run: {format_command(api, restore)}")
    if job["kind"] != "subtree.restore":
        return
    if parameters["dry_run"]:
        write_alternatives(api, job)
    elif conflicts := list_conflicts(job):
        command = format_command(api, job, exclude_znodes=parameters["exclude_znodes"] + conflicts)
        note(f"To leave out the znodes that changed, run: {command}")
        if parameters["exclude_znodes"]:
            note("If many znodes keep changing, leave out their subtree, as in --exclude /app/workers.")
    else:
        note(f"To resume, run: {format_command(api, job)}")
