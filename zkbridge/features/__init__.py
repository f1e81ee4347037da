"""The bridge's features, each with one entry point: the class in its ``feature.py``.

From the lowest to the highest, they are `applications`, `events`, `znodes`, `ensemble`, `tracing`, `sessions`,
`health`, `notifications`, `history` and `overview`. A feature imports only those before it, and `zkbridge.bridge`
constructs them in this order.

``zkbridge.bridge`` sets them up in two steps.

1. The **constructor** creates the feature's state, connects it to the inputs and registers its topics. It performs no
   I/O and reads no clock, so ``tests/support/simulated_cluster.py`` runs the production wiring with simulated inputs.
2. **``attach``** registers its commands and background tasks. The tasks run in a ``TaskGroup``; if one fails, the
   bridge exits.

**Inputs** are typed signals, listed in ``runtime/signals.py``: tree changes, server probes, a tick, and so on.
``runtime/connection.py`` sends them. Receivers run synchronously, by phase (early, normal, late) and then in the order
in which the features were constructed. A feature therefore sees the updated state of the features below it. An
exception in one receiver is logged, and does not stop the others.

**Intervals** must not change when the system clock is set. The bridge's clock (``runtime/clock.py``) shows the wall
time, but advances with the monotonic clock, and follows a step only while it sends ``clock_stepped``. A timer whose
times nobody sees uses ``Context.to_monotonic``. State whose times are also reported, such as the start of an ongoing
outage, shifts them in ``on_clock_step``. Finished records, silences, the expiry of credentials and ages from a znode's
timestamp keep the wall clock. If the clock is behind the last save at a start, open problems and alerts move back with
it (``Collection.shift``). A step forward while no bridge runs counts as downtime. Give each new handler a scenario in
``tests/integration/capacity/test_clock_steps.py``, which compares runs with and without steps.

**Topics** declare a name, a function that computes the value, and the signals that they depend on. A value is computed
only while it has a subscriber or is being recorded, and only after one of those signals. The web process enforces
``TOPIC_PERMISSIONS`` in ``protocol/calls.py``. ``children``, ``previews`` and ``znode`` are invalidated per path
instead, and ``charts`` per time span. Every value then passes through ``features/znodes/publishing.py``, which adds the
``search`` topic and holds back znodes until their ACLs have been checked.

**Commands** are declared once, in ``protocol/calls.py``, with their parameter and result structs, permission, timeout
and whether they write to ZooKeeper. The web process passes the declaration and a struct to ``query_bridge`` or
``run_action`` (``dashboard/api/actions.py``), so mypy checks both directions. ``runtime/dispatcher.py`` validates the
parameters and passes a struct to the feature's handler. A view takes and returns the same structs, and
``dashboard/api/routing.py`` derives its validation and its OpenAPI description from them. The API has a type of its own
only where it differs from the command, for example to mask password digests.

**Idle cost** is dominated by how often the event loop wakes up, so wait for an event instead of polling, or use the
tick or ``aligned_delay``. Compare ``make bench ONLY=idle`` before and after adding periodic work.
"""
