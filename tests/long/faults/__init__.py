"""The fault test: compare what Zooscope reports with the truth. See docs/development/fault-tests.md.

The servers have the default timeouts: ``tickTime=2000``, ``initLimit=10`` and ``syncLimit=5``. ``zooscope serve`` runs
with default settings and a webhook. The test observes only the REST API, the WebSocket topics that the page shows,
``/metrics``, ``zooscope doctor`` and the webhook.

Proxies carry the traffic between the servers, and from Zooscope to the servers. The servers' own client address appears
nowhere in their responses, so Zooscope cannot bypass its proxies. The truth has three sources:

- The servers' logs show when each server led or followed, and the epochs.
- The injector records when a server was running, paused or blocked, and when Zooscope ran. The proxies record when a
  server did not answer ``srvr`` within 1 s.
- A probing client connects directly to each server, and writes through each twice a second.

Faults last from 1 to 30 s, and a 30 s fault continues until the surfaces have been compared. After each, the test waits
until the ensemble and Zooscope have recovered. These are the kinds, each followed by its targets:

- ``kill``, ``hang``: SIGKILL, or SIGSTOP. ``leader``, ``follower``, ``two`` (one of each), ``followers``, ``all``.
- ``restart``: SIGTERM and an immediate start. ``leader``, ``follower``, ``two``, ``all``.
- ``rolling-restart``: One server after another, in random order.
- ``guided-restart``: The same, in the order and at the times that Zooscope suggests.
- ``partition``: Cuts a server off from the others. ``leader``, ``follower``, ``all``, ``link`` (only between the leader
  and one follower).
- ``one-way-partition``: Cuts only the ``inbound`` or ``outbound`` direction. ``leader``, ``follower``, ``link``.
- ``path-refused``, ``path-black-holed``: Blocks only Zooscope's connections. With ``failover``, the leader restarts
  meanwhile. ``leader``, ``follower``, ``two``, ``all``.
- ``restore``: Restores all servers from a backup that lacks at least 30 znodes, and then accepts the loss. With
  ``zooscope-restart``, Zooscope restarts before that. ``recent`` (the same epoch), ``old`` (the first epoch).
- ``zooscope-restart``: Restarts Zooscope after a ``stop`` or a ``crash``. ``none``, ``failover`` (the leader restarts
  meanwhile), or ``follower``, ``two`` or ``all`` (in the middle of their outage).
- ``clock-back``, ``clock-forward``: Steps ``time.time`` by 12 hours in Zooscope's processes, ``before`` or ``during`` a
  hang, and corrects it after the recovery. Reported times are converted back, but durations are not. ``leader``,
  ``two``.
"""
