"""On-demand mode: read znodes from the ensemble when someone asks for them, in place of the mirror.

`zkbridge.mirror.mirror.Mirror` decides when this mode is active. Nothing here writes to the mirrored tree, whose users
would take a znode that is not loaded for a deleted one.

`reader` limits the rate of all reads. `topics` serves the displayed znodes, each of which has a `view`. `search` and
`subtrees` stream a subtree with `walk`, and `usage` finds the largest subtrees.
"""
