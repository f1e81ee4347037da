"""Run and review background jobs, and the commands ``zooscope jobs``, ``diff``, ``cp`` and ``mv``."""

import posixpath
import re
import signal
import sys
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import BinaryIO, TextIO

import click
from click.shell_completion import CompletionItem

from dashboard.cli import downloads, job_questions, options, restore_offers
from dashboard.cli.api import CLUSTER_URL_SUFFIX, Api, ApiError, Json
from dashboard.cli.job_questions import answer_options
from dashboard.cli.options import LocalFile, Location, Znode
from dashboard.cli.output import (
    Table,
    announce_cluster,
    approve,
    format_acl,
    format_local,
    format_time,
    format_zoned_time,
    is_json,
    note,
    warn_if_user_cannot_restore,
    write_json,
    write_result,
)
from dashboard.cli.report_diffs import PREVIEW_ROWS, ReportDiffs
from dashboard.cli.reporting import EXIT_PROBLEMS, Progress, escape, interrupt_on_termination
from dashboard.cli.transfer_options import exclude_options, include_changed_option, transfer_options
from dashboard.core.cli_command import LOCAL_CLI_COMMAND
from dashboard.core.job_kinds import DELETION_KINDS
from dashboard.jobs.interruption import format_interruption_hint
from zkbridge.model.text import sanitize_name
lazy from dashboard.cli import directories, error_wording, local_files
lazy from dashboard.jobs.formats.zip_file import starts_like_zip

# A job is polled after a fifth of the time that it has taken so far, within these limits.
MIN_POLL_INTERVAL_SECONDS = 0.02
MAX_POLL_INTERVAL_SECONDS = 0.2
MAX_PROGRESS_CHARS = 79
MAX_JOBS_PER_PAGE = 100

# How often a dry run is repeated because another job has changed its subtree and ended meanwhile.
MAX_NEW_PLANS = 3

# The statuses in the report of a dry run that stand for a write.
WRITE_STATUSES = ("create", "overwrite", "delete")

# Clearer names for some values of `dashboard.jobs.transfers.decisions.Difference`.
DETAIL_LABELS = {"secret": "acl-unknown", "withheld": "acl-withheld"}

SIDE_LABELS = {"file": "file changed", "znode": "znode changed", "both": "file changed, and znode changed"}

ANY_LOCATION = Location(allows_file=True)


class JobError(click.ClickException):
    """``job`` has ended without completing, or is a dry run that cannot be applied."""

    def __init__(self, message: str, job: Json) -> None:
        super().__init__(message)
        self.job = job


def run(api: Api, endpoint: str, parameters: Json, file: BinaryIO | None = None) -> Json:
    """Run a job to completion, and return it. Raise an error if it does not complete."""
    if options.get_flags().list_all and endpoint != "/diff-history":
        parameters = parameters | {"list_all": True}
    if options.get_flags().skip_acl_recording:
        parameters = parameters | {"skip_acl_recording": True}
    if message := options.get_flags().message:
        parameters = parameters | {"message": message}
    try:
        return _run_once(api, endpoint, parameters, file)
    except JobError as error:
        problem = error.job.get("problem", {})
        if parameters.get("dry_run_id") or not job_questions.ask_to_list_all(problem.get("code"), error.message):
            raise
    return run(api, endpoint, parameters, file)


