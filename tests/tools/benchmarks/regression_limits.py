"""Where ``make bench`` fails, for the metrics that miss their target or barely meet it.

Each limit has the unit of its target. It is about 1.3 times the figure in its comment, the highest result that
``make bench`` had printed for it on two cores when the limit was set.
"""

import math

REGRESSION_LIMITS: dict[str, float] = {
    "200 viewers, CPU time per frame": 2.0,  # 1.51
    "200 viewers, bridge to socket p50": 1.8,  # 1.36
    "200 viewers, 1,000 changes/s, CPU time per frame": 2.3,  # 1.80
    "zooscope status": 0.65,  # 0.50
    "zooscope get /zookeeper/config": 0.7,  # 0.53
    "zooscope ls /": 0.7,  # 0.56
    # These take as long as `zooscope status`, most of it to start Python.
    "zooscope sessions": 0.75,  # 0.59
    "zooscope watches /app/config": 0.7,  # 0.53
    "zooscope du /app": 0.7,  # 0.55
    "zooscope wait /app/config --timeout 0": 0.7,  # 0.55
    "zooscope get -r /app": 0.75,  # 0.56
    "zooscope find /app --ephemeral": 0.75,  # 0.59
    "rm of 30,000 znodes": 1.15,  # 0.87
    "rm of 30,000 znodes after the start": 1.7,  # 1.28
    "demo to a live page": 4.6,  # 3.84
    "serve to a live page": 1.9,  # 1.51
    # A slow machine needs three times as much. The style recalculations are the strict gate.
    "Overview at rest, browser CPU": 40,  # 13
    "XML, CPU time of the page's thread": 70,  # 52
    "JSON, CPU time of the page's thread": 70,  # 53
    # The mirror applies every transaction so that the history keeps its author, while the baseline only reads the tree.
    "catching up after 120,121 creations": 22,  # 16.7
    "unthrottled walk": 2.1,  # 1.66
    "CPU with 50 rules": 1.3,  # 0.98
    "dry run, 300,000 znodes without a filter": 9.5,  # 7.3
    "dry run, 300,000 znodes with a filter": 18,  # 13.9
    "per znode: delete, 300,000 znodes without a filter": 1.7,  # 1.29
    "per znode: delete, 300,000 znodes with a filter": 2.0,  # 1.54
    "per znode: dry run, 300,000 znodes without a filter": 1.9,  # 1.45
    # On a saturated machine, these delays measure the other processes: the same code gave ratios from 1.1 to 6.8 for
    # the viewers. They never fail a run. The CPU time that is measured with each of them does.
    "200 viewers, 1,000 changes/s, bridge to socket p50": math.inf,
    "1 MB of XML, key press to frame p95": math.inf,
    "1 MB of JSON, key press to frame p95": math.inf,
    # These rows of the part "breadth" run once, so their limits leave more room.
    "history --diff": 3,  # 0.74
    "find --name": 3,  # 0.96
    "export --at, two readers": 3,  # 1.7
    "cp": 60,  # 37
    "mv": 5,  # 1.9
    "acl set -R": 1.5,  # 0.69
    # This ratio depends mostly on TreeCache's time. The comparison with the bare loop fails if the load gets slower.
    "initial load beside another client": math.inf,
}
