"""Recognize the Acme scheduler in Zooscope."""

from zkbridge.recognizers import ApplicationProblem, ApplicationStatus, Declaration, Table, TableColumn

JOBS = Table("jobs", "Jobs", [TableColumn("job", "Job", key=True), TableColumn("attempts", "Attempts", "number")])


def read(root, matches):
    if not root["queue"]:
        return None  # Another application also uses 'nodes' or 'master'.
    nodes, jobs = list(root["nodes"]), root["queue"].names
    return ApplicationStatus(
        members=[(node, str(node.json.get("host", node.name))) for node in nodes],
        leader=root["master"],
        notes={node.path: f"version {node.json.get('version', '?')}" for node in nodes},
        message=f"Queued jobs: {len(jobs)}.",
        problems=[ApplicationProblem("The queue is too long.", "Add nodes.")] if len(jobs) > 1000 else [],
    )


def list_jobs(root, job):
    attempts = job.json.get("attempts")
    if not isinstance(attempts, int):  # Any client can write a znode, so check the type of each value.
        yield JOBS.make_unknown_row(job.path, job.name)
    elif attempts > 3:
        yield JOBS.make_row(job.path, "warning", "Retrying", job.name, attempts)
    else:
        yield JOBS.make_row(job.path, "healthy", "Queued", job.name, attempts)


SCHEDULER = Declaration(
    title="Acme scheduler",
    patterns="nodes/.+ master",
    kind="election",
    read=read,
    role="master",
    tables=[JOBS],
    rows={"queue/.+": list_jobs},
)
