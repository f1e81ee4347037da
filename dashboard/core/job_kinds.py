"""The kinds of background jobs. The audit log and the command line use them too, so this needs no Django."""

from typing import Literal

# A kind is named after the endpoint that starts the job. It is also the action of the job's audit log entry.
JobKind = Literal[
    "subtree.delete",
    "subtree.delete-filtered",
    "subtree.copy",
    "subtree.move",
    "subtree.acl",
    "subtree.import",
    "subtree.upload",
    "subtree.restore",
    "subtree.diff",
    "subtree.diff-file",
    "subtree.diff-history",
]

# The permission that a job needs where it writes. A diff needs none.
PERMISSIONS_BY_KIND = {
    "subtree.delete": "subtree.delete",
    "subtree.delete-filtered": "subtree.delete",
    "subtree.copy": "subtree.copy",
    "subtree.move": "subtree.move",
    "subtree.acl": "subtree.acl",
    "subtree.import": "subtree.import",
    "subtree.upload": "subtree.import",
    "subtree.restore": "subtree.import",
}

DELETION_KINDS = ("subtree.delete", "subtree.delete-filtered")
TRANSFER_KINDS = ("subtree.copy", "subtree.move", "subtree.import", "subtree.upload", "subtree.restore")
DIFF_KINDS = ("subtree.diff", "subtree.diff-file", "subtree.diff-history")
