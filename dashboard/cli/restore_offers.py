"""Offer the ways in which a restore can continue. Each names a change ID, because a time such as 2h moves."""

import posixpath
import shlex

import click

from dashboard.cli.api import CLUSTER_URL_SUFFIX, Api, Json
from dashboard.cli.job_questions import can_ask, format_advice, format_answer, is_offered
from dashboard.cli.options import get_flags
from dashboard.cli.output import format_local, format_zoned_time, note
from dashboard.cli.reporting import escape
from dashboard.core.ages import format_age
from dashboard.core.cli_command import LOCAL_CLI_COMMAND
from dashboard.jobs.choices import CHOICES
from zkbridge.model.text import format_count
from zkbridge.protocol.history import MAX_BURST_NAMES

# The parameters that have an option of the same name, with its default.
_OPTION_DEFAULTS = {"before": "", "bursts_before": "", "to": None, "session": "", "ephemerals": "skip"}

_BURST_NOUNS = {"deleted": "deletion", "overwritten": "overwrite", "acls": "ACL change", "created": "creation"}

_GROUP_LABELS = {
    "data": ("write", "to"),
    "acl": ("ACL change", "of"),
    "created": ("creation", "under"),
    "deleted": ("deletion", "under"),
}

# Without --diff, a review lists this many groups of the changes before its restore point.
CONTEXT_LINES = 5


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
    arguments += ["--message", parameters["message"]] if parameters.get("message") else []
    arguments += [] if parameters["acl"] else ["--no-acl"]
    arguments += ["--list-bursts"] if parameters.get("list_bursts") else []
    for name in CHOICES:
        if parameters.get(name) is not None:
            arguments += format_answer(name, parameters[name]).split()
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


def _get_path(job: Json, row: Json) -> str:
    return str(posixpath.join(job["path"], row["path"]) if row["path"] else job["path"])


def list_conflicts(job: Json) -> list[str]:
    return [_get_path(job, row) for row in job.get("report", {}).get("differences", ()) if row["status"] == "conflict"]


def write_warnings(report: Json) -> None:
    for warning in report.get("timed_warnings") or report.get("warnings", ()):
        note(f"Warning: {format_local(warning)}")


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
    write_warnings(report)
    note("The restore goes back to before the burst that you choose, and so to before all later bursts too.")
    note("To enter a time instead, use --at.")


def _write_context(api: Api, dry_run: Json) -> None:
    report = dry_run["report"]
    groups = report["context"]["groups"]
    minute = f"the minute before {format_zoned_time(report['restore_point']['at'])}"
    note(f"These changes from {minute} stay:" if groups else f"No changes were recorded in {minute}.")
    shown = groups if get_flags().diff else groups[:CONTEXT_LINES]
    for group in shown:
        noun, preposition = _GROUP_LABELS[group["kind"]]
        line = f"{format_count(group['count'], noun)} {preposition} {group['path']}"
        if group["previous_count"]:
            line += f" ({group['previous_count']:,} in the previous minute)"
        note(f"  {format_zoned_time(group['at'])}  {line}  --before {group['before']}")
    if len(groups) > len(shown):
        note(f"  For {format_count(len(groups) - len(shown), 'more line')}, add --diff.")
    for omission in report["context"].get("timed_omissions") or report["context"]["omissions"]:
        note(f"  {format_local(omission)}")
    if groups:
        note(f"To undo a line too, use its value of --before: {format_command(api, dry_run, before='ID')}")
    note(f"To choose another point: {format_command(api, dry_run, before='', list_bursts=True)}")


def _may_choose_another_point() -> bool:
    """A script has made its choice if it applies the plan, or names the point and does not ask for the details."""
    if can_ask():
        return True
    flags, arguments = get_flags(), click.get_current_context().params
    if flags.yes and not flags.dry_run:
        return False
    return flags.diff or not any(arguments.get(name) for name in ("at", "before", "job_id"))


