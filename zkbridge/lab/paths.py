"""The top-level znodes of a lab. All other paths are left to the users' own programs."""

# The nodes, the workload and the scenarios write only below this znode, which other clients can only read.
LAB_ROOT = "/lab"

# An empty election that any client can change. The programs of the best-known course expect it to exist.
OPEN_ELECTION = "/election"
