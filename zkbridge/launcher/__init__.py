"""Start and supervise the processes of the ``serve`` and ``demo`` commands.

`site` launches the bridges and the web process, `supervisor` restarts and stops processes, and `run_dir` manages each
run's files.

The launcher owns the form's clusters. ``dashboard/pages/connect.py`` checks and audits a request, and sends it over a
Unix socket to ``launcher/connect.py``, which stores the change, and starts or stops bridges. Only ``serve`` without a
cluster has that socket. Every reply lists the current clusters, and ``dashboard/live/connections.py`` replaces
``settings.CLUSTERS`` and the hubs to match. Code in the web process must therefore not keep a copy of that setting,
which can also be empty.

Users edit the same file, so ``launcher/connection_store.py`` keeps no copy of it. A change rereads it, edits only its
own keys, and is stored only if every cluster passes the checks of a start. The whole file then takes effect.

An edited cluster gets a new bridge, socket and hub, so neither a cached topic nor a request in progress outlives the
old settings. A change of only its ``receivers`` or its heartbeat is the exception: the launcher calls
``alerts.reload``, because a restart would send every open alert again.
"""