def write_alternatives(api: Api, dry_run: Json, *, with_context: bool = True) -> None:
    """Print the other restore points and the choices that a restore's dry run offers. Other dry runs have none."""
    report = dry_run.get("report", {})
    if "bursts" in report or "next_bursts" in report:
        _write_bursts(api, dry_run)
    if "context" in report and with_context and _may_choose_another_point():
        _write_context(api, dry_run)
    if burst := report.get("restore_point", {}).get("burst"):
        note(f"Warning: These changes happened just before that time, and will not be undone: {format_burst(burst)}.")
        note(f"If they were part of the accident, run: {format_command(api, dry_run, before=burst['before'])}")
    if before := report.get("before_missed_write"):
        command = format_command(api, dry_run, before=before)
        note(f"The history lacks the value of a write. To restore to just before that write, run: {command}")
    if dry_run["parameters"].get("uncertain_acls") == "apply":
        for sentence in report.get("uncertain_acls", ()):
            note(f"Until an unknown time, {sentence}")
    has_newer = any(question["parameter"] == "delete_extra" for question in report.get("questions", ()))
    if has_newer and "delete_refusal" in report and not dry_run["parameters"]["delete_extra"]:
        note(report["delete_refusal"])
    is_unrecorded = dry_run.get("problem", {}).get("code") == "no-recording" and "undo_job" not in dry_run["parameters"]
    if is_unrecorded or report.get("restore_point", {}).get("gaps"):
        note("To choose another time, use --at.")
    if can_ask() and not get_flags().dry_run:
        return
    if any(row.get("changed_since") and "excluded" in row.get("differs", ()) for row in report.get("differences", ())):
        note("To undo a znode that has changed since, add --include-changed PATH.")
    for question in report.get("questions", ()):
        if is_offered(question, get_flags().answers) and not dry_run["parameters"].get(question["parameter"]):
            note(format_advice(question))


def ask_for_new_plan(job: Json) -> Json:
    """Return the parameters to change after a restore has failed, or nothing if there is no choice."""
    parameters, report = job["parameters"], job.get("report", {})
    bursts = report.get("bursts", ())
    if bursts or "next_bursts" in report:
        numbers = click.IntRange(0 if "next_bursts" in report else 1, len(bursts))
        number = click.prompt("Restore to just before which burst?", type=numbers, err=True)
        return {"before": bursts[number - 1]["before"]} if number else {"bursts_before": report["next_bursts"]}
    if not parameters["dry_run"] and (conflicts := list_conflicts(job)):
        note(*map(format_local, job.get("sentences", [job["message"]])))
        if click.confirm("Review a new plan that leaves out the znodes that changed?", err=True):
            return {
                "at": None,
                "before": parameters["before"],
                "exclude_znodes": parameters["exclude_znodes"] + conflicts,
            }
    return {}


def _format_cluster_option(api: Api, other_cluster: str = "") -> str:
    """The URL can name the cluster too, but the user who runs the command may have another URL."""
    in_url = CLUSTER_URL_SUFFIX.search(api.url)
    cluster = other_cluster or (in_url[1] if in_url else "")
    return f" --cluster {cluster}" if cluster else ""


def format_undo(api: Api, job_id: str, other_cluster: str = "") -> str:
    return f"{LOCAL_CLI_COMMAND} jobs undo {job_id}{_format_cluster_option(api, other_cluster)}"


def write_undo(api: Api, job: Json, other_cluster: str = "") -> None:
    """Print the command even if this user may not run it, because a colleague may read it in the log of a CI job.

    Args:
        other_cluster: The destination of a copy. The job itself does not name a private cluster.
    """
    report, parameters = job.get("report", {}), job["parameters"]
    if "undo_path" in report:
        note(f"To undo it, run: {format_undo(api, job['id'], other_cluster)}")
    elif _can_be_moved_back(job):
        paths = f"{_quote(parameters['to'])} {_quote(job['path'])}"
        note(f"To undo it, run: {LOCAL_CLI_COMMAND} mv {paths}{_format_cluster_option(api)}")


def _can_be_moved_back(job: Json) -> bool:
    """After a move into an existing subtree, the opposite move would also take along what was there before."""
    if job["kind"] != "subtree.move" or job["state"] != "done":
        return False
    return {status for status, count in job["report"]["counts"].items() if count} == {"create", "delete"}


def write_continuation(api: Api, job: Json, other_cluster: str) -> None:
    """Say how to undo a job that has stopped early, and how to continue if it is a restore."""
    parameters, report = job["parameters"], job.get("report", {})
    write_undo(api, job, other_cluster)
    may_have_deleted = report.get("counts", {}).get("delete") or report.get("unconfirmed_deletions")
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