def _run_once(api: Api, endpoint: str, parameters: Json, file: BinaryIO | None) -> Json:
    """The first Ctrl-C cancels the job and waits until it has stopped. The second one stops waiting."""
    interrupts: list[int] = []

    def interrupt(number: int, _: object) -> None:
        if interrupts:
            note("", "The job may still be running.")
            raise KeyboardInterrupt
        interrupts.append(number)

    # Install the handler first, so that an interrupt cannot lose the ID of a job that has just started.
    previous_handlers = {number: signal.signal(number, interrupt) for number in (signal.SIGINT, signal.SIGTERM)}
    job: Json = {}
    try:
        job = api.send("POST", f"/jobs{endpoint}", file or parameters, **(parameters if file else {}))["job"]
        started_at = time.monotonic()
        with Progress() as progress:
            while job["state"] == "running":
                elapsed_seconds = time.monotonic() - started_at
                time.sleep(min(max(elapsed_seconds / 5, MIN_POLL_INTERVAL_SECONDS), MAX_POLL_INTERVAL_SECONDS))
                job = _poll(api, job, cancel=bool(interrupts) and not job["canceling"])
                if job["state"] == "running":
                    progress.show_line("Canceling" if interrupts else sanitize_name(job["message"], MAX_PROGRESS_CHARS))
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)
        if job and job["state"] != "done":
            restore_offers.write_continuation(api, job, parameters.get("cluster", ""))
    if interrupts:
        note(*format_result(job))
        raise click.Abort
    if job["state"] != "done":
        if is_json() and "report" in job:
            write_json(job)
        elif job.get("report", {}).get("counts", {}).get("conflict"):
            write_differences(job, sys.stderr, PREVIEW_ROWS, only=("conflict",))
        raise JobError("\n".join(format_result(job)), job)
    return job


def _poll(api: Api, job: Json, *, cancel: bool) -> Json:
    try:
        response = api.send("POST", f"/jobs/{job['id']}/cancel") if cancel else api.get(f"/jobs/{job['id']}")
    except ApiError as error:
        hint = format_interruption_hint(job["kind"], job["parameters"])
        raise click.ClickException(f"{error.message} The job {job['id']} may still be running. {hint}") from None
    return dict(response["job"])


def format_result(job: Json) -> list[str]:
    """Return the lines that describe an ended job: its sentences, and then its problem."""
    problem = job.get("problem", {})
    message = job["message"]
    if message and problem:  # A job whose process was killed still has its progress message, which has no period.
        message = f"{message.removesuffix('.')}."
    reason = problem.get("message")
    if problem.get("code") == "no-znode":  # The job's own path is its source.
        reason = error_wording.name_path(problem["code"], reason, {"path": job["path"]})
    lines = [*job.get("sentences", [message]), reason, problem.get("hint")]
    return [format_local(line) for line in lines if line]


def review_and_run(api: Api, endpoint: str, request: Json, target: Znode, file: BinaryIO | None = None) -> None:
    """Run a job that changes ``target``: first as dry runs until it has its answers, and then if the user agrees."""
    request = request | job_questions.get_answers(endpoint)
    printed_diffs: set[str] = set()
    last_warnings = None
    with_context = True
    asked: set[str] = set()
    wait_count = 0
    while True:
        try:
            dry_run = run(api, endpoint, request | {"dry_run": True}, file)
            other = dry_run.get("plan", {}).get("other_job")
            # After a job that has ended, the plan is still safe: it fails with a conflict if it is outdated.
            if other and not options.get_flags().dry_run and (other["is_running"] or wait_count < MAX_NEW_PLANS):
                _wait_for_other_job(api, dry_run, other)
                wait_count += 1
                # The user's answers were about the earlier plan.
                request = {name: value for name, value in request.items() if name not in asked}
                continue
            diffs = ReportDiffs(api, dry_run, file, printed=printed_diffs)
            if (question := job_questions.find_next(dry_run, request)) is None:
                apply = partial(_apply, api, endpoint, request, dry_run, file)
                return _review(api, dry_run, target, diffs, apply, with_context=with_context)
            if with_context:
                _write_preview(dry_run, diffs)
                restore_offers.write_alternatives(api, dry_run)
                with_context = False
            # An answer can lead to a warning that the next question is about, such as an ACL that grants more.
            if (warnings := dry_run["report"].get("warnings", [])) != last_warnings:
                _write_warnings(dry_run)
                last_warnings = warnings
            request[question["parameter"]] = job_questions.ask(question)
            asked.add(question["parameter"])
            if endpoint == "/restore":  # A time such as 2h moves.
                request |= {"at": None, "before": dry_run["parameters"]["before"]}
        except ApiError as error:
            if error.code != "job-running":  # The next dry run names the job.
                raise
        except JobError as error:
            may_retry = endpoint == "/restore" and job_questions.can_ask()
            if not (may_retry and (changes := restore_offers.ask_for_new_plan(error.job))):
                raise
            with_context = with_context and error.job["parameters"]["dry_run"]  # A plan that was applied was reviewed.
            request |= changes


