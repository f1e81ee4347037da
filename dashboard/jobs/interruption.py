"""What a job can leave behind if its web process exits. The command line uses this too, so it needs no Django."""

from collections.abc import Mapping

TEMPORARY_ACL_ENTRY = "a temporary ACL entry that grants Zooscope access"


def format_interruption_hint(kind: str, parameters: Mapping[str, object]) -> str:
    """Return what to do about a job whose end is unknown. Only its process knew which znodes it had not finished."""
    hint = "Check the current state before you retry."
    # Even without the source's ACLs, a new znode can inherit a restrictive one.
    if kind in ("subtree.copy", "subtree.move", "subtree.import") and parameters.get("dry_run_id"):
        hint += f" Znodes with a restrictive ACL may still have {TEMPORARY_ACL_ENTRY}."
    return hint
