"""What a job can leave behind if its web process exits. The command line uses this too, so it needs no Django."""

from collections.abc import Mapping

from dashboard.core.job_kinds import DIFF_KINDS, TRANSFER_KINDS

TEMPORARY_ACL_ENTRY = "a temporary ACL entry that grants Zooscope access"


def format_interruption_hint(kind: str, parameters: Mapping[str, object]) -> str:
    """Return the advice for a job whose outcome is unknown.

    The advice cannot name any znodes, because only the job's process knew which ones were unfinished.
    """
    if kind in DIFF_KINDS or parameters.get("dry_run"):
        return "Nothing was changed. Try again."
    hint = "Check the current state before you retry."
    # This applies even if the job does not copy ACLs, because a new znode can inherit a restrictive ACL from its
    # parent.
    if kind in TRANSFER_KINDS and parameters.get("dry_run_id"):
        hint += f" Znodes with a restrictive ACL may still have {TEMPORARY_ACL_ENTRY}."
    return hint