def _wait_for_other_job(api: Api, dry_run: Json, other: Json) -> None:
    note(f"The job {other['id']} of {other['user']} changes the same subtree. A new dry run follows when it has ended.")
    while other and other["is_running"]:
        time.sleep(MAX_POLL_INTERVAL_SECONDS)
        other = _poll(api, dry_run, cancel=False).get("plan", {}).get("other_job")


def _apply(api: Api, endpoint: str, request: Json, dry_run: Json, file: BinaryIO | None) -> Json:
    return run(api, endpoint, request | {"dry_run_id": dry_run["id"]}, file)


def _list_obstacles(api: Api, dry_run: Json) -> list[str]:
    """Return one paragraph for each reason why a plan cannot be applied."""
    paragraphs = list(map(job_questions.format_advice, job_questions.list_open(dry_run)))
    if paragraphs and dry_run["kind"] == "subtree.restore":
        command = restore_offers.format_command(api, dry_run)
        paragraphs.append(f"To restore this same state, add your answers to: {command}")
    if obstacle := job_questions.find_other_obstacle(dry_run):
        reason = f"{obstacle['message']} {obstacle.get('hint', '')}".strip()
        paragraphs.insert(0, "The plan cannot be applied." if obstacle["message"] in dry_run["message"] else reason)
    return paragraphs


def _review(
    api: Api, dry_run: Json, target: Znode, diffs: ReportDiffs, apply: Callable[[], Json], *, with_context: bool = True
) -> None:
    """Show a finished dry run, and apply it if the user agrees. Raise an error if it cannot be applied."""
    flags = options.get_flags()
    job = dry_run
    plan = dry_run.get("plan", {})  # It is missing if the author has just applied it elsewhere.
    counts = dry_run["report"]["counts"]
    if dry_run["kind"] == "subtree.acl":
        action = {"replace": "set"}.get(mode := dry_run["parameters"]["mode"], mode)
        note(f"ACL to {action}: {format_acl(dry_run['parameters']['acl'])}")
    if counts.get("delete") and dry_run["kind"] in ("subtree.copy", "subtree.import", "subtree.upload"):
        warn_if_user_cannot_restore(Api(target.cluster), target.path)
    has_writes = any(map(counts.get, WRITE_STATUSES)) or "advanced_counter_count" in dry_run["report"]
    obstacles = _list_obstacles(api, dry_run)
    if flags.dry_run or not (obstacles or has_writes):
        _write_report(dry_run, diffs)
        restore_offers.write_alternatives(api, dry_run, with_context=with_context)
        if plan and has_writes and not obstacles:
            cluster = f" --cluster {api.cluster}" if api.cluster else ""
            command = f"{LOCAL_CLI_COMMAND} jobs apply {dry_run['id']}{cluster}"
            command += " --file FILE" if plan["needs_file"] else ""
            note(f"To apply it until {format_zoned_time(plan['expires_at'])}, run: {command}")
        # This writes no znode, so it needs no confirmation. Without it, a later revert would look like no change.
        if not flags.dry_run and "baseline_change_count" in dry_run["report"]:
            apply()
            note("Zooscope remembers the identical files as uploaded.")
    elif obstacles:
        _write_preview(dry_run, diffs)
        _write_warnings(dry_run)
        note(*format_result(dry_run))
        restore_offers.write_alternatives(api, dry_run, with_context=with_context)
    else:
        if flags.diff or not flags.yes:
            _write_preview(dry_run, diffs)
        elif dry_run["kind"] == "subtree.upload":  # The log of a CI job should name what it changes.
            write_differences(dry_run, sys.stderr, PREVIEW_ROWS)
        _write_warnings(dry_run)
        restore_offers.write_alternatives(api, dry_run, with_context=with_context)
        approve(target, dry_run, *format_result(dry_run))
        job = apply()
        lines = [job["message"]] if is_json() else format_result(job)
        write_result(job, *lines)
        restore_offers.write_undo(api, job, target.cluster)
    if obstacles:
        raise JobError("\n\n".join(obstacles), dry_run)
    if counts.get("refused"):
        raise click.ClickException("Some ACLs cannot be changed.")
    if job["report"].get("incomplete") and job["kind"] == "subtree.upload":  # The report has given the reasons.
        raise click.ClickException("The upload is incomplete: some changes of the files were left out.")
    if job["report"].get("incomplete"):
        is_undo = job["parameters"].get("undo_job") or job["parameters"].get("session")
        if is_undo and flags.yes and job is not dry_run and not flags.diff:  # No review has listed what stays.
            write_differences(job, sys.stderr, PREVIEW_ROWS, only=("skip", "extra"))
        raise click.ClickException("The undo is incomplete." if is_undo else downloads.INCOMPLETE)


