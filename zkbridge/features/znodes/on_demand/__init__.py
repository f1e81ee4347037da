"""On-demand mode: read znodes from the ensemble when someone asks for them, in place of the mirror.

`zkbridge.mirror.mirror.Mirror` decides when this mode is active. Nothing here writes to the mirrored tree, whose users
would take a znode that is not loaded for a deleted one.

`reader` limits the rate of all reads. `topics` serves the displayed znodes, each of which has a `view`. `search` and
`subtrees` stream a subtree with `walk`, and `usage` finds the largest subtrees.

``Mirror.on_demand`` decides whether on-demand mode is active. The mirrored tree is then empty or frozen, and
``SessionStatus.is_serving`` is false, so features treat it as they do in an outage. ``features/znodes/on_demand/``
never writes to that tree. It is connected in two places:

- **Topics.** ``topics.py`` wraps all published topics. It keeps a ``View`` for each displayed path, and polls it while
  it has a subscriber.
- **Commands.** The dispatcher refuses those in ``calls.NEEDS_MIRROR``, and prefers a handler from
  ``register_on_demand``. A new command that reads the tree needs one or the other. Subtree pages and searches share
  ``walk.py``, whose cursors are those of the mirror, so a job survives a fallback.

Its reads go through one of two ``Reader``s, which hold the rate limits of the viewers and of the jobs. If an HTTP
client disconnects during one of ``calls.CANCELABLE_METHODS``, the hub cancels the call on the bridge.
"""
