"""The choices that a dry run can ask for.

Each row of `CHOICES` becomes a parameter of the API and a flag of the commands. To add a choice, add a row, and call
`JobPlan.ask` where the dry run finds that it needs an answer. The command line and the browser ask whatever the report
lists. The commands import this module, so it must not import Django or msgspec.
"""

import json
from typing import NamedTuple

type Answer = str | bool

TRANSFERS = ("copy", "move", "import", "upload", "restore")

# An upload always overwrites, and its files have no ACLs.
_ZNODE_TRANSFERS = ("copy", "move", "import", "restore")
_SELECTIVE_TRANSFERS = ("copy", "import", "upload", "restore")


class Choice(NamedTuple):
    """Something that only the user can decide.

    Attributes:
        title: A heading for the question, unless the dry run has a more specific one.
        answers: Maps each label to the parameter's value. A terminal takes a label's first word as the answer.
        help: The description of the parameter and of its flag.
        endpoints: The jobs that have the parameter, by their names under /api/jobs. "set" stands for the
            commands that write one value.
        default: The parameter's value without an answer.
        flag: The flag, if it is not named like the parameter. In "--on/--off", the second one stands for false.
        is_optional: Whether a terminal asks even if the plan can be applied without an answer.
    """

    parameter: str
    title: str
    answers: dict[str, Answer]
    help: str
    endpoints: tuple[str, ...]
    default: Answer | None = False
    flag: str = ""
    is_optional: bool = False