def _write_preview(dry_run: Json, diffs: ReportDiffs) -> None:
    is_requested = options.get_flags().diff
    write_differences(dry_run, sys.stderr, sys.maxsize if is_requested else PREVIEW_ROWS)
    diffs.write(sys.stdout if is_requested and not is_json() else sys.stderr)


def _write_report(job: Json, diffs: ReportDiffs) -> None:
    """Print the report of a diff or a dry run."""
    if is_json():
        diffs.add_to_rows()
        write_json(job)
    else:
        write_differences(job, sys.stdout)
        diffs.write(sys.stdout)
        note(*format_result(job))
    _write_warnings(job)


def _write_warnings(job: Json) -> None:
    for sentence in job["report"].get("inherited_acls", ()):
        note(sentence)
    restore_offers.write_warnings(job["report"])


def write_differences(job: Json, file: TextIO, limit: int = sys.maxsize, only: tuple[str, ...] = ()) -> None:
    """Print up to ``limit`` rows for each status, or ``only`` for some."""
    report = job["report"]
    destination = job["parameters"]["to"] if job["kind"] in ("subtree.copy", "subtree.move") else job["path"]
    counts: Counter[str] = Counter()
    rows = []
    differences = report["differences"]
    if job["kind"] == "subtree.restore":
        differences = sorted(differences, key=lambda row: ("frequent" in row, row["status"] in ("delete", "extra")))
    if job["parameters"].get("exclude_frequent") and not (options.get_flags().diff or is_json()):
        differences = [row for row in differences if "frequent" not in row]
    for row in differences:
        counts[row["status"]] += 1
        if counts[row["status"]] <= limit and (not only or row["status"] in only):
            root = job["path"] if row.get("source") else destination
            details = [DETAIL_LABELS.get(detail, detail) for detail in row.get("differs", ())]
            details += [name for name in ("source", "frequent") if row.get(name)]
            if row.get("changed_since"):
                details += filter(None, [" changed since", _describe_author(row)])
            if "side" in row:
                details.append(f" {_describe_side(row)}")
            if "mtime" in row and "changed_at" not in row:
                details.append(f" written {format_zoned_time(row['mtime'], 'seconds')}")
            if "mtimes" in row:
                in_file, in_cluster = (
                    format_zoned_time(time_ms) if time_ms else "at an unknown time" for time_ms in row["mtimes"]
                )
                details.append(f" written {in_file} in the file and {in_cluster} in the cluster")
            path = posixpath.join(root, row["path"]) if row["path"] else root
            rows.append((row["status"], path, ",".join(details).lstrip()))
    Table("STATUS", "PATH", "DETAILS", file=file).write(rows)
    selected_count = sum(report["counts"].get(status, 0) for status in only)
    if len(rows) < (selected_count if only else counts.total() + report["truncated"]):
        note(f"Only {len(rows):,} znodes are listed.")


