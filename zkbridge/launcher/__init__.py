"""Start and supervise the processes of the ``serve`` and ``demo`` commands.

`site` launches the bridges and the web process, `supervisor` restarts and stops processes, and `run_dir` manages each
run's files.
"""