# The questions are asked in this order, because an answer can settle the later ones.
CHOICES = {
    choice.parameter: choice
    for choice in (
        Choice(
            "ignore_unmatched",
            "Unmatched exclusion",
            {"Go on without it": True},
            "Continue although a path that you have excluded exists neither at the source nor at the destination. By "
            "default, that is taken for a typo.",
            _SELECTIVE_TRANSFERS,
        ),
        Choice(
            "replace_all",
            "Nothing in common",
            {"Replace them": True},
            "Confirm that a directory or a zip is to replace everything at the destination, although none of its "
            "files matches a znode there. By default, that is taken for a wrong path, and nothing is deleted.",
            ("upload",),
        ),
        Choice(
            "drift",
            "Changed in ZooKeeper",
            {"Keep them": "keep", "Overwrite or delete them": "overwrite"},
            "For znodes that were changed or created in ZooKeeper since you last uploaded the directory or zip. keep: "
            "leave them, and report the upload as incomplete if their files have changed too. overwrite: make them "
            "equal to the files.",
            ("upload",),
            default="fail",
            is_optional=True,
        ),
        Choice(
            "exclude_frequent",
            "Frequent changes",
            {"Leave them out": True, "Restore them too": False},
            "Leave the znodes that change often as they are, such as a heartbeat or a queue's items, or restore them "
            "too. Provisional.",
            ("restore",),
            default=None,
            flag="--exclude-frequent/--include-frequent",
            is_optional=True,
        ),
        Choice(
            "existing",
            "If a znode differs later",
            {"Overwrite": "overwrite", "Keep": "skip"},
            "For znodes that exist at the destination and differ. overwrite: replace them. skip: leave them. fail: "
            "change nothing at all. Identical znodes are always skipped, so repeating a job resumes it.",
            _ZNODE_TRANSFERS,
            default="fail",
        ),
        Choice(
            "uncertain_acls",
            "These ACLs were replaced at an unknown time, and may be too open for the restored data",
            {"Apply them": "apply", "Ignore them": "ignore"},
            "For znodes whose ACL changed at an unknown time, so that the ACL in the history may be older and more "
            "open than the restored data had. apply: use it anyway. ignore: treat their earlier ACL as unknown.",
            ("restore",),
            default="fail",
        ),
        Choice(
            "fallback_acl",
            "Unavailable ACLs",
            {"Inherit the parent's, which may be less strict": "inherit", "Open to anyone to read and modify": "open"},
            "For new znodes whose ACL cannot be copied. inherit: use the parent's. open: let anyone read and modify.",
            TRANSFERS,
            default="fail",
        ),
        Choice(
            "existing_acls",
            "ACLs of existing znodes",
            {"Apply the new ACLs": "apply", "Keep all existing ACLs": "keep"},
            "For existing znodes. apply: use the source's ACL even if it grants more access. keep: leave their ACL.",
            _ZNODE_TRANSFERS,
            default="fail",
        ),
        Choice(
            "outdated_acls",
            "Outdated ACLs",
            {"Inherit the parents' ACLs, and restore none": "inherit", "Apply the recorded ACLs": "apply"},
            "If a parent's ACL has changed since, and an ACL in the history grants more than it does now. inherit: "
            "restore no ACLs, so that new znodes get their parent's. apply: restore the ACLs anyway.",
            ("restore",),
            default="fail",
        ),
        Choice(
            "expose_data",
            "Private data",
            {"Expose it": True},
            "Write data even where more people can read it than at the source: under a wider ACL, or in plain files.",
            _ZNODE_TRANSFERS,
        ),
        Choice(
            "delete_extra",
            "Newer znodes",
            {"Keep": False, "Delete": True},
            "Delete what exists only at the destination. A restore deletes only the znodes that were created after its "
            "state. Deleting znodes requires the subtree.delete permission.",
            _SELECTIVE_TRANSFERS,
            flag="--delete",
            is_optional=True,
        ),
        Choice(
            "counters",
            "Sequence counters",
            {
                "Advance the counters": "advance",
                "Advance the counters at any cost": "unlimited",
                "Keep them as they are": "keep",
            },
            "ZooKeeper numbers sequential znodes with a counter in their parent. If it is too low at the destination, "
            "new items of a queue sort before the old ones. advance: raise it, by creating and deleting a child up to "
            "a million times. unlimited: do so any number of times. keep: leave the counters.",
            TRANSFERS,
            default="fail",
        ),
        Choice(
            "clients_stopped",
            "Running clients",
            {"Its clients are stopped": True},
            "Confirm that no client uses the destination during the job. It can then raise the sequence counters of "
            "large queues. A copy or an import that deletes then also deletes the idle parents of locks and queues.",
            TRANSFERS,
        ),
        Choice(
            "clickhouse_stopped",
            "ClickHouse's znodes",
            {"No running server uses them": True},
            "Confirm that no running ClickHouse server uses the znodes that the job changes.",
            TRANSFERS,
        ),
        Choice(
            "undated",
            "Unknown age",
            {"Keep them": "keep", "Delete them": "delete"},
            "In a deletion by age, for znodes that look old but may have gained or lost a child recently, which "
            "ZooKeeper does not date. keep: leave them. delete: take them to be old.",
            ("delete-filtered",),
            default="fail",
        ),
        Choice(
            "allow_invalid",
            "Invalid syntax",
            {"Write it anyway": True},
            "Replace valid JSON, XML or YAML with a value that does not parse, or write Git's conflict markers.",
            ("upload", "set"),
        ),
        Choice(
            "destroy_unreadable",
            "Unreadable data",
            {"Destroy it": True},
            "Also delete unreadable and redacted values, which cannot be restored.",
            ("delete",),
        ),
        Choice(
            "destroy_unrecorded",
            "Unrecorded data",
            {"Destroy it": True},
            "Also delete or overwrite values that the history lacks, as after a failure or an unplanned change to "
            "on-demand mode.",
            ("delete", "delete-filtered", *TRANSFERS),
        ),
    )
}


def list_choices(*endpoints: str) -> list[Choice]:
    """Return the choices that any of these jobs has."""
    return [choice for choice in CHOICES.values() if not set(choice.endpoints).isdisjoint(endpoints)]


def format_hint(parameter: str, answers: dict[str, Answer] | None = None) -> str:
    """Tell a client of the API how to give one of ``answers``, which default to all that the choice has."""
    values = [
        f"{json.dumps(value)} ({label[0].lower()}{label[1:]})"
        for label, value in (answers or CHOICES[parameter].answers).items()
    ]
    return f"Start another dry run with {parameter} set to {' or '.join(values)}."