def _describe_side(row: Json) -> str:
    """A znode that the last upload did not cover may be older than that upload, so it is not called changed."""
    author = _describe_author(row)
    if row["side"] == "znode" and row["status"] in ("extra", "delete", "only-left"):
        return "not in your last upload" + (author and f", written{author}")
    return SIDE_LABELS[row["side"]] + author


def _describe_author(row: Json) -> str:
    author = f" by {row['changed_by']}" if "changed_by" in row else ""
    at = f" at {format_zoned_time(row['changed_at'], 'seconds')}" if "changed_at" in row else ""
    return author + at


@options.command("zooscope jobs list --all", name="list")
@click.option(
    "--changes/--all",
    "only_changes",
    default=None,
    help="List the jobs that wrote or are running, including all that you may undo, or also list diffs and dry runs. "
    "The default is --changes on a terminal, and --all in a pipe or with --format json.",
)
@click.option(
    "--limit", type=click.IntRange(1), default=100, metavar="N", help="Show the latest N jobs.", show_default=True
)
def list_jobs(only_changes: bool | None, limit: int) -> None:
    """List your recent jobs, oldest first. With the audit.read permission, list those of all users."""
    api = Api(options.get_flags().cluster)
    if only_changes is None:
        only_changes = sys.stdout.isatty() and not is_json()
    recent_jobs: list[Json] = []
    page: Json = {"next": None}
    while "next" in page and len(recent_jobs) < limit:
        page_size = min(limit - len(recent_jobs), MAX_JOBS_PER_PAGE)
        page = api.get("/jobs", only_changes=only_changes, before=page["next"], limit=page_size)
        recent_jobs[:0] = page["jobs"][::-1]
    if "next" in page:
        note("There are older jobs. Use --limit to see them.")
    if is_json():
        write_json(recent_jobs)
        return
    if only_changes and not recent_jobs:
        note("No recent job has changed anything. For diffs and dry runs, add --all.")
    Table("ID", "STARTED", "USER", "KIND", "PATH", "STATE", "MESSAGE", "RESULT").write(
        (
            job["id"],
            format_time(job["started_at"]),
            job["user"],
            job["kind"] + (" (dry run)" if job["parameters"].get("dry_run") else ""),
            job["path"],
            job["state"],
            *_format_last_cells(job),
        )
        for job in recent_jobs
    )


def _format_last_cells(job: Json) -> tuple[str, str]:
    """A terminal shows the result last, where it can wrap. Scripts get the result, and then the message."""
    result, message = " ".join(format_result(job)), job["parameters"].get("message", "")
    return (message, result) if sys.stdout.isatty() else (result, message)


def _complete_job_id(context: click.Context, _: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Offer the recent dry runs to ``apply``, and the recent jobs that wrote to ``undo``."""
    wants_dry_runs = context.info_name == "apply"
    try:
        api = Api(options.get_flags(context).cluster)
        recent_jobs = api.get("/jobs", only_changes=not wants_dry_runs, limit=MAX_JOBS_PER_PAGE)["jobs"]
    except click.ClickException:
        return []
    return [
        CompletionItem(job["id"], help=sanitize_name(f"{job['kind']} {job['path']}", MAX_PROGRESS_CHARS))
        for job in recent_jobs
        if job["id"].startswith(incomplete) and bool(job["parameters"].get("dry_run")) == wants_dry_runs
    ]


def _check_job_id(context: click.Context, _: click.Parameter, job_id: str) -> str:
    if not context.resilient_parsing and not re.fullmatch(r"[\w-]{1,100}", job_id, re.ASCII):
        raise click.BadParameter("This is not the ID of a job. 'zooscope jobs list' shows the IDs.")
    return job_id


@options.command(
    "zooscope jobs apply 0b7e6c1a-52d4-4f0e-9a43-6f1d2c8e7b90",
    name="apply",
    writes=True,
    lists=True,
    diffs=True,
    records_acls=True,
)
@click.argument("job_id", metavar="ID", callback=_check_job_id, shell_complete=_complete_job_id)
@click.option(
    "--file",
    "name",
    type=click.Path(allow_dash=True),
    metavar="FILE",
    help="For an import: the file or directory of the dry run.",
)
def apply_job(job_id: str, name: str | None) -> None:
    """Show the report of your finished dry run, and apply it."""
    file = None
    if name:
        file = sys.stdin.buffer if name == "-" else _open_source(LocalFile(name))
    api = Api(options.get_flags().cluster)
    announce_cluster(api.cluster)
    dry_run = api.get(f"/jobs/{job_id}")["job"]
    if dry_run["state"] == "running":
        raise click.ClickException("The job is still running. Try again when 'zooscope jobs list' shows it as done.")
    if "plan" not in dry_run:
        raise click.ClickException(
            "This job is not a dry run that you have completed, or it has been applied or has expired. "
            "Start another dry run."
        )
    plan = dry_run["plan"]
    if questions := job_questions.list_open(dry_run):
        advice = map(job_questions.format_advice, questions)
        raise JobError("\n\n".join(["This plan lacks an answer. Repeat the command of its dry run.", *advice]), dry_run)
    if plan["needs_file"] != (file is not None):
        raise click.UsageError("--file is required for an import, and applies to nothing else.")

    def apply() -> Json:
        request = plan["parameters"]
        if "confirm" in request:
            request["confirm"] = request["path"]
        for entry in request["acl"] if dry_run["kind"] == "subtree.acl" else ():
            if entry.get("password") == "":
                entry["password"] = click.prompt(escape(f"Password of {entry['user']}"), hide_input=True, err=True)
        return run(api, plan["endpoint"].removeprefix("/api/jobs"), request, file)

    if dry_run["kind"] in DELETION_KINDS:
        warn_if_user_cannot_restore(api, dry_run["path"])
    target = Znode(plan["parameters"].get("cluster") or api.cluster, dry_run["path"])
    _review(api, dry_run, target, ReportDiffs(api, dry_run, file), apply)


@answer_options("restore", without=("delete_extra", "exclude_frequent"))
@options.command(
    "zooscope jobs undo 0b7e6c1a-52d4-4f0e-9a43-6f1d2c8e7b90", name="undo", writes=True, diffs=True, records_acls=True
)
@click.argument("job_id", metavar="ID", callback=_check_job_id, shell_complete=_complete_job_id)
@include_changed_option
@exclude_options
@transfer_options
def undo_job(job_id: str, **rules: object) -> None:
    """Take back the changes of a job, and nobody else's. Znodes that another client has changed since are left out."""
    api = Api(options.get_flags().cluster)
    job = api.get(f"/jobs/{job_id}")["job"]
    if problem := job.get("undo_problem"):
        raise ApiError(problem["code"], problem["message"], problem.get("hint", ""))
    undo = job["undo"]
    api = Api(undo.get("cluster") or api.cluster)
    announce_cluster(api.cluster)
    if message := job["parameters"].get("message"):
        note(f"Job of {job['user']}: {message}")
    request = {"path": undo["path"], "undo_job": job["id"], "delete_extra": undo["delete_extra"], **rules}
    review_and_run(api, "/restore", request, Znode(api.cluster, undo["path"]))


jobs = click.Group(
    "jobs",
    [list_jobs, apply_job, undo_job],
    help="List jobs, apply a dry run that has finished, or undo a job.",
    epilog=apply_job.epilog,
)


@options.command(
    "zooscope diff prod:/configs test:/configs",
    "zooscope diff /config/payments file:payments/",
    lists=True,
    diffs=True,
    reads_stale=True,
)
@click.argument("left", type=Location())
@click.argument("right", type=ANY_LOCATION, required=False)
@options.since
@options.until
@click.option("--acl/--no-acl", default=True, help="Compare ACLs too (the default).")
@click.option(
    "--allow-invalid",
    is_flag=True,
    help="Do not fail if a file has broken JSON, XML or YAML where the znode's value is valid.",
)
def diff(
    left: Znode, right: Znode | LocalFile | None, since: int | None, until: int | None, acl: bool, allow_invalid: bool
) -> int:
    """Compare the subtree LEFT with RIGHT, or with its own state at --since.

    LEFT is /PATH or CLUSTER:/PATH. RIGHT can also be an export, a zip or a directory: file:NAME. The exit status is 0
    if there are no differences, 1 if there are, and 2 if that is unknown.
    """
    if (right is None) == (since is None) or (right and until is not None):
        raise click.UsageError("Specify either RIGHT, or --since and optionally --until.")
    options.check_period(since, until)
    rules = {"acl": acl, "allow_stale": options.allows_stale()}
    api = Api(left.cluster)
    if isinstance(right, Znode):
        if left.cluster and not right.cluster:
            raise click.UsageError("Name the cluster of RIGHT too.")
        right_cluster = api.resolve(right.cluster)
        job = run(api, "/diff", {"left": left.path, "right": right.path, "cluster": right_cluster, **rules})
        _write_report(job, ReportDiffs(api, job, cluster=right_cluster))
    elif right:
        file = _open_source(right, may_be_missing=True)
        job = run(api, "/diff-file", {"path": left.path, **rules}, file)
        _write_report(job, ReportDiffs(api, job, file))
    else:
        period = {"from": since, "to": time.time() * 1000 if until is None else until}
        job = run(api, "/diff-history", {"path": left.path, "acl": acl, **period})
        _write_report(job, ReportDiffs(api, job))
    if "invalid_files" in job["report"] and not allow_invalid:
        raise click.ClickException("An upload would stop at the invalid files. Fix them, or add --allow-invalid.")
    statuses = {status for status, count in job["report"]["counts"].items() if count}
    if statuses - {"same", "unreadable", "unknown-acl"}:
        return EXIT_PROBLEMS
    if "stale_since" in job["report"]:
        raise click.ClickException("Only the last known state was compared. Try again after the outage.")
    if "unknown-acl" in statuses:
        raise click.ClickException("Some ACLs could not be compared. To compare only paths and data, add --no-acl.")
    if job["report"].get("incomplete"):
        raise click.ClickException(downloads.INCOMPLETE)
    return 0


@answer_options("copy", "import", "upload", "restore")
@options.command(
    "zooscope cp old:/solr new:/solr --delete",
    "zooscope cp file:payments/ /config/payments --delete",
    reads_stale=True,
    writes=True,
    lists=True,
    diffs=True,
    records_acls=True,
)
@click.argument("source", type=ANY_LOCATION)
@click.argument("destination", type=ANY_LOCATION)
@options.at
@click.option("--include-changes", is_flag=True, help="Also copy what changes at the source after the dry run.")
@exclude_options
@transfer_options
def cp(
    source: Znode | LocalFile, destination: Znode | LocalFile, at: int | None, include_changes: bool, **rules: object
) -> None:
    """Copy the subtree SOURCE, so that DESTINATION becomes its root.

    Each is /PATH, CLUSTER:/PATH, or an export, a zip or a directory: file:NAME. End a new directory with a slash.
    Znodes that differ are overwritten, unless you give --existing. With --at, the command asks. A directory or a
    zip keeps what has changed in the tree since your last upload, unless you give --drift.
    """
    answers = options.get_flags().answers
    delete = "delete_extra" in answers
    if include_changes and not (isinstance(source, Znode) and isinstance(destination, Znode) and at is None):
        raise click.UsageError("--include-changes does not apply to a file, or with --at.")
    if options.get_flags().allow_stale and not isinstance(destination, LocalFile):
        raise click.UsageError("--allow-stale needs a file as the destination.")
    if "exclude_frequent" in answers and (at is None or isinstance(destination, LocalFile)):
        raise click.UsageError("--exclude-frequent and --include-frequent need --at, and a znode as the destination.")
    if (rules["exclude"] or rules["exclude_znodes"]) and isinstance(destination, LocalFile):
        raise click.UsageError("--exclude needs a znode as the destination.")
    if isinstance(source, Znode):
        source = source.resolve()
    if isinstance(destination, Znode):
        destination = destination.resolve()
        announce_cluster(destination.cluster)
    live_rules = rules | {"existing": "overwrite", "parents": True}
    match source, destination:
        case Znode(), LocalFile():
            _copy_to_file(source, destination, at, rules, delete=delete)
        case LocalFile(), Znode() if at is None:
            _copy_from_file(source, destination, live_rules)
        case Znode(cluster, path), Znode(other_cluster, to) if at is None:
            if cluster and not other_cluster:
                raise click.UsageError("Name the cluster of DESTINATION too.")
            api = Api(cluster)
            if not CLUSTER_URL_SUFFIX.search(api.url) and len(api.titles) > 1:
                raise click.UsageError("Name the cluster of SOURCE too.")
            request = {"path": path, "to": to, "cluster": other_cluster, "include_changes": include_changes}
            review_and_run(api, "/copy", request | live_rules, destination)
        case Znode(cluster, path), Znode(other_cluster, to) if cluster == other_cluster and not delete:
            review_and_run(Api(cluster), "/restore", {"path": path, "to": to, "at": at, **rules}, destination)
        case _:
            raise click.UsageError(
                "At most one side can be a file. --at copies from a cluster to a file or to the same cluster, without "
                "--delete."
            )


def _open_source(source: LocalFile, *, may_be_missing: bool = False) -> BinaryIO:
    """Open a file or a directory until the command ends."""
    return click.get_current_context().with_resource(local_files.open_source(source, may_be_missing=may_be_missing))


def _copy_from_file(source: LocalFile, destination: Znode, rules: Json) -> None:
    file = _open_source(source)
    endpoint = "/import"
    if starts_like_zip(file):
        if options.get_flags().answers.get("existing") == "overwrite":
            raise click.UsageError(
                "--existing overwrite does not apply to a directory or a zip. Changed files are always written. To "
                "overwrite other clients' changes too, use --drift overwrite."
            )
        _reject_rules(rules)
        endpoint = "/upload"
        rules = {name: rules[name] for name in ("exclude", "exclude_znodes")}
    review_and_run(Api(destination.cluster), endpoint, {"path": destination.path, **rules}, destination, file)


def _copy_to_file(source: Znode, destination: LocalFile, at: int | None, rules: Json, *, delete: bool) -> None:
    interrupt_on_termination()
    if destination.is_directory:
        _reject_rules(rules)
        local_files.reject_linked_directory(destination.path)
        directories.save_directory(source, destination.path, at, delete=delete)
    elif delete or options.get_flags().dry_run:
        raise click.UsageError(
            "--delete and --dry-run need a znode or a directory as the destination. End a new directory with a slash."
        )
    elif local_files.is_zip(destination):
        _reject_rules(rules)
        directories.save_zip(source, destination.path, at)
    else:
        downloads.reject_other_file(source, destination.path)
        downloads.export(source, destination.path, at=at, acl=rules["acl"])


def _reject_rules(rules: Json) -> None:
    """Raise an error for an option that a copy from or to plain files would ignore."""
    rules = rules | options.get_flags().answers
    for name, usual in (("existing", "overwrite"), ("existing_acls", "keep"), ("ephemerals", "skip")):
        if rules.get(name) not in (None, usual):
            raise click.UsageError(f"--{name.replace('_', '-')} {rules[name]} does not apply to a directory or a zip.")


@answer_options("move")
@options.command(
    "zooscope mv /configs/books /configs/books-old", writes=True, lists=True, diffs=True, records_acls=True
)
@options.znode
@click.argument("destination", type=Location())
@transfer_options
def mv(znode: Znode, destination: Znode, **rules: object) -> None:
    """Move the subtree PATH within its cluster, so that DESTINATION becomes its root."""
    if destination.resolve().cluster != znode.resolve().cluster:
        raise click.UsageError("Name the same cluster for both paths. Between clusters, use cp and then rm.")
    announce_cluster(znode.cluster)
    request = {"path": znode.path, "confirm": znode.path, "to": destination.path, "parents": True, **rules}
    review_and_run(Api(znode.cluster), "/move", request, destination)
